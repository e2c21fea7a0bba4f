"""Only a built-in action may delete the files that its ``sync`` task excludes."""

import pytest

from preflight import builtin_actions
from preflight.action_rules import FolderRules
from tests.support.folders import read_tree, write_tree

CONTENT = {"video.mp4": b"1"}
EXCLUDED = {"draft.psd": b"2"}


@pytest.fixture
def task(tmp_path, monkeypatch):
    """A ``sync`` to a folder in which a built-in action treats its excluded files as litter."""
    write_tree(tmp_path / "src", CONTENT)
    dest = str(write_tree(tmp_path / "player", EXCLUDED | {"old.mp4": b"3"}))
    monkeypatch.setitem(builtin_actions._FOLDER_RULES, dest, FolderRules(excludes_litter=True))
    return {"src": "src", "dest": dest, "delete": True, "exclude": ["*.psd"]}


async def test_own_task_never_deletes_excluded_files(bench, task, tmp_path):
    await bench.converge("sync", **task)
    assert read_tree(tmp_path / "player") == CONTENT | EXCLUDED


async def test_built_in_action_deletes_its_litter(bench, task, tmp_path):
    bench.change_context(builtin_inputs=())
    await bench.converge("sync", **task)
    assert read_tree(tmp_path / "player") == CONTENT
