"""Find out what the playbook's other tasks put into the folder of a ``sync`` or ``archive``.

Without this, two tasks would undo each other in every apply: ``delete`` would remove a file that a
``file`` task writes, or ``sync`` would restore a default that a later task overwrites.
``modules/folders/comparison.py`` therefore leaves such files alone, or warns.

The facts come from the *effects* that each task declares (``interfaces/effects.py``). A task
"writes" a single path, "edits" a folder that it copies into, and "replaces" a folder that it
mirrors. Commands do not count: sparing the path in ``creates`` would stop them from running again.
"""

from __future__ import annotations

import stat
from collections.abc import Sequence
from itertools import takewhile
from typing import cast

from msgspec.structs import replace

from preflight.advice import ParamAdvice
from preflight.errors import PreflightError
from preflight.interfaces.effects import CONTENT, EDITED, Effects, Touch, containers
from preflight.interfaces.module import TaskContext
from preflight.interfaces.resources import Resource, path_resource
from preflight.module_support.paths.permissions import Permissions
from preflight.parsing.modes import fixed_bits
from preflight.system.listing import first_few
from preflight.transfers.excludes import SQLITE_JOURNALS
from preflight.transfers.goal import Goal, Items
from preflight.transfers.tree import Tree
from preflight.warnings import NamedWarning, Warn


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
    mirrors = (change.path.rstrip("/\\") for change in changes if change.verb == "replaces")
    filled |= {path_resource(path + end) for path in mirrors for end in ("", ".saved")}
    return {
        name
        for name in extra
        if (path := _resource(goal, name)) in written or filled.intersection(containers(path))
    }


def named_by_others(goal: Goal, names: Sequence[str], ctx: TaskContext) -> set[str]:
    """Return the files that another task changes, and whose mode it may therefore set."""
    named = {change.resource for change in _changes_in(goal, ctx)}
    return {name for name in names if _resource(goal, name) in named}


def is_named_by_others(path: str, ctx: TaskContext) -> bool:
    """Like :func:`named_by_others`, for a task that names the file itself."""
    others = (effects for effects in ctx.run.planned_effects() if not _is_own(effects, ctx))
    return path_resource(path) in {change.resource for each in others for change in each.changes}


def published_by_others(goal: Goal, names: Sequence[str], ctx: TaskContext) -> set[str]:
    """Return the files to which another task gives a mode that lets every account read them."""
    if not names:
        return set()
    published = {
        change.resource
        for effects in ctx.run.planned_effects()
        for claim in effects.claims or ()
        if claim.aspect == repr("mode") and fixed_bits(claim.value).granted & stat.S_IROTH
        if _is_enabled(effects, if_unknown=False)
        for change in effects.changes
    }
    return {name for name in names if _resource(goal, name) in published}


def set_by_others(
    goal: Goal, items: Items, dest: Tree, permissions: Permissions, ctx: TaskContext
) -> dict[str, Permissions]:
    """Return the differing files whose content is left to another task.

    That is a later task which is certain to set all of it. A build's files are only defaults, so
    they also yield to an earlier task. Each file comes with those of this task's ``permissions``
    that the other one does not override.
    """
    names: dict[Resource, str] = {}  # of the files that this task would overwrite
    for name, (entry, *_) in items.items():
        old = dest.entries.get(name)
        if old and old.kind == entry.kind == "file" and old.sha256 != entry.sha256:
            names[_resource(goal, name)] = name
    found: dict[str, Permissions] = {}
    if not names or ctx.transfers.has_old_review:
        return found

    def leave_to(effects: Effects) -> None:
        # A claim on a param has that param's name, in quotes, as its aspect.
        aspects = {claim.aspect for claim in effects.claims or ()}
        unset = {key: None for key in ("mode", "owner", "group") if repr(key) in aspects}
        if "mode" in unset:
            unset["relative_mode"] = None
        for change in effects.changes:
            if change.verb == "writes" and change.resource in names:
                found[names[change.resource]] = replace(permissions, **unset)

    planned = ctx.run.planned_effects()
    earlier = list(takewhile(lambda each: not _is_own(each, ctx), planned))
    if goal.build:
        for effects in filter(_may_change_content, earlier):
            leave_to(effects)
    for effects in planned[len(earlier) :]:
        for read in effects.reads:  # it needs the source's version
            names.pop(read.resource, None)
        if _is_certain(effects):
            leave_to(effects)
    return found


