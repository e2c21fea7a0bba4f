"""Render events as plain lines for a pipe, a screen reader or ``-v``, and then the report.

The manual calls this output the *log*. Each state change gets a line. This file writes the lines
about the run and its targets, and leaves the others to ``log_tasks.py`` and ``log_rollout.py``.
``event_output.py`` adds a line that lists the running tasks if nothing happens for 30 seconds.
"""

from __future__ import annotations

from collections.abc import Callable
from datetime import UTC, tzinfo
from functools import cached_property
from typing import TYPE_CHECKING

from msgspec.structs import replace

from preflight.errors import EXIT_OK, EXIT_PENDING, Reason
from preflight.events import (
    CancelFinished,
    CancelRequested,
    CancelSent,
    Counts,
    Event,
    HealthChecked,
    PlanRefused,
    PluginCleanup,
    PluginStopped,
    RolloutChanged,
    RolloutPlanned,
    RunFinished,
    RunStarted,
    TargetBusy,
    TargetCounts,
    TargetFinished,
    TargetJudged,
    TargetOpCancelled,
    TargetUnreachableEvent,
    TargetWaiting,
    TaskFinished,
    TaskOutput,
    TaskStarted,
    WaveChanged,
    status_word,
)
from preflight.events.warning_gate import was_left_alone
from preflight.warnings import Warn
from preflight_tui.command.shared.formats.log_tasks import TaskLines
from preflight_tui.command.shared.formats.log_writer import LogWriter, Piece
from preflight_tui.command.shared.report.text import report_lines
from preflight_tui.views.changes.outlook import is_waiting
from preflight_tui.views.results.activity import Activity
from preflight_tui.views.results.model import Results
from preflight_tui.views.results.warnings import RunWarning, folded
from preflight_tui.views.text.clock import format_duration
from preflight_tui.views.text.command_line import Invocation
from preflight_tui.views.text.reasons import describe_lock, explain
from preflight_tui.views.text.sanitize import one_line
from preflight_tui.views.text.wording import pluralize

if TYPE_CHECKING:
    from preflight_tui.views.changes.script_listing import ScriptListing

_CANCEL_STEPS = (CancelRequested, CancelSent, PluginCleanup, TargetOpCancelled, CancelFinished)


class TextView:
    """An event sink that calls ``write`` once per line, without a newline.

    With ``quiet``, only the warnings, a command's answers, the failures and the totals are written.
    A warning that other targets may come to share is kept for the end, unless ``verbose``.
    """

    def __init__(
        self,
        write: Callable[[str], None],
        *,
        colour: bool = False,
        verbose: bool = False,
        quiet: bool = False,
        fail_lines: int | None = None,
        zone: tzinfo | None = UTC,
        full_report: bool = False,
        folds_steps: bool = False,
        invocation: Invocation | None = None,
    ) -> None:
        self._out = out = LogWriter(write, colour=colour, zone=zone)
        self._results = results = Results(in_full=full_report)
        self.activity = Activity(results)
        self._tasks = TaskLines(
            out, results, verbose=verbose, fail_lines=fail_lines, folds_steps=folds_steps
        )
        self._verbose = verbose
        self._invocation = invocation
        self._shown_warnings: dict[int, str] = {}  # the tasks that a line named, by identity
        self._quiet = None
        if quiet:
            from preflight_tui.command.shared.formats.log_quiet import QuietReport  # rarely needed

            self._quiet = QuietReport(results)

    def __call__(self, event: Event) -> None:
        """Show one event."""
        for shown in self._results.add(event):
            if isinstance(shown, RunFinished):
                self._run_finished(shown)
            elif self._quiet is not None:
                self._quiet(shown)
            else:
                self.activity(shown)
                self._tasks(self._for_full_log(shown) if self._results.in_full else shown)
                self._show(shown)

    @cached_property
    def _listing(self) -> ScriptListing:
        from preflight_tui.views.changes.script_listing import ScriptListing  # only -v needs it

        return ScriptListing()

    def _for_full_log(self, event: Event) -> Event:
        """Leave our scripts to the report, except that of a failed step, which it lacks."""
        described = self._results.own_scripts.describe(event)
        if described is event or not isinstance(event, TaskFinished) or event.outlook is None:
            return described
        if event.status in ("failed", "ignored") and not is_waiting(event):
            return replace(event, outlook=self._listing.of_step(event.outlook))
        return described

    def _show(self, event: Event) -> None:
        out, results = self._out, self._results
        match event:
            case TaskOutput() | TaskStarted() | TaskFinished():
                pass  # these are many, so spare them the cases below
            case _ if results.new_warning is not None:
                self._warn(event, results.new_warning)
            case RunStarted():
                self._run_started(event)
            case TargetWaiting():
                limit = format_duration(event.remaining_ms / 1000)
                out.event(event, f"offline, waiting up to {limit}: ", event.reason)
            case TargetBusy():
                out.event(event, f"{describe_lock(event, out.zone)}: {_what_follows(event)}")
            case TargetUnreachableEvent():
                out.event(event, ("UNREACHABLE", "failed"), " ", one_line(event.reason))
            case PlanRefused():
                for each in event.violations:
                    lacks_sudo = each.reason == Reason.SUDO_MISSING  # the report has the remedy
                    cause = explain(each.reason) if lacks_sudo else each.message
                    out.event(event, f"REFUSED {each.task}: ", cause, f" ({each.reason})")
            case TargetFinished():
                self._target_finished(event)
            case RolloutPlanned():
                out.event(event, results.waves.describe())
            case WaveChanged() | TargetJudged() | RolloutChanged():
                from preflight_tui.command.shared.formats.log_rollout import show_rollout

                show_rollout(out, event, results.waves)
            case HealthChecked():
                from preflight_tui.command.shared.formats.log_rollout import show_health

                show_health(out, event, results, verbose=self._verbose)
            case PluginStopped() if event.how != "closed":
                ending = event.signal or f"exit {event.exit_code}"
                out.event(event, f"plugin {event.plugin} {event.how}: pid {event.pid}, {ending}")
            case _ if isinstance(event, _CANCEL_STEPS):
                from preflight_tui.views.tasks.cancels import describe_step  # slow import

                out.event(event, describe_step(event))
            case _:
                pass

    def _run_started(self, event: RunStarted) -> None:
        mode = "check (nothing is changed)" if self._results.is_check else "apply"
        mode = "health (nothing is changed)" if event.health_only else mode
        size = pluralize(len(event.targets), "target")
        retry = f", a retry of {event.retry_of}" if event.retry_of else ""
        self._out.event(event, f"{event.playbook}: {mode} on {size}, run {event.run_id}{retry}")
        if event.rollout is not None:
            self._out.event(event, self._results.waves.describe())

    def _target_finished(self, event: TargetFinished) -> None:
        if event.reason in (Reason.HALTED, Reason.UNHEALTHY, Reason.HEALTH_UNKNOWN):
            return  # the report lists what a halt has left out, and a verdict has its own line
        if was_left_alone(event):
            self._out.event(event, ("left alone", "failed"), f" [{event.warning}]")
        elif event.message and event.status != "unreachable":
            label = event.status.replace("_", " ")
            self._out.event(event, (label, event.status), ": ", one_line(event.message))

    def _warn(self, event: Event, warning: RunWarning) -> None:
        """Print a warning now, unless it is kept for the end because other targets may share it."""
        has_one_target = len(self._results.run.targets) <= 1
        is_complete = (has_one_target or not event.target) and not warning.repeats
        if self._verbose or is_complete or (warning.comes_first and not self._results.is_check):
            self._shown_warnings[id(warning)] = warning.task_name
            task = f"{warning.task_name}: " if warning.task_name else ""
            self._out.event(event, ("warning", "warning"), ": ", task, warning.text)
            self._out.detail(warning.detail)

    def _run_finished(self, end: RunFinished) -> None:
        """Print the remaining warnings, the report or the list of failures, and the last line."""
        out, results = self._out, self._results
        in_report: list[RunWarning] = []
        for warning in results.warnings if self._verbose else folded(results.warnings):
            was_shown = self._shown_warnings.get(id(warning)) == warning.task_name
            if warning.name == Warn.ROLLOUT_STOPPED and warning.targets and self._quiet is None:
                in_report.append(warning)
            elif not was_shown or len(warning.targets) > 1:
                out.line(("warning", "warning"), ": ", warning.describe())
                out.detail(warning.detail)
        if self._quiet is not None:
            self._quiet.write(out, end, self._invocation)
            self._quiet = None  # an error may follow, such as that the record lacks its end
        else:
            for line in results.waves.halt_lines()[:1]:
                out.line(("halted", "failed"), "  ", results.problems.without_causes(line))
            out.sanitized([[], *report_lines(results, end, self._invocation, warnings=in_report)])
        out.event(end, _verdict(end), f" in {end.elapsed_ms / 1000:.1f} s: {_totals(results, end)}")


