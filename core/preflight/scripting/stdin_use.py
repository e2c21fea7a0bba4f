"""Tell whether a script visibly reads its standard input."""

from __future__ import annotations

from preflight.scripting.commands import SHELLS, Command, commands_in, inner_script

_PARTS_OF_GROUPS = {"{", "}", "while", "until", "for", "done", "if", "fi"}
# Without a file to read, these read their input.
_FILTERS = {
    *("cat", "tac", "sort", "uniq", "head", "tail", "cut", "base64", "envsubst"),
    *("gzip", "gunzip", "zcat", "bzip2", "bunzip2", "bzcat", "xz", "unxz", "xzcat"),
}
_DATABASE_CLIENTS = {"sqlite3", "psql", "mysql", "mariadb"}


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
    if inner := inner_script(command.call):
        return stdin_reader(inner[0])
    if {"--help", "--version"} & {*args}:
        return ""
    has_operand = any(not arg.startswith("-") or arg.startswith("--files") for arg in args)
    if program in _FILTERS:
        reads = command.has_output_file and not has_operand
    elif program in _DATABASE_CLIENTS:  # with a database, but without a statement
        reads = has_operand and len(args) == 1
    elif program == "dd":
        reads = not any(arg.startswith("if=") for arg in args)
    elif program in SHELLS:
        reads = not has_operand or args[0] == "-s"
    else:
        reads = program == "tee"
    return program if reads else ""
