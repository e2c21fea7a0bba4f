"""Ask Ansible for its version, and for the settings that the plugin must know."""

from __future__ import annotations

import hashlib
import json
import os
import re
import subprocess
from dataclasses import dataclass
from pathlib import Path

from preflight_ansible.installation import IN_ANSIBLE, ansible_environment
from preflight_sdk import Context, InvalidParams

_OLDEST = (2, 14)
_PROBE = IN_ANSIBLE / "probe" / "preflight_probe.py"
_TAG_VARIABLES = {"ANSIBLE_RUN_TAGS": "tags", "ANSIBLE_SKIP_TAGS": "skip_tags"}


@dataclass(frozen=True)
class Settings:
    """What ``in_ansible/probe`` reports."""

    version: str
    missing: list[str]
    """The internals of Ansible that the hooks need, and that this version does not have."""
    config_file: str
    roles: list[str]
    collections: list[str]  # each may have a folder ansible_collections
    transport: str
    remote_user: str
    port: int
    ssh_arguments: str
    any_errors_fatal: bool
    tags: list[str]
    skip_tags: list[str]
    vault_ids: list[str]


def config_files() -> list[Path]:
    """Return the files that Ansible may take for its ``ansible.cfg``."""
    chosen = os.environ.get("ANSIBLE_CONFIG", "ansible.cfg")
    names = (chosen, f"{chosen}/ansible.cfg", "ansible.cfg", "~/.ansible.cfg")
    paths = (Path(name).expanduser().absolute() for name in (*names, "/etc/ansible/ansible.cfg"))
    return list(filter(os.path.isfile, dict.fromkeys(paths)))


def read_settings(ctx: Context, ansible_playbook: Path) -> Settings:
    """Return the settings, or raise InvalidParams. Ansible starts slowly, so they are cached."""
    for variable, param in _TAG_VARIABLES.items():
        if os.environ.get(variable):
            raise InvalidParams(
                f"with {variable}, the status would take a part of the task for all of it: unset "
                f"the variable, and use the task's param {param}"
            )
    program = ansible_playbook.with_name("ansible-config")
    if not program.exists():  # a link or wrapper for ansible-playbook alone
        program = ansible_playbook.resolve().with_name("ansible-config")
    variables = sorted(item for item in os.environ.items() if item[0].startswith("ANSIBLE_"))
    configs = [(file, file.read_bytes()) for file in config_files() if os.access(file, os.R_OK)]
    # Ansible ignores the ansible.cfg in a folder that everybody may write to.
    folder = (Path.cwd(), Path.cwd().stat().st_mode)
    installed = [file.stat().st_ctime_ns for file in (ansible_playbook, _PROBE)]
    inputs = repr((program, installed, Path.home(), folder, variables, configs))
    key = f"settings-{hashlib.sha256(inputs.encode()).hexdigest()}"
    answer = ctx.cached(key, lambda file: file.write_text(_ask(ctx, program)))
    settings = Settings(**json.loads(answer.read_text()))
    if settings.missing:
        raise InvalidParams(
            f"ansible-core {settings.version} does not have {settings.missing[0]}, which preflight "
            "needs: upgrade preflight, or install an older ansible-core"
        )
    return settings


def _ask(ctx: Context, program: Path) -> str:
    done = _run(ctx, program, "dump", "--type", "vars", _PROBE.stem)
    if answer := re.search(r"^preflight: (.*)", done.stdout, re.MULTILINE):
        _refuse_if_old(json.loads(answer[1])["version"])
        return answer[1]
    _refuse_if_old(_run(ctx, program, "--version").stdout)
    # Only a traceback is indented, and it ends with its cause.
    lines = [line for line in done.stderr.splitlines() if line[:1].strip()]
    cause = " ".join(line for line in lines[-3:] if not line.startswith("Traceback"))
    raise InvalidParams(f"Ansible cannot start: {cause}; try 'ansible-config dump'")


def _refuse_if_old(version: str) -> None:
    found = re.search(r"(\d+)\.(\d+)[\w.]*", version)
    if found and (int(found[1]), int(found[2])) < _OLDEST:
        oldest = ".".join(map(str, _OLDEST))
        fix = f"install ansible-core {oldest} or later"
        raise InvalidParams(f"Ansible {found[0]} is too old: {fix}")


def _run(ctx: Context, program: Path, *arguments: str) -> subprocess.CompletedProcess[str]:
    own = {"ANSIBLE_VARS_PLUGINS": str(_PROBE.parent), "PYTHONWARNINGS": "ignore"}
    try:
        with ctx.interruptible():
            return subprocess.run(
                [program, *arguments],
                env={**ansible_environment(), **own},
                stdin=subprocess.DEVNULL,
                capture_output=True,
                text=True,
                errors="replace",
            )
    except OSError as exc:
        raise InvalidParams(
            f"cannot run {program}: {exc.strerror}; reinstall ansible-core"
        ) from exc
