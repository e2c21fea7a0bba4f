"""What one pass saw of one target.

Everything that can be at fault is a *cause*, and has a path that stays the same from pass to pass:

    login                     the connection and the login
    site.yml                  a playbook: can it be checked at all?
    site.yml#task:motd        one of its tasks
    site.yml#health:player    one of its health checks
    site.yml#health:disk#4f…  one item of a check's loop

A pass finds a cause at fault or in order, or does not examine it. In the last case it matters why.
A cause is *hidden* if another problem was in the way: nothing is known about the player of a target
that is offline. Otherwise it is gone: it was deleted, renamed, switched off or not selected.

The causes of a playbook that is watched through its importer *follow* those of the importer.
"""

from __future__ import annotations

import hashlib
from collections import Counter
from collections.abc import Collection, Mapping, Sequence
from copy import copy
from typing import Literal, TypeAlias, get_args

import msgspec

from preflight.errors import Reason
from preflight.events import CheckOutcome, HaltNotice, HealthChecked, TaskFinished
from preflight.events.masking import truncate
from preflight.history.halts import describe_halt_with_fix
from preflight.plan.planner import SERVICES_CHECK
from preflight.project.playbook.model import TaskSpec
from preflight.project.watch import Kind
from preflight.run.state.digests import canonical_json
from preflight.system.listing import first_few
from preflight.text import escape_controls

KINDS: tuple[Kind, ...] = get_args(Kind)
LOGIN = "login"
CHECKOUT = "this checkout"
"""The cause, and in alerts the target, of the one problem that the watcher itself can have."""

Sighting: TypeAlias = Literal["present", "absent", "hidden", "gone"]
"""What a pass says about a problem that is already known."""

# A cause that gives no answer may still have the problem that it had before.
_NO_ANSWER: tuple[Kind, ...] = ("offline", "unknown", "check_failed")
_NOT_NEEDED = (Reason.WHEN_FALSE, Reason.NOT_APPLICABLE, Reason.NOTHING_CHANGED)
_MAX_DETAIL_CHARS = 300
_MAX_SUBJECT_CHARS = 60
_MAX_SUBJECTS = 3


class Finding(msgspec.Struct, frozen=True, omit_defaults=True):
    """One thing that is wrong with a target. ``subject`` names its task or health check.

    The flags matter only to the history of downtime, so a summary leaves them out.
    """

    kind: Kind
    detail: str
    subject: str = ""
    is_display_down: bool = False
    no_network: bool = False


def summarize(findings: Sequence[Finding]) -> Finding:
    """Combine findings of one kind: the first in detail, and the others by name."""
    first = findings[0]
    subjects = list(dict.fromkeys(found.subject for found in findings if found.subject))
    others = [subject for subject in subjects if subject != first.subject]
    detail = first.detail
    if others:  # by itself, a name such as "The player runs" reads like good news
        also = "also failed" if first.kind == "unhealthy" else "also"
        detail += f"; {also}: {first_few(others, _MAX_SUBJECTS)}"
    return Finding(first.kind, detail, first_few(subjects, _MAX_SUBJECTS))


