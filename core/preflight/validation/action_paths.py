"""Warn about ``~`` and ``$HOME`` in the paths that built-in actions take."""

from __future__ import annotations

import re
from collections.abc import Iterator, Sequence

from preflight.parsing.text_file import UNEXPANDED
from preflight.plan.offline import OfflineRenderer
from preflight.plan.planner import TargetPlan
from preflight.project.actions import BUILTIN_PREFIX
from preflight.warnings import NamedWarning, Warn

_PATH_INPUTS = ("dest", "folder", "command", "git_path")


def unexpanded_paths(plans: Sequence[TargetPlan]) -> Iterator[NamedWarning]:
    """Check each use of an action, with the variables of the first target that has it."""
    seen: set[str] = set()
    for plan in {id(plan.tasks): plan for plan in reversed(plans)}.values():
        renderer = OfflineRenderer.shared_by([plan])
        for task in plan.tasks:
            action = task.action
            if action is None or action.key in seen or not action.ref.startswith(BUILTIN_PREFIX):
                continue
            seen.add(action.key)
            for name in (name for name in _PATH_INPUTS if name in action.inputs.given):
                path = renderer.value(f"{{{{ {name} }}}}", renderer.scopes.of(task)).value
                if name == "command" and str(path).startswith("%"):  # Windows' launcher expands it
                    continue
                if found := re.match(f"~|{UNEXPANDED}", str(path)):
                    yield action.warning(
                        Warn.UNEXPANDED_PATH.saying(
                            f"{name}: {found[0]} is not expanded: write the full path"
                        )
                    )
