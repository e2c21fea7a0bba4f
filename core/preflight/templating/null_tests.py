"""Find the values that a template expects to be null at times."""

from __future__ import annotations

from collections.abc import Iterator

from jinja2 import nodes

from preflight.errors import PreflightError
from preflight.templating.parser import parse, parse_file
from preflight.templating.references import lookup_path, operands


def null_tested(
    text: str, names: tuple[str, ...], *, condition: bool, file: bool
) -> Iterator[tuple[str, ...]]:
    """Yield the lookups that a template tests for a value, or replaces if they are null."""
    try:
        tree = parse_file(text, names)[0] if file else parse(text, condition=condition, names=names)
    except PreflightError:  # rendering reports it
        return
    tested: list[nodes.Node | None] = [tree] if condition else []
    for node in tree.find_all(nodes.Node):
        match node:
            case nodes.If() | nodes.CondExpr():
                tested.append(node.test)
            case nodes.Or() | nodes.And():
                tested.append(node.left)
            case nodes.Not() | nodes.Test(name="none" | "string" | "truthy" | "falsy"):
                tested.append(node.node)
            case nodes.Compare(ops=[nodes.Operand(expr=nodes.Const(value=None | ""))]):
                tested.append(node.expr)
            case nodes.Filter(name="default" | "d", args=[nodes.Const(value=None | "")] | []):
                tested.append(node.node)
            case nodes.Filter(name="default" | "d") if len(node.args) + len(node.kwargs) > 1:
                tested.append(node.node)  # only default(x, true) replaces null
            case nodes.Filter(name="ternary" | "bool"):
                tested.append(node.node)
            case _:
                pass
    for value in (part for node in filter(None, tested) for part in operands(node)):
        while isinstance(value, nodes.Filter) and value.node:
            value = value.node
        if path := lookup_path(value):
            yield path
