"""What a rollout is about to give to one target, in a form that can be compared with another's."""

from __future__ import annotations

import msgspec


class Content(msgspec.Struct, frozen=True):
    """A target's share of the change.

    ``parts`` has a digest for each task that may run there, and for each variable, loop item and
    source that the task takes there. The same goes for the health checks that apply to the target,
    whose keys are in ``checks``. Each part maps to its task's name. ``sources`` has the digests of
    the tasks' files and folders on the controller, by path. ``hides_changes`` means that a
    command has ``changed_when: false``, so that its run is all that can be seen of a change.

    The look found the parts ``in_place`` up to date, and ended at the task with the parts in
    ``next_change``. If it reached the end, the target ``is_in_order``.
    """

    parts: dict[str, str] = {}
    sources: dict[str, str] = {}
    checks: frozenset[str] = frozenset()
    hides_changes: bool = False
    in_place: frozenset[str] = frozenset()
    next_change: frozenset[str] = frozenset()
    is_in_order: bool = False
