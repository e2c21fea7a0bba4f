"""The main process's proxy for a target that runs in a worker."""

from __future__ import annotations

import asyncio
from collections.abc import Callable

from msgspec.structs import replace

from preflight.engine.workers.messages import (
    Begin,
    Call,
    CheckHealth,
    Crash,
    Reply,
    ToWorker,
)
from preflight.errors import Reason
from preflight.events import (
    Counts,
    Event,
    HealthChecked,
    TargetFinished,
    TargetStarted,
    TargetUnreachableEvent,
    TaskFinished,
    TaskStarted,
)
from preflight.plan.planner import TargetPlan
from preflight.run.context import RunContext
from preflight.run.rollout.gate import Gate
from preflight.run.scheduling.barriers import BarrierGroup
from preflight.run.scheduling.limiter import Slot
from preflight.run.target.target_run import TargetRun

Send = Callable[[ToWorker], None]


class WorkerCrashError(Exception):
    """An internal error occurred in a worker."""


class RemoteTargetRun(TargetRun):
    """Holds a target's slot, waits at barriers on its behalf, and tracks its results.

    ``assign`` hands the target to a worker and returns that worker's send function, or ``None`` if
    no worker is left.
    """

    def __init__(
        self,
        plan: TargetPlan,
        context: RunContext,
        assign: Callable[[RemoteTargetRun], Send | None],
    ) -> None:
        super().__init__(plan, context)
        self._assign = assign
        self._calls: asyncio.Queue[Call | None] = asyncio.Queue()
        self._running: dict[str, TaskStarted] = {}
        self._allowed_to_change: set[str] = set()
        self._names: dict[str, str] = {}
        self._final_event: TargetFinished | None = None
        self._crash: WorkerCrashError | None = None
        self._health_done: asyncio.Event | None = None  # of the latest check_health

    @property
    def counts(self) -> Counts:
        """The number of tasks per status, as counted by the worker if it finished."""
        return super().counts if self._final_event is None else self._final_event.counts

    async def run(self, slot: Slot, barriers: BarrierGroup, gate: Gate | None = None) -> str:
        """Run the target in a worker, serve its requests, and return its status."""
        send = self._assign(self)
        if send is None:
            return self.report.finished("failed", message="no worker is left to run this target")
        send(Begin(target=self.name))
        unanswered: dict[int, asyncio.Task[None]] = {}  # by the id of the call

        async def reply(call: Call) -> None:
            send(Reply(id=call.id, result=await self._invoke(call, slot, barriers, gate)))
            unanswered.pop(call.id, None)

        async with asyncio.TaskGroup() as group:
            while (call := await self._calls.get()) is not None:
                match call.method:
                    case "release":
                        slot.release()
                    case "arrive":
                        barriers.arrive(self.name, call.task)
                    case "end_turn":
                        barriers.end_turn(self.name, call.task)
                    case "withdraw":
                        if task := unanswered.pop(call.id, None):
                            task.cancel()
                    case _:
                        unanswered[call.id] = group.create_task(reply(call))
            for task in unanswered.values():
                task.cancel()
        if self._crash is not None:
            raise self._crash
        return self._final_event.status if self._final_event is not None else "failed"

    async def check_health(
        self, *, retries_connection: bool = False, ends_soak: bool = False
    ) -> HealthChecked | None:
        if not self._plan.health or self._context.control.request_for(self.name) is not None:
            return None
        send = self._assign(self)
        if send is None:
            return self.report.health_unknown("soak", "no worker is left to run its health checks")
        earlier = self.health.get("soak")
        self._health_done, self._crash = asyncio.Event(), None
        send(
            CheckHealth(
                target=self.name, retries_connection=retries_connection, ends_soak=ends_soak
            )
        )
        await self._health_done.wait()
        if self._crash is not None:
            raise self._crash
        latest = self.health.get("soak")
        return None if latest is earlier else latest

    def end_health_check(self) -> None:
        """Let :meth:`check_health` return, if it is waiting."""
        if self._health_done is not None:
            self._health_done.set()

    async def _invoke(
        self, call: Call, slot: Slot, barriers: BarrierGroup, gate: Gate | None
    ) -> object:
        state = self._context.state
        match call.method:
            case "admit" if gate:
                return await gate.admit(self.name, call.stage)
            case "report" if gate and call.first_check:
                return await gate.report(self.name, call.first_check)
            case "begin" if gate:
                return await gate.begin(self.name, call.sources)
            case "may_await_change" if gate:
                return await gate.may_await_change(self.name)
            case "ask" if gate and call.change:
                return await gate.ask(self.name, call.change, call.sources)
            case "acquire":
                return await slot.reacquire()
            case "wait":
                return await barriers.wait(call.task)
            case "take_turn":
                return await barriers.take_turn(self.name, call.task, call.limit)
            case "before_change" if state and call.task in self._running:  # else it was cancelled
                self._allowed_to_change.add(call.task)
                return await state.before_change(self.name, call.task, call.items, call.paths)
            case "before_check" if state:
                return await state.before_check(self.name, call.task, call.items, call.paths)
            case "due_items" if state:
                return await state.due_items(self.name, call.task)
            case "found_done" if state:
                return await state.found_done(self.name, call.task, call.items)
            case "adopt" if state:
                return await state.adopt(self.name, call.task, call.noted)
            case "triggers" if state:
                return await state.triggers(self.name)
            case "unfinished" if state:
                return await state.unfinished(self.name)
            case _:
                return None

    def submit(self, call: Call) -> None:
        """Queue a call from the worker."""
        self._calls.put_nowait(call)

    def handle_event(self, event: Event) -> None:
        match event:
            case TargetStarted():
                self._names = {task.key: task.name for task in event.tasks}
            case TaskStarted():
                self._running[event.task] = event
            case TaskFinished():
                self._running.pop(event.task, None)
                self.report.outcomes.record(event.task, event.status, name=event.name)
            case HealthChecked():
                self.health[event.phase] = event
            case TargetUnreachableEvent():
                self.report.record_unreachable(event)
            case TargetFinished():
                self._final_event = event
                self.report.record_end(event)
                self._calls.put_nowait(None)
            case _:
                pass

    def handle_crash(self, crash: Crash) -> None:
        """End the run with the worker's internal error."""
        self._crash = WorkerCrashError(crash.error)
        self._crash.add_note(crash.detail)
        self.end_health_check()
        self._calls.put_nowait(None)

    def handle_worker_loss(self, exit_reason: str, *, is_cut_off: bool = False) -> None:
        """Fail the target and the tasks that may have been running. Nothing is repeated.

        A worker that is cut off goes on for a while, so it may apply tasks that it never reports.
        """
        if self._health_done is not None:
            self.report.health_unknown("soak", f"lost the worker ({exit_reason})")
            self.end_health_check()
            return
        state = self._context.state
        # A tracked task asks this process before it changes anything.
        tracked = state.tracked_tasks if state else ()
        excluded = {*self.report.outcomes.statuses, *self._plan.skipped_by_tag, *tracked}
        went_on = is_cut_off and not self._context.dry_run
        for index, spec in enumerate(self._plan.tasks):
            started = self._running.get(spec.key)
            if started is None and (not went_on or spec.key in excluded):
                continue
            if (
                went_on
                and started
                and started.phase == "check"
                and spec.key in self._allowed_to_change
            ):
                # Make up for the lost event, so that the state keeps the task's handlers due.
                self._context.emit(replace(started, phase="apply", params={}))
            is_unknown = went_on or (started is not None and started.phase == "apply")
            effect = (
                "the change may or may not have been made" if is_unknown else "nothing was changed"
            )
            event = TaskFinished(
                target=self.name,
                task=spec.key,
                status="failed",
                name=started.name if started else self._names.get(spec.key, spec.name),
                module=spec.module,
                index=index,
                reason=Reason.UNKNOWN_OUTCOME if is_unknown else Reason.TARGET_ERROR,
                error=f"lost the worker ({exit_reason}): {effect}; use retry to run it again",
            )
            self.handle_event(event)
            self._context.emit(event)
        self.report.finished("failed", message=f"lost the worker ({exit_reason})")
        self._calls.put_nowait(None)
