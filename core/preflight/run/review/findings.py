"""Hash what the check of a task found on the target: the second half of a fingerprint.

That is the diff of each item, and a *stamp* (size and modification time) of each file that is lost
without appearing in the diff. An item that was not checked has the stamps of its paths instead.
The contents of a folder that is removed whole are shown, but not hashed: they may keep changing.

``recording.py`` collects a :class:`Findings` for each task of a dry run. A reviewed apply collects
them again, and compares the digests (``comparing.py`` and ``enforcing.py``). Saved reviews contain
those digests, so any change to what is hashed makes them stop matching.

To *bind* something is to include it in the digest, so that the apply is refused if it differs. An
*item* is one item of the task's loop, or the whole task if it has no loop. A *touch* is one
declared effect, such as writing or deleting a path (``interfaces/effects.py``).
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence
from functools import partial
from typing import NamedTuple

from preflight.errors import PreflightError
from preflight.events.plain_change import PlainChange
from preflight.interfaces.effects import Effects, Reach, Touch, containers, follow_links, on_path
from preflight.interfaces.module import CheckResult, ItemResult, TaskContext
from preflight.interfaces.resources import Resource, path_resource
from preflight.plan.review_formats import Format
from preflight.run.inputs.task_inputs import TaskInputs
from preflight.run.review.hashing import Hasher, keyed_digest, value_digest


class ChangingItem(NamedTuple):
    """What is kept of an item that needs a change. The last three fields are ``CheckResult``'s."""

    digest: str
    whole_digest: str  # with what CheckResult.essential leaves out
    names: Sequence[str]  # of all that it changes
    shown: set[str]  # the names in its diff, which may be cut short
    omitted: Sequence[str]  # a line for each written file that is not among them
    deleted: str  # the name of one object that it deletes, if any
    replaced: str  # likewise
    removes: Sequence[str]
    stamps: Mapping[str, str]
    collateral: Sequence[str]


