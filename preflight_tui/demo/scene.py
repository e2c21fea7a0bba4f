"""Build a scripted run record, event by event, on a fixed clock."""

from __future__ import annotations

from collections import Counter
from datetime import UTC, datetime, timedelta

import msgspec

from preflight.events import (
    Capabilities,
    Counts,
    Event,
    Line,
    Phase,
    PlannedTask,
    PluginPlace,
    PluginReady,
    PluginSpawned,
    PluginUsage,
    RunFinished,
    RunStarted,
    Status,
    Stream,
    TargetCounts,
    TargetFinished,
    TargetInfo,
    TargetReady,
    TargetStarted,
    TargetUnreachableEvent,
    TaskFinished,
    TaskOutput,
    TaskSource,
    TaskStarted,
    encode,
)
from preflight.plugins.extensions import BECOME, COPY, DIFF, HOST_CAPABILITIES, PARENT, RUN_DATA

START = datetime(2026, 3, 2, 12, 3, 30, tzinfo=UTC)
GRACE_MS = 2000

DEBIAN = TargetInfo(
    family="debian",
    name="Debian GNU/Linux",
    version="12",
    arch="x86_64",
    hostname="web-003",
    package_manager="apt",
    init="systemd",
    runtime_kind="posix-shell",
)


class Scene:
    """A scripted run. ``now_s`` is the time of the latest event, counted from the start."""

    def __init__(self, playbook: str = "site.yml", run_id: str = "7f3a") -> None:
        self.lines: list[bytes] = []
        self.now_s = 0.0
        self.playbook = playbook
        self.path = f"/srv/{playbook}"
        self.run_id = run_id
        self.tasks: list[PlannedTask] = []
        self._counts: dict[str, Counter[str]] = {}
        self._started_at: dict[tuple[str, int], float] = {}

    def emit(self, event: Event, after_s: float = 0.0) -> None:
        """Append an event ``after_s`` seconds after the previous one."""
        self.now_s += after_s
        moment = START + timedelta(seconds=self.now_s)
        stamped = msgspec.structs.replace(
            event,
            seq=len(self.lines) + 1,
            ts=moment.strftime("%Y-%m-%dT%H:%M:%S.%fZ"),
            run_id=self.run_id,
        )
        self.lines.append(encode(stamped).rstrip(b"\n"))

    def start(
        self,
        targets: list[str],
        tasks: list[tuple[str, str]],
        mode: Phase = "apply",
        search_path: list[PluginPlace] | None = None,
        *,
        concurrency: int = 12,
    ) -> None:
        """Start the run. Tasks are (name, module) pairs; ``search_path`` lists the plugins."""
        self.tasks = [
            PlannedTask(key=f"t{number:02}", name=name, module=module)
            for number, (name, module) in enumerate(tasks, 1)
        ]
        self._counts = {target: Counter() for target in targets}
        self.emit(
            RunStarted(
                mode=mode,
                playbook=self.playbook,
                path=self.path,
                targets=targets,
                version="0.1.0",
                concurrency=concurrency,
                cancel_grace_ms=GRACE_MS,
                plugin_places=search_path or [],
                sources=[
                    TaskSource(key=task.key, file=self.path, line=3 + 4 * number)
                    for number, task in enumerate(self.tasks)
                ],
            )
        )

    def contact(
        self, target: str, transport: str = "ssh", address: str = "deploy@10.0.4.3"
    ) -> None:
        """Connect to a target."""
        self.emit(
            TargetStarted(target=target, transport=transport, address=address, tasks=self.tasks),
            0.04,
        )
        self.emit(TargetReady(target=target, info=DEBIAN), 0.09)

    def spawn(self, plugin: str, target: str, pid: int, version: str = "1.4.0") -> None:
        """Start a plugin and complete its handshake."""
        path = f"/opt/preflight/preflight-plugin-{plugin}"
        self.emit(PluginSpawned(target=target, plugin=plugin, pid=pid, path=path), 0.004)
        offered = sorted(set(HOST_CAPABILITIES) - {BECOME})
        capabilities = Capabilities(
            host=sorted(HOST_CAPABILITIES), plugin=offered, negotiated=offered
        )
        self.emit(
            PluginReady(
                target=target,
                plugin=plugin,
                version=version,
                protocol_version=2,
                capabilities=capabilities,
                max_message_bytes=67108864,
                pid=pid,
                elapsed_ms=42,
            ),
            0.042,
        )
        if target:
            used = {"operations": 9, PARENT: 9, DIFF: 3, COPY: 2, RUN_DATA: 1}
            self.emit(PluginUsage(target=target, plugin=plugin, used=used), 0)

    def begin(
        self,
        target: str,
        task: int,
        phase: Phase = "check",
        after_s: float = 0.02,
        params: dict[str, str] | None = None,
    ) -> None:
        """Start a phase of the task with index ``task``."""
        plan = self.tasks[task]
        self.emit(
            TaskStarted(
                target=target,
                task=plan.key,
                name=plan.name,
                module=plan.module,
                index=task,
                phase=phase,
                params=params or {},
            ),
            after_s,
        )
        self._started_at.setdefault((target, task), self.now_s)

    def output(self, target: str, task: int, *texts: str, stream: Stream = "out") -> None:
        """Emit output lines for a task."""
        lines = [Line(stream, text) for text in texts]
        self.emit(TaskOutput(target=target, task=self.tasks[task].key, lines=lines), 0.08)

    def end(
        self, target: str, task: int, status: Status, *, after_s: float = 0.12, **fields: object
    ) -> None:
        """Finish a task. ``fields`` override those of the event."""
        plan = self.tasks[task]
        self._counts[target][status] += 1
        started_at = self._started_at.get((target, task), self.now_s)
        event = TaskFinished(
            target=target,
            task=plan.key,
            status=status,
            name=plan.name,
            module=plan.module,
            index=task,
            elapsed_ms=round((self.now_s + after_s - started_at) * 1000, 1),
        )
        self.emit(msgspec.structs.replace(event, **fields), after_s)

    def run(
        self,
        target: str,
        task: int,
        status: Status = "ok",
        *,
        after_s: float = 0.12,
        **fields: object,
    ) -> None:
        """Start and finish a task."""
        if status != "skipped":
            self.begin(target, task)
        if status == "changed":
            self.begin(target, task, "apply", 0.05)
        self.end(target, task, status, after_s=after_s, **fields)

    def unreachable(self, target: str, message: str, after_s: float) -> None:
        self.emit(TargetUnreachableEvent(target=target, reason=message), after_s)
        self.close(target, "unreachable", message, reason="target_unreachable")

    def close(
        self, target: str, status: str = "ok", message: str = "", *, reason: str = ""
    ) -> None:
        """Finish a target."""
        counts = Counts(**self._counts[target])
        self.emit(
            TargetFinished(
                target=target,
                status=status,
                counts=counts,
                reason=reason,
                message=message,
                elapsed_ms=2300,
            ),
            0.01,
        )

    def finish(self, status: str = "ok", exit_code: int = 0, **targets: int) -> None:
        """Finish the run. ``targets`` holds the number of targets with each status."""
        total = sum(self._counts.values(), Counter[str]())
        self.emit(
            RunFinished(
                status=status,
                tasks=Counts(**total),
                targets=TargetCounts(**targets),
                exit_code=exit_code,
                elapsed_ms=self.now_s * 1000,
            ),
            0.01,
        )
