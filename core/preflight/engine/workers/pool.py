"""The main process's pool of workers."""

from __future__ import annotations

import asyncio
import pickle
from collections.abc import Collection, Mapping, Sequence
from types import TracebackType
from typing import NamedTuple, Protocol

from preflight.control import RunControl
from preflight.engine.workers.messages import (
    Call,
    Cancel,
    Crash,
    FromWorker,
    HealthDone,
    Hide,
    HideParam,
    InventoryAnswer,
    Notice,
    ReadInventory,
    ReadSecret,
    Ready,
    SecretValue,
    ShowWire,
    ToWorker,
    decode_from_worker,
    encode,
)
from preflight.engine.workers.plans import PlanWriter
from preflight.engine.workers.remote_run import RemoteTargetRun, Send
from preflight.errors import ConfigError, PreflightError
from preflight.events import (
    AnyEvent,
    By,
    CancelFinished,
    CancelRequested,
    TargetFinished,
)
from preflight.plan.planner import TargetPlan
from preflight.run.context import RunContext
from preflight.run.sudo.messages import SudoNeed, SudoReply, SudoResult
from preflight.run.target.target_run import TargetRun
from preflight.templating.inventory import Answer, Inventory, Question

# A worker sends a heartbeat every second. It is given up after this many seconds without one.
_SILENCE_S = 60
_SILENCE_AFTER_CANCEL_S = 8


class Channel(Protocol):
    """A byte stream to one local or remote worker. Closing it stops the worker."""

    def send(self, data: bytes) -> None:
        """Queue lines for sending."""
        ...

    async def pump(self) -> None:
        """Deliver queued data until the worker exits, if the channel needs a task for that."""
        ...

    async def receive(self) -> bytes:
        """Return the next chunk from the worker, or empty bytes once it has exited."""
        ...

    def abandon(self) -> None:
        """Give up a frozen worker: end :meth:`receive`, and do not wait for it when closing."""
        ...

    async def close(self) -> str:
        """Stop the worker and describe how it exited."""
        ...


class WorkerSpec(NamedTuple):
    """A worker's channel, its first message, and the targets it may run.

    A cluster's worker is told only the ``own_secrets`` of each target that it gets. The main
    process masks any other secret in its events. With a ``refusal``, it gets no secret on request.
    """

    channel: Channel
    start: bytes
    targets: Collection[str]
    own_secrets: Mapping[str, Sequence[str]] | None = None
    refusal: str = ""


class WorkerHandle:
    """The main process's handle on one worker: forwards cancels and dispatches its messages."""

    def __init__(self, spec: WorkerSpec, context: RunContext, share_secret: Send) -> None:
        self._share_secret = share_secret
        self._spec = spec
        self._channel = spec.channel
        self._plans = PlanWriter()
        self._sent_plans: set[str] = set()
        self._inventory: Inventory | None = None  # all plans of a run share it
        self._context = context
        self._control: RunControl = context.control
        self._runs: dict[str, RemoteTargetRun] = {}
        self._silent_s = 0
        self._is_frozen = False
        self.is_alive = True
        self.exit_reason = ""
        self.ready_or_exited = asyncio.Event()
        self._control.add_remote(self)

    @property
    def load(self) -> int:
        """The number of targets that the worker is running."""
        return len(self._runs)

    def send(self, message: ToWorker) -> None:
        """Send a message, unless the worker has exited."""
        if self.is_alive:
            self._channel.send(encode(message))

    def assign(self, run: RemoteTargetRun, plan: TargetPlan) -> None:
        """Give a target to the worker, and replay the earlier cancels for that target."""
        self._runs[run.name] = run
        if run.name not in self._sent_plans:
            self._sent_plans.add(run.name)
            self._inventory = plan.inventory
            self.send(self._plans.message(plan, (self._spec.own_secrets or {}).get(run.name, ())))
        for request in self._control.below(run.name):
            self.send(Cancel(path=request.path, by=request.by, kill=request.kill))

    def cancel(self, path: str, by: By, *, kill: bool) -> bool:
        """Forward a cancel if it affects this worker, and return whether it does."""
        affected = bool(self._runs) if not path else path.partition("/")[0] in self._runs
        if affected:
            self.send(Cancel(path=path, by=by, kill=kill))
        return affected

    async def listen(self) -> None:
        """Dispatch the worker's messages until it exits, then fail its unfinished targets."""
        partial_line = b""
        watchdog = asyncio.create_task(self._abandon_when_silent())
        try:
            while chunk := await self._channel.receive():
                self._silent_s = 0
                *lines, partial_line = (partial_line + chunk).split(b"\n")
                for line in filter(None, lines):
                    self._dispatch(decode_from_worker(line))
        finally:
            watchdog.cancel()
        self.is_alive = False
        exit_reason = await self._channel.close()
        if self._is_frozen:
            exit_reason = f"no reply for {self._silent_s} s"
        self.exit_reason = exit_reason
        self.ready_or_exited.set()
        runs, self._runs = self._runs, {}
        for run in runs.values():
            self._context.sudo.operator.result(SudoResult(run.name))
            run.handle_worker_loss(exit_reason)
        self._control.remove_remote(self)

    async def _abandon_when_silent(self) -> None:
        """Count seconds instead of reading a clock, which goes on while this process is stopped."""
        while self._silent_s < (
            _SILENCE_AFTER_CANCEL_S if self._control.request_for("") else _SILENCE_S
        ):
            await asyncio.sleep(1)
            self._silent_s += 1
        self._is_frozen = True
        self._channel.abandon()

    def _dispatch(self, message: FromWorker | AnyEvent) -> None:
        match message:
            case Ready():
                self.ready_or_exited.set()
            case Hide():
                self._context.hide(message.secret)
                self._share_secret(message)
            case HideParam():
                self._context.hide_param(message.value)
            case ReadSecret():
                self.send(self._read_secret(message.name))
            case ReadInventory():
                self.send(InventoryAnswer(pickled=pickle.dumps(self._answer(message.question))))
            case SudoNeed() if self._spec.refusal:
                self.send(SudoReply(message.target))  # as in an unattended run
            case SudoNeed():
                self._context.sudo.operator.need(message, self.send)
            case SudoResult():
                self._context.sudo.operator.result(message)
            case Notice(event=event):
                if event.summary not in self._context.shown_notices:
                    self._context.shown_notices.add(event.summary)
                    self._context.emit(event)
            case Call():
                if message.target in self._runs:
                    self._runs[message.target].submit(message)
            case HealthDone():
                self._runs.pop(message.target).end_health_check()
            case Crash():
                self._runs.pop(message.target).handle_crash(message)
            case CancelRequested(path=path, by=by, kill=kill):  # a task's timeout, or an echo
                self._control.cancel(path, by, kill=kill, source=self)
            case CancelFinished():
                self._control.report_outcome(self, message.path, message.outcome)
            case _:
                self._forward_event(message)

    def _answer(self, question: Question) -> Answer:
        return self._inventory.answer(question) if self._inventory else Answer("absent")

    def _read_secret(self, name: str) -> SecretValue:
        if self._spec.refusal:
            return SecretValue(error=self._spec.refusal)
        try:
            value = self._context.secret(name) or b""
        except (ConfigError, PreflightError) as exc:
            return SecretValue(error=str(exc), is_config_error=isinstance(exc, ConfigError))
        return SecretValue(value=value.encode() if isinstance(value, str) else value)

    def _forward_event(self, event: AnyEvent) -> None:
        self._context.emit(event)
        run = self._runs.get(event.target)
        if run is not None:
            run.handle_event(event)
            if isinstance(event, TargetFinished):
                del self._runs[event.target]


