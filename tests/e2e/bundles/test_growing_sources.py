"""A file that is still being written does not get into a bundle."""

import json

import pytest

from tests.support.command import RunningCommand, preflight
from tests.support.folders import read_tree, write_tree

# Every file counts as large and just written, and the export goes on once the command waits.
EXPORTING = """
from preflight.transfers import listed_files

def write():
    with open("videos/last/v.mp4", "ab") as export:
        export.write(b"more")

listed_files.stop_if_cancelled = write
listed_files.ListedFile.is_fresh = lambda file: file.path.endswith("last/v.mp4")
listed_files._ALWAYS_WATCHED_BYTES = 0
"""


@pytest.mark.parametrize("names", [["last"], ["first", "last"]], ids=["one", "two"])
def test_growing_video_replaces_no_bundle(tmp_path, names):
    hosts = [{"name": name, "transport": "local"} for name in names]
    sync = {"src": "videos/{{ target.name }}", "dest": str(tmp_path / "out")}
    documents = {
        "preflight.yml": {"inventory": {"hosts": hosts}},
        "site.yml": {"tasks": [{"sync": sync}]},
    }
    write_tree(tmp_path, {name: json.dumps(data).encode() for name, data in documents.items()})
    write_tree(tmp_path, {f"videos/{name}/v.mp4": b"whole" for name in names})
    assert preflight(tmp_path, "stage", "site.yml").code == 0
    good = read_tree(tmp_path / "dist")

    write_tree(tmp_path, {f"videos/{name}/v.mp4": b"start" for name in names})
    with RunningCommand(tmp_path, ["stage", "site.yml"], prelude=EXPORTING) as command:
        outcome = command.end()
    assert outcome.code == 2
    assert "last/v.mp4 changed while it was staged" in outcome.err
    assert read_tree(tmp_path / "dist") == good
