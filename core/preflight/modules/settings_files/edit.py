"""What the formats share: the request, the result, and the way from bytes to text and back."""

from __future__ import annotations

import json
import re
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from typing import NamedTuple, cast

from preflight.parsing.nested import as_list
from preflight.parsing.source import pause_collector
from preflight.parsing.text_file import BOMS, DOS_END

Key = tuple[str, ...]
"""The names that lead to a value, such as a section and a key in it."""
Values = Mapping[str, object]

_UNDECODED = re.compile("[\udc80-\udcff]")


class KeyChange(NamedTuple):
    """A key's old and new value as text. ``None`` means that the key is absent."""

    key: Key
    before: str | None
    after: str | None


class Splice(NamedTuple):
    """Puts ``text`` in place of the characters from ``start`` up to ``end``."""

    start: int
    end: int
    text: str = ""


Editor = Callable[[str, Values, Sequence[Key]], tuple[str, list[KeyChange]]]
"""Takes a file's text, the values to set and the keys to remove."""


def edit_bytes(
    editor: Editor, data: bytes, values: Values, remove: Sequence[Key]
) -> tuple[bytes, list[KeyChange]]:
    """Return the new content and the changes.

    Raises ``ValueError`` with a message that follows the file's name. No message quotes a value,
    since any value may be a password.
    """
    bom = next((bom for bom in BOMS if data.startswith(bom)), b"")
    encoding = BOMS.get(bom, "utf-8")
    not_text = "is not a text file: save it as UTF-8, or as UTF-16 with a BOM"
    try:
        whole = data[len(bom) :].decode(encoding, "surrogateescape")
    except UnicodeDecodeError as exc:
        raise ValueError(not_text) from exc
    text = whole.rstrip(DOS_END)
    if "\0" in text:
        raise ValueError(not_text)
    if "\r" in text.strip() and "\n" not in text:
        raise ValueError("has lines that end with CR alone: convert them to LF or CRLF")
    is_ascii = json.dumps([values, remove], ensure_ascii=False).isascii()
    if not is_ascii and (undecoded := _UNDECODED.search(text)):
        raise ValueError(
            f"is not UTF-8 in line {line_number(text, undecoded.start())}, unlike the task's "
            "non-ASCII text: convert the file to UTF-8"
        )
    with pause_collector():
        edited, changes = editor(text, values, remove)
        added = [key for key, before, _ in changes if before is None]
        _expect_no_dotted_path(editor, text, [*added, *remove])
    if not changes:
        return data, []
    content = bom + (edited + whole[len(text) :]).encode(encoding, "surrogateescape")
    return content, [change._replace(before=_printable(change.before)) for change in changes]


def _expect_no_dotted_path(editor: Editor, text: str, keys: Iterable[Key]) -> None:
    """Refuse a name such as ``screen.width`` if the file has ``width`` inside ``screen``."""
    paths = [tuple(key[0].split(".")) for key in keys if len(key) == 1 and "." in key[0]]
    if paths and (found := editor(text, {}, paths)[1]):
        names = found[0].key
        in_values = "{" + ": {".join(names) + ": …" + "}" * len(names)
        fix = f"write {in_values} in values, or [[{', '.join(names)}]] in remove"
        raise ValueError(f"has {label(names)} as a nested key, but a dot is part of a name: {fix}")


def leaves(values: Values, parent: Key = ()) -> Iterator[tuple[Key, object]]:
    """Yield each value that is not a map with keys of its own."""
    for name, value in values.items():
        if inner := as_map(value):
            yield from leaves(inner, (*parent, str(name)))
        else:
            yield (*parent, str(name)), value


def keys_in(remove: object) -> list[Key]:
    """Convert the param ``remove``, in which an entry is a name or a list of names."""
    return [tuple(map(str, as_list(entry) or [entry])) for entry in as_list(remove)]


def check_keys(values: Values, remove: Sequence[Key]) -> None:
    """Raise ``ValueError`` if a key is a template, or is both set and removed."""
    is_set = {key[: index + 1] for key, _ in leaves(values) for index in range(len(key))}
    for key in sorted(key for key in is_set if re.search(r"\{\{.*\}\}", key[-1])):
        fix = """write the whole map as one expression, as in values: "{{ {item: 70} }}\""""
        raise ValueError(f"the key {key[-1]} is not evaluated as a template: {fix}")
    for key in filter(is_set.__contains__, remove):
        fix = "keep one, or write a nested key as a list, as in remove: [[screen, debug]]"
        raise ValueError(f"{label(key)} is both in values and in remove: {fix}")


def as_map(value: object) -> Values | None:
    return cast("Values", value) if isinstance(value, dict) else None


def spliced(text: str, splices: Iterable[Splice]) -> str:
    """Apply splices that do not overlap. Insertions at one position keep their order."""
    parts: list[str] = []
    position = 0
    for start, end, new in sorted(splices, key=lambda splice: splice[:2]):
        parts += text[position:start], new
        position = end
    return "".join([*parts, text[position:]])


def newline_of(text: str) -> str:
    """Return the line end of the first line."""
    return "\r\n" if text[: text.find("\n") + 1].endswith("\r\n") else "\n"


def line_number(text: str, position: int) -> int:
    return text.count("\n", 0, position) + 1


def label(key: Key) -> str:
    """Return a key's name for diffs and messages, such as ``screen.width``."""
    return ".".join(name if re.fullmatch(r"[^.\s]+", name) else f'"{name}"' for name in key)


def repeated(key: Key, text: str, first: int, second: int) -> ValueError:
    """Return the error for a key that is at two positions. Programs differ in which one counts."""
    lines = f"lines {line_number(text, first)} and {line_number(text, second)}"
    fix = "delete one of them, or use file_line if the program needs both"
    return ValueError(f"has {label(key)} twice, in {lines}: {fix}")


def _printable(text: str | None) -> str | None:
    return text and text.encode(errors="backslashreplace").decode()
