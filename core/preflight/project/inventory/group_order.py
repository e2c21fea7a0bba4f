"""List the hosts of each group, in the order in which templates see them in ``groups``."""

from __future__ import annotations

from collections.abc import Sequence

from preflight.project.inventory.hosts import Host


class AnsibleOrder:
    """The order in which Ansible adds the hosts and the children of an inventory to each group."""

    def __init__(self) -> None:
        self._hosts: dict[str, dict[str, None]] = {}
        self._children: dict[str, list[str]] = {"all": ["ungrouped"]}
        self._waiting_parents: dict[str, list[str]] = {}

    @property
    def groups(self) -> list[str]:
        return list(self._hosts)

    def add_group(self, group: str) -> None:
        self._hosts.setdefault(group, {})
        self._children.setdefault(group, [])

    def add_host(self, group: str, host: str) -> None:
        self._hosts[group][host] = None

    def add_child(self, group: str, child: str) -> None:
        """Put a group into another. A child of an INI file waits until its own section comes."""
        if child in self._hosts:
            self._children[group].append(child)
        else:
            self._waiting_parents.setdefault(child, []).append(group)

    def add_to_waiting_parents(self, child: str) -> None:
        for group in self._waiting_parents.pop(child, ()):
            self._children[group].append(child)

    def hosts_of(self, group: str, ungrouped: Sequence[str]) -> list[str]:
        """Return a group's own hosts, then those of its children, then of its grandchildren.

        ``ungrouped`` are the hosts in no group. The file may list other hosts as ungrouped too.
        """
        groups = [group]
        if group == "all":
            nested = {child for children in self._children.values() for child in children}
            groups += self._children["all"]
            groups += [name for name in self._hosts if name not in nested]
        seen = set(groups)
        hosts: list[str] = []
        for name in groups:  # the list grows during the loop
            own = self._hosts.get(name, {})
            if name == "ungrouped":
                hosts += filter(set(ungrouped).__contains__, own)
            else:
                hosts += own
            for child in self._children.get(name, ()):
                if child not in seen:
                    seen.add(child)
                    groups.append(child)
        return list(dict.fromkeys(hosts))


def hosts_by_group(
    hosts: Sequence[Host], groups: Sequence[str], ansible: AnsibleOrder | None
) -> dict[str, list[str]]:
    """Return the names of the hosts in each of ``groups``, and in ``all`` and ``ungrouped``."""
    names = ["all", "ungrouped", *(ansible.groups if ansible else ()), *groups]
    members: dict[str, list[str]] = {name: [] for name in names}
    for host in hosts:
        own = [group for group in host.groups if group != "all"] or ["ungrouped"]
        for group in dict.fromkeys(["all", *own]):
            members.setdefault(group, []).append(host.name)
    if ansible is None:
        return members

    # A host that the Ansible inventory does not put into the group follows those that it does.
    for group, written in members.items():
        listed = filter(set(written).__contains__, ansible.hosts_of(group, members["ungrouped"]))
        members[group] = list(dict.fromkeys([*listed, *written]))
    return members
