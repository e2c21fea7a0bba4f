"""Refuse a change that an overlay or a write filter would undo at the next boot."""

from __future__ import annotations

from collections.abc import Sequence

from preflight.interfaces.effects import CHANGES_ANYTHING, Effects
from preflight.interfaces.module import TaskContext
from preflight.interfaces.resources import path_resource
from preflight.interfaces.target import MayDiscardChanges
from preflight.warnings import Warn


def written_paths(effects: Effects) -> list[str]:
    """Return where an item's change is stored. A command has no such path, so it always runs."""
    if effects.reach == "action":
        return []
    if effects.reach == "declared" and (
        named := [each.path for each in effects.changes if each.path]
    ):
        return named
    # An account, a package or a cron job is stored next to the files that configure it.
    unnamed = (touch.resource for touch in effects.reads if not touch.path)
    root = path_resource("/")
    return ["/" + "/".join(resource[1:]) for resource in unnamed if resource[:1] == root][:1]


async def warn_of_lost_change(paths: Sequence[str], ctx: TaskContext) -> None:
    """Warn if the target would discard a change to one of the ``paths``."""
    # An earlier command, which a dry run has not run, may turn the protection off.
    if not paths or CHANGES_ANYTHING in ctx.unapplied:
        return
    name = Warn.CHANGES_NOT_KEPT
    if not ctx.run.warning_gate.policy.is_error(name):  # the login has already warned
        return
    target = ctx.target
    if isinstance(target, MayDiscardChanges) and (lost := await target.discarded_paths(paths)):
        problem = f"the next boot would undo the change to {lost[0]}"
        fix = "turn off the overlay file system or the write filter, and restart first"
        ctx.warn(name.saying(f"{problem}: {fix}"))
