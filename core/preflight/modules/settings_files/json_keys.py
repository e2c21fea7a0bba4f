"""Edit the keys of a JSON text, which may have comments and trailing commas.

Python's JSON scanner does the parsing. It reads a copy of the text in which spaces stand for the
comments and the trailing commas, so a position in the copy is the same position in the file.
"""

from __future__ import annotations

import json
import re
from collections.abc import Iterator, Sequence
from typing import NamedTuple, cast

from preflight.modules.settings_files.edit import (
    Key,
    KeyChange,
    Splice,
    Values,
    as_map,
    label,
    leaves,
    newline_of,
    repeated,
    spliced,
)

# An unclosed string or comment matches too. Otherwise each later quote would start a new search.
_STRING = r'"(?>[^"\\]++|\\.)*+"?'
_COMMENT = re.compile(rf"{_STRING}|(//[^\r\n]*|/\*.*?\*/)|/\*.*", re.DOTALL)
_TRAILING_COMMA = re.compile(rf"{_STRING}|[\[{{]\s*+,|(,)(?=\s*+[\]}}])", re.DOTALL)
_NEXT_TOKEN = re.compile(r"[^\s,:]")
_COMMA = re.compile(r"\s*+,")
_REST_OF_LINE = re.compile(r"[ \t]*+(\r?\n)?")
_INDENT = re.compile(r"[ \t]*")
_FIRST_INDENT = re.compile(r'\n([ \t]++)"')
_FIRST_COLON = re.compile(rf"\s*\{{\s*{_STRING}( ?: ?)")
_DECODER = json.JSONDecoder()


class _Member(NamedTuple):
    """A key of an object, with the positions of its name and its value."""

    name: str
    start: int
    value_start: int
    end: int


def check(values: Values, _remove: Sequence[Key]) -> None:
    """Raise ``ValueError`` if no JSON file can hold the values."""
    for key, value in leaves(values):
        try:
            json.dumps(value, allow_nan=False)
        except (TypeError, ValueError) as exc:
            raise ValueError(f"JSON cannot hold the value of {label(key)}: use a string") from exc


def edit(text: str, values: Values, remove: Sequence[Key]) -> tuple[str, list[KeyChange]]:
    document = _Document(text)
    removed: list[KeyChange] = []
    if splices := list(document.removals(document.root, (), remove, removed)):
        document = _Document(spliced(document.text, splices))
    changes: list[KeyChange] = []
    splices = list(document.settings(document.root, (), values, changes))
    return spliced(document.text, splices), changes + removed


