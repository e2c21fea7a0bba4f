"""Recognize and report the operations with which a plugin cleans up after a cancel."""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Callable

import msgspec

from preflight.errors import PreflightError
from preflight.plugins.rpc.messages import Request, RpcError, decode


class _Params(msgspec.Struct, frozen=True):
    cleanup: bool = False
    script: str = ""
    path: str = ""
    port: int = 0
    offset: int | None = None
    final: bool = False


class _Result(msgspec.Struct, frozen=True):
    exit_code: int = 0


def is_marked(request: Request) -> bool:
    """Return whether the plugin itself calls this operation clean-up."""
    return _params(request).cleanup


async def reported(
    request: Request, work: Awaitable[bytes], report: Callable[[str, str], None]
) -> bytes:
    """Await an operation's result. ``report`` gets its script or path, and its error if any."""
    params = _params(request)
    subject = params.script or params.path or f"to port {params.port}"
    try:
        result = await work
    except asyncio.CancelledError:
        report(subject, "stopped")
        raise
    except (RpcError, PreflightError) as exc:
        report(subject, exc.message)
        raise
    if request.method != "put_file" or params.offset is None or params.final:
        code = msgspec.json.decode(result, type=_Result).exit_code
        report(subject, f"exit code {code}" if code else "")
    return result


def _params(request: Request) -> _Params:
    try:
        return decode(request.params, _Params)
    except ValueError:  # the operation itself reports invalid params
        return _Params()
