"""Compare a source folder with its destination."""

from __future__ import annotations

import hashlib
import ntpath
import posixpath
import stat

from preflight.errors import ModuleError
from preflight.events import Change
from preflight.events.types import format_bytes
from preflight.interfaces.transfers import Part
from preflight.modules.support.base import changed
from preflight.modules.support.permissions import Permissions
from preflight.modules.support.transfer.folders import Access, Commit
from preflight.modules.support.transfer.staging import staged_name
from preflight.modules.support.transfer.tree import STAGING_NAME, Entry, Excludes, Tree, parent_of

_MAX_CHANGES = 200


class SyncPlan:
    """The ``files`` to stage and the ``steps`` that then make ``dest`` match the source.

    ``path`` is the destination as the task names it. ``permissions`` has numeric IDs. Only root can
    ``keep_owners`` of the files that it replaces.
    """

    def __init__(
        self, path: str, dest: Tree, permissions: Permissions, *, keep_owners: bool
    ) -> None:
        self.files: dict[Part, str] = {}
        self.steps = Commit()
        self._path = path
        self._dest = dest
        self._permissions = permissions
        self._keep_owners = keep_owners
        self._changes: list[Change] = []
        self._desired: set[str] = set()
        self._conflicts: set[str] = set()
        if not dest.exists and (owner := _owner(permissions.owner, permissions.group)):
            self.steps.access[""] = Access(owner=owner)

    def add(self, name: str, entry: Entry, source: str) -> None:
        """Plan for ``name`` to become like ``entry``, the file or folder at the path ``source``."""
        self._desired.add(name)
        old = self._dest.entries.get(name)
        if old is not None and (old.kind, old.sha256) == (entry.kind, entry.sha256):
            self._correct_access(name, old)
            return
        self._record_change(name, old, entry)
        if old is not None and old.kind != entry.kind:
            self._conflicts.add(name)
            old = None
        if entry.kind == "directory":
            self.steps.directories.append(name)
        else:
            part = Part(staged_name(name, entry.sha256), source, entry.size)
            self.files[part] = entry.sha256
            self.steps.moves[name] = part.name
        if self._dest.naming != "fat":  # which has no permissions
            self.steps.access[name] = self._new_access(entry, old)

    def finish(self, excludes: Excludes, *, delete: bool) -> None:
        """Plan the removals. Raises :class:`ModuleError` if something in the way has to stay."""
        entries = self._dest.entries
        candidates = self._conflicts | (entries.keys() - self._desired)
        removable = (
            candidates & excludes.filter(entries).keys() if delete and candidates else set[str]()
        )
        for name in sorted(candidates, reverse=True):  # children first
            if name in removable:
                ancestor = name
                while ancestor and ancestor not in self._conflicts:
                    ancestor = parent_of(ancestor)
                (self.steps.obstacles if ancestor else self.steps.removals).append(name)
                if name not in self._conflicts:
                    self._record_change(name, entries[name], None)
            elif name in self._conflicts:
                path = self._display(name)
                hint = "remove it, or set delete: true"
                if delete:
                    hint = "it contains excluded files, so remove it first"
                message = f"the {entries[name].kind} {path} is in the way: {hint}"
                raise ModuleError(message, obstacle=path)
            else:
                removable.discard(parent_of(name))
        # These two are listed only on their own, so a review stays valid after an interruption.
        if not self._changes and not self._dest.exists:
            self._changes.append(Change(path=self._path, after="a directory"))
        if not self._changes and STAGING_NAME in entries:
            self._changes.append(
                Change(path=self._display(STAGING_NAME), before="an unfinished transfer")
            )

    @property
    def needed_bytes(self) -> int:
        """The free space that the transfer still needs."""
        entries = self._dest.entries.items()
        staged = sum(entry.size for name, entry in entries if parent_of(name) == STAGING_NAME)
        return sum(part.size for part in self.files) - staged

    def changes(self) -> list[Change]:
        """Return the diff, removals first. A long one ends with a digest of the omitted changes."""
        changes = sorted(self._changes, key=lambda change: (change.after is not None, change.path))
        if rest := changes[_MAX_CHANGES:]:
            values = [(change.path, change.before, change.after) for change in rest]
            digest = hashlib.sha256(ascii(values).encode()).hexdigest()[:32]
            changes[_MAX_CHANGES:] = [
                Change(path=self._path, after=f"{len(rest)} more changes ({digest})")
            ]
        return changes

    def summary(self) -> str:
        """Return the number and size of the changes, as text."""
        steps, size = self.steps, format_bytes(sum(part.size for part in self.files))
        counts = {
            f"file{'s' * (len(self.files) != 1)} ({size}) copied": len(self.files),
            f"folder{'s' * (len(steps.directories) != 1)} created": len(steps.directories),
            "deleted": len(steps.obstacles) + len(steps.removals),
            "with new permissions": len(
                steps.access.keys() - {"", *steps.moves, *steps.directories}
            ),
        }
        phrases = [f"{count} {text}" for text, count in counts.items() if count]
        return ", ".join(phrases) or "no files copied"

    def _new_access(self, entry: Entry, old: Entry | None) -> Access:
        mode, uid, gid = self._permissions.mode, self._permissions.owner, self._permissions.group
        if old is not None and self._keep_owners:
            uid, gid = uid or old.uid, gid or old.gid
        if mode is None:
            mode = old.mode & 0o777 if old else 0o755 if entry.mode & stat.S_IXUSR else 0o644
        return Access(mode if entry.kind == "file" else None, _owner(uid, gid))

    def _correct_access(self, name: str, old: Entry) -> None:
        permissions = self._permissions
        if not permissions:
            return
        path, mode = self._display(name), permissions.mode if old.kind == "file" else None
        changes = changed(f"{path} (owner)", old.uid, permissions.owner or old.uid)
        changes += changed(f"{path} (group)", old.gid, permissions.group or old.gid)
        if mode is not None:
            changes += changed(f"{path} (mode)", f"{old.mode:04o}", f"{mode:04o}")
        if changes:
            self._changes += changes
            self.steps.access[name] = Access(mode, _owner(permissions.owner, permissions.group))

    def _record_change(self, name: str, old: Entry | None, new: Entry | None) -> None:
        self._changes.append(
            Change(path=self._display(name), before=_describe(old), after=_describe(new))
        )

    def _display(self, name: str) -> str:
        name = name.encode("utf-8", "backslashreplace").decode()
        if self._dest.naming == "windows" and "\\" in self._path:
            return ntpath.join(self._path, name.replace("/", "\\"))
        return posixpath.join(self._path, name)


def _owner(uid: str | None, gid: str | None) -> str:
    return (uid or "") + (f":{gid}" if gid else "")


def _describe(entry: Entry | None) -> str | None:
    if entry is None:
        return None
    if entry.kind != "file":
        return f"a {entry.kind}"
    return f"{entry.size} bytes" + (f", sha256 {entry.sha256[:32]}" if entry.sha256 else "")
