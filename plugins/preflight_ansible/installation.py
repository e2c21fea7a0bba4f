"""Find the user's ``ansible-playbook``, and build the environment in which it runs."""

from __future__ import annotations

import os
import shutil
import sys
from collections.abc import Mapping
from pathlib import Path

IN_ANSIBLE = Path(__file__).parent / "in_ansible"
SSH_NAMES = ("ssh", "smart", "paramiko", "paramiko_ssh")
"""The connections that preflight's own replaces, with or without the name of a collection."""

# Environment variables outrank ansible.cfg. Its paths, Vault settings and Jinja settings still
# count, because they are not listed here.
_SETTINGS = {
    # Connections. Nobody can answer a prompt.
    "ANSIBLE_PIPELINING": "1",
    "ANSIBLE_KEEP_REMOTE_FILES": "0",
    "ANSIBLE_ASK_PASS": "0",
    "ANSIBLE_BECOME_ASK_PASS": "0",
    "ANSIBLE_ASK_VAULT_PASS": "0",
    # Strategy.
    "ANSIBLE_STRATEGY": "linear",
    "ANSIBLE_ENABLE_TASK_DEBUGGER": "0",
    # Output. Logs and fact caches would store private values on the controller.
    "ANSIBLE_CALLBACK_PLUGINS": str(IN_ANSIBLE / "callback"),
    "ANSIBLE_STDOUT_CALLBACK": "preflight",
    "ANSIBLE_CALLBACKS_ENABLED": "preflight",
    "ANSIBLE_LOG_PATH": os.devnull,
    "ANSIBLE_CACHE_PLUGIN": "memory",
    "ANSIBLE_RETRY_FILES_ENABLED": "0",
    "ANSIBLE_VERBOSITY": "0",
    "ANSIBLE_DEBUG": "0",
    "ANSIBLE_NOCOLOR": "1",
    "ANSIBLE_FORCE_COLOR": "0",
    "ANSIBLE_NOCOWS": "1",
    "ANSIBLE_DEPRECATION_WARNINGS": "0",
}


class AnsibleMissing(Exception):
    """This computer cannot run Ansible. The message has the cause and the fix."""


def find_ansible_playbook(environment: Mapping[str, str] = os.environ) -> Path:
    """Return the ``ansible-playbook`` on ``PATH``, or else the one installed with preflight."""
    if sys.platform == "win32":
        raise AnsibleMissing("Ansible does not run on Windows\nRun preflight in WSL")
    for folders in (environment.get("PATH", os.defpath), os.path.dirname(sys.executable)):
        if found := shutil.which("ansible-playbook", path=folders):
            return Path(found).absolute()
    raise AnsibleMissing(
        "ansible-playbook is not installed on this computer\n"
        "Install ansible-core, or install preflight with its extra: preflight-tui[ansible]"
    )


def ansible_environment(environment: Mapping[str, str] = os.environ) -> dict[str, str]:
    """Return ``environment`` with the settings that preflight overrides in every Ansible run."""
    return {**environment, **_SETTINGS}
