"""Send a request from Ansible to the plugin, and wait for the reply.

Each request has a connection of its own, because Ansible forks a worker for every task. A request
and a reply are both one line of JSON, followed by raw bytes up to the end of the stream.
"""

from __future__ import annotations

import json
import os
import socket
from collections.abc import Mapping
from typing import Any

_SOCKET = os.environ["PREFLIGHT_ANSIBLE_SOCKET"]


def ask(kind: str, payload: bytes = b"", **fields: object) -> tuple[dict[str, Any], bytes]:
    """Return the plugin's reply and its bytes. Exit if the plugin is gone."""
    header = json.dumps({"kind": kind, **fields}, default=_plain).encode()
    try:
        with socket.socket(socket.AF_UNIX) as link:
            link.settimeout(None)  # a role's plugin may have changed the default
            link.connect(_SOCKET)
            link.sendall(header + b"\n" + payload)
            link.shutdown(socket.SHUT_WR)
            with link.makefile("rb") as reply:
                return json.loads(reply.readline()), reply.read()
    except (OSError, ValueError):
        # Ansible would turn an exception into a failed task, which a role can ignore.
        os._exit(1)


def _plain(value: object) -> object:
    if isinstance(value, Mapping):
        return dict(value)
    if isinstance(value, bytes):
        return value.decode(errors="replace")
    return str(value)
