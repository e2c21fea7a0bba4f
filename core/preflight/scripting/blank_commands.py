"""Find a blank value in a path at which a command deletes many files, or changes owners or modes.

Only a recursive command or a wildcard counts, as one named file is no great loss and may be meant.
The params have the marks of :mod:`preflight.templating.blank_parts`. A path is followed through the
script's own variables and its working directory, as far as these are written out.
"""

from __future__ import annotations

import re
from collections.abc import Iterator, Sequence
from itertools import takewhile
from typing import NamedTuple

from preflight.interfaces.module import Args
from preflight.parsing.nested import as_dict, as_list
from preflight.scripting.commands import ASSIGNMENT, Command, commands_in, inner_script
from preflight.scripting.shebang import read_shebang
from preflight.templating.blank_parts import blank_names, blank_parts, without_marks

_REMOVERS = ("rm", "shred", "remove-item", "del", "erase", "rd", "ri")
# A program harms a whole tree only with an argument that matches its pattern.
_RECURSIVE_WITH = {
    **dict.fromkeys((*_REMOVERS, "rmdir"), r"-[dfiIvx]*[rR].*|--rec.*|(/\w)*/[sS](/\w)*"),
    **dict.fromkeys(("chown", "chgrp", "chmod"), r"-[a-zA-Z]*R[a-zA-Z]*|--recursive"),
    "find": r"-delete|(.*/)?(rm|chown|chgrp|chmod)",
    "rsync": r"--del(ete.*)?",
    "robocopy": r"(?i)/(mir|purge)",
    "icacls": r"(?i)/t",
    "takeown": r"(?i)/r",
}
_TESTS = ("[", "[[", "test", "case")
_DECLARATIONS = ("export", "local", "readonly", "declare")
_VARIABLE = re.compile(r"\$(?:env:)?(\w+)|\$\{(\w+)\}")
_REQUIRED_VARIABLE = re.compile(r"\$\{(\w+):\?")
# Without quotes, a blank value leaves `[ -n ]`, which is true.
_UNQUOTED_TEST = re.compile(r"""((?:(?<!\[)\[|\btest) +(?:! +)?-n) +[^\s"'`;&|()]+(?![^\s;&|)])""")
_MAX_VALUE_CHARS = 4096  # a script that doubles a variable must not fill the memory


class BlankPath(NamedTuple):
    """The ``name`` of a blank value, and the ``program`` that gets it."""

    name: str
    program: str


def blank_path_in(params: Args, *, powershell: bool) -> BlankPath | None:
    """Return the first such path in the marked params of ``shell`` or ``powershell``."""
    variables = {str(name): str(value) for name, value in as_dict(params.get("env")).items()}
    args = [str(arg) for arg in as_list(params.get("args"))]
    script = str(params.get("script") or "")
    shebang = read_shebang(script)
    powershell |= shebang is not None and shebang.is_powershell
    walk = _Walk(variables, str(params.get("working_dir") or ""), powershell=powershell)
    walk.note_tests(Command([str(word) for word in as_list(params.get("unless"))]).call)
    if cmd := params.get("cmd"):
        return next(walk.call(Command([str(cmd), *args]).call), None)
    if shebang and not (shebang.is_shell or shebang.is_powershell):
        return None
    return next(walk.script(script, ["", *args]), None)


