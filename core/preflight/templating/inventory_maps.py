"""The values of ``groups`` and ``hostvars``: maps that ask the inventory for each lookup."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping
from functools import wraps
from typing import NoReturn, cast

from jinja2 import Environment, UndefinedError, nodes, pass_environment

from preflight.parsing.suggest import did_you_mean
from preflight.templating.ansible_names import CREDENTIALS, is_fact
from preflight.templating.inventory import (
    GROUPS,
    HOSTVARS,
    LOGIN_NAMES,
    Answer,
    Inventory,
    KeyPath,
    Question,
    written,
)
from preflight.templating.references import lookup_path
from preflight.templating.scope import template_error
from preflight.templating.values import Implied, Missing, as_text, implied

NO_MACHINE_DATA = (
    "hostvars has no facts, env or registered results, because no other machine is contacted"
)
ONLY_THE_INVENTORY = (
    "hostvars has only the variables from preflight.yml, the inventory and -e, "
    "and no playbook variables, facts, env or registered results"
)
NO_FACTS = f"{NO_MACHINE_DATA}; set the value as a variable in the inventory, or read ansible_host"
NO_SECRETS = (
    "a secret or password cannot be read through hostvars: "
    "if this target needs it, write secret('NAME') in the task"
)


class InventoryMap(Mapping[str, object]):
    """``groups``, ``hostvars``, or a map below ``hostvars``.

    Unless it ``is_defined``, as in a role, one of the two bare names gives way to a default.
    """

    __slots__ = ("inventory", "is_defined", "key_path", "like_ansible")

    def __init__(
        self,
        inventory: Inventory,
        path: KeyPath,
        *,
        like_ansible: bool = False,
        is_defined: bool = True,
    ) -> None:
        self.inventory = inventory
        self.key_path = path
        self.is_defined = is_defined
        self.like_ansible = like_ansible

    def __getitem__(self, key: str) -> object:
        if not self._has(key):
            raise KeyError(key)
        if self.key_path == (HOSTVARS,):
            return self._map_at((HOSTVARS, key))
        return self._value_at((*self.key_path, key))

    def __contains__(self, key: object) -> bool:
        return self._has(key) and not self._is_implied(key)

    def get(self, key: str, default: object = None) -> object:
        return self[key] if key in self else default

    def _is_implied(self, key: object) -> bool:
        is_login = len(self.key_path) == 2 and key in LOGIN_NAMES
        return is_login and isinstance(self._value_at((*self.key_path, str(key))), Implied)

    def _has(self, key: object) -> bool:
        """Ask for a key. Fail where Ansible could have it, so that no guard hides that."""
        if isinstance(key, Missing):
            key.fail()
        if not isinstance(key, str | int):
            return False
        question = Question("has", (*self.key_path, key), self._is_like_ansible(self.key_path))
        if self._ask(question).value:
            return True
        if len(self.key_path) == 2 and isinstance(key, str):
            if key in CREDENTIALS:
                raise template_error(f"{written(question.path)}: {NO_SECRETS}")
            if key == "facts" or is_fact(key):
                raise template_error(f"{written(question.path)} is not defined: {NO_FACTS}")
        return False

    def __iter__(self) -> Iterator[str]:
        return iter(self._keys())

    def __reversed__(self) -> Iterator[str]:
        return reversed(self._keys())

    def __len__(self) -> int:
        return len(self._keys())

    def __repr__(self) -> str:
        """Return JSON, which ``~`` and string filters use as the map's text."""
        return str(as_text(self))

    def missing(self, key: str) -> object:
        """Return the value for a key that the map does not have, which is usually undefined."""
        if len(self.key_path) == 2 and key in LOGIN_NAMES and self._has(key):
            return self[key]
        if len(self.key_path) == 2 and key == "env":  # it may also be an optional variable
            path = written((*self.key_path, key))
            return Missing(path=path, cause=f"{path} is not defined: {NO_FACTS}")
        advice = ""
        if self.key_path == (GROUPS,):
            advice = ": the inventory has no such group"
        elif self.key_path == (HOSTVARS,):
            advice = ": the inventory has no such host"
        elif len(self.key_path) == 2:
            advice = f": {ONLY_THE_INVENTORY}"
        return _MissingKey(self, key, advice)

    def _keys(self) -> list[str]:
        question = Question("keys", self.key_path, self._is_like_ansible(self.key_path))
        return cast("list[str]", self._ask(question).value)

    def _value_at(self, path: KeyPath) -> object:
        answer = self._ask(Question("value", path, self._is_like_ansible(path)))
        if answer.kind == "map":
            return self._map_at(path)
        if answer.kind == "list":
            return [self._value_at((*path, index)) for index in range(cast("int", answer.value))]
        if answer.kind == "undefined":
            return Missing(path=written(path), cause=answer.message)
        return implied(answer.value) if answer.kind == "implied" else answer.value

    def _map_at(self, path: KeyPath) -> InventoryMap:
        return InventoryMap(self.inventory, path, like_ansible=self.like_ansible)

    def _is_like_ansible(self, path: KeyPath) -> bool:
        """The dialect matters only for a host's variable and for what is below it."""
        return self.like_ansible and len(path) > 2

    def _ask(self, question: Question) -> Answer:
        return _checked(self.inventory.answer(question))


