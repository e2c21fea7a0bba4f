"""Warn about a ``script`` of ``shell`` whose ``#!`` line asks for another program than ``sh``."""

from __future__ import annotations

import re
from collections.abc import Iterator, Sequence

from preflight.modules import BUILTINS
from preflight.parsing.nested import TextJoiner
from preflight.plan.offline import OfflineRenderer
from preflight.plan.planner import TargetPlan
from preflight.project.playbook.model import Playbook, TaskSpec
from preflight.project.playbook.roles import every_value
from preflight.project.playbook.task_texts import TaskTexts
from preflight.warnings import NamedWarning, Warn

# The arguments after which a program expects the text of a script. For a shell, -e keeps the rule
# that a script stops at the first command that fails.
_INLINE_FLAGS = {
    **dict.fromkeys(("bash", "dash", "ash", "ksh", "zsh"), "-e, -c"),
    **dict.fromkeys(("python", "fish"), "-c"),
    **dict.fromkeys(("perl", "ruby", "node"), "-e"),
    "pwsh": "-Command",
}
_WRAPPERS = ("env", "busybox")


def ignored_shebangs(playbook: Playbook, plans: Sequence[TargetPlan]) -> Iterator[NamedWarning]:
    """Warn about each task whose script would run in another program than it names."""
    for task in playbook.tasks:
        if task.builtin_action or task.module not in BUILTINS:
            continue
        param = BUILTINS[task.module].sh_script_param
        script = task.params.get(param) if param else None
        if not isinstance(script, str):
            continue
        first_line = _first_line(script)
        lines = {first_line}
        if "{{" in first_line and first_line.startswith(("{{", "#!")):
            lines = _rendered_first_lines(task, script, playbook, plans)
        for program in sorted(set(map(_program, lines))):
            name = program.rpartition("/")[2]
            if name in ("", "sh"):
                continue
            if name in ("pwsh", "powershell") and all(p.host.transport == "winrm" for p in plans):
                continue  # on Windows, a script does run in PowerShell
            message = f"the #! line is ignored, so the script does not run in {name}"
            fix = _working_form(program, has_args="args" in task.params)
            yield task.warning(Warn.SHEBANG_IGNORED.saying(f"{message}: {fix}"))


def _first_line(script: str) -> str:
    return script.lstrip().partition("\n")[0]


def _rendered_first_lines(
    task: TaskSpec, script: str, playbook: Playbook, plans: Sequence[TargetPlan]
) -> set[str]:
    """Return how a script begins on each target and for each item, if the variables decide that."""
    joiner = TextJoiner()
    shared_text = TaskTexts(playbook).of(task) + joiner.of(every_value({}, [task]))
    lines: set[str] = set()
    for plan in plans:
        if "#!" not in shared_text and "#!" not in joiner.of(plan.vars):
            continue  # rendering for each target is slow
        if all(task.key != other.key for other in plan.all_tasks):
            continue
        renderer = OfflineRenderer(plan.vars, plan.names())
        for scope in renderer.item_scopes(task, renderer.for_each(task).value):
            rendered = renderer.value(script, scope).value
            if isinstance(rendered, str) and "{{" not in _first_line(rendered):
                lines.add(_first_line(rendered))
    return lines


def _program(line: str) -> str:
    """Return the program that a ``#!`` line names, or an empty string for any other line."""
    if not line.startswith("#!"):
        return ""
    for word in line.removeprefix("#!").split():
        is_option = word.startswith("-") or "=" in word  # of env
        if not is_option and word.rpartition("/")[2] not in _WRAPPERS:
            return word if re.fullmatch(r"[\w./+-]+", word) else ""  # "#!!!" is only a comment
    return ""


def _working_form(program: str, *, has_args: bool) -> str:
    name = program.rpartition("/")[2].rstrip("0123456789.")
    if name not in _INLINE_FLAGS or has_args:
        return (
            "copy the script to the machine with a file task and mode '0755', and run it with cmd"
        )
    form = f"cmd: {program} with args: [{_INLINE_FLAGS[name]}, SCRIPT]"
    return f"instead of script, write {form}, or remove the line if the script is meant for sh"
