"""Find the values that a plugin's schema marks as secret or as deprecated.

The schema is untrusted, and need be neither valid nor enforced: a secret is masked even if the
params are about to be rejected.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from contextlib import suppress
from typing import TYPE_CHECKING

from preflight.events.masking import truncate
from preflight.parsing.nested import KeyPath, as_dict, as_list, as_str, resolve_reference
from preflight.text import escape_controls
from preflight.warnings import NamedWarning, Warn

if TYPE_CHECKING:
    from preflight.plugins.descriptors import Descriptor, SchemaKind
    from preflight.plugins.protocol import Handshake

_Node = dict[str, object]
_MAX_DESCRIPTION_CHARS = 300
_MAX_DEPRECATED = 10
_MATCH_S = 0.5


class SchemaMarks:
    """The marks of one schema, which may be missing. With ``only_masks``, it warns of nothing."""

    def __init__(self, schema: Mapping[str, object] | None, *, only_masks: bool = False) -> None:
        self._only_masks = only_masks
        self._root = dict(schema or {})
        self._anchors: dict[str, _Node] = {}
        self._has_secrets = self._has_deprecations = False
        pending: list[object] = [self._root]
        while pending:
            part = pending.pop()
            node = as_dict(part)
            pending += [*node.values(), *as_list(part)]
            self._has_secrets |= _is_secret(node)
            self._has_deprecations |= node.get("deprecated") is True and not only_masks
            if anchor := as_str(node.get("$anchor") or node.get("$dynamicAnchor")):
                self._anchors[f"#{anchor}"] = node

    @classmethod
    def of(cls, plugin: Handshake | Descriptor, kind: SchemaKind) -> SchemaMarks:
        """Return the marks of a plugin's schema. One without its capability only masks."""
        if undeclared := (plugin.undeclared_schemas or {}).get(kind):
            return cls(undeclared, only_masks=True)
        return cls(plugin.params_schema if kind == "params_schema" else plugin.config_schema)

    def __bool__(self) -> bool:
        return self._has_secrets or self._has_deprecations

    def secrets(self, values: Mapping[str, object], *, with_unknown: bool = True) -> Iterator[str]:
        """Yield the strings and numbers in or below a ``writeOnly`` or ``password`` value.

        ``with_unknown`` adds those of rejected keys, each of which may be a misspelled secret.
        """
        if self._has_secrets:
            for path, value, nodes in self._walk((), dict(values), [self._root]):
                if any(_is_secret(node) for node, _ in nodes):
                    yield from (text for _, text in _scalars(path, value))
                elif with_unknown:
                    unknown = [it for key, it in as_dict(value).items() if _is_unknown(key, nodes)]
                    yield from (text for _, text in _scalars(path, unknown))

    def passwords(self, values: Mapping[str, object]) -> Iterator[tuple[KeyPath, str]]:
        """Yield the strings and numbers that the schema declares secret, and where they are."""
        if self._has_secrets and not self._only_masks:
            for path, value, nodes in self._walk((), dict(values), [self._root]):
                if any(_is_secret(node) for node, _ in nodes):
                    yield from _scalars(path, value)

    def deprecation(self, subject: str, values: Mapping[str, object]) -> NamedWarning | None:
        """Return one warning about all deprecated keys in ``values``, if there are any."""
        if not self._has_deprecations:
            return None
        found: dict[str, str] = {}
        for path, _, nodes in self._walk((), dict(values), [self._root]):
            certain = [node for node, is_certain in nodes if is_certain]
            if path and any(node.get("deprecated") is True for node in certain):
                descriptions = (as_str(node.get("description")) for node in certain)
                text = " ".join(next(filter(None, descriptions), "").split())
                advice = truncate(text, _MAX_DESCRIPTION_CHARS) or "see the plugin's manual"
                found[key_name(path)] = advice
        if not found:
            return None
        parts = [f"{name} is deprecated ({advice})" for name, advice in found.items()]
        text = f"{subject}: {'; '.join(parts[:_MAX_DEPRECATED])}"
        return Warn.FROM_PLUGIN.saying(escape_controls(text))

    def _walk(
        self, path: KeyPath, value: object, schemas: list[object]
    ) -> Iterator[tuple[KeyPath, object, list[tuple[_Node, bool]]]]:
        """Yield a value and those within it, each with the subschemas that may describe it."""
        if nodes := self._in_place(schemas):
            yield path, value, nodes
            for key, member in as_dict(value).items() or enumerate(as_list(value)):
                find = _of_member if isinstance(value, dict) else _of_element
                below = [schema for node, _ in nodes for schema in find(node, key)]
                yield from self._walk((*path, key), member, below)

    def _in_place(self, schemas: list[object]) -> list[tuple[_Node, bool]]:
        """Follow references and branches. The flag is false for a branch that may not apply."""
        found: dict[tuple[int, bool], tuple[_Node, bool]] = {}
        pending = [(schema, True) for schema in schemas]
        while pending:
            schema, is_certain = pending.pop()
            if not (node := as_dict(schema)) or (id(node), is_certain) in found:
                continue
            found[id(node), is_certain] = node, is_certain
            parts = [*as_list(node.get("allOf"))]
            if ref := as_str(node.get("$ref") or node.get("$dynamicRef")):
                is_pointer = ref == "#" or ref.startswith("#/")
                parts += [
                    resolve_reference(self._root, ref) if is_pointer else self._anchors.get(ref)
                ]
            branches = [*as_list(node.get("anyOf")), *as_list(node.get("oneOf"))]
            branches += [node.get("then"), node.get("else")]
            branches += as_dict(node.get("dependentSchemas")).values()
            pending += [(part, is_certain) for part in parts]
            pending += [(branch, False) for branch in branches]
        return list(found.values())


def key_name(path: KeyPath) -> str:
    """Name a param as ``plugin info`` does, such as ``users[].password``."""
    return "".join("[]" if isinstance(key, int) else f".{key}" for key in path).removeprefix(".")


def _is_secret(node: _Node) -> bool:
    return node.get("writeOnly") is True or node.get("format") == "password"


def _is_unknown(key: str, nodes: list[tuple[_Node, bool]]) -> bool:
    """Return whether a subschema forbids a key, and none describes it."""
    schemas = [it for node, _ in nodes for it in _of_member(node, key) if it is not None]
    return bool(schemas) and all(schema is False for schema in schemas)


def _of_member(node: _Node, key: str | int) -> list[object]:
    patterns = as_dict(node.get("patternProperties")).items()
    schemas = [schema for pattern, schema in patterns if _may_match(pattern, str(key))]
    if str(key) in (properties := as_dict(node.get("properties"))):
        schemas.append(properties[str(key)])
    return schemas or [node.get("additionalProperties", node.get("unevaluatedProperties"))]


def _of_element(node: _Node, index: str | int) -> list[object]:
    return as_list(node.get("prefixItems"))[int(index) :][:1] or [node.get("items")]


def _may_match(pattern: str, key: str) -> bool:
    from preflight.parsing.regexes import compile_regex  # few schemas need it

    with suppress(Exception):  # a pattern that cannot be evaluated may match
        return compile_regex(pattern).search(key, timeout=_MATCH_S) is not None
    return True


def _scalars(path: KeyPath, value: object) -> Iterator[tuple[KeyPath, str]]:
    if isinstance(value, str | int | float):
        if not isinstance(value, bool):
            yield path, str(value)
    else:
        for key, member in as_dict(value).items() or enumerate(as_list(value)):
            yield from _scalars((*path, key), member)
