"""Open and close a forward: a local address that leads to a service on the target."""

from __future__ import annotations

from contextlib import contextmanager, suppress

from preflight_sdk.errors import HandleError

TYPE_CHECKING = False
if TYPE_CHECKING:
    from collections.abc import Generator

    from preflight_sdk.connection import Port
    from preflight_sdk.context import Context


@contextmanager
def forwarded(wire: Port, ctx: Context, params: dict[str, object]) -> Generator[tuple[str, int]]:
    """Keep a forward open during the block. A cancel of ``ctx`` ends it."""
    result = wire.request("forward", params, ctx, None)
    host, port = result.get("host"), result.get("port")
    if not (isinstance(host, str) and isinstance(port, int)):
        raise HandleError("forward: the host's response has no address")
    try:
        yield host, port
    finally:
        # A cancel cuts the connections, which the block may notice first. The response to this
        # request follows the cancel, so the block ends with Cancelled, not with a library's error.
        with suppress(HandleError):  # the forward ends with its call anyway
            closed = wire.request("close_forward", {"handle": result.get("handle")}, ctx, None)
            ctx.saw_failure |= closed.get("failed") is True
        ctx.raise_if_cancelled()
