"""``FOLDER.saved``, where a swap puts what was written on the target and cannot stay.

Each such swap adds a numbered folder. The bound is for each file, so that one which an app rewrites
daily cannot push out another. A file's first copy stays, since it may hold years of an exhibit's
data. The folders of release 0.5.0 have other names, and stay too.
"""

from __future__ import annotations

import re
import time
from collections import defaultdict
from collections.abc import Sequence
from typing import NamedTuple

from preflight.interfaces.module import TaskContext
from preflight.modules.apps.records import read_settings
from preflight.modules.transfers.goal import Goal
from preflight.modules.transfers.names import fold_name
from preflight.modules.transfers.staging import folders_of
from preflight.modules.transfers.tree import Tree, parent_of

_LATEST_COPIES = 3
_COPY = re.compile(r"(\d+)_\d{4}-\d\d-\d\d(?:/(.*))?", re.DOTALL)


class Saving(NamedTuple):
    """One swap's files go to ``folder``, after which the ``outdated`` names in ``root`` can go."""

    root: str
    folder: str
    outdated: list[str]
    is_possible: bool  # the account can write there, and the disk has room for a copy


async def plan_saving(goal: Goal, dest: Tree, names: Sequence[str], ctx: TaskContext) -> Saving:
    """Choose the place for some files of ``dest``. It is never inside the app's folder."""
    outer, inner = dest.root.rstrip("/\\"), ""
    if (
        goal.app
        and not goal.build
        and (folder := (await read_settings(goal.app, dest, ctx)).folder)
    ):
        path = outer.replace("\\", "/") if dest.naming == "windows" else outer
        if fold_name(path, dest).startswith(fold_name(f"{folder}/", dest)):
            outer, inner = outer[: len(folder)], path[len(folder) :]
    root = f"{outer}.saved"
    saved = await folders_of(ctx).scan(root)
    matches = [match for name in saved.entries if (match := _COPY.fullmatch(name))]
    matches.sort(key=lambda match: int(match[1]))
    copies: defaultdict[str, list[str]] = defaultdict(list)
    for match in matches:
        if saved.entries[match[0]].kind != "directory":
            copies[f"/{match[2]}"].append(match[0])
    # The copy that is about to be made is one of the latest.
    outdated = {old for name in names for old in copies[f"{inner}/{name}"][1 : 1 - _LATEST_COPIES]}
    number = int(matches[-1][1]) + 1 if matches else 1
    folder = f"{root}/{number:03}_{time.strftime('%Y-%m-%d')}{inner}"
    size = sum(dest.entries[name].size for name in names)
    has_room = saved.free_bytes is None or size <= saved.free_bytes
    return Saving(root, folder, _with_emptied_folders(outdated, saved), saved.writable and has_room)


def _with_emptied_folders(files: set[str], tree: Tree) -> list[str]:
    removed, emptied, occupied = list[str](), set[str](), set[str]()
    for name in sorted(tree.entries, reverse=True):  # children first
        if name in files or (name in emptied and name not in occupied):
            removed.append(name)
            emptied.add(parent_of(name))
        else:
            occupied.add(parent_of(name))
    return removed
