"""Let the user's variable win over the built-in name ``env``, ``facts`` or ``target``.

The bare name gives the variable, and so does a lookup that the variable's value can answer. Any
other lookup, such as ``env.HOME``, stays built in.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping
from typing import cast

from jinja2 import nodes, pass_context
from jinja2.runtime import Context

from preflight.templating.lazy import CircularReferenceError
from preflight.templating.references import lookup_path
from preflight.templating.scope import SHARED_NAMES

OWN_VARIABLES = "own variables"  # a context key that templates cannot name
FindOwn = Callable[[str, object], Mapping[str, object]]
"""Returns the variables that may replace a name's value. A loop's own name has none."""


def shared_read(node: nodes.Node) -> tuple[nodes.Name, nodes.Expr | None] | None:
    """Return the shared name that a node reads, and the key that it looks up, if it has one."""
    match node:
        case nodes.Call(node=nodes.Getattr(node=name, attr="get"), args=[key, *_]):
            pass
        case nodes.Call(node=nodes.Getattr(node=name)):
            key = None
        case nodes.Getattr(node=name):
            key = nodes.Const(node.attr, lineno=node.lineno)
        case nodes.Getitem(node=name, arg=key):
            key = None if isinstance(key, nodes.Slice) else key
        case _:
            name, key = node, None
    is_shared = isinstance(name, nodes.Name) and name.name in SHARED_NAMES and name.ctx == "load"
    return (cast("nodes.Name", name), key) if is_shared else None


def shared_paths(node: nodes.Node) -> Iterator[tuple[str, ...]]:
    """Yield the key paths that a template reads if the user has variables with shared names."""
    if read := shared_read(node):
        name, key = read
        value = cast("object", key.value) if isinstance(key, nodes.Const) else None
        yield (name.name, value) if isinstance(value, str) else (name.name,)
    if not (read and lookup_path(node)):
        children = node.iter_child_nodes(exclude=("node",) if read else None)
        for child in children:
            yield from shared_paths(child)


@pass_context
def own_or_builtin(context: Context, builtin: object, name: str, *keys: object) -> object:
    """Return the value of a shared name, in which the template may then look up one key."""
    variables = cast("FindOwn", context[OWN_VARIABLES])(name, builtin)
    if name not in variables:
        return builtin
    try:
        own = variables[name]
        if not keys or (isinstance(keys[0], int) and isinstance(own, list | str)):
            return cast("object", own)
        if isinstance(own, Mapping) and keys[0] in own:
            fields = cast("Mapping[object, object]", own)
            fields[keys[0]]  # renders the entry, which may build on the built-in one
            return fields
    except CircularReferenceError:  # as in env: {PATH: "{{ env.PATH }}:/opt/bin"}
        pass
    return builtin
