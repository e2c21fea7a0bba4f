"""One ``ansible-playbook``, and the socket on which it sends its requests.

``in_ansible/shared/preflight_link.py`` is the other end. Ansible waits for the reply to each
request, so the requests arrive in the order in which things happen.
"""

from __future__ import annotations

import json
import os
import selectors
import socket
import subprocess
from collections.abc import Callable, Mapping, Sequence
from contextlib import suppress
from pathlib import Path
from typing import Any, NamedTuple

from preflight_ansible.process_tree import kill_tree
from preflight_sdk import Context

_POLL_S = 0.1
_KEPT_BYTES = 1 << 16


class Request(NamedTuple):
    kind: str
    fields: dict[str, Any]
    payload: bytes


class Reply(NamedTuple):
    fields: Mapping[str, object] = {}
    payload: bytes = b""


class Exit(NamedTuple):
    code: int
    printed: str
    """The end of what Ansible has printed, which explains an error outside any task."""


def run_ansible(
    ctx: Context,
    command: Sequence[str],
    environment: Mapping[str, str],
    folder: Path,
    serve: Callable[[Request], Reply],
    pass_fds: Sequence[int],
) -> Exit:
    """Run Ansible until it exits. If ``serve`` raises, or after a cancel, kill it at once."""
    address = str(folder / "socket")
    with socket.socket(socket.AF_UNIX) as listener:
        listener.bind(address)
        listener.listen()
        with subprocess.Popen(
            command,
            env={**environment, "PREFLIGHT_ANSIBLE_SOCKET": address},
            stdin=subprocess.DEVNULL,
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
            pass_fds=pass_fds,
        ) as process:
            try:
                return _serve_until_exit(ctx, process, listener, serve)
            finally:
                _kill(process)


def _serve_until_exit(
    ctx: Context,
    process: subprocess.Popen[bytes],
    listener: socket.socket,
    serve: Callable[[Request], Reply],
) -> Exit:
    assert process.stdout is not None
    output, printed = process.stdout.fileno(), b""
    with selectors.DefaultSelector() as selector:
        selector.register(listener, selectors.EVENT_READ)
        selector.register(output, selectors.EVENT_READ)
        while True:
            ctx.raise_if_cancelled()
            has_exited = process.poll() is not None
            # The end of the output may never come: a local task can leave a daemon behind.
            ready = {key.fd for key, _ in selector.select(0 if has_exited else _POLL_S)}
            if output in ready:
                chunk = os.read(output, _KEPT_BYTES)
                printed = (printed + chunk)[-_KEPT_BYTES:]
                if not chunk:
                    selector.unregister(output)
            elif has_exited:
                return Exit(process.returncode, printed.decode(errors="replace"))
            if listener.fileno() in ready:
                with listener.accept()[0] as link:
                    try:
                        _serve_one(link, serve)
                    except BaseException:
                        _kill(process)  # before the link closes, which would wake the worker
                        raise


def _serve_one(link: socket.socket, serve: Callable[[Request], Reply]) -> None:
    with link.makefile("rb") as stream:
        header, payload = stream.readline(), stream.read()
    if not header.endswith(b"\n"):  # the task's own timeout has interrupted the worker
        return
    fields = json.loads(header)
    reply = serve(Request(fields.pop("kind"), fields, payload))
    with suppress(ConnectionError):
        link.sendall(json.dumps(reply.fields).encode() + b"\n" + reply.payload)


def _kill(process: subprocess.Popen[bytes]) -> None:
    if process.returncode is None:
        kill_tree(process.pid)
        process.wait()
