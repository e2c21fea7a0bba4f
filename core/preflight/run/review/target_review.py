"""What the tasks of one target share in a check and in a reviewed apply."""

from __future__ import annotations

from collections.abc import Mapping, Sequence

import msgspec

from preflight.interfaces.effects import (
    EVERYTHING,
    EffectIndex,
    Effects,
    Touch,
    is_named_in,
    names_path,
    overlaps,
)
from preflight.interfaces.module import FileContent, FileForecast
from preflight.interfaces.resources import Resource
from preflight.run.review.forecast import PendingChanges
from preflight.run.review.hashing import bytes_digest
from preflight.run.review.refusal import ReviewError, not_as_reviewed
from preflight.run.review.wait_watch import WaitWatch


class Rehearsed(msgspec.Struct, frozen=True, kw_only=True):
    """What the rehearsal found for a task that agrees with the review. Values are digests."""

    waits_for: set[str]
    diffs: Mapping[int, str]
    params: set[str]
    changes: set[Touch]
    collateral: set[str]
    losses: Mapping[str, str]
    sources: Mapping[str, str]
    plugin: Sequence[str]
    copied: Mapping[int, Mapping[str, str]]


class EarlierTask(msgspec.Struct, frozen=True):
    """A task that may change the target. ``params`` is the text of its params."""

    key: str
    effects: Effects
    params: str


class TargetReview(msgspec.Struct):
    """Tasks are given by key. The rehearsal fills the first fields, and the apply the others."""

    pending: PendingChanges = msgspec.field(default_factory=PendingChanges)
    earlier: list[EarlierTask] = []
    rehearsed: dict[str, Rehearsed] = {}
    refusals: dict[str, ReviewError] = {}
    wait_watch: WaitWatch = msgspec.field(default_factory=WaitWatch)

    withheld: dict[str, str] = {}
    """The names of the tasks that were skipped because of the review."""
    created: set[str] = set()
    """The names of the objects that this run has created."""
    _refused: EffectIndex[str] = msgspec.field(default_factory=EffectIndex[str])
    _refused_keys: set[str] = set()
    _refused_paths: dict[str, str] = {}  # the task that would have changed each
    _own_content: dict[Resource, set[str]] = {}

    def refuse_early(self, key: str, name: str, effects: Effects, refusal: ReviewError) -> None:
        """Refuse a task in the rehearsal, and hold back the earlier ones that prepare for it."""
        self.refusals[key] = refusal
        held_back = not_as_reviewed(f"held back, because {name} waits for it and is refused")
        for task in self.earlier:
            if _prepares_for(task, _specific(effects)):
                self.refusals.setdefault(task.key, held_back)

    def note_refusal(self, key: str, effects: Effects) -> None:
        self._refused.add(key, effects)
        self._refused_keys.add(key)
        self._refused_paths.update((touch.path, key) for touch in effects.changes if touch.path)

    def is_refused(self, key: str) -> bool:
        return key in self._refused_keys

    def require_no_refused_path(self, command: Mapping[str, object], start_folder: str) -> None:
        """Hold back a command whose params name a path in what a refused task changes."""
        for path, key in self._refused_paths.items():
            if names_path(command, start_folder, path):
                raise not_as_reviewed(f"it uses {path}, and {self.withheld[key]} was refused")

    def refused_before(self, effects: Effects, waits_for: set[str]) -> str:
        """Return the name of a refused task that is awaited or overlaps ``effects``, or ""."""
        keys = waits_for & self._refused_keys or self._refused.overlapping(_specific(effects))
        return self.withheld[min(keys)] if keys else ""

    def note_write(self, file: FileForecast) -> None:
        """Record the content that an allowed write leaves, whether it succeeds or fails."""
        contents = [file.leaves] if file.found is None else [file.leaves, file.found]
        self._own_content[file.resource] = set(map(_content_digest, contents))

    def finds_own_content(self, file: FileForecast | None) -> bool:
        """Return whether an edit has found exactly what this run left in its file."""
        if file is None or file.found is None:
            return False
        return _content_digest(file.found) in self._own_content.get(file.resource, ())


def _prepares_for(task: EarlierTask, later: Effects) -> bool:
    """Return whether running ``task`` without the later one would leave work half done.

    A restart, or a command without a guard, belongs to some other change unless it names the file.
    """
    if task.effects.reach == "installation":
        return True
    is_named = any(is_named_in(touch, task.params) for touch in later.changes if touch.path)
    if task.effects.reach == "action" and is_named:
        return True
    return any(
        overlaps(change, touch) for change in task.effects.changes for touch in later.touches
    )


def _specific(effects: Effects) -> Effects:
    """Leave out that a task may read anything, which relates it to no task in particular."""
    touches = tuple(touch for touch in effects.touches if touch.resource != EVERYTHING)
    return effects._replace(touches=touches)


def _content_digest(content: FileContent) -> str:
    return "" if content.data is None else bytes_digest(content.data)
