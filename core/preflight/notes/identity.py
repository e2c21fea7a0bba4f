"""A target's identity note: the name in the inventory under which it was last changed.

Clones share a host key, so only this note shows that two of them have swapped addresses. It is
written together with the change note, and the login fetches it into ``Account.identity_note``.
A clone inherits the note of its original, so the note counts only on the machine that it describes.
"""

from __future__ import annotations

import json
from collections.abc import Mapping
from typing import Literal

import msgspec

from preflight.interfaces.target import Target
from preflight.project.inventory.hosts import Place
from preflight.warnings import NamedWarning, Warn

_FILE = "identity.json"  # the scripts of the logins have this name too


class IdentityNote(msgspec.Struct, frozen=True, kw_only=True):
    """A file format."""

    version: Literal[1] = 1
    name: str
    machine_id: str
    hostname: str


def other_machine(target: Target, places: Mapping[str, Place]) -> NamedWarning | None:
    """Warn if the machine has the name of a host that the inventory expects somewhere else."""
    name = _stored_name(target)
    if name not in places or places[name].is_same_machine(places[target.name]):
        return None
    return Warn.OTHER_MACHINE.saying(
        f"the machine at the address of {target.name} was last changed as {name}, so the two may "
        "have swapped addresses: correct the addresses in the inventory"
    )


def identity_to_write(target: Target, places: Mapping[str, Place]) -> dict[str, str]:
    """Return the note by its file's name, unless it already has this host or an alias of it."""
    note = IdentityNote(
        name=target.name, machine_id=target.account.machine_id, hostname=target.info.hostname
    )
    stored = places.get(_stored_name(target))
    if stored is None or not stored.is_same_machine(places[target.name]):
        line = json.dumps(msgspec.to_builtins(note), separators=(",", ":")) + "\n"  # in ASCII
        return {_FILE: line}
    return {}


def _stored_name(target: Target) -> str:
    """Return the name in the note, or "" if the note is missing, damaged or another machine's."""
    try:
        note = msgspec.json.decode(target.account.identity_note, type=IdentityNote)
    except (msgspec.DecodeError, UnicodeError):
        return ""
    # The apply that wrote the note may have gone on to name the machine after its host.
    has_hostname = target.info.hostname.lower() in (note.hostname.lower(), note.name.lower())
    return note.name if has_hostname and note.machine_id == target.account.machine_id else ""
