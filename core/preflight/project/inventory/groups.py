"""Groups that contain groups: which ones a host is in, and in what order their variables apply."""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from graphlib import CycleError, TopologicalSorter


class GroupCycleError(ValueError):
    """Groups contain each other. ``names`` starts and ends with the same group, outer first."""

    def __init__(self, names: list[str]) -> None:
        super().__init__(f"a group contains itself: {' -> '.join(names)}; remove one of them")
        self.names = names


class GroupTree:
    """The nesting of groups, given each one's children. Raises :class:`GroupCycleError`."""

    def __init__(self, children: Mapping[str, Iterable[str]]) -> None:
        parents: dict[str, list[str]] = {name: [] for name in children}
        for name, members in children.items():
            for child in members:
                parents.setdefault(child, []).append(name)
        self._depth: dict[str, int] = {}
        self._parents = parents
        self._lineages: dict[str, list[str]] = {}
        try:
            for name in TopologicalSorter(parents).static_order():
                self._depth[name] = 1 + max(map(self._depth.__getitem__, parents[name]), default=0)
        except CycleError as exc:
            raise GroupCycleError(exc.args[1]) from None

    def expand(self, groups: list[str]) -> list[str]:
        """Return ``groups`` in their order, each preceded by the groups that contain it."""
        if not any(map(self._parents.get, groups)):
            return groups
        return list(dict.fromkeys(name for group in groups for name in self._lineage(group)))

    def expand_by_depth(self, groups: list[str], priorities: Mapping[str, int]) -> list[str]:
        """Like :meth:`expand`, in Ansible's order: by depth, then priority, then name."""
        return sorted(
            self.expand(groups), key=lambda name: (self._depth[name], priorities.get(name, 1), name)
        )

    def _lineage(self, group: str) -> list[str]:
        if group not in self._lineages:
            found, pending = {group: None}, [group]
            while pending:
                new = [name for name in self._parents.get(pending.pop(), ()) if name not in found]
                found |= dict.fromkeys(new)
                pending += new
            self._lineages[group] = sorted(found, key=lambda name: self._depth.get(name, 1))
        return self._lineages[group]
