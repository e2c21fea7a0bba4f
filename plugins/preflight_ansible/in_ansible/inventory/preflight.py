"""The inventory source that adds preflight's hosts. It comes after the user's own sources.

This is the first of our files that Ansible loads, so it also installs the hooks.
"""

from __future__ import annotations

import os
import sys
from typing import Any

from ansible import constants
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
        _add_hosts(inventory, {**job["addresses"], target: job["address"]}, target)
        for group, members in job["members"].items():
            _add_members(inventory, group, members)
        for group in job["groups"]:  # the target of a one-off command may not be in the inventory
            _add_members(inventory, group, [target])
        for name in job["not_passed"]:  # or a role would use its default
            inventory.set_variable(target, name, preflight_variables.refusing("not_passed", name))


def _add_hosts(inventory: Any, addresses: dict[str, str], target: str) -> None:
    # A group lists its own hosts before those of its children. That gives `all` preflight's order,
    # but must not put our hosts before those of an Ansible inventory.
    group = None if inventory.hosts else "all"
    for name, address in addresses.items():
        if name in inventory.hosts:
            continue
        inventory.add_host(name, group=group)
        if address:
            inventory.set_variable(name, "ansible_host", address)
        if port := preflight_hooks.job["ports"].get(name):
            inventory.set_variable(name, "ansible_port", port)
        if name in constants.LOCALHOST and name != target:  # it replaces Ansible's implicit host
            inventory.set_variable(name, "ansible_connection", "local")
            inventory.set_variable(name, "ansible_python_interpreter", sys.executable)


def _add_members(inventory: Any, group: str, members: list[str]) -> None:
    if group in ("all", "ungrouped"):
        return
    group = inventory.add_group(group)
    # Adding a host of a child group again would move it to the front.
    known = {host.name for host in inventory.groups[group].get_hosts()}
    for name in members:
        if name not in known:
            inventory.add_child(group, name)
