"""Let the status see that one task may have undone another, without knowing its paths.

Say one playbook writes /srv/films/a.mp4, and another then deletes /srv/films. The first is no
longer up to date. But the status has only digests of the earlier apply's paths, and a digest does
not show that one path lies inside another. So both sides list *marks*, which need only be equal:

- An apply records the marks that it *leaves*. The deletion leaves ("deleted", "/srv/films"),
  ("removed", "/srv/films") and ("removed", "/srv").
- A task *watches* every mark that would undo it, as :func:`~preflight.interfaces.effects.undoes`
  decides. The task that writes the film watches ("deleted", "/srv/films"), among others.

A task may be undone if a later apply has left a mark that it watches.

The status thus calls a task ``overwritten`` if another task has since:

- given the same file, service or setting a different value;
- removed or replaced the task's folder;
- changed or removed a file that the task, a ``sync``, copied from the controller;
- changed the task's ``remote_src``, or removed its ``creates`` path.

A ``file_line`` task is also overwritten when another run writes to its file.

The status does not notice when an ``archive`` overwrites the file of another task. Nor does it
notice when a ``sync`` does so, unless that ``sync`` has ``delete`` and no ``exclude``. In a loop,
only the first 1,000 items are followed.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator

from preflight.interfaces.effects import Effects, Touch, Verb, undoes
from preflight.interfaces.resources import normal_path, path_resource

Mark = tuple[str, str]
"""An event and the path that it happened to. Run records hold the digests of these."""

# Stored digests depend on these four words.
_WRITTEN_WITHIN = "written"  # the path, or something in it
_DELETED_WITHIN = "removed"
_DELETED_WHOLE = "deleted"  # the path, with everything in it
_REPLACED_WHOLE = "replaced"

# The events that each verb leaves.
_ON_PATH_AND_PARENTS: dict[Verb, str] = {
    "writes": _WRITTEN_WITHIN,
    "replaces": _WRITTEN_WITHIN,
    "deletes": _DELETED_WITHIN,
}
_ON_PATH_ONLY: dict[Verb, str] = {"replaces": _REPLACED_WHOLE, "deletes": _DELETED_WHOLE}


def marks_left(effects: Effects) -> Iterator[Mark]:
    """Yield the marks that applying a task leaves."""
    for touch, path in _markable_paths(effects):
        if touch.verb in _ON_PATH_ONLY:
            yield _ON_PATH_ONLY[touch.verb], path
        if touch.verb in _ON_PATH_AND_PARENTS:
            for place in (path, *_parents(path)):
                yield _ON_PATH_AND_PARENTS[touch.verb], place


def marks_watched(effects: Effects) -> Iterator[Mark]:
    """Yield the marks that may undo a task, other than a different value for the same claim."""
    for touch, path in _markable_paths(effects):
        for mark, change in _changes_around(path):
            if undoes(change, touch):
                yield mark


def marks_on_shared_file(effects: Effects) -> Iterator[Mark]:
    """Yield the mark of any write to a file of which a task manages only some lines."""
    if effects.shares_file:
        for _, path in _markable_paths(effects):
            yield _WRITTEN_WITHIN, path


def marks_on_copies(folder: str, names: Iterable[str]) -> Iterator[Mark]:
    """Yield the marks that may undo the files that a task has copied into ``folder``."""
    parents: set[str] = set()
    for name in names:
        path = normal_path(f"{folder}/{name}")
        yield from ((_WRITTEN_WITHIN, path), (_DELETED_WITHIN, path))
        parents.update(_parents(path))
    for parent in parents:
        yield from ((_DELETED_WHOLE, parent), (_REPLACED_WHOLE, parent))


def _changes_around(path: str) -> Iterator[tuple[Mark, Touch]]:
    """Yield each mark that can concern ``path``, with the smallest change that leaves it."""
    resource = path_resource(path)
    yield (_WRITTEN_WITHIN, path), Touch("writes", resource)
    yield (_DELETED_WITHIN, path), Touch("deletes", (*resource, "something in it"))
    for place in (path, *_parents(path)):
        for verb, event in _ON_PATH_ONLY.items():
            yield (event, place), Touch(verb, path_resource(place))


def _markable_paths(effects: Effects) -> Iterator[tuple[Touch, str]]:
    """Yield each touch with its path, unless it has excludes or edits: no mark can say those."""
    for touch in effects.touches:
        if touch.path and not touch.exclude and touch.verb != "edits":
            yield touch, normal_path(touch.path)


def _parents(path: str) -> Iterator[str]:
    while path := path.rpartition("/")[0]:
        yield path
