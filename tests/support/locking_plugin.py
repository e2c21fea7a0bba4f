"""A plugin that cleans up in ``finally``, and the contract that every transport must fulfil."""

import asyncio
import sys

import pytest

from preflight.control import Stopped
from preflight.events import PluginCleanup
from tests.support.plugin_harness import PluginHarness, plugin_at
from tests.support.processes import sleepers, unique_duration
from tests.support.waiting import eventually

SOURCE = f"""\
#!{sys.executable}
from preflight_sdk import ApplyResult, CheckResult, serve

class Locking:
    name, version = "locking", "1"

    def check(self, ctx, args, handle):
        return CheckResult(handle.get_optional_file(args["done"]) is None)

    def apply(self, ctx, args, handle):
        try:
            handle.run_command(args["work"])
            handle.put_file(args["done"], b"done")
        finally:
            handle.put_file(args["note"], b"unlocked")
            handle.run_command(args["unlock"])
        return ApplyResult()

serve(Locking)
"""


def write_locking_plugin(folder):
    path = folder / "preflight-plugin-locking"
    path.write_text(SOURCE)
    path.chmod(0o755)
    return path


async def assert_cleans_up(target, folder, remote, shell=str):
    """Cancel two applies. The second hangs in its clean-up, and is killed."""
    plugin, harness = plugin_at(write_locking_plugin(folder)), PluginHarness(target=target)
    work, hang = unique_duration(), unique_duration()
    args = {"done": f"{remote}/done", "note": f"{remote}/note", "work": shell(f"sleep {work}")}
    async with harness.open():
        for outcome, unlock in (("answered", "exit 3"), ("killed", shell(f"sleep {hang}"))):
            calling = asyncio.ensure_future(harness.apply(plugin, outcome, **args, unlock=unlock))
            await eventually(lambda: sleepers(work))
            harness.control.cancel(f"box/{outcome}", "operator")
            if outcome == "killed":
                await eventually(lambda: sleepers(hang))
                assert not sleepers(work)  # the lock is never released under the running work
                harness.control.cancel(f"box/{outcome}", "operator", kill=True)
            with pytest.raises(Stopped) as caught:
                await calling
            assert caught.value.outcome == outcome
            assert not sleepers(work) + sleepers(hang)
            assert await target.get_file(args["note"]) == b"unlocked"
        assert (await harness.check(plugin, **args)).needs_change
    assert [(event.op, event.error) for event in harness.of(PluginCleanup)] == [
        ("put_file", ""),
        ("run_command", "exit code 3"),
        ("put_file", ""),
        ("run_command", "stopped"),
    ]
