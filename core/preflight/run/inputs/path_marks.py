"""Express a task's changes as *marks*, so that the status can compare tasks by digests alone.

A run's record holds no paths, so the status cannot ask :func:`~preflight.interfaces.effects.undoes`
about an earlier apply. Instead, the apply records the digests of its marks, such as "something was
written at or below /srv". The status asks the rule which marks would undo a task, and looks for
their digests.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator

from preflight.interfaces.effects import Effects, Touch, Verb, undoes
from preflight.interfaces.resources import normal_path, path_resource

Mark = tuple[str, str]
"""An event and the path that it happened to. Run records hold the digests of these."""

_WRITTEN, _REMOVED = "written", "removed"  # the path, or something in it
_DELETED, _REPLACED = "deleted", "replaced"  # the path, with everything in it

# For each verb, the event that it leaves on the path and its parents, and that on the path alone.
_SPREADING: dict[Verb, str] = {"writes": _WRITTEN, "replaces": _WRITTEN, "deletes": _REMOVED}
_LOCAL: dict[Verb, str] = {"replaces": _REPLACED, "deletes": _DELETED}


def marks_left(effects: Effects) -> Iterator[Mark]:
    """Yield the marks that applying a task leaves."""
    for touch, path in _named_paths(effects):
        if touch.verb in _LOCAL:
            yield _LOCAL[touch.verb], path
        if touch.verb in _SPREADING:
            for place in (path, *_parents(path)):
                yield _SPREADING[touch.verb], place


def marks_watched(effects: Effects) -> Iterator[Mark]:
    """Yield the marks that may undo a task, other than a different value for the same claim."""
    for touch, path in _named_paths(effects):
        for mark, change in _changes_around(path):
            if undoes(change, touch):
                yield mark


def marks_on_shared_file(effects: Effects) -> Iterator[Mark]:
    """Yield the mark of any write to a file of which a task manages only some lines."""
    if effects.shares_file:
        for _, path in _named_paths(effects):
            yield _WRITTEN, path


def marks_on_copies(folder: str, names: Iterable[str]) -> Iterator[Mark]:
    """Yield the marks that may undo the files that a task has copied into ``folder``."""
    parents: set[str] = set()
    for name in names:
        path = normal_path(f"{folder}/{name}")
        yield from ((_WRITTEN, path), (_REMOVED, path))
        parents.update(_parents(path))
    for parent in parents:
        yield from ((_DELETED, parent), (_REPLACED, parent))


def _changes_around(path: str) -> Iterator[tuple[Mark, Touch]]:
    """Yield each mark that can concern ``path``, with the least change that leaves it."""
    resource = path_resource(path)
    yield (_WRITTEN, path), Touch("writes", resource)
    yield (_REMOVED, path), Touch("deletes", (*resource, "something in it"))
    for place in (path, *_parents(path)):
        for verb, event in _LOCAL.items():
            yield (event, place), Touch(verb, path_resource(place))


def _named_paths(effects: Effects) -> Iterator[tuple[Touch, str]]:
    """A mark can express neither what is excluded, nor which part of a path a task edits."""
    for touch in effects.touches:
        if touch.path and not touch.exclude and touch.verb != "edits":
            yield touch, normal_path(touch.path)


def _parents(path: str) -> Iterator[str]:
    while path := path.rpartition("/")[0]:
        yield path
