"""Decide whether a play is for a machine."""

from __future__ import annotations

import re
from fnmatch import fnmatchcase

from preflight_ansible.scan.content import as_list
from preflight_sdk import Inventory

# Names and wildcards. Templates, regular expressions and subscripts are left to Ansible.
_PLAIN_TERM = re.compile(r"[!&]?[\w.*?-]+")


def pattern_of(hosts: object) -> str:
    """Return a play's ``hosts`` as one string."""
    return ",".join(map(str, as_list(hosts)))


def is_selected(machine: Inventory, pattern: str) -> bool | None:
    """Return whether a host pattern matches the machine, or ``None`` if only Ansible can tell."""
    terms = [term.strip() for term in re.split("[,:]", pattern) if term.strip()]
    if not terms or not all(map(_PLAIN_TERM.fullmatch, terms)):
        return None
    names = (machine.name, "all", *(machine.groups or ["ungrouped"]))

    def matches(term: str) -> bool:
        return any(fnmatchcase(name, term.lstrip("!&")) for name in names)

    alternatives = [term for term in terms if term[0] not in "!&"] or ["all"]
    return (
        any(map(matches, alternatives))
        and all(matches(term) for term in terms if term[0] == "&")
        and not any(matches(term) for term in terms if term[0] == "!")
    )


class Selection:
    """The machines of the whole run. Each host pattern is matched against them only once."""

    def __init__(self, inventory: Inventory) -> None:
        groups: dict[str, list[str]] = {name: [] for name in inventory.selection}
        for group, members in inventory.members.items():
            for name in groups.keys() & members:
                groups[name].append(group)
        self._machines = [Inventory(name=name, groups=each) for name, each in groups.items()]
        self._matches: dict[str, list[str]] = {}

    def matching(self, pattern: str) -> list[str]:
        """Return the machines that a pattern is certain to match."""
        if pattern not in self._matches:
            matching = (each for each in self._machines if is_selected(each, pattern))
            self._matches[pattern] = [each.name for each in matching]
        return self._matches[pattern]
