"""Collect what went wrong in a run, each problem once for all machines that have it.

The report, JUnit and the console's summary read :class:`Problems`, which has three levels:

- A :class:`Problem` is one :class:`Kind` of trouble in one task, as the user wrote it. The steps of
  a built-in action count as that action.
- A *report* is one target's text for that problem.
- A :class:`Cause` groups the reports that differ only in details such as the machine's name.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Sequence
from enum import Enum

import msgspec

from preflight.errors import Reason
from preflight.events import (
    CancelFinished,
    CancelSent,
    Diagnostic,
    Event,
    HealthChecked,
    ItemFinished,
    PlanRefused,
    PluginCleanup,
    PluginStopped,
    TargetFinished,
    TargetOpCancelled,
    TargetReady,
    TargetStarted,
    TargetUnreachableEvent,
    TaskFinished,
    TaskOutput,
    TaskStarted,
)
from preflight.events.warning_gate import was_left_alone
from preflight.events.whole_lines import LineTail
from preflight.interfaces.target import UNCONFIRMED
from preflight.text import change_so_far
from preflight.warnings import Warn
from preflight_tui.views.changes.differences import Differences
from preflight_tui.views.changes.outlook import is_waiting
from preflight_tui.views.results.report_groups import Report, by_cause, shared_outputs
from preflight_tui.views.rollout.halts import OpenHalts
from preflight_tui.views.text.reasons import explain
from preflight_tui.views.text.sanitize import plain, plain_output
from preflight_tui.views.text.wording import pluralize

_MAX_ITEMS = 10
_TAIL_LINES = 3


class Kind(Enum):
    """What a problem is, and what joins it to its targets. The gravest is reported last."""

    UNDECIDED = "{task} cannot be checked", " on"
    NOT_APPROVED = "{task} was not approved for", ""
    IGNORED = "{task} failed, which is ignored,", " on"
    RESTART = "A restart is needed", " on"
    CANCELLED = "{task} was cancelled", " on"
    NOT_CLEANED_UP = "Clean-up did not finish", " on"
    SURVIVED = "A command may still be running", " on"
    OFFLINE = "Offline", ":"
    NO_LOGIN = "Cannot log in", " to"
    HEALTH_UNKNOWN = "Health unknown", ":"
    UNHEALTHY = "Unhealthy", ":"
    LEFT_ALONE = "Left alone", ":"
    NOT_AS_REVIEWED = "{task} differs from the review", " on"
    REFUSED = "{task} cannot run", " on"
    FAILED = "{task} failed", " on"

    def wording(self, task_name: str) -> tuple[str, str]:
        """Return a problem's headline and subject."""
        if self is Kind.NOT_AS_REVIEWED and not task_name:
            return "The review does not cover", "The review does not cover it"
        template, link = self.value
        subject = template.format(task=task_name or "The playbook")
        return subject + link, subject


NOTICES = (Kind.UNDECIDED, Kind.NOT_APPROVED, Kind.IGNORED, Kind.RESTART, Kind.CANCELLED)
"""The kinds that are no failures."""
LEFTOVERS = (Kind.NOT_CLEANED_UP, Kind.SURVIVED)
"""The kinds that leave a stopped machine in an unknown state."""


class Cause(msgspec.Struct):
    """Why a problem arose, by target. The texts differ only in own names and incidentals."""

    texts: dict[str, str] = {}
    outputs: dict[tuple[str, ...], list[str]] = {}
    """The last lines that the task printed, and on which targets."""

    @property
    def note(self) -> str:
        """Say whose text the first one is, unless all are equal."""
        is_exact = len(set(self.texts.values())) == 1
        return "" if is_exact else f"on {plain(min(self.texts))}; same problem on the others"

    @property
    def shared_text(self) -> str:
        """The text in a form that is true for all targets."""
        return self.texts[min(self.texts)] + (f" ({note})" if (note := self.note) else "")


