"""Who gets a login password without a question."""

import asyncio

from preflight.run.sudo.link import Consoles
from preflight.run.sudo.messages import SudoAnswer, SudoNeed, SudoResult
from preflight.run.sudo.questions import Keyring, Questions


class Sharing:
    async def ask(self, question):
        return SudoAnswer(password="typed", is_shared=True)

    def finish(self):
        pass


async def password(operator, target, account="me@there", *, is_lookup=True):
    reply = asyncio.Future()
    operator.need(SudoNeed(target, account, is_login=True, is_lookup=is_lookup), reply.set_result)
    answer = (await asyncio.wait_for(reply, 10)).answer
    operator.result(SudoResult(target, True if answer else None))
    return answer and answer.password


async def test_a_shared_password_goes_only_to_chosen_machines_whose_keys_have_failed():
    keyring = Keyring()
    background, questions = Questions(keyring, None), Questions(keyring, Sharing())
    questions.ask_only_for({"one", "two"})
    assert await password(background, "one") is None
    assert await password(questions, "one", is_lookup=False) == "typed"
    assert await password(background, "one") == "typed"
    assert await password(questions, "one", "me@elsewhere") is None
    assert await password(questions, "two") is None
    assert await password(questions, "three", is_lookup=False) is None
    assert await password(questions, "two", is_lookup=False) == "typed"
    await questions.close()


async def test_a_login_by_key_waits_for_no_console():
    consoles = Consoles(["other"])
    assert await password(consoles, "one") is None
    await consoles.close()
