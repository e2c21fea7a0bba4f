"""Generate example params from a plugin's schema, for use when none are given.

Only required properties are generated, and unusual patterns are not supported. The plugin really
uses these values, so host names end in .invalid (RFC 6761) and never resolve.
"""

from __future__ import annotations

from collections.abc import Mapping
from functools import partial
from typing import cast

from preflight.parsing.nested import as_dict, as_list, resolve_reference
from preflight.plugins.schema import Schema

_MAX_DEPTH = 20
_TEXTS = (  # candidates for a pattern or format; the first match wins
    *("example", "/srv/example", "example.invalid", "https://example.invalid/", "192.0.2.1", "1"),
    *("1.0.0", "user@example.invalid", "2026-01-31", "2026-01-31T12:00:00Z", "12:00", "10s"),
    *("0644", "EXAMPLE", "example.txt", "00:00:5e:00:53:01", "2001:db8::1"),
    "00000000-0000-4000-8000-000000000000",
)
_FORMATS = {
    "uri": "https://example.invalid/",
    "ipv4": "192.0.2.1",
    "ipv6": "2001:db8::1",
    "hostname": "example.invalid",
    "email": "user@example.invalid",
    "date": "2026-01-31",
    "date-time": "2026-01-31T12:00:00Z",
    "time": "12:00:00Z",
    "uuid": "00000000-0000-4000-8000-000000000000",
}

Node = Mapping[str, object]


def example_params(schema: Node) -> dict[str, object] | None:
    """Return minimal params that satisfy the schema, or None if none can be generated."""
    try:
        generated = _generate(schema, schema, 0)
        params = cast("dict[str, str]", generated) if isinstance(generated, dict) else None
        if schema.get("additionalProperties") is True:  # which would switch off all the rules
            schema = {**schema, "additionalProperties": {}}
        rules = Schema(schema)
        if params is not None and not (rules.ignored_patterns or rules.violations(params)):
            return {**params}
    except Exception:  # an invalid schema is reported by its own requirement
        return None
    return None


def _generate(root: Node, node: Node, depth: int) -> object:
    """Generate a candidate value for a node of the schema ``root``. The caller validates it."""
    if depth > _MAX_DEPTH:
        raise RecursionError
    generate = partial(_generate, root, depth=depth + 1)
    for name in ("default", "const"):
        if name in node:
            return node[name]
    for name in ("examples", "enum"):
        if values := as_list(node.get(name)):
            return values[0]
    if isinstance(ref := node.get("$ref"), str):
        return generate(as_dict(resolve_reference(root, ref)))
    for name in ("anyOf", "oneOf", "allOf"):
        if (branches := as_list(node.get(name))) and "properties" not in node:
            return generate({**node, name: [], **cast("Node", branches[0])})
    kinds = as_list(node.get("type")) or [node.get("type")]
    match next((kind for kind in kinds if kind != "null"), "null"):
        case "array":
            count = max(1, int(str(node.get("minItems", 0))))
            return [generate(cast("Node", node.get("items") or {})) for _ in range(count)]
        case "integer" | "number":
            return _number(node)
        case "boolean":
            return True
        case "null":
            return None
        case kind if kind == "object" or "properties" in node or "required" in node:
            properties = cast("Mapping[str, Node]", node.get("properties") or {})
            names = cast("list[str]", node.get("required") or [])
            return {name: generate(properties.get(name, {})) for name in names}
        case _:
            return _text(node)


def _number(node: Node) -> object:
    if "minimum" in node:
        return node["minimum"]
    if isinstance(above := node.get("exclusiveMinimum"), int | float):
        return above + 1
    maximum = node.get("maximum", 1)
    return min(1, maximum) if isinstance(maximum, int | float) else 1


def _text(node: Node) -> str:
    rule = Schema({"properties": {"text": {"pattern": str(node.get("pattern", ""))}}})
    texts = (_FORMATS.get(str(node.get("format")), _TEXTS[0]), *_TEXTS)
    text = next((candidate for candidate in texts if not rule.violations({"text": candidate})), "")
    minimum, maximum = node.get("minLength", 0), node.get("maxLength", len(text))
    if isinstance(minimum, int) and isinstance(maximum, int):
        text = text.ljust(minimum, "x")[: max(maximum, minimum)]
    return text
