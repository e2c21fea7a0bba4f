"""The rules for the tasks under ``health``, which must not change a target."""

from __future__ import annotations

from msgspec.structs import replace

from preflight.project.playbook.model import Builtins, TaskSpec

_GUARDS = ("creates", "unless", "check_script")


def with_health_defaults(task: TaskSpec, builtins: Builtins) -> TaskSpec:
    """Fill in the params whose default is different in a health check."""
    if task.module not in builtins:
        return task
    defaults = builtins[task.module].health_defaults
    unset = {name: value for name, value in defaults.items() if task.params.get(name) is None}
    return replace(task, params=task.params | unset)


def health_error(task: TaskSpec, builtins: Builtins) -> str:
    """Return why a task cannot be a health check, or an empty string. Any plugin can be one."""
    builtin = builtins.get(task.module)
    if builtin is not None and builtin.is_command:
        if guard := next((name for name in _GUARDS if name in task.params), ""):
            return (
                f"{guard!r} is for commands that make a change, not for a health check: remove it"
            )
        if not task.read_only:
            return (
                "a health check must not change the target: move the command to 'tasks', "
                "or set 'read_only: true' on it if it only reads"
            )
    elif builtin is not None and not (builtin.read_only or builtin.only_waits):
        return (
            f"{task.module} would change the target: move it to 'tasks'; a health check is "
            "wait, assert, stat, screen, debug, a command or a plugin"
        )
    scheduling = {
        "on_change": task.on_change,
        "always": task.always,
        "barrier": task.barrier,
        "throttle": task.throttle,
        "background": task.in_background,
    }
    key = next((key for key, value in scheduling.items() if value), "")
    return f"a health check cannot have {key!r}: remove it" if key else ""
