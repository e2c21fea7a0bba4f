"""Decide whether a plugin's apply had no effect, from the checks before and after it.

That is certain only if every applied item still lists exactly the changes that it listed before.
A single item may well list them again, because a later item of the loop has overridden it.
"""

from __future__ import annotations

from collections.abc import Sequence
from typing import cast

from msgspec.structs import replace

from preflight.errors import ModuleError
from preflight.events import Change
from preflight.events.masking import truncate
from preflight.interfaces.module import ItemResult, TaskContext
from preflight.plugins.protocol import Response
from preflight.text import escape_controls
from preflight.warnings import Warn
from preflight.warnings.policy import error_text

_NAME = Warn.PLUGIN_APPLY_WITHOUT_EFFECT


class SecondCheck:
    """What the checks and applies of one task on one target have said, before any masking."""

    def __init__(self) -> None:
        self._listed: dict[int, int | None] = {}  # a hash of the changes of each latest check
        self._applied: dict[int, int | None] = {}  # that hash at each item's latest good apply
        self._failed: set[int] = set()
        self._is_exempt = False
        self._example = ""  # the path of a change that is still listed

    @staticmethod
    def of(ctx: TaskContext) -> SecondCheck:
        """Return the object of the context's task, which all items of a loop share."""
        if __name__ not in ctx.loop_notes:
            ctx.loop_notes[__name__] = SecondCheck()
        return cast("SecondCheck", ctx.loop_notes[__name__])

    def note_response(self, response: Response) -> None:
        self._is_exempt |= response.needs_restart is True or response.settles_later is True

    def note_check(self, index: int, changes: Sequence[Change]) -> None:
        self._listed[index] = hash(tuple(changes)) if changes else None

    def note_apply(self, index: int, *, has_failed: bool = False) -> None:
        if has_failed:
            self._failed.add(index)
        else:
            self._failed.discard(index)
            self._applied[index] = self._listed.get(index)

    def due_items(self, ctx: TaskContext) -> list[int]:
        """Return the items to check again, or none if that could prove nothing."""
        is_ignored = _NAME in ctx.ignored_warnings or ctx.run.warning_gate.policy.is_ignored(_NAME)
        if is_ignored or self._is_exempt or self._failed or None in self._applied.values():
            return []
        return sorted(self._applied)

    def is_unchanged(self, check: ItemResult) -> bool:
        """Return whether the second check of an item lists what its first one did."""
        if check.failure is not None or check.needs_restart or not check.needs_change:
            return False
        if hash(tuple(check.changes)) != self._applied.get(check.index):
            return False
        self._example = self._example or check.changes[0].path
        return True

    def report(self, plugin: str, ctx: TaskContext) -> None:
        """Fail the task, unless the user has made this a mere warning."""
        path = escape_controls(truncate(ctx.mask(self._example), 200))
        text = (
            f"plugin {plugin} reported success, but its check still lists the same changes, such "
            f"as {path}: find out why the target ignores them. If they take effect later, make the "
            "plugin's apply return settles_later. If it is meant to act in every run, make its "
            "check list no changes"
        )
        if not ctx.run.warning_gate.policy.is_error(_NAME):
            ctx.warn(_NAME.saying(text))
            return
        ctx.pipeline.on_changed()  # the apply may have changed what its check does not see
        raise ModuleError(error_text(text, _NAME))  # unlike a warning's error, this is retried


def silenced(ctx: TaskContext) -> TaskContext:
    """Return the context for a second check, whose output and warnings are dropped."""
    pipeline = replace(ctx.pipeline, item_output=None)
    return replace(
        ctx,
        output=_discard,
        on_warning=_discard,
        after_failure=False,
        apply_follows=False,
        pipeline=pipeline,
    )


def _discard(*_: object) -> None:
    pass
