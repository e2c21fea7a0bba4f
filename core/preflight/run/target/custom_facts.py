"""Gather the custom facts that ``preflight.yml`` defines as commands."""

from __future__ import annotations

import asyncio
from collections.abc import Callable, Mapping
from typing import TypeAlias

from preflight.interfaces.target import NO_SHELL, Target
from preflight.system.cancellation import unwrap_exception_group

Commands: TypeAlias = Mapping[str, str | Mapping[str, str]]
"""Maps a fact's name to a script, or to one script per OS family."""

_TIMEOUT_S = 30.0


async def collect_facts(
    target: Target, commands: Commands, on_failure: Callable[[str, str], None]
) -> dict[str, object]:
    """Return the target's facts, with the custom ones under ``own``.

    A fact whose command fails is ``None``, and ``on_failure`` gets its name and a message.
    A command that fails without printing an error is expected to, so that is no failure.
    """

    async def gather(name: str, command: str | Mapping[str, str]) -> str | None:
        script = command if isinstance(command, str) else command.get(target.info.family, "")
        if not script or target.info.runtime_kind == NO_SHELL:
            return None
        try:
            async with asyncio.timeout(_TIMEOUT_S):
                result = await target.exec(script)
        except TimeoutError:
            cause = f"its command timed out after {_TIMEOUT_S:g} s"
            on_failure(name, f"facts.own.{name} is null: {cause}")
            return None
        if result.exit_code == 0:
            return result.text.rstrip("\r\n")
        if result.stderr.strip():
            cause = result.error_text.strip().splitlines()[-1]
            on_failure(name, f"facts.own.{name} is null: {cause}")
        return None

    facts = await target.facts()
    with unwrap_exception_group():
        async with asyncio.TaskGroup() as group:
            tasks = {
                name: group.create_task(gather(name, command)) for name, command in commands.items()
            }
    return {**facts, "own": {name: task.result() for name, task in tasks.items()}}
