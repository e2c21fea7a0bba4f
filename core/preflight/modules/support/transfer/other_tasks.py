"""What the playbook's other tasks put into the folder of a ``sync`` or ``archive``.

Commands do not count: sparing the path in ``creates`` would stop them from running again.
"""

from __future__ import annotations

from collections.abc import Sequence

from preflight.interfaces.effects import Touch, containers
from preflight.interfaces.module import TaskContext
from preflight.interfaces.resources import Resource, path_resource
from preflight.modules.support.transfer.excludes import SQLITE_JOURNALS
from preflight.modules.support.transfer.goal import Goal, Items
from preflight.modules.support.transfer.tree import Tree


def managed_by_others(goal: Goal, items: Items, dest: Tree, ctx: TaskContext) -> set[str]:
    """Return the entries that the source lacks, but that belong to another task."""
    extra = dest.entries.keys() - items.keys()
    if not extra or not (changes := _changes_in(goal, ctx)):
        return set()
    own = {_resource(goal, name) for name in ("", *items)}
    written = {
        path_resource(change.path + suffix)
        for change in changes
        for suffix in ("", *SQLITE_JOURNALS)
        if change.resource not in own
    }
    # In a folder that both tasks copy to, the other's files cannot be told from outdated ones.
    filled = {change.resource for change in changes if change.verb == "edits"} - own
    filled |= {change.resource for change in changes if change.verb == "replaces"}
    return {
        name
        for name in extra
        if (path := _resource(goal, name)) in written or filled.intersection(containers(path))
    }


def named_by_others(goal: Goal, names: Sequence[str], ctx: TaskContext) -> set[str]:
    """Return the files that another task changes, and whose mode it may therefore set."""
    named = {change.resource for change in _changes_in(goal, ctx)}
    return {name for name in names if _resource(goal, name) in named}


def shared_folder_warnings(goal: Goal, removals: Sequence[str], ctx: TaskContext) -> list[str]:
    """Warn about the first removal in a folder that another task also copies to."""
    if not removals:
        return []
    shared = {change.resource for change in _changes_in(goal, ctx) if change.verb == "edits"}
    for name in sorted(removals):
        if shared.intersection(containers(_resource(goal, name))):
            problem = f"delete removes {name!r} from {goal.path}, where another task copies files"
            return [f"{problem}: if it is one of them, add {'/' + name!r} to exclude"]
    return []


def _changes_in(goal: Goal, ctx: TaskContext) -> list[Touch]:
    root = path_resource(goal.path)
    return [
        change
        for effects in ctx.planned_effects()
        if effects.reach == "declared"
        for change in effects.changes
        if change.path and change.verb != "deletes"
        if root in containers(change.resource) or (change.resource, change.verb) == (root, "edits")
    ]


def _resource(goal: Goal, name: str) -> Resource:
    return path_resource(f"{goal.path}/{name}")
