"""Work out the steps that make a folder on the target match its source, and their diff.

``compare`` in ``modules/folders/comparison.py`` builds a :class:`SyncPlan`: it calls ``add`` for
each entry of the source, parents first, and then ``finish`` to plan the removals. Nothing here
reads or changes the target. Names are relative to the folder, which is itself called ``""``.

Terms:

- A *conflict* is an entry of another kind than the source's, such as a file in place of a folder.
- A *leftover* is the temporary file of an interrupted move.
- *Obstacles* are removed before the new files are moved into place. They are the conflicts with
  their contents, and the leftovers. The other *removals* come last.
- *Litter* is what macOS Finder leaves in a folder, such as ``.DS_Store``.
- The *heir* is the account that gets new files because they are in its home folder.

A review binds the diff, so the diff must stay the same after an interrupted upload.
"""

from __future__ import annotations

import hashlib
import ntpath
import posixpath
import stat
from collections.abc import Collection, Mapping

from msgspec.structs import replace

from preflight.advice import ParamAdvice
from preflight.errors import ModuleError, Reason
from preflight.events import Change
from preflight.interfaces.transfers import Part
from preflight.module_support.base import changed
from preflight.module_support.paths.homes import shown_owner
from preflight.module_support.paths.permissions import Permissions, executable_mode
from preflight.redaction import hidden, is_private_mode
from preflight.scripting.posix import mount_refusal, owner_warning
from preflight.sources.finder import described_by
from preflight.system.listing import first_few
from preflight.text import format_bytes
from preflight.transfers.content import ABSENT, Side, content_change
from preflight.transfers.delta.bases import SMALL_BYTES, OldFiles
from preflight.transfers.excludes import SQLITE_JOURNALS, Excludes
from preflight.transfers.folders import Access, Commit
from preflight.transfers.staged_names import StagedNames, is_trace
from preflight.transfers.staging import disk_bytes, staged_name
from preflight.transfers.tree import (
    LEFTOVER_NAMES,
    STAGING_NAME,
    Entry,
    Tree,
    parent_of,
    without_excluded,
)
from preflight.warnings import NamedWarning

_MAX_CHANGES = 200


