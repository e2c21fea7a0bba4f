"""Cancel or kill parts of a running engine, addressed by path, and steer its rollout.

A path is ``""`` for the whole run, a target name, or ``target/task`` with the stable task key.
"""

from __future__ import annotations

import asyncio
import contextlib
import time
from collections.abc import Callable, Generator
from contextvars import ContextVar
from types import TracebackType
from typing import Literal, Protocol

import msgspec

from preflight.events import By, CancelFinished, CancelRequested, Event
from preflight.events.bus import Bus

Outcome = Literal["answered", "killed", "nothing_running", "finished_first", "lost"]
RolloutCommand = Literal["pause", "continue", "accept", "halt"]
"""``continue`` ends a pause, and ``accept`` lets the rollout go on despite unknown verdicts."""

_CONSOLE_START_S = 30.0

# If one cancel stops several operations, the highest-ranking outcome is reported.
_RANK: dict[Outcome, int] = {
    "nothing_running": 0,
    "finished_first": 1,
    "answered": 2,
    "lost": 3,
    "killed": 4,
}


# A context variable, because transports do not know which task they are working for.
_kill: ContextVar[asyncio.Event | None] = ContextVar("kill", default=None)


class CancelRequest(msgspec.Struct):
    """A cancel request; ``at`` is its monotonic timestamp in seconds."""

    path: str
    by: By
    at: float
    kill: bool = False
    outcome: Outcome = "nothing_running"
    awaited: set[RemoteControl] = msgspec.field(default_factory=set["RemoteControl"])
    """The worker processes that have not reported an outcome yet."""

    def note(self, outcome: Outcome) -> None:
        """Record the outcome of one cancelled operation, keeping the worst so far."""
        self.outcome = max(self.outcome, outcome, key=_RANK.__getitem__)


class RemoteControl(Protocol):
    """The run control of a worker process."""

    def cancel(self, path: str, by: By, *, kill: bool) -> bool:
        """Forward a cancel. Return False if nothing at or below ``path`` runs in that process."""
        ...


class Stopped(Exception):
    """The body of a :class:`Scope` was cancelled through the run control and has unwound."""

    def __init__(
        self, request: CancelRequest, outcome: Outcome, result: object = None, detail: str = ""
    ) -> None:
        super().__init__(f"cancelled by {request.by}")
        self.request = request
        self.outcome = outcome
        self.result = result
        self.detail = detail


class Scope:
    """A cancel scope: a section of one asyncio task that stops when ``path`` is cancelled.

    The body receives ``CancelledError`` once, which leaves the scope as :class:`Stopped`. A later
    kill does not cancel again. It sets :attr:`kill`, which code in a grace period must watch.
    """

    def __init__(self, control: RunControl, path: str) -> None:
        self.path = path
        self.kill = asyncio.Event()
        self.request: CancelRequest | None = None
        self.outcome: Outcome = "answered"
        self.result: object = None
        self.detail = ""
        """A suffix for the task's message, which may explain why the work did not end."""
        self.is_confirmed = True
        """False if cancelled work may still be running on the target."""
        self._control = control
        self._task: asyncio.Task[object] | None = None

    async def __aenter__(self) -> Scope:
        request = self._control.request_for(self.path)
        if request is not None:
            raise Stopped(request, "nothing_running")
        self._task = asyncio.current_task()
        self._control.register(self)
        return self

    async def __aexit__(
        self, kind: type[BaseException] | None, exc: BaseException | None, tb: TracebackType | None
    ) -> None:
        request, task = self.request, self._task
        if request is None or task is None:
            self._control.unregister(self)
            return
        if kind is None:
            self.outcome = "finished_first"
            with contextlib.suppress(asyncio.CancelledError):
                await asyncio.sleep(0)  # absorb a cancel that has not been delivered yet
        if not self.is_confirmed and self.outcome == "answered":
            self.outcome = "lost"
        external_cancels = task.uncancel()
        self._control.unregister(self)
        if kind is None and external_cancels:
            raise asyncio.CancelledError
        if kind is not None and issubclass(kind, asyncio.CancelledError) and not external_cancels:
            raise Stopped(request, self.outcome, self.result, self.detail) from exc

    def deliver(self, request: CancelRequest) -> None:
        """Cancel the body once. A kill request also ends the grace period."""
        if self.request is None and self._task is not None:
            self.request = request
            self._task.cancel()
        if request.kill:
            self.kill.set()