class Problem(msgspec.Struct):
    """What went wrong in one of the user's tasks, or outside any if the key ``task`` is empty."""

    kind: Kind
    task: str
    headline: str
    subject: str
    """The headline as it reads after its targets."""
    reports: list[Report] = []
    causes: list[Cause] = []
    """The reports in groups, the largest first. ``Problems.all`` fills it."""

    def saying(self, text: str) -> str:
        """Return the problem with one cause, as in "Copy failed: disk full"."""
        subject = plain(self.subject)  # a line feed in a task's name must not begin a line
        return f"{subject}: {text}" if text else subject

    @property
    def targets(self) -> list[str]:
        return sorted({report.target for report in self.reports})


class Problems:
    """An event sink. ``differences`` names the tasks, and must get the same events first.

    ``fail_lines`` is the value of ``--max-fail-lines``.
    """

    def __init__(self, differences: Differences, fail_lines: int | None = None) -> None:
        self._differences = differences
        self._fail_lines = fail_lines
        self._problems: dict[tuple[Kind, str], Problem] = {}
        self._cancelling: dict[str, dict[str, str]] = {}  # plugins, by target and task
        self._running: dict[tuple[str, str], _Progress] = {}  # by target and task
        self._kinds: dict[str, set[Kind]] = {}
        self._ignored: dict[str, set[str]] = {}  # the tasks' keys, by target
        self.left_out: dict[str, dict[str, str]] = {}
        """The names of the tasks that a failure or a cancel left out, by target and key."""
        self._last_begun: dict[str, str] = {}  # the task that failed or was cancelled, by target
        self.on_report: Callable[[Problem, str], None] | None = None
        """Called with each problem that the current event adds to its target, and the cause."""
        self.hides_output = False
        self.needs_apply = False  # a retry was refused, or may have no task to run
        self.halts = OpenHalts()
        self.is_checkout_stale = False
        self.is_run_outdated = False
        self.has_overlap = False
        self.lacks_own_commit = False  # one that was applied from this very checkout

    def all(self) -> list[Problem]:
        """Return the problems by kind. Within a kind, the one with the largest group is first."""
        found = [each for each in self._problems.values() if each.reports]
        for problem in found:
            problem.causes = problem.causes or self._causes(problem)
        found.sort(key=lambda problem: -len(problem.causes[0].texts))
        return [each for kind in Kind for each in found if each.kind is kind]

    def _causes(self, problem: Problem) -> list[Cause]:
        names = self._differences.own_names
        is_about_login = problem.kind in (Kind.OFFLINE, Kind.NO_LOGIN)
        return [
            Cause({each.target: each.text for each in group}, shared_outputs(group, names))
            for group in by_cause(problem.reports, names, is_about_login=is_about_login)
        ]

    def without_causes(self, reason: str) -> str:
        """Shorten the reason for a halt by the causes that are listed with their machines."""
        for problem in self.all():
            for cause in problem.causes:
                for text in cause.texts.values():
                    reason = reason.replace(f": {text}", "") if text else reason
        return reason

    def left_out_groups(self) -> list[tuple[tuple[str, ...], list[str]]]:
        """Pair each distinct list of left-out tasks with its targets."""
        groups: dict[tuple[str, ...], list[str]] = {}
        for target in sorted(self.left_out):
            groups.setdefault(tuple(self.left_out[target].values()), []).append(target)
        return list(groups.items())

    def leftovers(self, target: str) -> list[str]:
        """Say what a cancel or a timeout may have left behind on a target."""
        found = (self._problems[kind, ""] for kind in LEFTOVERS if kind in self.kinds_of(target))
        return [
            problem.saying(report.text)
            for problem in found
            for report in problem.reports
            if report.target == target
        ]

    def lose(self, target: str) -> None:
        """Note that the events have ended while a task was running on a target."""
        self._add(Kind.SURVIVED, Event(target=target), "the engine exited during a task")

    def kinds_of(self, target: str) -> set[Kind]:
        return self._kinds.get(target, set())

    def count_ignored(self, target: str) -> int:
        """Count a target's tasks and health checks whose failure was ignored."""
        return len(self._ignored.get(target, ()))

    def __call__(self, event: Event) -> None:
        self.halts(event)
        match event:
            case TaskStarted():
                self._progress(event).is_applying = event.phase == "apply"
            case TaskOutput() if self._fail_lines is not None:
                self._progress(event).output.extend(event.lines)
            case TaskOutput() if event.item:
                tails = self._progress(event).item_tails
                tails.setdefault(event.item, LineTail(2 * _TAIL_LINES)).extend(event.lines)
            case ItemFinished():
                self._progress(event).add_item(event)
            case TaskFinished():
                self._task_finished(event)
            case TargetStarted() | TargetReady() | TargetFinished(status="ok"):
                pass  # these are many, so spare them the cases below
            case TargetUnreachableEvent():
                self._add(
                    Kind.NO_LOGIN if event.login_failed else Kind.OFFLINE, event, event.reason
                )
            case PlanRefused():
                for each in event.violations:
                    self.needs_apply |= each.reason == Reason.NOT_RESUMABLE
                    self.is_checkout_stale |= each.reason == Reason.STALE_RETRY
                    is_review = each.reason == Reason.NOT_AS_REVIEWED
                    kind = Kind.NOT_AS_REVIEWED if is_review else Kind.REFUSED
                    is_retry = each.reason in (Reason.NOT_RESUMABLE, Reason.STALE_RETRY)
                    task = ("", "The retry") if is_retry else self._differences.user_task(each.task)
                    if each.reason == Reason.SUDO_MISSING:  # one remedy serves all of the tasks
                        task = "", ""
                    self._add(kind, event, each.message, task)
            case Diagnostic(is_own_commit=True):
                self.lacks_own_commit = True
            case Diagnostic(code=Warn.NEWER_COMMIT | Warn.CHECKOUT_OUTDATED):
                self.is_checkout_stale = True
            case Diagnostic(code=Warn.RUN_OUTDATED):
                self.is_run_outdated = True
            case HealthChecked() if event.phase != "before":
                self._health_checked(event)
            case TargetOpCancelled() if event.how == UNCONFIRMED:
                self._add(Kind.SURVIVED, event, "the machine did not confirm that it has stopped")
            case TargetOpCancelled() if event.survivors:
                self._add(Kind.SURVIVED, event, f"pid {', '.join(map(str, event.survivors))}")
            case CancelSent() | PluginCleanup() | PluginStopped() | CancelFinished():
                self._follow_cleanup(event)
            case TargetFinished() if was_left_alone(event):
                self.needs_apply = True
                self._add(Kind.LEFT_ALONE, event, event.message)
            case TargetFinished(status="failed" | "refused" | "unreachable"):
                self.has_overlap |= event.reason == Reason.OVERLAPPED
                self.needs_apply |= event.reason == Reason.WARNING_AS_ERROR
                if self.kinds_of(event.target).issubset(NOTICES):
                    is_review = event.reason == Reason.NOT_AS_REVIEWED
                    kind = Kind.NOT_AS_REVIEWED if is_review else Kind.FAILED
                    self._add(kind, event, event.message or explain(event.reason))
            case _:
                pass

    def _follow_cleanup(self, event: Event) -> None:
        """Notice a plugin that could not tidy up after a cancel, and so may have left a lock."""
        cancelling = self._cancelling.get(event.target, {})
        match event:
            case CancelSent():
                self._cancelling.setdefault(event.target, {})[event.task] = event.plugin
            case PluginCleanup() if event.error:
                text = f"plugin {event.plugin}: {event.subject} ({event.error})"
                self._add(Kind.NOT_CLEANED_UP, event, text)
            case PluginStopped() if event.plugin in cancelling.values():
                self._not_cleaned_up(event, event.plugin, is_killed=event.how == "killed")
            case CancelFinished(outcome="killed" | "lost"):
                for target, plugins in self._cancelling.items():
                    for task, plugin in plugins.items():
                        if event.path == f"{target}/{task}":
                            own = msgspec.structs.replace(event, target=target)
                            self._not_cleaned_up(own, plugin, is_killed=event.outcome == "killed")
            case _:
                pass

    def _not_cleaned_up(self, event: Event, plugin: str, *, is_killed: bool) -> None:
        end = "was killed" if is_killed else "exited"
        text = f"plugin {plugin} {end} during the cancel, and may have left locks or other files"
        self._add(Kind.NOT_CLEANED_UP, event, text)

    def _progress(self, event: Event) -> _Progress:
        key = event.target, event.task
        if key not in self._running:
            self._running[key] = _Progress(LineTail(self._fail_lines or None))
        return self._running[key]

    def _task_finished(self, event: TaskFinished) -> None:
        """Record the problem of a finished task, or that the task was left out after a failure."""
        progress = self._running.pop((event.target, event.task), None)
        if event.target in self._cancelling:
            self._cancelling[event.target].pop(event.task, None)
        if event.needs_restart:
            self._add(Kind.RESTART, event, "")
        is_plain_change = event.status == "changed" and not (event.error or event.reason)
        if event.status == "ok" or is_plain_change:
            return
        task = self._differences.user_task(event.task, event.name)
        key, name = task
        is_step = key != event.task  # of a built-in action
        is_action_assert = is_step and event.reason == Reason.ASSERTION_FAILED
        advice = _cause_of(event) if is_action_assert else ""  # the condition is not the user's
        items = progress.item_errors(first=advice) if progress else ""
        cause = items or advice or event.error or event.message
        if event.reason == Reason.NOT_AS_REVIEWED:
            self._add(Kind.NOT_AS_REVIEWED, event, cause, task)
        elif event.status == "failed":
            step = f"\nin its step: {plain(event.name)}" if is_step else ""
            cause = (cause or explain(event.reason) or "no reason given").rstrip() + step
            self._add(Kind.FAILED, event, cause, task, self._output(event, progress))
            self._last_begun[event.target] = key
        elif event.status == "cancelled" and progress is not None:
            last_line = [line for line in event.output_tail if line.strip()][-1:]
            is_possible = progress.is_applying and not event.changed_nothing
            text = change_so_far(is_certain=event.partly_applied, is_possible=is_possible)
            self._add(Kind.CANCELLED, event, text, task, last_line)
            self._last_begun[event.target] = key
        elif event.reason == Reason.NOT_APPROVED:
            self._add(Kind.NOT_APPROVED, event, "", task)
        elif event.reason == Reason.CANNOT_TELL:
            self._add(Kind.UNDECIDED, event, cause, task)
        elif event.reason == Reason.DEPENDENCY_FAILED or event.status == "cancelled":
            # The remaining steps of the action that failed are not listed as left out.
            if self._last_begun.get(event.target, key) != key:
                self.left_out.setdefault(event.target, {})[key] = name
        elif event.error and event.status != "skipped" and not is_waiting(event):
            self._add(Kind.IGNORED, event, cause, task, self._output(event, progress))

    def _output(self, event: TaskFinished, progress: _Progress | None) -> list[str]:
        """Return a failed task's last lines, except for the one that its error quotes."""
        if self._fail_lines is not None:
            return list(progress.output) if progress else []
        if progress and progress.errors:  # the last item may be one that succeeded
            self.hides_output |= bool(event.output_tail)
            return []
        quoted = _cause_of(event) if event.error_parts and event.error_parts.ending else ""
        lines = [line for line in event.output_tail if line.strip() not in ("", quoted)]
        self.hides_output |= len(lines) > _TAIL_LINES
        return lines[-_TAIL_LINES:]

    def _health_checked(self, event: HealthChecked) -> None:
        if self.kinds_of(event.target) & {Kind.OFFLINE, Kind.NO_LOGIN}:
            return
        self._forget(Kind.HEALTH_UNKNOWN, event.target)  # a soak asks again
        if event.verdict == "unhealthy":
            self._forget(Kind.UNHEALTHY, event.target)
            # A failed task explains why a check's command was never installed.
            if not (Kind.FAILED in self.kinds_of(event.target) and _only_lacks_commands(event)):
                self._add(Kind.UNHEALTHY, event, event.reason, output=event.journal)
        elif event.verdict == "unknown":
            self._add(Kind.HEALTH_UNKNOWN, event, event.reason)
        for check in event.checks:
            if check.ignored and event.phase == "after":
                self._add(Kind.IGNORED, event, check.message, (check.key, check.name))

    def _forget(self, kind: Kind, target: str) -> None:
        if kind in self.kinds_of(target):
            self._kinds[target].remove(kind)
            problem = self._problems[kind, ""]
            problem.reports = [each for each in problem.reports if each.target != target]
            problem.causes = []

    def _add(
        self,
        kind: Kind,
        event: Event,
        text: str,
        task: tuple[str, str] = ("", ""),
        output: Sequence[str] = (),
    ) -> None:
        key, name = task
        headline, subject = kind.wording(name)
        problem = self._problems.setdefault((kind, key), Problem(kind, key, headline, subject))
        problem.reports.append(Report(event.target, text, tuple(output), _later_complaint(event)))
        problem.causes = []
        self._kinds.setdefault(event.target, set()).add(kind)
        if kind is Kind.IGNORED:
            self._ignored.setdefault(event.target, set()).add(key)
        if self.on_report is not None:
            self.on_report(problem, text)


