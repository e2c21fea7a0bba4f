"""Let the search for undefined variables look into ``groups`` and ``hostvars``."""

from __future__ import annotations

from preflight.templating.inventory import INVENTORY_NAMES, Inventory, KeyPath, Question


def inventory_outline(inventory: Inventory | None) -> dict[str, object]:
    """Return both names, as maps that know which groups, hosts and variables exist."""
    if inventory is None:
        return {}
    return {name: _Outline(inventory, (name,)) for name in INVENTORY_NAMES}


class _Outline(dict[str, object]):
    """A map that looks up its keys on demand. A group and a host's variable are ``None``."""

    def __init__(self, inventory: Inventory, path: KeyPath) -> None:
        super().__init__()
        self._inventory = inventory
        self._path = path

    def __contains__(self, key: object) -> bool:
        answer = self._inventory.answer(Question("has", (*self._path, str(key))))
        return answer.kind == "error" or bool(answer.value)

    def __missing__(self, key: str) -> object:
        is_host = self._path == ("hostvars",)
        return _Outline(self._inventory, (*self._path, key)) if is_host else None


def explain_undefined(inventory: Inventory, name: str) -> str:
    """Return the error that a run would give for an undefined path, which is joined with dots."""
    # These import Jinja, which is slow.
    from jinja2 import UndefinedError

    from preflight.templating.inventory_maps import InventoryMap
    from preflight.templating.values import Missing

    root, *steps = name.split(".")
    parent = InventoryMap(inventory, (root,))
    key = ".".join(steps) if root == "groups" else steps[0]
    for length in range(len(steps) - 1, 0, -1):  # a host's name may have dots too
        host = ".".join(steps[:length])
        if root == "hostvars" and host in parent:
            parent, key = InventoryMap(inventory, (root, host)), steps[length]
            break
    try:
        if isinstance(value := parent.missing(key), Missing):
            value.fail()
    except UndefinedError as exc:
        return str(exc)
    return f"{name} is not defined"
