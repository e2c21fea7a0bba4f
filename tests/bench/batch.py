"""Compare per-item calls with batches for 1,000 items: ``python tests/bench/batch.py``.

The items need no change. Goals for batches: 1% of the frames, 40% of the bytes when common params
dominate, and 20% of the time. ``--large`` runs 10,000 items with 200 MB of args, with a goal of at
most 400 MB of host memory.
"""

from __future__ import annotations

import asyncio
import os
import platform
import resource
import statistics
import sys
import tempfile
import time
from collections.abc import AsyncGenerator, Callable
from contextlib import asynccontextmanager
from pathlib import Path
from types import SimpleNamespace

ROOT = Path(__file__).resolve().parents[2]
sys.path[:0] = [str(ROOT), str(ROOT / "core"), str(ROOT / "plugins")]

from preflight.control import RunControl  # noqa: E402
from preflight.events.bus import Bus  # noqa: E402  # needs sys.path
from preflight.interfaces.effects import undeclared  # noqa: E402
from preflight.interfaces.module import TaskContext  # noqa: E402
from preflight.interfaces.review_gate import NO_REVIEW  # noqa: E402
from preflight.interfaces.target import Target  # noqa: E402
from preflight.plugins.discovery import DiscoveredPlugin  # noqa: E402
from preflight.plugins.module import PluginModule  # noqa: E402
from preflight.plugins.pool import PluginPool  # noqa: E402
from preflight.plugins.rpc import peer  # noqa: E402
from preflight.project.playbook.model import TaskSpec  # noqa: E402
from preflight.project.settings import Settings  # noqa: E402
from preflight.run.inputs.task_items import TaskItems  # noqa: E402
from preflight.run.task.loop_reporter import LoopReporter  # noqa: E402
from preflight.run.task.plugin_loop import PluginLoopScheduler  # noqa: E402
from preflight.system import pipes  # noqa: E402
from preflight.targets.local.target import LocalTarget  # noqa: E402
from preflight.templating.template import Scope as Names  # noqa: E402

ITEMS = 1000
ROUNDS = 5
PLUGIN = f"""\
#!{sys.executable}
import sys
sys.path.insert(0, {str(ROOT / "plugins")!r})
from preflight_sdk import ApplyResult, CheckResult, serve

class Demo:
    name = "demo"
    version = "1"
    params_schema = {{
        "type": "object",
        "additionalProperties": False,
        "properties": {{name: {{"type": "string"}} for name in ("path", "content", "text")}},
    }}

    def check(self, ctx, args, handle):
        return CheckResult(False)

    def apply(self, ctx, args, handle):
        return ApplyResult()

serve(Demo)
"""


class Meter:
    """A counter of the frames and bytes on the wire."""

    def __init__(self) -> None:
        self.frames = 0
        self.bytes = 0

    def start(self) -> None:
        """Start counting."""
        peer.pipes = MeteredPipes(self)

    def count(self, data: bytes | bytearray | memoryview) -> None:
        """Count transferred data."""
        self.frames += bytes(data).count(b"\n")
        self.bytes += len(data)


class MeteredPipes:
    """A replacement for the peer's pipe module that counts every read and write."""

    def __init__(self, meter: Meter) -> None:
        self._meter = meter

    def __getattr__(self, name: str) -> object:
        return getattr(pipes, name)

    def read(self, fd: int, size: int) -> bytes:
        """Read and count data."""
        data = os.read(fd, size)
        self._meter.count(data)
        return data

    def write(self, fd: int, data: bytes | memoryview) -> int:
        """Write data and count the part that was written."""
        written = os.write(fd, data)
        self._meter.count(memoryview(data)[:written])
        return written


@asynccontextmanager
async def opened(
    plugin: Path, target: Target, *, batches: bool
) -> AsyncGenerator[tuple[PluginModule, TaskContext]]:
    """Yield an initialized plugin and a task context."""
    bus = Bus("bench")
    control = RunControl(bus)
    discovered = DiscoveredPlugin(
        name=plugin.name.removeprefix("preflight-plugin-"), path=plugin, source="bench"
    )
    async with (
        PluginPool(target=target.name, emit=bus.emit, settings=Settings()) as pool,
        control.scope(f"{target.name}/one") as scope,
    ):
        ctx = TaskContext(
            review=NO_REVIEW,
            target=target,
            task="one",
            scope=scope,
            emit=bus.emit,
            output=lambda stream, line: None,
            folder=Path("/"),
        )
        session = await pool.session(discovered, ctx)
        session.supports_batches = session.supports_batches and batches
        yield PluginModule(discovered, pool), ctx


