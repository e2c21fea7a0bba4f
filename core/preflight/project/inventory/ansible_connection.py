"""Translate Ansible's connection variables to host fields, and name what cannot be carried over."""

from __future__ import annotations

import re
import shlex
from collections.abc import Iterable, Iterator, Mapping, Sequence
from functools import partial

from preflight.errors import ConfigError, Problem
from preflight.parsing.ansible_vault import encrypted_message, is_encrypted
from preflight.parsing.nested import texts_in
from preflight.project.inventory.hosts import MAC_NAME
from preflight.project.inventory.variable_files import Layer, Locate
from preflight.project.untemplated import as_reference
from preflight.system.patterns import lazy_pattern
from preflight.warnings import NamedWarning, Warn

_TRANSPORTS = {
    **dict.fromkeys(("ssh", "smart", "paramiko", "paramiko_ssh"), "ssh"),
    **dict.fromkeys(("winrm", "psrp"), "winrm"),
    "local": "local",
}
# The variables of each setting, without "ansible_". As in Ansible, a later one wins.
_SSH = {
    "address": ("host", "ssh_host"),
    "port": ("port", "ssh_port"),
    "username": ("user", "ssh_user"),
    "password": ("password", "ssh_pass", "ssh_password"),
    "private_key": ("private_key_file", "ssh_private_key_file"),
    "timeout": ("timeout", "ssh_timeout"),
    "checks_key": ("host_key_checking", "ssh_host_key_checking"),
}
_SSH_ARGUMENTS = ("ssh_args", "ssh_common_args", "ssh_extra_args")
_WINRM = {
    "address": ("ssh_host", "host", "winrm_host", "psrp_host"),
    "port": ("ssh_port", "port", "winrm_port", "psrp_port"),
    "username": ("ssh_user", "user", "winrm_user", "psrp_user"),
    "password": ("ssh_pass", "password", "winrm_pass", "winrm_password", "psrp_password"),
    "scheme": ("winrm_scheme", "psrp_protocol"),
    "auth": ("winrm_transport", "psrp_auth"),
    "validation": ("winrm_server_cert_validation", "psrp_cert_validation"),
    "ca_file": ("winrm_ca_trust_path", "psrp_cert_trust_path", "psrp_ca_cert"),
    "certificate": ("winrm_cert_pem", "psrp_certificate_pem"),
    "private_key": ("winrm_cert_key_pem", "psrp_certificate_key_pem"),
    "timeout": ("winrm_read_timeout_sec", "psrp_read_timeout"),
}
_PREFIX = "ansible_"
_KNOWN = {"connection", *_SSH_ARGUMENTS}.union(*_SSH.values(), *_WINRM.values())
PASSWORDS = frozenset(_PREFIX + name for name in (*_SSH["password"], *_WINRM["password"]))
"""These become a host's ``password``, and are withheld from templates and ``inventory show``."""

_AUTH = {"ssl": "basic", "plaintext": "basic", "negotiate": "ntlm"}
_KEY_POLICIES = {"yes": "strict", "no": "insecure", "off": "insecure", "accept-new": "accept-new"}
_SSH_FIELDS = {
    "identityfile": "private_key",
    "port": "port",
    "proxyjump": "jump",
    "user": "username",
    "userknownhostsfile": "known_hosts_file",
}
_SSH_FLAGS = {"-J": "ProxyJump", "-i": "IdentityFile", "-p": "Port", "-l": "User", "-F": "-F"}
_ROUTE_OPTIONS = ("proxycommand", "hostname", "-f")
_PROXY_COMMAND = lazy_pattern(r"ssh((?: -q| -W \[?%h\]?:%p| -p \d+| [^\s-]\S*)+)")
_PLATFORM = lazy_pattern(r"(windows|linux|darwin)/(amd64|arm64|x86_64|aarch64|armv6l|armv7l)")
_LOOKUP = lazy_pattern(r"\{\{\s*(\w+)\s*\}\}")
_MAX_LOOKUPS = 50
_NO_AGENT = "preflight does not forward your SSH agent, so give the machine a key of its own"


class UnreachableError(Exception):
    """A host needs a kind of connection that we lack."""

    def __init__(self, problem: Problem) -> None:
        super().__init__(problem.message)
        self.problem = problem


