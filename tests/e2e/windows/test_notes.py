"""A Windows target keeps its note."""

from preflight.notes.storage import Due, Note, read_note, write_note
from tests.support.windows.targets import shares_powershell

pytestmark = shares_powershell("powershell-agent")


async def test_a_note_is_created_and_replaced(target):
    assert await read_note(target, "a.json") == Note()
    for note in (Note(due=(Due("it's $né", "page", "run"),)), Note(broken_by="run")):
        await write_note(target, "a.json", note)
        assert await read_note(target, "a.json") == note
