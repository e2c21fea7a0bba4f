"""Send Wake-on-LAN packets to a project's hosts."""

from __future__ import annotations

import re
import socket
from collections.abc import Sequence
from ipaddress import IPv4Address

import msgspec

from preflight.project.inventory.hosts import Host
from preflight.project.inventory.loader import Project, merge_vars
from preflight.records.last_seen import Sighting, read_last_seen

DEFAULT_BROADCAST = "255.255.255.255"
_DEFAULT_PORT = 9
_COPIES = 3  # nothing acknowledges a packet


class WakeResult(msgspec.Struct, frozen=True, kw_only=True):
    """The packet for one target. ``source`` is ``inventory`` or ``last seen``."""

    target: str
    mac: str = ""
    source: str = ""
    sent_to: str = ""
    error: str = ""


def wake(project: Project, hosts: Sequence[Host], broadcast: str = "") -> list[WakeResult]:
    """Wake each host. ``broadcast`` overrides the hosts' ``wake_broadcast`` variable."""
    sightings = read_last_seen(project.folder)
    results: list[WakeResult] = []
    for host in hosts:
        variables = merge_vars(project, host, {}, ())
        destination = str(broadcast or variables.get("wake_broadcast") or DEFAULT_BROADCAST)
        try:
            results.append(_wake_host(host, sightings.get(host.name, Sighting()), destination))
        except ValueError as exc:
            results.append(WakeResult(target=host.name, error=str(exc)))
        except OSError as exc:
            error = f"cannot send to {destination}: {exc.strerror}; check wake_broadcast"
            results.append(WakeResult(target=host.name, error=error))
    return results


def _wake_host(host: Host, sighting: Sighting, destination: str) -> WakeResult:
    if host.transport == "local":
        return WakeResult(target=host.name)  # this machine is awake
    configured = host.mac or str(host.vars.get("mac") or "")
    if not configured and not sighting.mac:
        raise ValueError("no MAC address is known: set the host's mac, or run facts while it is on")
    mac = parse_mac(configured or sighting.mac)
    address, port = parse_broadcast(destination)
    with socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as sender:
        sender.setsockopt(socket.SOL_SOCKET, socket.SO_BROADCAST, 1)
        for _ in range(_COPIES):
            sender.sendto(b"\xff" * 6 + mac * 16, (address, port))
    return WakeResult(
        target=host.name,
        mac=mac.hex(":"),
        source="inventory" if configured else "last seen",
        sent_to=f"{address}:{port}",
    )


def parse_mac(text: str) -> bytes:
    """Parse a MAC address with any of the usual separators. Raises ``ValueError``."""
    digits = re.sub(r"[-:.\s]", "", text)
    if not re.fullmatch(r"[0-9A-Fa-f]{12}", digits) or not int(digits, 16):
        raise ValueError(f"{text!r} is not a MAC address: write it like 3c:52:82:0a:1b:2c")
    return bytes.fromhex(digits)


def parse_broadcast(text: str) -> tuple[str, int]:
    """Parse ``ADDRESS[:PORT]``. Raises ``ValueError``."""
    error = ValueError(f"{text!r} is not a broadcast address: write 10.0.4.255 or 10.0.4.255:9")
    host, separator, port_text = text.partition(":")
    try:
        address, port = IPv4Address(host), int(port_text) if separator else _DEFAULT_PORT
    except ValueError:
        raise error from None
    if not 0 < port < 65536:
        raise error
    return str(address), port
