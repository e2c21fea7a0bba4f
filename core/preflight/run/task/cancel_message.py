"""Say what a cancel did to a task, and where it came from."""

from __future__ import annotations

import time

from preflight.control import Stopped
from preflight.run.task.task_report import TaskReport


def cancel_message(stop: Stopped, report: TaskReport) -> str:
    text = f"{_outcome(stop, has_changed=report.has_changed)} ({_cause(stop)}){stop.detail}"
    return "; ".join(filter(None, [text, report.note_on_change]))


def _outcome(stop: Stopped, *, has_changed: bool) -> str:
    if stop.outcome == "killed":
        return "killed: its state is unknown"
    if stop.outcome == "lost":
        return "its end could not be confirmed: its state is unknown"
    if stop.outcome == "nothing_running" and not has_changed:
        return "not started"
    return f"cancelled in {(time.monotonic() - stop.request.at) * 1000:.0f} ms"


def _cause(stop: Stopped) -> str:
    if stop.request.by == "fail_fast":
        return "another target failed"
    path, by = stop.request.path, stop.request.by
    if by == "timeout":
        return "the run's deadline passed"
    origin = "by a signal" if by == "signal" else "by the operator"
    if "/" in path:
        return origin
    return f"the {'target' if path else 'run'} was cancelled {origin}"
