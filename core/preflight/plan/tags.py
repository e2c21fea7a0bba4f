"""Decide which tasks ``--tags`` and ``--skip-tags`` select, by Ansible's rules."""

from __future__ import annotations

from collections.abc import Collection

ALL = "all"
"""In ``--tags``, this selects what a plain run selects, unless a task has a tag of this name."""
ALWAYS = "always"
"""A task with this tag is selected whatever ``--tags`` names."""
NEVER = "never"
"""A task with this tag is selected only if ``--tags`` names one of its tags."""


def is_selected(
    own: Collection[str], tags: Collection[str], skip_tags: Collection[str], *, with_usual: bool
) -> bool:
    """Return whether a task with the tags ``own`` runs. ``with_usual`` adds a plain run's tasks."""
    if any(tag in skip_tags for tag in own):
        return False
    if ALWAYS in own or any(tag in tags for tag in own):
        return True
    return with_usual and NEVER not in own
