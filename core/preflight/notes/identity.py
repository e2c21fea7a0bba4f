"""A target's identity note: the names in the inventory under which it was changed.

Clones share a host key, so only this note shows that two of them have swapped addresses. It is
written together with the change note, and the login fetches it into ``Account.identity_note``.

A clone inherits the note of its original, so the note counts only on the machine that it describes.
A careless clone also has its original's machine ID and host name. If a note has another host's
name, a second login therefore looks at that host. If another machine answers there, and has the
name too, this one is its clone.
"""

from __future__ import annotations

import json
import os
from collections.abc import Callable, Container, Mapping
from contextlib import AbstractAsyncContextManager, suppress
from enum import Enum, auto
from typing import Literal

import msgspec
from msgspec.structs import replace

from preflight.interfaces.target import Target
from preflight.notes.storage import read_file, reads_shared, write_file
from preflight.project.inventory.hosts import Place
from preflight.warnings import NamedWarning, Warn

_FILE = "identity.json"  # the scripts of the logins have this name too

LogIn = Callable[[str], AbstractAsyncContextManager[Target | None]]
"""Logs in to a host of the inventory by name. The target is ``None`` if that fails."""


class IdentityNote(msgspec.Struct, frozen=True, kw_only=True):
    """A file format. Releases before 0.18.0 ignore the last two fields."""

    version: Literal[1] = 1
    name: str
    machine_id: str
    hostname: str
    aliases: tuple[str, ...] = ()  # other hosts that the operator has confirmed to be this machine
    mark: str = ""  # a random text, while a run looks for it through another host's login

    @property
    def names(self) -> tuple[str, ...]:
        return self.name, *self.aliases

    def line(self) -> str:
        return json.dumps(msgspec.to_builtins(self), separators=(",", ":")) + "\n"  # in ASCII


class _Relation(Enum):
    """What this machine is to the host that its note names."""

    CLONE = auto()
    SAME = auto()
    UNKNOWN = auto()


class Identity:
    """Whether the machine of one login is the host that the inventory expects at its address."""

    def __init__(self, target: Target, places: Mapping[str, Place]) -> None:
        self._target = target
        self._note = _own_note(target, target.account.identity_note)
        # A name that has left the inventory counts for nothing.
        self._names = [name for name in self._note.names if name in places] if self._note else []
        self._is_noted = any(places[n].is_same_machine(places[target.name]) for n in self._names)
        self.former_names = [] if self._names else former_names(target, places)
        self.warning: NamedWarning | None = None

    async def verify(self, log_in: LogIn, *, is_apply: bool, is_allowed: bool) -> None:
        """Set the ``warning`` if the note names another host, unless this is a clone of that host.

        An apply gives a clone its own name. If the warning ``is_allowed``, an apply also adds the
        name of a second host that is this very machine.
        """
        if self._is_noted or not (self._note and self._names):
            return
        relation, name = _Relation.UNKNOWN, self._names[0]
        for candidate in self._names:
            async with log_in(candidate) as other:
                relation = await _relation(self._target, self._note, other) if other else relation
            if relation is not _Relation.UNKNOWN:
                name = candidate
                break
        if relation is not _Relation.CLONE:
            self.warning = _warning(self._target.name, name, relation)
        if is_apply and relation is _Relation.CLONE:
            self._is_noted = await _store(self._target, self._new_note())
        elif is_apply and relation is _Relation.SAME and is_allowed:
            aliases = (*self._note.aliases, self._target.name)
            self._is_noted = await _store(self._target, replace(self._note, aliases=aliases))

    def files_to_write(self) -> dict[str, str]:
        """Return the note by its file's name, unless the machine's note has this host already."""
        return {} if self._is_noted else {_FILE: self._new_note().line()}

    def _new_note(self) -> IdentityNote:
        target = self._target
        return IdentityNote(
            name=target.name, machine_id=target.account.machine_id, hostname=target.info.hostname
        )


def former_names(target: Target, inventory: Container[str]) -> list[str]:
    """Return the names that a machine had before it was renamed in the inventory."""
    note = _own_note(target, target.account.identity_note)
    return [name for name in note.names if name not in inventory] if note else []


async def _relation(target: Target, note: IdentityNote, other: Target) -> _Relation:
    """Compare a target, which has this ``note``, with the host that the note names."""
    ours, theirs = target.account, other.account
    if _note_with_its_name(other, theirs.identity_note) is None:
        return _Relation.UNKNOWN
    if (ours.machine_id, ours.boot_id) != (theirs.machine_id, theirs.boot_id):
        return _Relation.CLONE
    # Windows has no boot ID, and containers share one, so only a mark can tell. Accounts that do
    # not share their notes cannot see each other's mark.
    marked = replace(note, mark=os.urandom(8).hex())
    is_visible = ours.uid == theirs.uid or (ours.sharing and reads_shared(theirs))
    if not is_visible or not await _store(target, marked):
        return _Relation.UNKNOWN
    found = _note_with_its_name(other, await read_file(other, _FILE))
    if _own_note(target, await read_file(target, _FILE)) != marked:  # another run has replaced it
        return _Relation.UNKNOWN
    await _store(target, replace(note, mark=""))
    if found is None:
        return _Relation.UNKNOWN
    return _Relation.SAME if found == marked else _Relation.CLONE


def _warning(name: str, noted: str, relation: _Relation) -> NamedWarning:
    changed = f"the machine at the address of {name} was last changed as {noted}"
    if relation is _Relation.SAME:
        return Warn.OTHER_MACHINE.saying(
            f"{changed}, and the address of {noted} leads to it too: correct the addresses in the "
            "inventory, or allow this once to keep both names"
        )
    return Warn.OTHER_MACHINE.saying(
        f"{changed}, so the two may have swapped addresses: correct the addresses in the "
        f"inventory, or if {name} is a new clone, apply while {noted} is online"
    )


async def _store(target: Target, note: IdentityNote) -> bool:
    return await write_file(target, _FILE, note.line().encode())


def _note_with_its_name(target: Target, text: str) -> IdentityNote | None:
    note = _own_note(target, text)
    return note if note and target.name in note.names else None


def _own_note(target: Target, text: str) -> IdentityNote | None:
    """Return ``None`` if the note is missing, damaged or another machine's."""
    with suppress(msgspec.DecodeError, UnicodeError):
        note = msgspec.json.decode(text, type=IdentityNote)
        # The apply that wrote the note may have gone on to name the machine after its host.
        has_hostname = target.info.hostname.lower() in map(str.lower, (note.hostname, *note.names))
        if has_hostname and note.machine_id == target.account.machine_id:
            return note
    return None
