"""Connect to a service of the machine that the engine runs on."""

from __future__ import annotations

import asyncio
import socket
from contextlib import suppress
from ipaddress import ip_address

from preflight.targets.network import connect_failure


async def connect_tcp(host: str, port: int, protocol: asyncio.Protocol) -> None:
    """See :class:`ForwardingTarget`."""
    loop = asyncio.get_running_loop()
    try:
        found = await _numeric_hosts(host)
    except (OSError, UnicodeError) as exc:  # the latter for a name with an empty label
        raise connect_failure(host, port, str(exc), is_refused=False) from exc
    # Given a name with several addresses, asyncio would merge their errors into a plain OSError.
    errors: list[OSError] = []
    for numeric_host in found:
        try:
            await loop.create_connection(lambda: protocol, numeric_host, port)
        except OSError as exc:
            errors.append(exc)
        else:
            return
    is_refused = any(isinstance(error, ConnectionRefusedError) for error in errors)
    raise connect_failure(host, port, str(errors[0]), is_refused=is_refused) from errors[0]


async def _numeric_hosts(host: str) -> list[str]:
    with suppress(ValueError):  # a lookup runs in a thread, which could reorder connections
        return [str(ip_address(host))]
    found = await asyncio.get_running_loop().getaddrinfo(host, None, type=socket.SOCK_STREAM)
    flags = socket.NI_NUMERICHOST | socket.NI_NUMERICSERV
    return [socket.getnameinfo(address, flags)[0] for *_, address in found]
