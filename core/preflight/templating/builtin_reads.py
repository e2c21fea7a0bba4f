"""Find where a template reads one of the template language's own names, such as ``env``.

A name that the template binds itself, with ``for``, ``set``, ``with`` or ``macro``, is not built in
where that binding holds. Imported on first use, because Jinja is slow to import.
"""

from __future__ import annotations

import re
from collections.abc import Iterator
from functools import lru_cache
from typing import NamedTuple, cast

from jinja2 import nodes

from preflight.errors import PreflightError
from preflight.templating.parser import ROOTS, parse, parse_file

_FUNCTIONS = ("range", "secret")
_MACRO_NAMES = ("caller", "kwargs", "varargs")
_LOOP_METHODS = ("changed", "cycle")


class Read(NamedTuple):
    """A use of a built-in ``name``. Without a ``key``, it uses the whole value or a position."""

    name: str
    key: str | None = None
    has_computed_key: bool = False


@lru_cache(maxsize=4096)
def builtin_reads(
    text: str, names: tuple[str, ...], given: tuple[str, ...], *, condition: bool, file: bool
) -> frozenset[Read]:
    """Return a template's reads of built-in names. An invalid template has none.

    ``names`` are the loop variables and results in scope. ``given`` are those among them whose name
    the user has not chosen.
    """
    try:
        tree = parse_file(text, names)[0] if file else parse(text, condition=condition, names=names)
    except PreflightError:
        return frozenset()
    builtins = {*ROOTS, *_FUNCTIONS, "self"}.difference(names).union(given)
    # The tree also has names that the user has not written: `port` becomes `vars.port`.
    words = set(re.findall(r"\w+", text))
    return frozenset(read for read in _reads(tree, builtins) if read.name in words)


def _reads(node: nodes.Node, builtins: set[str]) -> Iterator[Read]:
    """Yield the reads in a node. An assignment removes its names from ``builtins``."""
    match node:
        case nodes.For():
            yield from _reads(node.iter, builtins)
            inside = builtins - _bound_names(node.target)
            yield from _reads_of([node.test] if node.test else [], inside)
            yield from _reads_of(node.body, inside | {"loop"})
            yield from _reads_of(node.else_, set(builtins))
        case nodes.Macro():
            inside = builtins.union(_MACRO_NAMES) - _bound_names(*node.args)
            yield from _reads_of([*node.defaults, *node.body], inside)
            builtins.discard(node.name)
        case nodes.With():
            yield from _reads_of([*node.values], builtins)
            yield from _reads_of(node.body, builtins - _bound_names(*node.targets))
        case nodes.Assign() | nodes.AssignBlock():
            yield from _reads_of(list(node.iter_child_nodes(exclude=("target",))), builtins)
            builtins -= _bound_names(node.target)
        case _:
            yield from _expression_reads(node, builtins)


def _expression_reads(node: nodes.Node, builtins: set[str]) -> Iterator[Read]:
    """Yield the reads in a node that binds no name."""
    rest = list(node.iter_child_nodes(exclude=("node",)))  # such as the arguments of a call
    match node:
        case nodes.Name(name=name) if name in builtins:
            yield Read(name)
        case nodes.Const() if node.value is None or isinstance(node.value, bool):
            spelling = str(cast("object", node.value))
            yield from (Read(spelling), Read(spelling.lower()))
        case nodes.Call(node=nodes.Name(name=name)) if name in _FUNCTIONS:
            pass  # a variable cannot be called, so the function is meant
        case nodes.Filter(
            name="_method", node=nodes.Name(), args=[nodes.Const(value=method), *_]
        ) if method in _LOOP_METHODS:
            pass
        case nodes.Call(node=nodes.Getattr(node=nodes.Name(name=name), attr=method)):
            if name in builtins:
                yield _lookup(name, node.args[0]) if method == "get" and node.args else Read(name)
        case nodes.Getattr(node=nodes.Name(name=name)) if name in builtins:
            yield Read(name, node.attr)
        case nodes.Getitem(node=nodes.Name(name=name)) if name in builtins:
            yield _lookup(name, node.arg)
        case _:
            rest = list(node.iter_child_nodes())
    yield from _reads_of(rest, builtins)


def _reads_of(body: list[nodes.Node], builtins: set[str]) -> Iterator[Read]:
    for node in body:
        yield from _reads(node, builtins)


def _lookup(name: str, key: nodes.Node) -> Read:
    match key:
        case nodes.Const(value=str(text)):
            return Read(name, text)
        case nodes.Const() | nodes.Slice() | nodes.Neg():
            return Read(name)
        case _:
            return Read(name, has_computed_key=True)


def _bound_names(*targets: nodes.Node) -> set[str]:
    parts = (part for target in targets for part in (target, *target.find_all(nodes.Name)))
    return {part.name for part in parts if isinstance(part, nodes.Name)}
