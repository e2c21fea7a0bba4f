"""Measure plugin messages, round trips and time over loopback SSH with 50 ms of latency.

Run ``python tests/bench/batch_ssh.py``. A "turn" is one round trip. The goal is about one per
script for a plugin that combines its commands, as ``signage_sync`` does, and one per small file.
"""

from __future__ import annotations

import asyncio
import os
import platform
import sys
import time
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
sys.path[:0] = [str(ROOT), str(ROOT / "core"), str(ROOT / "plugins")]

from preflight.templating.template import Scope as Names  # noqa: E402  # needs sys.path
from tests.bench.batch import Meter, opened, ratio, task, timed  # noqa: E402
from tests.support.ssh_fixtures import open_folder, ssh_over  # noqa: E402
from tests.support.sshd import Sshd, sshd, sshd_skip_reason  # noqa: E402
from tests.support.tcp_proxy import Proxy, proxy  # noqa: E402

ITEMS = 200
FILES = 50
DELAY_S = 0.025  # in each direction
PLUGIN = f"""\
#!{sys.executable}
import sys
sys.path.insert(0, {str(ROOT / "plugins")!r})
from preflight_sdk import ApplyResult, CheckResult, serve

class Demo:
    name = "demo"
    version = "1"

    def check(self, ctx, args, handle):
        return CheckResult(not handle.run_command("test -e " + args["path"]).ok)

    def apply(self, ctx, args, handle):
        return ApplyResult()
"""
ONE_SCRIPT = """
    def check_batch(self, ctx, items, handle, report):
        paths = " ".join(item.args["path"] for item in items)
        answers = handle.run_command("for p in " + paths + "; do test -e $p; echo $?; done").stdout
        for item, answer in zip(items, answers.split(), strict=True):
            report(item, CheckResult(answer != "0"))
"""


class Measured:
    """The cost of one measured step."""

    def __init__(self, meter: Meter, line: Proxy) -> None:
        self._meter = meter
        self._line = line
        meter.frames = meter.bytes = 0
        self._turns = line.turns
        self._began = time.perf_counter()

    def show(self, name: str) -> int:
        """Print the measurement and return its round trips."""
        wall_s = time.perf_counter() - self._began
        turns = self._line.turns - self._turns
        print(
            f"  {name:<44} {self._meter.frames:6} frames {self._meter.bytes:9} bytes"
            f" {turns:5} turns {wall_s * 1e3:9.1f} ms",
            flush=True,
        )
        return turns


async def many_items(server: Sshd, line: Proxy, folder: Path, meter: Meter) -> None:
    """Compare one call per item, a default batch and a single-script batch."""
    print(f"\n{ITEMS} items, each a command on the target")
    for name, source, batches in (
        ("one call each", PLUGIN, False),
        ("batches, a command an item", PLUGIN, True),
        ("batches, one script", PLUGIN + ONE_SCRIPT, True),
    ):
        plugin = folder / "preflight-plugin-demo"
        plugin.write_text(source + "\nserve(Demo)\n", encoding="utf-8")
        plugin.chmod(0o755)
        async with (
            ssh_over(line, server) as target,
            opened(plugin, target, batches=batches) as (module, ctx),
        ):
            await ctx.exec(":")  # warm up the connection
            cost = Measured(meter, line)
            await timed(module, ctx, task({"path": "/etc/passwd"}, ITEMS), Names())
            turns = cost.show(name)
    ratio(turns, "turns for one script", 1, lambda got, goal: got <= goal)


async def a_folder(server: Sshd, line: Proxy, folder: Path, meter: Meter) -> None:
    """Measure ``signage_sync`` on a new directory, then on an unchanged one."""
    source, dest = folder / "source", folder / "dest"
    source.mkdir()
    for number in range(FILES):
        (source / f"{number}.txt").write_text("x" * 1000, encoding="utf-8")
    plugin = ROOT / "plugins" / "preflight-plugin-signage_sync"
    args: dict[str, object] = {"source": str(source), "dest": str(dest)}
    print(f"\nsignage_sync, {FILES} files of 1 kB")
    async with (
        ssh_over(line, server) as target,
        opened(plugin, target, batches=True) as (module, ctx),
    ):
        await ctx.exec(":")
        cost = Measured(meter, line)
        await module.check(args, ctx)
        cost.show("check, all is missing: 1 script")
        cost = Measured(meter, line)
        await module.apply(args, ctx)
        turns = cost.show(f"apply: 3 scripts, and {FILES} files in one trip")
        ratio(turns, "turns for all of it", 20, lambda got, goal: got <= goal)
        cost = Measured(meter, line)
        await module.check(args, ctx)
        turns = cost.show("check, all is in place: 1 script")
        ratio(turns, "turns for one script", 1, lambda got, goal: got <= goal)


async def measure(server: Sshd) -> None:
    """Run all measurements."""
    meter = Meter()
    meter.start()
    with open_folder() as folder:
        async with proxy(server.port, delay_s=DELAY_S) as line:
            await many_items(server, line, folder, meter)
            await a_folder(server, line, folder, meter)


def main() -> None:
    """Print the results next to their goals."""
    if sshd_skip_reason():
        sys.exit(sshd_skip_reason())
    print(
        f"{platform.platform()}, Python {platform.python_version()}, {os.cpu_count()} cores,"
        f" load {os.getloadavg()[0]:.1f}; {DELAY_S * 2e3:.0f} ms of round trip"
    )
    with sshd() as server:
        asyncio.run(measure(server))


if __name__ == "__main__":
    main()
