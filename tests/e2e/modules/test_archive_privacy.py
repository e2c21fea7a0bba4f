"""An update from an archive does not publish a file that was packed as private."""

import json
import tempfile
from pathlib import Path

import pytest

from tests.support.command import preflight
from tests.support.content import write_archive
from tests.support.folders import write_tree

OLD = b"placeholder"


@pytest.fixture
def dest():
    """The first release, in a folder that every account can enter, unlike ``tmp_path``."""
    with tempfile.TemporaryDirectory(dir="/tmp") as name:
        folder = write_tree(Path(name), {".env": OLD, "page": OLD})
        folder.chmod(0o755)
        for file in folder.iterdir():
            file.chmod(0o644)
        yield folder


def update(folder, dest, *later_tasks, page_mode=0o644, command="apply"):
    """Unpack a release in which both files are empty."""
    write_archive(folder / "a.tar", {".env": {"mode": 0o600}, "page": {"mode": page_mode}})
    tasks = [{"archive": {"src": "a.tar", "dest": str(dest)}}, *later_tasks]
    (folder / "preflight.yml").write_text("inventory: {hosts: [{name: a, transport: local}]}")
    (folder / "p.yml").write_text(json.dumps({"targets": "all", "tasks": tasks}))
    return preflight(folder, command, "p.yml", "-v")


@pytest.mark.parametrize("command", ["check", "apply"])
def test_private_file_does_not_replace_a_public_one(tmp_path, dest, command):
    done = update(tmp_path, dest, command=command)
    output = " ".join((done.out + done.err).split())
    assert done.code == 1
    assert f"{dest}: .env;" in output
    assert "--ignore-warning private_source" in output
    assert "give all files mode" not in output
    assert "sha256" not in output.partition("/.env")[2].partition("/page")[0]
    assert (dest / ".env").read_bytes() == OLD


def test_archive_of_only_private_files_does_not_replace_public_ones(tmp_path, dest):
    done = update(tmp_path, dest, page_mode=0o600)
    assert (done.code, (dest / ".env").read_bytes()) == (1, OLD)
    assert "private_source" in done.out + done.err


def test_private_copy_is_not_refused(tmp_path, dest):
    (dest / ".env").chmod(0o600)
    assert update(tmp_path, dest).code == 0
    assert (dest / ".env").read_bytes() == b""
    assert (dest / ".env").stat().st_mode & 0o777 == 0o600
