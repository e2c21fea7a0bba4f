"""Add a machine, or a machine's sudo password, to ``preflight.yml`` from typed answers."""

from __future__ import annotations

import ipaddress
import os
import re
from collections.abc import Sequence
from pathlib import Path

import msgspec

from preflight.errors import ConfigError
from preflight.parsing.nested import as_dict, as_list
from preflight.parsing.source import parse_source
from preflight.parsing.text_file import decode, encode_as
from preflight.project.inventory.hosts import Host
from preflight.project.inventory.loader import Project, find_project, merge_vars, read_project
from preflight.project.playbook.ad_hoc import PASSWORD_VARIABLE
from preflight.project.root import CONFIG_NAME
from preflight.project.variables import value_at
from preflight.secrets.config_editor import append_entry, set_in_entry, set_value
from preflight.secrets.hosts import resolve_credentials
from preflight.secrets.prompts import Ask
from preflight.secrets.store import SecretStore, replace_file
from preflight.secrets.sudo import SudoPasswords
from preflight.secrets.vault import IDENTITY_VARIABLE, Vault
from preflight.system.locks import file_lock
from preflight.templating.scope import REFERENCE

_CONNECTIONS: dict[str, dict[str, object]] = {
    "ssh": {},
    "winrm": {"transport": "winrm"},
    "winrm-https": {"transport": "winrm", "https": True},
}
_ADDRESS = re.compile(
    r"(?:(?P<user>.+)@)?(?:\[(?P<ipv6>[\w:.%]+)\]|(?P<name>\w[\w.-]*))(?::(?P<port>[0-9]{1,5}))?"
)


class NewMachine(msgspec.Struct, frozen=True, kw_only=True):
    """The answers as typed. ``password`` is the password itself, or ``secret:NAME``.

    ``password_for`` is ``sudo`` once a key has taken over the login.
    """

    address: str = ""
    name: str = ""
    connection: str = "ssh"
    username: str = ""
    password: str = ""
    private_key: str = ""
    groups: str = ""
    password_for: str = "login"

    @property
    def has_plain_password(self) -> bool:
        """Whether the password must be encrypted before it is stored."""
        return bool(self.password) and not self.password.startswith(REFERENCE)

    def entry(self) -> dict[str, object]:
        """Return the inventory entry, which has no plain password. Raises :class:`ConfigError`."""
        typed = self.address.strip()
        match = _ADDRESS.fullmatch(f"[{typed}]" if ":" in typed and _is_ip(typed) else typed)
        if match is None or not 0 < int(match["port"] or 1) < 65536:
            raise ConfigError("write the address like lobby.example.org or 192.0.2.10:2222")
        connection = _CONNECTIONS.get(self.connection.strip().lower() or "ssh")
        if connection is None:
            raise ConfigError(f"the connection must be one of {', '.join(_CONNECTIONS)}")
        address = match["ipv6"] or match["name"]
        reference = "" if self.has_plain_password else self.password
        is_for_sudo = self.password_for == "sudo"
        fields: dict[str, object] = {
            "name": self.name.strip() or (address if _is_ip(address) else address.split(".")[0]),
            "address": address,
            "port": int(match["port"] or 0),
            **connection,
            "username": self.username.strip() or match["user"],
            "password": "" if is_for_sudo else reference,
            "private_key": self.private_key.strip(),
            "groups": self.group_names(),
            "vars": {PASSWORD_VARIABLE: reference} if is_for_sudo and reference else {},
        }
        return {key: value for key, value in fields.items() if value}

    def group_names(self) -> list[str]:
        """Return the groups without duplicates."""
        return list(dict.fromkeys(filter(None, map(str.strip, self.groups.split(",")))))


def preview(folder: Path, machine: NewMachine) -> Host:
    """Return the host as the inventory would have it. Raises :class:`ConfigError`."""
    _, project = _edited(folder, machine)
    name = machine.entry()["name"]
    return next(host for host in project.hosts if host.name == name)


def with_credentials(folder: Path, machine: NewMachine, ask: Ask) -> Host:
    """Like :func:`preview`, but ready to log in. Raises :class:`PreflightError`."""
    host = preview(folder, machine)
    if machine.has_plain_password:
        host = msgspec.structs.replace(host, password=machine.password)
    project = find_project(folder)
    vault = Vault(project.secrets, folder, ask=ask, identity=_given_identity())
    host = resolve_credentials(host, vault.find)
    variables = merge_vars(_edited(folder, machine)[1], host, {}, ())
    return SudoPasswords(vault.find, lambda _warning: None).add_to_host(host, variables)


