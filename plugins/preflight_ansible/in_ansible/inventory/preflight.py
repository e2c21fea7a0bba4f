"""The inventory source that adds preflight's target. It comes after the user's own sources.

This is the first of our files that Ansible loads, so it also installs the hooks.
"""

from __future__ import annotations

import os
import sys
from typing import Any

from ansible.plugins.inventory import BaseInventoryPlugin

sys.path.append(os.path.join(os.path.dirname(os.path.dirname(__file__)), "shared"))

import preflight_hooks
import preflight_variables

if not preflight_hooks.job:
    preflight_hooks.install()


class InventoryModule(BaseInventoryPlugin):
    NAME = "preflight"

    def verify_file(self, path: str) -> bool:
        return path == "preflight,"

    def parse(self, inventory: Any, loader: Any, path: str, cache: bool = True) -> None:
        job = preflight_hooks.job
        target = job["target"]
        if target not in inventory.hosts:
            inventory.add_host(target, group="all")
            if job["address"]:
                inventory.set_variable(target, "ansible_host", job["address"])
        for group in job["groups"]:
            if group not in ("all", "ungrouped"):
                inventory.add_child(inventory.add_group(group), target)
        for name in job["not_passed"]:  # or a role would use its default
            inventory.set_variable(target, name, preflight_variables.refusing("not_passed", name))
