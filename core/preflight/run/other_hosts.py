"""Log in to another host of the inventory, to see which machine answers there."""

from __future__ import annotations

import asyncio
from collections import defaultdict
from collections.abc import AsyncGenerator, Callable
from contextlib import asynccontextmanager

from preflight.errors import PreflightError
from preflight.interfaces.target import Notice, Target

_TIMEOUT_S = 60.0
_LOGINS_AT_ONCE = 4  # many clones ask for one original, and sshd drops logins from the tenth on


class OtherHosts:
    """The second logins of one process. ``make_target`` returns a target that never prompts."""

    def __init__(self, make_target: Callable[[str], Target | None] = lambda _: None) -> None:
        self._make_target = make_target
        self._slots = defaultdict[str, asyncio.Semaphore](
            lambda: asyncio.Semaphore(_LOGINS_AT_ONCE)
        )
        self._failed: set[str] = set()

    @asynccontextmanager
    async def log_in(self, name: str, *, notices: list[Notice]) -> AsyncGenerator[Target | None]:
        """Yield ``None`` if the login fails. Add what the operator must know to ``notices``."""
        async with self._slots[name]:
            target = None
            try:
                try:
                    if name not in self._failed and (target := self._make_target(name)):
                        async with asyncio.timeout(_TIMEOUT_S):
                            await target.__aenter__()
                except (PreflightError, TimeoutError):
                    self._failed.add(name)
                    yield None
                else:
                    yield target
            finally:
                if target is not None:
                    # Such as a new host key. That host's own run repeats any named warning.
                    notices += (notice for notice in target.notices if isinstance(notice, str))
                    await target.__aexit__(None, None, None)
