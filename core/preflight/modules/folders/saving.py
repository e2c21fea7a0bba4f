"""``FOLDER.saved``, where an update puts the files that it replaces or deletes.

An update adds at most two folders there, and each kind has its own bound:

- A *numbered* folder takes what was written on the target, such as an app's edited settings. The
  bound is for each file, so that one which an app rewrites daily cannot push out another. A file's
  first copy stays, since it may hold years of an exhibit's data.
- A *dated* folder takes the files that may be a colleague's, and with ``backup`` all others. It
  goes after 30 days, by the controller's clock, because a player's may have been reset.

Anything else stays, including the folders of release 0.5.0.
"""

from __future__ import annotations

import re
import time
from collections import defaultdict
from collections.abc import Collection, Sequence
from typing import NamedTuple

from preflight.errors import ModuleError
from preflight.events import Change
from preflight.interfaces.module import TaskContext
from preflight.modules.apps.records import read_settings
from preflight.text import format_bytes
from preflight.transfers.goal import Goal
from preflight.transfers.names import fold_name
from preflight.transfers.plan import SyncPlan, files_at_risk
from preflight.transfers.room import is_short, with_room
from preflight.transfers.staging import disk_bytes, expect_space, folders_of
from preflight.transfers.tree import Tree, parent_of

_LATEST_COPIES = 3
_COPY = re.compile(r"(\d+)_\d{4}-\d\d-\d\d(?:/(.*))?", re.DOTALL)
_BACKUP_DAYS = 30
_BACKUP = re.compile(r"\d{4}-\d\d-\d\dT\d{6}Z")
_DISK_ROOT = re.compile(r"|[A-Za-z]:|\\\\[^\\]+\\[^\\]+")
_STATE_FOLDER = 'printf %s "${XDG_STATE_HOME:-$HOME/.local/state}"'


class BackupCleanup(NamedTuple):
    """What an update does in ``root`` besides saving. It removes two lists of names afterwards."""

    root: str = ""
    older_copies: Sequence[str] = ()  # in numbered folders
    expired: Sequence[str] = ()  # dated folders, with their content
    advice_to_empty: str = ""
    needs_room: bool = False  # so the expired folders go first
    freed_bytes: int = 0  # by them, on the disk of the updated folder

    @property
    def changes(self) -> list[Change]:
        """The removal of old backups, in words that are the same on all machines."""
        backups = f"backups over {_BACKUP_DAYS} days old"
        return [Change.of(self.root, backups, before="")] if self.expired else []


async def plan_savings(
    goal: Goal, dest: Tree, plan: SyncPlan, edits: Collection[str], ctx: TaskContext
) -> BackupCleanup:
    """Make ``plan`` save an app's ``edits`` and what the goal asks for. Raises if it cannot."""
    at_risk = set(files_at_risk(dest, plan.steps)) - set(plan.steps.renames.values())
    written = sorted(edits)
    others = sorted((at_risk if goal.backup else at_risk & goal.set_aside).difference(written))
    plan.steps.saves = {}
    replaced = sorted((at_risk & goal.replaced).difference(written, others))
    if replaced and not await _can_spare_room([*others, *replaced], goal, dest, plan, ctx):
        replaced = []
    plan.optional_saves = replaced
    others = sorted([*others, *replaced])
    has_dated_folders = goal.backup or goal.delete or bool(goal.replaced)
    if not (written or others or (has_dated_folders and is_short(dest, plan))):
        return BackupCleanup()
    saved = await SavedFolder.of(goal, dest, ctx)
    plan.steps.saves = dict.fromkeys(written, saved.next_numbered())
    expired = saved.expired() if has_dated_folders else []
    entries = (saved.listing.entries[name] for name in expired)
    expired_bytes = disk_bytes(entry.size for entry in entries if entry.kind == "file")
    freed_bytes = expired_bytes if saved.listing.device == dest.device else 0
    needs_room = freed_bytes > 0 and is_short(dest, plan)
    if others:
        needed = saved.needed_bytes(others, plan.needed_bytes)
        saved.expect_place(needed, expired_bytes)
        needs_room |= needed > (saved.listing.free_bytes or 0)
        plan.steps.saves |= dict.fromkeys(others, saved.next_dated())
    if not ctx.transfers.has_old_review:  # which has bound the diff without this
        plan.saved_to = saved.root
    if not (plan.steps.saves or needs_room):
        expired = []
    older = saved.older_copies(written)
    return BackupCleanup(saved.root, older, expired, saved.advice_to_empty, needs_room, freed_bytes)


async def can_save(names: Collection[str], goal: Goal, dest: Tree, ctx: TaskContext) -> bool:
    """Return whether the account has a place for these files, with room for a copy."""
    listing = (await SavedFolder.of(goal, dest, ctx)).listing
    size, free = sum(dest.entries[name].size for name in names), listing.free_bytes
    return listing.writable and (free is None or size <= free)