class RunControl:
    """Tracks the running scopes and the cancel requests by path."""

    def __init__(self, bus: Bus, *, clock: Callable[[], float] = time.monotonic) -> None:
        self._bus = bus
        self._clock = clock
        self._running: dict[str, set[Scope]] = {}  # at and below each path
        self._requests: dict[str, CancelRequest] = {}
        self._unfinished: dict[str, CancelRequest] = {}
        self._remotes: list[RemoteControl] = []
        self._closed = False
        self._consoles = 0
        self._expected_console: asyncio.TimerHandle | None = None
        self.on_rollout_command: Callable[[RolloutCommand | None], None] = lambda command: None
        """Set by a rollout. It receives ``None`` when a console has left."""

    def steer(self, command: RolloutCommand) -> None:
        """Pass a command to the rollout. A run without waves ignores it."""
        self.on_rollout_command(command)

    @property
    def has_console(self) -> bool:
        """Whether an operator can answer a question."""
        return self._consoles > 0 or self._expected_console is not None

    def expect_console(self) -> None:
        """Count a console that is still starting as present, for a limited time."""
        loop = asyncio.get_running_loop()
        self._expected_console = loop.call_later(_CONSOLE_START_S, self._stop_expecting)

    @contextlib.contextmanager
    def attended(self) -> Generator[None]:
        """Count a console as present during the block."""
        self._consoles += 1
        self._stop_expecting()
        try:
            yield
        finally:
            self._consoles -= 1
            self.on_rollout_command(None)

    def _stop_expecting(self) -> None:
        if self._expected_console is not None:
            self._expected_console.cancel()
            self._expected_console = None
            self.on_rollout_command(None)

    def scope(self, path: str) -> Scope:
        """Return a new cancel scope for ``path``."""
        return Scope(self, path)

    def cancel(
        self, path: str, by: By, *, kill: bool = False, source: RemoteControl | None = None
    ) -> CancelRequest:
        """Cancel everything at or below ``path``, and prevent new work from starting there.

        Returns at once; running work unwinds in its own task within the grace period. Repeated
        calls have no effect, except that ``kill`` ends the grace period. ``source`` is the worker
        process where the request originated.
        """
        request = self._requests.get(path)
        first = request is None
        if request is None:
            request = CancelRequest(path=path, by=by, at=self._clock(), kill=kill)
            self._requests[path] = request
        if first or (kill and not request.kill):
            request.kill = request.kill or kill
            self._unfinished[path] = request  # a CancelFinished must follow
            target, task = _split_path(path)
            self._emit(CancelRequested(path=path, by=by, kill=kill, target=target, task=task))
            request.awaited |= {
                remote
                for remote in self._remotes
                if remote is source or remote.cancel(path, by, kill=request.kill)
            }
        for scope in self._running.get(path, ()):
            scope.deliver(request)
        self._finish_if_done(path)
        return request

    def request_for(self, path: str) -> CancelRequest | None:
        """Return the oldest cancel request that covers ``path``, if any."""
        requests = [
            self._requests[ancestor]
            for ancestor in _with_ancestors(path)
            if ancestor in self._requests
        ]
        return min(requests, key=lambda request: request.at, default=None)

    def below(self, path: str) -> list[CancelRequest]:
        """Return the cancel requests for paths strictly below ``path``."""
        return [
            request for other, request in self._requests.items() if other.startswith(path + "/")
        ]

    def add_remote(self, other: RemoteControl) -> None:
        """Forward all future cancels to a worker process."""
        self._remotes.append(other)

    def remove_remote(self, other: RemoteControl) -> None:
        """Remove a worker process; its unreported cancel outcomes become ``lost``."""
        self._remotes.remove(other)
        for path in tuple(self._unfinished):
            self.report_outcome(other, path, "lost")

    def report_outcome(self, other: RemoteControl, path: str, outcome: Outcome) -> None:
        """Record the outcome of a cancel in a worker process."""
        request = self._requests[path]
        if other in request.awaited:
            request.awaited.remove(other)
            request.note(outcome)
            self._finish_if_done(path)

    def close(self) -> None:
        """Finish the outstanding cancels at the end of the run, and stop emitting events."""
        for path, request in tuple(self._unfinished.items()):
            request.awaited.clear()
            self._finish_if_done(path)
        self._closed = True

    def register(self, scope: Scope) -> None:
        """Register a running scope. Called by the scope on entry."""
        for path in _with_ancestors(scope.path):
            self._running.setdefault(path, set()).add(scope)

    def unregister(self, scope: Scope) -> None:
        """Unregister a scope, and record its outcome in the cancels that cover it."""
        for path in _with_ancestors(scope.path):
            running = self._running[path]
            running.remove(scope)
            if not running:
                del self._running[path]
            if path in self._unfinished:
                self._unfinished[path].note(scope.outcome)
                self._finish_if_done(path)

    def _finish_if_done(self, path: str) -> None:
        """Emit ``CancelFinished`` once all work covered by the request has stopped."""
        request = self._unfinished.get(path)
        if request is None or request.awaited or path in self._running:
            return
        del self._unfinished[path]
        target, task = _split_path(path)
        self._emit(
            CancelFinished(
                path=path,
                outcome=request.outcome,
                elapsed_ms=round((self._clock() - request.at) * 1000, 1),
                target=target,
                task=task,
            )
        )

    def _emit(self, event: Event) -> None:
        if not self._closed:
            self._bus.emit(event)


@contextlib.contextmanager
def bind_kill_event(kill: asyncio.Event) -> Generator[None]:
    """Make a scope's ``kill`` event available through :func:`current_kill_event`."""
    token = _kill.set(kill)
    try:
        yield
    finally:
        _kill.reset(token)


def current_kill_event() -> asyncio.Event:
    """Return the event that is set when a kill ends the current task's grace period."""
    return _kill.get() or asyncio.Event()


def _with_ancestors(path: str) -> list[str]:
    """Return ``path`` and its ancestors, ending with the root path."""
    paths: list[str] = []
    while path:
        paths.append(path)
        path = path.rpartition("/")[0]
    return [*paths, ""]


def _split_path(path: str) -> tuple[str, str]:
    target, _, task = path.partition("/")
    return target, task
