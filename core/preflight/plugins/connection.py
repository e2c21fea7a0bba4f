"""Connect a plugin process to its RPC peer, operation server, stderr reader and warnings.

This module handles the process's lifetime and incoming messages. The session makes the calls.
"""

from __future__ import annotations

import asyncio
import traceback
from collections.abc import Callable
from typing import Literal

from preflight.events import (
    Diagnostic,
    Event,
    PluginCancelReceived,
    PluginSpawned,
    PluginStderr,
    PluginStopped,
)
from preflight.interfaces.module import TaskContext
from preflight.plugins.activity import OUTPUT, Activity
from preflight.plugins.discovery import DiscoveredPlugin
from preflight.plugins.extensions import DIFF, MASKING, OUTCOMES, RESULTS
from preflight.plugins.launch import PluginProcess
from preflight.plugins.mask_request import serve_mask
from preflight.plugins.operations import OperationServer
from preflight.plugins.pins import unpinned_files
from preflight.plugins.protocol import (
    BatchResult,
    CancelParams,
    CheckResponse,
    OutputParams,
    ProgressParams,
    Response,
    TaskProgressParams,
)
from preflight.plugins.results import Outcome, ProgressReporter, accept
from preflight.plugins.rpc.messages import Notification, Request, decode
from preflight.plugins.rpc.peer import Peer
from preflight.plugins.rpc.state import LargeMessage, StateMachine, Violation
from preflight.plugins.stderr import StderrTail
from preflight.plugins.trace import WireTrace
from preflight.plugins.warnings import Warnings
from preflight.project.settings import Settings
from preflight.system.processes import signal_name

StopReason = Literal["closed", "killed", "crashed"]
OnResults = Callable[[list[BatchResult]], None]

_MAX_LINES = 10_000  # per output message, which should hold only one