class SyncPlan:
    """The ``files`` to stage and the ``steps`` that then make ``dest`` match the source.

    ``path`` is the destination as the task names it. ``permissions`` has numeric IDs. ``checkout``
    is the ID of the source's, if it has one.
    """

    def __init__(self, path: str, dest: Tree, permissions: Permissions, checkout: str) -> None:
        self.files: dict[Part, str] = {}
        self.staged_names = StagedNames(checkout, dest)
        self.steps = Commit(link_owner=_owner(permissions.owner, permissions.group))
        self.links = self.steps.links
        self.saved_to = ""  # the folder in which the steps' saves end up
        self.optional_saves: Collection[str] = ()  # not in the diff, which a review binds
        self.stamps: dict[str, str] = {}  # see CheckResult
        self.matching_files: list[str] = []  # those that already have the source's content
        self._path = path
        self._dest = dest
        self._permissions = permissions
        self._changes: list[Change] = []
        self._digests: dict[str, str] = {}  # the names of the changes that show one, by path
        self._private: set[str] = set()
        self._private_now: set[str] = set()  # by the target's permissions, not the planned ones
        self._keys: list[str] = []
        self._desired: set[str] = set()
        self._contents: set[str] = set()  # the digests of the files
        self._conflicts: set[str] = set()
        self._leftovers: set[str] = set()
        self._spared: set[str] = set()
        self._replaceable: set[str] = set()
        self._litter: set[str] = set()
        self._link_changes: list[Change] = []
        self._owned: Collection[str] | None = None
        self._setuid_helpers: set[str] = set()
        self._is_recorded = True
        if not dest.exists and (owner := _owner(permissions.owner, permissions.group)):
            self.steps.access[""] = Access(owner=owner)

    def treat_as_build(
        self, owned: Collection[str], unedited: Collection[str], *, is_recorded: bool
    ) -> None:
        """Delete only the ``owned`` entries, and give the folder itself to the owner. Call first.

        A program that root has made setuid stays so, as Electron's sandbox needs. It must be
        ``unedited``, or the app could pass that right on to another program by renaming it.
        """
        self._owned, self._is_recorded = owned, is_recorded
        dest, owner = self._dest, self._permissions.owner
        for name in unedited:
            entry = dest.entries[name]
            if entry.kind == "file" and entry.uid == "0" and entry.mode & stat.S_ISUID:
                self._setuid_helpers.add(name)
        if owner and dest.exists and dest.uid != owner and dest.naming != "fat":
            self._changes += changed(self._path, dest.uid, owner, attribute="owner")
            self.steps.access[""] = Access(owner=_owner(owner, self._permissions.group))

    def add(self, name: str, entry: Entry, source: str, new_mode: int | None = None) -> None:
        """Plan for ``name`` to become like ``entry``, which is at the path ``source``.

        Add parents first. ``new_mode`` replaces the default mode of something that is created.
        """
        if entry.kind == "link":
            self._add_link(name, entry.link)
            return
        self._desired.add(name)
        if parent_of(name) in self._private:
            self._private.add(name)
        old = self._dest.entries.get(name)
        if old is not None and (old.kind, old.sha256) == (entry.kind, entry.sha256):
            if old.kind == "file":
                self.matching_files.append(name)
            self.correct_access(name, old, source=entry)
            return
        self._record_change(name, old, entry)
        if old is not None and old.kind != entry.kind:
            self._conflicts.add(name)
            old = None
        if entry.kind == "directory":
            self.steps.directories.append(name)
        else:
            part = Part(self._staged_name(name, entry.sha256), source, entry.size)
            self.files[part] = entry.sha256
            self.steps.moves[name] = part.name
        if self._dest.naming != "fat":  # which has no permissions
            access = self.steps.access[name] = self._new_access(name, entry, old, new_mode)
            if is_private_mode(access.mode):
                self._private.add(name)

    def leave_content(self, name: str, permissions: Permissions) -> None:
        """Plan only ``permissions`` for an existing file. Call instead of :meth:`add`."""
        self._desired.add(name)
        self.correct_access(name, self._dest.entries[name], permissions)

    def make_executable(self, name: str) -> None:
        """Let those who can read an existing file run it. Call after :meth:`add`."""
        old = self._dest.entries[name].mode
        mode = executable_mode(old)
        self._changes += changed(self._display(name), f"{old:04o}", f"{mode:04o}", attribute="mode")
        access = self.steps.access.get(name, Access())
        self.steps.access[name] = access._replace(mode=mode, is_mode_optional=True)

    def protect_key(self, name: str) -> None:
        """Let only its owner read a new file. Call after :meth:`add`."""
        self._keys.append(name)
        mode = self._permissions.mode_for(0o600)
        self.steps.access[name] = self.steps.access[name]._replace(mode=mode)

    def _staged_name(self, name: str, sha256: str) -> str:
        """Name a file after its content alone, so that its upload resumes after a rename.

        A duplicate needs a name of its own, which is also what releases before 0.6.0 staged.
        """
        own = staged_name(name, sha256)
        if sha256 in self._contents or self.staged_names.has_begun(own):
            return self.staged_names.choose(own)
        self._contents.add(sha256)
        return self.staged_names.choose(staged_name("", sha256))

    def _has_stale_staging(self, postponed: Collection[str]) -> bool:
        """Return whether the staging folder is empty, or has our uploads that nothing awaits."""
        if STAGING_NAME not in self._dest.entries:
            return False
        staged = {name for name in self.staged_names.listed if not is_trace(name)}
        return not staged or not (staged - self.staged_names.of_others(staged)).issubset(postponed)

    def _add_link(self, name: str, link: str) -> None:
        old, before = self._dest.entries.get(name), None
        if old is not None and old.kind == "link":
            before = old.link
            self._desired.add(name)
            self.correct_access(name, old)
        elif old is not None:
            self._conflicts.add(name)
            self._record_change(name, old, None)
        if before != link:
            self.links[name] = link
            self._link_changes.append(Change(path=self._display(name), before=before, after=link))

    def keep_unless_in_the_way(self, names: Collection[str]) -> None:
        """Delete these entries only if they are in the way. Call before :meth:`finish`."""
        self._spared.update(names)

    def allow_replacing(self, names: Collection[str]) -> None:
        """Let these conflicts go even without ``delete``. Call before :meth:`finish`."""
        self._replaceable.update(names)

    def tolerate(self, litter: Collection[str]) -> None:
        """Delete these Finder files only with their folder or file. Call before :meth:`finish`."""
        self._litter.update(litter)

    def _staying_litter(self, candidates: set[str], removable: set[str]) -> set[str]:
        """Return the litter whose folder stays, as does the file that it describes, if any."""
        if not self._litter:
            return set()
        going = removable - self._litter
        for name in sorted(candidates - (removable & self._litter), reverse=True):
            if name not in going:  # children come first, and one that stays keeps its folder
                going.discard(parent_of(name))
        return {
            name for name in self._litter if going.isdisjoint((parent_of(name), described_by(name)))
        }

    def finish(self, excludes: Excludes, *, delete: bool, postponed: Collection[str]) -> None:
        """Plan the removals. Raises :class:`ModuleError` if something in the way has to stay."""
        entries = self._dest.entries
        candidates = self._conflicts | (entries.keys() - self._desired)
        self._dest.expect_readable(self._desired)
        leftovers = {name for name in candidates if posixpath.basename(name) in LEFTOVER_NAMES}
        self.steps.obstacles += sorted(leftovers)
        self._leftovers = leftovers
        candidates -= leftovers
        in_the_way = self._conflicts.copy()
        if in_the_way:
            for name in sorted(candidates):
                if parent_of(name) in in_the_way:
                    in_the_way.add(name)

        removable = self._replaceable & self._conflicts
        if delete and candidates:
            removable |= self._removable(candidates, in_the_way, excludes)
            self._dest.expect_readable(removable)
        for name in sorted(candidates, reverse=True):  # children first
            if name in removable:
                if name in in_the_way:
                    self.steps.obstacles.append(name)
                else:
                    self.steps.removals.append(name)
                if name not in self._conflicts:  # add() has recorded those
                    self._record_change(name, entries[name], None)
            elif name in self._conflicts:
                path = self._display(name)
                hint = f"remove the {entries[name].kind}"
                if delete:
                    hint = "it contains excluded files, so remove it first"
                message = f"the {entries[name].kind} {path} is in the way: {hint}"
                raise ModuleError(message, obstacle=path)
            else:  # an entry that stays keeps its folder
                removable.discard(parent_of(name))

        self._expect_no_other_disk()
        self._record_housekeeping(postponed)

    def _expect_no_other_disk(self) -> None:
        """Refuse to delete in a mount below the folder, except what an earlier build put there."""
        deleted = {*self.steps.obstacles, *self.steps.removals} - self._leftovers
        for name in sorted(deleted.difference(self._owned or ())):
            if point := self._dest.mount_of(name):
                path = self._display(point)
                raise ModuleError(f"{mount_refusal(path)}{ParamAdvice.OR_EXCLUDE}", obstacle=path)

    def _removable(
        self, candidates: set[str], in_the_way: set[str], excludes: Excludes
    ) -> set[str]:
        """Return those of the unwanted entries that a task which deletes may remove."""
        removable = candidates & without_excluded(self._dest.entries, excludes).keys()
        removable -= self._spared - in_the_way
        if self._owned is not None:
            # A build removes only its own entries. A SQLite database takes its journals with it.
            going = {*self.steps.moves, *removable.intersection(self._owned)}
            journals = (name + suffix for name in going for suffix in SQLITE_JOURNALS)
            removable &= {*self._owned, *in_the_way, *journals, *self._litter}
        return removable - self._staying_litter(candidates, removable)

    def _record_housekeeping(self, postponed: Collection[str]) -> None:
        """List the work that changes no entry of the source, if there is no other change.

        Listing it only on its own keeps a review valid after an interruption.
        """
        if not self._changes and not self._dest.exists:
            self._changes.append(Change(path=self._path, after="a directory"))
        if not self._changes and (self._has_stale_staging(postponed) or self._leftovers):
            self._changes.append(
                Change(path=self._display(STAGING_NAME), before="an unfinished transfer")
            )
        if not (self._changes or self.links or self._is_recorded):
            self._changes.append(Change.of(self._path, "list of files", after="recorded"))

    def rename_in_place(self, moved: Mapping[str, str]) -> None:
        """Rename old files instead of copying them, if that is enough. Keys are new names."""
        dest, wanted, removals = self._dest, self._permissions, set(self.steps.removals)
        for name, old_name in moved.items():
            old, folder = dest.entries[old_name], dest.entries.get(dest.nearest(name), dest)
            if (
                old_name in removals
                and name not in dest.entries
                and old.device == folder.device == dest.device
                and self._has_planned_mode(name, old)
                and wanted.owner in (None, old.uid)
                and wanted.group in (None, old.gid)
            ):
                self.steps.renames[name] = old_name
                self.steps.access.pop(name, None)
        spared = {self.steps.moves[name] for name in self.steps.renames}
        self.files = {part: sha for part, sha in self.files.items() if part.name not in spared}

    def _has_planned_mode(self, name: str, old: Entry) -> bool:
        planned = self.steps.access.get(name, Access(self._permissions.mode)).mode
        return not self._permissions.has_mode or planned == old.mode

    def limit_removals(self, current: SyncPlan) -> None:
        """Leave in place what a newer plan does, such as a folder that the app has just used."""
        allowed = set(current.steps.removals)
        self.steps.removals = [name for name in self.steps.removals if name in allowed]

    def drop_remaining_folders(self, after: Tree) -> None:
        """Do not report the removal of a folder that has gained entries, and so is still there."""
        removed = (name for name in self.steps.removals if name in after.entries)
        folders = {name for name in removed if after.entries[name].kind == "directory"}
        paths = set(map(self._display, folders))
        self.steps.removals = [name for name in self.steps.removals if name not in folders]
        self._changes = [change for change in self._changes if change.path not in paths]

    @property
    def needed_bytes(self) -> int:
        """The free space that the transfer still needs."""
        names = (name for name in self.staged_names.listed if not is_trace(name))
        staged = [self._dest.entries[f"{STAGING_NAME}/{name}"] for name in names]
        if any(entry.kind == "directory" for entry in staged):
            return 0  # unknown until that leftover is removed, after which the transfer checks
        needed = disk_bytes(part.size for part in self.files)
        return needed - disk_bytes(entry.size for entry in staged)

    def bytes_to_send(self, old_digests: Collection[str]) -> dict[Part, int]:
        """Return the size of each file, without what is staged or will be copied from old files."""
        missing: dict[Part, int] = {}
        for part in self.files:
            staged = self._dest.entries.get(f"{STAGING_NAME}/{part.name}")
            if rest := part.rest(staged.size if staged and staged.size <= part.size else None):
                missing[part] = rest.size - rest.offset
        copies = {
            self.files[part]: part.size for part in missing if self.files[part] in old_digests
        }
        # Old files are copied on the target only if they add up to this size.
        if sum(copies.values()) < SMALL_BYTES:
            return missing
        return {part: size for part, size in missing.items() if self.files[part] not in copies}

    @property
    def old_files(self) -> OldFiles:
        unwanted = self._dest.entries.keys() - self._desired
        return OldFiles(self._dest, self.steps.moves, unwanted, staged_names=self.staged_names)

    @property
    def names_with_digests(self) -> list[str]:
        """The files of which the diff shows a digest."""
        return list(self._digests.values())

    def mark_private(self, names: Collection[str]) -> None:
        """Keep the digests of these files out of the redacted diff."""
        self._private.update(names)
        self._private_now.update(names)

    @property
    def public_replacements(self) -> dict[str, str]:
        """The replaced files that every account can read before and after, by path in the diff."""
        # A replaced file on Windows has the mode 0, so the redacted diff hides all of them. Saved
        # reviews depend on that, because a hidden value makes their fingerprint a keyed one.
        private = self._private_now if self._dest.naming == "windows" else self._private
        replaced = self.steps.moves.keys() & files_at_risk(self._dest, self.steps)
        return {self._display(name): name for name in replaced - private}

    @property
    def public_copies(self) -> list[str]:
        """The files to write that every account can then read. Call :meth:`mark_private` first."""
        private = self._private.union(self._keys)
        return [name for name in self.steps.moves if name not in private]

    def changes(self, *, redacted: bool = False) -> list[Change]:
        """Return the diff, removals first. A long one ends with a digest of the omitted changes."""
        changes = sorted(self._changes, key=lambda change: (change.after is not None, change.path))
        if redacted:
            for index, change in enumerate(changes):
                # The digest of a private file could give away a short secret.
                if not change.attribute and self._digests.get(change.path) in self._private:
                    changes[index] = hidden(change, can_show=False)

        saved = set(self._saved).difference(self.optional_saves)
        moved = {self._display(name): self.saved_to for name in saved}
        moved |= {self._display(old): self._display(new) for new, old in self.steps.renames.items()}
        for index, change in enumerate(changes):
            if change.path in moved:
                changes[index] = replace(change, moved_to=moved[change.path])

        rest = changes[_MAX_CHANGES:]
        if rest:
            values = [(change.path, change.before, change.after) for change in rest]
            digest = hashlib.sha256(ascii(values).encode()).hexdigest()[:32]
            changes[_MAX_CHANGES:] = [
                Change(
                    path=self._path, after=f"{len(rest)} more changes ({digest})", omitted=len(rest)
                )
            ]
        return changes + self._link_changes

    @property
    def _saved(self) -> Collection[str]:
        return self.steps.saves.keys() if self.saved_to else ()

    def implied_saves(self) -> list[Change]:
        """Return where the optional copies go. No review binds that, as it depends on the room."""
        if not self.optional_saves:
            return []
        copy = f"another checkout's version of {first_few(sorted(self.optional_saves))}"
        return [Change.of(self.saved_to, copy, after="")]

    def essential_changes(self) -> list[Change]:
        """Return all changes except the creation of folders that hold other new entries."""
        parents = {parent_of(name) for name in self._desired}
        implied = {self._display(name) for name in self.steps.directories if name in parents}
        changes = (c for c in self._changes if c.before is not None or c.path not in implied)
        return sorted(changes, key=lambda change: change.path) + self._link_changes

    @property
    def changes_content(self) -> bool:
        """Whether it does more than correct permissions and clear away an unfinished transfer."""
        return bool(self.steps.moves or self.steps.directories or self.steps.removals or self.links)

    @property
    def can_lose_edits(self) -> bool:
        """Whether it takes the time of an upload before it replaces or deletes files."""
        return bool(self.files and files_at_risk(self._dest, self.steps))

    def expect_unedited(self, now: Tree) -> None:
        """Refuse to lose an edit that was made while the files of a review were uploaded."""
        for name in files_at_risk(self._dest, self.steps):
            if name in now.entries and now.entries[name].stamp != self._dest.entries[name].stamp:
                problem = f"{self._display(name)} changed during the upload"
                raise ModuleError(f"{problem}: check and review it again", Reason.NOT_AS_REVIEWED)

    def is_rest_of(self, earlier: SyncPlan) -> bool:
        """Return whether this plan undoes nothing that was changed since the ``earlier`` one."""
        names, earlier_names = (
            {*plan.steps.obstacles, *plan.steps.moves, *plan.steps.removals}
            for plan in (self, earlier)
        )
        before = earlier._dest.entries
        return names <= earlier_names and all(
            name in before and before[name].identity == self._dest.entries[name].identity
            for name in files_at_risk(self._dest, self.steps)
        )

    def implied_owner(self) -> list[Change]:
        """Return the owner of the new files, if they go to the account of a home."""
        new = self.steps.moves.keys() - self._dest.entries.keys()
        if not (self._permissions.allows_heir and any(map(self._dest.heir_of, new))):
            return []
        return shown_owner(self._path, "owner of new files", self._dest.heir, self._dest.heir_name)

    def implied_mode(self) -> list[Change]:
        """Return the task's mode, if a file gets it with new content, and that of each new key."""
        keys = [
            Change.of(self._display(name), "mode", after=f"{self.steps.access[name].mode:04o}")
            for name in self._keys
        ]
        if not self._permissions.has_mode:
            return keys
        pairs = {
            (old.mode, new)
            for name in self.steps.moves.keys() & self.steps.access.keys()
            if (old := self._dest.entries.get(name))
            and old.kind == "file"
            and (access := self.steps.access[name]).mode is not None
            and old.mode != (new := access.mode | access.special_bits)
        }
        before = ", ".join(sorted({f"{old:04o}" for old, _ in pairs}))
        after = ", ".join(sorted({f"{new:04o}" for _, new in pairs}))
        change = Change.of(self._path, "mode of replaced files", before=before, after=after)
        return [*keys, change] if pairs else keys

    def owner_warnings(self, after: Tree) -> list[NamedWarning]:
        """Warn about the replaced files that have lost their owner, given the folder afterwards."""
        lost = [
            (name, old.uid)
            for name in self.steps.moves
            if (old := self._dest.entries.get(name))
            and (new := after.entries.get(name))
            and old.kind == "file"
            and new.uid not in (old.uid, self._permissions.owner)
        ]
        more = f" (and {len(lost) - 1} more)" if len(lost) > 1 else ""
        return [owner_warning(self._display(name) + more, uid) for name, uid in lost[:1]]

    def summary(self) -> str:
        """Return the number and size of the changes, as text."""
        steps, size = self.steps, format_bytes(sum(part.size for part in self.files))
        files = "file" if len(self.files) == 1 else "files"
        folders = "folder" if len(steps.directories) == 1 else "folders"
        gone = {*steps.obstacles, *steps.removals} - self._leftovers - self._replaceable
        counts = {
            f"{files} ({size}) copied": len(self.files),
            f"{folders} created": len(steps.directories),
            "link set" if len(self.links) == 1 else "links set": len(self.links),
            "renamed": len(steps.renames),
            "deleted": len(gone.difference(self._saved)) - len(steps.renames),
            f"moved to {self.saved_to}": len(self._saved),
            "with new permissions": len(
                steps.access.keys() - {"", *steps.moves, *steps.directories}
            ),
        }
        phrases = [f"{count} {text}" for text, count in counts.items() if count]
        if self._keys:
            phrases.append(f"private keys that only their owner can read: {first_few(self._keys)}")
        return ", ".join(phrases) or "no files copied"

    def _new_access(
        self, name: str, entry: Entry, old: Entry | None, new_mode: int | None
    ) -> Access:
        """Return the permissions for a new entry, or for one that replaces the file ``old``."""
        mode, is_optional = self._permissions.mode, not self._permissions.has_mode
        owner = _owner(self._permissions.owner, self._permissions.group)
        heir = "" if owner else self._dest.heir_of(name)
        if entry.kind != "file":
            return Access(new_mode, owner, heir, is_mode_optional=True)
        if old is None:
            default = new_mode or (0o755 if entry.mode & stat.S_IXUSR else 0o644)
            heir = heir if self._permissions.allows_heir else ""
            mode = self._permissions.mode_for(default)
            return Access(mode, owner, heir, is_mode_optional=is_optional)
        old_owner = _owner(old.uid, old.gid)
        if name in self._setuid_helpers:
            return Access(old.mode, old_owner)
        if mode is not None:
            return Access(mode, owner, old_owner, keeps_acl=True, is_mode_absolute=True)
        mode = _mode_of_existing(old, entry, self._permissions)
        # Special bits stay only with the old owner, unless the task itself asks for them.
        special_bits = mode & 0o7000 & ~self._permissions.mode_for(0)
        mode &= ~special_bits
        return Access(
            mode, owner, old_owner, special_bits, keeps_acl=True, is_mode_optional=is_optional
        )

    def correct_access(
        self, name: str, old: Entry, only: Permissions | None = None, *, source: Entry | None = None
    ) -> None:
        """Plan to give an entry the task's permissions, whatever its content."""
        permissions = self._permissions if only is None else only
        if not permissions or name in self._setuid_helpers:
            return
        path, mode = self._display(name), None
        if old.kind == "file" and permissions.has_mode:
            mode = _mode_of_existing(old, source or old, permissions)
        changes = changed(path, old.uid, permissions.owner or old.uid, attribute="owner")
        changes += changed(path, old.gid, permissions.group or old.gid, attribute="group")
        if mode is not None:
            changes += changed(path, f"{old.mode:04o}", f"{mode:04o}", attribute="mode")
        if changes:
            self._changes += changes
            # Even a chown that changes nothing would clear the file's capabilities.
            owner = _owner(permissions.owner, permissions.group)
            self.steps.access[name] = Access(
                mode, owner if _changes_hands(old, permissions) else ""
            )

    def _record_change(self, name: str, old: Entry | None, new: Entry | None) -> None:
        path = self._display(name)
        self._changes.append(_entry_change(path, old, new))
        if old and old.kind == "file" and not old.sha256:
            self.stamps[path] = old.stamp
        if (old and old.sha256) or (new and new.sha256):
            self._digests[path] = name

    def _display(self, name: str) -> str:
        name = name.encode("utf-8", "backslashreplace").decode()
        if self._dest.naming == "windows" and "\\" in self._path:
            return ntpath.join(self._path, name.replace("/", "\\"))
        return posixpath.join(self._path, name)


