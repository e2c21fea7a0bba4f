"""Format counts and lists for use in a sentence."""

from __future__ import annotations

import os
from collections.abc import Collection, Sequence
from pathlib import Path
from typing import NamedTuple

# Offered to the screens, which import no engine.
from preflight.system.listing import first_few as first_few
from preflight.text import format_bytes as format_bytes

_FEW_MACHINES = 3


def pluralize(count: int, noun: str) -> str:
    """Return a count with its noun, as in ``1 task`` or ``3 tasks``."""
    return f"{count} {noun}{'' if count == 1 else 's'}"


def join_names(names: Sequence[str], limit: int) -> str:
    """Like ``first_few``, but show one more name in place of "and 1 more"."""
    return first_few(names, limit + 1 if len(names) == limit + 1 else limit)


class Most(NamedTuple):
    """The two phrases of "9 machines, all but lobby"."""

    total: str = ""
    exceptions: str = ""

    @property
    def text(self) -> str:
        return ", ".join(filter(None, self))


def most_of(machines: Collection[str], fleet: Sequence[str], max_names: int) -> Most:
    """Describe most of a run's machines by the others. The text is empty if a list is better."""
    if len(machines) <= _FEW_MACHINES or not fleet:
        return Most()
    others = sorted(set(fleet).difference(machines))
    if not others:
        return Most(f"all {len(machines)} machines")
    if len(others) * 2 >= len(machines) or len(others) > max_names + 1:
        return Most()
    return Most(f"{len(machines)} machines", f"all but {', '.join(others)}")


def from_here(text: str) -> str:
    """Shorten the working or home directory in a text that begins with a controller's path."""
    try:
        text, home = text.removeprefix(f"{Path.cwd()}{os.sep}"), f"{Path.home()}{os.sep}"
    except (OSError, RuntimeError):  # the working directory is gone, or there is no home
        return text
    return f"~{os.sep}{text.removeprefix(home)}" if text.startswith(home) else text
