"""Let the guards and other marked steps of built-in actions join a batch of checks.

A step declares with ``_check_ahead: true`` that the first request of its check is quick, only
reads, and is safe before the earlier steps have run. For ``shell``, that is its ``unless`` or its
``read_only`` command. It has no loop and no retries.

Only the target's answer to that request is fetched ahead. The check is repeated in its turn, so
that the output, warnings, errors and registered result reach the running task. It gets the answer
only if it sends exactly the same request. That is why the step need not wait for the results that
it reads: a wrong forecast of them costs a round trip, and changes nothing else.

Only the built-in Linux actions use ``_check_ahead``. It has no effect in a user's own files, or in
a bundle.
"""

from __future__ import annotations

from contextlib import suppress
from typing import cast

from msgspec.structs import replace

from preflight.errors import PreflightError
from preflight.interfaces.module import CheckResult, SharedTrip
from preflight.interfaces.target import Answer, Query
from preflight.run.task.check_batching import CheckedThrough, PreparedCheck

_Answers = dict[Query, Answer | None]


def only_fetching(guard: PreparedCheck) -> PreparedCheck:
    """Return the check that stands in for a guard in a batch."""
    return replace(guard, module=CheckedThrough(guard.module, _fetch_answer))


async def _fetch_answer(guard: PreparedCheck) -> CheckResult:
    """Run a guard silently in its batch, and return the target's answer as the result's state."""
    answers: _Answers = {}
    batch = guard.ctx.batch

    async def record(query: Query) -> Answer | None:
        answers[query] = await batch.join(query) if batch else None
        return answers[query]

    is_due = False
    mute = replace(guard, ctx=replace(guard.ctx, may_send=False, emit=_discard)).quiet()
    with suppress(PreflightError):  # an error, like a further request, is left for its turn
        is_due = (await mute.through(SharedTrip(record, []))).needs_change
    return CheckResult(needs_change=is_due, state=answers)


def _discard(_event: object) -> None:
    """The step emits it again in its turn, as ``debug`` does with its message."""


async def check_with_answer(guard: PreparedCheck, fetched: CheckResult) -> CheckResult:
    """Check a guard in its turn. The target is asked again only if the script differs by now."""

    async def look_up(query: Query) -> Answer | None:
        return cast("_Answers", fetched.state).get(query)

    return await guard.through(SharedTrip(look_up, []))
