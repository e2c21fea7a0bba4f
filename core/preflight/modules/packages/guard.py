"""The guard that judges the removals in the plan of every apt or dnf transaction."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import NamedTuple

from preflight.events import Change
from preflight.interfaces.module import TaskContext
from preflight.modules.packages.playbook import earlier_tasks, final_wishes
from preflight.warnings import NamedWarning, Warn

_LIST_AS_ABSENT = "list as absent what is meant to go"


class Removals(NamedTuple):
    """What the package manager knows about the packages that its plan removes."""

    manual: frozenset[str] = frozenset()  # were not installed as dependencies
    replaced: frozenset[str] = frozenset()  # a new package conflicts with them, or replaces them
    renamed: frozenset[str] = frozenset()  # their names will refer to that new package


def judge_removals(
    plan: Sequence[Change],
    removals: Removals,
    own: Mapping[str, bool],
    architecture: str,
    ctx: TaskContext,
    *,
    are_expected: bool,
) -> list[NamedWarning]:
    """Return the refusal of a plan that loses a needed package, or a warning of other removals.

    ``own`` says whether each of the task's packages is to be installed. There is no warning if
    removals ``are_expected``, as for ``autoremove``.
    """
    # A new kernel can push out an old one of the same name.
    staying = {change.path for change in plan if change.after}
    removed = sorted({change.path for change in plan if change.before} - staying)
    if not removed:
        return []
    wishes = {**final_wishes(architecture, ctx), **own}
    unlisted = [name for name in removed if name not in wishes]
    wanted = [name for name in removed if wishes.get(name) and name not in removals.renamed]
    dependents = [name for name in unlisted if name in removals.manual - removals.replaced]

    if wanted:
        others = f", and {', '.join(dependents)}" if dependents else ""
        text = (
            f"this also removes {', '.join(wanted)}, which the playbook installs{others}: "
            f"leave out this change, or {_LIST_AS_ABSENT}"
        )
    elif dependents or (unlisted and not are_expected):
        text = f"this also removes {', '.join(dependents or unlisted)}: {_LIST_AS_ABSENT}"
    else:
        return []
    # What an earlier task has yet to install may satisfy the dependency that this plan breaks.
    is_guess = ctx.dry_run and any(task.is_pending for task in earlier_tasks(ctx))
    is_refused = bool(wanted or dependents) and not is_guess
    return [NamedWarning(Warn.OTHER_PACKAGES_REMOVED, text, is_advisory=not is_refused)]
