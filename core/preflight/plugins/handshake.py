"""Perform the ``initialize`` and ``configure`` exchange with a new plugin process.

A plugin that does not become ready is terminated. See docs/plugins/protocol.md, section 3.
"""

from __future__ import annotations

import asyncio
import time
from collections.abc import Callable, Mapping

import msgspec

from preflight.errors import PluginError, Reason
from preflight.events import PluginReady, TargetInfo
from preflight.plugins import timeouts
from preflight.plugins.connection import PluginConnection
from preflight.plugins.extensions import RUN_DATA, RUN_TOKEN
from preflight.plugins.failures import NotReadyError, start_error
from preflight.plugins.launch import RunData
from preflight.plugins.protocol import (
    ConfigureResponse,
    Handshake,
    initialize_params,
    read_handshake,
)
from preflight.plugins.rpc.messages import RpcError, decode
from preflight.plugins.rpc.peer import ConnectionClosedError
from preflight.plugins.rpc.state import MessageTooLargeError
from preflight.system.cancellation import run_shielded

OnHandshake = Callable[[Handshake, Mapping[str, object]], Mapping[str, object]]
"""Takes the handshake and the playbook's config, and returns the config to send."""


async def perform_handshake(
    connection: PluginConnection,
    info: TargetInfo,
    versions: tuple[int, int],
    capabilities: tuple[str, ...],
    *,
    run: RunData | None,
    config: Mapping[str, object],
    on_handshake: OnHandshake,
) -> tuple[Handshake, Mapping[str, object]]:
    """Send ``initialize``, then ``configure`` if there is run data and the plugin supports it.

    ``on_handshake`` may raise to reject the result. On failure or cancellation, the process is
    terminated first; no cancel is ever sent for ``initialize``. Raises :class:`PluginError`.
    """
    start, method = time.monotonic(), "initialize"
    try:
        handshake = await _initialize(connection, info, versions, capabilities)
        config = on_handshake(handshake, config)
        if run is not None and handshake.has(RUN_DATA):
            method = "configure"
            await _configure(connection, run, config)
    except (
        PluginError,
        TimeoutError,
        RpcError,
        ConnectionClosedError,
        MessageTooLargeError,
    ) as exc:
        stopping = _stop_after_failure(connection, responsive=not isinstance(exc, TimeoutError))
        died = await run_shielded(stopping, within_s=timeouts.SHUTDOWN_S)
        failure = start_error(
            exc,
            connection.plugin.path,
            method=method,
            timeout_s=connection.settings.init_timeout,
            pid=connection.process.pid,
            returncode=connection.process.returncode if died else None,
            noise=connection.warnings.noise,
            stderr=connection.tail.excerpt,
        )
        raise NotReadyError(failure, connection.tail.lines) from exc
    except BaseException:  # cancelled, or a bug: nothing else owns the process yet
        await run_shielded(connection.stop("killed", term_s=0), within_s=timeouts.SHUTDOWN_S)
        raise
    connection.emit(
        PluginReady(
            target=connection.target,
            plugin=connection.plugin.name,
            version=handshake.version,
            description=handshake.description,
            protocol_version=handshake.protocol_version,
            capabilities=handshake.capabilities,
            max_message_bytes=handshake.max_message_bytes,
            pid=connection.process.pid,
            elapsed_ms=round((time.monotonic() - start) * 1000, 1),
        )
    )
    return handshake, config


async def _request(connection: PluginConnection, method: str, params: bytes) -> msgspec.Raw:
    """Send a startup request. Raises TimeoutError after ``init_timeout``."""
    call = connection.peer.start(method, params)
    # Accept a response that has arrived, even if a busy host sees it after the timeout.
    await asyncio.wait([call.response], timeout=connection.settings.init_timeout)
    if not call.response.done():
        raise TimeoutError
    return call.response.result()


async def _initialize(
    connection: PluginConnection,
    info: TargetInfo,
    versions: tuple[int, int],
    capabilities: tuple[str, ...],
) -> Handshake:
    plugin, host_limit = connection.plugin, connection.settings.max_message_bytes
    params = initialize_params(
        info, max_message_bytes=host_limit, versions=versions, capabilities=capabilities
    )
    raw = await _request(connection, "initialize", params)
    connection.executable.confirm()
    path = str(plugin.path)
    handshake = read_handshake(raw, path=path, versions=versions, capabilities=capabilities)
    connection.peer.machine.peer_limit = min(handshake.max_message_bytes, host_limit)
    connection.ops.capabilities = handshake.capabilities.negotiated
    if handshake.name != plugin.name:
        raise PluginError(
            Reason.PLUGIN_NAME_MISMATCH,
            f"{path} reports the name {handshake.name!r}, expected {plugin.name!r}: "
            "rename the plugin or its file",
        )
    if handshake.schema_warning:
        connection.warnings.warn(handshake.schema_warning)
    return handshake


async def _configure(
    connection: PluginConnection, run: RunData, config: Mapping[str, object]
) -> None:
    """Send the run data and the plugin's config."""
    fields = msgspec.structs.asdict(run)
    connection.activity.count(RUN_DATA)
    if RUN_TOKEN in connection.ops.capabilities:
        connection.activity.count(RUN_TOKEN)
    else:
        del fields["token"]
    params = msgspec.json.encode({"run": fields, "config": config})
    try:
        error = decode(await _request(connection, "configure", params), ConfigureResponse).error
    except (RpcError, ValueError) as exc:
        error = str(exc)
    if error:
        name = connection.plugin.name
        message = f"plugin {name} rejected its config: {error}; see plugins.{name}.config"
        raise PluginError(Reason.PLUGIN_CONFIGURE, message)


async def _stop_after_failure(connection: PluginConnection, *, responsive: bool) -> bool:
    """Stop a process that never became ready. Return whether it died on its own.

    A ``responsive`` process gets the chance to exit normally.
    """
    died = bool(connection.peer.closed)
    if responsive and not died:
        connection.close_stdin()
    exited = responsive and await connection.process.wait_exit(timeouts.EXIT_S)
    if exited:
        await connection.stop("crashed" if died else "closed", term_s=0.2)
    else:
        await connection.stop("killed", term_s=0.2)
    return died and exited
