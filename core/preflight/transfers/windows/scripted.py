"""Call the scripts of this package."""

from __future__ import annotations

from collections.abc import Mapping
from typing import TypeVar

import msgspec

from preflight.interfaces.module import TaskContext
from preflight.interfaces.target import Script
from preflight.module_support.windows.loading import convert_result, load_script

S = TypeVar("S", bound=msgspec.Struct)


def script(name: str) -> Script:
    return load_script("preflight.transfers.windows", name)


async def run_check(name: str, query: Mapping[str, object], state: type[S], ctx: TaskContext) -> S:
    """Call ``<name>-check.ps1`` and convert its result to ``state``."""
    return convert_result(name, await ctx.call(script(f"{name}-check"), query), state)