def files_at_risk(dest: Tree, steps: Commit) -> list[str]:
    """Return the files of ``dest`` that ``steps`` replace or delete, except for our leftovers."""
    return [
        name
        for name in sorted({*steps.obstacles, *steps.moves, *steps.removals} & dest.entries.keys())
        if dest.entries[name].kind == "file" and posixpath.basename(name) not in LEFTOVER_NAMES
    ]


def _owner(uid: str | None, gid: str | None) -> str:
    return (uid or "") + (f":{gid}" if gid else "")


def _changes_hands(old: Entry, wanted: Permissions) -> bool:
    return wanted.owner not in (None, old.uid) or wanted.group not in (None, old.gid)


def _mode_of_existing(old: Entry, source: Entry, wanted: Permissions) -> int:
    """Return the mode for a file that the target has. A relative one starts from the file's own."""
    # As with chown, a new owner or group clears the setuid and setgid bits.
    start = old.mode & 0o777 if _changes_hands(old, wanted) else old.mode
    is_new_program = source.mode & stat.S_IXUSR and not start & 0o111
    if wanted.relative_mode and is_new_program and not start & 0o7000:
        start = executable_mode(start)
    return wanted.mode_for(start)


def _entry_change(path: str, old: Entry | None, new: Entry | None) -> Change:
    change = content_change(path, _describe(old), _describe(new))
    entries = [entry for entry in (old, new) if entry is not None]
    if all(entry.kind == "file" for entry in entries):
        return replace(change, sizes=tuple(entry.size for entry in entries))
    return change


def _describe(entry: Entry | None) -> Side:
    if entry is None:
        return ABSENT
    if entry.kind != "file":
        return Side(f"a {entry.kind}")
    sha256 = f", sha256 {entry.sha256[:32]}" if entry.sha256 else ""
    return Side(f"{entry.size} bytes{sha256}", "digest")
