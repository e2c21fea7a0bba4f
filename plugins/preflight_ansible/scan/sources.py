"""List the files and folders that decide what a task does, so that an edit of them is noticed."""

from __future__ import annotations

import os
from collections.abc import Iterable, Iterator
from pathlib import Path

from preflight_ansible.scan.content import literal
from preflight_ansible.scan.walk import Walk, action
from preflight_ansible.settings import Settings, config_files

# Ansible searches these folders next to a playbook.
_NEXT_TO_PLAYBOOK = (
    *("roles", "collections", "files", "templates", "vars", "tasks", "handlers"),
    *("group_vars", "host_vars", "library", "module_utils"),
)
_SENDING_MODULES = ("copy", "template", "unarchive", "assemble", "script")


def sources_of(
    walk: Walk, settings: Settings, folder: Path, inventory: Iterable[Path]
) -> list[Path]:
    """Return those that exist, without any that is inside another. ``folder`` has our playbook."""
    candidates = [*map(Path, settings.roles + settings.collections), *walk.roles, *walk.files]
    candidates += [*_sent_files(walk), *config_files(), *inventory]
    for playbook_dir in walk.playbook_dirs:
        candidates += (playbook_dir / name for name in _NEXT_TO_PLAYBOOK)
        candidates += playbook_dir.glob("*_plugins")

    # With `roles_path = .`, the whole project would count, including the records of its runs.
    project = [Path.cwd(), folder]
    existing = {Path(os.path.abspath(path)) for path in candidates if os.path.exists(path)}
    kept = {path for path in existing if not any(it.is_relative_to(path) for it in project)}
    return sorted(path for path in kept if kept.isdisjoint(path.parents))


def _sent_files(walk: Walk) -> Iterator[Path]:
    """Yield what tasks send from outside the usual folders, as with ``src: site/index.html``."""
    for step in walk.steps:
        found = action(step.entry, *_SENDING_MODULES)
        if found is None or "remote_src" in found[1]:
            continue
        command = literal(found[1].get("cmd") or found[1].get("_free"))
        if name := literal(found[1].get("src")) or command.partition(" ")[0]:
            yield from (Path(step.entry.file).parent / name, step.scope.playbook_dir / name)
