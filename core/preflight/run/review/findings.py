"""Hash what the check of a task found on the target: the second half of a fingerprint.

That is the diff of each item, and a stamp of each file that is lost without appearing in the diff.
For an item that could not be checked, it is the task's text and the stamps of its paths instead.

A *stamp* is a file's size and modification time, not a hash. *Losses* are the stamps of the files
that a change deletes or replaces. *Collateral* is the names of other things that it removes
unasked, such as a conflicting package.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence
from typing import NamedTuple

from preflight.errors import PreflightError
from preflight.interfaces.effects import Effects, Reach, Touch, on_path
from preflight.interfaces.module import FileForecast, ItemResult, TaskContext
from preflight.run.inputs.task_inputs import TaskInputs
from preflight.run.review.hashing import Hasher, keyed_digest, value_digest

_WIDENING: tuple[Reach, ...] = ("declared", "action", "installation")


class ChangingItem(NamedTuple):
    """An item that needs a change. The first two fields name one such object, or are empty."""

    deleted: str
    replaced: str
    removes: Sequence[str]
    stamps: Mapping[str, str]
    file: FileForecast | None


class Findings:
    """The checks of one task's items, by index."""

    def __init__(self, inputs: TaskInputs, hasher: Hasher) -> None:
        self._inputs = inputs
        self._hasher = hasher
        self._seen: set[int] = set()
        self._checked: set[int] = set()
        self._touches: dict[Touch, None] = {}
        self._reach: Reach = "declared"
        self._uncertain: dict[str, str] = {}  # stamps by path
        self._at_risk: dict[str, str] = {}
        self._removed_content: list[str] = []
        self.failure: PreflightError | None = None  # the first
        self.unchecked: set[int] = set()
        self.changing: dict[int, ChangingItem] = {}
        self.diffs: dict[int, str] = {}
        self.whole_diffs: dict[int, str] = {}  # with what CheckResult.essential leaves out
        self.copied: dict[int, dict[str, str]] = {}  # a plugin's sources, by destination
        self.collateral: set[str] = set()
        self.losses: dict[str, str] = {}
        self.as_written: list[str] = []

    @property
    def effects(self) -> Effects:
        """The effects of all items so far."""
        return Effects(tuple(self._touches), self._reach)

    @property
    def has_failed(self) -> bool:
        return self.failure is not None

    @property
    def was_checked(self) -> bool:
        return bool(self._seen)

    @property
    def is_in_order(self) -> bool:
        """Whether every item was checked and needs no change, and no file may be deleted."""
        return self.was_checked and not (self.changing or self.has_failed or self._at_risk)

    @property
    def deleted_paths(self) -> list[str]:
        """The paths that the task deletes or may delete, beyond those in its diff."""
        return sorted({*self._removed_content, *self._at_risk})

    def add(self, result: ItemResult) -> Effects:
        """Record the check of an item, and return the item's effects."""
        index, check = result.index, result.check
        self._seen.add(index)
        effects = self._inputs.effects(self._inputs.items.known_args_of(index))
        effects = effects.with_resources(result.resources)
        self._add_effects(effects)
        if result.failure is not None:
            self.failure = self.failure or result.failure
            return effects
        self._checked.add(index)
        self.unchecked.discard(index)
        if not result.needs_change:
            return effects
        self.changing[index] = ChangingItem(
            deleted=next((change.path for change in result.changes if change.after is None), ""),
            replaced=next(
                (change.path for change in result.changes if change.before is not None), ""
            ),
            removes=check.removes if check else (),
            stamps=check.stamps if check else {},
            file=_as_found(check.forecast) if check else None,
        )
        whole = self._hasher.digest(result.changes, result.message)
        self.diffs[index] = self.whole_diffs[index] = whole
        if check is not None:
            self.collateral.update(check.collateral)
            if check.essential is not None:
                self.diffs[index] = self._hasher.digest(check.essential)
            if check.redacted not in (None, check.changes):
                self._hasher.needs_key = True
        return effects

    def add_unchecked_effects(self) -> None:
        """Add the effects of a task that was not checked at all, as far as they are known."""
        if not self._seen:
            for args in self._inputs.items.known_args().values():
                self._add_effects(self._inputs.effects(args))
        if self.has_failed and self._inputs.spec.reads and not self._inputs.spec.read_only:
            self._add_effects(Effects(reach="action"))  # an unknown param may name any path

    def not_checked(self) -> set[int]:
        """Return the items that failed or were skipped. An unknown list counts as one item."""
        return set(self._inputs.items.known_args() or [0]) - self._checked

    async def list_losses(self, ctx: TaskContext, unchecked: set[int]) -> None:
        """Stamp what the items delete or replace, except for those in ``unchecked``."""
        items = [item for index, item in self.changing.items() if index not in unchecked]
        removed = dict.fromkeys(path for item in items for path in item.removes)
        self.losses = await list_losses(self._inputs, removed, ctx)
        self._removed_content = [path for path in self.losses if path not in removed]
        for item in items:
            self.losses.update(item.stamps)

    async def list_uncertain_paths(
        self, ctx: TaskContext, unchecked: set[int], *, waits: bool
    ) -> None:
        """Stamp the paths of which no diff shows what the task will do to them."""
        touches: list[Touch] = []
        for index, args in self._inputs.items.known_args().items():
            effects = self._inputs.effects(args)
            if effects.reach != "declared":
                continue
            if index in unchecked:
                touches += [touch for touch in effects.changes if touch.path]
            elif waits and effects.reads:  # what it deletes depends on a source that may change
                touches += [touch for touch in effects.changes if touch.verb == "replaces"]
        deleting = [touch for touch in touches if touch.verb in ("replaces", "deletes")]
        others = [touch for touch in touches if touch.verb not in ("replaces", "deletes")]
        at_risk = await self._inputs.list_paths(deleting, ctx)
        self._uncertain = at_risk | await self._inputs.list_paths(others, ctx)
        kept = {touch.path for touch in deleting if touch.verb == "replaces"}
        self._at_risk = {path: stamp for path, stamp in at_risk.items() if path not in kept}

    def digest(self, key: bytes, unchecked: set[int], *, whole: bool = False) -> str:
        """Hash everything, but not the diffs of the items in ``unchecked``."""
        diffs = self.whole_diffs if whole else self.diffs
        by_item = dict(diffs)
        for index, sources in self.copied.items():
            by_item[index] = value_digest([diffs.get(index), sources])
        parts: list[object] = [item for item in sorted(by_item.items()) if item[0] not in unchecked]
        if self.losses or self.as_written or self._uncertain:
            parts.append([self.losses, self.as_written, self._uncertain])
        return keyed_digest(key, parts)

    def matches(self, reviewed: str, key: bytes, unchecked: set[int]) -> bool:
        """Return whether a review found the same. An earlier release may have bound whole diffs."""
        return any(self.digest(key, unchecked, whole=whole) == reviewed for whole in (False, True))

    def _add_effects(self, effects: Effects) -> None:
        self._touches.update(dict.fromkeys(effects.touches))
        if _WIDENING.index(effects.reach) > _WIDENING.index(self._reach):
            self._reach = effects.reach


async def list_losses(
    inputs: TaskInputs, removed: Iterable[str], ctx: TaskContext
) -> dict[str, str]:
    """Stamp paths that are removed, and everything in them."""
    touches = [touch for path in removed for touch in on_path("deletes", path)]
    return await inputs.list_paths(touches, ctx)


def bits_of(indexes: Iterable[int]) -> int:
    return sum(1 << index for index in indexes)


def indexes_of(bits: int) -> set[int]:
    return {index for index, digit in enumerate(reversed(f"{bits:b}")) if digit == "1"}


def _as_found(file: FileForecast | None) -> FileForecast | None:
    """Keep only what an edit has found, so that a long loop does not hold all its content."""
    if file is None or file.found is None:
        return None
    return FileForecast(file.resource, leaves=file.found, found=file.found)
