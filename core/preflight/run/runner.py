"""Run all targets with bounded concurrency and determine the exit code."""

from __future__ import annotations

import asyncio
import time
import traceback
from collections import Counter
from collections.abc import Awaitable, Callable, Collection, Sequence
from contextlib import suppress
from typing import TypeAlias

import msgspec

from preflight.control import Stopped
from preflight.errors import (
    EXIT_BUG,
    EXIT_CANCELLED,
    EXIT_FAILED,
    EXIT_OK,
    EXIT_PENDING,
    EXIT_REFUSED,
    EXIT_USAGE,
    ConfigError,
)
from preflight.events import (
    Counts,
    Diagnostic,
    PluginPlace,
    RolloutPlan,
    RunFinished,
    RunStarted,
    TargetCounts,
    TaskSource,
)
from preflight.events.types import RECORD_FORMAT
from preflight.events.warning_gate import warning_event
from preflight.plan.planner import TargetPlan
from preflight.project.checkout import Checkout
from preflight.run.context import RunContext
from preflight.run.rollout.halt_rules import RolloutHalts
from preflight.run.scheduling.barriers import barriers_for
from preflight.run.scheduling.limiter import SlotPool
from preflight.run.target.target_run import TargetRun
from preflight.system.open_files import connections_that_fit
from preflight.warnings import NamedWarning

TargetRunFactory: TypeAlias = Callable[[TargetPlan, RunContext], TargetRun]
"""Creates the run of one target, in this process or in a worker."""

_STATUSES = {
    EXIT_OK: "ok",
    EXIT_PENDING: "ok",
    EXIT_REFUSED: "refused",
    EXIT_CANCELLED: "cancelled",
    EXIT_BUG: "crashed",
}


class RunOptions(msgspec.Struct, frozen=True, kw_only=True):
    """The options of a run; ``timeout`` is in seconds and ``concurrency`` counts targets.

    ``retry_of`` is the ID of the retried run, ``plugin_folders`` is the plugin search path, and
    ``warnings`` are emitted at the start.
    """

    playbook: str
    version: str
    concurrency: int = 10
    timeout: float | None = None
    fail_fast: bool = False
    exit_code_for_changes: bool = False
    allow_offline: bool = False
    cancel_grace: float = 2.0
    retry_of: str = ""
    plugin_folders: list[PluginPlace] = []
    warnings: list[NamedWarning] = []
    started_by: str = ""
    checkout: Checkout = Checkout()
    sources: list[TaskSource] = []
    plugin_digests: dict[str, str] = {}
    has_health: bool = False
    health_only: bool = False
    read_only: bool = False
    lacks_approved_target: bool = False
    halts: RolloutHalts = msgspec.field(default_factory=RolloutHalts)
    rollout: RolloutPlan | None = None
    rollout_of_apply: RolloutPlan | None = None
    halted_at: list[str] = []


