"""Render events as plain lines for a pipe, a screen reader or ``-v``, and then the report.

The manual calls this output the *log*. Each state change gets a line, without carriage returns.
Untrusted text is sanitized. Begin reading at ``TextView._show``, which has a case for each event.

Within an action, the tasks that were ok or skipped share one line, such as ``[1-9/12] Set up the
kiosk: 6 ok, 2 skipped`` (``action_totals.py``). A task is *folded* if it is a step of a built-in
action that is shown only as part of that line.

Failures are printed as they happen, and are also kept in ``_failures``, because ``-q`` prints that
list instead of the log and the report. ``event_output.py`` adds a line that lists the running tasks
and their targets if nothing happens for 30 seconds.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable
from datetime import UTC, tzinfo
from functools import partial
from typing import TypeAlias

from msgspec.structs import replace

from preflight.errors import EXIT_OK, EXIT_PENDING, Reason
from preflight.events import (
    CancelFinished,
    CancelRequested,
    CancelSent,
    Change,
    Counts,
    Diagnostic,
    Event,
    HealthChecked,
    ItemFinished,
    Outlook,
    PlanRefused,
    PluginCleanup,
    PluginCommand,
    PluginStderr,
    PluginStopped,
    PluginWarning,
    RolloutChanged,
    RolloutPlanned,
    RunFinished,
    RunStarted,
    TargetBusy,
    TargetCounts,
    TargetFinished,
    TargetJudged,
    TargetOpCancelled,
    TargetStarted,
    TargetUnreachableEvent,
    TargetWaiting,
    TaskFinished,
    TaskOutput,
    TaskProgress,
    TransferProgress,
    WaveChanged,
    status_word,
)
from preflight.events.warning_gate import LEAVING_ALONE, was_left_alone
from preflight.events.whole_lines import LineTail
from preflight.plugins.crash_cause import without_stderr
from preflight.warnings import Warn
from preflight_tui.command.shared.formats.action_totals import ActionTotal, ActionTotals
from preflight_tui.command.shared.formats.activity import Activity
from preflight_tui.command.shared.formats.task_names import TaskNames
from preflight_tui.command.shared.report.next_command import next_step
from preflight_tui.command.shared.report.results import Results
from preflight_tui.command.shared.report.text import quiet_answer_lines, report_lines
from preflight_tui.command.shared.terminal.colours import paint
from preflight_tui.views.changes.differences import is_conditional
from preflight_tui.views.changes.outlook import (
    NameOf,
    deletion_count,
    detail_lines,
    earlier_tasks,
    is_waiting,
    outlook_lines,
    waiting_text,
)
from preflight_tui.views.changes.own_scripts import OwnScripts
from preflight_tui.views.changes.script_listing import ScriptListing
from preflight_tui.views.results.script_run import OneTask, is_script
from preflight_tui.views.results.warnings import RunWarning, Warnings, folded
from preflight_tui.views.rollout.waves import is_not_set_up, list_names
from preflight_tui.views.text.clock import format_duration, time_of_day
from preflight_tui.views.text.command_line import Invocation
from preflight_tui.views.text.parts import Parts
from preflight_tui.views.text.reasons import describe_lock, explain
from preflight_tui.views.text.sanitize import one_line, plain, plain_lines, plain_output
from preflight_tui.views.text.wording import pluralize

_MAX_FAILURES = 10
_MAX_DIFF_LINES = 20  # of one task or item
_MAX_DETAIL_LINES = 5  # of a task's commands and URLs

# Part of a line: plain text, or text and the status that determines its colour.
Piece: TypeAlias = str | tuple[str, str]


class TextView:
    """An event sink that calls ``write`` once per line, without a newline.

    With ``quiet``, only the warnings, a command's answers, the failures and the totals are written.
    A warning that other targets may come to share is kept for that list, unless ``verbose``.
    Likewise, an action's tasks that were up to date or skipped share one line.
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
        self._results = Results(in_full=full_report)
        self._own_scripts = OwnScripts()
        self._listing = ScriptListing()
        self._invocation = invocation
        self._write = _discard if quiet else write
        self._write_summary = write
        self._quiet = quiet
        self._colour = colour
        self._verbose = verbose
        self._fail_lines = fail_lines  # 0: all output; None: the event's own tail
        self._tails: dict[tuple[str, str], LineTail] = {}
        self._zone = zone
        self._totals: dict[str, int] = {}
        self._names = TaskNames()
        self.activity = Activity(self._names.of)
        self._background_names: dict[tuple[str, str], str] = {}
        self._last_output: dict[tuple[str, str], str] = {}  # by target and task
        self._failures: list[tuple[str, ...]] = []  # a status, then the pieces of a line
        self._unhealthy: dict[tuple[str, ...], tuple[str, str]] = {}  # by failure: target, finding
        self._failed_items: dict[tuple[str, str], int] = {}  # by target and task
        self._transfer_reports: Counter[tuple[str, str]] = Counter()  # by target and path
        self._verifying: set[tuple[str, str]] = set()  # their last report would add nothing
        self._unreachable: set[str] = set()
        self._with_own_checks: set[str] = set()  # and not only services, which may not be watched
        self._unstarted: set[str] = set()  # targets of which it was said why no task runs
        self._begun: set[str] = set()  # targets with a task that has ended without being skipped
        self._explained: set[str] = set()  # targets with a line of their own among the failures
        self._waiting_tasks = 0
        self._held_back_tasks = 0  # that have changed nothing else
        self._held_back_targets: set[str] = set()
        self._partly_failed_tasks = 0
        self._ok_targets: set[str] = set()
        self._script: OneTask | None = None
        self._actions = ActionTotals(folds_steps=folds_steps)
        self._waves = self._results.waves
        self._warnings = Warnings()
        self._shown_warnings: dict[int, str] = {}  # the tasks that a line named, by identity
        self._warning_lines: set[tuple[str, str, str]] = set()  # by target, task and text

    def __call__(self, event: Event) -> None:
        """Show one event."""
        self._results.compare_output(event)
        if not self._results.in_full:
            event = self._own_scripts.describe(event)
        events = [event] if self._script is None else self._script.rewrite(event)
        for shown in events:
            self._names(shown)
            self.activity(shown)
            self._results(shown)
            self._show(self._for_full_log(shown) if self._results.in_full else shown)

    def _for_full_log(self, event: Event) -> Event:
        """Leave our scripts to the report, except that of a failed step, which it lacks."""
        described = self._own_scripts.describe(event)
        if described is event or not isinstance(event, TaskFinished) or event.outlook is None:
            return described
        if event.status in ("failed", "ignored") and not is_waiting(event):
            return replace(event, outlook=self._listing.of_step(event.outlook))
        return described

    def _show(self, event: Event) -> None:
        """Print the lines for one event.

        The first case that matches wins, so a case that hides an event (``pass``) must stay above
        the case that prints the same type. For example, a folded step's output is hidden even
        with ``-v``, because its case comes first.
        """
        if isinstance(event, TargetFinished):
            if event.status == "ok":
                self._ok_targets.add(event.target)
            for total in self._actions.incomplete(event.target):
                self._action_finished(event, total)
        match event:
            case RunStarted():
                self._run_started(event)
            case TargetStarted():
                self._totals[event.target] = 0 if self._script else len(event.tasks)
                if any(check.module != "service" for check in event.health):
                    self._with_own_checks.add(event.target)
                if self._actions.folds_steps or not self._verbose:
                    self._actions.plan(event)
                background = [task for task in event.tasks if task.background]
                self._background_names |= {
                    (event.target, task.key): task.name for task in background
                }
            case TaskOutput() | TransferProgress() if self._actions.is_folded(event):
                pass
            case ItemFinished() if self._actions.is_folded(event) and (
                is_waiting(event) or not event.error
            ):
                pass
            case TaskOutput() if self._verbose:
                self._task_output(event)
            case Diagnostic(level="warning") | PluginWarning():
                self._warning(event)
            case Diagnostic(level="error") if event.code in LEAVING_ALONE:
                pass  # the report gives the reason, once for all targets
            case TaskOutput() if self._fail_lines is not None:
                buffer = LineTail(self._fail_lines or None)
                tail = self._tails.setdefault((event.target, event.task), buffer)
                tail.extend(event.lines)
            case TransferProgress():
                self._transfer_progress(event)
            case TaskProgress() if event.plugin:
                self._plugin_progress(event)
            case PluginCommand(ended=False) if self._verbose and event.age_s % 10 == 1:
                self._write_event(event, f"{'work':<6} ", event.plugin, f": {event.describe()}")
            case PluginStderr() if self._verbose:
                for line in event.lines:
                    self._write_event(
                        event, f"{'stderr':<6} ", self._task_prefix(event), plain_output(line)
                    )
            case ItemFinished() if event.status in ("failed", "ignored"):
                self._item_failed(event)
            case ItemFinished() if self._shows_changes(event) and event.changes:
                self._write_event(
                    event, self._item_label(event), " ", self._status_piece(event.status)
                )
                self._show_preview(event.changes, Outlook(), str)
            case TaskFinished():
                has_ignored_item = event.status == "changed" and bool(event.error)
                self._partly_failed_tasks += has_ignored_item or event.partly_applied
                self._waiting_tasks += event.status == "ignored" and is_waiting(event)
                if event.held_back:
                    self._held_back_tasks += event.status == "ok"
                    self._held_back_targets.add(event.target)
                if event.status != "skipped":
                    self._begun.add(event.target)
                has_shown_output = self._verbose and not self._actions.is_folded(event)
                is_summed_up, complete = self._actions.add(event)
                if is_summed_up or self._is_plain_answer(event):
                    self._forget_output(event)
                else:
                    self._task_finished(event, has_shown_output)
                if complete is not None:
                    self._action_finished(event, complete)
            case TargetWaiting():
                limit = format_duration(event.remaining_ms / 1000)
                self._write_event(event, f"offline, waiting up to {limit}: ", event.reason)
            case TargetBusy():
                self._target_busy(event)
            case TargetUnreachableEvent():
                reason = one_line(event.reason)
                self._unreachable.add(event.target)
                self._write_event(event, ("UNREACHABLE", "failed"), " ", reason)
                self._failures.append(("unreachable", f"{event.target}: ", reason))
            case PlanRefused():
                self._plan_refused(event)
            case RolloutPlanned():
                self._write_event(event, self._waves.describe())
            case WaveChanged() | TargetJudged() | RolloutChanged():
                self._rollout(event)
            case TargetFinished() if event.reason == Reason.HALTED:
                pass  # the summary lists them
            case HealthChecked(phase="soak", verdict="healthy" | None) if not self._verbose:
                pass
            case HealthChecked():
                self._health_checked(event)
            case TargetFinished() if event.reason in (Reason.UNHEALTHY, Reason.HEALTH_UNKNOWN):
                pass  # the verdict said it all
            case TargetFinished() if was_left_alone(event) and not self._quiet:
                self._write_event(event, ("left alone", "failed"), f" [{event.warning}]")
            case TargetFinished() if event.message and event.status != "unreachable":
                label = event.status.replace("_", " ")
                self._write_event(event, (label, event.status), ": ", one_line(event.message))
                if event.status in ("failed", "refused") and event.target not in self._explained:
                    self._failures.append((label, f"{event.target}: ", one_line(event.message)))
            case RunFinished():
                self._run_finished(event)
            case _:
                self._plugin_or_cancel(event)

    def _target_busy(self, event: TargetBusy) -> None:
        self._actions.start_again(event.target)
        outlook = "waiting"
        if event.remaining_ms == 0:
            outlook = "starting again"
        elif event.remaining_ms is not None:
            outlook = f"waiting up to {format_duration(event.remaining_ms / 1000)}"
        self._write_event(event, f"{describe_lock(event, self._zone)}: {outlook}")

    def _rollout(self, event: WaveChanged | TargetJudged | RolloutChanged) -> None:
        match event:
            case WaveChanged(state="passed") if not event.targets:
                self._write_event(event, f"wave {event.wave} ended")
            case WaveChanged(state="passed"):
                self._write_event(event, f"wave {event.wave} ", ("passed", "ok"))
            case WaveChanged():
                verb = "starts" if event.state == "running" else "soaks"
                self._write_event(event, f"wave {event.wave} {verb}: {list_names(event.targets)}")
                self._write_detail(event.split)
            case TargetJudged(judgement="inconclusive") if self._waves.is_in_a_wave(event.target):
                self._write_event(event, f"{event.reason}, so it proves nothing")
            case TargetJudged(judgement="proving") if event.reason:
                self._write_event(event, event.reason)
            case RolloutChanged(state="halted"):
                self._write_event(event, ("HALTED", "failed"), " ", self._waves.halt_place)
            case RolloutChanged(state="asking"):
                self._write_event(event, "waiting for the operator: ", one_line(event.reason))
            case RolloutChanged():
                self._write_event(event, "paused" if event.state == "paused" else "continuing")
            case _:
                pass

    def _health_checked(self, event: HealthChecked) -> None:
        if event.target in self._unreachable and event.phase == "after":
            return
        is_asked_for = event.target in self._with_own_checks or self._results.run.health_only
        if event.verdict is None and not is_asked_for:
            return
        label = {"before": "health before: ", "after": "health: ", "soak": "soak: "}[event.phase]
        if is_not_set_up(event) and not self._verbose:
            self._write_event(event, label, "not set up yet")
            return
        if event.verdict is None:
            self._write_event(event, label, "no health check passed or failed")
        elif event.verdict == "healthy":
            self._write_event(event, label, ("healthy", "healthy"))
        else:
            self._write_event(event, label, (event.verdict.upper(), event.verdict))
        for check in event.checks:
            if self._verbose or check.ignored:
                note = " (ignored)" if check.ignored else ""
                self._write_detail(f"{check.name}: {check.verdict}{note}: {check.message}")
        if not (self._verbose and event.checks):
            self._write_detail(event.reason)
        if event.phase != "before":
            self._write_detail("\n".join(f"| {line}" for line in event.journal))
        if event.reason and event.phase != "before":
            kind = "unhealthy" if event.verdict == "unhealthy" else "health unknown"
            failure = (kind, f"{event.target}: ", event.reason)
            if failure not in self._failures:  # a rollout checks a target many times
                self._failures.append(failure)
            if event.verdict == "unhealthy":
                self._unhealthy[failure] = event.target, event.reason

    def _plan_refused(self, event: PlanRefused) -> None:
        """Name each task. The remedy for a missing sudo comes once, at the end of the run."""
        self._explained.add(event.target)
        without_sudo = [each for each in event.violations if each.reason == Reason.SUDO_MISSING]
        for each in event.violations:
            brief = explain(each.reason) if each in without_sudo else each.message
            self._write_event(event, f"REFUSED {each.task}: ", brief, f" ({each.reason})")
            at_end = each.message if each in without_sudo[-1:] else brief
            self._failures.append(("refused", f"{event.target}: {each.task}: ", at_end))

    def _task_output(self, event: TaskOutput) -> None:
        for line in event.lines:
            if (event.target, event.task, line.text) not in self._warning_lines:
                text = plain_output(line.text)
                self._write_event(event, f"{line.stream:<6} ", self._task_prefix(event), text)
                self._last_output[event.target, event.task] = line.text.strip()

    def _warning(self, event: Diagnostic | PluginWarning) -> None:
        """Print a warning now, unless it is kept for the end because other targets may share it."""
        if isinstance(event, Diagnostic):  # a task's warning is also a line of its output
            self._warning_lines.add((event.target, event.task, event.summary))
        warning = self._warnings.add(event, self._names.of)
        if warning is None or self._quiet:
            return
        has_one_target = len(self._results.run.targets) <= 1
        is_complete = (has_one_target or not event.target) and not warning.repeats
        if self._verbose or is_complete or (warning.comes_first and not self._results.is_check):
            self._shown_warnings[id(warning)] = warning.task_name
            task = f"{warning.task_name}: " if warning.task_name else ""
            self._write_event(event, ("warning", "warning"), ": ", task, warning.text)
            self._write_detail(warning.detail)

    def _list_warning(self, warning: RunWarning) -> None:
        """List a warning with its targets and tasks, unless an earlier line said it all."""
        if self._shown_warnings.get(id(warning)) != warning.task_name or len(warning.targets) > 1:
            self._write(self._join([("warning", "warning"), ": ", warning.describe()]))
            self._write_detail(warning.detail)

    def _write_detail(self, detail: str) -> None:
        for line in plain_lines(detail):
            self._write(f"    {line}")

    def _transfer_progress(self, event: TransferProgress) -> None:
        """Show the first report of a transfer, every tenth after it, and that all is sent."""
        key, is_sent = (event.target, event.path), event.done_bytes == event.total_bytes
        if is_sent and key in self._verifying:
            self._verifying.remove(key)
            return
        if is_sent and event.preparing:
            self._verifying.add(key)
        if self._transfer_reports[key] % 10 == 0 or is_sent:
            self._write_event(event, f"{'copy':<6} ", event.path, f": {event.describe()}")
        self._transfer_reports[key] += 1

    def _plugin_progress(self, event: TaskProgress) -> None:
        key = event.target, event.task
        if self._transfer_reports[key] % 10 == 0 or event.done == event.total:
            self._write_event(event, f"{'work':<6} ", event.plugin, f": {event.describe()}")
        self._transfer_reports[key] += 1

    def _run_started(self, event: RunStarted) -> None:
        self._script = OneTask() if is_script(event) else None
        mode = "check (nothing is changed)" if self._results.is_check else "apply"
        mode = "health (nothing is changed)" if event.health_only else mode
        size = pluralize(len(event.targets), "target")
        retry_note = f", a retry of {event.retry_of}" if event.retry_of else ""
        self._write_event(
            event, f"{event.playbook}: {mode} on {size}, run {event.run_id}{retry_note}"
        )
        if event.rollout is not None:
            self._write_event(event, self._waves.describe())

    def _is_first_of_unstarted(self, event: TaskFinished) -> bool:
        """Return whether this is a target's first task to be skipped for a later task's error."""
        if event.reason != Reason.DEPENDENCY_FAILED or event.message_facts.stopped_by:
            return False
        return event.target not in self._begun and event.target not in self._unstarted

    def _task_finished(self, event: TaskFinished, has_shown_output: bool) -> None:
        """Print a task's line, and below it the task's message, diff and last output."""
        total = self._totals.get(event.target, 0)
        position = f"[{event.index + 1}/{total}] " if event.index >= 0 and total else ""
        message = event.error or event.message
        reason = f" {event.reason}" if event.status in ("failed", "ignored", "skipped") else ""
        seconds = _seconds(event.elapsed_ms)
        name, status = self._names.of(event, event.name), self._status_piece(event.status)
        if event.status == "ignored" and is_waiting(event):
            status, reason = ("waits", "changed"), ""
            message = _why_waiting(event)
        elif event.held_back and event.status == "ok":
            status = ("held back", "failed")
        elif event.held_back and event.status == "changed":
            reason = ", partly held back"
        restart = "; needs a restart" if event.needs_restart else ""
        outlook = event.outlook or Outlook()
        name_of = partial(self._name_of, event)
        later = ""
        if is_conditional(event):
            if outlook.may_delete:
                verb = "delete files"
            elif event.status == "ok":
                verb = "change"
            else:
                verb = "run"
            later = f"; may {verb} after {earlier_tasks(outlook, name_of)}"
        self._write_event(event, position, name, " ", status, reason + seconds + restart + later)

        # Its message, unless the task has just printed the same text as its output.
        failed = event.status in ("failed", "ignored")
        has_preview = bool(event.changes or outlook.intent)
        would_change = self._results.is_check and event.status == "changed" and not has_preview
        show_message = failed or would_change or event.status == "cancelled" or self._verbose
        printed = self._last_output.pop((event.target, event.task), "")
        if message and show_message and message != printed:
            self._write_detail(message)
        if self._is_first_of_unstarted(event):
            self._unstarted.add(event.target)
            self._write_detail("nothing is run on this machine, because a later task has an error")
        hidden = self._failed_items.pop((event.target, event.task), 0) - _MAX_FAILURES
        if hidden > 0 and not self._verbose:
            self._write(f"    and {hidden} more failed items; -v shows them")

        # Its diff, or else only its commands and deletions. A failure also gets its last output.
        if self._shows_changes(event):
            self._show_preview(event.changes, outlook, name_of)
        elif event.status == "ignored" or outlook.deletes or outlook.behind_links or self._verbose:
            self._show_preview([], outlook, name_of)
        buffer = self._tails.pop((event.target, event.task), ())
        if failed and not has_shown_output:
            for line in event.output_tail if self._fail_lines is None else buffer:
                self._write(f"    | {plain_output(line)}")

        # Keep a failure for the list at the end of the run.
        if event.status == "failed":
            summary = without_stderr(message, event.error_parts)
            first = next(iter(plain_lines(summary or event.reason)), "no reason given")
            self._explained.add(event.target)
            self._failures.append(("failed", f"{event.target}: ", name, ": ", first))

    def _is_plain_answer(self, event: TaskFinished) -> bool:
        """Return whether a command has succeeded, which the engine can only call "changed"."""
        return self._results.is_command and event.status == "changed" and not self._results.in_full

    def _forget_output(self, event: TaskFinished) -> None:
        self._last_output.pop((event.target, event.task), None)
        self._tails.pop((event.target, event.task), None)

    def _action_finished(self, event: Event, action: ActionTotal) -> None:
        """Write one line for those of an action's tasks that got none."""
        counts: list[Piece] = []
        for status in ("changed", "waiting", "ok", "skipped"):
            if action.quiet[status]:
                word = status_word(status, dry_run=self._results.is_check)
                counts += [", ", (f"{action.quiet[status]} {word}", status)]
        if not counts:
            return
        span = str(action.first) if action.first == action.last else f"{action.first}-{action.last}"
        position = f"[{span}/{self._totals[event.target]}] "
        self._write_event(
            event, position, action.name, ": ", *counts[1:], _seconds(action.elapsed_ms)
        )

    def _task_prefix(self, event: Event) -> str:
        """Return a prefix for the output of a background task, which may interleave with others."""
        name = self._background_names.get((event.target, event.task), "")
        return f"{name}: " if name else ""

    def _item_failed(self, event: ItemFinished) -> None:
        count = self._failed_items.get((event.target, event.task), 0) + 1
        self._failed_items[event.target, event.task] = count
        if self._verbose or count <= _MAX_FAILURES:
            first, *more = plain_lines(event.error) or [""]
            status, reason = self._status_piece(event.status), f" {event.reason}"
            if is_waiting(event):
                status, reason = ("waits", "changed"), ""
                first, *more = plain_lines(_why_waiting(event)) or [""]
            self._write_event(event, self._item_label(event), " ", status, f"{reason}: ", first)
            for line in more:  # such as a crashed plugin's stderr
                self._write(f"    {line}")

    def _item_label(self, event: ItemFinished) -> str:
        """Return an item's label, prefixed with its task's name."""
        task = self._names.of(event)
        item = event.label or f"item at index {event.index}"
        return f"{task}: {item}" if task else item

    def _shows_changes(self, event: ItemFinished | TaskFinished) -> bool:
        """Return whether to print the event's diff."""
        return (self._verbose or self._results.is_check) and event.status == "changed"

    def _status_piece(self, status: str) -> tuple[str, str]:
        emphasized = status in ("failed", "cancelled")
        word = status_word(status, dry_run=self._results.is_check)
        return status.upper() if emphasized else word, status

    def _name_of(self, event: Event, task: str) -> str:
        """Return the name of another task of the event's target."""
        return self._names.of(replace(event, task=task)) or task

    def _show_preview(self, changes: list[Change], outlook: Outlook, name_of: NameOf) -> None:
        """Print what a task would do, and say how to see whatever is left out."""
        details = detail_lines(outlook)
        if len(details) > _MAX_DETAIL_LINES and not self._verbose:
            outlook = replace(outlook, details=[f"-v shows all {len(details)} lines of it"])
        whole_digests = self._results.in_full
        self._show_diff(outlook_lines(changes, outlook, name_of, whole_digests=whole_digests))
        if self._results.is_check:
            self._write_detail(deletion_count(changes, outlook))

    def _show_diff(self, diff: list[Parts]) -> None:
        """Print a diff of limited length."""
        lines = [parts for parts in diff if parts]
        limit = len(lines) if self._verbose else _MAX_DIFF_LINES
        for parts in lines[:limit]:
            pieces = [(text, "failed" if style == "error" else style) for text, style in parts]
            self._write("    " + self._join([*pieces]))
        if len(lines) > limit:
            self._write(f"    and {len(lines) - limit} more lines; -v shows them")

    def _plugin_or_cancel(self, event: Event) -> None:
        match event:
            case PluginStopped() if event.how != "closed":
                exit_status = event.signal or f"exit {event.exit_code}"
                self._write_event(
                    event, f"plugin {event.plugin} {event.how}: pid {event.pid}, {exit_status}"
                )
            case (
                CancelRequested()
                | CancelSent()
                | PluginCleanup()
                | TargetOpCancelled()
                | CancelFinished()
            ):
                from preflight_tui.views.tasks.cancels import describe_step  # slow import

                self._write_event(event, describe_step(event))
            case Diagnostic():
                self._write_event(event, f"{event.level}: ", event.summary)
                self._write_detail(event.detail)
                self._last_output[event.target, event.task] = event.summary
            case _:
                pass

    def _list_failures(self, event: RunFinished) -> None:
        """Write one line for each failure, which ``quiet`` has in place of the report."""
        told = [line for line, found in self._unhealthy.items() if self._waves.halt_quotes(*found)]
        for label, *pieces in (each for each in self._failures if each not in told):
            self._write(self._join([(label, "failed"), "  ", *pieces]))
        for error in self._results.loose_errors.lines():
            self._write(self._join([("error", "failed"), "  ", error]))
        if lines := self._waves.halt_lines():
            self._write(self._join([("halted", "failed"), "  ", lines[0]]))
            if step := next_step(self._results, event, self._invocation):
                lines.append(f"{step.label}: {step.command}")
            for line in lines[1:]:
                self._write_detail(line)
        if event.error:
            self._write(self._join([("error", "failed"), "  ", one_line(event.error)]))

    def _run_finished(self, event: RunFinished) -> None:
        """Print the remaining warnings, the report or the list of failures, and the last line."""
        self._write = self._write_summary
        in_report: list[RunWarning] = []
        for warning in self._warnings if self._verbose else folded(self._warnings):
            if warning.name == Warn.ROLLOUT_STOPPED and warning.targets and not self._quiet:
                in_report.append(warning)
            else:
                self._list_warning(warning)
        if self._quiet:
            for line in quiet_answer_lines(self._results):
                self._write(paint(line, colour=self._colour))
            self._list_failures(event)
            is_module_check = self._script is not None and self._results.is_check
            if is_module_check and (step := next_step(self._results, event, self._invocation)):
                self._write(f"{step.label}: {step.command}")
        else:
            for line in self._waves.halt_lines()[:1]:
                reason = self._results.problems.without_causes(line)
                self._write(self._join([("halted", "failed"), "  ", reason]))
            report = report_lines(self._results, event, self._invocation, warnings=in_report)
            for line in [[], *report]:
                self._write(paint(line, colour=self._colour))
        status = {"ok": "ok", "cancelled": "cancelled"}.get(event.status, "failed")
        warnings = f"{pluralize(len(self._warnings), 'warning')}; " if self._warnings else ""
        # These fail a run although no target or task has failed.
        loose_errors = len(self._results.loose_errors.lines()) + (1 if event.error else 0)
        errors = f"{pluralize(loose_errors, 'error')}; " if loose_errors else ""
        decided = replace(event.tasks, ignored=event.tasks.ignored - self._waiting_tasks)
        decided = replace(decided, ok=decided.ok - self._held_back_tasks)
        held_back = [f"{self._held_back_tasks} held back"] if self._held_back_tasks else []
        tasks = _format_counts(decided, *held_back, dry_run=self._results.is_check)
        if self._waiting_tasks:
            tasks += f", {self._waiting_tasks} waiting"
        if self._partly_failed_tasks and not self._results.is_check:
            tasks += f" ({self._partly_failed_tasks} changed only in part)"
        counts = "" if self._results.run.health_only else f"tasks {tasks}; "
        behind = len(self._ok_targets & self._held_back_targets)
        targets = replace(event.targets, ok=event.targets.ok - behind)
        held_back = [f"{behind} with a change held back"] if behind else []
        # Only --allow-offline gives a failed run one of these codes.
        is_allowed = event.status == "failed" and event.exit_code in (EXIT_OK, EXIT_PENDING)
        self._write_event(
            event,
            ("INCOMPLETE", "cancelled") if is_allowed else (event.status.upper(), status),
            f" in {event.elapsed_ms / 1000:.1f} s: targets {_format_counts(targets, *held_back)}; "
            f"{counts}{errors}{warnings}exit {event.exit_code}",
        )

    def _write_event(self, event: Event, *pieces: Piece) -> None:
        target = f"{event.target} " if event.target else ""
        time = time_of_day(event.ts, self._zone)
        self._write(f"{time} " + self._join([target, *pieces]))

    def _join(self, pieces: list[Piece]) -> str:
        """Sanitize and colour the pieces, and join them into a line."""
        parts = [(piece, "") if isinstance(piece, str) else piece for piece in pieces]
        return paint([(plain(text), style) for text, style in parts], colour=self._colour)


def _why_waiting(event: TaskFinished | ItemFinished) -> str:
    return waiting_text(event.error_so_far) if event.error_so_far else event.error or event.message


def _seconds(elapsed_ms: float) -> str:
    return f" {elapsed_ms / 1000:.3f}s" if elapsed_ms >= 1 else ""


def _discard(_line: str) -> None: ...


def _format_counts(counts: Counts | TargetCounts, *more: str, dry_run: bool = False) -> str:
    parts = [
        f"{getattr(counts, name)} {status_word(name, dry_run=dry_run).replace('_', ' ')}"
        for name in counts.__struct_fields__
        if getattr(counts, name)
    ]
    return ", ".join([*parts, *more]) or "none"
