"""The precedence of an inventory's variables.

A host's variables come from layers, such as a group or a file in ``group_vars``. A later layer
overrides an earlier one. There are two orders, because the hosts of an Ansible inventory must get
the values that Ansible gives them:

    our own hosts                            hosts of an Ansible inventory
    1. the inventory's ``vars``              1. the inventory's ``vars``
    2. ``group_vars/all``                    2. each group's own ``vars``
    3. for each group: its own ``vars``,     3. ``group_vars/all``
       then its files in each ``vars_dir``   4. for each ``vars_dir``: the files of each group
    4. the host's own ``vars``               5. the host's own ``vars``
    5. its files in ``host_vars``            6. its files in ``host_vars``

The caller merges the layers key by key, also inside maps. Where that would be wrong, values are
taken out of the layers first: see :meth:`InventoryVariables.of`.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence

import msgspec

from preflight.parsing.ansible_vault import without_partial_lists
from preflight.project.inventory.ansible_connection import PASSWORDS
from preflight.project.inventory.hosts import LOCALHOST, Host
from preflight.project.inventory.variable_files import Layer, Locate

_ByName = Mapping[str, Sequence[Layer]]


class InventoryVariables(msgspec.Struct, frozen=True, kw_only=True):
    """All variables of an inventory but those that a host defines itself.

    ``everywhere`` and ``groups`` are written in ``hosts_file`` and ``preflight.yml``.
    ``group_files`` and ``host_files`` have an entry for each ``vars_dir``. ``ansible_hosts`` names
    the hosts of an Ansible inventory, which keep its rules. ``encrypted`` names the variables that
    have a value from Ansible Vault somewhere. ``foreign`` repeats the layers that may have been
    written for Ansible.
    """

    everywhere: Sequence[Layer] = ()
    groups: _ByName = {}
    group_files: Sequence[_ByName] = ()
    host_files: Sequence[_ByName] = ()
    ansible_hosts: frozenset[str] = frozenset()
    encrypted: frozenset[str] = frozenset()
    foreign: Sequence[Layer] = ()
    own_locations: Mapping[str, dict[str, Locate]] = {}  # of the Ansible hosts' own variables

    def of(self, host: Host) -> list[tuple[str, Mapping[str, object]]]:
        """Return a host's named layers, lowest precedence first, ready to be merged key by key."""
        is_ansible, layers = self._is_ansible(host), self.layers_of(host)
        if not self.ansible_hosts and not self.encrypted:
            return [(layer.name, layer.values) for layer in layers]
        winners = {name: value for layer in layers for name, value in layer.values.items()}

        def is_merged(name: str, value: object) -> bool:
            if name in PASSWORDS:  # it becomes the host's password instead
                return False
            if is_ansible and isinstance(value, dict):  # Ansible replaces a map as a whole
                return value is winners[name]
            return True

        def merged_values(layer: Layer) -> dict[str, object]:
            return {
                name: without_partial_lists(value) if name in self.encrypted else value
                for name, value in layer.values.items()
                if is_merged(name, value)
            }

        return [(layer.name, merged_values(layer)) for layer in layers]

    def layers_of(self, host: Host) -> list[Layer]:
        """Return a host's layers as they are written, lowest precedence first."""
        locations = self.own_locations.get(host.name, {})
        own = Layer(f"target {host.name}", host.vars, locations)
        return self.layers(host.name, host.groups, own, like_ansible=self._is_ansible(host))

    def own_layers(self, host: Host) -> list[Layer]:
        """Return the layers that are written for this host alone."""
        return [Layer(f"target {host.name}", host.vars), *_in_files(self.host_files, host.name)]

    def _is_ansible(self, host: Host) -> bool:
        return host.name in self.ansible_hosts and host is not LOCALHOST

    def layers(
        self, name: str, groups: Sequence[str], own: Layer, *, like_ansible: bool
    ) -> list[Layer]:
        """Return the layers of a host that is in ``groups``, lowest precedence first."""
        layers = list(self.everywhere)
        if like_ansible:
            for group in groups:
                layers += self.groups.get(group, ())
            layers += _in_files(self.group_files, "all")
            for files in self.group_files:
                for group in groups:
                    layers += files.get(group, ())
        else:
            layers += _in_files(self.group_files, "all")
            for group in groups:
                layers += self.groups.get(group, ())
                layers += _in_files(self.group_files, group)
        return [*layers, own, *_in_files(self.host_files, name)]


def _in_files(folders: Sequence[_ByName], name: str) -> list[Layer]:
    """Return the layers that the files of each ``vars_dir`` have for one group or host."""
    return [layer for files in folders for layer in files.get(name, ())]
