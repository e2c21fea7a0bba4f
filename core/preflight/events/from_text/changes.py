"""Read what a change is about from its text."""

from __future__ import annotations

import re

from msgspec import UNSET, UnsetType
from msgspec.structs import replace

from preflight.events.plain_change import PlainChange
from preflight.events.types import AnyEvent, Change, ItemFinished, SideKind, TaskFinished

_ATTRIBUTE = re.compile(r" \(((?:[^()]|\([^()]*\))+)\)\Z")  # as in " (Backup (daily))"
_ACCOUNT = re.compile(r"[\w .:@$\\-]*\n?")
_PERMISSION_VALUES = {
    "mode": re.compile(r"[0-7ugoadrwxXsStT=+,-]*\n?"),
    "owner": _ACCOUNT,
    "group": _ACCOUNT,
}
_WHOLE_ENTRY = re.compile(r"a (directory|file|downloaded file|link( to .*)?)")
_DIGEST = re.compile(r"(\d+ bytes(, sha256 \w+)?|sha256 \w+(, \d+ bytes)?)\n?")
_FULL_HASH = re.compile(r"sha256 [0-9a-f]{64}(, \d+ bytes)?")
_SIZE = re.compile(r"(\d{1,18}) bytes(?:, sha256 [0-9a-f]+)?")
_OMITTED = re.compile(r"(\d{1,18}) more changes \([0-9a-f]{32}\)")
_HIDDEN = ("(old content hidden", "(new content hidden", "(old value hidden)")
_REGISTRY_TEXT = ("string ", "expand_string ", "multi_string ", "binary ")


def fill(event: AnyEvent) -> AnyEvent:
    if not (isinstance(event, TaskFinished | ItemFinished) and event.changes):
        return event
    return replace(event, changes=[read_change(change) for change in event.changes])


def read_change(text: PlainChange | Change) -> Change:
    """Return a change with the facts that its path and its sides state."""
    sides = [side for side in (text.before, text.after) if side is not None]
    sizes = tuple(int(found[1]) for side in sides if (found := _SIZE.fullmatch(side)))
    omitted = _OMITTED.fullmatch(text.after or "") if text.before is None else None
    is_registry_text = text.path.endswith("]") and (text.before or "").startswith(_REGISTRY_TEXT)
    return Change(
        path=text.path,
        before=text.before,
        after=text.after,
        moved_to=text.moved_to,
        attribute=_attribute(text.path, text.after or text.before or ""),
        before_kind="registry_text" if is_registry_text else _kind(text.before or ""),
        after_kind=_kind(text.after or ""),
        sizes=sizes if sizes and len(sizes) == len(sides) else UNSET,
        omitted=int(omitted[1]) if omitted else UNSET,
    )


def has_only_hashes(change: Change) -> bool:
    """Return whether no side can be content. The kind ``digest`` is too lenient to prove that."""
    return all(_FULL_HASH.fullmatch(side) for side in (change.before, change.after) if side)


def _attribute(path: str, value: str) -> str | UnsetType:
    """Return the words in brackets that end a path, unless the value shows that it is a name."""
    found = _ATTRIBUTE.search(path)
    if not found or any(whole.fullmatch(value) for whole in (_WHOLE_ENTRY, _DIGEST, _OMITTED)):
        return UNSET
    expected = _PERMISSION_VALUES.get(found[1])
    return UNSET if expected and not expected.fullmatch(value) else found[1]


def _kind(side: str) -> SideKind:
    if side.startswith(_HIDDEN):
        return "hidden"
    return "digest" if _DIGEST.fullmatch(side) else UNSET
