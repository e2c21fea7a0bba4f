"""The expensive tests of ``../test_notes.py``."""

import pytest

from preflight.notes.changes import file_prefix
from preflight.notes.storage import are_as_at_login, write_file
from tests.e2e.windows.test_notes import pytestmark as pytestmark
from tests.support.journals import assert_journal_is_bounded
from tests.support.windows.machine import Machine
from tests.support.windows.targets import TRANSPORTS, open_target


@pytest.mark.parametrize("transport", TRANSPORTS)
async def test_a_login_brings_the_change_notes_of_its_own_target(tmp_path, transport):
    async with open_target(Machine(tmp_path), transport) as target:
        assert target.account.change_notes == ()
        for name, key in [(target.name, "a"), (target.name, "b"), ("other", "c")]:
            assert await write_file(target, f"{file_prefix(name)}{key}.json", f"{key}\n".encode())
        assert await write_file(target, "0123.json", "né".encode(), {"identity.json": "lobby\n"})
        target.note_file = "0123.json"
        await target.__aexit__(None, None, None)
        await target.__aenter__()
        assert sorted(filter(None, target.account.change_notes)) == ["a", "b"]
        assert target.account.identity_note == "lobby"
        assert target.account.note == "né"

        assert await are_as_at_login(target, file_prefix(target.name))
        assert await write_file(target, f"{file_prefix(target.name)}new.json", b"new\n")
        assert not await are_as_at_login(target, file_prefix(target.name))


async def test_a_journal_is_bounded(target):
    await assert_journal_is_bounded(target)
