"""Let the guards of built-in actions join a batch of checks.

A ``shell`` step declares with ``_check_ahead: true`` that its ``unless``, or its ``read_only``
command, is quick, only reads, and is safe before the earlier steps have run. It has no loop and no
retries. Only the target's answer is fetched ahead. The check is repeated with that answer in its
turn, so that the output, warnings, errors and registered result reach the running task.
"""

from __future__ import annotations

from contextlib import suppress
from typing import cast

from preflight.errors import ModuleError
from preflight.interfaces.module import CheckResult, SharedTrip
from preflight.interfaces.target import Answer, Query
from preflight.run.task.check_batching import PreparedCheck

_Answers = dict[Query, Answer | None]


async def fetch_answer(guard: PreparedCheck) -> CheckResult:
    """Run a guard silently in its batch, and return the target's answer as the result's state."""
    answers: _Answers = {}
    batch = guard.ctx.batch

    async def record(query: Query) -> Answer | None:
        answers[query] = await batch.join(query) if batch else None
        return answers[query]

    is_due = False
    with suppress(ModuleError):  # raised again in its turn
        is_due = (await guard.quiet().through(SharedTrip(record, []))).needs_change
    return CheckResult(needs_change=is_due, state=answers)


async def check_with_answer(guard: PreparedCheck, fetched: CheckResult) -> CheckResult:
    """Check a guard in its turn. The target is asked again only if the script differs by now."""

    async def look_up(query: Query) -> Answer | None:
        return cast("_Answers", fetched.state).get(query)

    return await guard.through(SharedTrip(look_up, []))