def _only_lacks_commands(health: HealthChecked) -> bool:
    faults = [each for each in health.checks if each.verdict == "unhealthy" and not each.ignored]
    return bool(faults) and all(each.lacks_command for each in faults)


def _cause_of(event: TaskFinished) -> str:
    return event.error_parts.cause if event.error_parts else ""


def _later_complaint(event: Event) -> str:
    """Return the last complaint that a failed command printed after the line that is quoted."""
    if not (isinstance(event, TaskFinished) and event.error_parts and event.error_parts.ending):
        return ""
    from preflight.scripting.failed_output import complaint_after  # most runs have no problem

    lines = [plain_output(line) for line in event.output_tail]
    return complaint_after(plain_output(_cause_of(event)).strip(), lines)


class _Progress(msgspec.Struct):
    """What a running task has reported so far."""

    output: LineTail
    is_applying: bool = False
    errors: list[str] = []
    item_tails: dict[str, LineTail] = {}  # of the running items
    failed_tail: list[str] = []  # of the first item that failed
    items: Counter[str] = msgspec.field(default_factory=Counter[str])

    def add_item(self, event: ItemFinished) -> None:
        has_failed = bool(event.error) and not is_waiting(event)
        self.items["failed" if has_failed else event.status] += 1
        tail = self.item_tails.pop(str(event.index), ())
        if has_failed and not self.errors:
            self.failed_tail = [line for line in tail if not event.error.startswith(line.strip())]
        if has_failed and len(self.errors) < _MAX_ITEMS:
            label = plain(event.label) or f"item at index {event.index}"
            self.errors.append(f"{label}: {event.error}")

    def item_errors(self, first: str) -> str:
        """List the failed items. ``first`` replaces the first one's error, unless it is empty."""
        if not self.errors:
            return ""
        output = [f"| {plain_output(line)}" for line in self.failed_tail[-_TAIL_LINES:]]
        count = f"{self.items['failed']} of {pluralize(self.items.total(), 'item')} failed"
        return "\n".join([first or self.errors[0], *output, *self.errors[1:], count])
