"""Import asyncssh without warnings, and isolate the uses of its undocumented API.

The import is slow, so import this module only when SSH is needed.
"""

from __future__ import annotations

import gc
import warnings

# asyncssh imports cryptography's deprecated DSA classes, which users can do nothing about.
warnings.filterwarnings("ignore", module=r"asyncssh(\.|$)")

import asyncssh  # noqa: E402
from asyncssh.constants import OPEN_ADMINISTRATIVELY_PROHIBITED  # noqa: E402

# The import creates no garbage, and scanning its objects would stall each full collection 25 ms.
gc.freeze()

__all__ = [
    "OPEN_ADMINISTRATIVELY_PROHIBITED",
    "asyncssh",
    "ping",
    "prefer_rsa_sha512",
    "send_window",
]


async def ping(connection: asyncssh.SSHClientConnection) -> None:
    """Wait until the server has read everything sent so far, or the connection is lost.

    asyncssh sends this request on its keepalive timer, but has no public way to await the reply.
    """
    await connection._make_global_request(b"keepalive@openssh.com")  # pyright: ignore[reportPrivateUsage]


def send_window(channel: asyncssh.SSHTCPChannel[bytes]) -> int:
    """Return how many more bytes the server is ready to take on a channel."""
    return channel._send_window  # pyright: ignore[reportPrivateUsage]


def prefer_rsa_sha512(key: asyncssh.SSHKeyPair) -> None:
    """Make an RSA key sign with SHA-512 if the server offers it, as OpenSSH does.

    Some servers advertise SHA-256 but reject it. The ``signature_algs`` option can remove an
    algorithm, but not change the order.
    """
    key.sig_algorithms = sorted(key.sig_algorithms, key=lambda name: name != b"rsa-sha2-512")
