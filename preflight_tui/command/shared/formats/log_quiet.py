"""Write what ``-q`` has in place of the log and the report: a line for each failure."""

from __future__ import annotations

from typing import NamedTuple

from preflight.errors import Reason
from preflight.events import (
    Event,
    HealthChecked,
    PlanRefused,
    RunFinished,
    TargetFinished,
    TargetUnreachableEvent,
    TaskFinished,
)
from preflight.plugins.crash_cause import without_stderr
from preflight_tui.command.shared.formats.log_rollout import is_news
from preflight_tui.command.shared.formats.log_writer import LogWriter
from preflight_tui.command.shared.report.next_command import next_step
from preflight_tui.command.shared.report.text import quiet_answer_lines
from preflight_tui.views.results.model import Results
from preflight_tui.views.rollout.waves import is_not_set_up
from preflight_tui.views.text.command_line import Invocation
from preflight_tui.views.text.reasons import explain
from preflight_tui.views.text.sanitize import one_line, plain_lines

_HAS_OWN_LINE = (Reason.HALTED, Reason.UNHEALTHY, Reason.HEALTH_UNKNOWN)


class _Failure(NamedTuple):
    label: str
    target: str
    text: str


class QuietReport:
    """An event sink that lists the failures in the order in which they have happened."""

    def __init__(self, results: Results) -> None:
        self._results = results
        self._failures: list[_Failure] = []
        self._explained: set[str] = set()  # the targets with a failed or refused task

    def __call__(self, event: Event) -> None:
        match event:
            case TaskFinished(status="failed"):
                summary = without_stderr(event.error or event.message, event.error_parts)
                cause = next(iter(plain_lines(summary or event.reason)), "no reason given")
                name = self._results.plans.task_name(event, event.name)
                self._add("failed", event, f"{name}: {cause}")
                self._explained.add(event.target)
            case TargetUnreachableEvent():
                self._add("unreachable", event, one_line(event.reason))
            case PlanRefused():
                self._plan_refused(event)
            case HealthChecked(phase="after" | "soak") if event.reason and not is_not_set_up(event):
                label = "unhealthy" if event.verdict == "unhealthy" else "health unknown"
                is_repeat = (label, event.target, event.reason) in self._failures  # as in a soak
                if is_news(event, self._results, verbose=False) and not is_repeat:
                    self._add(label, event, event.reason)
            case TargetFinished(status="failed" | "refused") if event.reason not in _HAS_OWN_LINE:
                if event.message and event.target not in self._explained:
                    self._add(event.status, event, one_line(event.message))
            case _:
                pass

    def _plan_refused(self, event: PlanRefused) -> None:
        """Name each task. Only the last one that lacks sudo has the remedy."""
        without_sudo = [each for each in event.violations if each.reason == Reason.SUDO_MISSING]
        for each in event.violations:
            is_brief = each in without_sudo and each != without_sudo[-1]
            cause = explain(each.reason) if is_brief else each.message
            self._add("refused", event, f"{each.task}: {cause}")
        self._explained.add(event.target)

    def _add(self, label: str, event: Event, text: str) -> None:
        self._failures.append(_Failure(label, event.target, text))

    def write(self, out: LogWriter, end: RunFinished, invocation: Invocation | None) -> None:
        """Write a command's answers, the failures, and why a rollout has halted."""
        results, waves = self._results, self._results.waves
        out.sanitized(quiet_answer_lines(results))
        for label, target, text in self._failures:
            if not (label == "unhealthy" and waves.halt_quotes(target, text)):
                out.line((label, "failed"), f"  {target}: ", text)
        for error in results.loose_errors.lines():
            out.line(("error", "failed"), "  ", error)
        step = next_step(results, end, invocation)
        advice = [f"{step.label}: {step.command}"] if step else []
        if halt := waves.halt_lines():
            out.line(("halted", "failed"), "  ", halt[0])
            for line in halt[1:] + advice:
                out.detail(line)
        if end.error:
            out.line(("error", "failed"), "  ", one_line(end.error))
        if advice and results.script is not None and results.is_check:  # the check of a module
            out.write(advice[0])
