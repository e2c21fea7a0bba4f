"""Name the program of a one-off command, without its arguments, which may hold a password."""

from __future__ import annotations

from preflight.system.patterns import lazy_pattern

# A program's name, after any plain assignments. In other scripts, the first word may be a value.
_PROGRAM = lazy_pattern(r"(?:\w+=[\w./:@%+,=*-]* +)*([\w./\\:+~-]+)(?:[ ;|&]|$)")


def program_of(command: str) -> str:
    """Return the program that a command line runs, or "" if that is not plain to see."""
    return found[1] if (found := _PROGRAM.match(command)) else ""
