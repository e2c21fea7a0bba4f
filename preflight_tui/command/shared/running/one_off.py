"""Write and keep the playbook of ``exec`` or ``plugin run``."""

from __future__ import annotations

import time
from argparse import Namespace
from collections.abc import Callable, Generator, Sequence
from contextlib import contextmanager, suppress
from pathlib import Path
from typing import cast
from uuid import uuid4

import yaml

from preflight.project.inventory.hosts import Host
from preflight.project.playbook.ad_hoc import (
    BECOME,
    become_as,
    become_unless_windows,
    implies_windows,
    user_guard,
)
from preflight.records.run_folders import command_names, commands_folder, list_runs
from preflight.system.atomic import atomic_write
from preflight.system.paths import ensure_private_directory
from preflight_tui.command.shared.data_arguments import load_as_written, node_of

_KEEP_UNUSED_S = 3600  # a concurrent command may not have started its run yet
_SHOW_DATA = {
    "name": "data",
    "always": True,
    "when": "not answer.failed and answer.data | default({}) | length > 0",
    "debug": {"msg": "{{ answer.data | tojson }}"},
}
_SHOW_STAT = {"name": "data", "debug": {"msg": "{{ answer.stat | tojson }}"}}


def module_playbook(
    command: str, module: str, args: Namespace, hosts: Sequence[Host], *, is_plugin: bool
) -> str:
    """Return a playbook with the one task that the flags describe. Raises :class:`ConfigError`."""
    params = load_as_written("--params", args.params)
    task: dict[str, object] = {"name": module, "module": module, "params": params}
    tasks: list[object] = [task]
    document: dict[str, object] = {"name": f"{command} {module}", "tasks": tasks}
    if args.config is not None:
        document["plugins"] = {module: {"config": load_as_written("--config", args.config)}}
    if is_plugin or module == "stat":
        task["register"] = "answer"
        tasks.append(_SHOW_DATA if is_plugin else _SHOW_STAT)
    may_be_windows = any(implies_windows(host.transport) is not False for host in hosts)
    if args.become_user:
        task["become"] = become_as(args.become_user)
        if may_be_windows:
            tasks.insert(0, user_guard())
    elif args.become:
        task["become"] = become_unless_windows() if may_be_windows else BECOME
    serialize = cast("Callable[..., str]", yaml.serialize)  # PyYAML's type stubs are incomplete
    return serialize(node_of(document), Dumper=getattr(yaml, "CSafeDumper", yaml.SafeDumper))


@contextmanager
def saved_playbook(project: Path, text: str) -> Generator[Path]:
    """Store the playbook of a one-off command for as long as its run is kept.

    That of a refused command is removed at once, since it may have a secret that was not erased.
    """
    playbook = commands_folder(project) / f"{uuid4().hex}.yml"  # never another command's
    ensure_private_directory(playbook.parent)
    _remove_unused_playbooks(project)
    atomic_write(playbook, text.encode())
    try:
        yield playbook
    except BaseException:
        with suppress(OSError):
            if playbook.name not in command_names(list_runs(project)):
                playbook.unlink()
        raise


def _remove_unused_playbooks(project: Path) -> None:
    """Remove the playbooks of commands that never started, or whose runs were deleted by hand."""
    used = command_names(list_runs(project))
    for path in commands_folder(project).glob("*.yml"):
        with suppress(OSError):
            if path.name not in used and time.time() - path.stat().st_mtime > _KEEP_UNUSED_S:
                path.unlink()
