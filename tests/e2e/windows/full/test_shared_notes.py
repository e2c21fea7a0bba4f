"""Administrators share their tracking files in ProgramData.

Wine has only one account, so a test turns it into a colleague by moving that account's folders.
"""

import shutil

import pytest

from preflight.notes.changes import file_prefix
from preflight.notes.journal import decode_entry, journal_line, journal_name
from preflight.notes.shared import share_and_read
from preflight.notes.storage import exchange, read_file, read_from
from preflight.run.context import StartAgain
from tests.support.journals import entry
from tests.support.machine_locks import lock_of, wait_until_free
from tests.support.wine import wine_prefix

CHANGE = f"{file_prefix('wine')}site.json"


@pytest.fixture
def pc(tmp_path):
    with wine_prefix(tmp_path / "prefix") as wine:
        yield wine


async def test_a_colleague_finds_what_an_account_had_before_and_has_written_since(pc):
    shared = pc.drive_c / "ProgramData" / "preflight-tui"
    (local,) = pc.drive_c.glob("users/*/AppData/Local")
    home = local / "preflight-tui" / "notes"
    home.mkdir(parents=True)
    (home / "identity.json").write_text("lobby\n")
    (home / journal_name("wine")).write_text(journal_line("wine", entry("earlier")).text)
    async with pc.target() as ana:
        assert (ana.account.notices, ana.account.identity_note) == ([], "lobby")
        assert not shared.exists()
        line = journal_line("wine", entry("ana"))
        assert await exchange(ana, CHANGE, b"ana\n", journal=line) == ""
        assert not ana.account.notices
    assert (home / CHANGE).read_text() == "ana\n"

    (seen,) = shared.glob("account-*")
    seen.rename(shared / "account-ana")
    shutil.rmtree(home)
    home.mkdir()
    (home / "identity.json").write_text("hall\n")  # which is newer
    async with pc.target() as bob:
        assert bob.account.has_colleagues
        assert (bob.account.change_notes, bob.account.identity_note) == (("ana",), "hall")
        await share_and_read(bob)
        assert (shared / "notes" / "identity.json").read_text() == "hall\n"
        assert await exchange(bob, CHANGE, b"bob\n", known=b"-") == "ana\n"
        assert await exchange(bob, CHANGE, b"bob\n", known=b"ana") == ""
        assert await read_file(bob, CHANGE) == "bob"
        lines = (await read_from(bob, [journal_name("wine")], 0)).splitlines()
        assert [it.run for it in map(decode_entry, lines) if it] == ["earlier", "ana"]


async def test_an_apply_finds_the_lock_of_a_colleague(pc):
    async with pc.target() as ana:
        lock = lock_of(ana, "ana")
        await lock.before_change()
        (home,) = pc.drive_c.glob("users/*/AppData/Local/preflight-tui/notes")
        shutil.rmtree(home)
        async with pc.target() as bob:
            with pytest.raises(StartAgain):
                await lock_of(bob, "bob").look()
            await lock.release(journal_line("wine", entry("ana")))
            await wait_until_free(bob)
            assert b'"run":"ana"' in await read_from(bob, [journal_name("wine")], 0)
