"""What the operator should know about an update of an app's folder."""

from __future__ import annotations

import glob
import json
from collections.abc import Iterator, Sequence, Set

from preflight.system.listing import first_few
from preflight.transfers.goal import Goal, Items
from preflight.transfers.tree import Tree, parent_of, without_excluded
from preflight.warnings import NamedWarning, Warn

_MAX_NAMED = 10


def saving_warning(
    verb: str, names: Sequence[str], root: str, *, replaces: bool, can_keep: bool, is_first: bool
) -> NamedWarning:
    """``can_keep`` says whether the task has the param or input ``keep``.

    If the deploy ``is_first``, the files may as well be an older build that was copied by hand.
    """
    loss = ", in place of older copies" if replaces else ""
    if is_first:
        fix = "list under keep" if can_keep else "copy into the source"
        return Warn.APP_EDITS_SAVED.saying(
            f"this is the folder's first deploy, and files that differ from the build {verb} to "
            f"{root}{loss}: {_some(names)}; that is right for an older version of the app, but "
            f"first {fix} any that hold the machine's own settings or data"
        )
    fix = "copy into the source those that should stay"
    if can_keep:
        patterns = [f"/{glob.escape(name)}" for name in names[:_MAX_NAMED]]
        fix = f"to leave them in place, add keep: {json.dumps(patterns, ensure_ascii=False)}"
    return Warn.APP_EDITS_SAVED.saying(
        f"files that were written on the target {verb} to {root}{loss}: {_some(names)}; {fix}"
    )


def first_deploy_warnings(
    goal: Goal, dest: Tree, items: Items, owner: str | None, of_others: Set[str]
) -> Iterator[NamedWarning]:
    """Yield the warnings about the files that a folder has before its first deploy.

    ``of_others`` are the entries that the playbook's other tasks manage.
    """
    if unknown := _unknown_in_copy(goal, dest, items, of_others):
        yield Warn.APP_UNKNOWN_FILES.saying(
            f"{goal.path} has files that are not in the build, and they stay: {_some(unknown)}; "
            "that is right for content, settings and saves, but not for parts of an older build"
        )
        foreign = [name for name in unknown if dest.entries[name.rstrip("/")].uid != owner]
        if owner and foreign:
            yield Warn.APP_CANNOT_WRITE.saying(
                f"some of the other files in {goal.path} do not belong to the app's account: "
                f"{_some(foreign)}; use chown -R on those that the app must write"
            )


def _unknown_in_copy(goal: Goal, dest: Tree, items: Items, of_others: Set[str]) -> list[str]:
    """A folder with none of the build's files is no copy of it: other tasks have come first."""
    entries = without_excluded(dest.entries, goal.spared)
    if not any(entry.kind == "file" and name in items for name, entry in entries.items()):
        return []
    folders = {"", *(name for name, item in items.items() if item.entry.kind == "directory")}
    return [
        f"{name}/" if entry.kind == "directory" else name
        for name, entry in entries.items()
        if name not in items and name not in of_others and parent_of(name) in folders
    ]


def _some(names: Sequence[str]) -> str:
    return first_few([repr(f"/{name}") for name in names], _MAX_NAMED)
