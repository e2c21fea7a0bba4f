"""Let a template fall back on Ansible's names where no variable has the name."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping

from preflight.templating.ansible_names import (
    ALL_FACTS,
    FACTS,
    MANAGED,
    MANAGED_TEXT,
    NAMES,
    PREFIX,
    has_own_hint,
)
from preflight.templating.inventory import INVENTORY_NAMES, Inventory
from preflight.templating.inventory_maps import InventoryMap
from preflight.templating.lazy import LazyMap, with_path
from preflight.templating.results import Unavailable
from preflight.templating.scope import LOOP_NAMES, Scope, TargetNames
from preflight.templating.values import Missing


class WithAnsibleNames(Mapping[str, object]):
    """The ``own`` variables, and behind them Ansible's names, which iteration leaves out."""

    __slots__ = ("_like_ansible", "_own", "_scope", "on_lookup")
    path = "vars"

    def __init__(self, own: Mapping[str, object], scope: Scope, *, like_ansible: bool) -> None:
        self._like_ansible = like_ansible
        self._own = own
        self._scope = scope
        self.on_lookup: Callable[[str], None] | None = None
        """Receives each name that a template looks up, before the lookup."""

    @property
    def inventory(self) -> Inventory | None:
        return getattr(self._scope.target, "inventory", None)

    def __getitem__(self, key: str) -> object:
        if key in self._own:
            return self._own[key]
        if key not in self:
            raise KeyError(key)
        if key == ALL_FACTS:
            return _Facts(self._scope.ansible_facts, f"vars.{ALL_FACTS}")
        if NAMES[key].of_host:
            return self._of_host(key)
        return with_path(self._scope.ansible_facts[key.removeprefix(PREFIX)], f"vars.{key}")

    def __contains__(self, key: object) -> bool:
        if self.on_lookup and isinstance(key, str):
            self.on_lookup(key)
        if key in self._own or key == ALL_FACTS:
            return True
        if not isinstance(key, str) or key not in NAMES:
            return False
        if NAMES[key].of_host:
            return self._of_host(key) is not None
        return _is_known(self._scope.ansible_facts, key.removeprefix(PREFIX))

    def __iter__(self) -> Iterator[str]:
        return iter(self._own)

    def __reversed__(self) -> Iterator[str]:
        return reversed(list(self._own))

    def __len__(self) -> int:
        return len(self._own)

    def __repr__(self) -> str:
        return repr(self._own)

    def missing(self, key: str) -> object:
        """Return the value of a name that is not among the keys, which is usually undefined.

        ``groups`` and ``hostvars`` are found only here, so that ``'groups' in vars`` and
        ``vars.get('groups')`` still ask for the user's own variable.
        """
        if key in INVENTORY_NAMES:
            return self._from_inventory(key)
        fact = key.removeprefix(PREFIX) if key.startswith(PREFIX) else ""
        candidates = [] if has_own_hint([key]) or key in LOOP_NAMES else list(self)
        return _missing(self._scope.ansible_facts, fact, f"{self.path}.{key}", candidates)

    def _from_inventory(self, name: str) -> object:
        target, inventory = self._scope.target, self.inventory
        if inventory is not None:
            in_roles = self._scope.in_roles
            return InventoryMap(
                inventory, (name,), like_ansible=self._like_ansible, is_defined=in_roles
            )
        target.__contains__("name")  # offline, this marks the value as unknown
        cause = f"{name} is not defined, because the inventory is not available here"
        return Missing(path=f"{self.path}.{name}", cause=cause)

    def _of_host(self, name: str) -> object:
        target, compute = self._scope.target, NAMES[name].of_host
        if compute and isinstance(target, TargetNames):
            return compute(target)
        if name == MANAGED:
            return MANAGED_TEXT
        # Offline, for no target in particular. Reading its name marks the value as unknown.
        return target["name"] if "name" in target else None  # get() would mark nothing


class _Facts(LazyMap):
    """The value of ``ansible_facts``."""

    __slots__ = ()

    def __getitem__(self, key: str) -> object:
        if key not in self:
            raise KeyError(key)
        return with_path(self.data[key], f"{self.path}.{key}")

    def __contains__(self, key: object) -> bool:
        return key in FACTS and _is_known(self.data, str(key))

    def __iter__(self) -> Iterator[str]:
        return (key for key in self.data if _is_known(self.data, key))

    def __reversed__(self) -> Iterator[str]:
        return reversed(list(self))

    def __len__(self) -> int:
        return sum(1 for _ in self)

    def missing(self, key: str) -> Missing:
        """Return the undefined value for a fact that is not defined."""
        candidates = [] if has_own_hint([ALL_FACTS, key]) else list(self)
        return _missing(self.data, key, f"{self.path}.{key}", candidates)


WITH_OWN_ERRORS = (WithAnsibleNames, _Facts, InventoryMap)
"""The maps whose method ``missing`` explains a key that they lack."""


def _is_known(facts: Mapping[str, object], key: str) -> bool:
    return key in facts and not isinstance(facts.get(key), Unavailable)


def _missing(facts: Mapping[str, object], key: str, path: str, candidates: list[str]) -> Missing:
    value = facts.get(key)
    if isinstance(value, Unavailable):
        cause = f"{PREFIX}{key} {value.explanation}: {NAMES[PREFIX + key].hint}"
        return Missing(path=path, cause=cause)
    return Missing(path=path, candidates=candidates)
