"""A Windows target keeps its notes."""

import msgspec

from preflight.notes.storage import Due, Note, decode_note, read_file, write_file
from tests.support.windows.targets import shares_powershell

pytestmark = shares_powershell("powershell-agent")


async def test_a_note_is_created_and_replaced(target):
    assert decode_note(await read_file(target, "a.json")) == Note()
    for note in (Note(due=(Due("it's $né", "page", "run"),)), Note(broken_by="run")):
        await write_file(target, "a.json", msgspec.json.encode(note))
        assert decode_note(await read_file(target, "a.json")) == note
