"""The property that an update gives the exact file, for any platform.

A scenario edits a file's parts, cuts the line, and changes the old file during the update.
Another kind sends a folder of small files with awkward names, and cuts their stream.
"""

from __future__ import annotations

import math
import os
import random
import shutil
from pathlib import Path
from typing import NamedTuple

import pytest
from hypothesis import strategies as st

from preflight.errors import TargetUnreachable
from preflight.interfaces.transfers import Transfers
from preflight.module_support.by_runtime import is_windows
from preflight.transfers import content, staging
from preflight.transfers.delta import bases, patches, posix, sender
from preflight.transfers.delta.windows import WindowsPatcher
from tests.support.folders import read_tree, write_tree

_SIZE = 600_000
_LARGEST_CHUNK = 32_768


class Scenario(NamedTuple):
    seed: int
    edits: list[tuple[str, int, int, int]]  # verb, start, size, destination
    cuts: set[int]  # the numbers of the uploads that break off
    meanwhile: str  # what happens to the old file
    task: str
    is_seeded: bool = False  # the old file was copied by hand, and so has no chunk list
    cuts_copy: bool = False  # the line breaks in the middle of a range from the old file


_places = st.integers(0, _SIZE)
_verbs = st.sampled_from(["insert", "remove", "move", "repeat"])
scenarios = st.builds(
    Scenario,
    st.integers(0, 1000),
    st.lists(st.tuples(_verbs, _places, st.integers(1, 120_000), _places), min_size=1, max_size=4),
    st.sets(st.integers(1, 4), max_size=2),
    st.sampled_from(["", "", "overwritten", "truncated", "deleted"]),
    st.sampled_from(["sync", "renaming sync", "file", "renaming file"]),
    st.booleans(),
    st.booleans(),
)
SEEDED = Scenario(
    1001, [("insert", 0, 7, 9), ("move", 300_000, 90_000, 0)], {1}, "", "renaming file", True
)
CUT_COPY = Scenario(1002, [("insert", 0, 7, 9)], set(), "", "sync", cuts_copy=True)


