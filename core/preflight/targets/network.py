"""Network addresses in facts and messages, and whether the controller can reach them."""

from __future__ import annotations

import errno
import socket
from collections.abc import Iterable, Mapping
from typing import TypeAlias

from preflight.errors import TargetError
from preflight.interfaces.target import NothingListensError

AddressInfo: TypeAlias = tuple[int, int, int, str, tuple[object, ...]]

NO_NETWORK = (errno.ENETUNREACH, errno.ENETDOWN)
_LOCAL_PREFIXES = ("127.", "::1", "fe80:")  # loopback and link-local


def network_fact(
    addresses: Iterable[tuple[str, str]], macs: Mapping[str, str]
) -> list[dict[str, object]]:
    """Return the externally reachable interfaces, given ``(interface, address)`` pairs."""
    interfaces: dict[str, list[str]] = {}
    for interface, address in addresses:
        if not address.lower().startswith(_LOCAL_PREFIXES):
            interfaces.setdefault(interface, []).append(address)
    return [
        {"name": interface, "mac": macs.get(interface, "").lower(), "addresses": reachable}
        for interface, reachable in interfaces.items()
    ]


def format_address(address: str, port: int) -> str:
    """Return ``address:port``, with an IPv6 address in brackets."""
    return f"[{address}]:{port}" if ":" in address else f"{address}:{port}"


def lacks_network(address: AddressInfo) -> bool:
    """Ask the system, where a library has dropped the error of one address.

    Connecting a UDP socket only looks up the route, and sends nothing.
    """
    try:
        with socket.socket(address[0], socket.SOCK_DGRAM) as probe:
            probe.connect(address[4])
    except OSError as exc:
        return exc.errno in NO_NETWORK
    return False


def connect_failure(host: str, port: int, reason: str, *, is_refused: bool) -> TargetError:
    """Return the error of a target that could not connect to a service."""
    address = format_address(host, port)
    if is_refused:
        return NothingListensError(
            f"nothing listens on {address} as the target sees it: is the service running?"
        )
    return TargetError(f"the target cannot connect to {address}: {reason}")
