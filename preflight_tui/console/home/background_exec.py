"""Run ``exec`` for a job of the menu, without leaving the home screen."""

from __future__ import annotations

import asyncio
from collections.abc import Sequence

from preflight.errors import EXIT_CANCELLED
from preflight.events import (
    Diagnostic,
    TargetFinished,
    TargetUnreachableEvent,
    TaskFinished,
    decode,
)
from preflight_tui.console.home.session import Session


async def exec_as_root(
    home: Session, names: Sequence[str], arguments: Sequence[str], failure: str
) -> bool:
    """Return whether it succeeded on every target. If not, show a report titled ``failure``."""
    flags = ["--become", "--output=json", *home.target_args(names, by_name=True)]
    result = await home.jobs.run_command(["exec", *flags, *arguments], asks_for_sudo=True)
    if result.code == EXIT_CANCELLED:  # as at a password prompt; this ends the job
        raise asyncio.CancelledError
    if result.code:
        home.jobs.show_failure(failure, result._replace(output=_errors_in(result.output)))
    return not result.code


def _errors_in(output: str) -> str:
    """Return one error for each target of a run's events, and the lines that are no events."""
    errors: dict[str, str] = {}
    others: list[str] = []
    for line in output.split("\n"):
        event = decode(line.encode())
        if isinstance(event, TaskFinished) and event.error:
            errors.setdefault(event.target, _with_output(event))
        elif isinstance(event, TargetUnreachableEvent):
            errors.setdefault(event.target, event.reason)
        elif isinstance(event, TargetFinished) and event.status != "ok":
            errors.setdefault(event.target, event.message or event.status)
        elif isinstance(event, Diagnostic):
            others.append(event.summary)
        elif event is None:
            others.append(line)
    return "\n".join([*(f"{name}: {error}" for name, error in errors.items()), *others])


def _with_output(task: TaskFinished) -> str:
    """Add the last output to an error, which may refer to it, since the menu shows no run."""
    lines = (line for line in task.output_tail if line.strip() not in task.error)
    return "\n  | ".join([task.error, *lines])
