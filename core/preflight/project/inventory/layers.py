"""The precedence of an inventory's variables."""

from __future__ import annotations

from collections.abc import Mapping, Sequence

import msgspec

from preflight.project.inventory.ansible_connection import PASSWORDS
from preflight.project.inventory.ansible_yaml import is_encrypted
from preflight.project.inventory.hosts import LOCALHOST, Host
from preflight.project.inventory.variable_files import Layer

_ByName = Mapping[str, Sequence[Layer]]


class InventoryVariables(msgspec.Struct, frozen=True, kw_only=True):
    """All variables of an inventory but those that a host defines itself.

    ``everywhere`` and ``groups`` are written in ``hosts_file`` and ``preflight.yml``.
    ``group_files`` and ``host_files`` have an entry for each ``vars_dir``. ``ansible_hosts`` names
    the hosts of an Ansible inventory, which keep its rules. ``encrypted`` names the variables that
    have a value from Ansible Vault somewhere.
    """

    everywhere: Sequence[Layer] = ()
    groups: _ByName = {}
    group_files: Sequence[_ByName] = ()
    host_files: Sequence[_ByName] = ()
    ansible_hosts: frozenset[str] = frozenset()
    encrypted: frozenset[str] = frozenset()

    def of(self, host: Host) -> list[tuple[str, Mapping[str, object]]]:
        """Return a host's named layers, lowest precedence first, ready to be merged key by key."""
        is_ansible = host.name in self.ansible_hosts and host is not LOCALHOST
        own = Layer(f"target {host.name}", host.vars)
        layers = self.layers(host.name, host.groups, own, like_ansible=is_ansible)
        if not self.ansible_hosts and not self.encrypted:
            return [(layer.name, layer.values) for layer in layers]
        winners = {name: value for layer in layers for name, value in layer.values.items()}
        # A value that cannot be read must not reveal the one that it overrides.
        hidden = PASSWORDS.union(name for name in self.encrypted if is_encrypted(winners.get(name)))

        def counts(name: str, value: object) -> bool:
            if name in hidden or (name in self.encrypted and is_encrypted(value)):
                return False
            return not (is_ansible and isinstance(value, dict)) or value is winners[name]

        return [
            (layer.name, {name: item for name, item in layer.values.items() if counts(name, item)})
            for layer in layers
        ]

    def layers(
        self, name: str, groups: Sequence[str], own: Layer, *, like_ansible: bool
    ) -> list[Layer]:
        """Return the layers of a host that is in ``groups``, lowest precedence first."""
        layers = list(self.everywhere)
        if like_ansible:  # any file wins over any group of the inventory itself
            layers += (layer for group in groups for layer in self.groups.get(group, ()))
        layers += (layer for files in self.group_files for layer in files.get("all", ()))
        tables = list(self.group_files) if like_ansible else [self.groups, *self.group_files]
        order = (
            [(table, group) for table in tables for group in groups]
            if like_ansible
            else [(table, group) for group in groups for table in tables]
        )
        layers += (layer for table, group in order for layer in table.get(group, ()))
        return [
            *layers,
            own,
            *(layer for files in self.host_files for layer in files.get(name, ())),
        ]
