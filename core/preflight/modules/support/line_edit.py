"""Edit part of a text file, preserving every other byte."""

from __future__ import annotations

import codecs
import re
import time
from collections.abc import Callable

import msgspec

from preflight.project.parsing.regexes import REGEX_TIMEOUT_S, compile_regex

DEFAULT_MARKER = "# {mark} PREFLIGHT BLOCK"

_BOMS = {
    codecs.BOM_UTF8: "utf-8",
    codecs.BOM_UTF16_LE: "utf-16-le",
    codecs.BOM_UTF16_BE: "utf-16-be",
}
_COMMENTED_HEADING = re.compile(r"\s*(\[.*?\])\s*[#;]")
_COMMENT = re.compile(r"^\s*[#;]")


class LineEdit(msgspec.Struct, frozen=True, kw_only=True):
    """An edit of a line or a block. Comparisons ignore surrounding whitespace.

    ``like`` and ``after`` are patterns in which ``*`` matches any text. ``line`` replaces the last
    match of ``like``, or else the last commented-out match. Failing that, it is inserted after the
    last match of ``after``, or appended. If ``after`` is a section heading, such as ``[Seat:*]``,
    only that section is searched.

    With ``absent``, all lines that equal ``line`` or match ``like`` are removed.

    ``regex`` selects lines instead of ``like``, or with ``replace`` any text. With ``marker``, the
    lines between two markers become ``block``.
    """

    line: str = ""
    like: str = ""
    after: str = ""
    before: str = ""
    regex: str = ""
    replace: str | None = None
    block: str = ""
    marker: str = ""
    absent: bool = False

    def apply(self, data: bytes) -> bytes:
        """Return the edited content. Raises ``ValueError`` if the edit is impossible."""
        bom = next((bom for bom in _BOMS if data.startswith(bom)), b"")
        encoding = _BOMS.get(bom, "utf-8")
        try:
            text = data[len(bom) :].decode(encoding, "surrogateescape")
        except UnicodeDecodeError as exc:
            raise ValueError("is not a text file") from exc
        try:
            text = self._edit_lines(text) if self.replace is None else self._substitute(text)
        except TimeoutError as exc:
            message = f"takes more than {REGEX_TIMEOUT_S} s to search: simplify regex"
            raise ValueError(message) from exc
        return bom + text.encode(encoding, "surrogateescape")

    def _edit_lines(self, text: str) -> str:
        lines = re.findall(r"[^\n]*\n|[^\n]+", text)
        selected = {line for line in lines if self._equals(line) or matches(self.like, line)}
        if self.regex:
            selected |= _search(self.regex, lines)
        if self.marker:
            self._set_block(lines)
        elif self.absent:
            lines = [line for line in lines if line not in selected]
        else:
            self._set_line(lines, selected)
        return "".join(lines)

    def _substitute(self, text: str) -> str:
        import regex  # deferred: slow to import

        ending = "\r\n" if text.count("\r\n") == text.count("\n") > 0 else "\n"
        pattern, replacement = compile_regex(self.regex, re.MULTILINE), self.replace or ""
        try:
            edited = pattern.sub(replacement, text.replace(ending, "\n"), timeout=REGEX_TIMEOUT_S)
        except (regex.error, IndexError) as exc:
            raise ValueError(f"cannot be edited, because replace is invalid: {exc}") from exc
        if pattern.sub(replacement, edited, timeout=REGEX_TIMEOUT_S) != edited:
            raise ValueError("would change again on every run: make regex skip the replaced text")
        return edited.replace("\n", ending)

    def _set_block(self, lines: list[str]) -> None:
        begin, end = (self.marker.replace("{mark}", mark) for mark in ("BEGIN", "END"))
        markers = [begin.strip(), end.strip()]
        body = self.block.replace("\r\n", "\n").removesuffix("\n").split("\n")
        if any(line.strip() in markers for line in body):
            raise ValueError("cannot hold a block that contains its own marker: change marker")
        block = [] if self.absent or not self.block else [begin, *body, end]
        positions = [index for index, line in enumerate(lines) if line.strip() in markers]
        if not positions:
            if block:
                self._insert(lines, block)
        elif [lines[index].strip() for index in positions] != markers:
            raise ValueError(f"must have one {begin!r}, then one {end!r}: repair the markers")
        elif block:
            first, last = positions
            lines[first + 1 : last] = [line + _line_ending(lines[first]) for line in body]
        else:
            del lines[positions[0] : positions[1] + 1]

    def _equals(self, line: str) -> bool:
        return bool(self.line) and line.strip() == self.line.strip()

    def _is_anchor(self, line: str) -> bool:
        heading = _COMMENTED_HEADING.match(line)
        anchor = self.after or self.before
        return matches(anchor, line) or (heading is not None and matches(anchor, heading[1]))

    def _set_line(self, lines: list[str], selected: set[str]) -> None:
        first, end, insert_at = 0, len(lines), len(lines)
        if self.after:
            insert_at = 1 + _last_index(lines, 0, end, self._is_anchor)
        if self.after.startswith("["):
            headings = (
                index for index in range(insert_at, end) if lines[index].lstrip().startswith("[")
            )
            first, end = insert_at, next(headings, end) if insert_at else 0
        match = _last_index(lines, first, end, lambda line: line in selected)
        if match < 0:
            match = _last_index(
                lines, first, end, lambda line: matches(self.like, _COMMENT.sub("", line))
            )
        if match >= 0:
            old = lines[match]
            if not self._equals(old):
                lines[match] = old[: -len(old.lstrip())] + self.line.strip() + _line_ending(old)
            return
        self._insert(lines, [self.line])

    def _insert(self, lines: list[str], new_lines: list[str]) -> None:
        index = len(lines)
        if self.after or self.before:
            anchor = _last_index(lines, 0, len(lines), self._is_anchor)
            if anchor < 0:
                raise ValueError(f"has no line matching {self.after or self.before!r}")
            index = anchor + 1 if self.after else anchor
        ending = _line_ending(lines[0]) or "\n" if lines else "\n"
        if index and not _line_ending(lines[index - 1]):
            lines[index - 1] += ending
        lines[index:index] = [line + ending for line in new_lines]


def check_regex(pattern: str) -> None:
    """Raise ``ValueError`` if the regular expression is invalid."""
    try:
        compile_regex(pattern)
    except ValueError as exc:
        raise ValueError(f"regex is not a valid regular expression: {exc}") from exc


def _search(pattern: str, lines: list[str]) -> set[str]:
    """Return the lines that contain a match, within one time limit for all of them."""
    search, deadline = compile_regex(pattern).search, time.process_time() + REGEX_TIMEOUT_S
    return {
        line
        for line in lines
        if search(line.rstrip("\r\n"), timeout=max(0, deadline - time.process_time()))
    }


def matches(pattern: str, line: str) -> bool:
    """Return whether a line matches a pattern, in linear time. An empty one matches nothing."""
    text = line.strip()
    head, *middle = pattern.strip().split("*")
    if not middle:
        return bool(head) and text == head
    tail = middle.pop()
    if not text.startswith(head):
        return False
    index = len(head)
    for part in middle:
        index = text.find(part, index)
        if index < 0:
            return False
        index += len(part)
    return text.endswith(tail) and len(text) - len(tail) >= index


def _last_index(lines: list[str], first: int, end: int, predicate: Callable[[str], bool]) -> int:
    return next((index for index in range(end - 1, first - 1, -1) if predicate(lines[index])), -1)


def _line_ending(line: str) -> str:
    return "\r\n" if line.endswith("\r\n") else "\n" if line.endswith("\n") else ""
