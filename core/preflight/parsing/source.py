"""Parse YAML conservatively: anything but an obvious number, boolean or null stays a string.

Source positions are kept, so that every problem has a line and a column.

The loaders call :func:`read_source` or :func:`parse_source`. PyYAML only builds the tree of nodes.
A :class:`Builder` turns that tree into plain values, and the resulting :class:`Source` keeps both,
to look up the position of a value later. Files written for Ansible use a subclass of the builder.
"""

from __future__ import annotations

import contextlib
import errno
import gc
import os
import re
from collections.abc import Generator, Iterator, Sequence
from functools import cached_property
from pathlib import Path
from typing import TypeAlias, cast

import yaml
from yaml.reader import ReaderError

from preflight.errors import ConfigError, Problem
from preflight.parsing.ansible_vault import VAULT_ADVICE
from preflight.parsing.nested import KeyPath, json_pointer
from preflight.parsing.syntax import (
    MAX_DEPTH,
    TOO_DEEP,
    control_character_problem,
    second_document_problem,
    syntax_problem,
)
from preflight.parsing.text_file import (
    COMMENT_HINT,
    decode,
    encoding_message,
    paste_error_hint,
    read_limited,
)

DocumentPath: TypeAlias = Sequence[str | int]
"""The keys and indexes that lead to a value in a document."""

_MAX_NODES = 2_000_000  # keys and values as written: 20 for each of 100,000 hosts
_MAX_VALUES = 500_000  # how many values aliases may add to a document

# Only numbers that round-trip are numbers. 0644, 1e3, 1.10, +1 and 1_000 stay strings, so they
# reach the target exactly as written.
_INT = re.compile(r"0|-?[1-9][0-9]*")
_FLOAT = re.compile(r"-?(0|[1-9][0-9]*)\.[0-9]+")
_KEYWORDS: dict[str, object] = {
    "": None,
    **dict.fromkeys(("~", "null", "Null", "NULL"), None),
    **dict.fromkeys(("true", "True", "TRUE"), True),
    **dict.fromkeys(("false", "False", "FALSE"), False),
}
_TAG = "tag:yaml.org,2002:"
_COMMENT = re.compile(r"\s+#[^\s#]")
PLAIN = "plain"  # the tag of an unquoted, untagged scalar; scalar() decides its type


class _TooManyNodesError(Exception):
    """A file has more than ``_MAX_NODES`` keys and values."""


class _Resolver:
    """Loader hooks that disable PyYAML's type guessing, and limit the nesting depth and the size.

    libyaml composes recursively in C, where very deep nesting would overflow the stack. A node
    takes hundreds of bytes of memory, although it may take only two bytes in the file.
    """

    _depth = 0
    _nodes = 0

    def resolve(self, kind: type, value: str, implicit: tuple[bool, bool] | bool) -> str:
        if kind is yaml.ScalarNode:
            return PLAIN if isinstance(implicit, tuple) and implicit[0] else f"{_TAG}str"
        return f"{_TAG}seq" if kind is yaml.SequenceNode else f"{_TAG}map"

    def descend_resolver(self, parent: object, index: object) -> None:
        self._depth += 1
        if self._depth > MAX_DEPTH:
            raise yaml.YAMLError(TOO_DEEP)
        self._nodes += 1
        if self._nodes > _MAX_NODES:
            raise _TooManyNodesError

    def ascend_resolver(self) -> None:
        self._depth -= 1


# libyaml is ten times faster, but is not available everywhere.
SAFE_LOADER = cast("type[yaml.SafeLoader]", getattr(yaml, "CSafeLoader", yaml.SafeLoader))
_LOADER = cast("type[yaml.SafeLoader]", type("_Loader", (_Resolver, SAFE_LOADER), {}))


@contextlib.contextmanager
def pause_collector() -> Generator[None]:
    """Disable the cyclic garbage collector while a large document is built.

    It otherwise takes two thirds of the time needed to load 10,000 targets.
    """
    enabled = gc.isenabled()
    gc.disable()
    try:
        yield
    finally:
        if enabled:
            gc.enable()


