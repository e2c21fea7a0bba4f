"""Validate file names against the rules of the target's file system."""

from __future__ import annotations

import re
import unicodedata
from collections.abc import Iterable

from preflight.advice import ParamAdvice
from preflight.errors import ModuleError
from preflight.transfers.tree import Tree

_CONTROL = re.compile(r"[\x00-\x1f\ud800-\udfff]")
_ILLEGAL_ON_WINDOWS = re.compile(r'[<>:"\\|?*]|[. ]$')
_DEVICE = re.compile(r"(?i)(CON|PRN|AUX|NUL|(COM|LPT)[1-9¹²³]) *(\.|$)")
_MAX_NAME = 255
_MAX_POSIX_PATH = 4095
_MAX_WINDOWS_PATH = 259


def match_names(names: Iterable[str], dest: Tree) -> dict[str, str]:
    """Map source names, parents first, to their spelling on the target.

    Raises :class:`ModuleError` if a name is illegal there, or two would be the same file.
    """
    existing = {fold_name(name, dest): name for name in dest.entries}
    seen: dict[str, str] = {}
    spelling: dict[str, str] = {}
    for name in names:
        key = fold_name(name, dest)
        parent, slash, base = name.rpartition("/")
        problem = _problem(name, base, dest)
        if seen.setdefault(key, name) != name:
            problem = f"would be the same file as {seen[key]!r}"
        if problem:
            message = f"cannot copy {name!r} to {dest.root}: it {problem}; {ParamAdvice.RENAME}"
            raise ModuleError(message, obstacle=name)
        spelling[name] = existing.get(key) or spelling.get(parent, "") + slash + base
    return spelling


def fold_name(name: str, dest: Tree) -> str:
    """Return a key that is equal for all spellings of one file."""
    if dest.naming == "posix":
        return name
    return (unicodedata.normalize("NFC", name) if dest.naming == "caseless" else name).lower()


def _problem(name: str, base: str, dest: Tree) -> str:
    if _CONTROL.search(base):
        return "contains a control character or is not valid Unicode"
    if len(base.encode() if dest.naming == "posix" else base) > _MAX_NAME:
        return f"has a name longer than {_MAX_NAME} bytes"
    if dest.naming in ("fat", "windows") and (match := _ILLEGAL_ON_WINDOWS.search(base)):
        verb = "ends with" if match[0] in ". " else "contains"
        return f"{verb} {match[0]!r}, which is illegal on that file system"
    if dest.naming == "windows" and _DEVICE.match(base):
        return "has the name of a Windows device"
    if dest.naming == "windows" and len(f"{dest.root}/{name}") > _MAX_WINDOWS_PATH:
        return f"would have a path longer than {_MAX_WINDOWS_PATH} characters"
    if len(f"{dest.root}/{name}".encode(errors="replace")) > _MAX_POSIX_PATH:
        return f"would have a path longer than {_MAX_POSIX_PATH} bytes"
    return ""
