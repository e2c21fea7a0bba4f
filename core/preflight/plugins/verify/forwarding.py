"""Serve ``forward`` on a real target of the conformance kit, as a run does.

The kit is synchronous, so the relays live in an event loop on another thread.
"""

from __future__ import annotations

import asyncio
from collections.abc import Mapping
from functools import cache
from threading import Thread

import msgspec

from preflight.plugins.forwards import CloseForwardParams, ForwardParams, Forwards

FORWARD_METHODS = {"forward": ForwardParams, "close_forward": CloseForwardParams}


def read_params(method: str, params: Mapping[str, object]) -> ForwardParams | CloseForwardParams:
    """Return an operation's params. Raises ``ValueError``."""
    given = {name: value for name, value in params.items() if value is not None}
    return msgspec.convert(given, FORWARD_METHODS[method])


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

    def perform(self, method: str, params: Mapping[str, object]) -> dict[str, object]:
        """Open or close a forward. Raises ``ValueError`` or :class:`TargetError`."""
        typed, self._is_used = read_params(method, params), True
        if isinstance(typed, ForwardParams):
            work = self._forwards.open(typed, self._target)
        else:
            work = self._forwards.close(typed.handle)
        return asyncio.run_coroutine_threadsafe(work, self._loop or _own_loop()).result()

    def end(self, *, by_cancel: bool) -> str:
        """End the forwards of a call. Return the suffix for its error."""

        async def end() -> str:
            if by_cancel:
                self._forwards.abort(spare_cleanup=True)
                return ""
            await self._forwards.close_all()
            cause = self._forwards.cause()
            self._forwards.begin_call()
            return cause

        if not self._is_used:
            return ""
        return asyncio.run_coroutine_threadsafe(end(), self._loop or _own_loop()).result()
