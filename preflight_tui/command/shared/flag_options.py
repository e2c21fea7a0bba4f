"""What a flag can declare in addition to argparse's own options.

The command line's ``Parser.add_argument`` accepts each field of :class:`Flag` as a keyword::

    parser.add_argument("--max-failed", group=Group.ROLLOUT, lifts_safeguard=True, help="...")

``--help`` is arranged by :func:`group_flags`, and ``spelling.py`` expands abbreviations.
"""

from __future__ import annotations

from argparse import SUPPRESS, Action
from collections.abc import Sequence
from enum import Enum
from typing import NamedTuple

_MAX_UNGROUPED = 15  # a --help with more flags than this has a heading for each group
LAST = 100
"""The position of a flag that declares none."""


class Group(Enum):
    """The order of the flags in ``--help``, and the headings of a long ``--help``."""

    COMMON = "common options"
    REVIEW = "review"
    ROLLOUT = "rollout"
    LIMITS = "time and limits"
    OUTPUT = "output"
    BUNDLES = "bundles"
    PLUGINS = "plugins"
    ADVANCED = "advanced"


class Flag(NamedTuple):
    """A flag, with its place in ``--help`` and the rules for abbreviating it."""

    action: Action
    group: Group | None = None
    """Its heading. A flag without a group is listed first among the common options."""
    position: int = LAST
    """Its place within the group, counted from 1."""
    lifts_safeguard: bool = False
    """Whether it disables a safeguard, and must therefore be written in full."""


def group_flags(flags: Sequence[Flag]) -> dict[str, list[Action]]:
    """Return the flags that ``--help`` lists, by heading. A short list has only one heading."""
    visible = [flag for flag in flags if flag.action.help != SUPPRESS]
    sections: dict[str, list[Action]] = {group.value: [] for group in Group}
    for flag in sorted(visible, key=lambda flag: (flag.group is not None, flag.position)):
        sections[(flag.group or Group.COMMON).value].append(flag.action)
    if len(visible) <= _MAX_UNGROUPED:
        return {"options": [action for actions in sections.values() for action in actions]}
    return sections