class _MissingKey(Missing):
    """A missing key of an :class:`InventoryMap`. Similar keys are searched only for an error."""

    __slots__ = ("_explain",)

    def __init__(self, parent: InventoryMap, key: str, advice: str) -> None:
        path = written((*parent.key_path, key))

        def explain(*_: object) -> UndefinedError:
            similar = did_you_mean(key, parent.inventory.candidates(parent.key_path))
            return UndefinedError(f"{path} is not defined{advice}{similar}")

        super().__init__(path=path, advice=advice)
        self._explain = explain
        self._undefined_exception = cast("type[UndefinedError]", explain)

    def child(self, key: object) -> Missing:
        """The first missing key is the mistake, whatever is looked up in it."""
        return self

    def fail(self) -> NoReturn:
        raise self._explain()


def _checked(answer: Answer) -> Answer:
    if answer.kind == "error":
        raise template_error(answer.message)
    return answer


def as_guard(function: Callable[..., object]) -> Callable[..., object]:
    """Wrap ``default`` or ``defined``, so that implied values and the bare names are undefined.

    ``groups | default([])`` asks for a variable of the user, such as the groups of an account.
    """

    @wraps(function)
    def apply(value: object, *args: object, **kwargs: object) -> object:
        if isinstance(value, InventoryMap) and not value.is_defined:
            value = Missing(path=f"vars.{value.key_path[0]}")
        return function(Missing() if isinstance(value, Implied) else value, *args, **kwargs)

    return apply


def with_guarding_default(function: Callable[..., object]) -> Callable[..., object]:
    """Wrap the filter ``map``, so that its ``default`` also replaces implied values."""

    @wraps(function)
    def apply(*args: object, **kwargs: object) -> object:
        items = cast("Iterator[object]", function(*args, **kwargs))
        if (default := kwargs.get("default")) is None:
            return items
        return (default if isinstance(item, Implied) else item for item in items)

    return apply


def group_lookup(node: nodes.Node) -> tuple[str, list[nodes.Expr]] | None:
    """Return a filter and its operands for a node that needs only one host of a group.

    ``groups.players[0]`` and ``name in groups.players`` would otherwise read the whole list, and
    so depend on every player.
    """
    match node:
        case nodes.Getitem(node=group, arg=index) if not isinstance(index, nodes.Slice):
            name, last = "_host_at", index
        case nodes.Filter(node=nodes.Expr() as group, name="first", args=[], kwargs=[]):
            name, last = "_first_host", nodes.Const(0, lineno=node.lineno)
        case nodes.Compare(expr=host, ops=[nodes.Operand(op="in" | "notin" as op, expr=group)]):
            name, last = "_has_host" if op == "in" else "_lacks_host", host
        case _:
            return None
    if not isinstance(group, nodes.Getattr | nodes.Getitem):
        return None
    if lookup_path(group.node) not in ((GROUPS,), ("vars", GROUPS)):
        return None
    if isinstance(group, nodes.Getattr):
        return name, [group.node, nodes.Const(group.attr, lineno=node.lineno), last]
    return None if isinstance(group.arg, nodes.Slice) else (name, [group.node, group.arg, last])


# In these filters, ``groups`` may also be a variable of the user.


def _inventory_with(groups: object, group: object) -> Inventory | None:
    if isinstance(groups, InventoryMap) and groups.key_path == (GROUPS,) and group in groups:
        return groups.inventory
    return None


def _known_host(groups: object, group: object, index: object) -> object:
    inventory = _inventory_with(groups, group)
    if inventory is None or not isinstance(index, int):
        return None
    return _checked(inventory.answer(Question("value", (GROUPS, str(group), int(index))))).value


@pass_environment
def _host_at(dialect: Environment, groups: object, group: object, index: object) -> object:
    host = _known_host(groups, group, index)
    return host or dialect.getitem(dialect.getitem(groups, group), index)


@pass_environment
def _first_host(dialect: Environment, groups: object, group: object, index: int) -> object:
    host = _known_host(groups, group, index)
    return host or dialect.call_filter("first", dialect.getitem(groups, group))


@pass_environment
def _has_host(dialect: Environment, groups: object, group: object, host: object) -> bool:
    inventory = _inventory_with(groups, group)
    if inventory is None or not isinstance(host, str):
        return host in dialect.getitem(groups, group)
    return bool(_checked(inventory.answer(Question("member", (GROUPS, str(group), host)))).value)


@pass_environment
def _lacks_host(dialect: Environment, groups: object, group: object, host: object) -> bool:
    return not _has_host(dialect, groups, group, host)


INVENTORY_FILTERS: dict[str, object] = {
    "_host_at": _host_at,
    "_first_host": _first_host,
    "_has_host": _has_host,
    "_lacks_host": _lacks_host,
}
