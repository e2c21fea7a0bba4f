"""The interface of a module that can make several edits of one file with one write."""

from __future__ import annotations

from typing import Protocol

from preflight.interfaces.module import Args, Module, TaskContext


class Draft(Module, Protocol):
    """A copy of a file on the controller. ``check`` and ``apply`` work on that copy."""

    def takes(self, args: Args) -> bool:
        """Return whether this edit may be the next one in the draft."""
        ...

    async def save(self, ctx: TaskContext) -> bool:
        """Write the edited copy, and return whether the target then has exactly that content."""
        ...

    async def is_unsaved(self, ctx: TaskContext) -> bool:
        """Return whether the target is known to still have the content that was copied."""
        ...


class DraftingModule(Protocol):
    async def open_draft(self, args: Args, following: Args, ctx: TaskContext) -> Draft | None:
        """Read the file, or return ``None`` unless both edits can share a write."""
        ...
