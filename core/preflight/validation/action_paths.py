"""Warn about ``~`` and ``$HOME`` in the paths that built-in actions take."""

from __future__ import annotations

import re
from collections.abc import Iterator, Sequence

from msgspec.structs import replace

from preflight.parsing.nested import texts_in
from preflight.parsing.text_file import UNEXPANDED
from preflight.plan.offline import OfflineRenderer
from preflight.plan.planner import TargetPlan
from preflight.project.actions import BUILTIN_PREFIX
from preflight.project.playbook.model import Action, TaskSpec
from preflight.warnings import NamedWarning, Warn

_PATH_INPUTS = ("dest", "folder", "command", "git_path")


def unexpanded_paths(plans: Sequence[TargetPlan]) -> Iterator[NamedWarning]:
    """Check each use of an action on the targets that may run it.

    To stay quick in a fleet, one target stands for all that have the same tasks, groups and
    suspect values.
    """
    uses = {key: _uses(tasks) for key, tasks in {id(p.tasks): p.tasks for p in plans}.items()}
    kinds = {
        (id(plan.tasks), *plan.host.groups, *_suspects(plan)): plan
        for plan in reversed(plans)
        if uses[id(plan.tasks)]
    }
    found: dict[NamedWarning, None] = {}
    for plan in kinds.values():
        renderer = OfflineRenderer(plan.vars, plan.names())
        for action, task in uses[id(plan.tasks)]:
            for name in (name for name in _PATH_INPUTS if name in action.inputs.given):
                path = renderer.value(f"{{{{ {name} }}}}", renderer.scopes.of(task)).value
                if name == "command" and str(path).startswith("%"):  # Windows' launcher expands it
                    continue
                start = re.match(f"~|{UNEXPANDED}", str(path))
                if start and not renderer.is_disabled(replace(task, when=None, for_each=None)):
                    message = f"{name}: {start[0]} is not expanded: write the full path"
                    found[action.warning(Warn.UNEXPANDED_VARIABLE.saying(message))] = None
    return iter(found)


def _uses(tasks: Sequence[TaskSpec]) -> list[tuple[Action, TaskSpec]]:
    """Return each built-in action that is given a path, with one of its tasks."""
    uses = {task.action.key: (task.action, task) for task in tasks if task.action}
    return [
        (action, task)
        for action, task in uses.values()
        if action.ref.startswith(BUILTIN_PREFIX)
        and any(name in action.inputs.given for name in _PATH_INPUTS)
    ]


def _suspects(plan: TargetPlan) -> list[str]:
    """Return the first characters of a target's values that start like an unexpanded path."""
    return [text[:2] for text in texts_in(plan.vars) if text.startswith(("~", "$", "%"))]
