"""Give YAML values the types that they have in Ansible, which follows YAML 1.1."""

from __future__ import annotations

import math
import re
from collections.abc import Callable, Iterator
from typing import cast

import yaml
from yaml.constructor import SafeConstructor
from yaml.resolver import Resolver

from preflight.parsing.ansible_vault import ENCRYPTED
from preflight.parsing.nested import KeyPath
from preflight.parsing.number_keys import NumberKey
from preflight.parsing.source import PLAIN, Builder, Source, scalar
from preflight.templating.tags import as_literal
from preflight.warnings import NamedWarning, Warn

VAULT_HEADER = "$ANSIBLE_VAULT;"

_CONVERTED = ("null", "bool", "int", "float")  # dates stay text
_OCTAL = re.compile(r"0[0-9_]+")
_BASE_60 = re.compile(r"[1-9][0-9]*(?::[0-5]?[0-9])+")
_resolve = cast("Callable[[type, str, tuple[bool, bool]], str]", Resolver().resolve)


class VaultBuilder(Builder):
    """Accepts the tag ``!vault``, for files that Ansible may read too."""

    def value_of(self, node: yaml.ScalarNode, path: KeyPath) -> object:
        """Return the value of a scalar, or the marker for an encrypted one."""
        return ENCRYPTED if node.tag == "!vault" else super().value_of(node, path)


class AnsibleBuilder(VaultBuilder):
    """Reads ``yes`` as true, ``1.10`` as 1.1, and keys of any type as text.

    ``0644`` stays text: as the number 420, a ``mode`` would mean something else here.
    """

    def value_of(self, node: yaml.ScalarNode, path: KeyPath) -> object:
        """Return the value of a scalar, which may have one of Ansible's tags."""
        text: str = node.value
        if node.tag == "!unsafe":
            return as_literal(text)
        if node.tag != PLAIN:
            return super().value_of(node, path)
        tag = _resolve(yaml.ScalarNode, text, (True, False))
        if tag.rpartition(":")[2] not in _CONVERTED or _OCTAL.fullmatch(text):
            return text
        construct = cast("Callable[[yaml.Node], object]", SafeConstructor().construct_object)  # pyright: ignore[reportUnknownMemberType]  # incomplete stubs
        try:
            value = construct(yaml.ScalarNode(tag, text))
        except ValueError:
            return text
        return value if is_portable(value) else text

    def key_of(self, node: yaml.ScalarNode, path: KeyPath) -> object:
        """Return a key as it is written. In a variable's value, it may stand for a number."""
        is_number = node.tag == PLAIN and type(scalar(node.value)) is int
        return NumberKey(node.value) if is_number and self.is_in_value(path) else node.value

    def is_in_value(self, path: KeyPath) -> bool:
        """Return whether the map at ``path`` is a part of a variable's value."""
        return bool(path)


class InventoryBuilder(AnsibleBuilder):
    """Reads an inventory, in which the names of groups, hosts and variables are always text."""

    def is_in_value(self, path: KeyPath) -> bool:
        """Return whether ``path`` leads past a variable of a group or of a host."""
        while path[1:2] == ("children",):
            path = path[2:]
        return len(path) > (2 if path[1:2] == ("vars",) else 3)


def base_60_warnings(source: Source) -> Iterator[NamedWarning]:
    """Warn about unquoted times and hardware addresses: YAML 1.1 reads ``22:30`` as 1350."""
    for node, path in source.scalars():
        if node.tag == PLAIN and _BASE_60.fullmatch(node.value):
            message = "digits with colons are read as one number, as in Ansible: put them in quotes"
            yield Warn.MISREAD_VALUE.about(source.problem(message, path), is_advisory=True)


def is_portable(value: object) -> bool:
    """Return whether a scalar survives the encodings of bundles, events and worker processes."""
    if isinstance(value, float):
        return math.isfinite(value)
    return abs(value) < 2**63 if isinstance(value, int) else isinstance(value, str | None)
