"""Describe a target's place in the inventory, for the plugins that ask for it."""

from __future__ import annotations

import os
from pathlib import Path

from preflight.parsing.ansible_vault import is_encrypted
from preflight.plan.planner import TargetPlan
from preflight.plugins.launch import InventoryData
from preflight.project.inventory.hosts import Host
from preflight.project.inventory.loader import Project
from preflight.project.inventory.variable_files import FOLDERS
from preflight.project.playbook.plugin_sources import is_command_line


def inventory_data(project: Project, playbook: Path, plan: TargetPlan) -> InventoryData:
    """Return what a plugin may know about a target. It has no value of a variable."""
    host, folder = plan.host, Path(os.path.abspath(playbook)).parent
    if is_command_line(folder):
        folder = Path.cwd()
    has_ansible_inventory = project.ansible_order is not None
    paths = [project.hosts_file] if has_ansible_inventory and project.hosts_file else []
    from_ansible = _ansible_values(project, host, [folder, *(path.parent for path in paths)])

    def is_ours(name: str, value: object) -> bool:
        if name not in from_ansible:
            return name != "preflight"
        if is_encrypted(from_ansible[name]):  # the project's vars only stand in for such a value
            return not is_encrypted(value) and name not in project.vars
        return value != from_ansible[name]

    return InventoryData(
        name=host.template_name or host.name,
        address=host.address,
        groups=list(host.groups),
        login="" if host.transport == "local" else host.username,
        ansible_paths=[os.path.abspath(path) for path in paths],
        playbook_folder=str(folder),
        variables=sorted(name for name, value in plan.vars.items() if is_ours(name, value)),
    )


def _ansible_values(project: Project, host: Host, folders: list[Path]) -> dict[str, object]:
    """Return what Ansible finds by itself: in its inventory, and in the files in ``folders``."""
    variables = project.variables
    read = [os.path.abspath(folder / name) for folder in folders for name in FOLDERS]
    tables = (*variables.group_files, *variables.host_files)
    owners = ("all", host.name, *host.groups)
    in_files = {id(layer) for table in tables for name in owners for layer in table.get(name, ())}
    values: dict[str, object] = {}
    for layer in variables.layers_of(host):
        if id(layer) in in_files:
            path = Path(os.path.abspath(project.folder / layer.name))
            is_read = any(map(path.is_relative_to, read))
        elif layer.values is host.vars:
            is_read = host.name in variables.ansible_hosts
        else:
            is_read = any(layer is other for other in variables.foreign)
        if is_read:
            values |= layer.values
    return values
