"""Warn about conditions that are always true, and find what templates look up and compare.

Imported on first use, because it needs Jinja.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from functools import lru_cache

from jinja2 import nodes

from preflight.errors import PreflightError
from preflight.project.playbook.used_vars import Text
from preflight.project.templating.parser import parse, parse_file
from preflight.project.templating.references import lookup_path, operands

_BOOLEAN_WORDS = ("", "true", "false", "yes", "no", "on", "off", "0", "1")
_STAT_FLAGS = ("exists", "isreg", "isdir", "islnk")


def always_true(
    condition: str, names: tuple[str, ...], results: Mapping[str, str]
) -> Iterator[str]:
    """Yield the warnings, given the loop variables and the module behind each visible result."""
    for node in _operands(condition, names):
        match node:
            case nodes.Const(value=str(text)) if text.strip().lower() not in _BOOLEAN_WORDS:
                yield f"the text {text!r} is always true: remove its quotes, or compare it"
            case nodes.Const(value=int(number) | float(number)) if number not in (0, 1):
                yield f"{number} alone is always true: compare it, as in x in [1, {number}]"
            case nodes.Tuple(items=[_, *_]) | nodes.List(items=[_, *_]):
                yield "a list inside a condition is always true: join its parts with 'and'"
            case nodes.Compare(
                ops=[nodes.Operand(op="eq" | "ne", expr=nodes.Const(value=str(name)))]
            ) if lookup_path(node.expr) == ("target", "groups"):
                yield f"target.groups is a list, never a name: write {name!r} in target.groups"
            case nodes.Test(name="defined" | "undefined"):
                yield from _defined_flag(lookup_path(node.node), results)
            case _:
                yield from _whole_result(lookup_path(node), results)


@lru_cache(maxsize=4096)
def _operands(condition: str, names: tuple[str, ...]) -> tuple[nodes.Node, ...]:
    try:
        return tuple(operands(parse(condition, condition=True, names=names)))
    except PreflightError:  # reported as an error
        return ()


def _whole_result(path: tuple[str, ...], results: Mapping[str, str]) -> Iterator[str]:
    match path:
        case ("vars", name) | ("vars", name, "stat") if results.get(name) == "stat":
            yield f"{'.'.join(path[1:])} is always true: test {name}.exists"
        case ("vars", name) if name in results:
            yield f"the result {name} is always true: test a field, such as {name}.changed"
        case _:
            pass


def _defined_flag(path: tuple[str, ...], results: Mapping[str, str]) -> Iterator[str]:
    """Warn about Ansible's test for a missing path, where the flags are undefined."""
    match path:
        case ("vars", name, "stat", flag) if results.get(name) == "stat" and flag in _STAT_FLAGS:
            yield f"{name}.stat.{flag} is defined even for a missing path: test {name}.exists"
        case _:
            pass


def lookups(text: Text) -> Iterator[tuple[str, ...]]:
    """Yield each lookup, such as ``env.HOME``. A computed key is ``""``."""
    pending: list[nodes.Node] = [_tree(text)]
    while pending:
        node = pending.pop()
        if path := lookup_path(node):
            yield path
        elif isinstance(node, nodes.Getitem) and (path := lookup_path(node.node)):
            yield (*path, "")
            pending.append(node.arg)
        else:
            pending += node.iter_child_nodes()


def compared_names(text: Text) -> Iterator[tuple[str, str]]:
    """Yield ``("group", name)`` and ``("host", name)`` for each test of the target's identity."""
    for node in _tree(text).find_all(nodes.Compare):
        left, right, is_in = node.expr, node.ops[0].expr, node.ops[0].op in ("in", "notin")
        if is_in and lookup_path(right) == ("target", "groups"):
            kind, values = "group", [left]
        elif lookup_path(left) != ("target", "name"):
            continue
        elif is_in and isinstance(right, nodes.List | nodes.Tuple):
            kind, values = "host", right.items
        else:
            kind, values = "host", [right] if node.ops[0].op in ("eq", "ne") else []
        yield from ((kind, str(item.value)) for item in values if isinstance(item, nodes.Const))


def _tree(text: Text) -> nodes.Template:
    try:
        if text.file:
            return parse_file(text.text, text.names)[0]
        return parse(text.text, condition=text.condition, names=text.names)
    except PreflightError:  # reported as an error
        return nodes.Template([])
