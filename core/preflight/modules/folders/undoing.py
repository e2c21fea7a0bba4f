"""Decide what ``sync`` and ``file`` do about a change that would undo another checkout's work.

Earlier releases made such a change, so by default it is made, after a warning. If the project has
made that warning an error, the change must not happen. The rest of the task is still wanted, as
when a colleague with an old film edits the playlist. So the files are left alone:

- If the target only keeps more than the source has, that is normal in a clone without the films.
  It gets the same warning.
- If a file of the source is held back, the operator may have wanted it there. So the run goes on,
  but fails at its end.
"""

from __future__ import annotations

from collections.abc import Collection
from typing import NamedTuple

from preflight.advice import Advice
from preflight.interfaces.module import TaskContext
from preflight.modules.transfers.goal import Goal
from preflight.system.listing import first_few
from preflight.warnings import NamedWarning, Warn

_NAMED_FILES = 3
_KEEP_YOURS = "back up yours and"  # theirs may be a rollback, and yours the last copy


class Undoing(NamedTuple):
    """A change of the files ``names``, with the operator's text for making or leaving it."""

    warning: Warn
    names: Collection[str]
    if_made: str
    if_left: str
    advice: str
    left_warning: Warn = Warn.OLDER_VERSION

    def settle(self, ctx: TaskContext) -> frozenset[str]:
        """Warn, and return the files that have to be left alone."""
        if not self.names:
            return frozenset()
        advice = f"{self.advice} on purpose, {Advice.IGNORE_WARNING.format(warning=self.warning)}"
        if is_forbidden(self.warning, ctx):
            advice += ", which holds for all tasks"
            ctx.warn(self.left_warning.saying(f"{self.if_left}: {advice}"), stops=False)
            return frozenset(self.names)
        ctx.warn(self.warning.saying(f"{self.if_made}: {advice}"))
        return frozenset()


def is_forbidden(warning: Warn, ctx: TaskContext) -> bool:
    return ctx.warning_gate.policy.is_error(warning) and warning not in ctx.ignored_warnings


def goes_back_on_purpose(ctx: TaskContext) -> bool:
    """What such a run uploads is dated now, so that it stands against all earlier versions."""
    return Warn.OLDER_VERSION in ctx.warning_gate.policy.ignored_by_run


def of_replacement(goal: Goal, names: Collection[str]) -> Undoing:
    """Removing the copy is no fix here: it would delete the film where it is not yet replaced."""
    what = f"a version of {named(names)} that another checkout has replaced in {goal.path}"
    fix = f"if that was meant, {_KEEP_YOURS} get theirs into {goal.origin}, as with preflight fetch"
    return _of_older_version(names, what, fix)


def of_removal(goal: Goal, names: Collection[str]) -> Undoing:
    what = f"{named(names)}, which another checkout has removed from {goal.path}"
    return _of_older_version(names, what, f"if that was meant, move your copy out of {goal.origin}")


def of_single_file(src: str, dest: str, *, is_removed: bool) -> Undoing:
    """Return the replacement or removal that a ``file`` task would undo."""
    if is_removed:
        what, fix = f"{dest}, which another checkout has removed", "remove this task"
    else:
        what = f"a version of {dest} that another checkout has replaced"
        fix = f"{_KEEP_YOURS} replace {src} with theirs, as with preflight fetch"
    return _of_older_version([dest], what, f"if that was meant, {fix}", module="file")


def _of_older_version(names: Collection[str], what: str, fix: str, module: str = "sync") -> Undoing:
    made, left = f"{module} brings back {what}", f"{module} does not bring back {what}"
    return Undoing(Warn.OLDER_VERSION, names, made, left, f"{fix}; to go back")


def of_update(goal: Goal, names: Collection[str]) -> Undoing:
    """Return the undoing of a whole folder's update, with all of its differences."""
    what = (
        f"another checkout's update of {goal.path}, because {goal.origin} has not changed since "
        "you last applied it"
    )
    advice = "build it again, or get the new files; to go back"
    return Undoing(Warn.OLDER_VERSION, names, f"sync undoes {what}", f"sync keeps {what}", advice)


def of_upload(goal: Goal, names: Collection[str]) -> Undoing:
    """Return the deletion of others' files in a whole folder, which may be a build or films."""
    warning = Warn.OTHERS_FILES_DELETED
    others = f"{goal.path}, which only another checkout has applied"
    return Undoing(
        warning,
        names,
        f"delete removes {named(names)} from {others}",
        f"delete leaves {named(names)} in {others}",
        f"if {goal.origin} is the output of a build, add ignore_warnings: [{warning}] to the task. "
        "If it holds films or the like, copy the missing files into it; to remove them",
        Warn.IGNORED_FILES_KEPT,
    )


def not_noted_warning(folder: str) -> NamedWarning:
    problem = f"cannot note on the target which files were applied to {folder}"
    risk = "another checkout could delete or replace them"
    fix = "check the free space in the home of the account that logs in"
    return Warn.STATE_NOT_KEPT.saying(f"{problem}, so {risk}: {fix}")


def named(names: Collection[str]) -> str:
    return first_few(sorted(names), _NAMED_FILES)
