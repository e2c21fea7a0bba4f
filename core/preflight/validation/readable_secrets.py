"""Warn about a secret that is written to a file which every account may read.

Only the target knows the file's permissions, so the module refuses the write. A built-in action is
refused here instead, because its files are known.
"""

from __future__ import annotations

import re
import stat
from collections.abc import Collection, Iterable, Iterator

from preflight.builtin_actions import rules_of
from preflight.module_support.builtin import NewPath
from preflight.modules import BUILTINS
from preflight.parsing.modes import fixed_bits, leaves_reading_open
from preflight.parsing.nested import TextJoiner
from preflight.plan.offline import OfflineRenderer, Rendered
from preflight.plan.planner import TargetPlan
from preflight.plan.task_reads import TaskReads
from preflight.project.playbook.model import Playbook, TaskSpec
from preflight.secrets.usage import UsageScanner
from preflight.warnings import NamedWarning, Warn

_WINDOWS_PATH = re.compile(r"[A-Za-z]:|.*\\")
_WORLD_READABLE = (
    "the task writes a secret, and a new file's default mode lets every account read it: "
    "set mode: '0600' and the owner that reads it, or another explicit mode"
)
_IN_ACTION = "the action writes a secret to a file that every account can read: leave it out"
_WINDOWS_HINT = "; Windows rejects mode, so use a separate task with when: facts.os.family"


def world_readable_warnings(
    plans: Iterable[TargetPlan], entries: Collection[str], playbook: Playbook
) -> list[NamedWarning]:
    """Report tasks that write a secret to a file without setting its mode.

    Windows is exempt: files inherit their directory's permissions, and ``mode`` is rejected.
    """
    plans = list(plans)
    if not entries:
        return []
    hint = _WINDOWS_HINT if any(plan.host.transport == "winrm" for plan in plans) else ""
    with_mode = {
        str(task.params.get("dest") or task.params.get("path"))
        for task in playbook.tasks
        if not leaves_reading_open(task.params.get("mode") or None)
    }
    private = tuple(_private_folders(playbook))
    remaining = [
        (task, new)
        for task, new in _new_paths(playbook)
        if _has_default_mode(new, with_mode) and not new.path.startswith(private)
    ]
    warnings: list[NamedWarning] = []
    reads, joiner = TaskReads(playbook), TextJoiner()
    for plan in plans:
        if plan.host.transport == "winrm" or not remaining:
            continue
        scanner = UsageScanner(plan, entries, reads, joiner)
        for task, new in list(remaining):
            if task.key not in plan.skipped_by_tag and scanner.writes_secret(task):
                message = _WORLD_READABLE + hint
                action = task.builtin_action
                if action:
                    if not _changes_with_secrets(task, plan, reads):
                        continue
                    message = rules_of(action.ref).readable_secret or _IN_ACTION
                warning = Warn.READABLE_SECRET.saying(message, is_advisory=not action)
                warnings.append(task.warning(warning))
                remaining.remove((task, new))
    return warnings


def _changes_with_secrets(task: TaskSpec, plan: TargetPlan, reads: TaskReads) -> bool:
    """Return whether a secret reaches the file. An action may read one only to take it out."""

    files = reads.on_target(task, plan)

    def render(secret: str) -> list[Rendered]:
        renderer = OfflineRenderer(plan.vars, find_secret=lambda _name: secret)
        scopes = list(renderer.each_item(task))
        return [
            *(renderer.value(task.params, scope) for scope in scopes),
            *(renderer.file(files.text_of_item(scope), scope) for scope in scopes),
        ]

    return render("one") != render("other")


def _new_paths(playbook: Playbook) -> Iterator[tuple[TaskSpec, NewPath]]:
    for task in playbook.tasks:
        if task.module in BUILTINS and (new := BUILTINS[task.module].new_path(task.params)):
            yield task, new


def _private_folders(playbook: Playbook) -> Iterator[str]:
    """Yield the folders that the playbook always closes to other accounts, each with a slash.

    In a loop or an action, the same template may name another folder than it does elsewhere.
    """
    for task, new in _new_paths(playbook):
        is_plain = task.when is None and task.for_each is None and task.action is None
        is_private = fixed_bits(new.mode, is_folder=True).denied & stat.S_IRWXO == stat.S_IRWXO
        if new.is_folder and is_plain and is_private:
            yield new.path.rstrip("/") + "/"


def _has_default_mode(new: NewPath, with_mode: Collection[str]) -> bool:
    """Return whether it may be a world-readable file, given the paths that get a mode."""
    if new.is_folder or _WINDOWS_PATH.match(new.path):
        return False
    return leaves_reading_open(new.mode) and new.path not in with_mode
