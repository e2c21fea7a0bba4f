"""A kiosk's ``media_folder`` leaves out what cannot play, and is never left without content."""

import pytest

from preflight import builtin_actions
from preflight.events.warning_gate import WarningError
from preflight.interfaces.transfers import Transfers
from preflight.kiosk import media
from preflight.sources.sync_memory import SyncMemory
from tests.support.folders import read_tree, write_tree

FILMS = {"a.mp4": b"a", "b.mp4": b"b"}


@pytest.fixture
async def sync(bench, tmp_path, monkeypatch):
    """Return a function that syncs the folder ``films``, which has been applied with ``FILMS``."""

    async def try_files(staged, _run):  # the Debian 13 lab has the tests with mpv
        return {name: "unplayable" for name in staged if name in damaged}

    async def run(*names):
        damaged.update(names)
        await bench.apply("sync", src="films", dest=str(player), delete=True)
        return {name: data for name, data in read_tree(player).items() if name[0] != "."}

    player, damaged = tmp_path / "player", set()
    rules = media.RULES._replace(trial=media.RULES.trial._replace(run=try_files))
    monkeypatch.setitem(builtin_actions._FOLDER_RULES, str(player), rules)
    bench.change_context(transfers=Transfers(memory=SyncMemory(tmp_path)))
    write_tree(tmp_path / "films", FILMS)
    assert await run() == FILMS
    return run


async def test_unplayable_files_hold_back_only_themselves(sync, bench, tmp_path):
    write_tree(tmp_path / "films", {"a.mp4": b"cut", "c.mp4": b"c", "notes.docx": b"1"})
    (tmp_path / "films/b.mp4").unlink()
    assert await sync("a.mp4") == {"a.mp4": b"a", "c.mp4": b"c"}
    gate, source = bench.ctx.run.warning_gate, (bench.target.name, bench.ctx.task)
    assert [file.path for file in gate.rejected_files(*source)] == ["a.mp4", "notes.docx"]
    assert "[media_unplayable]" in gate.held_back(*source)


@pytest.mark.full_except("notes.docx-media_unplayable", "notes.txt-folder_emptied")
@pytest.mark.parametrize(
    ("last", "warning"),
    [
        ("notes.docx", "media_unplayable"),
        ("cut.mp4", "media_unplayable"),
        ("README.txt", "folder_emptied"),
        ("notes.txt", "folder_emptied"),
        ("a.srt", "folder_emptied"),
    ],
)
async def test_nothing_changes_if_nothing_playable_would_remain(sync, tmp_path, last, warning):
    for name in FILMS:
        (tmp_path / "films" / name).unlink()
    write_tree(tmp_path / "films", {last: b"1"})
    with pytest.raises(WarningError, match=warning):
        await sync("cut.mp4")
    assert read_tree(tmp_path / "player").items() >= FILMS.items()