class Observation:
    """The causes that a pass examined on a target, each with its finding or ``None``."""

    def __init__(self) -> None:
        self.examined: dict[str, Finding | None] = {}
        self.has_newer_commit = False  # than this checkout, so its drift cannot be judged
        self.is_dark = False  # because of its screen_hours, which hides the screen checks
        self.is_partial = False  # so all that it has not examined is hidden
        self.is_waiting = False  # for a change that a running apply has yet to bring
        self.closed_halts: set[str] = set()  # the runs whose halts its notes show as closed
        # By the run of a halt at this target: what each cause would be without that halt.
        self._without_halt: dict[str, dict[str, Finding | None]] = {}
        self._hidden: set[str] = set()  # each with all causes below it
        self._with_health: set[str] = set()  # the playbooks with no health check left to run
        self._follows: dict[str, str] = {}

    @property
    def is_unreachable(self) -> bool:
        return self.examined.get(LOGIN) is not None

    def summary(self) -> list[Finding]:
        """Return one finding for each kind of problem, the worst first."""
        findings = [found for found in self.examined.values() if found is not None]
        by_kind = ([found for found in findings if found.kind == kind] for kind in KINDS)
        combined = [summarize(group) for group in by_kind if group]
        return [Finding(found.kind, found.detail) for found in combined]

    def sighting(self, kind: Kind, cause: str) -> Sighting:
        """Return what this pass says about a problem that an earlier one found."""
        if cause not in self.examined:
            cause = self._followed(cause)
        if cause not in self.examined:
            return "hidden" if self._is_hidden(cause) else "gone"
        found = self.examined[cause]
        if found is None:
            return "absent"
        if found.kind == kind:
            return "present"
        return "hidden" if found.kind in _NO_ANSWER else "absent"

    def _is_hidden(self, cause: str) -> bool:
        return (
            self.is_partial
            or self.is_unreachable
            or any(cause == hidden or cause.startswith(f"{hidden}#") for hidden in self._hidden)
        )

    def _followed(self, cause: str) -> str:
        if cause in self._follows:
            return self._follows[cause]
        check, _, item = cause.rpartition("#")
        if "#" in check and check in self._follows:
            return f"{self._follows[check]}#{item}"
        return cause

    def follow(self, causes: Mapping[str, str]) -> None:
        """Note that each of ``causes`` is the same as the one that it maps to."""
        self._follows |= causes

    def without(self, counted: Mapping[str, Finding | None]) -> Observation:
        """Return a copy from which the results that an earlier pass has ``counted`` are hidden."""
        news = copy(self)
        news.examined = {
            cause: found
            for cause, found in self.examined.items()
            if cause not in counted or counted[cause] != found
        }
        news._hidden = self._hidden | counted.keys()
        return news

    def has_settled(self, playbook: str, causes: Collection[str]) -> bool:
        """Return whether a playbook was checked to its end, and none of ``causes`` is hidden."""
        if self._is_hidden(playbook):
            return False
        for cause in causes:
            if cause in self.examined:
                continue
            is_task = cause.startswith(task_cause(playbook, ""))
            if is_task or playbook not in self._with_health or self._is_hidden(cause):
                return False
        return True

    def passed(self, cause: str) -> None:
        """Note that a cause is in order, unless this pass has already found it at fault."""
        self.examined.setdefault(cause, None)

    def found(
        self,
        cause: str,
        kind: Kind,
        detail: str,
        subject: str = "",
        *,
        is_display_down: bool = False,
        no_network: bool = False,
    ) -> None:
        """Note a fault. Its texts may come from the target, so they are cut to a printable line."""
        self.examined[cause] = Finding(
            kind,
            _one_line(detail, _MAX_DETAIL_CHARS),
            _one_line(subject, _MAX_SUBJECT_CHARS),
            is_display_down,
            no_network,
        )

    def needs_no_verdict(self, playbook: str) -> None:
        """Note that a playbook has no health checks, so its faults say nothing about health."""
        self._with_health.add(playbook)

    def gave_up(self, playbook: str, detail: str) -> None:
        """Note that a playbook could not be checked to its end. A verdict on its health stands."""
        kind = "check_failed" if playbook in self._with_health else "unknown"
        self.found(playbook, kind, detail, playbook)
        self._hidden.add(playbook)

    def add_task(self, playbook: str, event: TaskFinished) -> None:
        """Note the check of a task. One that would change is hidden until :meth:`add_drift`."""
        cause = task_cause(playbook, event.task)
        detail = f"{playbook}: {event.name}: {event.error}"
        if event.status == "failed" and event.reason == Reason.TARGET_UNREACHABLE:
            self.found(LOGIN, "offline", detail)
        elif event.status == "failed":
            self.found(cause, "check_failed", detail, event.name)
        elif event.status in ("ok", "ignored") or event.reason in _NOT_NEEDED:
            self.passed(cause)
        else:
            self._hidden.add(cause)

    def add_drift(
        self,
        playbook: str,
        changes: dict[str, str],
        expected: Collection[str],
        halts: Sequence[HaltNotice] = (),
        failure: str = "",
    ) -> None:
        """Note the tasks that would change, by key and name. The ``expected`` ones always do.

        ``failure`` says why the playbook's last apply failed, if it did.
        """
        lead = f"{playbook}: the last apply failed ({failure});" if failure else playbook
        halt = next((each for each in halts if each.is_open), None)
        for key, name in changes.items():
            cause = task_cause(playbook, key)
            if key in expected:
                self.passed(cause)
                continue
            self.found(cause, "drift", f"{lead} would change: {name}", name)
            if halt:
                self._found_halt(playbook, cause, halt, name)

    def add_own_halt(self, playbook: str, halt: HaltNotice) -> None:
        """Note a halt that is open at this target, even if the target has been repaired."""
        self._found_halt(playbook, f"{playbook}#halt:", halt, "open halt")

    def _found_halt(self, playbook: str, cause: str, halt: HaltNotice, subject: str) -> None:
        if halt.kind != "held":  # a plain apply still heeds the entry of a machine that waits
            self._without_halt.setdefault(halt.applied.run_id, {})[cause] = self.examined.get(cause)
        self.found(cause, "drift", f"{playbook}: {describe_halt_with_fix(halt)}", subject)

    def close_halts(self, runs: Collection[str]) -> None:
        """Take back the halts at this target that another target's note shows as closed."""
        for run in [each for each in self._without_halt if each in runs]:
            for cause, finding in self._without_halt.pop(run).items():
                if finding is None:
                    self.examined.pop(cause, None)
                elif cause in self.examined:
                    self.examined[cause] = finding

    def hide_drift(self, playbook: str) -> None:
        """Take back a playbook's drift, which leaves its tasks hidden."""
        tasks = task_cause(playbook, "")
        kept = {
            cause: found
            for cause, found in self.examined.items()
            if not (found and found.kind == "drift" and cause.startswith(tasks))
        }
        self.is_waiting |= len(kept) < len(self.examined)
        self.examined = kept

    def add_health(self, playbook: str, specs: Sequence[TaskSpec], event: HealthChecked) -> None:
        """Note each health check and each item of its loop."""
        if event.verdict == "unknown" and not event.checks:
            self.gave_up(playbook, event.reason)
            return
        outcomes = {check.key: check for check in event.checks}
        self._with_health.add(playbook)
        causes = health_causes(playbook, specs)
        has_failure = event.verdict in ("unhealthy", "unknown") or event.closed_check
        for spec in specs:
            paths = causes[spec.key]
            cause = paths[0]
            if (check := outcomes.get(spec.key)) is not None:
                self._add_check(check, cause, paths)
            elif spec.depends_on and has_failure:  # it may have needed the one that failed
                self._hidden.add(cause)

    def _add_check(self, check: CheckOutcome, cause: str, paths: Sequence[str]) -> None:
        if check.is_closed:
            self.is_dark = True
            self._hidden.add(cause)
        elif check.verdict == "healthy" or check.items:
            for path in paths:
                self.passed(path)
        elif not check.ignored:
            detail = f"{check.name}: {check.message}"
            self.found(
                cause, check.verdict, detail, check.name, is_display_down=check.is_display_down
            )
            self._hidden.add(cause)  # its items, if it is a loop
        for item in check.items:
            if item.verdict == "healthy":
                for path in paths:
                    self.passed(f"{path}#{item.key}")
            elif not check.ignored:
                subject = f"{check.name}: item {item.name}"
                detail = f"{subject}: {item.message}"
                if check.key == SERVICES_CHECK.key:
                    subject, detail = item.name, f"{item.name} {item.message}"
                self.found(
                    f"{cause}#{item.key}",
                    item.verdict,
                    detail,
                    subject,
                    is_display_down=item.is_display_down,
                )


def task_cause(playbook: str, key: str) -> str:
    return f"{playbook}#task:{key}"


def health_causes(playbook: str, specs: Sequence[TaskSpec]) -> dict[str, tuple[str, str]]:
    """Return the two paths of each health check, by key. It fails under the first.

    The keys of checks that share a name follow their order, so those are known by their params. A
    check passes under both paths, in case it gains or loses a namesake.

    Any other check is identified by its name, and a loop item by its value.
    """
    namesakes = Counter(spec.name for spec in specs)
    causes: dict[str, tuple[str, str]] = {}
    for spec in specs:
        digest = hashlib.sha256(canonical_json([spec.name, spec.params])).hexdigest()[:12]
        by_key, by_params = f"{playbook}#{spec.key}", f"{playbook}#@{digest}"
        causes[spec.key] = (by_params, by_key) if namesakes[spec.name] > 1 else (by_key, by_params)
    return causes


def _one_line(text: str, limit: int) -> str:
    line = " ".join(text.encode(errors="replace").decode().split())
    return truncate(escape_controls(line), limit)
