"""Tell whether a script visibly reads its standard input."""

from __future__ import annotations

import re
from itertools import pairwise

from preflight.scripting.commands import SHELLS, Command, commands_in, inner_script

_PARTS_OF_GROUPS = {"{", "}", "while", "until", "for", "done", "if", "fi"}
# Without a file to read, these read their input.
_FILTERS = {
    *("cat", "tac", "sort", "uniq", "head", "tail", "cut", "base64", "envsubst"),
    *("gzip", "gunzip", "zcat", "bzip2", "bunzip2", "bzcat", "xz", "unxz", "xzcat"),
}
# The options that give a database client something else to do than to read its input. A short
# option may follow others in one word, as in -tAc, but not one that takes a value, as in -Ucarl.
_STATEMENT_OPTIONS = {
    "psql": r"-[^-dhpUvLoFPRT]*[cflV?]|--(command|file|list|help)",
    **dict.fromkeys(("mysql", "mariadb"), r"-[^-DhpPSu]*[eVI?]|--(exec|init-command|print)"),
    "sqlite3": r"--?(cmd|init|version|help|A)",
}
_SQLITE_OPTION_WITH_VALUE = r"--?(separator|newline|nullvalue|vfs)"
_STDIN_PATH = r"([\w-]+=)?/(dev/stdin|dev/fd/0|proc/self/fd/0)"
_INPUT_OPTION = r"--|-[A-Za-z]*[fi]|--(file|filename|input|import)"
# For these programs and subcommands, a dash is a plain character, a login or the standard output.
_OTHER_USES_OF_DASH = {
    *("echo", "printf", "tr", "grep", "test", "[", "set", "cd", "checkout", "switch"),
    *("su", "runuser", "zip", "grim", "scrot", "pdftotext", "ffmpeg"),
}


def stdin_reader(script: str) -> str:
    """Return the program in an ``sh`` script that reads the script's input, or "" if in doubt."""
    commands = commands_in(script)
    has_patterns = any(command.call[0] == "case" for command in commands)  # they look like commands
    if has_patterns or any(map(_feeds_other_commands, commands)):
        return ""
    return next((program for command in commands if (program := _reader(command))), "")


def _feeds_other_commands(command: Command) -> bool:
    """Return whether this redirects the input of a whole group, loop or shell."""
    return command.has_input and (command.call == [""] or command.words[0] in _PARTS_OF_GROUPS)


def _reader(command: Command) -> str:
    if command.has_input:
        return ""
    program, *args = command.call
    if inner := inner_script(["sh", *args] if program in ("su", "runuser") else command.call):
        return stdin_reader(inner[0])
    if {"--help", "--version"} & {*args}:
        return ""
    if any(re.fullmatch(_STDIN_PATH, arg) for arg in args) or _reads_dash(program, args):
        return program
    has_operand = any(not arg.startswith("-") or arg.startswith("--files") for arg in args)
    if program in _FILTERS:
        reads = command.has_output_file and not has_operand
    elif program in _STATEMENT_OPTIONS:
        reads = not _has_statement(program, args)
    elif program == "dd":
        reads = not any(arg.startswith("if=") for arg in args)
    elif program in SHELLS:
        reads = not has_operand or args[0] == "-s"
    else:
        reads = program == "tee"
    return program if reads else ""


def _reads_dash(program: str, args: list[str]) -> bool:
    """Return whether a ``-`` stands for the input. As the value of most options, it does not."""
    mode = " ".join(args)
    if program == "tar" and re.search(r"^[A-Za-z]*c|(^| )(-[A-Za-z]*c|--create)", mode):
        return False  # it writes the archive to its output
    return any(
        word == "-"
        and _OTHER_USES_OF_DASH.isdisjoint((program, previous))
        and (not previous.startswith("-") or re.fullmatch(_INPUT_OPTION, previous))
        for previous, word in pairwise([program, *args])
    )


def _has_statement(client: str, args: list[str]) -> bool:
    """Return whether a database client gets a statement or a file in its arguments."""
    if any(re.match(_STATEMENT_OPTIONS[client], arg) for arg in args):
        return True
    operands = [
        word
        for previous, word in pairwise([client, *args])
        if not word.startswith("-") and not re.fullmatch(_SQLITE_OPTION_WITH_VALUE, previous)
    ]
    return client == "sqlite3" and len(operands) > 1  # its statements follow the database