async def _can_spare_room(
    names: Collection[str], goal: Goal, dest: Tree, plan: SyncPlan, ctx: TaskContext
) -> bool:
    """Like :func:`can_save`, but the copies must also leave room for the upload."""
    if _DISK_ROOT.fullmatch(dest.root.rstrip("/\\")):
        return False
    try:
        listing = (await SavedFolder.of(goal, dest, ctx)).listing
    except ModuleError:
        return False
    needed = plan.needed_bytes + disk_bytes(dest.entries[name].size for name in names)
    return listing.writable and (listing.free_bytes is None or needed <= listing.free_bytes)


class SavedFolder(NamedTuple):
    """The ``listing`` of ``root``, in whose folders the files of ``dest`` go to ``inner``."""

    root: str
    inner: str
    listing: Tree
    dest: Tree

    @classmethod
    async def of(cls, goal: Goal, dest: Tree, ctx: TaskContext) -> SavedFolder:
        """Find and list the place for the files of ``dest``. It is never inside an app's folder."""
        outer, inner = dest.root.rstrip("/\\"), ""
        if (
            goal.app
            and not goal.build
            and (folder := (await read_settings(goal.app, dest, ctx)).folder)
        ):
            path = outer.replace("\\", "/") if dest.naming == "windows" else outer
            if fold_name(path, dest).startswith(fold_name(f"{folder}/", dest)):
                outer, inner = outer[: len(folder)], path[len(folder) :]
        if goal.backup and _DISK_ROOT.fullmatch(outer):
            raise ModuleError(
                f"backup cannot save files next to {dest.root}: use a folder inside it"
            )
        root = f"{outer}.saved"
        listing = await folders_of(ctx).scan(root)
        if not (listing.writable or goal.backup or goal.app):  # as for the owner of /var/www/html
            state = (await ctx.exec(_STATE_FOLDER, short=True)).text
            listing = await folders_of(ctx).scan(f"{state}/preflight-tui/saved{root}")
            root = listing.root
        return cls(root, inner, listing, dest)

    def expect_place(self, needed_bytes: int, expired_bytes: int) -> None:
        """Raise unless so much can be saved here, once the expired folders have gone."""
        listing = with_room(self.listing, expired_bytes)
        if not listing.writable:
            fix = "set become, or create that folder for this account"
            raise ModuleError(f"backup cannot write to {self.root}: {fix}", obstacle=self.root)
        expect_space(self.root, needed_bytes, listing.free_bytes, self.advice_to_empty)

    def needed_bytes(self, names: Collection[str], upload_bytes: int) -> int:
        """Return the room that saving these files takes here, after an upload of that size."""
        listing, dest = self.listing, self.dest
        # On the same disk a file only gets another name, which takes no room. FAT needs a copy.
        entries = (dest.entries[name] for name in names)
        copied = (each for each in entries if dest.naming == "fat" or each.device != listing.device)
        if needed := disk_bytes(entry.size for entry in copied):
            needed += upload_bytes if dest.device == listing.device else 0
        return needed

    @property
    def advice_to_empty(self) -> str:
        size = sum(entry.size for entry in self.listing.entries.values() if entry.kind == "file")
        return f"empty {self.root}, which holds {format_bytes(size)}" if size else ""

    def next_numbered(self) -> str:
        number = max((int(match[1]) for match in self._numbered()), default=0) + 1
        return f"{self.root}/{number:03}_{time.strftime('%Y-%m-%d')}{self.inner}"

    def older_copies(self, names: Collection[str]) -> list[str]:
        """Return what the numbered folders lose once they have another copy of these files."""
        copies: defaultdict[str, list[str]] = defaultdict(list)
        for match in sorted(self._numbered(), key=lambda match: int(match[1])):
            if self.listing.entries[match[0]].kind != "directory":
                copies[f"/{match[2]}"].append(match[0])
        # The copy that is about to be made is one of the latest.
        outdated = (copies[f"{self.inner}/{name}"][1 : 1 - _LATEST_COPIES] for name in names)
        return _with_emptied_folders({old for each in outdated for old in each}, self.listing)

    def _numbered(self) -> list[re.Match[str]]:
        return [match for name in self.listing.entries if (match := _COPY.fullmatch(name))]

    def next_dated(self) -> str:
        moment = time.time()
        while _dated_name(moment) in self.listing.entries:
            moment += 1
        return f"{self.root}/{_dated_name(moment)}{self.inner}"

    def expired(self) -> list[str]:
        """Return the dated folders that are too old, with their content."""
        entries, limit = self.listing.entries, _dated_name(time.time() - _BACKUP_DAYS * 86400)
        dated = filter(_BACKUP.fullmatch, entries)
        old = {name for name in dated if name < limit and entries[name].kind == "directory"}
        return [name for name in entries if name.partition("/")[0] in old]


def _dated_name(moment: float) -> str:
    return time.strftime("%Y-%m-%dT%H%M%SZ", time.gmtime(moment))


def _with_emptied_folders(files: set[str], tree: Tree) -> list[str]:
    removed, emptied, occupied = list[str](), set[str](), set[str]()
    for name in sorted(tree.entries, reverse=True):  # children first
        if name in files or (name in emptied and name not in occupied):
            removed.append(name)
            emptied.add(parent_of(name))
        else:
            occupied.add(parent_of(name))
    return removed
