"""Rules in ufw, which are named by their comment."""

from __future__ import annotations

import re
import shlex
from collections.abc import Sequence
from typing import NamedTuple

from preflight.errors import ModuleError
from preflight.module_support.params import invalid
from preflight.modules.firewalls.entries import (
    ALL_ADDRESSES,
    ANY,
    FirewallEntry,
    InboundSsh,
    has_address,
)

# "ufw status" lists nothing while ufw is inactive. These lines are what ufw itself reads back.
INSPECT = """
. /etc/default/ufw
echo "ipv6=$IPV6"
echo "policy=$DEFAULT_INPUT_POLICY"
iptables -n -L ufw-user-input >/dev/null 2>&1 && . /etc/ufw/ufw.conf && echo "active=$ENABLED"
sed -n 's/^### tuple ### /rule=/p' /etc/ufw/user.rules || exit 1
[ "$IPV6" != yes ] || sed -n 's/^### tuple ### /rule=/p' /etc/ufw/user6.rules
"""
_PREFIX = "preflight: "


class _Line(NamedTuple):
    entry: FirewallEntry
    comment: str
    local_network: str
    interface: str
    is_plain: bool  # ``entry`` describes it completely


class Ufw:
    """Implements :class:`preflight.modules.firewalls.entries.Firewall`."""

    def __init__(self, name: str, output: str) -> None:
        settings = output.lower().splitlines()
        self._comment = _PREFIX + name
        self._ipv6 = "ipv6=yes" in settings
        self._allows_by_default = "policy=accept" in settings
        self._lines = [_parse(line) for line in re.findall(r"(?m)^rule=(?!route:)(.*)", output)]
        self.entries = self.running = [line.entry for line in self._lines if self._owns(line)]
        self.note = "" if "active=yes" in settings else "; it has no effect until ufw is enabled"

    def adapt(self, desired: Sequence[FirewallEntry]) -> list[FirewallEntry]:
        """Leave out IPv6 if it is disabled, and refuse to take over another task's entry."""
        if "'" in self._comment or not self._comment.isprintable():
            raise invalid("ufw does not allow apostrophes or control characters in a rule name")
        entries = [entry for entry in desired if self._ipv6 or ":" not in entry.remote_network]
        if desired and not entries:
            raise ModuleError("ufw has IPv6 disabled: set IPV6=yes in /etc/default/ufw")
        for line in self._replaced(entries):
            if line.comment.startswith(_PREFIX) and not self._owns(line):
                other = line.comment.removeprefix(_PREFIX)
                message = f"the ufw rule {other} matches the same traffic: change or remove it"
                raise ModuleError(message, obstacle=other)
        return entries

    def displaced(self, desired: Sequence[FirewallEntry]) -> list[FirewallEntry]:
        """Return the other entries for the same traffic, of which ufw keeps only one."""
        return [line.entry for line in self._replaced(desired) if not self._owns(line)]

    def withdraws_access(self, desired: Sequence[FirewallEntry], connection: InboundSsh) -> bool:
        """Find the first matching entry that would remain, as ufw does."""
        if not any(
            _permits(entry) and entry.matches(connection) and entry not in desired
            for entry in self.entries
        ):
            return False
        for line in self._lines:
            is_removed = self._owns(line) and line.entry not in desired
            if is_removed or not has_address(line.local_network, connection.local_address):
                continue
            # The connection's interface is unknown, so a permission for one does not count.
            if line.entry.matches(connection) and not (line.interface and _permits(line.entry)):
                return not _permits(line.entry)
        return not (self._allows_by_default or any(entry.matches(connection) for entry in desired))

    def change_script(self, desired: Sequence[FirewallEntry]) -> str:
        """Add before deleting, so that an interruption cannot leave a needed port closed."""
        commands: list[list[str]] = []
        obsolete = [entry for entry in self.entries if entry not in desired]
        for entry in desired:
            if entry in self.entries:
                continue
            for line in self._replaced([entry]):
                obsolete = [other for other in obsolete if other != line.entry]
                if not (_permits(entry) and _permits(line.entry)):  # it needs a new position
                    commands.append(["delete", *_arguments(line.entry)])
            position = [] if _permits(entry) else ["prepend"]
            commands.append([*position, *_arguments(entry), "comment", self._comment])
        commands += (["delete", *_arguments(entry)] for entry in obsolete)
        return "\n".join(f"ufw {shlex.join(command)} || exit 1" for command in commands)

    def _owns(self, line: _Line) -> bool:
        return line.is_plain and line.comment == self._comment

    def _replaced(self, desired: Sequence[FirewallEntry]) -> list[_Line]:
        traffic = {entry._replace(action="") for entry in desired}
        plain = (line for line in self._lines if line.is_plain)
        return [line for line in plain if line.entry._replace(action="") in traffic]


def _permits(entry: FirewallEntry) -> bool:
    return entry.action.startswith(("allow", "limit"))


def _parse(text: str) -> _Line:
    """Parse ``ACTION PROTOCOL DPORT DST SPORT SRC [DAPP SAPP] DIRECTION [comment=HEX]``."""
    text, _, comment = text.partition(" comment=")
    action, protocol, *values = text.split()
    direction, _, interface = (values[-1] if len(values) % 2 else "in").partition("_")
    inbound = direction == "in"
    local, remote = (values[:2], values[2:4]) if inbound else (values[2:4], values[:2])
    ports, remote_ports = local[0].replace(":", "-"), remote[0].replace(":", "-")
    return _Line(
        FirewallEntry(
            action.replace("deny", "block"), inbound, protocol, ports, remote[1], remote_ports
        ),
        comment=bytes.fromhex(comment).decode(errors="replace"),
        local_network=local[1],
        interface=interface,
        is_plain=len(values) <= 5 and not interface and local[1] in ALL_ADDRESSES,
    )


def _arguments(entry: FirewallEntry) -> list[str]:
    def endpoint(network: str, ports: str) -> list[str]:
        return [network] if ports == ANY else [network, "port", ports.replace("-", ":")]

    local, remote = endpoint(ANY, entry.ports), endpoint(entry.remote_network, entry.remote_ports)
    direction, source, dest = ("in", remote, local) if entry.inbound else ("out", local, remote)
    action, *logging = entry.action.replace("block", "deny").split("_")
    protocol = [] if entry.protocol == ANY else ["proto", entry.protocol]
    return [action, direction, *logging, *protocol, "from", *source, "to", *dest]
