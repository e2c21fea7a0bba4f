"""Connect to a service of the machine that the engine runs on."""

from __future__ import annotations

import asyncio

from preflight.errors import TargetError
from preflight.targets.network import connect_failure


async def connect_tcp(host: str, port: int, protocol: asyncio.Protocol) -> None:
    """See :class:`ForwardingTarget`."""
    try:
        await asyncio.get_running_loop().create_connection(lambda: protocol, host, port)
    except (OSError, UnicodeError) as exc:  # the latter for a name with an empty label
        is_refused = isinstance(exc, ConnectionRefusedError)
        raise TargetError(connect_failure(host, port, str(exc), is_refused=is_refused)) from exc