def mixed_bytes(chance: random.Random, size: int) -> bytes:
    """Return data of which one half compresses."""
    return (chance.randbytes(size // 4).hex().encode() + chance.randbytes(size))[:size]


def _edited(old: bytes, scenario: Scenario, chance: random.Random) -> bytes:
    data = bytearray(old)
    for verb, start, size, to in scenario.edits:
        piece = mixed_bytes(chance, size) if verb == "insert" else data[start : start + size]
        if verb in ("remove", "move"):
            del data[start : start + size]
        if verb != "remove":
            data[to:to] = piece
    return bytes(data)


def _disturb(path: Path, how: str) -> None:
    if how == "overwritten":
        path.write_bytes(path.read_bytes()[::-1])
    elif how == "truncated":
        os.truncate(path, _SIZE // 2)
    elif how == "deleted":
        path.unlink()


async def check_scenario(bench, scenario: Scenario, dest: Path, dest_on_target: str) -> None:
    """Deploy a file to the folder ``dest`` and update it, from a controller without a cache."""
    chance, target, src = random.Random(scenario.seed), bench.ctx.target, bench.folder / "src"
    old = mixed_bytes(chance, _SIZE + scenario.is_seeded)  # no earlier scenario has left its list
    new, name = _edited(old, scenario, chance), "game's $1.pak"
    new_name = "game's $2.pak" if "renaming" in scenario.task else name
    put_parts, uploads = target.put_parts, []

    async def deploy(name, data):
        for folder in (src, bench.folder / "cache/preflight-tui/delta"):
            shutil.rmtree(folder, ignore_errors=True)
        write_tree(src, {name: data})
        bench.change_context(transfers=Transfers(checksum=True))
        if "file" in scenario.task:
            await bench.apply("file", src=f"src/{name}", dest=f"{dest_on_target}/{name}")
        else:
            await bench.apply("sync", src="src", dest=dest_on_target, delete=True)

    async def unreliable(folder, parts, *, become=None):
        uploads.append(sum(part.size - part.offset for part in parts))
        if len(uploads) == 1:
            _disturb(dest / name, scenario.meanwhile)
        if len(uploads) in scenario.cuts:
            first = parts[0]
            await put_parts(folder, [first._replace(size=first.size - 1)], become=become)
            raise TargetUnreachable("the line was cut")
        await put_parts(folder, parts, become=become)

    patcher = WindowsPatcher if is_windows(bench.ctx) else posix.PosixPatcher
    run_steps, cut_copies, give_up, wrong_files = patcher.patch, [], sender.Sender.give_up, []

    async def cut_in_a_copy(self, root, payload, steps):
        copies = [number for number, step in enumerate(steps) if step.old and step.size > 1]
        if cut_copies or not (copies and scenario.cuts_copy):
            return await run_steps(self, root, payload, steps)
        cut_copies.append(step := steps[copies[0]])
        half = step._replace(size=step.size // 2)
        await run_steps(self, root, payload, [*steps[: copies[0]], half])
        raise TargetUnreachable("the line was cut")

    shutil.rmtree(dest, ignore_errors=True)
    with pytest.MonkeyPatch.context() as patch:
        patch.setenv("XDG_CACHE_HOME", str(bench.folder / "cache"))
        patch.setattr(target, "is_local", False, raising=False)
        patch.setattr(bases, "PATCHED_BYTES", 100_000)
        for module in (content, sender):
            patch.setattr(module, "LARGE_BYTES", 100_000)
        patch.setattr(staging, "_MAX_PAUSE_S", 0)
        patch.setattr(sender, "FAST_BYTES_PER_S", math.inf)
        patch.setattr(posix, "COARSE_BLOCK_BYTES", _LARGEST_CHUNK // 2)
        if scenario.is_seeded:
            write_tree(dest, {name: old})
        else:
            await deploy(name, old)
        assert read_tree(dest) == {name: old}
        patch.setattr(patches, "PAYLOAD_BYTES", 100_000)
        patch.setattr(target, "put_parts", unreliable)
        patch.setattr(patcher, "patch", cut_in_a_copy)
        patch.setattr(sender.Sender, "give_up", lambda s: wrong_files.append(s) or give_up(s))
        await deploy(new_name, new)
    if scenario.task == "renaming file":
        assert scenario.meanwhile or (dest / name).read_bytes() == old
        (dest / name).unlink(missing_ok=True)
    assert read_tree(dest) == {new_name: new}
    if not scenario.meanwhile:
        assert not wrong_files  # which would be sent again, and hide the fault
        inserted = sum(size for verb, _, size, _ in scenario.edits if verb == "insert")
        spare = (4 * len(scenario.edits) + 2 * len(scenario.cuts)) * _LARGEST_CHUNK
        assert sum(uploads) <= (inserted + spare) * (1 + len(cut_copies))


class SmallFiles(NamedTuple):
    sizes: dict[str, int]
    cuts: list[float]  # how much of each upload arrives, before the first that is complete


_NAMES = ["a.js", "-b", ".c", "._d", "it's $e é.jpg", "[f] g", "h" * 100]
_POSIX_NAMES = ["back\\slash", "*"]
_FOLDERS = ["", "en/", "en/-x y/"]


def small_files(*, posix_names: bool):
    names = _NAMES + _POSIX_NAMES * posix_names
    paths = st.sampled_from([folder + name for folder in _FOLDERS for name in names])
    sizes = st.sampled_from([0, 1, 512, 3000, 60_000, 140_000])
    cuts = st.lists(st.sampled_from([0, 0.3, 0.7, 0.99]), max_size=2)
    return st.builds(SmallFiles, st.dictionaries(paths, sizes, min_size=6), cuts)


async def check_small_files(bench, scenario: SmallFiles, dest: Path, dest_on_target: str) -> None:
    """Replace half of the files and add the rest. No file that has arrived is sent again."""
    chance, target, src = random.Random(1), bench.ctx.target, bench.folder / "src"
    new = {name: mixed_bytes(chance, size) for name, size in scenario.sizes.items()}
    old = dict.fromkeys(list(new)[::2], b"old")
    put_parts, cuts, arrived = target.put_parts, list(scenario.cuts), set()

    async def unreliable(folder, parts, *, become=None):
        assert read_tree(dest).items() >= old.items()
        assert not arrived.intersection(part.name for part in parts)
        if not cuts:
            return await put_parts(folder, parts, become=become)
        *whole, last = parts[: int(cuts.pop() * len(parts)) + 1]
        begun = last._replace(size=max(last.offset, last.size - 1))
        await put_parts(folder, [*whole, begun], become=become)
        arrived.update(part.name for part in whole)
        raise TargetUnreachable("the line was cut")

    for folder, files in ((src, new), (dest, old)):
        shutil.rmtree(folder, ignore_errors=True)
        write_tree(folder, files)
    with pytest.MonkeyPatch.context() as patch:
        patch.setenv("XDG_CACHE_HOME", str(bench.folder / "cache"))
        patch.setattr(target, "is_local", False, raising=False)
        patch.setattr(target, "put_parts", unreliable)
        patch.setattr(staging, "_MAX_PAUSE_S", 0)
        patch.setattr("preflight.transfers.posix._LONG_REQUEST_BYTES", 1)
        patch.setattr("preflight.targets.windows.files._PACK_FILES", 3)
        bench.change_context(transfers=Transfers(checksum=True))
        await bench.apply("sync", src="src", dest=dest_on_target)
    assert read_tree(dest) == read_tree(src)