class Findings:
    """One task's findings. ``add`` takes each item's check, and then ``list_*`` adds the files."""

    def __init__(self, inputs: TaskInputs, hasher: Hasher, binds: Format) -> None:
        self._inputs = inputs
        self._hasher = hasher
        self._binds = binds
        self._touches: dict[Touch, None] = {}
        self._reach: Reach = "declared"
        self._links: list[tuple[Resource, str]] = []
        self.parts: dict[str, object] = {}  # what was found, under the names for a refusal
        self.as_written: list[str] = []  # digests of a task that cannot be rendered yet
        self.has_any_result = False  # the check of at least one item has ended, even by failing
        self.failure: PreflightError | None = None  # the first
        # The checks, by the index of their item:
        self.checked: set[int] = set()  # the check succeeded, whether or not a change is needed
        self.unchecked: set[int] = set()  # the check failed, or has not run
        self.changing: dict[int, ChangingItem] = {}  # needs a change on the target as it is now
        self.copied: dict[int, dict[str, str]] = {}  # a plugin's sources, by destination
        # The files:
        self.places: set[Resource] = set()  # the task's paths as the target resolves them
        self.behind_links: list[str] = []  # where they lead once the run has switched links
        self.deleted: set[str] = set()  # all that the task will or may delete
        self.prunable: set[Resource] = set()  # those of them from which a later result picks
        self.losses: dict[str, str] = {}  # stamps of what the changes delete or replace
        self._uncertain: dict[str, str] = {}  # stamps of the paths that have no diff

    @property
    def effects(self) -> Effects:
        """The effects of all items so far."""
        return Effects(tuple(self._touches), self._reach, links=tuple(self._links))

    @property
    def has_failed(self) -> bool:
        return self.failure is not None

    def changed_names(self) -> list[str]:
        return [name for item in self.changing.values() for name in item.names]

    def declared_paths(self) -> list[str]:
        return sorted({touch.path for touch in self.effects.changes if touch.path})

    def add(self, result: ItemResult) -> Effects:
        """Record the check of an item, and return the item's effects."""
        index = result.index
        self.has_any_result = True
        effects = self._inputs.effects(self._inputs.items.known_args_of(index))
        paths = [touch.path for touch in effects.changes if touch.path]
        effects = effects.with_resources(result.resources)
        if not (result.needs_change or result.failure):
            effects = effects._replace(links=())
        self._add_effects(effects)
        if paths:
            self.places.update(touch.resource for touch in effects.changes)
        for path in paths:
            self.parts.setdefault(path, None)
        if result.failure is not None:
            self.failure = self.failure or result.failure
            return effects
        self.checked.add(index)
        self.unchecked.discard(index)
        if result.needs_change:
            self._add_change(result, is_on_files=bool(paths))
        return effects

    def _add_change(self, result: ItemResult, *, is_on_files: bool) -> None:
        """Record an item that needs a change. ``is_on_files`` means that it declares paths."""
        check = result.check or CheckResult(needs_change=True)
        reviewed_changes, message = check.as_reviewed or (result.changes, result.message)
        whole_diff = [PlainChange.of(change) for change in reviewed_changes]
        if check.essential is None:
            bound_diff = whole_diff
        else:
            bound_diff = [PlainChange.of(change) for change in check.essential]

        for change in bound_diff:
            if change.path:
                self.parts[change.path] = value_digest(change)

        # The diff that the operator sees may be cut short, so list the written files it omits.
        shown = {change.path for change in result.changes}
        omitted: list[str] = []
        if is_on_files:
            for change in bound_diff:
                if change.after is None:
                    self.deleted.add(change.path)
                elif change.path not in shown:
                    prefix = "also changes " if change.before else "also creates "
                    omitted.append(prefix + change.path)

        has_hidden_values = check.redacted not in (None, check.changes)
        self._hasher.needs_key |= has_hidden_values
        whole_digest = self._hasher.digest(whole_diff, message)
        self.changing[result.index] = ChangingItem(
            digest=whole_digest if check.essential is None else self._hasher.digest(bound_diff),
            whole_digest=whole_digest,
            names=[change.path for change in bound_diff if change.path],
            shown=shown,
            omitted=omitted,
            deleted=next((each.path for each in result.changes if each.after is None), ""),
            replaced=next((each.path for each in result.changes if each.before is not None), ""),
            removes=check.removes,
            stamps=check.stamps,
            collateral=check.collateral,
        )

    def add_unchecked_effects(self) -> None:
        """Add the effects of a task that was not checked at all, as far as they are known."""
        if not self.has_any_result:
            for args in self._inputs.items.known_args().values():
                self._add_effects(self._inputs.effects(args))
            self.places.update(touch.resource for touch in self.effects.changes)
        if self.has_failed and self._inputs.spec.reads and not self._inputs.spec.read_only:
            self._add_effects(Effects(reach="action"))  # an unknown param may name any path

    def outside_removed_folders(self, paths: Iterable[str], touches: Iterable[Touch]) -> list[str]:
        """Leave out the paths that the approval of a whole folder's removal covers."""
        if self._binds.removed_contents:
            return list(paths)
        resource = partial(path_resource, windows=True)  # also splits paths such as %TEMP%\cache
        removed = {resource(each.path) for each in touches if each.verb == "deletes"}
        return [path for path in paths if removed.isdisjoint(containers(resource(path)))]

    async def stamp(
        self, deletions: Sequence[Touch], ctx: TaskContext, *, show: bool = False
    ) -> dict[str, str]:
        """Return the stamps that bind ``deletions``. ``show`` adds their files to ``deleted``."""
        stamps = await self._inputs.list_paths(deletions, ctx)
        if show:
            self.deleted |= at_risk(stamps, deletions)
        bound = {*self.outside_removed_folders(stamps, deletions), *(it.path for it in deletions)}
        return {path: stamp for path, stamp in stamps.items() if path in bound}

    async def list_losses(self, ctx: TaskContext, unchecked: set[int]) -> None:
        """Stamp what the items delete or replace, except for those in ``unchecked``."""
        items = [item for index, item in self.changing.items() if index not in unchecked]
        removed = dict.fromkeys(path for item in items for path in item.removes)
        self.losses = await self.stamp(removals(removed), ctx, show=True)
        for item in items:
            self.losses.update(item.stamps)
        self._add_stamps(self.losses)

    async def list_uncertain(
        self, ctx: TaskContext, unchecked: set[int], links: Mapping[Resource, str], *, waits: bool
    ) -> None:
        """Stamp the paths of which no diff shows what the task will do to them.

        The contents of a system folder are not compared if its ``sync`` or ``archive`` cannot be
        checked yet. If a ``symlink`` task points a link at another folder, the review lists the
        files that later tasks may delete in that folder.
        """
        touches: list[Touch] = []
        for index, args in self._inputs.items.known_args().items():
            effects = self._inputs.effects(args)
            if effects.reach != "declared":
                continue
            # An earlier task may switch a link, so also stamp where the paths will lead then.
            if waits and (index in self.checked or index in unchecked):
                behind = [follow_links(touch, links) for touch in effects.changes if touch.path]
                behind = [touch for touch in behind if touch not in effects.touches]
                self.behind_links += [touch.path for touch in behind]
                touches += behind
            # An item that was not checked has no diff for any of its paths.
            if index in unchecked:
                touches += [touch for touch in effects.changes if touch.path]
            elif waits and effects.reads:  # what it deletes depends on a source that may change
                touches += [touch for touch in effects.changes if touch.verb == "replaces"]

        # Only the files that may be deleted are shown to the operator.
        deleting = [touch for touch in touches if touch.verb in ("replaces", "deletes")]
        others = [touch for touch in touches if touch.verb not in ("replaces", "deletes")]
        stamps = await self.stamp(deleting, ctx, show=True)
        self._uncertain = stamps | await self._inputs.list_paths(others, ctx)
        self._add_stamps(self._uncertain)

    async def list_prunable(self, folders: Sequence[Touch], ctx: TaskContext) -> None:
        """Bind the names in ``folders``. Most files will stay and may be in use, so no stamps."""
        paths = at_risk(await self.stamp(folders, ctx, show=True), folders)
        self.prunable = set(map(path_resource, paths))
        self._add_stamps(dict.fromkeys(paths, ""))

    def digest(self, key: bytes, unchecked: set[int], *, whole: bool = False) -> str:
        """Hash everything, but not the diffs of the items in ``unchecked``."""
        by_item = {i: it.whole_digest if whole else it.digest for i, it in self.changing.items()}
        for index, sources in self.copied.items():
            by_item[index] = value_digest([by_item.get(index), sources])
        parts: list[object] = [item for item in sorted(by_item.items()) if item[0] not in unchecked]
        if self.losses or self.as_written or self._uncertain:
            parts.append([self.losses, self.as_written, self._uncertain])
        return keyed_digest(key, parts)

    def prunable_digest(self, key: bytes) -> str:
        return keyed_digest(key, sorted(self.prunable)) if self.prunable else ""

    def matches(self, reviewed: str, key: bytes, unchecked: set[int]) -> bool:
        """Return whether a review found the same. An earlier release may have bound whole diffs."""
        return any(self.digest(key, unchecked, whole=whole) == reviewed for whole in (False, True))

    def _add_stamps(self, stamps: Mapping[str, str]) -> None:
        for path, stamp in stamps.items():
            self.parts[path] = [self.parts.get(path), stamp]

    def _add_effects(self, effects: Effects) -> None:
        self._links += effects.links
        self._touches.update(dict.fromkeys(effects.touches))
        if effects.reach != "declared":
            self._reach = effects.reach


def removals(paths: Iterable[str]) -> list[Touch]:
    return [touch for path in paths for touch in on_path("deletes", path)]


def at_risk(listed: Iterable[str], deletions: Iterable[Touch]) -> set[str]:
    """Return the ``listed`` paths, except for the folders of which only the contents may go."""
    return set(listed) - {each.path for each in deletions if each.verb != "deletes"}
