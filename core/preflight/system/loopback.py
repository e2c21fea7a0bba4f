r"""A substitute for Unix sockets on Windows: loopback TCP with mutual authentication.

Any local user can connect to a port, and any program can take it over after the server dies. So
each side first sends a token from a file that only the owner can read.

On a Windows controller, the console reaches its run this way. The port is on 127.0.0.1, and the
token is in ``%LOCALAPPDATA%\preflight``, which other accounts cannot read.
"""

from __future__ import annotations

import asyncio
import contextlib
import secrets
import socket
from collections.abc import Awaitable, Callable
from hmac import compare_digest
from pathlib import Path
from typing import NamedTuple

from preflight.system.paths import private_sidecar

_HOST = "127.0.0.1"
_TOKEN_BYTES = 32
_HANDSHAKE_TIMEOUT_S = 5.0

Serve = Callable[[asyncio.StreamReader, asyncio.StreamWriter], Awaitable[None]]


class _Address(NamedTuple):
    """The content of the private address file."""

    port: int
    client_token: bytes
    server_token: bytes


async def listen(path: Path, serve: Serve, *, limit: int) -> asyncio.Server:
    """Start a server identified by ``path``. ``limit`` is the maximum line length in bytes."""
    client_token, server_token = (secrets.token_hex(_TOKEN_BYTES // 2).encode() for _ in range(2))

    async def authenticate(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        with contextlib.suppress(OSError, EOFError):  # a TimeoutError is an OSError
            async with asyncio.timeout(_HANDSHAKE_TIMEOUT_S):
                received = await reader.readexactly(_TOKEN_BYTES)
            if compare_digest(received, client_token):
                writer.write(server_token)
                return await serve(reader, writer)
        writer.close()
        return None

    server = await asyncio.start_server(authenticate, _HOST, 0, limit=limit)
    _write_address(path, _Address(server.sockets[0].getsockname()[1], client_token, server_token))
    return server


async def connect(path: Path) -> tuple[asyncio.StreamReader, asyncio.StreamWriter]:
    """Connect to the server at ``path``. Raises ``OSError``."""
    address = _read_address(path)
    reader, writer = await asyncio.open_connection(_HOST, address.port)
    try:
        writer.write(address.client_token)
        received = await reader.readexactly(_TOKEN_BYTES)
    except EOFError:
        received = b""
    except BaseException:
        writer.close()
        raise
    if not compare_digest(received, address.server_token):
        writer.close()
        raise ConnectionRefusedError(f"another program is using the port of {path}")
    return reader, writer


def is_listening(path: Path) -> bool:
    """Return whether our server accepts connections at ``path``."""
    try:
        address = _read_address(path)
        if _is_free(address.port):
            return False
        with socket.create_connection((_HOST, address.port), _HANDSHAKE_TIMEOUT_S) as probe:
            probe.sendall(address.client_token)
            with probe.makefile("rb") as reply:
                return compare_digest(reply.read(_TOKEN_BYTES), address.server_token)
    except OSError:
        return False


def _is_free(port: int) -> bool:
    """Windows takes two seconds to refuse a connection, but says at once that a port is free."""
    with contextlib.suppress(OSError), socket.socket() as probe:
        probe.bind((_HOST, port))
        return True
    return False


def remove(path: Path) -> None:
    """Remove the files that :func:`listen` created."""
    private_sidecar(path, ".socket").unlink(missing_ok=True)
    path.unlink(missing_ok=True)


def _write_address(path: Path, address: _Address) -> None:
    private_sidecar(path, ".socket").write_bytes(b"%d %s %s" % address)
    path.touch()


def _read_address(path: Path) -> _Address:
    port, client_token, server_token = private_sidecar(path, ".socket").read_bytes().split()
    return _Address(int(port), client_token, server_token)
