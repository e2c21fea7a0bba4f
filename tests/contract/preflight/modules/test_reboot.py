"""Reboot detection and failures, with a stub ``systemctl``. ``tests/e2e/vm`` really reboots."""

from __future__ import annotations

import asyncio
import re
import time
from collections.abc import AsyncGenerator, Callable
from contextlib import asynccontextmanager
from pathlib import Path
from types import SimpleNamespace

import pytest
from msgspec.structs import replace

from preflight.control import RunControl
from preflight.errors import ModuleError, PreflightError, Reason, TargetError, TargetUnreachable
from preflight.events import TaskOutput
from preflight.events.bus import Bus
from preflight.interfaces.module import TaskContext
from preflight.interfaces.review_gate import NO_REVIEW
from preflight.interfaces.target import ExecResult
from preflight.modules.reboot import BOOT_ID, RebootModule, RebootParams, wait_for_boot
from tests.support.modules import CountedTarget
from tests.support.stub_programs import first_on_path, write_program
from tests.support.waiting import default_timeout


class HookedTarget(CountedTarget):
    """A target that calls hooks after the reboot command and before each boot ID probe."""

    def __init__(self) -> None:
        super().__init__()
        self.on_reboot: Callable[[], None] = lambda: None
        self.on_probe: Callable[[int], None] = lambda number: None
        self.probes = 0
        self.probed = asyncio.Event()

    async def exec(self, script: str, **_: object) -> ExecResult:
        if "systemctl reboot" in script:
            result = await super().exec(script)
            self.on_reboot()
            return result
        if script.startswith("cat "):
            self.probes += 1
            self.probed.set()
            self.on_probe(self.probes)
        return await super().exec(script)


class StubMachine:
    """A boot ID file, and a ``systemctl`` that logs its calls and switches to the next boot ID."""

    def __init__(self, folder: Path) -> None:
        self.bin, self.boot_id = folder / "bin", folder / "boot_id"
        self._next, self._log = folder / "next_boot_id", folder / "log"
        self._log.touch()
        script = f'echo "$*" >>{self._log}; cat {self._next} >{self.boot_id}'
        write_program(self.bin / "systemctl", script)
        self.boot("old", following="new")

    def boot(self, current: str, following: str) -> None:
        self.boot_id.write_text(current)
        self._next.write_text(following)

    def calls(self) -> list[str]:
        return self._log.read_text().splitlines()


