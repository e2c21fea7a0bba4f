"""Decide whether Ansible's tags select a task."""

from __future__ import annotations

from collections.abc import Set
from typing import NamedTuple

from preflight_ansible.scan.content import is_template


class TagFilter(NamedTuple):
    """The tags of a run, from the task's params and from ``ansible.cfg``."""

    only: frozenset[str]
    skipped: frozenset[str]

    def selects(self, tags: Set[str]) -> bool:
        """Return whether a task with these own and inherited tags is certain to be selected."""
        if any(self) and any(map(is_template, tags)):
            return False
        special = {"all", "tagged" if tags else "untagged"}
        by_name = {*tags, *(() if "never" in tags else special)}
        is_chosen = "always" in tags or not by_name.isdisjoint(self.only or {"all"})
        return is_chosen and self.skipped.isdisjoint({*tags, *special})
