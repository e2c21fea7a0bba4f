"""Edit the keys of an INI text, or of ``KEY=value`` lines without sections."""

from __future__ import annotations

import re
from collections.abc import Collection, Iterable, Iterator, Sequence
from contextlib import suppress
from typing import TypeVar, cast

from preflight.module_support.params import Scalar, as_text
from preflight.modules.settings_files.edit import (
    Key,
    KeyChange,
    Splice,
    Values,
    as_map,
    label,
    leaves,
    line_number,
    newline_of,
    repeated,
    spliced,
)
from preflight.modules.settings_files.ini_syntax import Section, Setting, parse

T = TypeVar("T", Section, Setting)

_EMPTY_SECTION = "(empty section)"
_LINE_BREAK = re.compile(r"[\r\n\0]")
_QUOTED = r""""(?>[^"\\]|\\.)*+"|"[^"]*+"|'[^']*+'"""
# After a quoted string, a number or a switch, ; and # can only begin a comment.
_CLEAR_COMMENT = re.compile(
    rf"({_QUOTED}|[-+]?\d[\w.%]*+|true|false|yes|no|on|off)([ \t]++[;#].*)", re.IGNORECASE
)
# After other text, they begin a comment for PHP, but belong to the value for systemd.
_POSSIBLE_COMMENT = re.compile(r"""[^"'\n]*?(?<![^ \t])((?:;|#[ \t]).*)""")
_WINDOWS_FOLDER = re.compile(r"[A-Za-z]:\\|.*\\.*\S\\$")


def check(values: Values, remove: Sequence[Key]) -> None:
    """Raise ``ValueError`` unless every name and value would be read back as it is written."""
    for key in remove:
        if len(key) > 2:
            raise ValueError(f"remove has {label(key)}, but INI has only [section, key]")
    for key, value in leaves(values):
        is_section = len(key) == 1 and as_map(value) is not None
        if problem := "" if is_section else _value_problem(key, value):
            raise ValueError(f"the value of {label(key)} {problem}")
        section, name = (key[0], "key") if is_section else (None, *key)[-2:]
        if not _is_readable(section, cast("str", name)):
            raise ValueError(f"{label(key)!r} cannot be a name in an INI file: correct it")


def _value_problem(key: Key, value: object) -> str:
    if value is None:
        return "is null, which INI does not have: write '' for an empty value, or use remove"
    if len(key) > 2 or not isinstance(value, Scalar):
        return "is a list or a nested map, which INI does not have: write it as one string"
    text = as_text(value)
    if _LINE_BREAK.search(text):
        return "has a line break, which would begin another key: remove it, as with | trim"
    in_quotes = """if the program reads quotes, write them too, as in '"text"'"""
    if text != text.strip():
        return f"begins or ends with a space, which programs ignore: remove it, or {in_quotes}"
    if text.endswith("\\") and not _WINDOWS_FOLDER.match(text):
        return f"ends with a backslash, which would join the next line: remove it, or {in_quotes}"
    if text.startswith('"') and text.count('"') == 1:
        return "opens a quote, which would join the next lines: close it"
    return ""


def _is_readable(section: str | None, name: str) -> bool:
    heading = "" if section is None else f"[{section}]\n"
    with suppress(ValueError):
        found = parse(f"{heading}{name}=value\n")[-1]
        names = [setting.name for setting in found.settings]
        return (found.name, names) == (section, [name]) and not _LINE_BREAK.search(
            name + (section or "")
        )
    return False


def edit(text: str, values: Values, remove: Sequence[Key]) -> tuple[str, list[KeyChange]]:
    named = [*remove, *(key for key, _ in leaves(values))]
    spellings = {key[:length] for key in named for length in (1, 2)}
    document = _Document(text, spellings)
    removed: list[KeyChange] = []
    if splices := set(document.removals(remove, removed)):
        document = _Document(spliced(text, splices), spellings)
    changes: list[KeyChange] = []
    edited = spliced(document.text, document.settings(values, changes))
    if changes:
        # A value can change the meaning of the lines around it, as by closing a stray quote.
        added = [key for key, old, _ in changes if old is None and values[key[0]] != {}]
        expected_count = document.key_count + len(added)
        del document  # it takes many times the file's size in memory
        result, unmet = _Document(edited, spellings), list[KeyChange]()
        list(result.settings(values, unmet))
        if unmet or result.key_count != expected_count:
            key = label((unmet or changes)[0].key)
            raise ValueError(
                f"would be read differently around {key} after the edit: use file_line"
            )
    return edited, changes + removed


