"""``sync`` with a list of folders, which only a built-in action's folder takes."""

import os

import pytest

from preflight import builtin_actions
from preflight.action_rules import FolderRules
from preflight.interfaces.transfers import Transfers
from preflight.kiosk.places import media_places
from preflight.sources.sync_memory import SyncMemory
from preflight.transfers import saved_source
from tests.contract.preflight.modules.test_ignored_files import files
from tests.support.folders import write_tree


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