class Runner:
    """Runs the plans of all targets, isolating their failures from each other.

    ``at_start`` is awaited, cancellably, before the first connection. If it raises
    :class:`ConfigError`, no target starts, and the exit code is 2. ``at_end`` is awaited after all
    targets have finished and before the final event. If it raises :class:`ConfigError`, the run
    fails with that error.
    """

    def __init__(
        self,
        plans: Sequence[TargetPlan],
        context: RunContext,
        options: RunOptions,
        *,
        at_start: Callable[[], Awaitable[None]] | None = None,
        at_end: Callable[[], Awaitable[None]] | None = None,
        create_run: TargetRunFactory = TargetRun,
        slots: SlotPool | None = None,
    ) -> None:
        self._at_start = at_start
        self._at_end = at_end
        self._runs = {plan.host.name: create_run(plan, context) for plan in plans}
        self._context = context
        self._options = options
        self._slots = slots or SlotPool(options.concurrency)
        self._barriers = barriers_for(plans)
        self._statuses: dict[str, str] = {}
        self._crashed = False
        self._gave_up_waiting = False
        self._error_at_end = ""
        self._rollout = None
        if options.rollout is not None:
            from preflight.run.rollout.driver import Rollout

            concurrency = max(1, options.concurrency)
            has_barrier = any(task.barrier for plan in plans for task in plan.tasks)
            self._rollout = Rollout(
                options.rollout,
                self._runs,
                self._barriers,
                context,
                concurrency,
                is_retry=bool(options.retry_of),
                must_start_together=has_barrier or options.fail_fast,
                halts=options.halts,
            )

    async def run(self) -> int:
        """Run all targets and return the exit code."""
        start = time.monotonic()
        self._emit_started()
        timer: asyncio.TimerHandle | None = None
        if self._options.timeout is not None:
            loop = asyncio.get_running_loop()
            cancel = self._context.control.cancel
            timer = loop.call_later(self._options.timeout, cancel, "", "timeout")
        await self._wait_to_start()
        try:
            await self._run_targets()
        finally:
            if timer is not None:
                timer.cancel()
        if self._at_end is not None:
            try:
                await self._at_end()
            except ConfigError as exc:
                self._error_at_end = str(exc)
        self._context.control.close()
        code = self._exit_code()
        # The status ignores allow_offline: a later rollout reads only runs that were not ok.
        status = _STATUSES.get(code, "failed")
        if self._options.allow_offline:
            code = self._exit_code(without=self._excused_targets())
        self._emit_finished(status, code, time.monotonic() - start)
        return code

    async def _wait_to_start(self) -> None:
        """After a cancel or an error, the targets are reported as not started."""
        if self._at_start is None:
            return
        try:
            with suppress(Stopped):
                async with self._context.control.scope(""):
                    await self._at_start()
        except ConfigError as exc:
            self._gave_up_waiting = True
            self._context.emit(Diagnostic(level="error", summary=str(exc)))
            self._context.control.cancel("", "timeout")

    async def _run_targets(self) -> None:
        if self._rollout is not None:
            await self._rollout.run(self._run_target)
            self._statuses |= dict.fromkeys(self._rollout.failed_last_check, "failed")
            return
        async with asyncio.TaskGroup() as group:
            for name in self._runs:
                group.create_task(self._run_target(name), name=name)

    async def _run_target(self, name: str) -> str:
        try:
            return await self._run_in_slot(name)
        finally:
            self._barriers.leave(name)

    async def _run_in_slot(self, name: str) -> str:
        run = self._runs[name]
        strict = self._options.fail_fast or connections_that_fit(len(self._runs)) < len(self._runs)
        async with self._slots.slot(strict=strict) as slot:
            is_admitted = self._rollout is None or await self._rollout.admit(name, "connect")
            request = self._context.control.request_for(name)
            if request is not None or not is_admitted:
                self._statuses[name] = run.report.not_started(request)
                return self._statuses[name]
            try:
                status = await run.run(slot, self._barriers, self._rollout)
            except Exception as exc:  # an internal error must not stop other targets
                self._crashed = True
                message = f"internal error: {type(exc).__name__}: {exc}"
                status = run.report.finished("failed", message=message)
                self._context.emit(
                    Diagnostic(
                        target=name,
                        level="error",
                        summary=f"an internal error stopped the run on {name}",
                        detail=traceback.format_exc(),
                    )
                )
            self._statuses[name] = status
            if self._options.fail_fast and status in ("failed", "unreachable", "refused"):
                self._context.control.cancel("", "fail_fast")
            return status

    def _excused_targets(self) -> set[str]:
        """Return the targets that never answered, unless the run has reached no target at all."""
        offline = {name for name, run in self._runs.items() if run.report.never_answered}
        return offline if len(offline) < len(self._runs) else set()

    def _exit_code(self, without: Collection[str] = ()) -> int:
        counts = self._counts()
        # A difference from the review has one exit code, whenever it appears.
        statuses = {
            "refused" if self._runs[name].report.has_unreviewed_change else status
            for name, status in self._statuses.items()
            if name not in without
        }
        halt = self._rollout.halt if self._rollout else None
        request = self._context.control.request_for("")
        # A target without a status was ended by a stray CancelledError.
        if self._crashed or len(self._statuses) < len(self._runs):
            return EXIT_BUG
        if self._gave_up_waiting:
            return EXIT_USAGE
        if request is not None and request.by in ("operator", "signal"):
            return EXIT_CANCELLED
        if halt is not None and halt.by_operator:
            return EXIT_CANCELLED
        if statuses & {"failed", "unreachable"}:
            return EXIT_FAILED
        refused = "refused" in statuses
        if request is not None and not (refused and request.by == "fail_fast"):
            return EXIT_FAILED
        if refused or self._options.lacks_approved_target:
            return EXIT_REFUSED
        if counts.cancelled or "cancelled" in statuses or ("not_started" in statuses and not halt):
            return EXIT_CANCELLED
        if self._context.run.warning_gate.has_error:  # one that has failed no target
            return EXIT_FAILED
        if self._error_at_end:
            return EXIT_FAILED
        if self._options.exit_code_for_changes and counts.changed:
            return EXIT_PENDING
        return EXIT_FAILED if halt else EXIT_OK

    def _counts(self) -> Counts:
        fields = Counts.__struct_fields__
        per_target = [run.counts for run in self._runs.values()]
        return Counts(
            **{name: sum(getattr(counts, name) for counts in per_target) for name in fields}
        )

    def _emit_started(self) -> None:
        options, context = self._options, self._context
        event = RunStarted(
            mode="check" if context.dry_run else "apply",
            playbook=options.playbook,
            path=str(context.playbook),
            targets=list(self._runs),
            version=options.version,
            concurrency=options.concurrency,
            cancel_grace_ms=round(options.cancel_grace * 1000),
            retry_of=options.retry_of,
            by=options.started_by,
            commit=options.checkout.commit,
            has_edits=options.checkout.has_edits,
            plugin_places=options.plugin_folders,
            sources=options.sources,
            plugin_digests=options.plugin_digests,
            format=RECORD_FORMAT,
            has_health=options.has_health,
            health_only=options.health_only,
            read_only=options.read_only,
            rollout=options.rollout,
            rollout_of_apply=options.rollout_of_apply,
            halted_at=options.halted_at,
        )
        context.emit(event)
        for warning in options.warnings:
            context.emit(warning_event(warning))

    def _emit_finished(self, status: str, code: int, elapsed_s: float) -> None:
        counts = Counter(self._statuses.values())
        endings = Counter(run.report.ending for run in self._runs.values())
        self._context.emit(
            RunFinished(
                status=status,
                tasks=self._counts(),
                targets=TargetCounts(
                    **{name: counts[name] for name in TargetCounts.__struct_fields__}
                ),
                exit_code=code,
                error=self._error_at_end,
                elapsed_ms=round(elapsed_s * 1000, 1),
                is_halted=self._rollout is not None and self._rollout.halt is not None,
                open_halts=self._options.halts.open_notices,
                closed_halts=self._options.halts.closed_notices,
                left_alone=endings["left_alone"],
                unhealthy=endings["unhealthy"],
                no_login=endings["no_login"],
                has_edits=any(run.report.has_edits for run in self._runs.values()),
                partly_applied=sum(
                    len(run.report.outcomes.partly_applied) for run in self._runs.values()
                ),
            )
        )