class _Walk:
    """Goes through commands in order, and remembers what they have set and tested."""

    def __init__(self, variables: dict[str, str], folder: str, *, powershell: bool) -> None:
        self._variables = variables
        self._folder = folder
        self._powershell = powershell
        self._tested: set[str] = set()

    def script(self, script: str, args: Sequence[str]) -> Iterator[BlankPath]:
        self._variables |= {str(number): arg for number, arg in enumerate(args)}
        previous = [""]
        for written in commands_in(_UNQUOTED_TEST.sub(r"\1", script), powershell=self._powershell):
            for name in _REQUIRED_VARIABLE.findall(" ".join(written.words)):
                self._tested.update(blank_names(self._variables.get(name, "")))
            if self._assign(written):
                continue
            call = Command([self._expand(word) for word in written.words]).call
            self.note_tests(call)
            if written.has_input and self._removes_its_input(call, previous):
                yield from self._blank_paths(previous[0], _paths_of(previous))
            yield from self.call(call)
            previous = call

    def call(self, call: Sequence[str]) -> Iterator[BlankPath]:
        program, args = call[0].lower().removesuffix(".exe"), call[1:]
        if inner := inner_script(call):
            yield from self.script(inner[0], inner[1:])
        elif program == "cmd" and args:
            yield from self.call(Command(" ".join(args[1:]).split()).call)
        elif program == "for" and args:
            paths = map(self._resolve, filter(without_marks, args[2:]))
            self._variables[args[0]] = next(filter(blank_parts, paths), "$")[:_MAX_VALUE_CHARS]
        elif program in ("cd", "pushd", "set-location"):
            self._folder = self._resolve(args[-1]) if args else ""
        elif _is_recursive(program, args):
            yield from self._blank_paths(call[0], _paths_of(call))
        elif program in _REMOVERS:
            paths = [
                path for path in _paths_of(call) if _has_wildcard(program, self._resolve(path))
            ]
            yield from self._blank_paths(call[0], paths)

    def note_tests(self, call: Sequence[str]) -> None:
        """Note the values that a command tests. ``[ -d /media/BLANK ]`` is no test of the value."""
        if inner := inner_script(call):
            for command in commands_in(_UNQUOTED_TEST.sub(r"\1", inner[0])):
                self.note_tests(command.call)
        # In PowerShell, a condition in parentheses begins with an operator or with the value.
        is_condition = self._powershell and not re.match("[A-Za-z]", call[0])
        if call[0] in _TESTS or is_condition:
            compares = call[0] == "case" or {"=", "==", "!=", "-eq", "-ne"} & {*call}
            for word in call:
                if compares or not without_marks(word):
                    self._tested.update(blank_names(word))

    def _assign(self, command: Command) -> bool:
        """Note the variables that a command sets, and return whether that is all it does."""
        words = command.words
        if self._powershell:
            found = re.fullmatch(r"(?s)\$(\w+) ?= ?(.*)", " ".join(words))
            assignments = [found]
        else:
            sets_only = command.call[0] in ("", *_DECLARATIONS)
            assignments = [ASSIGNMENT.match(word) for word in words if sets_only]
        for found in filter(None, assignments):
            self._variables[found[1]] = self._expand(found[2])[:_MAX_VALUE_CHARS]
        return any(assignments)

    def _expand(self, word: str) -> str:
        return _VARIABLE.sub(lambda found: self._variables.get(found[1] or found[2], "$"), word)

    def _removes_its_input(self, call: Sequence[str], previous: Sequence[str]) -> bool:
        if self._powershell:
            return call[0].lower() in _REMOVERS
        return previous[0] == "find" and call[0] == "xargs" and "rm" in call

    def _resolve(self, path: str) -> str:
        is_absolute = re.match(r"[/\\~$]|\w:", without_marks(path))
        return path if is_absolute or not self._folder else f"{self._folder}/{path}"

    def _blank_paths(self, program: str, words: Sequence[str]) -> Iterator[BlankPath]:
        # A blank word is no path. It may stand for optional flags or for a list of files.
        for path in map(self._resolve, filter(without_marks, words)):
            for name in blank_parts(path):
                if name not in self._tested:
                    yield BlankPath(name, program)


def _is_recursive(program: str, args: Sequence[str]) -> bool:
    pattern = _RECURSIVE_WITH.get(program)
    return pattern is not None and any(re.fullmatch(pattern, arg) for arg in args)


def _has_wildcard(program: str, path: str) -> bool:
    """The ``del`` of cmd.exe reads a folder as a wildcard for all files in that folder."""
    plain = without_marks(path)
    return bool(re.search(r"[*?\[]", plain)) or (
        program in ("del", "erase") and plain.endswith("\\")
    )


def _paths_of(call: Sequence[str]) -> list[str]:
    program, args = call[0], call[1:]
    if program == "find":  # its other arguments are patterns
        return list(takewhile(lambda arg: not re.match(r"-[a-z]|[!(]", arg), args))
    operands = [
        arg
        for before, arg in zip(call, args, strict=False)
        if not arg.startswith("-") and before.lower() not in ("--exclude", "-exclude")
    ]
    return operands[1:] if program in ("chown", "chgrp", "chmod") else operands
