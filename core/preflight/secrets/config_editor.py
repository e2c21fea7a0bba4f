"""Edit ``preflight.yml`` while preserving its comments, order and layout.

A value is spliced in at the position that the parser reports. The result is parsed again and
accepted only if that value is the sole difference.
"""

from __future__ import annotations

import json
import re
from collections.abc import Sequence
from typing import NamedTuple, cast

import yaml

from preflight.errors import ConfigError, Problem
from preflight.parsing.nested import as_dict, as_list
from preflight.parsing.source import SAFE_LOADER, parse_source
from preflight.project.variables import value_at

_BREAK = re.compile(r"\r\n|[\r\n\x85\u2028\u2029]")  # the line breaks of YAML 1.1
_PLAIN = re.compile(
    r"(?!(null|true|false|\.inf|\.nan)$|\.\d)[a-z_./~][\w./@+ -]*[\w./-]|[a-z_]", re.IGNORECASE
)


def set_value(file: str, text: str, path: Sequence[str], value: object) -> str:
    """Return ``text`` with ``value`` set at ``path``, creating missing mappings.

    List entries that remain keep their comments. Raises :class:`ConfigError`, naming ``file``, if
    the edit cannot be made safely.
    """
    data = parse_source(file, text).data
    expected = _with_value(data, path, value)
    if data == expected:
        return text
    by_hand = f"set {'.'.join(path)} to {_flow(value)}"
    return _verified(file, _Document(text).put(path, value), expected, by_hand)


def set_in_entry(
    file: str, text: str, path: Sequence[str], index: int, inner: Sequence[str], value: object
) -> str:
    """Like :func:`set_value`, for ``inner`` in the mapping at ``index`` of the list at ``path``."""
    data = parse_source(file, text).data
    entries = list(as_list(value_at(data, path)))
    entries[index] = _with_value(entries[index], inner, value)
    changed = _Document(text).put([*path, index, *inner], value)
    by_hand = f"set {'.'.join(inner)} to {_flow(value)} in entry {index + 1} of {'.'.join(path)}"
    return _verified(file, changed, _with_value(data, path, entries), by_hand)


def remove_from_entry(file: str, text: str, path: Sequence[str], index: int, key: str) -> str:
    """Like :func:`set_in_entry`, but remove a key of the mapping, if it has that key."""
    data = parse_source(file, text).data
    entries = list(as_list(value_at(data, path)))
    fields = as_dict(entries[index])
    if key not in fields:
        return text
    entries[index] = {name: value for name, value in fields.items() if name != key}
    changed = _Document(text).remove([*path, index], key)
    by_hand = f"remove {key} from entry {index + 1} of {'.'.join(path)}"
    return _verified(file, changed, _with_value(data, path, entries), by_hand)


def append_entry(file: str, text: str, path: Sequence[str], entry: dict[str, object]) -> str:
    """Like :func:`set_value`, but append a mapping to a list, in the style of its last entry."""
    data = parse_source(file, text).data
    expected = _with_value(data, path, [*as_list(value_at(data, path)), entry])
    changed = _Document(text).put(path, _NewEntry(entry))
    return _verified(file, changed, expected, f"add {_flow(entry)} to {'.'.join(path)}")


def _verified(file: str, changed: str | None, expected: object, by_hand: str) -> str:
    try:
        if changed is not None and parse_source(file, changed).data == expected:
            return changed
    except ConfigError:
        pass
    raise ConfigError([Problem(f"cannot be edited automatically: {by_hand} there", file=file)])


class _NewEntry(NamedTuple):
    """A mapping to append to a list."""

    fields: dict[str, object]

    def lines(self) -> list[str]:
        first, *rest = (f"{_scalar(key)}: {_flow(item)}" for key, item in self.fields.items())
        return [f"- {first}", *(f"  {line}" for line in rest)]


def _with_value(data: object, path: Sequence[str], value: object) -> object:
    """Return a copy of ``data`` with ``value`` at ``path``, creating missing mappings."""
    if not path:
        return value
    fields = as_dict(data)
    return {**fields, path[0]: _with_value(fields.get(path[0]), path[1:], value)}


