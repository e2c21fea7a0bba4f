"""Describe to Ansible what one task should run on one target."""

from __future__ import annotations

import os
from dataclasses import dataclass
from pathlib import Path

from preflight_ansible.installation import IN_ANSIBLE, SSH_NAMES, ansible_environment
from preflight_ansible.params import Params, split_tags
from preflight_ansible.settings import Settings
from preflight_sdk import Inventory

_FOR_HOOKS = ("playbook", "roles", "tasks", "module", "args")


@dataclass(frozen=True)
class Job:
    """One run of ``ansible-playbook``."""

    program: Path
    settings: Settings
    params: Params
    is_dry_run: bool
    target: Inventory
    login: str
    become: str
    """The account of the task's ``become``, or an empty string."""

    def command(self) -> list[str]:
        """Return the command line, which has no values of variables."""
        target, params = self.target, self.params
        user = self.settings.remote_user or self.login  # the guards refuse any but the login
        # Without the comma, Ansible would split a name such as pc1:2222 at the colon.
        command = [str(self.program), f"--limit={target.name},", f"--user={user}"]
        command += [f"--inventory={source}" for source in (*target.ansible_paths, "preflight,")]
        if self.become and not self.params.playbook:
            command += ["--become", f"--become-user={self.become}"]
        command += [f"--tags={tag}" for tag in split_tags(params.tags)]
        command += [f"--skip-tags={tag}" for tag in split_tags(params.skip_tags)]
        if self.is_dry_run:
            command += ["--check", "--diff"]
        return [*command, self.params.playbook or self._any_file()]

    def _any_file(self) -> str:
        """Return a file whose folder Ansible searches for plugins. The hooks supply the play."""
        folder = Path(self.target.playbook_folder).absolute()
        return str(next(path for path in folder.iterdir() if path.is_file()))

    def environment(self, private: Path, cache: Path) -> dict[str, str]:
        environment = {
            **ansible_environment(),
            # Without bytecode, compiling Ansible would cost more than running it. A folder of our
            # own also works if Ansible's is read-only, and keeps __pycache__ out of the roles.
            "PYTHONPYCACHEPREFIX": os.environ.get("PYTHONPYCACHEPREFIX") or str(cache / "bytecode"),
            "ANSIBLE_CONNECTION_PLUGINS": str(IN_ANSIBLE / "connection"),
            "ANSIBLE_INVENTORY_PLUGINS": str(IN_ANSIBLE / "inventory"),
            "ANSIBLE_INVENTORY_ENABLED": "preflight,host_list,script,auto,yaml,ini,toml",
            "ANSIBLE_INVENTORY_ANY_UNPARSED_IS_FAILED": "1",
            "ANSIBLE_LOCAL_TEMP": str(private),
            "ANSIBLE_DIFF_ALWAYS": "0",
        }
        if self.settings.transport in SSH_NAMES:
            environment["ANSIBLE_TRANSPORT"] = "ssh"  # for "smart", Ansible would start ssh
        environment.pop("PYTHONDONTWRITEBYTECODE", None)
        return environment

    def cache_key(self) -> str:
        """Return what decides which file Ansible finds for a module's name."""
        params = self.params
        return repr((self.target.playbook_folder, params.playbook, params.roles, params.tasks))

    def for_hooks(self, module_cache: Path) -> dict[str, object]:
        """Return what the files in ``in_ansible/`` know as ``job``."""
        not_passed = [
            name
            for name in self.target.variables
            if name not in self.params.vars and not name.startswith("ansible_")
        ]
        return {
            **{name: value for name, value in vars(self.params).items() if name in _FOR_HOOKS},
            "vars": {name: value for name, value in self.params.vars.items() if value is not None},
            "ssh_names": SSH_NAMES,
            "target": self.target.name,
            "address": self.target.address,
            "groups": self.target.groups,
            "addresses": self.target.addresses,
            "ports": self.target.ports,
            "logins": self.target.logins,
            "selection": self.target.selection,
            "members": self.target.members,
            "variable_hosts": self.target.variable_hosts,
            "has_sudo": bool(self.become),
            "not_passed": not_passed,
            "module_cache": str(module_cache),
        }
