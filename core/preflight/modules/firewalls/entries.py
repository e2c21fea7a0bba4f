"""The common representation of ufw and firewalld rules."""

from __future__ import annotations

from collections.abc import Sequence
from ipaddress import ip_address, ip_network
from typing import NamedTuple, Protocol

ANY = "any"
ALL_ADDRESSES = ("0.0.0.0/0", "::/0")


class InboundSsh(NamedTuple):
    """An inbound SSH connection, in the order of ``$SSH_CONNECTION``."""

    remote_address: str
    remote_port: str
    local_address: str
    local_port: str


class FirewallEntry(NamedTuple):
    """One line of a firewall. A task's rule has one for each network and range of ports."""

    action: str
    inbound: bool
    protocol: str
    ports: str
    remote_network: str
    remote_ports: str

    def __str__(self) -> str:
        """Describe the entry for a diff."""
        direction, side = ("inbound", "from") if self.inbound else ("outbound", "to")
        text = f"{self.action} {direction} {self.protocol}, ports {self.ports}"
        text += f", {side} {self.remote_network}"
        return text if self.remote_ports == ANY else f"{text} ports {self.remote_ports}"

    def matches(self, connection: InboundSsh) -> bool:
        """Return whether the entry applies to the next login, which has another remote port."""
        return (
            self.inbound
            and self.protocol in ("tcp", ANY)
            and has_port(self.ports, connection.local_port)
            and has_address(self.remote_network, connection.remote_address)
            and (self.remote_ports == ANY or self.action != "allow")
        )


class Firewall(Protocol):
    """The state of a firewall, with respect to one named rule."""

    entries: list[FirewallEntry]
    """The saved entries of the rule."""
    running: list[FirewallEntry]
    """The loaded entries of the rule, if the firewall keeps those separately."""
    note: str
    """A suffix for messages."""

    def adapt(self, desired: Sequence[FirewallEntry]) -> list[FirewallEntry]:
        """Return the entries to store; raise if this firewall cannot hold the rule."""
        ...

    def displaced(self, desired: Sequence[FirewallEntry]) -> list[FirewallEntry]:
        """Return the entries outside the rule that it would replace."""
        ...

    def withdraws_access(self, desired: Sequence[FirewallEntry], connection: InboundSsh) -> bool:
        """Return whether the change may remove the last permission for a connection."""
        ...

    def change_script(self, desired: Sequence[FirewallEntry]) -> str:
        """Return the script that makes ``desired`` the entries of the rule."""
        ...


def has_port(ports: str, port: str) -> bool:
    """Return whether a list such as ``80,5000-5010`` includes a port."""
    ranges = (part.split("-") for part in ports.split(","))
    return ports == ANY or any(int(ends[0]) <= int(port) <= int(ends[-1]) for ends in ranges)


def has_address(network: str, address: str) -> bool:
    """Return whether a network includes an address, which may be IPv4-mapped or have a scope."""
    address = address.partition("%")[0].strip("[]").removeprefix("::ffff:")
    try:
        return ip_address(address) in ip_network(network, strict=False)
    except ValueError:  # iptables also accepts netmasks with gaps
        return False