class _Document:
    """A valid text. Methods take an object by the position of its opening brace."""

    def __init__(self, text: str) -> None:
        self._newline = newline_of(text)
        self.text = self._uncommented = self._strict = text
        if self._problem():  # most files are strict JSON, and need neither of these slow searches
            self._uncommented = _COMMENT.sub(_blanked, text)
            self._strict = _TRAILING_COMMA.sub(_blanked, self._uncommented)
            if not self._strict.strip():
                start = text.rstrip() + self._newline if text.strip() else ""
                self.text = f"{start}{{}}{self._newline}"
                self._uncommented = self._strict = _COMMENT.sub(_blanked, self.text)
            if problem := self._problem():
                raise ValueError(f"is not valid JSON: {problem}: repair the file")
        self.root = self._next_token(0)
        if self._strict[self.root] != "{":
            raise ValueError("has no keys, because it is not a JSON object: use the 'file' module")
        indent, colon = _FIRST_INDENT.search(self._strict), _FIRST_COLON.match(self._strict)
        self._indent_step = indent[1] if indent else "  "
        self._colon = colon[1] if colon else ": "
        self._comma = ", " if self._colon.endswith(" ") else ","
        self._is_one_line = bool(colon) and "\n" not in self._strict.strip()

    def removals(
        self, brace: int, parent: Key, keys: Sequence[Key], changes: list[KeyChange]
    ) -> Iterator[Splice]:
        """Yield the splices that remove ``keys``, which are relative to this object."""
        if not keys:
            return
        below: dict[str, list[Key]] = {}
        for key in keys:
            below.setdefault(key[0], []).append(key[1:])
        members = self._members(brace)
        gone: set[_Member] = set()
        for name, member in self._named(members, parent, set(below)).items():
            key = (*parent, name)
            if () in below[name]:
                gone.add(member)
                changes.append(KeyChange(key, self._shown(member), None))
            elif self._strict[member.value_start] == "{":
                yield from self.removals(member.value_start, key, below[name], changes)
            else:
                self._refuse_indexes(member, key, [rest[0] for rest in below[name]])
        for member in gone:
            yield from self._deletion(member)
        kept = [member for member in members if member not in gone]
        if kept and members[-1] in gone and self._comma_after(members[-1]) is None:
            comma = cast("int", self._comma_after(kept[-1]))
            following = members[members.index(kept[-1]) + 1].start
            is_adjacent = not self.text[comma + 1 : following].strip(" \t")
            yield Splice(comma, following if is_adjacent else comma + 1)

    def settings(
        self, brace: int, parent: Key, values: Values, changes: list[KeyChange]
    ) -> Iterator[Splice]:
        """Yield the splices that merge ``values`` into this object."""
        members = self._members(brace)
        named = self._named(members, parent, set(values))
        for name, value in values.items():
            key, member, inner = (*parent, name), named.get(name), as_map(value)
            if member is None:
                added = leaves({name: value}, parent)
                changes += [KeyChange(leaf, None, _as_text(new)) for leaf, new in added]
            elif inner is not None and self._strict[member.value_start] == "{":
                yield from self.settings(member.value_start, key, inner, changes)
            elif not _is_equal(self._value(member), value):
                self._refuse_indexes(member, key, list(inner or ()))
                changes.append(KeyChange(key, self._shown(member), _as_text(value)))
                had_lines = "\n" in self._strict[member.value_start : member.end]
                indent = self._indent_at(member.start) if had_lines else None
                yield Splice(member.value_start, member.end, self._formatted(value, indent))
        if new := {name: value for name, value in values.items() if name not in named}:
            yield from self._additions(brace, members, new)

    def _additions(self, brace: int, members: list[_Member], new: Values) -> Iterator[Splice]:
        """Add keys at the end of an object, in the layout of its last key."""
        last = members[-1] if members else None
        end = last.end if last else brace + 1
        if self._is_one_line or (last and self._line_start(last.start) is None):
            entries = self._comma.join(self._entry(*item, None) for item in new.items())
            yield Splice(end, end, (self._comma if last else "") + entries)
            return
        indent = self._indent_at(last.start) if last else self._indent_at(brace) + self._indent_step
        lines = ",".join(
            self._newline + indent + self._entry(*item, indent) for item in new.items()
        )
        if last and self._comma_after(last) is None:
            yield Splice(end, end, ",")
        elif last:
            lines += ","
        # A comment after the last value stays next to that value.
        closing = self._next_token(end)
        end += len(self.text[end:closing].rstrip())
        if line_end := re.match(r"[ \t]*(?=\r?\n)", self.text[end:closing]):
            end += line_end.end()
        elif not last:
            lines += self._newline + self._indent_at(brace)
        yield Splice(end, end, lines)

    def _deletion(self, member: _Member) -> Iterator[Splice]:
        """Delete a key with its comma, and its line if nothing else is on that line."""
        start, end, comma = member.start, member.end, self._comma_after(member)
        if comma is not None and self.text[end:comma].strip(" \t"):
            yield Splice(comma, comma + 1)
        elif comma is not None:
            end = comma + 1
        rest = cast("re.Match[str]", _REST_OF_LINE.match(self.text, end))
        line_start = self._line_start(start)
        if not rest[1]:
            yield Splice(start, rest.end())
        elif line_start is None:
            yield Splice(start, end)
        else:
            yield Splice(line_start, rest.end())

    def _problem(self) -> str:
        try:
            _DECODER.decode(self._strict)
        except json.JSONDecodeError as exc:
            cause = exc.msg.removesuffix(" at").removesuffix(" starting")
            return f"{cause[0].lower()}{cause[1:]} in line {exc.lineno}, column {exc.colno}"
        except (RecursionError, ValueError):
            return "it is nested too deeply, or has a number with thousands of digits"
        return ""

    def _members(self, brace: int) -> list[_Member]:
        members: list[_Member] = []
        start = self._next_token(brace + 1)
        while self._strict[start] != "}":
            name, name_end = _DECODER.raw_decode(self._strict, start)
            value_start = self._next_token(name_end)
            _, end = _DECODER.raw_decode(self._strict, value_start)
            members.append(_Member(name, start, value_start, end))
            start = self._next_token(end)
        return members

    def _named(self, members: list[_Member], parent: Key, names: set[str]) -> dict[str, _Member]:
        found: dict[str, _Member] = {}
        for member in members:
            if member.name in found:
                first = found[member.name].start
                raise repeated((*parent, member.name), self.text, first, member.start)
            if member.name in names:
                found[member.name] = member
        return found

    def _refuse_indexes(self, member: _Member, key: Key, names: Sequence[str]) -> None:
        """Refuse ``{screens: {0: …}}``, which would put a map in place of the whole list."""
        if self._strict[member.value_start] == "[" and names and all(map(str.isdigit, names)):
            problem = f"has a list in {label(key)}, whose entries cannot be edited one by one"
            raise ValueError(f"{problem}: put the whole list in values")

    def _next_token(self, position: int) -> int:
        return cast("re.Match[str]", _NEXT_TOKEN.search(self._strict, position)).start()

    def _comma_after(self, member: _Member) -> int | None:
        comma = _COMMA.match(self._uncommented, member.end)
        return comma.end() - 1 if comma else None

    def _line_start(self, position: int) -> int | None:
        """Return the start of the line, if only indentation precedes the position."""
        while position and self.text[position - 1] in " \t":
            position -= 1
        return position if self.text[position - 1 : position] == "\n" else None

    def _indent_at(self, position: int) -> str:
        line_start = self.text.rfind("\n", 0, position) + 1
        return cast("re.Match[str]", _INDENT.match(self.text, line_start))[0]

    def _value(self, member: _Member) -> object:
        return _DECODER.raw_decode(self._strict, member.value_start)[0]

    def _shown(self, member: _Member) -> str:
        value = self._value(member)
        is_float = isinstance(value, float)  # which may have lost digits
        return self.text[member.value_start : member.end] if is_float else _as_text(value)

    def _entry(self, name: str, value: object, indent: str | None) -> str:
        return _as_text(name) + self._colon + self._formatted(value, indent)

    def _formatted(self, value: object, indent: str | None) -> str:
        """Format a value on lines that continue at ``indent``, or else on one line."""
        if indent is None:
            return json.dumps(value, ensure_ascii=False, separators=(self._comma, self._colon))
        step, separators = self._indent_step, (",", self._colon)
        text = json.dumps(value, ensure_ascii=False, indent=step, separators=separators)
        return text.replace("\n", self._newline + indent)


def _blanked(match: re.Match[str]) -> str:
    """Put spaces in place of the match if it has a group. The lines keep their numbers."""
    return re.sub(r"[^\n]", " ", match[0]) if match[1] else match[0]


def _as_text(value: object) -> str:
    return json.dumps(value, ensure_ascii=False)


def _is_equal(old: object, new: object) -> bool:
    """Compare as JSON does: 1 equals 1.0, but unlike in Python, it does not equal true."""
    if isinstance(old, list) and isinstance(new, list | tuple):
        olds, news = cast("list[object]", old), cast("Sequence[object]", new)
        return len(olds) == len(news) and all(map(_is_equal, olds, news))
    old_map, new_map = as_map(cast("object", old)), as_map(new)
    if old_map is not None and new_map is not None:
        same_keys = old_map.keys() == new_map.keys()
        return same_keys and all(_is_equal(old_map[name], new_map[name]) for name in old_map)
    return old == new and isinstance(old, bool) == isinstance(new, bool)
