"""The order and the headings of the flags in a long ``--help``."""

from __future__ import annotations

from argparse import SUPPRESS, Action
from collections.abc import Sequence

_MAX_UNGROUPED = 15
_COMMON = "common options"
_GROUPS = {
    _COMMON: "--target --var --tags --skip-tags --verbose --quiet --help",
    "review": "--review --reviewed --save",
    "rollout": "--waves --soak --max-failed",
    "time and limits": "--wait-for-targets --allow-offline --timeout --fail-fast --if-busy "
    "--concurrency --bandwidth-limit",
    "output": "--output --no-ui --ignore-warning --max-fail-lines --color --theme --ascii",
    "bundles": "--bundle --signers --secret-identity",
    "plugins": "--plugin-dir --plugin-dir-only --cancel-grace --max-message-bytes --trace-wire",
    "advanced": "--secret-var --checksum --run-id --keep-runs --state-file --processes --cluster "
    "--debug",
}


def group_flags(actions: Sequence[Action]) -> dict[str, list[Action]]:
    """Return a command's flags by heading. Those that no group lists are its own, and lead."""
    flags = {
        max(action.option_strings, key=len): action
        for action in actions
        if action.option_strings and action.help != SUPPRESS
    }
    if len(flags) <= _MAX_UNGROUPED:
        return {"options": [*flags.values()]}
    groups = {
        heading: [flags.pop(name) for name in names.split() if name in flags]
        for heading, names in _GROUPS.items()
    }
    groups[_COMMON][:0] = flags.values()
    return groups
