"""Ask Ansible where it looks for roles and collections."""

from __future__ import annotations

import hashlib
import json
import os
import subprocess
from pathlib import Path
from typing import NamedTuple

from preflight_ansible.installation import ansible_environment
from preflight_ansible.scan.content import read_text
from preflight_sdk import Context, InvalidParams


class SearchPaths(NamedTuple):
    roles: list[Path]
    collections: list[Path]  # each may have a folder ansible_collections


def config_files() -> list[Path]:
    """Return the files that Ansible may take for its ``ansible.cfg``."""
    chosen = os.environ.get("ANSIBLE_CONFIG", "ansible.cfg")
    names = (chosen, f"{chosen}/ansible.cfg", "ansible.cfg", "~/.ansible.cfg")
    paths = (Path(name).expanduser().absolute() for name in (*names, "/etc/ansible/ansible.cfg"))
    return list(filter(os.path.isfile, dict.fromkeys(paths)))


def search_paths(ctx: Context, ansible_playbook: Path) -> SearchPaths:
    """Return the configured paths. Starting Ansible is slow, so its answer is cached."""
    program = ansible_playbook.with_name("ansible-config")
    if not program.exists():  # a link or wrapper for ansible-playbook alone
        program = ansible_playbook.resolve().with_name("ansible-config")
    variables = sorted(item for item in os.environ.items() if item[0].startswith("ANSIBLE_"))
    configs = [(file, read_text(file)) for file in config_files()]
    # Ansible ignores the ansible.cfg in a folder that everybody may write to.
    folder = (Path.cwd(), Path.cwd().stat().st_mode)
    inputs = repr((program, Path.home(), folder, variables, configs))
    key = f"search-paths-{hashlib.sha256(inputs.encode()).hexdigest()}"
    answer = ctx.cached(key, lambda file: file.write_text(json.dumps(_ask(ctx, program))))
    roles, collections = json.loads(answer.read_text())
    return SearchPaths([*map(Path, roles)], [*map(Path, collections)])


def _ask(ctx: Context, program: Path) -> list[list[str]]:
    try:
        with ctx.interruptible():
            done = subprocess.run(
                [program, "dump", "--format", "json"],
                env={**ansible_environment(), "PYTHONWARNINGS": "ignore"},
                stdin=subprocess.DEVNULL,
                capture_output=True,
                text=True,
                errors="replace",
            )
    except OSError as exc:
        raise InvalidParams(
            f"cannot run {program}: {exc.strerror}; reinstall ansible-core"
        ) from exc
    if done.returncode:
        # Only a traceback is indented, and it ends with its cause.
        lines = [line for line in done.stderr.splitlines() if line[:1].strip()]
        cause = " ".join(line for line in lines[-3:] if not line.startswith("Traceback"))
        raise InvalidParams(f"Ansible cannot start: {cause}; try 'ansible-config dump'")
    values = {entry.get("name"): entry.get("value") for entry in json.loads(done.stdout)}
    return [values["DEFAULT_ROLES_PATH"], values["COLLECTIONS_PATHS"]]
