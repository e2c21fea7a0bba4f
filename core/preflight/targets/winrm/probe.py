"""Separate the steps of a WinRM connection, which the HTTP library performs in a single call."""

from __future__ import annotations

import asyncio
import socket
import ssl
from collections.abc import AsyncGenerator
from contextlib import asynccontextmanager

import certifi
from requests.exceptions import RequestException, SSLError

from preflight.errors import PreflightError
from preflight.project.inventory.hosts import Host
from preflight.targets.connect_steps import begin_step
from preflight.targets.ssh.tcp import open_tcp
from preflight.targets.winrm.client import CONNECT_S
from preflight.targets.winrm.config import WinrmConfig, config_for
from preflight.targets.winrm.errors import SOAP_FAULTS, NotWinrmError, PermanentError, classify


@asynccontextmanager
async def probed_login(host: Host) -> AsyncGenerator[None]:
    """Test name, port and TLS without credentials, and attribute the block's error to a step."""
    config = config_for(host)
    timeout_s = min(CONNECT_S, config.timeout)
    begin_step("name", config)
    sock = await open_tcp(
        config.address,
        config.port,
        within_s=timeout_s,
        on_resolved=lambda: begin_step("port", config),
    )
    if config.https:
        begin_step("TLS", config)
        await _test_tls(sock, config, timeout_s)
    else:
        sock.close()
    begin_step("login", config)
    try:
        yield
    except PreflightError as exc:
        cause = exc.__cause__
        no_response = isinstance(cause, RequestException) and not isinstance(cause, SSLError)
        if isinstance(cause, SOAP_FAULTS) and not isinstance(exc, PermanentError):
            begin_step("shell")  # only an authenticated request gets a fault
        elif no_response or isinstance(exc, NotWinrmError):
            begin_step("port", config)
        raise


async def _test_tls(sock: socket.socket, config: WinrmConfig, timeout_s: float) -> None:
    """Complete a handshake under the same rules as the client, and close the socket."""
    try:
        context = ssl.create_default_context(cafile=config.ca_file or certifi.where())
        context.verify_flags &= ~ssl.VERIFY_X509_STRICT
        if not config.verify_tls:
            context.check_hostname = False
            context.verify_mode = ssl.CERT_NONE
        transport, _ = await asyncio.get_running_loop().create_connection(
            asyncio.Protocol,
            sock=sock,
            ssl=context,
            server_hostname=config.address.partition("%")[0].rstrip("."),
            ssl_handshake_timeout=timeout_s,
        )
    except OSError as exc:
        sock.close()
        raise classify(SSLError(str(exc)), config, established=False) from exc
    transport.abort()
