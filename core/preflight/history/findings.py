"""What the status finds for a target and today's playbooks: what is pending or uncertain."""

from __future__ import annotations

from enum import StrEnum

import msgspec


class Cause(StrEnum):
    """Why a target is not known to be up to date, the most important cause first."""

    INVALID = "invalid"  # the playbook or its state cannot be loaded
    NEWER_COMMIT = "newer_commit"  # than this checkout, so its playbooks are no measure
    DIED = "died"
    MISSED = "missed"  # an apply did not reach the target
    NO_LOGIN = "no_login"
    REFUSED = "refused"  # the whole run; a task that a review refused is pending instead
    FAILED = "failed"
    CANCELLED = "cancelled"
    RUNNING = "running"
    APPLIED_ELSEWHERE = "applied_elsewhere"  # this very commit, so no edit is to blame
    EDITED = "edited"
    SOURCES = "sources"
    VARIABLES = "variables"
    ADDRESS = "address"
    OVERWRITTEN = "overwritten"  # another task has since changed the same object
    UNVERIFIED = "unverified"  # only a check can tell
    UNCHECKED = "unchecked"
    RESTART = "restart"


EDITS = (Cause.EDITED, Cause.SOURCES, Cause.VARIABLES)


class Uncertainty(msgspec.Struct, frozen=True, omit_defaults=True):
    """Why some tasks of one playbook are not known to be up to date. ``tasks`` has names by key.

    ``at`` and ``run_id`` identify the run that the cause refers to, if any. A failure
    ``is_tolerated`` if it did not fail the run: it was ignored, or a check could not decide.
    It ``waits`` if earlier changes may resolve it.
    ``action`` names the built-in action that the first task is a step of, and ``actions`` that of
    each step among ``tasks``.
    """

    cause: Cause
    playbook: str = ""
    tasks: dict[str, str] = {}
    at: str = ""
    run_id: str = ""
    detail: str = ""
    is_tolerated: bool = False
    action: str = ""
    waits: bool = False
    actions: dict[str, str] = {}

    @property
    def user_tasks(self) -> list[str]:
        """The names of the tasks, with each built-in action in place of its steps."""
        return [*dict.fromkeys((self.tasks | self.actions).values())]

    @property
    def is_failure(self) -> bool:
        return self.cause in (Cause.FAILED, Cause.DIED) and not self.is_tolerated


class PendingTask(msgspec.Struct, frozen=True, omit_defaults=True):
    """A task that an apply would run. ``run_id`` found that, and knew the task as ``run_key``.

    A step of a built-in action has the name of that ``action``.
    """

    playbook: str
    key: str
    name: str
    at: str = ""
    run_id: str = ""
    run_key: str = ""
    action: str = ""


class Assessment(msgspec.Struct, frozen=True, omit_defaults=True):
    """A target compared with the playbooks that are meant for it.

    ``playbooks`` maps their paths to the time of their oldest evidence, which is empty if there is
    none. A task that several playbooks share is listed once. ``new_health_checks`` names, by
    playbook, a check that was added after the last verdict. ``was_left_out`` means that a
    playbook's latest run was cancelled or halted before it started on the target.
    ``superseded_health`` lists the playbooks whose checks have all passed elsewhere since.
    ``awaited`` lists those whose rollout had a change for the target, but stopped before its wave;
    which tasks differ is not known. ``ignored`` has the failures that ``ignore_errors`` let pass.
    ``in_rollout`` has, for each rollout in progress, whether its change has reached the target.
    ``folder`` is the project's, with which the paths in errors begin.
    """

    playbooks: dict[str, str] = {}
    pending: list[PendingTask] = []
    uncertainties: list[Uncertainty] = []
    new_health_checks: dict[str, str] = {}
    was_left_out: bool = False
    superseded_health: list[str] = []
    awaited: list[str] = []
    in_rollout: dict[str, bool] = {}
    ignored: list[Uncertainty] = []
    folder: str = ""

    @property
    def has_nothing_pending(self) -> bool:
        """Whether it has a playbook, and nothing is pending or uncertain. Health does not count."""
        return bool(self.playbooks) and not (self.pending or self.uncertainties or self.awaited)