class AnsibleLogin:
    """The host ``fields`` that a host's variable ``layers`` describe, and where each comes from.

    Raises :class:`UnreachableError`, or :class:`ConfigError` if its address cannot be determined.
    """

    def __init__(self, name: str, layers: Sequence[Layer], locate: Locate) -> None:
        self.fields: dict[str, object] = {}
        self.locations: dict[str, Locate] = {}
        self.warnings: list[NamedWarning] = []
        self._name = name
        self._vars = {key: value for layer in layers for key, value in layer.values.items()}
        self._layers, self._fallback = layers, locate
        plugin = (self._text("connection", is_needed=True) or "ssh").rpartition(".")[2]
        if plugin not in _TRANSPORTS:
            reason = f"ansible_connection={plugin} is not supported, only ssh, winrm and local"
            raise UnreachableError(self._locator("connection")(reason))
        self.fields["transport"] = _TRANSPORTS[plugin]
        if _TRANSPORTS[plugin] == "ssh":
            self._read_ssh()
        elif _TRANSPORTS[plugin] == "winrm":
            self._read_winrm()
        if str(self.fields.get("timeout", "")).isdigit():
            self.fields["timeout"] = f"{self.fields['timeout']}s"
        # Ansible has no such settings, so these are taken from variables, as in a spreadsheet.
        if mac := next(filter(MAC_NAME.fullmatch, self._vars), ""):
            self.fields["mac"] = str(self._vars[mac] or "")
        if platform := _PLATFORM.fullmatch(str(self._vars.get("platform"))):
            self.fields["platform"] = {"os": platform[1], "arch": platform[2]}

    def _read_settings(self, settings: Mapping[str, Sequence[str]]) -> None:
        for field, names in settings.items():
            for name in [name for name in names if self._vars.get(_PREFIX + name) is not None][-1:]:
                if text := self._text(name, is_needed=field in ("address", "port", "scheme")):
                    self.fields[field], self.locations[field] = text, self._locator(name)

    def _read_ssh(self) -> None:
        self._read_settings(_SSH)
        if str(self.fields.pop("checks_key", "")).lower() in ("false", "no", "off", "0"):
            self.fields["host_key_policy"] = "insecure"
        for name in _SSH_ARGUMENTS:
            locate = self._locator(name)
            try:
                options = list(_ssh_options(self._text(name, is_needed=True)))
            except ValueError:
                raise ConfigError([locate(f"{_PREFIX}{name}: a quote is not closed")]) from None
            for option, value in options:
                field, text = _ssh_field(option.lower(), value)
                if field:  # for ssh, the first value wins
                    self.fields.setdefault(field, text)
                    self.locations.setdefault(field, locate)
                elif option.lower() in _ROUTE_OPTIONS:  # a direct connection may reach another host
                    reason = f"{option} in {_PREFIX}{name} is not supported: use ProxyJump"
                    raise UnreachableError(locate(reason))
                elif option == "-A" or (option.lower() == "forwardagent" and value.lower() != "no"):
                    problem = locate(f"{option} in {_PREFIX}{name} has no effect: {_NO_AGENT}")
                    self.warnings.append(lost_setting(_PREFIX + name, problem.message).at(problem))
        username, _, address = str(self.fields.get("address", "")).rpartition("@")
        if username:  # ssh prefers the account from its options
            self.fields["address"] = address
            self.fields.setdefault("username", username)
        if self.fields.get("known_hosts_file") == "/dev/null":
            del self.fields["known_hosts_file"]

    def _read_winrm(self) -> None:
        self._read_settings(_WINRM)
        fields = self.fields
        scheme = fields.pop("scheme", "http" if fields.get("port") == "5985" else "https")
        fields["https"] = scheme != "http"
        if fields.pop("validation", "") == "ignore":
            fields["host_key_policy"] = "insecure"
        if "auth" in fields:
            first = str(fields["auth"]).partition(",")[0].strip().lower()
            fields["auth"] = _AUTH.get(first, first)

    def _text(self, name: str, *, is_needed: bool) -> str:
        """Return a connection variable as text; empty if it is unset or cannot be evaluated."""
        value = self._vars.get(_PREFIX + name)
        if isinstance(value, list):
            value = ",".join(texts_in(self._vars[_PREFIX + name]))
        try:
            return "" if value is None else filled(value, self._name, self._vars)
        except LookupError as exc:
            fix = "write its value" if is_needed else "write its value, or secret:NAME for a secret"
            problem = self._locator(name)(f"{_PREFIX}{name} is not carried over: {exc}; {fix}")
            if is_needed:
                raise ConfigError([problem]) from None
            if is_encrypted(value):
                problem = self._locator(name)(encrypted_message(_PREFIX + name))
                self.warnings.append(Warn.ANSIBLE_VAULT.about(problem, is_advisory=True))
            else:
                self.warnings.append(lost_setting(_PREFIX + name, problem.message).at(problem))
            return ""

    def _locator(self, name: str) -> Locate:
        key = _PREFIX + name
        layer = next((layer for layer in reversed(self._layers) if key in layer.values), None)
        return layer.locations.get(key, self._fallback) if layer else self._fallback


