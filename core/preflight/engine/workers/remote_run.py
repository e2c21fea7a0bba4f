"""The main process's proxy for a target that runs in a worker."""

from __future__ import annotations

import asyncio
from collections.abc import Callable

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
    ItemFinished,
    TargetFinished,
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
        self._with_changed_items: set[str] = set()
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
        self, *, retries_connection: bool = False, ends_soak: bool = False, is_repeat: bool = False
    ) -> HealthChecked | None:
        if not self._plan.checks or self._context.control.request_for(self.name) is not None:
            return None
        send = self._assign(self)
        if send is None:
            return self.report.health_unknown("soak", "no worker is left to run its health checks")
        earlier = self.health.get("soak")
        self._health_done, self._crash = asyncio.Event(), None
        send(
            CheckHealth(
                target=self.name,
                retries_connection=retries_connection,
                ends_soak=ends_soak,
                is_repeat=is_repeat,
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
        state, waiting = self._context.state, self._context.waiting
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
            case "release_target" if waiting:
                return await waiting.release(self.name)
            case "claim_target" if waiting:
                return await waiting.claim(self.name)
            case "before_lock_wait" if waiting:
                return await waiting.before_lock_wait(self.name)
            case "objection" if waiting:
                return await waiting.objection(self.name)
            case "acquire":
                return await slot.reacquire()
            case "wait":
                return await barriers.wait(call.task)
            case "take_turn":
                return await barriers.take_turn(self.name, call.task, call.limit)
            case "before_change" if state and call.task in self._running:  # else it was cancelled
                return await state.before_change(self.name, call.task, call.items, call.paths)
            case "wait_for_record":
                return None  # the events that came before the call have been written
            case "before_check" if state:
                return await state.before_check(self.name, call.task, call.items, call.paths)
            case "due_items" if state:
                return await state.due_items(self.name, call.task)
            case "found_done" if state:
                return await state.found_done(self.name, call.task, call.items)
            case "adopt" if state:
                return await state.adopt(self.name, call.task, call.noted)
            case "applied_by_others" if state:
                return await state.applied_by_others(self.name, call.task)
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
            case TaskStarted():
                self._running[event.task] = event
            case ItemFinished(status="changed") if not self._context.dry_run:
                self._with_changed_items.add(event.task)
            case TaskFinished():
                self._running.pop(event.task, None)
                self.report.outcomes.record(
                    event.task,
                    event.status,
                    name=event.name,
                    is_partly_applied=event.partly_applied,
                )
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

    def handle_worker_loss(self, exit_reason: str) -> None:
        """Fail the target and the tasks that may have been running. Nothing is repeated.

        A worker waits for this process before each change, so it cannot have begun any other.
        """
        if self._health_done is not None:
            self.report.health_unknown("soak", f"lost the worker ({exit_reason})")
            self.end_health_check()
            return
        for index, spec in enumerate(self._plan.tasks):
            if (started := self._running.get(spec.key)) is None:
                continue
            is_unknown = started.phase == "apply"
            effect = (
                "the change may or may not have been made" if is_unknown else "nothing was changed"
            )
            event = TaskFinished(
                target=self.name,
                task=spec.key,
                status="failed",
                name=started.name,
                module=spec.module,
                index=index,
                reason=Reason.UNKNOWN_OUTCOME if is_unknown else Reason.TARGET_ERROR,
                error=f"lost the worker ({exit_reason}): {effect}; use retry to run it again",
                partly_applied=spec.key in self._with_changed_items,
            )
            self.handle_event(event)
            self._context.emit(event)
        self.report.finished("failed", message=f"lost the worker ({exit_reason})")
        self._calls.put_nowait(None)
