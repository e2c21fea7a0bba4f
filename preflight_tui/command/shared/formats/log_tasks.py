"""Write the log's lines about tasks: their output, progress, items and results.

Within an action, the tasks that were ok or skipped share one line, such as ``[1-9/12] Set up the
kiosk: 6 ok, 2 skipped`` (``action_totals.py``). A task is *folded* if it is a step of a built-in
action that is shown only as part of that line.
"""

from __future__ import annotations

from collections import Counter, defaultdict

import msgspec
from msgspec.structs import replace

from preflight.errors import Reason
from preflight.events import (
    Change,
    Diagnostic,
    Event,
    ItemFinished,
    Outlook,
    PluginCommand,
    PluginStderr,
    TargetBusy,
    TargetFinished,
    TargetStarted,
    TaskFinished,
    TaskOutput,
    TaskProgress,
    TransferProgress,
    status_word,
)
from preflight.events.warning_gate import LEAVING_ALONE
from preflight.events.whole_lines import LineTail
from preflight_tui.command.shared.formats.action_totals import ActionTotal, ActionTotals
from preflight_tui.command.shared.formats.log_writer import LogWriter, Piece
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
from preflight_tui.views.results.model import Results
from preflight_tui.views.text.sanitize import plain_lines, plain_output

_MAX_FAILED_ITEMS = 10
_MAX_DIFF_LINES = 20  # of one task or item
_MAX_DETAIL_LINES = 5  # of a task's commands and URLs


class _Running(msgspec.Struct):
    """What the log remembers of a task until its result."""

    last_printed: str = ""
    failed_items: int = 0
    tail: LineTail | None = None


