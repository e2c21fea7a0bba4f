"""Find a project's playbooks without parsing them, so that broken ones are found too."""

from __future__ import annotations

import os
import re
from pathlib import Path

from preflight.parsing.text_file import decode, read_limited, strip_bom
from preflight.project.root import CONFIG_NAME

_MAX_DEPTH = 3
_HEAD_BYTES = 256 * 1024
_SKIPPED_FOLDERS = ("actions", "fetched", "group_vars", "host_vars", "node_modules", "venv")
_PLAYBOOK_KEY = re.compile(rb"""(^|[\r\n]|[{,]\s*)["']?(tasks|import)["']?\s*:""")
_TARGETS = re.compile(r"^targets *:(.*(?:\n(?:[ \t#-].*|$))*)", re.MULTILINE)


def find_playbooks(project: Path) -> list[Path]:
    """List the YAML files that have ``tasks`` or ``import``, or are directly in ``playbooks``.

    Hidden folders, actions and nested projects are skipped. A folder without ``preflight.yml`` may
    be a home directory, so only its ``playbooks`` subfolder is searched.
    """
    is_configured = os.path.exists(project / CONFIG_NAME)
    playbooks: list[Path] = []
    for root, folders, files in os.walk(project):
        folder = Path(root)
        depth = len(folder.relative_to(project).parts)
        folders[:] = sorted(
            name
            for name in folders
            if depth < _MAX_DEPTH
            and (is_configured or name == "playbooks")
            and not (name.startswith(".") or name in _SKIPPED_FOLDERS)
            and not os.path.exists(folder / name / CONFIG_NAME)
            and not (folder.name == "roles" and os.path.exists(folder / name / "action.yml"))
        )
        paths = (folder / name for name in sorted(files) if name.endswith((".yml", ".yaml")))
        playbooks += filter(_is_playbook, paths)
    return playbooks


def guess_targets(path: Path) -> list[str]:
    """Return the names after ``targets:`` in a playbook that cannot be parsed."""
    try:
        found = _TARGETS.search("\n".join(decode(read_limited(path)).splitlines()))
    except (OSError, ValueError):
        return []
    names = re.findall(r"""[^\s,\[\]'"]+""", re.sub(r"#.*", "", found[1])) if found else []
    return [name for name in names if name != "-"]


def _is_playbook(path: Path) -> bool:
    if path.name.startswith((".", "Taskfile.", CONFIG_NAME)) or not os.path.isfile(path):
        return False
    try:
        with path.open("rb") as file:
            head = strip_bom(file.read(_HEAD_BYTES))
    except OSError:
        head = b""
    return path.parent.name == "playbooks" or _PLAYBOOK_KEY.search(head) is not None
