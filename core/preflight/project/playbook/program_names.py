"""Name the program of a one-off command, without its arguments, which may hold a password."""

from __future__ import annotations

from preflight.system.patterns import lazy_pattern

SCRIPT_MARK = " (script)"
"""Ends the shortened name of a script, if the name would look like a single command."""

# A program's name, after any plain assignments. In other scripts, the first word may be a value.
_PROGRAM = lazy_pattern(r"(?:\w+=[\w./:@%+,=*-]* +)*([\w./\\:+~-]+)(?:[ ;|&]|$)")
# Quoted text in which no command runs. In a shortened name, an ellipsis may end it.
_QUOTED = lazy_pattern(r"""(?<!\\)('[^']*('|…$)|"((?!\$\(|\\")[^"`])*("|…$))""")
# After a comment or a remaining quotation mark, it is unclear what is quoted.
_ANOTHER_COMMAND = lazy_pattern(r"""[;|\n`('"]|\s#|(?<![<>])&(?!>)""")


def program_of(command: str) -> str:
    """Return the only program that a command line runs, or "" if that is not plain to see."""
    found = _PROGRAM.match(command)
    return found[1] if found and not is_script(command) else ""


def is_script(command: str) -> bool:
    """Return whether a command line may have several commands, in ``sh`` or in PowerShell."""
    unquoted = _QUOTED.sub("", command.strip().removesuffix("&").removesuffix(";"))
    return command.endswith(SCRIPT_MARK) or _ANOTHER_COMMAND.search(unquoted) is not None