class Source:
    """A parsed YAML document with its file name and source positions."""

    def __init__(self, file: str, data: object, root: yaml.Node | None, text: str = "") -> None:
        self.file = file
        self._text = text
        self.data = data
        self.root = root

    @cached_property
    def lines(self) -> list[str]:
        return self._text.splitlines()

    def scalars(self) -> Iterator[tuple[yaml.ScalarNode, KeyPath]]:
        """Yield each single value as it was written, with its path."""
        pending: list[tuple[yaml.Node | None, KeyPath]] = [(self.root, ())]
        while pending:
            node, path = pending.pop()
            if isinstance(node, yaml.MappingNode):
                pending += [(value, (*path, key.value)) for key, value in node.value]
            elif isinstance(node, yaml.SequenceNode):
                pending += [(value, (*path, index)) for index, value in enumerate(node.value)]
            elif isinstance(node, yaml.ScalarNode):
                yield node, path

    def position(self, path: DocumentPath, *, key: bool = False) -> tuple[int, int]:
        """Return the 1-based line and column of ``path``, or of its nearest existing ancestor.

        With ``key``, return the position of the last key rather than of its value.
        """
        node = self.root
        mark = node.start_mark if node is not None else None
        for index, step in enumerate(path):
            last = index == len(path) - 1
            if isinstance(node, yaml.MappingNode):
                pairs = [(k, v) for k, v in node.value if k.value == step]
                if not pairs:
                    break
                key_node, node = pairs[-1]
                mark = key_node.start_mark if (key and last) else node.start_mark
            elif isinstance(node, yaml.SequenceNode) and isinstance(step, int):
                if step >= len(node.value):
                    break
                node = node.value[step]
                mark = node.start_mark
        return (mark.line + 1, mark.column + 1) if mark is not None else (1, 1)

    def problem(self, message: str, path: DocumentPath = (), *, key: bool = False) -> Problem:
        """Return a problem located at ``path``."""
        line, column = self.position(path, key=key)
        source_line = "".join(self.lines[line - 1 : line])
        is_comment = not key and _COMMENT.match(source_line, column - 1)
        message = paste_error_hint(source_line) or (COMMENT_HINT if is_comment else message)
        return Problem(
            message, file=self.file, line=line, column=column, pointer=json_pointer(path)
        )


def read_source(path: Path) -> Source:
    """Read a YAML file. Raises :class:`ConfigError` with all of its YAML errors."""
    return parse_source(str(path), read_text(path))


def read_text(path: Path) -> str:
    """Read and decode a text file of limited size. Raises :class:`ConfigError`."""
    name = str(path)
    try:
        raw = read_limited(path)
    except OSError as exc:
        hint = _read_error_hint(name, exc)
        raise ConfigError(
            [Problem(f"cannot be read: {exc.strerror or exc}; {hint}", file=name)]
        ) from exc
    try:
        return decode(raw)
    except UnicodeDecodeError as exc:
        line = raw.count(b"\n", 0, exc.start) + 1
        raise ConfigError([Problem(encoding_message(exc), file=name, line=line)]) from exc


def _read_error_hint(name: str, exc: OSError) -> str:
    from preflight.parsing.missing_file import in_nearby_folder, with_similar_name  # rarely needed

    if exc.errno == errno.EFBIG:
        return "split it"
    if not os.path.isfile(name):
        meant = in_nearby_folder(name, Path()) or with_similar_name(name, Path())
        if meant:
            return f"did you mean {meant}?"
    return "check the path" if os.path.isabs(name) else "check the path and the current folder"