class TaskLines:
    """An event sink. Of a failed task it shows ``fail_lines`` lines of output.

    That is all of them for 0, and the event's own tail for ``None``.
    """

    def __init__(
        self,
        out: LogWriter,
        results: Results,
        *,
        verbose: bool,
        fail_lines: int | None,
        folds_steps: bool,
    ) -> None:
        self._out = out
        self._results = results
        self._verbose = verbose
        self._fail_lines = fail_lines
        self._actions = ActionTotals(folds_steps=folds_steps)
        self._running = defaultdict[tuple[str, str], _Running](_Running)  # by target and task
        self._warning_lines: set[tuple[str, str, str]] = set()  # by target, task and text
        self._progress_reports: Counter[tuple[str, str]] = Counter()  # by target, and path or task
        self._verifying: set[tuple[str, str]] = set()  # transfers whose last report adds nothing
        self._begun: set[str] = set()  # the targets that ran a task, or have said why they do not

    def __call__(self, event: Event) -> None:
        out = self._out
        match event:
            case TaskOutput() if not self._actions.is_folded(event):
                self._output(event)
            case TaskFinished():
                self._task_finished(event)
            case ItemFinished():
                self._item_finished(event)
            case TransferProgress() if not self._actions.is_folded(event):
                self._transfer_progress(event)
            case TaskProgress() if event.plugin:
                if self._is_due(event.target, event.task) or event.done == event.total:
                    out.event(event, f"{'work':<6} ", event.plugin, f": {event.describe()}")
            case PluginCommand(ended=False) if self._verbose and event.age_s % 10 == 1:
                out.event(event, f"{'work':<6} ", event.plugin, f": {event.describe()}")
            case PluginStderr() if self._verbose:
                for line in event.lines:
                    out.event(event, f"{'stderr':<6} ", self._prefix(event), plain_output(line))
            case Diagnostic(level="warning"):  # a task's warning is also a line of its output
                self._warning_lines.add((event.target, event.task, event.summary))
            case Diagnostic(level="error") if event.code in LEAVING_ALONE:
                pass  # the report gives the reason, once for all targets
            case Diagnostic():
                out.event(event, f"{event.level}: ", event.summary)
                out.detail(event.detail)
                self._running[event.target, event.task].last_printed = event.summary
            case TargetStarted() if self._actions.folds_steps or not self._verbose:
                self._actions.plan(event)
            case TargetBusy():
                self._actions.start_again(event.target)
            case TargetFinished():
                for action in self._actions.incomplete(event.target):
                    self._action_finished(event, action)
            case _:
                pass

    def _output(self, event: TaskOutput) -> None:
        if self._verbose:
            task, prefix = self._running[event.target, event.task], self._prefix(event)
            for line in event.lines:
                if (event.target, event.task, line.text) not in self._warning_lines:
                    self._out.event(event, f"{line.stream:<6} ", prefix, plain_output(line.text))
                    task.last_printed = line.text.strip()
        elif self._fail_lines is not None:
            task = self._running[event.target, event.task]
            if task.tail is None:
                task.tail = LineTail(self._fail_lines or None)
            task.tail.extend(event.lines)

    def _prefix(self, event: Event) -> str:
        """Return a prefix for the output of a background task, which may interleave with others."""
        plan = self._results.plans.of(event.target)
        name = plan.names[event.task] if event.task in plan.background else ""
        return f"{name}: " if name else ""

    def _transfer_progress(self, event: TransferProgress) -> None:
        key, is_sent = (event.target, event.path), event.done_bytes == event.total_bytes
        if is_sent and key in self._verifying:
            self._verifying.remove(key)
            return
        if is_sent and event.preparing:
            self._verifying.add(key)
        if self._is_due(*key) or is_sent:
            self._out.event(event, f"{'copy':<6} ", event.path, f": {event.describe()}")

    def _is_due(self, target: str, subject: str) -> bool:
        """Count a report of progress. The first one is due, and every tenth after it."""
        self._progress_reports[target, subject] += 1
        return self._progress_reports[target, subject] % 10 == 1

    def _item_finished(self, event: ItemFinished) -> None:
        if self._actions.is_folded(event) and (is_waiting(event) or not event.error):
            return
        if event.status in ("failed", "ignored"):
            task = self._running[event.target, event.task]
            task.failed_items += 1
            if self._verbose or task.failed_items <= _MAX_FAILED_ITEMS:
                self._show_failed_item(event)
        elif self._shows_changes(event) and event.changes:
            self._out.event(event, self._item_label(event), " ", self._status(event))
            self._show_preview(event.changes, Outlook(), str)

    def _show_failed_item(self, event: ItemFinished) -> None:
        status, reason, error = self._status(event), f" {event.reason}", event.error
        if is_waiting(event):
            status, reason, error = ("waits", "changed"), "", _why_waiting(event)
        first, *more = plain_lines(error) or [""]
        self._out.event(event, self._item_label(event), " ", status, f"{reason}: ", first)
        for line in more:  # such as a crashed plugin's stderr
            self._out.write(f"    {line}")

    def _item_label(self, event: ItemFinished) -> str:
        """Return an item's label, prefixed with its task's name."""
        task = self._results.plans.task_name(event)
        item = event.label or f"item at index {event.index}"
        return f"{task}: {item}" if task else item

    def _task_finished(self, event: TaskFinished) -> None:
        task = self._running.pop((event.target, event.task), None) or _Running()
        if event.status != "skipped":
            self._begun.add(event.target)
        has_shown_output = self._verbose and not self._actions.is_folded(event)
        is_summed_up, action = self._actions.add(event)
        # The engine can only call a command that has succeeded "changed".
        is_answer = self._results.is_command and event.status == "changed"
        if not is_summed_up and (self._results.in_full or not is_answer):
            self._show_result(event)
            self._show_details(event, task)
            if event.status in ("failed", "ignored") and not has_shown_output:
                for line in event.output_tail if self._fail_lines is None else task.tail or ():
                    self._out.write(f"    | {plain_output(line)}")
        if action is not None:
            self._action_finished(event, action)

    def _show_result(self, event: TaskFinished) -> None:
        total = self._task_count(event.target)
        position = f"[{event.index + 1}/{total}] " if event.index >= 0 and total else ""
        name, status = self._results.plans.task_name(event, event.name), self._status(event)
        notes = f" {event.reason}" if event.status in ("failed", "ignored", "skipped") else ""
        if event.status == "ignored" and is_waiting(event):
            status, notes = ("waits", "changed"), ""
        elif event.held_back and event.status == "ok":
            status = ("held back", "failed")
        elif event.held_back and event.status == "changed":
            notes = ", partly held back"
        notes += _seconds(event.elapsed_ms)
        if event.needs_restart:
            notes += "; needs a restart"
        if event.outlook is not None and is_conditional(event):
            verb = "change" if event.status == "ok" else "run"
            if event.outlook.may_delete:
                verb = "delete files"
            notes += f"; may {verb} after {earlier_tasks(event.outlook, self._namer(event))}"
        self._out.event(event, position, name, " ", status, notes)

    def _show_details(self, event: TaskFinished, task: _Running) -> None:
        """Print a task's message, and its diff or else only its commands and deletions."""
        outlook = event.outlook or Outlook()
        waits = event.status == "ignored" and is_waiting(event)
        message = _why_waiting(event) if waits else event.error or event.message
        has_preview = bool(event.changes or outlook.intent)
        would_change = self._results.is_check and event.status == "changed"
        is_trouble = event.status in ("failed", "ignored", "cancelled")
        needs_message = self._verbose or is_trouble or (would_change and not has_preview)
        if needs_message and message != task.last_printed:
            self._out.detail(message)

        is_for_later_task = not event.message_facts.stopped_by and event.target not in self._begun
        if event.reason == Reason.DEPENDENCY_FAILED and is_for_later_task:
            self._begun.add(event.target)
            self._out.detail("nothing is run on this machine, because a later task has an error")
        if (hidden := task.failed_items - _MAX_FAILED_ITEMS) > 0 and not self._verbose:
            self._out.detail(f"and {hidden} more failed items; -v shows them")

        if self._shows_changes(event):
            self._show_preview(event.changes, outlook, self._namer(event))
        elif event.status == "ignored" or outlook.deletes or outlook.behind_links or self._verbose:
            self._show_preview([], outlook, self._namer(event))

    def _show_preview(self, changes: list[Change], outlook: Outlook, name_of: NameOf) -> None:
        """Print what a task would do, and say how to see whatever is left out."""
        details = detail_lines(outlook)
        if len(details) > _MAX_DETAIL_LINES and not self._verbose:
            outlook = replace(outlook, details=[f"-v shows all {len(details)} lines of it"])
        diff = outlook_lines(changes, outlook, name_of, whole_digests=self._results.in_full)
        lines = [parts for parts in diff if parts]
        limit = len(lines) if self._verbose else _MAX_DIFF_LINES
        for parts in lines[:limit]:
            pieces = [(text, "failed" if style == "error" else style) for text, style in parts]
            self._out.line("    ", *pieces)
        if len(lines) > limit:
            self._out.detail(f"and {len(lines) - limit} more lines; -v shows them")
        if self._results.is_check:
            self._out.detail(deletion_count(changes, outlook))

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
        position = f"[{span}/{self._task_count(event.target)}] "
        seconds = _seconds(action.elapsed_ms)
        self._out.event(event, position, action.name, ": ", *counts[1:], seconds)

    def _task_count(self, target: str) -> int:
        """Count a target's tasks. The task of a one-off script has no number."""
        return 0 if self._results.script else len(self._results.plans.of(target).tasks)

    def _shows_changes(self, event: ItemFinished | TaskFinished) -> bool:
        return (self._verbose or self._results.is_check) and event.status == "changed"

    def _status(self, event: ItemFinished | TaskFinished) -> tuple[str, str]:
        if event.status in ("failed", "cancelled"):
            return event.status.upper(), event.status
        return status_word(event.status, dry_run=self._results.is_check), event.status

    def _namer(self, event: Event) -> NameOf:
        """Return a function that names the other tasks of the event's target."""
        return lambda task: self._results.plans.task_name(replace(event, task=task)) or task


def _why_waiting(event: TaskFinished | ItemFinished) -> str:
    return waiting_text(event.error_so_far) if event.error_so_far else event.error or event.message


def _seconds(elapsed_ms: float) -> str:
    return f" {elapsed_ms / 1000:.3f}s" if elapsed_ms >= 1 else ""