def overwrite_warnings(goal: Goal, replaced: set[str], ctx: TaskContext) -> list[NamedWarning]:
    """Warn about the replaced files whose content another task changes too."""
    if not replaced:
        return []
    written = {
        change.resource
        for effects in ctx.run.planned_effects()
        if _may_change_content(effects)
        for change in effects.changes
    }
    names = [repr(f"/{name}") for name in sorted(replaced) if _resource(goal, name) in written]
    if not names:
        return []
    problem = f"this task overwrites what another task writes in {goal.path}"
    fix = f"add {first_few(names)} {ParamAdvice.SPARE}"
    return [Warn.CONFLICTING_TASKS.saying(f"{problem}: {fix}")]


def _is_own(effects: Effects, ctx: TaskContext) -> bool:
    return effects.task is not None and effects.task.spec.key == ctx.task


def _sets_content(effects: Effects) -> bool:
    """Return whether a task gives the whole content of a file."""
    return any(
        value not in (None, "")  # a template's ways to leave a param out
        for claim in effects.claims or ()
        if claim.aspect == CONTENT and claim.subject[0] == "path" and claim.value != EDITED
        for _, value in cast("list[tuple[str, object]]", claim.value)
    )


def _may_change_content(effects: Effects) -> bool:
    return (effects.shares_file or _sets_content(effects)) and _is_enabled(effects, if_unknown=True)


def _is_certain(effects: Effects) -> bool:
    """Return whether each whole apply sets the content."""
    task = effects.task.spec if effects.task else None
    if task is None or not effects.owns_file or task.on_change or task.tolerates_failure:
        return False
    return _sets_content(effects) and _is_enabled(effects, if_unknown=False)


def _is_enabled(effects: Effects, *, if_unknown: bool) -> bool:
    try:
        return effects.task is None or effects.task.is_enabled(effects.task.spec)
    except PreflightError:
        return if_unknown


def shared_folder_warnings(
    goal: Goal, removals: Sequence[str], ctx: TaskContext
) -> list[NamedWarning]:
    """Warn about the first removal in a folder that another task also copies to."""
    if not removals:
        return []
    changes = _changes_in(goal, ctx, only_enabled=True)
    shared = {change.resource for change in changes if change.verb == "edits"}
    for name in sorted(removals):
        if shared.intersection(containers(_resource(goal, name))):
            problem = f"delete removes {name!r} from {goal.path}, where another task copies files"
            place = "exclude" if ctx.builtin_inputs is None else "the source"
            return [
                Warn.CONFLICTING_TASKS.saying(
                    f"{problem}: if it is one of them, add {'/' + name!r} to {place}"
                )
            ]
    return []


def _changes_in(goal: Goal, ctx: TaskContext, *, only_enabled: bool = False) -> list[Touch]:
    """Return what the playbook's tasks create or edit in the goal's folder."""
    root = path_resource(goal.path)
    found: list[Touch] = []
    for effects in ctx.run.planned_effects():
        if effects.reach != "declared":
            continue
        for change in effects.changes:
            if not change.path or change.verb == "deletes":
                continue
            is_inside = root in containers(change.resource)
            copies_to_root = change.resource == root and change.verb == "edits"
            if not (is_inside or copies_to_root):
                continue
            if not only_enabled or _is_enabled(effects, if_unknown=True):
                found.append(change)
    return found


def _resource(goal: Goal, name: str) -> Resource:
    return path_resource(f"{goal.path}/{name}")
