"""Import asyncssh without warnings, and isolate the uses of its undocumented API.

Any release may change that API, so pyproject.toml allows only one minor release of asyncssh, and
each use has a test against OpenSSH in tests/e2e/ssh/test_asyncssh_adapter.py.

The import is slow, so import this module only when SSH is needed.
"""

from __future__ import annotations

import copy
import gc
import warnings
from collections.abc import Callable
from typing import cast

from preflight.system.libraries import quick_library_search

# asyncssh imports cryptography's deprecated DSA classes, which users can do nothing about.
warnings.filterwarnings("ignore", module=r"asyncssh(\.|$)")

with quick_library_search():
    import asyncssh
    from asyncssh.constants import OPEN_ADMINISTRATIVELY_PROHIBITED
    from asyncssh.public_key import SSHOpenSSHCertificate

# The import creates no garbage, and scanning its objects would stall each full collection 25 ms.
gc.freeze()

__all__ = [
    "OPEN_ADMINISTRATIVELY_PROHIBITED",
    "adapt_to_old_server",
    "asyncssh",
    "authority_of",
    "inspect_host_key",
    "ping",
    "send_window",
]


def authority_of(certificate: asyncssh.SSHCertificate) -> asyncssh.SSHKey:
    """Return the key that has signed an OpenSSH certificate."""
    return cast("SSHOpenSSHCertificate", certificate).signing_key


def inspect_host_key(
    connection: asyncssh.SSHClientConnection, inspect: Callable[[bytes], None]
) -> None:
    """Pass the server's key or certificate, as it was sent, to ``inspect`` before it is validated.

    asyncssh's callbacks get only the authority of a certificate. ``inspect`` may raise
    ``HostKeyNotVerifiable``.
    """
    validate = connection.validate_server_host_key

    def inspect_and_validate(key_data: bytes, sig: bytes) -> asyncssh.SSHKey:
        inspect(key_data)
        return validate(key_data, sig)

    connection.validate_server_host_key = inspect_and_validate


async def ping(connection: asyncssh.SSHClientConnection) -> None:
    """Wait until the server has read everything sent so far, or the connection is lost.

    asyncssh sends this request on its keepalive timer, but has no public way to await the reply.
    """
    await connection._make_global_request(b"keepalive@openssh.com")  # pyright: ignore[reportPrivateUsage]


def send_window(channel: asyncssh.SSHTCPChannel[bytes] | asyncssh.SSHUNIXChannel[bytes]) -> int:
    """Return how many more bytes the server is ready to take on a channel."""
    return channel._send_window  # pyright: ignore[reportPrivateUsage]


def adapt_to_old_server(
    key: asyncssh.SSHKeyPair, connection: asyncssh.SSHClientConnection
) -> asyncssh.SSHKeyPair:
    """Return the key, but make RSA sign with SHA-1 if the server lists no signature algorithms.

    OpenSSH before 7.2 and Dropbear before 2020.79 send no such list, and know no other algorithm.
    """
    if b"ssh-rsa" in key.sig_algorithms and not connection._server_sig_algs:  # pyright: ignore[reportPrivateUsage]
        key = copy.copy(key)  # other connections use the same key
        key.sig_algorithms = (b"ssh-rsa",)
    return key