def _what_follows(event: TargetBusy) -> str:
    if event.remaining_ms is None:
        return "waiting"
    if event.remaining_ms == 0:
        return "starting again"
    return f"waiting up to {format_duration(event.remaining_ms / 1000)}"


def _verdict(end: RunFinished) -> Piece:
    # Only --allow-offline gives a failed run one of these codes.
    if end.status == "failed" and end.exit_code in (EXIT_OK, EXIT_PENDING):
        return "INCOMPLETE", "cancelled"
    return end.status.upper(), end.status if end.status in ("ok", "cancelled") else "failed"


def _totals(results: Results, end: RunFinished) -> str:
    """Return a text such as ``targets 2 ok; tasks 5 ok, 1 changed; 1 warning; exit 0``."""
    behind = sum(results.statuses.get(name) == "ok" for name in results.machine_outcomes.held_back)
    targets = replace(end.targets, ok=end.targets.ok - behind)
    totals = [f"targets {_counted(targets, behind, 'with a change held back')}"]
    if not results.run.health_only:
        totals.append(f"tasks {_task_totals(results, end.tasks)}")
    # These fail a run although no target or task has failed.
    if errors := len(results.loose_errors.lines()) + (1 if end.error else 0):
        totals.append(pluralize(errors, "error"))
    if results.warnings:
        totals.append(pluralize(len(results.warnings), "warning"))
    return "; ".join([*totals, f"exit {end.exit_code}"])


def _task_totals(results: Results, tasks: Counts) -> str:
    tally = results.tally
    decided = replace(tasks, ok=tasks.ok - tally.held_back, ignored=tasks.ignored - tally.waiting)
    text = _counted(decided, tally.held_back, "held back", dry_run=results.is_check)
    if tally.waiting:
        text += f", {tally.waiting} waiting"
    if tally.changed_in_part and not results.is_check:
        text += f" ({tally.changed_in_part} changed only in part)"
    return text


def _counted(counts: Counts | TargetCounts, extra: int, word: str, *, dry_run: bool = False) -> str:
    """List the engine's counts that are not zero, and after them one of our own."""
    numbers = {
        status_word(name, dry_run=dry_run).replace("_", " "): getattr(counts, name)
        for name in counts.__struct_fields__
    }
    numbers[word] = extra
    return ", ".join(f"{number} {word}" for word, number in numbers.items() if number) or "none"