class _Document:
    """A YAML document and the offsets of its lines."""

    def __init__(self, text: str) -> None:
        self._text = text
        self._starts = [0, *(match.end() for match in _BREAK.finditer(text))]
        match = _BREAK.search(text)
        self._newline = match[0] if match else "\n"

    def put(self, path: Sequence[str | int], value: object) -> str | None:
        """Return the edited text, or ``None`` if the structure must be edited by hand."""
        node = yaml.compose(self._text, Loader=SAFE_LOADER)
        if node is None or _is_null(node):
            return self._insert(len(self._text), _block(_keys(path), value), 0)
        for depth, step in enumerate(path):
            if isinstance(step, int) and isinstance(node, yaml.SequenceNode):
                node = cast("yaml.Node", node.value[step])
                continue
            if not isinstance(node, yaml.MappingNode):
                return None
            pair = next((item for item in node.value if item[0].value == step), None)
            if pair is None:
                return self._add(node, _keys(path[depth:]), value)
            key, inner = pair
            rest = _keys(path[depth + 1 :])
            if _is_null(inner):
                return self._replace_null(node, key, inner, rest, value)
            node = inner
        if isinstance(node, yaml.SequenceNode) and isinstance(value, _NewEntry):
            return self._append(node, value)
        if isinstance(node, yaml.SequenceNode) and isinstance(value, list):
            return self._change_list(node, cast("list[str]", value))
        return self._replace(node, value) if isinstance(node, yaml.ScalarNode) else None

    def remove(self, path: Sequence[str | int], key: str) -> str | None:
        """Like :meth:`put`, but remove a key from the mapping at ``path``. Comments remain."""
        node = yaml.compose(self._text, Loader=SAFE_LOADER)
        for step in path:
            node = _child(node, step)
        if not isinstance(node, yaml.MappingNode):
            return None
        pairs = cast("list[tuple[yaml.Node, yaml.Node]]", node.value)
        keys = [name.value for name, _ in pairs]
        if key not in keys or len(keys) == 1:
            return None
        position = keys.index(key)
        name, value = pairs[position]
        start, end = self._offset(name.start_mark), self._offset(value.end_mark)
        if position and not node.flow_style:
            line_start = self._starts[name.start_mark.line]
            if end in self._starts:  # a block scalar includes its line break
                return self._splice(line_start, end - line_start, "")
            rest = self._text[end : self._next_line(end)]
            comment = self._text[line_start:start] + rest.lstrip() if rest.strip() else ""
            return self._splice(line_start, self._next_line(end) - line_start, comment)
        # The gap next to the pair goes too. It has the comma, or the line break after "- key".
        if position:
            gap_start, gap_end = self._offset(pairs[position - 1][1].end_mark), start
        else:
            gap_start, gap_end = end, self._offset(pairs[1][0].start_mark)
        if "#" in self._text[gap_start:gap_end]:
            return None
        return self._text[: min(start, gap_start)] + self._text[max(end, gap_end) :]

    def _offset(self, mark: yaml.Mark) -> int:
        return self._starts[mark.line] + mark.column

    def _add(self, parent: yaml.MappingNode, path: Sequence[str], value: object) -> str:
        """Append a key to a mapping."""
        if parent.flow_style:
            snippet = f"{_scalar(path[0])}: {_flow(_with_value({}, path[1:], value))}"
            last = parent.value[-1][1] if parent.value else None
            return self._add_inline(parent, last, snippet)
        indent = parent.value[0][0].start_mark.column
        return self._insert(self._after_comments(parent, indent), _block(path, value), indent)

    def _after_comments(self, node: yaml.Node, indent: int) -> int:
        """Return the end of a block, after the deeper comments that belong to its last entry."""
        end = self._end_of_block(node)
        while self._text[end : self._next_line(end)].startswith(" " * (indent + 1)):
            end = self._next_line(end)
        return end

    def _add_inline(self, parent: yaml.Node, last: yaml.Node | None, snippet: str) -> str:
        if last is None:
            return self._splice(self._offset(parent.start_mark) + 1, 0, snippet)
        return self._splice(self._offset(last.end_mark), 0, f", {snippet}")

    def _replace_null(
        self,
        parent: yaml.MappingNode,
        key: yaml.Node,
        inner: yaml.Node,
        path: Sequence[str],
        value: object,
    ) -> str:
        """Set the value of a key that is null."""
        start, length = self._offset(inner.start_mark), len(str(inner.value))
        if length or parent.flow_style or not path:
            snippet = _flow(_with_value({}, path, value))
            start = start if length else self._offset(key.end_mark) + 1
            return self._splice(start, length, snippet if length else f" {snippet}")
        line = self._next_line(self._offset(key.end_mark))
        return self._insert(line, _block(path, value), parent.value[0][0].start_mark.column + 2)

    def _replace(self, node: yaml.Node, value: object) -> str:
        start = self._offset(node.start_mark)
        return self._splice(start, self._offset(node.end_mark) - start, _flow(value))

    def _append(self, node: yaml.SequenceNode, entry: _NewEntry) -> str:
        last = cast("yaml.CollectionNode | None", node.value[-1] if node.value else None)
        if last is None or node.flow_style:
            return self._add_inline(node, last, _flow(entry.fields))
        indent = node.start_mark.column
        lines = [f"- {_flow(entry.fields)}"] if last.flow_style else entry.lines()
        return self._insert(self._after_comments(node, indent), lines, indent)

    def _change_list(self, node: yaml.SequenceNode, values: list[str]) -> str:
        """Remove the entries missing from ``values``, and append the new ones."""
        existing = [item.value for item in node.value]
        added = [item for item in values if item not in existing]
        if node.flow_style:
            return self._replace(node, values)
        lines = [f"- {_scalar(item)}" for item in added]
        indent = node.start_mark.column
        text = self._insert(self._end_of_block(node), lines, indent)
        for item in reversed(node.value):
            if item.value not in values:
                line = cast("yaml.Node", item).start_mark.line
                start = self._starts[line]
                text = text[:start] + text[self._next_line(self._offset(item.end_mark)) :]
        return text

    def _end_of_block(self, node: yaml.Node) -> int:
        """Return the offset of the first line after a block node."""
        while True:
            if isinstance(node, yaml.MappingNode) and node.value and not node.flow_style:
                key, value = node.value[-1]
                node = key if _is_null(value) and not value.value else value
            elif isinstance(node, yaml.SequenceNode) and node.value and not node.flow_style:
                node = node.value[-1]
            else:
                break
        end = self._offset(node.end_mark)
        return end if end in self._starts and end else self._next_line(end)

    def _next_line(self, offset: int) -> int:
        match = _BREAK.search(self._text, offset)
        return match.end() if match else len(self._text)

    def _insert(self, offset: int, lines: Sequence[str], indent: int) -> str:
        """Insert lines before the line that starts at ``offset``."""
        snippet = "".join(f"{' ' * indent}{line}{self._newline}" for line in lines)
        before = self._text[:offset]
        gap = self._newline if before and not _BREAK.search(before[-1:]) else ""
        return before + gap + snippet + self._text[offset:]

    def _splice(self, offset: int, length: int, snippet: str) -> str:
        return self._text[:offset] + snippet + self._text[offset + length :]