class _Document:
    """A valid text. ``spellings`` has the sections and the keys that the task names."""

    def __init__(self, text: str, spellings: Collection[Key]) -> None:
        self.text = text
        self._spellings = spellings
        self._newline = newline_of(text)
        self._top, *self._sections = parse(text)
        self._by_name = _by_folded_name(self._sections)
        self._keys: dict[Key, dict[str, list[Setting]]] = {}
        settings = [each for section in (self._top, *self._sections) for each in section.settings]
        self.key_count = len(settings)
        first = next((each.separator for each in settings if each.separator), "=")
        equals_sign = " = " if first[0].isspace() else "="
        self._separator = ": " if ":" in first else equals_sign

    def removals(self, keys: Sequence[Key], changes: list[KeyChange]) -> Iterator[Splice]:
        """Yield the splices that remove keys and sections. Comment lines stay."""
        for key in dict.fromkeys(keys):
            found = [(key, setting)] if (setting := self._setting(key)) else []
            if len(key) == 1:
                for section in self._sections_at(key):
                    yield Splice(section.start, section.end)
                    found += [((*key, each.name), each) for each in section.settings]
                    if not section.settings:
                        changes.append(KeyChange(key, _EMPTY_SECTION, None))
            for each_key, each in found:
                changes.append(KeyChange(each_key, self._shown(each), None))
                yield Splice(each.start, each.end)

    def settings(self, values: Values, changes: list[KeyChange]) -> Iterator[Splice]:
        """Yield the splices that set the values."""
        new: dict[Key, list[tuple[str, str]]] = {}
        for key, value in leaves(values):
            if as_map(value) is not None:
                if not self._sections_at(key):
                    changes.append(KeyChange(key, None, _EMPTY_SECTION))
                    new[key] = []
            elif setting := self._setting(key):
                if splices := self._replacement(key, setting, cast("Scalar", value)):
                    changes.append(KeyChange(key, self._shown(setting), _text_of(value)))
                    yield from splices
            else:
                self._expect_place(key)
                changes.append(KeyChange(key, None, _text_of(value)))
                new.setdefault(key[:-1], []).append((key[-1], _text_of(value)))
        # New sections come last, since the last section's new keys have the same position.
        parents = sorted(new, key=lambda parent: bool(parent) and not self._sections_at(parent))
        is_open = self.text[-1:] not in ("", "\n")
        needs_gap = self.text.strip() and not re.search(r"\n\s*\n$", self.text[-4:])
        for parent in parents:
            position, indent = self._insertion(parent)
            lines = [
                f"{indent}{name}{self._separator}{text}".rstrip() for name, text in new[parent]
            ]
            if parent and not self._sections_at(parent):
                lines = [*([""] if needs_gap else []), f"[{parent[0]}]", *lines]
            if position == len(self.text):
                lines = [*([""] if is_open else []), *lines]
                is_open, needs_gap = False, True
            yield Splice(position, position, "".join(line + self._newline for line in lines))

    def _insertion(self, parent: Key) -> tuple[int, str]:
        """Return the position and the indentation for a section's new keys."""
        if not (sections := self._sections_at(parent)):
            return len(self.text), ""
        section = sections[0]  # Windows reads only the first section of a name
        if section.settings:
            indent = min((each.indent for each in section.settings), key=len)
            return section.settings[-1].end, indent
        if parent:
            return section.end, ""
        return self._sections[0].start if self._sections else len(self.text), ""

    def _replacement(self, key: Key, setting: Setting, value: Scalar) -> list[Splice]:
        """Return the splices that give a key its value, or none if it has that value."""
        whole = self.text[setting.value_start : setting.value_end]
        clear = _CLEAR_COMMENT.fullmatch(whole)
        old, comment = clear.groups() if clear else (whole, "")
        new = as_text(value)
        quote = old[0] if re.fullmatch(_QUOTED, old) else ""
        bare = old[1:-1] if quote else old
        if isinstance(value, bool) and bare in ("True", "False"):
            new = new.title()
        if setting.separator and new in (whole, old, bare):
            return []
        if quote and not re.fullmatch(_QUOTED, new):
            new = _in_quotes(key, new, quote)
        splices: list[Splice] = []
        kept = _CLEAR_COMMENT.fullmatch(new + comment)
        if kept and kept[1] == new:
            new += comment
        elif moved := comment or self._possible_comment(whole):
            # On a line of its own, the comment is kept and no program takes it for the value.
            line = setting.indent + moved.lstrip() + self._newline
            splices.append(Splice(setting.start, setting.start, line))
        if not setting.separator:
            new = (self._separator + new).rstrip()
        elif setting.separator.endswith((" =", "\t=", ":")) and not whole[:1].strip():
            new = f" {new}"
        return [*splices, Splice(setting.value_start, setting.value_end, new)]

    def _possible_comment(self, value: str) -> str:
        """Return what may be a comment, if the file shows that such a line is one."""
        found = _POSSIBLE_COMMENT.fullmatch(value)
        is_comment = found and re.search(rf"(?m)^[ \t]*{found[1][0]}", self.text)
        return found[1] if found and is_comment else ""

    def _expect_place(self, key: Key) -> None:
        """Refuse a new key that the file has in another place, where it would stay in force."""
        if len(key) > 1 and not self._sections_at(key[:1]):
            if any(each.name == key[0] and each.doubt for each in self._top.settings):
                raise ValueError(f"has {label(key[:1])} as a key, not a section: use file_line")
        elif len(key) == 1 and not self._top.settings:
            for section in self._sections:
                is_named = (section.name, key[0]) in self._spellings  # so the task means both
                if not is_named and any(each.name == key[0] for each in section.settings):
                    fix = f"write values: {{{section.name}: {{{key[0]}: …}}}}"
                    raise ValueError(f"has {label(key)} only in [{section.name}]: {fix}")

    def _shown(self, setting: Setting) -> str:
        whole = self.text[setting.value_start : setting.value_end]
        if not setting.separator and not setting.doubt:
            return "(no value)"
        clear = _CLEAR_COMMENT.fullmatch(whole)
        value = clear[1] if clear else whole.strip().replace("\r\n", "\n")
        return value[1:-1] if re.fullmatch(_QUOTED, value) else value

    def _sections_at(self, parent: Key) -> list[Section]:
        return self._matching(self._by_name, parent) if parent else [self._top]

    def _setting(self, key: Key) -> Setting | None:
        if len(parent := key[:-1]) > 1:
            return None
        if parent not in self._keys:
            settings = (each for section in self._sections_at(parent) for each in section.settings)
            self._keys[parent] = _by_folded_name(settings)
        found = self._matching(self._keys[parent], key)
        if not parent:  # these are often variables, where http_proxy is not HTTP_PROXY
            found = [each for each in found if each.name == key[0]]
        if len(found) > 1:
            raise repeated(key, self.text, found[0].start, found[1].start)
        if found and found[0].doubt:
            line = f"line {line_number(self.text, found[0].start)}"
            raise ValueError(f"has {label(key)} in {line}, which {found[0].doubt}: use file_line")
        return found[0] if found else None

    def _matching(self, by_name: dict[str, list[T]], key: Key) -> list[T]:
        """Prefer the exact name. Another letter case counts unless the task names that one too."""
        similar = by_name.get(_folded(key[-1]), [])
        exact = [each for each in similar if each.name == key[-1]]
        return exact or [each for each in similar if (*key[:-1], each.name) not in self._spellings]


def _by_folded_name(entries: Iterable[T]) -> dict[str, list[T]]:
    by_name: dict[str, list[T]] = {}
    for entry in entries:
        by_name.setdefault(_folded(entry.name or ""), []).append(entry)
    return by_name


def _folded(name: str) -> str:
    """Return a name in lower case, except for a part in quotes, as in Git's ``remote "A"``."""
    head, quote, rest = name.partition('"')
    return head.lower() + quote + rest


def _in_quotes(key: Key, text: str, old_quote: str) -> str:
    """Quote the new value of a key that was in quotes, so that it is read as it is written."""
    # Each kind has the characters that it cannot enclose. Only a file of variables is sure to have
    # a reader that knows both kinds.
    for_variable = {old_quote: "", '"': '"$`', "'": "'"}
    quotes = for_variable if len(key) == 1 else {old_quote: old_quote}
    for quote, special in quotes.items():
        if set(text).isdisjoint(special):
            return f"{quote}{text}{quote}"
    fix = "make the quotes and escapes that its program needs part of the value"
    raise ValueError(f"has {label(key)} in quotes, which cannot enclose the new value: {fix}")


def _text_of(value: object) -> str:
    return as_text(cast("Scalar", value))
