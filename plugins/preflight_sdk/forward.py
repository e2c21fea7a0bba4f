"""Open and close a forward: a local address that leads to a service on the target."""

from __future__ import annotations

from contextlib import contextmanager, suppress
from os import PathLike

from preflight_sdk.errors import HandleError

TYPE_CHECKING = False
if TYPE_CHECKING:
    from collections.abc import Generator

    from preflight_sdk.connection import Port
    from preflight_sdk.context import Context


def path_as_string(value: object) -> object:
    """Make a socket's path fit for the wire, also where the host will refuse it."""
    return value.__fspath__() if isinstance(value, PathLike) else value  # pyright: ignore[reportUnknownVariableType]


def _local_address(result: dict[str, object]) -> tuple[str, int] | str:
    match result:
        case {"path": str(path)}:
            return path
        case {"host": str(host), "port": int(port)}:
            return host, port
        case _:
            raise HandleError("forward: the host's response has no address")


@contextmanager
def forwarded(
    wire: Port, ctx: Context, params: dict[str, object]
) -> Generator[tuple[str, int] | str]:
    """Keep a forward open during the block. A cancel of ``ctx`` ends it."""
    result = wire.request("forward", params, ctx, None)
    address = _local_address(result)
    closing = {"handle": result.get("handle")}
    try:
        yield address
    except BaseException:
        closing["aborted"] = True  # the host need not wait long for an address that is silent
        raise
    finally:
        # A cancel cuts the connections, which the block may notice first. The response to this
        # request follows the cancel, so the block ends with Cancelled, not with a library's error.
        with suppress(HandleError):  # the forward ends with its call anyway
            closed = wire.request("close_forward", closing, ctx, None)
            ctx.saw_failure |= closed.get("failed") is True
        ctx.raise_if_cancelled()
