"""Serve ``forward`` on a real target of the conformance kit, as a run does.

The kit is synchronous, so the relays live in an event loop on another thread.
"""

from __future__ import annotations

import asyncio
from collections.abc import Mapping
from functools import cache
from threading import Thread

import msgspec

from preflight.plugins.extensions import (
    FORWARD,
    HANDLE_OPERATIONS,
    CloseForwardParams,
    ForwardParams,
)
from preflight.plugins.forwards import Forwards, refuse_socket_path
from preflight.plugins.protocol import Response

FORWARD_METHODS = [name for name, each in HANDLE_OPERATIONS.items() if each.extension == FORWARD]


def read_params(method: str, params: Mapping[str, object]) -> ForwardParams | CloseForwardParams:
    """Return an operation's params. Raises ``ValueError``."""
    given = {name: value for name, value in params.items() if value is not None}
    refuse_socket_path(given)
    typed = msgspec.convert(given, HANDLE_OPERATIONS[method].params)
    assert isinstance(typed, ForwardParams | CloseForwardParams)
    return typed


@cache
def _own_loop() -> asyncio.AbstractEventLoop:
    loop = asyncio.new_event_loop()
    Thread(target=loop.run_forever, daemon=True).start()
    return loop


class KitForwards:
    """The forwards to an engine's ``target``. ``loop`` is the one that holds its connection."""

    def __init__(
        self, target: object = None, loop: asyncio.AbstractEventLoop | None = None
    ) -> None:
        self._target = target
        self._loop = loop
        self._forwards = Forwards()
        self._is_used = False
        self._begin_call()

    def _begin_call(self) -> None:
        """Track the data of every call, since only its response tells which method it was."""
        self._forwards.begin_call("apply", lambda index, text: None)

    def perform(self, method: str, params: Mapping[str, object]) -> dict[str, object]:
        """Open or close a forward. Raises ``ValueError`` or :class:`TargetError`."""
        typed, self._is_used = read_params(method, params), True
        if isinstance(typed, ForwardParams):
            work = self._forwards.open(typed, self._target)
        else:
            work = self._forwards.close(typed.handle, is_aborted=typed.aborted)
        return asyncio.run_coroutine_threadsafe(work, self._loop or _own_loop()).result()

    def cancel(self) -> None:
        """End the forwards of a call that is cancelled."""

        async def cancel() -> None:
            self._forwards.abort(spare_cleanup=True)

        if self._is_used:
            asyncio.run_coroutine_threadsafe(cancel(), self._loop or _own_loop()).result()

    def end(self, method: str = "", error: str = "") -> str:
        """End the forwards of a call that returned ``error``. Return its error in a run."""

        async def end() -> str:
            await self._forwards.close_all(is_aborted=bool(error))
            response = Response(error=error)
            if error or method == "apply":
                response = self._forwards.judged(response)
            self._begin_call()
            return response.error

        if not self._is_used:
            return error
        return asyncio.run_coroutine_threadsafe(end(), self._loop or _own_loop()).result()
