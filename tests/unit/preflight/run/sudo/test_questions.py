"""Which machine gets which sudo password, and when the operator is asked."""

import asyncio

import pytest

from preflight.control import RunControl
from preflight.errors import Reason, TargetError
from preflight.events.bus import Bus
from preflight.interfaces.target import Become
from preflight.project.inventory.hosts import Host
from preflight.run.link.server import LinkServer
from preflight.run.sudo import questions
from preflight.run.sudo.asker import SudoAsker
from preflight.run.sudo.link import Consoles, answer_run
from preflight.run.sudo.messages import SudoAnswer
from preflight.run.sudo.questions import Keyring, Questions
from preflight.targets.posix.sudo import SudoAuthLock

LOGIN = SudoAnswer(use_login=True)


@pytest.fixture(autouse=True)
def short_gathering(monkeypatch):
    monkeypatch.setattr(questions, "_GATHER_S", 0.01)


class Typist:
    def __init__(self, *answers):
        self.answers = [SudoAnswer(password=a) if isinstance(a, str) else a for a in answers]
        self.asked = []

    async def ask(self, question):
        self.asked.append(question())
        return self.answers.pop(0)

    def accepted(self, target, answer):
        pass

    def finish(self):
        pass


class Machine:
    def __init__(self, name, password="right", login="", address=""):
        self.host = Host(name=name, transport="ssh", address=address or name, password=login)
        self.password, self.tried = password, []

    def ask_for_sudo_with(self, source):
        self.source = source

    async def sudo(self, become):
        await asyncio.sleep(0)
        if self.password and not become.password:
            raise TargetError("required", Reason.SUDO_PASSWORD_REQUIRED)
        self.tried.append(become.password)
        if become.password != self.password:
            raise TargetError("wrong", Reason.SUDO_AUTH_FAILED)


async def run(operator, *machines, stored="", connections=1):
    asker = SudoAsker()
    asker.operator = operator

    async def become(machine):
        asker.attach(machine, machine.host)
        try:
            for _ in range(connections):
                lock = SudoAuthLock()
                await lock.authorize(Become(password=stored), machine.sudo, machine.source)
        except TargetError as exc:
            return exc.message
        return "root"

    return await asyncio.gather(*map(become, machines))


async def test_a_wrong_password_reaches_one_machine_and_the_right_one_all():
    typist, machines = Typist("wrong", "right"), [Machine(name) for name in "abc"]
    assert await run(Questions(Keyring(), typist), *machines) == ["root"] * 3
    assert [each.tried for each in machines] == [["wrong", "right"], ["right"], ["right"]]
    assert typist.asked == [
        (list("abc"), [], False, [], None),
        (list("abc"), ["a"], False, [], None),
    ]


async def test_an_account_never_gets_a_refused_password_again():
    machines = [Machine(name, address="shared") for name in "ab"]
    typist = Typist("wrong", "wrong", "wrong", None)
    assert await run(Questions(Keyring(), typist), *machines) == ["wrong", "required"]
    assert [each.tried for each in machines] == [["wrong"], []]


async def test_only_the_machines_with_another_password_ask_again():
    typist, machines = Typist("right", "other"), [Machine("a"), Machine("b", "other")]
    assert await run(Questions(Keyring(), typist), *machines) == ["root"] * 2
    assert typist.asked[1] == (["b"], ["b"], False, [], None)


@pytest.mark.parametrize(("answer", "tried"), [(None, []), (LOGIN, ["right"])])
async def test_the_login_password_is_never_sent_unless_chosen(answer, tried):
    typist, machine = Typist(answer), Machine("a", login="right")
    await run(Questions(Keyring(), typist), machine)
    assert (machine.tried, typist.asked[0].offers_login) == (tried, True)


async def test_a_machine_without_a_password_asks_nothing():
    machine = Machine("a", "")
    assert await run(Questions(Keyring(), Typist()), machine) == ["root"]
    assert machine.tried == [""]


async def test_declining_holds_for_the_run():
    operator = Questions(Keyring(), Typist(None))
    assert await run(operator, Machine("a")) == await run(operator, Machine("b")) == ["required"]


async def test_the_background_never_asks_and_never_repeats_a_refused_password():
    keyring = Keyring()
    await run(Questions(keyring, Typist("right")), Machine("a"))
    assert await run(Questions(keyring, None), Machine("a"), Machine("b")) == ["root", "required"]
    changed = Machine("a", "new")
    for _ in range(2):
        await run(Questions(keyring, None), changed)
    assert changed.tried == ["right"]


async def test_a_refused_stored_password_is_replaced_for_the_run_where_it_was_refused():
    typist = Typist("right")
    machines = [Machine("a", login="old"), Machine("b"), Machine("c", "old")]
    operator = Questions(Keyring(), typist)
    assert await run(operator, *machines, stored="old", connections=2) == ["root"] * 3
    assert [each.tried for each in machines] == [["old", "right", "right"]] * 2 + [["old", "old"]]
    assert typist.asked == [(["a", "b"], [], False, ["a", "b"], None)]


async def test_a_refused_stored_password_is_not_sent_again_when_typed():
    machine = Machine("a")
    assert await run(Questions(Keyring(), Typist("old", None)), machine, stored="old") == ["wrong"]
    assert machine.tried == ["old"]


async def test_the_background_does_not_hide_that_the_stored_password_was_refused():
    keyring = Keyring()
    await run(Questions(keyring, Typist("right")), Machine("a"), stored="old")
    assert await run(Questions(keyring, None), Machine("a"), stored="old") == ["wrong"]
    assert keyring.outdated == {"a"}


async def test_a_run_keeps_the_password_when_its_console_has_left(tmp_path):
    consoles = Consoles()
    async with LinkServer(
        tmp_path, tmp_path / "record", RunControl(Bus()), serve_sudo=consoles.serve
    ):
        console = asyncio.create_task(answer_run(tmp_path, Questions(Keyring(), Typist("right"))))
        assert await run(consoles, Machine("a")) == ["root"]
        console.cancel()
        assert await run(consoles, Machine("b"), Machine("c", "other")) == ["root", "wrong"]
        await consoles.close()
