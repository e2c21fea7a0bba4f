"""Ignore dry-run failures that an earlier, unapplied change might resolve."""

from __future__ import annotations

from collections.abc import Collection, Iterable

from preflight.errors import PreflightError, Reason
from preflight.events import Change, Status
from preflight.interfaces.effects import CHANGES_ANYTHING, Touch, reaches
from preflight.interfaces.resources import path_resource
from preflight.project.playbook.model import TaskSpec

_IGNORABLE = (Reason.MODULE_ERROR, Reason.TARGET_ERROR, Reason.MISSING_PREREQUISITE)


class WaitingError(PreflightError):
    """A check has failed with ``cause``, which earlier changes may resolve."""

    def __init__(self, cause: PreflightError) -> None:
        prefix = "cannot be checked until earlier changes are applied: "
        super().__init__(cause.reason, prefix + cause.message)
        self.parts = cause.parts and cause.parts.after(prefix)
        self.cause = cause


def touches_of(changes: Iterable[Change]) -> set[Touch]:
    """Return what a diff would change. An empty one, like a command's, may change anything."""
    return {_touch_of(change) for change in changes} or {CHANGES_ANYTHING}


def _touch_of(change: Change) -> Touch:
    if not change.path:
        return CHANGES_ANYTHING
    # A change of a folder's mode or owner leaves its content alone.
    verb = "writes" if change.attribute else "edits"
    return Touch(verb, path_resource(change.subject), change.path)


def classify_failure(
    exc: PreflightError,
    spec: TaskSpec,
    *,
    unapplied: Collection[Touch],
    awaits_results: bool = False,
) -> tuple[Status, PreflightError]:
    """Return a failure's status and error, given what earlier tasks would change.

    Any earlier change may supply a missing prerequisite, as a package supplies its service. An
    obstacle can only be cleared by a change that reaches it. A template may lack a field of a
    result, such as the size of a file, if the task ``awaits_results``.

    A failed check is therefore shown as ``waits`` only if an earlier task would change something.
    An example of an obstacle is a folder where a file should be. The task then fails, as it would
    in an apply, unless an earlier task changes that path or runs a command. An empty ``src`` with
    ``delete`` never waits on a remote target, because that target's tasks cannot fill a folder on
    the controller.
    """
    if exc.reason is Reason.UNKNOWN_VALUE:
        return "ignored", exc
    if exc.reason in (Reason.NOT_AS_REVIEWED, Reason.HALTED, Reason.WARNING_AS_ERROR):
        return "failed", exc
    paths = (exc.obstacle,) if exc.obstacle else exc.depends_on
    is_about_result = exc.reason is Reason.UNHEALTHY or (
        exc.reason is Reason.ASSERTION_FAILED and spec.reads
    )
    may_be_resolved = (exc.reason in _IGNORABLE or is_about_result) and any(
        paths is None or any(reaches(change, path_resource(path)) for path in paths)
        for change in unapplied
    )
    if may_be_resolved or (awaits_results and exc.reason is Reason.TEMPLATE_ERROR):
        return "ignored", WaitingError(exc)
    return ("ignored" if spec.tolerates_failure else "failed"), exc
