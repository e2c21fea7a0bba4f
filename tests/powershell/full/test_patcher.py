"""The expensive tests of ``../test_patcher.py``."""

import fcntl
import os

import pytest
from hypothesis import HealthCheck, example, given, settings

from preflight.interfaces.transfers import Transfers
from preflight.transfers.delta import windows as patcher
from preflight.transfers.delta.windows import WindowsPatcher
from tests.powershell.test_patcher import pytestmark as pytestmark
from tests.support.delta import (
    CUT_COPY,
    SEEDED,
    check_scenario,
    check_small_files,
    scenarios,
    small_files,
)
from tests.support.folders import read_tree, write_tree
from tests.support.two_releases import two_releases

STORE = r"C:\Users\operator\AppData\Local\preflight\chunks"
EXAMPLES = int(os.environ.get("PREFLIGHT_TEST_INPUTS", "6"))


@example(scenario=SEEDED)
@example(scenario=CUT_COPY)
@given(scenario=scenarios)
@settings(
    max_examples=EXAMPLES, deadline=None, derandomize=True, suppress_health_check=list(HealthCheck)
)
async def test_result_is_always_exact(bench, machine, scenario):
    await check_scenario(bench, scenario, machine.path(r"C:\Show"), r"C:\Show")


@given(scenario=small_files(posix_names=False))
@settings(max_examples=4, deadline=None, derandomize=True, suppress_health_check=list(HealthCheck))
async def test_small_files_are_always_exact(bench, machine, scenario):
    await check_small_files(bench, scenario, machine.path(r"C:\Show"), r"C:\Show")


async def test_stored_lists_are_private_and_bounded(bench, machine, monkeypatch):
    monkeypatch.setattr(patcher, "STORE_BYTES", 3_100_000)
    target, store = WindowsPatcher(bench.ctx), machine.path(STORE)
    old, large, small = names = [digit * 64 for digit in "abc"]
    assert (await target.survey(names)).lists == b""
    await target.store({old: bytes(200_000), small: b"outdated"})
    os.utime(store / old, (0, 0))
    lists = {large: os.urandom(3_000_000), small: b"1"}
    await target.store(lists)
    assert read_tree(store) == lists
    assert (await target.survey(names)).lists == lists[large] + lists[small]
    assert {rule[0] for rule in machine["acl"][str(store)]} == {
        "S-1-3-4",
        "S-1-5-18",
        "S-1-5-32-544",
    }


@pytest.mark.parametrize("obstacle", ["lock", "no store"])
async def test_update_succeeds_without_old_files_or_store(bench, machine, tmp_path, obstacle):
    (old, new), dest = two_releases(), machine.path(r"C:\Show")
    write_tree(tmp_path / "old", old)
    write_tree(tmp_path / "new", new)
    if obstacle == "no store":
        machine.write(STORE)
    await bench.apply("sync", src="old", dest=r"C:\Show")
    with (dest / "v1.pak").open() as pack, (dest / "intro.mp4").open() as film:
        if obstacle == "lock":
            for file in (pack, film):
                fcntl.flock(file, fcntl.LOCK_EX)  # how .NET denies sharing on Linux
        bench.change_context(transfers=Transfers(estimates=True))
        assert (await bench.check("sync", src="new", dest=r"C:\Show")).to_save_bytes > 0
        await bench.apply("sync", src="new", dest=r"C:\Show")
    assert read_tree(dest) == old | new