async def timed(module: PluginModule, ctx: TaskContext, spec: TaskSpec, names: Names) -> float:
    """Return the seconds to check a loop task, excluding plugin startup."""
    items = TaskItems(spec, names)
    report = SimpleNamespace(
        output=SimpleNamespace(end=lambda _item: None),
        never_started=set(),
        set_params=lambda _args: None,
        started=lambda _phase: None,
    )
    reporter = LoopReporter(spec, items, ctx, report)
    scheduler = PluginLoopScheduler(
        module,
        items,
        ctx,
        context_for=ctx.for_item,
        on_disabled=reporter.disabled,
        on_outdated=lambda _index: None,
        effects_of=undeclared,
        concurrency=spec.concurrency,
        batchable=False,
    )
    reporter.start()
    start = time.perf_counter()
    await scheduler.check(reporter.checked)
    elapsed = time.perf_counter() - start
    if set(reporter.statuses) != {"ok"}:
        raise RuntimeError(f"items failed: {set(reporter.statuses)}")
    return elapsed


async def run(plugin: Path, spec: TaskSpec, names: Names, *, batches: bool) -> float:
    """Check one task on this machine."""
    async with opened(plugin, LocalTarget("box"), batches=batches) as (module, ctx):
        return await timed(module, ctx, spec, names)


def task(params: dict[str, object], count: int) -> TaskSpec:
    """Return a task that loops over generated names."""
    return TaskSpec(
        key="one",
        name="one",
        module="demo",
        params=params,
        for_each=[f"name {n}" for n in range(count)],
    )


def compare_modes(
    title: str, plugin: Path, params: dict[str, object], meter: Meter, *, bytes_goal: float
) -> None:
    """Alternate both modes, so that background load affects them equally."""
    elapsed: dict[bool, list[float]] = {False: [], True: []}
    wire: dict[bool, tuple[int, int]] = {}
    for _ in range(ROUNDS):
        for batches in (False, True):
            meter.frames = meter.bytes = 0
            spec = task(params, ITEMS)
            elapsed[batches].append(asyncio.run(run(plugin, spec, Names(), batches=batches)))
            wire[batches] = meter.frames, meter.bytes
    print(f"\n{title}: {ITEMS} items, median of {ROUNDS}")
    for batches, name in ((False, "one call each"), (True, "batches")):
        frames, size = wire[batches]
        wall = statistics.median(elapsed[batches]) * 1e3
        print(f"  {name:<14} {frames:6} frames {size:10} bytes {wall:9.1f} ms")
    single, many = statistics.median(elapsed[False]), statistics.median(elapsed[True])
    ratio(
        wire[False][0] / wire[True][0], "times fewer frames", 100, lambda value, goal: value >= goal
    )
    ratio(
        wire[True][1] / wire[False][1],
        "times the bytes",
        bytes_goal,
        lambda value, goal: value <= goal,
    )
    ratio(single / many, "times faster", 5, lambda value, goal: value >= goal)


def ratio(value: float, label: str, goal: float, met: Callable[[float, float], bool]) -> None:
    """Print a ratio beside its goal."""
    print(f"  {value:8.2f} {label:<20} goal {goal:g}: {'met' if met(value, goal) else 'MISSED'}")


def large(plugin: Path) -> None:
    """Measure host memory for 10,000 items of 20 kB each."""
    spec = task({"text": "{{ vars.text }}{{ item }}"}, 10_000)
    names = Names(vars={"text": "x" * 20_000})
    before = resource.getrusage(resource.RUSAGE_SELF).ru_maxrss / 1024
    elapsed = asyncio.run(run(plugin, spec, names, batches=True))
    peak = resource.getrusage(resource.RUSAGE_SELF).ru_maxrss / 1024
    print(
        f"\n10,000 items of 20 kB: {elapsed:.1f} s, host {before:.0f} MiB before, {peak:.0f} peak"
    )
    ratio(peak, "MiB of host memory", 400, lambda value, goal: value <= goal)


def main() -> None:
    """Print the ratios beside their goals."""
    print(
        f"{platform.platform()}, Python {platform.python_version()}, {os.cpu_count()} cores,"
        f" load {os.getloadavg()[0]:.1f}"
    )
    meter = Meter()
    with tempfile.TemporaryDirectory() as folder:
        plugin = Path(folder) / "preflight-plugin-demo"
        plugin.write_text(PLUGIN, encoding="utf-8")
        plugin.chmod(0o755)
        if "--large" in sys.argv:
            large(plugin)
            return
        meter.start()
        small: dict[str, object] = {"path": "/x/{{ item }}"}
        compare_modes("small params", plugin, small, meter, bytes_goal=1)
        common: dict[str, object] = {"path": "/x/{{ item }}", "content": "y" * 2000}
        compare_modes("common params dominate", plugin, common, meter, bytes_goal=0.4)


if __name__ == "__main__":
    main()
