"""Parse a POSIX mode, which is octal like ``0644`` or symbolic like ``u=rw,go=r``.

A symbolic mode is a list of edits to the mode that a path already has. If every starting point
leads to the same result, it is just another way to write a number. Otherwise it is a
:class:`RelativeMode`, such as ``+x``, which becomes a number once the path has been inspected.
"""

from __future__ import annotations

import re
import stat
from functools import lru_cache
from typing import NamedTuple

_CLAUSE = r"[ugoa]*([-+=][rwxXst]*)+"
SYMBOLIC_MODE = rf"{_CLAUSE}(,{_CLAUSE})*"
EXPECTED_MODE = "a symbolic mode such as u=rw,go=r, or an octal mode such as 0644"

_ALL = 0o7777
_EXECUTE = 0o111
_UMASK = 0o022  # for a clause without u, g, o or a; fixed, so that all targets agree
_CLASSES = {"u": 0o4700, "g": 0o2070, "o": 0o1007, "a": _ALL}
_RIGHTS = {"r": 0o444, "w": 0o222, "x": _EXECUTE, "X": _EXECUTE, "s": 0o6000, "t": 0o1000}
# Only X lets one bit depend on others, so these starting points stand for all modes.
_STARTS = [
    rest | user | group | others
    for rest in (0, _ALL & ~_EXECUTE)
    for user in (0, stat.S_IXUSR)
    for group in (0, stat.S_IXGRP)
    for others in (0, stat.S_IXOTH)
]


class RelativeMode(NamedTuple):
    """A symbolic mode whose result depends on the mode that a path has."""

    text: str
    is_folder: bool

    def applied_to(self, mode: int) -> int:
        return _edit(mode, self.text, is_folder=self.is_folder)


class FixedBits(NamedTuple):
    """The bits that a mode always sets, and those that it always clears."""

    granted: int = 0
    denied: int = 0


def parse_mode(mode: str | int | None, *, is_folder: bool = False) -> int | RelativeMode | None:
    """Parse a mode. Digits are octal, with or without a leading zero. Raises ``ValueError``."""
    if mode is None:
        return None
    text = str(mode)
    if re.fullmatch(SYMBOLIC_MODE, text):
        return _parse_symbolic(text, is_folder=is_folder)
    digits = text.lower().removeprefix("0o")
    if not re.fullmatch(r"[0-7]{3,5}", digits) or int(digits, 8) > _ALL:
        raise ValueError(f"mode must be {EXPECTED_MODE}, got {mode}")
    return int(digits, 8)


def known_mode(value: object, *, is_folder: bool = False) -> int | None:
    """Return the mode in a task's param, unless it is missing, unrendered, invalid or relative."""
    mode = _parse_if_valid(value, is_folder=is_folder)
    return mode if isinstance(mode, int) else None


def fixed_bits(value: object, *, is_folder: bool = False) -> FixedBits:
    """Return what the mode in a task's param decides: nothing if it is unrendered or invalid."""
    mode = _parse_if_valid(value, is_folder=is_folder)
    if mode is None:
        return FixedBits()
    granted = denied = _ALL
    for result in [mode] if isinstance(mode, int) else map(mode.applied_to, _STARTS):
        granted &= result
        denied &= ~result
    return FixedBits(granted, denied)


def leaves_reading_open(value: object) -> bool:
    """Return whether a task's mode is missing or, like ``+x``, does not say if others may read."""
    if not isinstance(_parse_if_valid(value), RelativeMode):
        return value is None
    granted, denied = fixed_bits(value)
    return not (granted | denied) & stat.S_IROTH


def modes_contradict(first: object, second: object) -> bool:
    """Return whether one of two tasks' modes sets a bit that the other one clears."""
    one, other = fixed_bits(first), fixed_bits(second)
    return bool(one.granted & other.denied or one.denied & other.granted)


def _parse_if_valid(value: object, *, is_folder: bool = False) -> int | RelativeMode | None:
    try:
        return parse_mode(str(value), is_folder=is_folder)
    except ValueError:
        return None


@lru_cache(maxsize=256)  # each item of a loop parses its mode several times
def _parse_symbolic(text: str, *, is_folder: bool) -> int | RelativeMode:
    mode = RelativeMode(text, is_folder)
    results = set(map(mode.applied_to, _STARTS))
    if any(mode.applied_to(result) != result for result in results):
        raise ValueError(f"mode {text} could change the file again in a second run: write x for X")
    return results.pop() if len(results) == 1 else mode


def _edit(mode: int, text: str, *, is_folder: bool) -> int:
    """Return what a symbolic mode makes of ``mode``."""
    for clause in text.split(","):
        who = re.split("[-+=]", clause)[0]
        scope = _bits(who or "a", _CLASSES)
        for operator, letters in re.findall(r"([-+=])(\w*)", clause):
            may_execute = is_folder or mode & _EXECUTE
            bits = scope & _bits(letters if may_execute else letters.replace("X", ""), _RIGHTS)
            if not who:
                bits &= ~_UMASK
            if operator == "=":
                mode &= ~scope
            mode = mode & ~bits if operator == "-" else mode | bits
    return mode


def _bits(letters: str, meanings: dict[str, int]) -> int:
    bits = 0
    for letter in letters:
        bits |= meanings[letter]
    return bits
