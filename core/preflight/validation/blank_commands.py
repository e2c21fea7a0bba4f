"""Find the commands that are certain to delete at a path in which a variable is blank."""

from __future__ import annotations

from collections.abc import Iterator, Sequence

from preflight.modules import BUILTINS
from preflight.plan.offline import OfflineRenderer
from preflight.plan.planner import TargetPlan
from preflight.project.playbook.model import TaskSpec
from preflight.run.inputs.blank_paths import BlankPaths, has_own_placeholders
from preflight.validation.prerender import certain_items
from preflight.warnings import NamedWarning


def blank_command_warnings(
    commands: Sequence[TaskSpec], plans: Sequence[TargetPlan]
) -> Iterator[NamedWarning]:
    """Judge by the values that all targets share. The run judges the others."""
    commands = [task for task in commands if has_own_placeholders(task)]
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
            command = BUILTINS[task.module].command
            powershell = bool(command and command.runs_powershell)
            warning = paths.in_command(index, args, powershell=powershell)
            if warning and paths.in_command(index, args, powershell=True):  # as on Windows
                yield task.warning(warning)
                break
