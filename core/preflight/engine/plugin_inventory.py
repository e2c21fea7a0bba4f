"""Describe a target's place in the inventory, for the plugins that ask for it."""

from __future__ import annotations

import os
from collections.abc import Mapping, Sequence
from pathlib import Path

from preflight.parsing.ansible_vault import is_encrypted
from preflight.plan.planner import TargetPlan
from preflight.plugins.launch import InventoryData
from preflight.project.inventory.group_order import hosts_by_group
from preflight.project.inventory.hosts import Host
from preflight.project.inventory.loader import Project, merge_vars
from preflight.project.inventory.variable_files import FOLDERS
from preflight.project.playbook.plugin_sources import is_command_line


class PluginInventory:
    """What plugins may know about the inventory. It has no value of a variable."""

    def __init__(self, project: Project, playbook: Path, selection: Sequence[Host]) -> None:
        folder = Path(os.path.abspath(playbook)).parent
        has_ansible_inventory = project.ansible_order is not None
        self._project = project
        self._folder = Path.cwd() if is_command_line(folder) else folder
        self._paths = [project.hosts_file] if has_ansible_inventory and project.hosts_file else []
        self._addresses = {host.name: host.address for host in project.hosts}
        self._members = hosts_by_group(project.hosts, project.groups, project.ansible_order)
        self._variable_hosts = self._hosts_by_variable()
        self._ports = {host.name: host.port for host in project.hosts if host.port}
        self._logins = {host.name: host.username for host in project.hosts if host.username}
        self._selection = [host.template_name or host.name for host in selection]

    def of(self, plan: TargetPlan) -> InventoryData:
        """Return the data for one target. All targets share the maps of the whole inventory."""
        host = plan.host
        return InventoryData(
            name=host.template_name or host.name,
            address=host.address,
            groups=list(host.groups),
            login="" if host.transport == "local" else host.username,
            ansible_paths=[os.path.abspath(path) for path in self._paths],
            playbook_folder=str(self._folder),
            variables=self._our_variables(host, plan.vars),
            addresses=self._addresses,
            members=self._members,
            variable_hosts=self._variable_hosts,
            ports=self._ports,
            logins=self._logins,
            selection=self._selection,
        )

    def _hosts_by_variable(self) -> dict[str, list[str]]:
        project = self._project
        hosts: dict[str, list[str]] = {}
        for host in project.hosts:
            for name in self._our_variables(host, merge_vars(project, host, {}, ())):
                hosts.setdefault(name, []).append(host.name)
        for name, owners in hosts.items():
            if len(owners) == len(project.hosts):
                hosts[name] = ["all"]  # every call has this map, so it should be small
        return hosts

    def _our_variables(self, host: Host, values: Mapping[str, object]) -> list[str]:
        """Return the names in ``values`` for which Ansible would not find the same value."""
        folders = [self._folder, *(path.parent for path in self._paths)]
        from_ansible = _ansible_values(self._project, host, folders)

        def is_ours(name: str, value: object) -> bool:
            if name not in from_ansible:
                return name != "preflight"
            if is_encrypted(from_ansible[name]):  # the project's vars only stand in for it
                return not is_encrypted(value) and name not in self._project.vars
            return value != from_ansible[name]

        return sorted(name for name, value in values.items() if is_ours(name, value))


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
