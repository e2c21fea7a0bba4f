"""Let the next checks travel with a change, so that they cost no round trip of their own.

1. The runner gives a task's last apply a :class:`NextChecks`.
2. The task's context offers it to the transport with each request that makes a change.
3. The transport sends its query right behind that request. The target runs it after the change, and
   answers separately, so a check that hangs does not hold back the change's result.
4. The next task's check runs as always. If it sends that very query, it gets the waiting answer.

Any later request of the task discards the answer. See ``run/task/check_batching.py`` for the rule.
"""

from __future__ import annotations

from collections.abc import AsyncGenerator, Awaitable, Callable
from contextlib import asynccontextmanager
from contextvars import ContextVar

from preflight.interfaces.target import Answer, Query

UNWANTED_S = 2.0
"""How long another request waits for checks whose answer was discarded, before it stops them."""

Fetch = Callable[[], Awaitable[Answer | None]]
"""Waits for the answer, which is ``None`` after any failure. A cancel stops the checks."""


class NextChecks:
    """``prepare`` returns the query that the next task will send, if there is one."""

    def __init__(self, prepare: Callable[[], Awaitable[Query | None]]) -> None:
        self.query: Query | None = None
        self.fetch: Fetch | None = None
        """Set by the transport that has sent the query."""
        self._prepare = prepare

    async def prepare(self) -> None:
        self.query = self.query or await self._prepare()

    async def answer_to(self, query: Query) -> Answer | None:
        """Return the waiting answer, if it is one to ``query``."""
        fetch, self.fetch = self.fetch, None
        return await fetch() if fetch and query == self.query else None


_offered = ContextVar[NextChecks | None]("next_checks", default=None)


def offered_checks() -> NextChecks | None:
    """Return the checks that may travel with the current request. A transport may ignore them."""
    return _offered.get()


@asynccontextmanager
async def offering(checks: NextChecks | None, *, is_change: bool) -> AsyncGenerator[None]:
    """Surround one request of a task. It discards the answer that an earlier one has brought."""
    if checks is not None:
        checks.fetch = None
        if is_change:
            await checks.prepare()
    token = _offered.set(checks if is_change else None)
    try:
        yield
    finally:
        _offered.reset(token)