class PluginConnection:
    """The connection to one plugin process. Implements ``peer.Handler``."""

    def __init__(
        self,
        plugin: DiscoveredPlugin,
        *,
        target: str,
        emit: Callable[[Event], None],
        settings: Settings,
        group: asyncio.TaskGroup,
        trace: WireTrace | None = None,
        started: PluginProcess | None = None,
        hide: Callable[[str], None] | None = None,
        mark_public: Callable[[str], None] = lambda text: None,
    ) -> None:
        """Start the process, or adopt ``started``. Raises :class:`PluginError`.

        ``hide`` masks a secret for the whole run. Without it, ``mask`` is refused.
        """
        self._hide = hide
        self._mark_public = mark_public
        self.plugin = plugin
        self.target = target
        self.emit = emit
        self.settings = settings
        self.ctx: TaskContext | None = None
        self._on_results: OnResults | None = None
        self.warnings = Warnings(plugin.name, target, emit)
        self.activity = Activity(plugin.name, target, emit)
        self._progress = ProgressReporter(plugin.name)
        self.stopped: StopReason | None = None
        started = started or PluginProcess(plugin, settings)
        self.executable, self.process = started.executable, started.process
        emit(
            PluginSpawned(
                target=target, plugin=plugin.name, pid=self.process.pid, path=str(plugin.path)
            )
        )
        if plugin.world_writable:
            self.warnings.world_writable(str(plugin.path))
        if unpinned := unpinned_files(plugin):
            self.warnings.unpinned(unpinned)
        self.tail = StderrTail(self.process.stderr_fd, self._on_stderr)
        machine = StateMachine(limit=settings.max_message_bytes)
        self.peer = Peer(self.process.stdout_fd, self.process.stdin_fd, machine, self)
        self._tap = None
        if trace is not None:
            pid = self.process.pid
            self._tap = trace.tap(plugin=plugin.name, target=target, pid=pid, task=self._task)
            self.peer.trace(self._tap)
        self.ops = OperationServer(
            group, self.peer, on_bug=self.on_bug, activity=self.activity, hide=hide
        )
        self._watcher = group.create_task(self._watch_exit())

    @property
    def usable(self) -> bool:
        """Whether the process is running and connected."""
        return not self.peer.closed and not self.process.has_exited()

    @property
    def _call_answered(self) -> bool:
        """Whether the bound call has its response, even if its task has not resumed yet."""
        return not self.peer.waits_for(self.ops.call_id)

    def bind(self, ctx: TaskContext | None, on_results: OnResults | None = None) -> None:
        """Attribute later output, stderr, item results and operations to this call."""
        if ctx is not None and self._tap is not None:
            self._tap.begin_call()
        self.tail.mark()
        self._progress.end()
        self.ctx = ctx
        self._on_results = on_results
        self.ops.call_id = 0
        self.ops.bind(ctx)

    def close_stdin(self) -> None:
        """Ask the process to exit by closing its stdin."""
        self.peer.end_writing()
        self.process.close_stdin()

    async def stop(self, how: StopReason, *, term_s: float = 1.0) -> None:
        """Stop the process group and emit the event, once. A ``term_s`` of 0 kills immediately.

        Takes at most ``term_s`` plus two seconds. Call via ``run_shielded``.
        """
        if self.stopped is not None:
            return
        self.stopped = how
        self._watcher.cancel()
        self.executable.close()
        self.peer.close("the session has ended")
        if term_s > 0:
            report = await self.process.stop(term_s=term_s)
            if how == "closed" and report.outlived:
                self.warnings.left_behind(report.outlived)
        else:
            await self.process.kill()
        self.tail.close()
        self.process.reap()
        self.warnings.close()
        self.activity.flush()
        if self._tap is not None:
            self._tap.release(briefly=how == "closed")
        code = self.process.returncode
        # What earlier calls printed does not explain the crash of this one.
        is_in_call = how == "crashed" and self.ctx is not None
        stderr = self.tail.excerpt_since_mark if is_in_call else self.tail.excerpt
        self.emit(
            PluginStopped(
                target=self.target,
                plugin=self.plugin.name,
                pid=self.process.pid,
                how=how,
                exit_code=code if code is not None and code >= 0 else None,
                signal=signal_name(-code) if code is not None and code < 0 else "",
                stderr_tail=stderr if how != "closed" else [],
            )
        )

    def record_failure(self, ctx: TaskContext) -> None:
        """Have the frames of the latest call recorded."""
        if self._tap is not None:
            self._tap.record_failure(ctx.task)

    def accept(self, response: Response, ctx: TaskContext) -> Outcome:
        """Take a result of this plugin; see :func:`preflight.plugins.results.accept`."""
        if response.error:
            self.record_failure(ctx)
        if isinstance(response, CheckResponse | BatchResult) and response.changes:
            self.activity.count(DIFF)
        if response.data or response.warnings or response.needs_restart is not None:
            self.activity.count(RESULTS)
        outcome = accept(response, self.plugin.name, ctx, self.ops.capabilities)
        if outcome.cannot_predict or outcome.changed is not None:
            self.activity.count(OUTCOMES)
        return outcome

    def forward_results(self, results: list[BatchResult]) -> None:
        """Forward batch results. After cancellation, forward only the successful ones."""
        if self.ctx is not None and self.ctx.scope.request is not None:
            # the cancellation may have caused the errors
            results = [result for result in results if not result.error]
        if self._on_results is not None:
            self.ops.forwards.pass_on(results, self._on_results)

    def on_request(self, request: Request) -> None:
        """Serve a handle operation, or ``mask``."""
        if request.method == "mask" and self._hide and MASKING in self.ops.capabilities:
            if serve_mask(request, self.peer, self._hide, self._mark_public):
                self.activity.count(MASKING)
        elif self.target:
            if self._call_answered:
                self.ops.bind(None)
            self.ops.start(request)
        else:
            self.ops.reject_unbound(request)

    def on_notification(self, notification: Notification) -> None:
        """Handle the known notifications, and ignore others."""
        try:
            if notification.method == "output":
                self._on_output(decode(notification.params, OutputParams))
            elif notification.method == "progress":
                self._on_progress(decode(notification.params, ProgressParams))
            elif notification.method == "task_progress" and RESULTS in self.ops.capabilities:
                self._on_task_progress(decode(notification.params, TaskProgressParams))
            elif notification.method == "cancel":
                self._on_cancel(notification)
        except ValueError as exc:
            raw = bytes(notification.params)
            self.on_violation(
                Violation(f"invalid {notification.method} params", raw, detail=str(exc))
            )

    def on_violation(self, violation: Violation) -> None:
        """Warn about a protocol violation."""
        self.warnings.violation(violation)

    def on_large(self, large: LargeMessage) -> None:
        """Warn about a message near the size limit."""
        self.warnings.large(large)

    def on_bug(self, exc: Exception) -> None:
        """Report an internal error without ending the session."""
        self.emit(
            Diagnostic(
                level="error",
                target=self.target,
                task=self._task(),
                summary=f"internal error while serving plugin {self.plugin.name}: {exc}",
                detail="".join(traceback.format_exception(exc)),
            )
        )

    async def _watch_exit(self) -> None:
        """Close the connection when the process exits, even if a child keeps its stdout open."""
        await self.process.exited.wait()
        self.peer.drain()
        self.peer.close("its process has exited")

    def _on_output(self, params: OutputParams) -> None:
        parent = self.ops.call_id if params.parent is None else params.parent
        if self.ctx is None or self._call_answered or parent != self.ops.call_id:
            self.warnings.stray_output(params.line)
            return
        ctx = self.ctx if params.index is None else self.ctx.for_item(params.index)
        for line in _split_lines(params.line):
            self.activity.count(OUTPUT)
            ctx.output("plugin", line.removesuffix("\r"))

    def _on_progress(self, params: ProgressParams) -> None:
        if params.id == self.ops.call_id:  # otherwise it belongs to an earlier, cancelled call
            self.forward_results(params.results)

    def _on_task_progress(self, params: TaskProgressParams) -> None:
        if self.ctx and not self._call_answered and params.parent in (None, self.ops.call_id):
            self.activity.count(RESULTS)
            self._progress.report(params, self.ctx)

    def _on_cancel(self, notification: Notification) -> None:
        try:
            id = decode(notification.params, CancelParams).id
        except ValueError:
            return  # ignored, like a cancel for a finished request
        op = self.ops.cancel(id)
        if op:
            self.emit(
                PluginCancelReceived(
                    target=self.target, task=self._task(), plugin=self.plugin.name, op_id=id, op=op
                )
            )

    def _on_stderr(self, lines: list[str]) -> None:
        event = PluginStderr(
            target=self.target, task=self._task(), plugin=self.plugin.name, lines=lines
        )
        self.emit(event)

    def _task(self) -> str:
        return self.ctx.task if self.ctx else ""


def _split_lines(text: str) -> list[str]:
    """Split output into lines, truncating with a note if there are too many."""
    lines = text.split("\n", _MAX_LINES)
    if len(lines) > _MAX_LINES:
        omitted = lines.pop().count("\n") + 1
        lines.append(f"({omitted} more lines in one output message were omitted)")
    return lines
