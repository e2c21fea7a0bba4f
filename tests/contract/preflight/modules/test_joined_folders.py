"""``sync`` with a list of folders, which only a built-in action's folder takes."""

import os
import shutil

import pytest

from preflight import builtin_actions
from preflight.action_rules import FolderRules
from preflight.errors import ModuleError
from preflight.interfaces.transfers import Transfers
from preflight.kiosk.places import media_places
from preflight.sources.sync_memory import SyncMemory
from preflight.transfers import saved_source
from tests.contract.preflight.modules.test_ignored_files import clone, files
from tests.support.command import RunningCommand
from tests.support.folders import write_tree

TAKES_LIST = """
from preflight import builtin_actions
from preflight.action_rules import FolderRules
from preflight.kiosk.places import media_places
builtin_actions._FOLDER_RULES[%r] = FolderRules(places=media_places)
"""


@pytest.fixture
def player(tmp_path, monkeypatch):
    monkeypatch.setenv("XDG_STATE_HOME", str(tmp_path / "state"))
    rules = FolderRules(places=media_places)
    monkeypatch.setitem(builtin_actions._FOLDER_RULES, str(tmp_path / "player"), rules)
    return tmp_path / "player"


@pytest.fixture
def sync(bench, player):
    async def run(*folders, checkout=None):
        bench.change_context(transfers=Transfers(memory=SyncMemory(checkout)))
        await bench.apply("sync", src=list(map(str, folders)), dest=str(player), delete=True)
        return {name for name in files(player) if not name.endswith("/list")}

    return run


@pytest.mark.parametrize("ignore", [b"*.mp4", b"/films/"])
async def test_only_the_folder_in_git_is_guarded(sync, tmp_path, ignore):
    anna = clone(tmp_path / "anna", "a.mp4", ignore=ignore)
    ben = clone(tmp_path / "ben", ignore=ignore)
    share = write_tree(tmp_path / "share", {"old.mp4": b"1", "new.mp4": b"2"})
    await sync(share, anna / "films", checkout=anna)
    (share / "old.mp4").unlink()
    assert await sync(share, ben / "films", checkout=ben) == {"1-share/new.mp4", "2-films/a.mp4"}
    other = write_tree(tmp_path / "other", {"b.png": b"3"})
    assert "2-films/a.mp4" in await sync(share, other, checkout=ben)
    assert await sync(share, other, checkout=anna) == {"1-share/new.mp4", "2-other/b.png"}


async def test_emptied_folder_in_git_is_not_taken_for_an_ignored_one(sync, tmp_path):
    anna = clone(tmp_path / "anna")
    own = write_tree(anna / "own", {"a.png": b"1"})
    await sync(anna / "films", own, checkout=anna)
    (own / "a.png").unlink()
    assert await sync(anna / "films", own, checkout=anna) == set()


async def test_missing_folder_changes_nothing(sync, tmp_path, player):
    write_tree(tmp_path, {"town/a.png": b"1", "hall/a.png": b"2"})
    before = await sync("town", "hall")
    shutil.rmtree(tmp_path / "hall")
    write_tree(tmp_path, {"town/b.png": b"3"})
    with pytest.raises(ModuleError, match="cannot read src 'hall'"):
        await sync("town", "hall")
    assert files(player) == before == {"1-town/a.png", "2-hall/a.png"}


async def test_saved_file_is_read_again_for_each_of_its_places(
    sync, bench, tmp_path, player, monkeypatch
):
    source = write_tree(tmp_path / "town", {"hall/a.png": b"old" * 200_000}) / "hall/a.png"
    os.utime(source, (1, 1))
    put_parts = bench.target.put_parts

    def save_and_put(*args, **options):
        bench.target.put_parts = put_parts
        source.write_bytes(b"new")
        return put_parts(*args, **options)

    bench.target.put_parts = save_and_put
    monkeypatch.setattr(saved_source, "_REST_S", 0)
    assert await sync("town", "town/hall") == {"1-town/hall/a.png", "2-hall/a.png"}
    assert {path.read_bytes() for path in player.rglob("a.png")} == {b"new"}


def run(site, player, *args, code=0):
    with RunningCommand(site.folder, args, prelude=TAKES_LIST % str(player)) as command:
        outcome = command.end()
    assert outcome.code == code, outcome
    return outcome.out
