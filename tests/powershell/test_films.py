"""Backups and Git LFS pointers on Windows."""

import pytest

from preflight.errors import SourceError
from tests.support.folders import read_tree, write_tree
from tests.support.lfs import pointer_to
from tests.support.windows.targets import shares_powershell

pytestmark = shares_powershell("powershell-modules")


async def test_pointer_stands_for_its_film(bench, machine, tmp_path):
    write_tree(tmp_path / "films", {"Intro.mp4": pointer_to(b"film"), "list": b"Intro.mp4"})
    folder = write_tree(machine.path(r"C:\Show"), {"Intro.mp4": b"film", "Retired.mp4": b"old"})
    sync = {"src": "films", "dest": r"C:\Show", "delete": True}
    file = {"src": "films/Intro.mp4", "dest": r"C:\Show\Intro.mp4"}
    await bench.converge("sync", **sync)
    assert not (await bench.check("file", **file)).needs_change
    assert read_tree(folder) == {"Intro.mp4": b"film", "list": b"Intro.mp4"}

    write_tree(folder, {"Intro.mp4": b"FILM"})
    for module, task in ("sync", sync), ("file", file):
        with pytest.raises(SourceError, match=r"Intro\.mp4.*git lfs pull"):
            await bench.apply(module, **task)
    assert (folder / "Intro.mp4").read_bytes() == b"FILM"
