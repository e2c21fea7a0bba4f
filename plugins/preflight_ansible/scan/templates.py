"""Find what a Jinja template is certain to read, which is nothing in a branch, a loop or a macro.

The exception is a loop over a group, whose body matters only if the group has other members.
"""

from __future__ import annotations

import re
from collections.abc import Iterator
from functools import cache
from typing import Literal, NamedTuple

import jinja2
from jinja2 import nodes

# Only names that are certainly facts. Many other names with this prefix come from the inventory.
_FACT = re.compile(
    r"ansible_(facts|local|default_ipv[46]|all_ipv[46]_addresses|interfaces|(eth|en|wl)[a-z]*\d\w*"
    r"|hostname|nodename|fqdn|domain|machine_id|architecture|os_family|distribution\w*"
    r"|memtotal_mb|processor\w*|ssh_host_key_\w+_public)"
)
_JINJA = jinja2.Environment(extensions=["jinja2.ext.do", "jinja2.ext.loopcontrols"])


class Read(NamedTuple):
    """A variable, another template file, or a fact from ``hostvars``."""

    kind: Literal["variable", "file", "fact"]
    name: str
    line: int
    host: str = ""  # whose fact it is
    group: str = ""  # or whose members' fact


@cache
def reads_of(template: str) -> list[Read]:
    """Return what a template reads, which is nothing if it is not valid Jinja."""
    try:
        tree = _JINJA.parse(template)
    except (jinja2.TemplateSyntaxError, RecursionError):
        return []
    own_names = {name.name for name in tree.find_all(nodes.Name) if name.ctx != "load"}
    own_names |= {macro.name for macro in tree.find_all(nodes.Macro)}
    own_names |= {module.target for module in tree.find_all(nodes.Import)}
    return [
        read for read in _reads(tree, {}) if read.kind != "variable" or read.name not in own_names
    ]


def _reads(node: nodes.Node, loops: dict[str, str]) -> Iterator[Read]:
    """``loops`` has the group of each loop variable that goes through one."""
    if isinstance(node, nodes.Name):
        yield Read("variable", node.name, node.lineno)
    if name := _template_name(node):
        yield Read("file", name, node.lineno)
    if fact := _fact_read(node, loops):
        yield fact
    for child in _always_evaluated(node):
        yield from _reads(child, loops)

    match node:
        case nodes.For(target=nodes.Name(name=member), test=None):
            if group := _key_of(node.iter, "groups"):
                for child in node.body:
                    yield from (it for it in _reads(child, {member: group}) if it.group == group)
        case _:
            pass


def _always_evaluated(node: nodes.Node) -> Iterator[nodes.Node]:
    """Yield the children whose values matter whenever Jinja evaluates the node."""
    match node:
        case nodes.If() | nodes.CondExpr():
            yield node.test
        case nodes.And() | nodes.Or():
            yield node.left
        case nodes.For():
            yield node.iter
        case nodes.Macro():
            pass
        case nodes.Filter(name="default" | "d", node=nodes.Node() as value):
            yield value
        case _:
            yield from node.iter_child_nodes()


def _fact_read(node: nodes.Node, loops: dict[str, str]) -> Read | None:
    match node:
        # groups.web | map('extract', hostvars, ['ansible_default_ipv4', 'address'])
        case nodes.Filter(
            name="map", args=[nodes.Const(value="extract"), nodes.Name(name="hostvars"), keys]
        ):
            first = keys.items[0] if isinstance(keys, nodes.List) and keys.items else keys
            fact, host, group = _constant(first), "", _key_of(node.node, "groups")
        # hostvars[HOST].ansible_default_ipv4
        case nodes.Getattr(node=entry) | nodes.Getitem(node=entry):
            fact, host, group = _key(node), _key_of(entry, "hostvars"), ""
            if isinstance(entry, nodes.Getitem) and _is_name(entry.node, "hostvars"):
                group = _group_of(entry.arg, loops)
        case _:
            return None
    is_known = (host or group) and _FACT.fullmatch(fact)
    return Read("fact", fact, node.lineno, host, group) if is_known else None


def _group_of(host: nodes.Node, loops: dict[str, str]) -> str:
    """Return the group from which an expression takes a host, as ``groups.db[0]`` does."""
    match host:
        case nodes.Name(name=name):
            return loops.get(name, "")
        case nodes.Getitem(node=members, arg=nodes.Const()):
            return _key_of(members, "groups")
        case nodes.Filter(name="first" | "last", node=members):
            return _key_of(members, "groups")
        case _:
            return ""


def _template_name(node: nodes.Node) -> str:
    match node:
        case nodes.Include() | nodes.Extends():
            return _constant(node.template)
        case nodes.Call(node=nodes.Name(name="lookup" | "query"), args=[plugin, name], kwargs=[]):
            is_template = _constant(plugin).removeprefix("ansible.builtin.") == "template"
            return _constant(name) if is_template else ""
        case _:
            return ""


def _constant(node: nodes.Node) -> str:
    return node.value if isinstance(node, nodes.Const) and isinstance(node.value, str) else ""


def _is_name(node: nodes.Node, name: str) -> bool:
    return isinstance(node, nodes.Name) and node.name == name


def _key(node: nodes.Getattr | nodes.Getitem) -> str:
    return node.attr if isinstance(node, nodes.Getattr) else _constant(node.arg)


def _key_of(node: nodes.Node | None, variable: str) -> str:
    """Return KEY if the node is ``variable.KEY`` or ``variable['KEY']``."""
    if isinstance(node, nodes.Getattr | nodes.Getitem) and _is_name(node.node, variable):
        return _key(node)
    return ""
