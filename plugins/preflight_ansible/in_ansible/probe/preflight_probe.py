"""Print Ansible's version and settings for ``settings.py``, and end the process.

``ansible-config`` imports this file as if it were a vars plugin. The file therefore runs in
Ansible's own Python, however Ansible was installed, and before Ansible asks for a Vault password.
"""

from __future__ import annotations

import json
import os
from functools import reduce
from importlib import import_module

from ansible import constants, release
from ansible.plugins.loader import connection_loader

# What the files in shared/ and the connection wrap or call, although it is no API for plugins.
_INTERNALS = {
    "ansible.executor.play_iterator": ["PlayIterator"],
    "ansible.inventory.manager": ["InventoryManager.get_hosts"],
    "ansible.parsing.dataloader": [
        "DataLoader._get_file_contents",
        "DataLoader.get_real_file",
        "DataLoader.load_from_file",
        "DataLoader.path_dwim_relative_stack",
    ],
    "ansible.parsing.vault": ["VaultLib.decrypt_and_get_vault_id"],
    "ansible.playbook": ["Playbook.load", "Playbook.get_plays"],
    "ansible.playbook.block": ["Block.filter_tagged_tasks"],
    "ansible.playbook.play": ["Play.compile"],
    "ansible.playbook.role.include": ["RoleInclude.fattributes"],
    "ansible.plugins.action": ["ActionBase._configure_module"],
    "ansible.plugins.become": ["BecomeBase.build_become_command"],
    "ansible.plugins.connection": ["ConnectionBase.set_become_plugin"],
    "ansible.plugins.loader": ["connection_loader.all", "connection_loader.get_with_context"],
    "ansible.template": ["Templar.template"],
    "ansible.vars.hostvars": ["HostVarsVars.__getitem__", "HostVarsVars.__contains__"],
    "ansible.vars.manager": ["VariableManager.get_vars", "VariableManager.extra_vars"],
}


def _exists(module: str, name: str) -> bool:
    try:
        reduce(getattr, name.split("."), import_module(module))
    except (ImportError, AttributeError):
        return False
    return True


def _ssh_arguments() -> str:
    connection_loader.get("ssh", class_only=True)  # which declares its settings
    values = (
        constants.config.get_config_value(name, plugin_type="connection", plugin_name="ssh")
        for name in ("ssh_args", "ssh_common_args", "ssh_extra_args")
    )
    return " ".join(filter(None, values))


_ANSWER = {
    "version": release.__version__,
    "missing": [
        f"{module}.{name}"
        for module, names in _INTERNALS.items()
        for name in names
        if not _exists(module, name)
    ],
    "config_file": constants.CONFIG_FILE or "",
    "roles": constants.DEFAULT_ROLES_PATH,
    "collections": constants.COLLECTIONS_PATHS,
    "transport": constants.DEFAULT_TRANSPORT,
    "remote_user": constants.DEFAULT_REMOTE_USER or "",
    "port": constants.DEFAULT_REMOTE_PORT or 0,
    "ssh_arguments": _ssh_arguments(),
    "any_errors_fatal": constants.ANY_ERRORS_FATAL,
    "tags": constants.TAGS_RUN,
    "skip_tags": constants.TAGS_SKIP,
    "vault_ids": constants.DEFAULT_VAULT_IDENTITY_LIST,
}
os.write(1, f"\npreflight: {json.dumps(_ANSWER)}\n".encode())
os._exit(0)