def can_encrypt(project: Project) -> bool:
    """Return whether the project has a key for new secrets."""
    return bool(project.secrets.recipients or project.secrets.identity or _given_identity())


def secret_name(project: Project, host: Host) -> str:
    """Return an unused name for the secret with a host's password."""
    return _unused_name(project, f"{host.name}-password")


def _unused_name(project: Project, wanted: str) -> str:
    name = stem = re.sub(r"[^\w.-]", "-", wanted, flags=re.ASCII)
    number = 1
    while name in (project.secrets.entries or {}):
        number += 1
        name = f"{stem}-{number}"
    return name


def add(folder: Path, machine: NewMachine, ask: Ask, *, identity: str = "") -> str:
    """Add the machine and any new groups. A plain password goes into a new secret.

    ``identity`` becomes the key of a project that has none. Returns a warning about the secret,
    which may be empty. Raises :class:`PreflightError` or ``OSError``.
    """
    warning = ""
    if machine.has_plain_password:
        name = secret_name(find_project(folder), preview(folder, machine))
        store = SecretStore(folder, ask, _given_identity())
        store.add(name, machine.password.encode(), identity=identity)
        warning = store.lockout_warning(name)
        machine = msgspec.structs.replace(machine, password=REFERENCE + name)
    with file_lock(folder):
        replace_file(folder / CONFIG_NAME, _edited(folder, machine)[0], mode=0o644)
    return warning


def login_passwords(folder: Path) -> dict[str, str]:
    """Return each host's password as the inventory has it, which may be ``secret:NAME``."""
    return {host.name: host.password for host in find_project(folder).hosts}


def encrypt_sudo_password(
    folder: Path, password: str, ask: Ask, *, identity: str = ""
) -> tuple[str, str]:
    """Put a password into a new secret. Return ``secret:NAME``, and a warning like :func:`add`."""
    name = _unused_name(find_project(folder), "sudo")
    store = SecretStore(folder, ask, _given_identity())
    store.add(name, password.encode(), identity=identity)
    return REFERENCE + name, store.lockout_warning(name)


def set_sudo_password(folder: Path, names: Sequence[str], reference: str) -> list[str]:
    """Make a secret the sudo password of hosts. Return those that ``preflight.yml`` does not list.

    Raises as :func:`add` does.
    """
    path, hosts = folder / CONFIG_NAME, ("inventory", "hosts")
    with file_lock(folder):
        raw = path.read_bytes()
        text = decode(raw)
        listed = _listed_hosts(parse_source(str(path), text).data)
        for name in filter(listed.__contains__, names):
            variable = "vars", PASSWORD_VARIABLE
            text = set_in_entry(str(path), text, hosts, listed.index(name), variable, reference)
        replace_file(path, encode_as(raw, text), mode=0o644)
    return [name for name in names if name not in listed]


def _listed_hosts(config: object) -> list[object]:
    """Return the name in each entry of ``inventory.hosts``."""
    entries = as_list(value_at(config, ("inventory", "hosts")))
    return [as_dict(entry).get("name") for entry in entries]


def _edited(folder: Path, machine: NewMachine) -> tuple[bytes, Project]:
    """Return the new content of ``preflight.yml``, which is known to load, and its project."""
    entry, project, path = machine.entry(), find_project(folder), folder / CONFIG_NAME
    if any(host.name == entry["name"] for host in project.hosts):
        raise ConfigError(f"the inventory already has a host named {entry['name']}: choose a name")
    raw = path.read_bytes() if path.exists() else b""
    text = decode(raw)
    for group in machine.group_names():
        if group not in project.groups and group != "all":
            text = set_value(str(path), text, ("inventory", "groups", group), {})
    text = append_entry(str(path), text, ("inventory", "hosts"), entry)
    try:
        edited = read_project(folder, parse_source(str(path), text))
    except ConfigError as exc:  # its positions are in text that was never saved
        raise ConfigError("; ".join(problem.message for problem in exc.problems)) from exc
    return encode_as(raw, text), edited


def _given_identity() -> str:
    """Return the identity variable, which must stay set for the runs that are started later."""
    return os.environ.get(IDENTITY_VARIABLE, "")


def _is_ip(text: str) -> bool:
    try:
        ipaddress.ip_address(text)
    except ValueError:
        return False
    return True