def _child(node: yaml.Node | None, step: str | int) -> yaml.Node | None:
    if isinstance(node, yaml.SequenceNode) and isinstance(step, int):
        return cast("yaml.Node", node.value[step])
    if isinstance(node, yaml.MappingNode):
        return next((value for key, value in node.value if key.value == step), None)
    return None


def _keys(path: Sequence[str | int]) -> list[str]:
    return [str(step) for step in path]


def _is_null(node: yaml.Node) -> bool:
    return isinstance(node, yaml.ScalarNode) and node.tag == "tag:yaml.org,2002:null"


def _block(path: Sequence[str], value: object) -> list[str]:
    """Format nested keys in block style, with the value in flow style."""
    lines = [f"{'  ' * depth}{_scalar(step)}:" for depth, step in enumerate(path)]
    if isinstance(value, _NewEntry):
        return lines + ["  " * len(path) + line for line in value.lines()]
    lines[-1] += f" {_flow(value)}"
    return lines


def _flow(value: object) -> str:
    """Format a value in flow style."""
    if isinstance(value, _NewEntry):
        return _flow([value.fields])
    if isinstance(value, int):
        return json.dumps(value)
    if isinstance(value, dict):
        pairs = cast("dict[str, object]", value).items()
        return "{" + ", ".join(f"{_scalar(key)}: {_flow(item)}" for key, item in pairs) + "}"
    if isinstance(value, list):
        return "[" + ", ".join(map(_flow, cast("list[object]", value))) + "]"
    return _scalar(str(value))


def _scalar(text: str) -> str:
    """Format a string, quoting it only if necessary."""
    return text if _PLAIN.fullmatch(text) else json.dumps(text, ensure_ascii=False)
