"""Follow the README with three machines that have a real desktop."""

import re
import shlex
from contextlib import ExitStack

import pytest

from tests.support.command import RunningCommand, preflight
from tests.support.debian13 import TIMEOUT_S, Debian13
from tests.support.pages import blocks
from tests.support.tutorial import assert_all_is_well, write_block

pytestmark = [pytest.mark.xdist_group("debian13"), pytest.mark.timeout(3 * TIMEOUT_S)]


@pytest.fixture
def machines(tmp_path):
    with ExitStack() as stack:
        yield [stack.enter_context(Debian13(tmp_path / name)) for name in "abc"]


def run(folder, line, code):
    with RunningCommand(folder, shlex.split(line, comments=True)[1:]) as command:
        outcome = command.end()
    assert outcome.code == code, outcome.out + outcome.err
    return outcome.out


def greetings(machines):
    pages = [machine.run("cat /srv/kiosk/index.html") for machine in machines]
    return [page.removeprefix("<h1>").split()[0] for page in pages]


def test_bad_page_stops_at_the_first_of_three_new_kiosks(tmp_path, machines):
    hosts, playbook = blocks("README.md", "yaml")
    set_up, confirm, check, break_page, repair = blocks("README.md", "sh")[1].splitlines()
    for machine, address in zip(machines, re.findall(r"192[.\d]+", hosts), strict=True):
        login = f"127.0.0.1, port: {machine.port}, private_key: {machine.key}"
        hosts = hosts.replace(address, login)
        machine.mark_display_manager_as_installed()
    assert preflight(tmp_path, "init").code == 0
    write_block(tmp_path, hosts)
    write_block(tmp_path, playbook)

    assert "halted" not in run(tmp_path, set_up, code=1).lower()
    assert greetings(machines) == ["Welcome"] * 3
    for machine in machines:
        machine.sign_in()  # in place of the restart
    run(tmp_path, confirm, code=0)
    assert_all_is_well(tmp_path)
    assert "Hello to the" in run(tmp_path, check, code=0)

    assert "the screen stayed blank" in run(tmp_path, break_page, code=1)
    assert greetings(machines) == ["<!--", "Welcome", "Welcome"]

    run(tmp_path, repair, code=0)
    assert_all_is_well(tmp_path)
