"""The last known facts of machines as columns: their names and values, to sort and filter by."""

from __future__ import annotations

import operator
import re
from collections.abc import Callable, Mapping, Sequence
from functools import lru_cache
from typing import TYPE_CHECKING, TypeAlias

import msgspec

from preflight.parsing.nested import dotted_leaves

if TYPE_CHECKING:
    from preflight.status.targets import TargetStatus

FULLEST_DISK = "fullest_disk"
"""No fact of its own: the position of a disk in ``disks`` differs between machines."""

_SNAP_FOLDERS = ("/snap/", "/var/lib/snapd/snap/")  # a snap is a read-only image, and always full
_NUMBER = re.compile(r"\s*([-+]?[0-9]+(?:\.[0-9]+)?)")
_VERSION = re.compile(r"[0-9]\.[0-9]+\.[0-9]")
_TERM = re.compile(r"([\w.-]+)(<=|>=|[<>=:])(.*)")

_SortKey: TypeAlias = "tuple[bool, float, list[tuple[int, str]]]"
_COMPARISONS: dict[str, Callable[[_SortKey, _SortKey], bool]] = {
    "<": operator.lt,
    "<=": operator.le,
    ">": operator.gt,
    ">=": operator.ge,
    "=": operator.eq,
}


class _Disk(msgspec.Struct):
    path: str
    used_gb: float
    free_gb: float

    @property
    def used_percent(self) -> float:
        """As in ``df``, the space that is reserved for root does not count as free."""
        size = self.used_gb + self.free_gb
        return 100 * self.used_gb / size if size else 0


def known_values(status: TargetStatus) -> dict[str, str]:
    """Return a machine's facts by dotted name. The texts are unsanitized, and empty for null."""
    own = {f"own.{name}": value or "" for name, value in status.sighting.own_facts.items()}
    return _builtin_values(bytes(status.sighting.raw_facts)) | own


@lru_cache(maxsize=2048)  # a reload decodes only the facts that have changed
def _builtin_values(raw_facts: bytes) -> dict[str, str]:
    try:
        facts = msgspec.json.decode(raw_facts, type=dict[str, object])
        disks = msgspec.convert(facts.get("disks", []), list[_Disk])
    except (msgspec.DecodeError, UnicodeDecodeError):
        return {}
    values = {FULLEST_DISK: _fullest(disks)} if facts else {}
    for group, content in facts.items():
        for name, value in dotted_leaves(group, content):
            values[name] = "" if value is None else str(value)
    return values


def _fullest(disks: Sequence[_Disk]) -> str:
    writable = (disk for disk in disks if not disk.path.startswith(_SNAP_FOLDERS))
    disk = max(writable, key=lambda disk: disk.used_percent, default=None)
    return f"{disk.used_percent:.1f}% {disk.path}" if disk else ""


def headings_of(facts: Sequence[str]) -> dict[str, str]:
    """Return each column's heading: the last part of its name, unless two columns share that."""
    ends = [name.rpartition(".")[2] for name in facts]
    pairs = zip(facts, ends, strict=True)
    return {name: end if ends.count(end) == 1 else name for name, end in pairs}


def sorted_by(
    targets: Sequence[TargetStatus], fact: str, *, is_descending: bool
) -> list[TargetStatus]:
    """Sort machines by a fact. Those without a value come last in both directions."""
    pairs = [(known_values(status).get(fact, ""), status) for status in targets]
    known = [(value, status) for value, status in pairs if value]
    are_versions = any(_VERSION.search(value) for value, _ in known)
    known.sort(key=lambda pair: _sort_key(pair[0], is_version=are_versions), reverse=is_descending)
    return [status for _, status in known] + [status for value, status in pairs if not value]


def _sort_key(value: str, *, is_version: bool) -> _SortKey:
    """Order a value by the number that it begins with, or else as text in which 9 precedes 10."""
    if not is_version and (number := _NUMBER.match(value)):
        return False, float(number[1]), []
    pieces = re.findall(r"([0-9]{1,30})|([^0-9]+)", value.casefold())
    return True, 0, [(int(digits or -1), text) for digits, text in pieces]


def matches_fact(status: TargetStatus, term: str, headings: Mapping[str, str]) -> bool:
    """Test a filter term such as ``cpus>2``, which names a fact or the heading of its column."""
    if not (parsed := _TERM.fullmatch(term)):
        return False
    name, sign, wanted = parsed.groups()
    name = next((fact for fact, heading in headings.items() if heading == name), name)
    if (value := known_values(status).get(name)) is None:
        return False
    if sign == ":":
        return wanted.casefold() in value.casefold()
    if not (value and wanted):  # while the operator has typed only "cpus>", no row disappears
        return value == wanted if sign == "=" else not wanted
    # "=1920x1080" is text, which must not match every value that begins with 1920.
    is_text = not _NUMBER.fullmatch(wanted.removesuffix("%")) or bool(_VERSION.search(value))
    if not (is_text or _NUMBER.match(value)):  # such as "n/a"
        return False
    keys = _sort_key(value, is_version=is_text), _sort_key(wanted, is_version=is_text)
    return _COMPARISONS[sign](*keys)