@pytest.fixture
def machine(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> StubMachine:
    first_on_path(tmp_path / "bin", monkeypatch)
    return StubMachine(tmp_path)


def module(
    machine: StubMachine,
    flag: Path | None = None,
    kernels: Path | None = None,
    notifiers: tuple[str, ...] = (),
) -> RebootModule:
    return RebootModule(
        boot_id=str(machine.boot_id),
        flags=(str(flag),) if flag is not None else (),
        notifiers=notifiers,
        kernels=str(kernels or machine.bin),
        poll_s=0.01,
    )


@asynccontextmanager
async def context(target: CountedTarget) -> AsyncGenerator[TaskContext]:
    bus = Bus("test")
    async with default_timeout(), RunControl(bus).scope("there/task") as scope:
        yield TaskContext(
            review=NO_REVIEW,
            target=target,
            task="task",
            scope=scope,
            emit=bus.emit,
            output=lambda stream, text: None,
            folder=Path("/"),
        )


def fail(exc: PreflightError) -> None:
    raise exc


async def test_required_reboot_happens_once(machine: StubMachine, tmp_path: Path) -> None:
    flag, target = tmp_path / "reboot-required", HookedTarget()
    flag.touch()
    target.on_reboot = flag.unlink
    reboot = module(machine, flag)
    async with context(target) as ctx:
        first = await reboot.check({}, ctx)
        assert first.needs_change
        assert str(flag) in first.message
        assert target.exec_count == 1
        assert "rebooted in" in (await reboot.apply({}, ctx)).message
        assert not (await reboot.check({}, ctx)).needs_change
    assert machine.calls() == ["reboot"]


YES = "Core libraries or services have been updated since boot-up:\n\nReboot is required to fully"
NO_PLUGIN = "No such command: needs-restarting. Please use /usr/bin/dnf --help"
NO_PLUGIN_5 = 'Unknown argument "needs-restarting" for command "dnf5". Add "--help" for more.'
OFFLINE = "Error: Failed to download metadata for repo 'baseos': Cannot prepare internal mirrorlist"


@pytest.mark.parametrize("name", ["needs-restarting", "dnf"])
@pytest.mark.parametrize(
    ("code", "output", "needed", "message"),
    [
        (0, "Reboot should not be necessary.", False, "not needed"),
        (1, YES, True, "needs-restarting says so"),
        (1, NO_PLUGIN, False, "cannot determine .* needs-restarting is not installed"),
        (2, NO_PLUGIN_5, False, "cannot determine .* needs-restarting is not installed"),
        (1, OFFLINE, False, "cannot determine .* Failed to download metadata"),
    ],
)
async def test_queries_needs_restarting(
    machine: StubMachine, monkeypatch, name: str, code: int, output: str, needed: bool, message: str
) -> None:
    """RHEL 8 only has the dnf subcommand, which exits with 1 both for yes and for errors."""
    write_program(machine.bin / name, f"cat <<'END'\n{output}\nEND\nexit {code}")
    for tool in ("sh", "cat", "tail"):  # hide apt, which takes precedence over dnf
        (machine.bin / tool).symlink_to(f"/bin/{tool}")
    monkeypatch.setenv("PATH", str(machine.bin))
    async with context(HookedTarget()) as ctx:
        if output == OFFLINE:
            with pytest.raises(ModuleError, match=message):
                await module(machine).check({}, ctx)
            return
        result = await module(machine).check({}, ctx)
    assert result.needs_change is needed
    assert re.search(message, result.message)


async def test_reports_when_the_need_is_unknown(machine: StubMachine, tmp_path: Path) -> None:
    write_program(machine.bin / "apt-get", "exit 1")
    async with context(HookedTarget()) as ctx:
        result = await module(machine, kernels=tmp_path).check({}, ctx)
    assert (result.needs_change, result.cannot_tell) == (False, True)
    assert "cannot determine" in result.message


async def test_check_never_reboots(machine: StubMachine) -> None:
    async with context(HookedTarget()) as ctx:
        assert (await module(machine).check({"condition": "always"}, ctx)).needs_change
    assert machine.calls() == []


async def test_waits_for_a_new_boot_id(
    machine: StubMachine,
) -> None:
    target = HookedTarget()
    machine.boot("old", following="old")

    def come_up(number: int) -> None:
        if number == 5:
            machine.boot("new", following="")

    target.on_probe = come_up
    async with context(target) as ctx:
        await module(machine).apply({"condition": "always"}, ctx)
    assert target.probes == 5


async def test_tolerates_connection_loss(machine: StubMachine) -> None:
    target = HookedTarget()
    lost = TargetError("the link was lost while the command ran", Reason.UNKNOWN_OUTCOME)
    target.on_reboot = lambda: fail(lost)
    target.on_probe = lambda number: (
        fail(TargetUnreachable("connection refused")) if number < 4 else None
    )
    async with context(target) as ctx:
        await module(machine).apply({"condition": "always"}, ctx)
    assert target.probes == 4


async def test_reports_each_stage_once_and_shows_life_between(machine, monkeypatch):
    monkeypatch.setattr("preflight.modules.reboot._SIGN_OF_LIFE_S", 0.005)
    target, lines, events = HookedTarget(), [], []
    target.on_probe = lambda number: fail(TargetUnreachable("refused")) if number < 4 else None
    bus = Bus("test")
    bus.add_sink(events.append)
    async with context(target) as ctx:
        ctx = replace(ctx, output=lambda _stream, text: lines.append(text), emit=bus.emit)
        await module(machine).apply({"condition": "always"}, ctx)
    assert lines == [
        "shutting down: waiting up to 5m for the reboot",
        "down or starting: waiting up to 5m in all",
        "rebooted, and back",
    ]
    count = len(events)
    assert sum(isinstance(event, TaskOutput) and not event.lines for event in events) > 1
    await asyncio.sleep(0.02)
    assert len(events) == count


async def test_login_slower_than_one_probe_succeeds_eventually():
    seen = []

    async def slow_read():
        seen.append(await asyncio.sleep(0.1, "new"))
        return seen[-1]

    timing = {"start": time.monotonic(), "poll_s": 0, "probe_s": 0.02}
    async with context(HookedTarget()) as ctx:
        await wait_for_boot(slow_read, "old".__ne__, RebootParams(timeout=30), ctx=ctx, **timing)
    assert seen == ["new"]


@pytest.fixture
def slow_target(monkeypatch: pytest.MonkeyPatch) -> HookedTarget:
    """Return a target whose probes each advance the module's clock by a minute."""
    target = HookedTarget()
    clock = SimpleNamespace(monotonic=lambda: 60 * target.probes)
    monkeypatch.setattr("preflight.modules.reboot.time", clock)
    return target


async def test_times_out_if_the_target_never_restarts(machine, slow_target):
    machine.boot("old", following="old")
    async with context(slow_target) as ctx:
        with pytest.raises(
            ModuleError, match="within 180 s: the target has not restarted"
        ) as caught:
            await module(machine).apply({"condition": "always", "timeout": 180}, ctx)
    assert slow_target.probes == 3
    assert caught.value.reason is Reason.TIMEOUT


async def test_timeout_shows_the_last_connection_error(machine, slow_target):
    slow_target.on_probe = lambda number: fail(TargetUnreachable("no route to host"))
    async with context(slow_target) as ctx:
        with pytest.raises(ModuleError, match="within 3m: no route to host") as caught:
            await module(machine).apply({"condition": "always", "timeout": "3m"}, ctx)
    assert caught.value.reason is Reason.TIMEOUT


async def test_shutdown_may_kill_systemctl(machine: StubMachine) -> None:
    write_program(machine.bin / "systemctl", f"echo new >{machine.boot_id}; kill $$")
    async with context(HookedTarget()) as ctx:
        assert "rebooted" in (await module(machine).apply({"condition": "always"}, ctx)).message


async def test_reports_a_refused_reboot(machine: StubMachine) -> None:
    (machine.bin / "systemctl").write_text(
        "#!/bin/sh\necho 'Failed to reboot: Access denied' >&2; exit 1\n", encoding="ascii"
    )
    async with context(HookedTarget()) as ctx:
        with pytest.raises(ModuleError, match="Failed to reboot: Access denied") as caught:
            await module(machine).apply({"condition": "always"}, ctx)
    assert caught.value.reason is Reason.MODULE_ERROR


async def test_wait_can_be_cancelled(machine: StubMachine) -> None:
    target = HookedTarget()
    machine.boot("old", following="old")
    async with context(target) as ctx, asyncio.TaskGroup() as group:
        waiting = group.create_task(module(machine).apply({"condition": "always"}, ctx))
        await target.probed.wait()
        waiting.cancel()
    assert waiting.cancelled()


async def test_never_reboots_the_controller(machine: StubMachine) -> None:
    own = Path(BOOT_ID)
    if not own.exists():
        pytest.skip(f"needs {BOOT_ID}")
    machine.boot_id.write_text(own.read_text(encoding="ascii"), encoding="ascii")
    async with context(HookedTarget()) as ctx:
        for phase in (module(machine).check, module(machine).apply):
            with pytest.raises(ModuleError, match="machine that preflight runs on") as caught:
                await phase({"condition": "always"}, ctx)
            assert caught.value.reason is Reason.UNSUPPORTED_ON_RUNTIME
    assert machine.calls() == []