class WorkerPool:
    """An async context manager for the workers of a run; it stops them all on exit.

    Each target goes to the least busy worker that may run it. Later health checks return to that
    worker, which knows the earlier ones.
    """

    def __init__(self, specs: Sequence[WorkerSpec], context: RunContext) -> None:
        self._specs = specs
        self._workers = [WorkerHandle(spec, context, self._share_secret) for spec in specs]
        self._worker_of: dict[str, WorkerHandle] = {}  # by target
        self._group = asyncio.TaskGroup()

    async def __aenter__(self) -> WorkerPool:
        await self._group.__aenter__()
        for spec, worker in zip(self._specs, self._workers, strict=True):
            spec.channel.send(spec.start)
            self._group.create_task(spec.channel.pump())
            self._group.create_task(worker.listen())
        return self

    async def __aexit__(
        self, kind: type[BaseException] | None, exc: BaseException | None, tb: TracebackType | None
    ) -> None:
        await asyncio.gather(*(spec.channel.close() for spec in self._specs))
        # Let the body's exception propagate without an ExceptionGroup around it.
        await self._group.__aexit__(None, None, None)

    async def wait_until_ready(self) -> None:
        """Wait for all workers to start. Raises ``ChildProcessError`` if one does not."""
        for worker in self._workers:
            await worker.ready_or_exited.wait()
            if not worker.is_alive:
                raise ChildProcessError(worker.exit_reason)

    def create_run(self, plan: TargetPlan, context: RunContext) -> TargetRun:
        """Return a remote run for a target, or a local one if no worker may run it."""
        if any(plan.host.name in spec.targets for spec in self._specs):
            return RemoteTargetRun(plan, context, lambda run: self._assign(run, plan))
        return TargetRun(plan, context)

    def show_wire(self) -> None:
        """Make all workers emit plugin frames from now on."""
        for worker in self._workers:
            worker.send(ShowWire())

    def _share_secret(self, message: ToWorker) -> None:
        for spec, worker in zip(self._specs, self._workers, strict=True):
            if spec.own_secrets is None:
                worker.send(message)

    def _assign(self, run: RemoteTargetRun, plan: TargetPlan) -> Send | None:
        eligible = [
            worker
            for spec, worker in zip(self._specs, self._workers, strict=True)
            if worker.is_alive and run.name in spec.targets
        ]
        if not eligible:
            return None
        chosen = self._worker_of.get(run.name)
        if chosen is None or not chosen.is_alive:
            chosen = self._worker_of[run.name] = min(eligible, key=lambda worker: worker.load)
        chosen.assign(run, plan)
        return chosen.send
