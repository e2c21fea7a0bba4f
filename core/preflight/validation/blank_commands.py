"""Find the commands that are certain to delete at a path in which a variable is blank."""

from __future__ import annotations

from collections.abc import Iterator, Sequence

from preflight.plan.offline import OfflineRenderer
from preflight.plan.planner import TargetPlan
from preflight.project.playbook.model import Playbook
from preflight.run.inputs.blank_paths import BlankPaths, is_templated_command
from preflight.validation.prerender import certain_items
from preflight.warnings import NamedWarning


def blank_command_warnings(
    playbook: Playbook, plans: Sequence[TargetPlan]
) -> Iterator[NamedWarning]:
    """Judge by the values that all targets share. The run judges the others."""
    commands = [task for task in playbook.tasks if is_templated_command(task)]
    if not (commands and plans):
        return
    renderer = OfflineRenderer.shared_by(plans)
    for task in (task for task in commands if not task.on_change):
        paths = BlankPaths(task, renderer.scopes.of(task))
        for index, scope in certain_items(task, renderer):
            params = {name: renderer.value(value, scope) for name, value in task.params.items()}
            if not all(param.is_known for param in params.values()):
                continue
            args = {name: param.value for name, param in params.items()}
            warning = paths.in_command(index, args, is_windows=False)
            if warning and paths.in_command(index, args, is_windows=True):  # it may be either
                yield task.warning(warning)
                break
