"""Pass preflight's values to Ansible, and notice when a task reads a value that would be wrong.

Such a variable is replaced by a template that calls the lookup ``preflight_refuse``. Ansible
renders a variable only when a task reads it, so a role that never reads it is not refused.
"""

from __future__ import annotations

import os
import re
from collections.abc import Mapping
from typing import Any

import preflight_plays
from ansible import template
from ansible.plugins.loader import lookup_loader
from ansible.vars.hostvars import HostVarsVars
from preflight_link import ask

# Since ansible-core 2.19, a string is a template only if it is marked as trusted. Before, it was
# a template unless it was marked as unsafe.
_trust = getattr(template, "trust_as_template", None)

_SECRET = re.compile(r"secret:[\w./-]+")
_LOGIN_SETTING = re.compile(r"ansible_(\w+_)?(pass|password|passphrase|private_key\w*)")

HAS_OUR_USER = "preflight_has_set_ansible_user"

_inventory_address: list[object] = []


def as_data(values: dict[str, Any]) -> dict[str, Any]:
    """Return values that Ansible does not render, even if they contain ``{{``."""
    if _trust:
        return values
    from ansible.utils.unsafe_proxy import wrap_var

    return {name: wrap_var(value) for name, value in values.items()}


def refusing(reason: str, name: str) -> str:
    """Return a value that ends the run when it is read."""
    text = f"{{{{ lookup('preflight_refuse', '{reason}', '{name.encode().hex()}') }}}}"
    return _trust(text) if _trust else text


def is_redirected(task_vars: Mapping[str, Any]) -> bool:
    """Return whether a task has another ``ansible_host`` than the inventory gives the target."""
    return [_address(task_vars)] != _inventory_address


def _address(variables: Mapping[str, Any]) -> object:
    return variables.get("ansible_ssh_host") or variables.get("ansible_host")


def guard(job: Mapping[str, Any], manager: Any) -> None:
    """Guard the variables of the job's target. ``manager`` is Ansible's variable manager."""
    lookup_loader.add_directory(os.path.join(os.path.dirname(os.path.dirname(__file__)), "lookup"))
    host = manager._inventory.get_host(job["target"])
    from_inventory = manager.get_vars(host=host, include_hostvars=False)
    _inventory_address[:] = [_address(from_inventory)]
    _guard_values(job, manager, from_inventory)
    _guard_other_hosts(job, manager, from_inventory)


def _guard_values(job: Mapping[str, Any], manager: Any, from_inventory: Mapping[str, Any]) -> None:
    """Replace the inventory's values that preflight resolves or overrides."""
    replacements = {
        name: _without_secrets(value, "secret", name)
        for name, value in from_inventory.items()
        if name != "vars" and _has_secret(value)
    }
    replacements.update({name: refusing("not_passed", name) for name in job["not_passed"]})
    get_vars = manager.get_vars

    def get_guarded_vars(*args: Any, **options: Any) -> Any:
        variables = get_vars(*args, **options)
        host = variables.get("inventory_hostname")
        if host in job["logins"] and not variables.keys() & {"ansible_user", "ansible_ssh_user"}:
            variables.update(as_data({"ansible_user": job["logins"][host], HAS_OUR_USER: True}))
        if host != job["target"]:
            _guard_secrets_of_other_host(variables, host)
            return variables
        for name in variables.keys() & preflight_plays.refused_variables:
            variables[name] = refusing("play_hosts", name)
        for name, replacement in replacements.items():
            if name not in variables or variables[name] != from_inventory.get(name):
                continue  # the play, a role or the task's `vars` has its own value
            if _LOGIN_SETTING.fullmatch(name):  # Ansible reads it for each task, but needs no login
                del variables[name]
            else:
                variables[name] = replacement
        return variables

    manager.get_vars = get_guarded_vars


def _guard_secrets_of_other_host(variables: dict[str, Any], host: str | None) -> None:
    for name, value in list(variables.items()):
        if host and name != "vars" and not _LOGIN_SETTING.fullmatch(name) and _has_secret(value):
            variables[name] = _without_secrets(value, "other_secret", f"{name} {host}")


def _has_secret(value: object) -> bool:
    if isinstance(value, dict):
        return any(map(_has_secret, value.values()))
    if isinstance(value, list):
        return any(map(_has_secret, value))
    return isinstance(value, str) and bool(_SECRET.fullmatch(value))


def _without_secrets(value: object, reason: str, name: str) -> object:
    if isinstance(value, dict):
        return {key: _without_secrets(member, reason, name) for key, member in value.items()}
    if isinstance(value, list):
        return [_without_secrets(member, reason, name) for member in value]
    return refusing(reason, f"{name} {value}") if _has_secret(value) else value


def _guard_other_hosts(
    job: Mapping[str, Any], manager: Any, from_inventory: Mapping[str, Any]
) -> None:
    """Refuse to read what Ansible cannot know of another machine, which ``default`` would hide."""
    get_item, contains = HostVarsVars.__getitem__, HostVarsVars.__contains__
    target = manager._inventory.get_host(job["target"])

    def is_learned_in_run(name: str) -> bool:
        """Return whether the target has this as a fact or result, so that others would too."""
        current = manager.get_vars(host=target, include_hostvars=False)
        if name == "ansible_facts":
            return bool(current.get(name))
        return name in current and name not in from_inventory and name != "ansible_user"

    def report_read(variables: Any, name: Any) -> None:
        host = variables._vars.get("inventory_hostname")
        if host == job["target"] or host not in job["addresses"] or not isinstance(name, str):
            return
        owners = job["variable_hosts"].get(name, ())
        if (host in owners or "all" in owners) and not name.startswith("ansible_"):
            ask("other_variable_read", host=host, name=name)
        is_missing = name == "ansible_facts" or not contains(variables, name)
        if is_missing and is_learned_in_run(name):
            ask("fact_read", host=host, name=name)

    def get_guarded_item(variables: Any, name: Any) -> Any:
        report_read(variables, name)
        return get_item(variables, name)

    def contains_guarded(variables: Any, name: Any) -> bool:
        report_read(variables, name)
        return contains(variables, name)

    HostVarsVars.__getitem__ = get_guarded_item
    HostVarsVars.__contains__ = contains_guarded