def filled(
    value: object, host: str, variables: Mapping[str, object], budget: Iterator[int] | None = None
) -> str:
    """Replace each ``{{ name }}`` with that variable of a host. Raises ``LookupError``."""
    budget = budget or iter(range(_MAX_LOOKUPS))
    if is_encrypted(value):
        raise LookupError("it is encrypted with Ansible Vault")
    text = as_reference(str(value))
    if re.search(r"\{[{%]", _LOOKUP.sub("", text)) or next(budget, None) is None:
        raise LookupError("a template here can only name another variable of the inventory")
    own = {"inventory_hostname": host, "inventory_hostname_short": host.split(".")[0]}

    def variable(match: re.Match[str]) -> str:
        if (found := variables.get(match[1], own.get(match[1]))) is None:
            raise LookupError(f"{match[1]} is not defined in the inventory")
        return filled(found, host, variables, budget)

    return _LOOKUP.sub(variable, text)


def _ssh_options(arguments: str) -> Iterator[tuple[str, str]]:
    """Yield the name and value of each option in the arguments of ``ssh``."""
    words = iter(shlex.split(arguments) if arguments else ())
    for word in words:
        flag, value = word[:2], word[2:]
        if flag == "-o":
            name, *rest = re.split(r"\s*=\s*|\s+", value or next(words, ""), maxsplit=1)
            yield name, "".join(rest).strip("\"'")
        elif flag in _SSH_FLAGS:
            yield _SSH_FLAGS[flag], value or next(words, "")
        elif word.startswith("-"):
            yield flag, ""


def _ssh_field(option: str, value: str) -> tuple[str, str]:
    """Return the host field and value for an option of ``ssh``, or an empty field."""
    if option == "stricthostkeychecking" and value.lower() in _KEY_POLICIES:
        return "host_key_policy", _KEY_POLICIES[value.lower()]
    if option == "proxycommand" and (match := _PROXY_COMMAND.fullmatch(" ".join(value.split()))):
        port = re.search(r" -p (\d+)", match[1])
        hops = re.sub(r" -q| -[Wp] \S+", "", match[1]).split()
        if len(hops) == 1 and " -W " in match[1]:
            return "jump", hops[0] + (f":{port[1]}" if port else "")
    return _SSH_FIELDS.get(option, ""), value


def lost_variables(layers: Iterable[Layer], *, connects: bool) -> Iterator[NamedWarning]:
    """Warn once about each variable whose meaning in Ansible is lost here.

    Without ``connects``, there is no Ansible inventory, so this includes connection variables.
    Those for root rights depend on the playbook: see ``validation/ansible_become.py``.
    """
    reported: set[NamedWarning] = set()
    for layer in layers:
        for name, locate in layer.locations.items():
            warning = _loss(name, layer.values[name], connects)
            if warning is not None and warning not in reported:
                reported.add(warning)
                yield warning.at(locate(""))


def is_connection_variable(name: str) -> bool:
    """Return whether Ansible uses a variable to reach a host."""
    return name.startswith(_PREFIX) and name.removeprefix(_PREFIX) in _KNOWN


def field_of(name: str, transport: str) -> str:
    """Return the setting that a variable gives a host with that transport, or ""."""
    settings = {"ssh": _SSH, "winrm": _WINRM}.get(transport, {}).items()
    return next((key for key, names in settings for each in names if _PREFIX + each == name), "")


def lost_setting(variable: str, text: str) -> NamedWarning:
    """Return the warning about a login variable. ``project_warnings.py`` may make it an error."""
    return Warn.ANSIBLE_SETTING_LOST.saying(text, is_advisory=True).concerning(None, [variable])


def _loss(name: str, value: object, connects: bool) -> NamedWarning | None:
    lost = partial(lost_setting, name)
    if is_connection_variable(name):
        return None if connects else lost(f"{name} has no effect: set this among the host's fields")
    if is_connection_variable(name.lower()):
        fix = f"write {name.lower()}" if connects else "set this among the host's fields"
        return lost(f"{name} has no effect on the login: {fix}")
    return None