@pause_collector()
def parse_source(file: str, text: str, builder_type: type[Builder] | None = None) -> Source:
    """Parse YAML text; ``file`` is the name used in error messages."""
    try:
        root = _compose(file, text)
    except _TooManyNodesError:
        message = f"exceeds the limit of {_MAX_NODES:,} keys and values: split it"
        raise ConfigError([Problem(message, file=file)]) from None
    except yaml.MarkedYAMLError as exc:
        raise ConfigError([syntax_problem(file, text, exc)]) from exc
    except ReaderError as exc:
        raise ConfigError([control_character_problem(file, text, chr(exc.character))]) from exc
    except (yaml.YAMLError, RecursionError) as exc:
        reason = str(exc).splitlines()[0] or "nested too deeply"
        raise ConfigError([Problem(f"invalid YAML: {reason}", file=file)]) from exc
    # A literal value takes at least two characters.
    builder = (builder_type or Builder)(file, max_values=_MAX_VALUES + len(text) // 2)
    try:
        data = builder.build(root, ()) if root is not None else None
    except RecursionError:
        raise ConfigError([Problem("is nested too deeply", file=file)]) from None
    if builder.problems:
        lines = text.splitlines()
        for problem in builder.problems:
            problem.message = (
                paste_error_hint("".join(lines[problem.line - 1 : problem.line])) or problem.message
            )
        raise ConfigError(builder.problems)
    return Source(file, data, root, text)


def _compose(file: str, text: str) -> yaml.Node | None:
    """Return the only document that has content, so that a trailing ``---`` does no harm."""
    root: yaml.Node | None = None
    for node in yaml.compose_all(text, Loader=_LOADER):
        if node.tag == PLAIN and not node.value:
            continue
        if root is not None:
            raise ConfigError([second_document_problem(file, text, node.start_mark.line)])
        root = node
    return root


def scalar(text: str) -> object:
    """Parse an unquoted scalar as null, a boolean or a number, or else keep it as a string."""
    if text in _KEYWORDS:
        return _KEYWORDS[text]
    if _INT.fullmatch(text) and len(text) <= 18:  # longer integers may not fit in 64 bits
        return int(text)
    if _FLOAT.fullmatch(text) and repr(float(text)) == text:
        return float(text)
    return text


def _is_merge(key: yaml.Node) -> bool:
    return key.tag == PLAIN and key.value == "<<"


class Builder:
    """Converts YAML nodes to plain values, collecting problems along the way."""

    last_key_wins = False  # or else a repeated key is an error

    def __init__(self, file: str, *, max_values: int) -> None:
        self.problems: list[Problem] = []
        self._file = file
        self._ancestors: set[int] = set()
        self._remaining = max_values

    def build(self, node: yaml.Node, path: KeyPath) -> object:
        """Return the value of a node, or ``None`` if it is invalid."""
        if not self._count_values(1, node, path):
            return None
        if id(node) in self._ancestors:
            return self._report("an alias refers to a value that contains it", node, path)
        if isinstance(node, yaml.ScalarNode):
            return self.value_of(node, path)
        if not node.tag.startswith(_TAG):
            return self._report(f"the tag {node.tag} is not supported: remove it", node, path)
        self._ancestors.add(id(node))
        try:
            if isinstance(node, yaml.SequenceNode):
                return [self.build(item, (*path, index)) for index, item in enumerate(node.value)]
            return self._mapping(node, path)
        finally:
            self._ancestors.discard(id(node))

    def key_of(self, node: yaml.ScalarNode, path: KeyPath) -> object:
        """Return the value of a map's key. Anything but a string is reported."""
        return self.value_of(node, path)

    def value_of(self, node: yaml.ScalarNode, path: KeyPath) -> object:
        if node.tag == PLAIN:
            return scalar(node.value)
        if node.tag == f"{_TAG}str":
            return node.value
        if node.tag == "!vault":
            return self._report(f"the tag !vault is not supported: {VAULT_ADVICE}", node, path)
        if not node.value:  # probably an unquoted password, so do not repeat it
            return self._report("a value that starts with ! needs quotes", node, path)
        return self._report(f"the tag {node.tag.removeprefix(_TAG)} is not supported", node, path)

    def _count_values(self, count: int, node: yaml.Node, path: DocumentPath) -> bool:
        """Count values against the limit, and return whether it holds. Reports the excess once."""
        was_within_limit = self._remaining >= 0
        self._remaining -= count
        if was_within_limit and self._remaining < 0:
            self._report("aliases make this file too large: use fewer", node, path)
        return self._remaining >= 0

    def _mapping(self, node: yaml.Node, path: KeyPath) -> dict[str, object]:
        self._merge(node, path)
        result: dict[str, object] = {}
        lines: dict[str, int] = {}
        for key_node, value_node in node.value:
            key = self._key(key_node, path)
            if key is None:
                continue
            if key in lines and not self.last_key_wins:
                fix = "remove one" if isinstance(value_node, yaml.ScalarNode) else "merge the two"
                if path and isinstance(path[-1], int):
                    fix = f"if a new list item starts here, add the missing dash; otherwise {fix}"
                message = f"the key {key!r} is already defined on line {lines[key]}: {fix}"
                self._report(message, key_node, (*path, key))
                continue
            lines[key] = key_node.start_mark.line + 1
            result[key] = self.build(value_node, (*path, key))
        return result

    def _merge(self, node: yaml.Node, path: DocumentPath) -> None:
        """Expand the merge key ``<<`` in place. Explicit keys take precedence.

        In a list of maps, the first one wins (https://yaml.org/type/merge.html).
        """
        merges = [pair for pair in node.value if _is_merge(pair[0])]
        if not merges:
            return
        explicit = [pair for pair in node.value if not _is_merge(pair[0])]
        # A key is merged only if no explicit key and no earlier map has it.
        taken = {str(key.value) for key, _ in explicit}
        merged: list[tuple[yaml.Node, yaml.Node]] = []
        for key, _ in merges[1:]:
            self._report("duplicate merge key: write <<: [*first, *second]", key, path)
        value = merges[0][1]
        mappings = value.value if isinstance(value, yaml.SequenceNode) else [value]
        for mapping in mappings:
            if not isinstance(mapping, yaml.MappingNode):
                self._report("<< must be a map or a list of maps, as in <<: *name", mapping, path)
            elif id(mapping) in self._ancestors:
                self._report("an alias refers to a value that contains it", mapping, path)
            elif self._count_values(len(mapping.value), mapping, path):
                self._merge(mapping, path)  # the merged map may have a << of its own
                merged += [pair for pair in mapping.value if str(pair[0].value) not in taken]
                taken.update(str(key.value) for key, _ in mapping.value)
        node.value = [*merged, *explicit]

    def _key(self, node: yaml.Node, path: KeyPath) -> str | None:
        if node.tag == PLAIN and node.value[:1].isspace():
            message = "is indented with a character that only looks like a space: type spaces"
            self._report(message, node, path)
        elif isinstance(node, yaml.MappingNode):
            self._report('a template must be in quotes, "{{ … }}"', node, path)
        elif not isinstance(node, yaml.ScalarNode):
            self._report("a key must be a string", node, path)
        else:
            value = self.key_of(node, path)
            if isinstance(value, str):
                return value
            self._report(f'a key must be a string: write "{node.value}" in quotes', node, path)
        return None

    def _report(self, message: str, node: yaml.Node, path: DocumentPath) -> None:
        line, column = node.start_mark.line + 1, node.start_mark.column + 1
        self.problems.append(
            Problem(message, file=self._file, line=line, column=column, pointer=json_pointer(path))
        )
