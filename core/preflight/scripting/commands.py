"""Split a script into the simple commands that are written out in it, without running anything."""

from __future__ import annotations

import re
from collections.abc import Sequence
from dataclasses import dataclass, field

from preflight.scripting.quoting import Place, places_of
from preflight.system.patterns import lazy_pattern

SHELLS = ("sh", "bash", "dash", "ash", "ksh", "zsh")
ASSIGNMENT = lazy_pattern(r"(?s)([A-Za-z_]\w*)=(.*)")

_KEYWORDS = ("!", "{", "if", "then", "elif", "else", "while", "until", "do")
# The programs that run another, each with those of its options that take a value.
_WRAPPERS = {
    "sudo": ("-u", "-g"),
    "doas": ("-u",),
    "env": ("-u", "-C"),
    "timeout": ("-s", "-k"),
    **dict.fromkeys(("nice", "ionice", "nohup", "time", "busybox", "exec"), ()),
}
_OPERATOR = lazy_pattern(r"\$\(|&&|\|\||&?>[>&|]?|<<-|<[<&>]?<?|[;&|()\n]")
_QUOTES: dict[Place, str] = {"bare": "'\"", "single": "'", "double": '"'}


@dataclass
class Command:
    """The ``words`` of a command, without their quotes and without redirections."""

    words: list[str] = field(default_factory=list[str])
    has_input: bool = False  # from a pipe, a file or a here-document
    has_output_file: bool = False

    @property
    def call(self) -> list[str]:
        """The program's base name and its arguments, without a prefix such as ``then sudo``."""
        wrapper, previous = "", ""
        for index, word in enumerate(self.words):
            name = word.rpartition("/")[2]
            is_option = wrapper and (re.match(r"[-\d]", word) or previous in _WRAPPERS[wrapper])
            if not (is_option or word in _KEYWORDS or ASSIGNMENT.match(word)):
                if name not in _WRAPPERS:
                    return [name, *self.words[index + 1 :]]
                wrapper = name
            previous = word
        return [""]


def inner_script(call: Sequence[str]) -> Sequence[str]:
    """Return the script of a call such as ``sh -c SCRIPT``, followed by ``$0`` and the rest."""
    if call[0] in SHELLS:
        for index, word in enumerate(call[1:], 1):
            if re.fullmatch(r"-[a-z]*c[a-z]*", word):
                return call[index + 1 :]
    return ()


def commands_in(script: str, *, powershell: bool = False) -> list[Command]:
    """Return the commands in the order in which they end. Nothing is expanded."""
    reader = _Reader()
    places = places_of(script, powershell=powershell)
    at = 0
    while at < len(script):
        char, place, length = script[at], places[at], 1
        if place in ("literal", "expanded"):  # a comment or a here-document
            reader.end_word()
            if char == "\n":
                reader.operator(char)
        elif char == ("`" if powershell else "\\") and place != "single":
            length = 2
            if (escaped := script[at + 1 : at + 2]) != "\n":
                reader.add(escaped)
        elif char in _QUOTES[place]:
            reader.add("")
        elif place == "single" or (place == "double" and not script.startswith("$(", at)):
            reader.add(char)
        elif found := _OPERATOR.match(script, at):
            reader.operator(found[0])
            length = len(found[0])
        elif powershell and char in "{}":
            reader.operator(";")
        elif char.isspace() or (powershell and char == ","):
            reader.end_word()
        else:
            reader.add(char)
        at += length
    reader.operator(";")
    return reader.commands


class _Reader:
    """Collects characters into words, and words into commands."""

    def __init__(self) -> None:
        self.commands: list[Command] = []
        self._command = Command()
        self._word: list[str] = []
        self._is_redirection = False  # the next word is a file, and no argument
        # For each open parenthesis: what a `$(` has interrupted, or None.
        self._outer: list[tuple[Command, list[str], bool] | None] = []

    def add(self, text: str) -> None:
        self._word.append(text)

    def end_word(self) -> None:
        if self._word:
            if not self._is_redirection:
                self._command.words.append("".join(self._word))
            self._word, self._is_redirection = [], False

    def operator(self, operator: str) -> None:
        if operator == "$(":
            self._outer.append((self._command, [*self._word, "$()"], self._is_redirection))
            self._command = Command(has_input=self._command.has_input)
            self._word, self._is_redirection = [], False
        elif "<" in operator or ">" in operator:
            self._redirect(operator)
        else:
            self._end_command(operator)

    def _redirect(self, operator: str) -> None:
        descriptor = "".join(self._word)
        if descriptor.isdigit():
            self._word = []
        self.end_word()
        self._is_redirection = True
        self._command.has_input |= "<" in operator
        self._command.has_output_file |= ">" in operator and descriptor != "2"

    def _end_command(self, operator: str) -> None:
        self.end_word()
        if operator == "\n" and not self._command.words and self._command.has_input:
            return  # a pipe continues in the next line
        if self._command.words or self._command.has_input:
            self.commands.append(self._command)
        is_piped = operator == "|" or (operator == "(" and self._is_redirection)  # as in > >(tee)
        self._command, self._is_redirection = Command(has_input=is_piped), False
        if operator == "(":
            self._outer.append(None)
        elif operator == ")" and self._outer and (outer := self._outer.pop()):
            self._command, self._word, self._is_redirection = outer
