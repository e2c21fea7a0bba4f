"""Find the variables and facts that a parsed template refers to."""

from __future__ import annotations

from collections.abc import Collection, Iterator
from typing import NamedTuple, cast

from jinja2 import nodes

from preflight.parsing.suggest import did_you_mean, typo_of

_Tree = dict[str, "_Tree | None"]
KNOWN_KEYS: _Tree = {
    "facts": {
        "hostname": None,
        "os": dict.fromkeys(
            (
                *("family", "name", "version", "codename", "build"),
                *("arch", "hostname", "package_manager", "init"),
            )
        ),
        "disks": None,
        "memory": dict.fromkeys(("total_gb", "available_gb")),
        "cpus": None,
        "machine": dict.fromkeys(("vendor", "model", "serial")),
        "network": None,
        "env": None,
        "own": None,
    },
    "target": dict.fromkeys(("name", "hostname", "address", "transport", "port", "groups")),
}
"""The keys that every target reports. Anything below a ``None`` is not checked."""

_TYPE_TESTS = (  # these are false for an undefined value, so they can guard its use
    *("none", "true", "false", "sameas", "boolean", "float"),
    *("integer", "mapping", "number", "sequence", "string"),
)


def required_paths(node: nodes.Node, bare: Collection[str] = ()) -> Iterator[tuple[str, ...]]:
    """Yield the key paths below ``vars`` that must be defined for the template to render.

    In a template file, the names in ``bare`` are variables too.
    """
    if _handles_undefined(node) or isinstance(node, nodes.Macro):  # a macro may never be called
        return
    if isinstance(node, nodes.CondExpr | nodes.And | nodes.Or):  # only one part is always evaluated
        first = node.test if isinstance(node, nodes.CondExpr) else node.left
        optional = set(optional_names(first))
        yield from (path for path in required_paths(first, bare) if optional.isdisjoint(path))
        return
    if isinstance(node, nodes.If | nodes.For):
        yield from required_paths(node.test if isinstance(node, nodes.If) else node.iter, bare)
        return
    path = lookup_path(node)
    if path and (path[0] == "vars" or path[0] in bare):
        yield path[1:] if path[0] == "vars" else path
        return
    for child in node.iter_child_nodes():
        yield from required_paths(child, bare)


def optional_names(node: nodes.Node) -> Iterator[str]:
    """Yield the names whose absence is expected: ``a is defined``, ``a | d(1)``, ``'a' in b``."""
    if _handles_undefined(node) or (isinstance(node, nodes.Test) and node.name in _TYPE_TESTS):
        for inner in node.find_all((nodes.Name, nodes.Getattr, nodes.Getitem)):
            yield from lookup_path(inner)
    elif isinstance(node, nodes.Const):
        yield str(node.value)
    for child in node.iter_child_nodes():
        yield from optional_names(child)


def mentioned_paths(node: nodes.Node) -> Iterator[tuple[str, ...]]:
    """Yield every key path below ``vars``, each up to its first computed key."""
    path = lookup_path(node)
    if path and path[0] == "vars":
        yield path[1:]
    elif not path:
        for child in node.iter_child_nodes():
            yield from mentioned_paths(child)


def operands(node: nodes.Node) -> Iterator[nodes.Node]:
    """Yield the parts of a condition whose truth is tested."""
    if isinstance(node, nodes.Template | nodes.Output | nodes.And | nodes.Or | nodes.Not):
        for child in node.iter_child_nodes():
            yield from operands(child)
    else:
        yield node


def _handles_undefined(node: nodes.Node) -> bool:
    """Return whether the node is a filter or test that accepts an undefined value."""
    if isinstance(node, nodes.Filter):
        return node.name in ("default", "d")
    return isinstance(node, nodes.Test) and node.name in ("defined", "undefined")


def lookup_path(node: nodes.Node) -> tuple[str, ...]:
    """Return the names in a lookup such as ``a.b['c']``, or ``()`` for any other node."""
    if isinstance(node, nodes.Name):
        return (node.name,)
    if isinstance(node, nodes.Getattr):
        parent = lookup_path(node.node)
        return (*parent, node.attr) if parent else ()
    if isinstance(node, nodes.Getitem) and isinstance(node.arg, nodes.Const):
        parent = lookup_path(node.node)
        key = cast("object", node.arg.value)
        return (*parent, key) if parent and isinstance(key, str) else ()
    return ()


class UnknownFact(NamedTuple):
    """A fact that no target reports. It has a ``hint`` if its name resembles a known one."""

    name: str
    hint: str
    is_typo: bool

    @property
    def message(self) -> str:
        return f"{self.name} does not exist{self.hint}"


def unknown_facts(node: nodes.Node) -> Iterator[UnknownFact]:
    """Yield each fact that no target reports, unless it has a fallback."""
    if _handles_undefined(node):
        return
    path = lookup_path(node)
    level: _Tree | None = KNOWN_KEYS if path and path[0] in KNOWN_KEYS else None
    for depth, step in enumerate(path, 1):
        if level is None or step in ("get", "items", "keys", "values"):
            break
        if step not in level:
            name = ".".join(path[:depth])
            yield UnknownFact(name, did_you_mean(step, level), bool(typo_of(step, level)))
            return
        level = level[step]
    if not path:
        for child in node.iter_child_nodes():
            yield from unknown_facts(child)
