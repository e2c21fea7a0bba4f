"""Let a plugin judge tasks without a target: see ``preflight-tui/validate`` in the protocol."""

from __future__ import annotations

import asyncio
from collections.abc import AsyncGenerator
from contextlib import asynccontextmanager
from typing import Annotated

import msgspec

from preflight.errors import PluginError
from preflight.events import TargetInfo
from preflight.plugins import timeouts
from preflight.plugins.connection import PluginConnection
from preflight.plugins.crash_cause import quote_stderr
from preflight.plugins.descriptors import DescriptorCache
from preflight.plugins.discovery import DiscoveredPlugin
from preflight.plugins.launch import with_dependencies
from preflight.plugins.rpc.messages import RpcError, decode
from preflight.plugins.rpc.peer import ConnectionClosedError
from preflight.plugins.rpc.state import MessageTooLargeError
from preflight.plugins.session import Session, open_session
from preflight.project.settings import Settings
from preflight.system.cancellation import run_shielded

_MIN_ANSWER_S = 60.0


class Finding(msgspec.Struct, frozen=True):
    """A mistake in a task, or in a ``file`` on the controller that the task uses.

    ``name`` is that of a warning, by which the user can overrule the finding.
    """

    message: str
    file: str = ""
    line: Annotated[int, msgspec.Meta(ge=0)] = 0
    name: str = ""


class ValidateResponse(msgspec.Struct, frozen=True, kw_only=True):
    """The result of ``validate``. A non-empty ``error`` says that the plugin could not judge."""

    errors: list[Finding] = []
    warnings: list[Finding] = []
    sources: list[Annotated[str, msgspec.Meta(pattern=r"^[^\x00]+$")]] = []
    error: str = ""


@asynccontextmanager
async def without_target(
    plugin: DiscoveredPlugin, settings: Settings
) -> AsyncGenerator[Session | PluginError]:
    """Yield a session in which every operation is refused, or the error of the plugin's start."""
    async with asyncio.TaskGroup() as group:
        try:
            ready = await with_dependencies(plugin, settings.keep_from_plugins)
            session = await open_session(
                lambda: PluginConnection(
                    ready, target="", emit=lambda _: None, settings=settings, group=group
                ),
                TargetInfo(),
                config={},
            )
        except PluginError as exc:
            yield exc
            return
        try:
            DescriptorCache().put(plugin, session.handshake)
            yield session
        finally:
            await run_shielded(session.close(), within_s=timeouts.SHUTDOWN_S)


async def call_validate(session: Session, params: bytes) -> ValidateResponse:
    """Call ``validate``. Any failure of the plugin becomes the response's ``error``."""
    connection = session.connection
    limit_s = max(_MIN_ANSWER_S, connection.settings.init_timeout)
    try:
        call = connection.peer.start("validate", params)
        await asyncio.wait([call.response], timeout=limit_s)
        if not call.response.done():
            return ValidateResponse(error=f"no answer within {limit_s:g} s: raise init_timeout")
        return decode(call.response.result(), ValidateResponse)
    except ConnectionClosedError as exc:
        await connection.process.wait_exit(timeouts.EXIT_S)  # for its last words
        return ValidateResponse(error=f"{exc}{quote_stderr(connection.tail.excerpt)}")
    except (RpcError, MessageTooLargeError) as exc:
        return ValidateResponse(error=str(exc))
    except ValueError as exc:
        return ValidateResponse(error=f"its result is invalid: {exc}")
