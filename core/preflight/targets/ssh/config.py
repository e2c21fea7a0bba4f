"""Interpret the ``ssh_config`` options of a host, as ssh_config(5) specifies."""

from __future__ import annotations

import getpass
import hashlib
import os
import re
import socket
from collections.abc import Mapping, Sequence
from pathlib import Path
from urllib.parse import unquote

import msgspec

from preflight.errors import TargetUnreachable
from preflight.project.inventory.hosts import Jump
from preflight.system.accounts import user_id
from preflight.system.paths import expand_user
from preflight.targets.ssh.config_commands import (
    ProxyCommand,
    match_exec_result,
    unsafe_command_reason,
)
from preflight.targets.ssh.config_parser import REPEATABLE, HostOptions, Line, expand, read_lines
from preflight.targets.ssh.hostkeys import DEFAULT_FILES

FILES = ["~/.ssh/config", "/etc/ssh/ssh_config"]
"""The files to read, in order of precedence."""

_UNITS = {"s": 1, "m": 60, "h": 3600, "d": 86_400, "w": 604_800}
_TIME = re.compile(r"(\d+[smhdw])*\d*", re.ASCII)  # 90, 90s and 1m30 are the same
_TOKEN = re.compile("%.?")
_ALGORITHMS = ("kexalgorithms", "ciphers", "macs", "hostkeyalgorithms")
_HOST_TOKENS = "hknpr"  # tokens that name the host; they must be shell-safe even if unused
_PROXIES = {"proxyjump", "proxycommand"}
_POLICIES = {"yes": "strict", "accept-new": "accept-new"}


class Settings(msgspec.Struct, frozen=True, kw_only=True):
    """A host's settings. Options that are not set are empty.

    ``identity_files``, ``agent`` and ``jumps`` are ``None`` if not set, and empty if set to
    ``none``. ``family`` is ``inet`` or ``inet6``, and ``bind`` is the local address. ``algorithms``
    maps lower-case option names to their text. ``connect_timeout`` is in seconds.
    """

    address: str = ""
    port: int = 0
    username: str = ""
    identity_files: tuple[str, ...] | None = None
    identities_only: bool = False
    certificate_files: tuple[str, ...] = ()
    agent: str | None = None
    jumps: tuple[Jump, ...] | None = None
    command: ProxyCommand | None = None
    known_hosts_files: tuple[str, ...] = ()
    revoked_keys_file: str = ""
    has_keys_command: bool = False  # KnownHostsCommand, which is not run
    hashed: bool = False
    host_key_alias: str = ""
    policy: str = ""
    connect_timeout: float = 0.0
    family: str = ""
    bind: str = ""
    algorithms: Mapping[str, str] = {}


def read_settings(address: str, *, username: str = "", port: int = 0) -> Settings:
    """Return the settings for the address that the inventory names.

    Raises :class:`TargetUnreachable` for an invalid file, and :class:`MatchExecPendingError` if a
    ``Match exec`` command must run first.
    """
    options = HostOptions(address, username, port, _match_exec)
    try:
        files = [_read(expand_user(name)) for name in FILES]
        for lines in files:
            options.collect(lines)
        if options.needs_final_pass:
            options.start_final_pass()
            for lines in files:
                options.collect(lines)
        return _Interpreter(options).settings()
    except ValueError as exc:
        message = f"ssh_config can't be used: {exc}; fix it, or set ssh_config: false"
        raise TargetUnreachable(message) from exc


def _read(path: Path) -> Sequence[Line]:
    try:
        return read_lines(path, _HANDLED)
    except FileNotFoundError:
        return []
    except OSError as exc:
        raise ValueError(f"{exc.filename or path}: {exc.strerror}") from exc


def _match_exec(lookup: HostOptions, location: str, text: str) -> bool:
    command, problem = _expand_command(text, location, _Interpreter(lookup).tokens())
    if problem:
        raise ValueError(f"{location}: Match exec can't be run: {problem}")
    return match_exec_result(location, command)


def _expand_command(text: str, location: str, tokens: Mapping[str, str]) -> tuple[str, str]:
    """Return the command with its tokens expanded, and the reason not to run it, if any."""
    letters = [token[1:] for token in _TOKEN.findall(text) if token != "%%"]
    names = {token: tokens[token] for token in tokens if token in letters or token in _HOST_TOKENS}
    unknown = [f"%{letter}" for letter in letters if letter not in tokens]
    problem = unsafe_command_reason(location, names.values())
    if unknown:
        problem = f"can't expand {unknown[0]!r}"
    return _TOKEN.sub(lambda match: names.get(match[0][1:], "%"), text), problem


class _Interpreter:
    """Converts a host's options to :class:`Settings`."""

    def __init__(self, lookup: HostOptions) -> None:
        self._options = lookup.options
        self._repeated = lookup.repeated
        self._text = lookup.text
        self._lookup = lookup

    def settings(self) -> Settings:
        """Return the settings. Raises ``ValueError`` for an invalid value."""
        keys = self._uses_keys()
        agent: str | None = None  # the default one
        if not keys:
            agent = ""
        elif identity_agent := self._text("identityagent"):
            agent = self._agent(identity_agent)
        return Settings(
            address=self._lookup.hostname,
            port=self._port("port"),
            username=self._text("user"),
            identity_files=self._paths("identityfile") if keys else (),
            certificate_files=self._paths("certificatefile") or (),
            identities_only=self._flag("identitiesonly"),
            agent=agent,
            jumps=self._expanded_jumps(),
            command=self._command(),
            known_hosts_files=self._known_hosts(),
            revoked_keys_file=self._revoked_keys_file(),
            has_keys_command=self._is_set("knownhostscommand"),
            hashed=self._flag("hashknownhosts"),
            host_key_alias=self._text("hostkeyalias"),
            policy=_POLICIES.get(self._text("stricthostkeychecking").lower(), ""),
            connect_timeout=self._seconds("connecttimeout"),
            family=self._family(),
            bind=self._text("bindaddress"),
            algorithms={name: self._text(name) for name in _ALGORITHMS if name in self._options},
        )

    def _uses_keys(self) -> bool:
        """Return whether public key authentication is enabled."""
        methods = self._text("preferredauthentications").lower()
        disabled = self._text("pubkeyauthentication").lower() in ("no", "false")
        return not disabled and (not methods or "publickey" in methods.split(","))

    def _expanded_jumps(self) -> tuple[Jump, ...] | None:
        jumps = self._jumps()
        if jumps is None or not any("%" in jump.address + jump.username for jump in jumps):
            return jumps
        location, tokens = self._options["proxyjump"].location, self.tokens()
        tokens = {letter: tokens[letter] for letter in "hnpr"}
        return tuple(
            msgspec.structs.replace(
                jump,
                address=expand(jump.address, location, tokens),
                username=expand(jump.username, location, tokens),
            )
            for jump in jumps
        )

    def _jumps(self) -> tuple[Jump, ...] | None:
        if not self._options.keys() & _PROXIES:
            return None
        jump = self._text("proxyjump")
        if jump.lower() in ("", "none"):
            return ()
        try:
            return tuple(_parse_jump(hop) for hop in jump.split(","))
        except ValueError as exc:
            raise ValueError(f"{self._options['proxyjump'].location}: {exc}") from exc

    def _command(self) -> ProxyCommand | None:
        line = self._options.get("proxycommand")
        if line is None or line.args[0].lower() == "none":
            return None
        tokens = self.tokens()
        text, problem = _expand_command(
            line.args[0], line.location, {letter: tokens[letter] for letter in _HOST_TOKENS}
        )
        if self._flag("proxyusefdpass"):
            problem = problem or "ProxyUseFdpass is not supported"
        return ProxyCommand(text=text, location=line.location, problem=problem)

    def _family(self) -> str:
        text = self._text("addressfamily").lower()
        if text not in ("", "any", "inet", "inet6"):
            raise self._invalid("addressfamily")
        return text.removeprefix("any")

    def _paths(self, name: str) -> tuple[str, ...] | None:
        if name not in self._repeated:
            return None
        lines = [line for line in self._repeated[name] if line.args[0].lower() != "none"]
        return tuple(self._path(line.args[0], line.location) for line in lines)

    def _agent(self, text: str) -> str | None:
        if text == "SSH_AUTH_SOCK":
            return None
        if text.lower() == "none":
            return ""
        if text.startswith("$") and not text.startswith("${"):
            return os.environ.get(text[1:], "")
        return self._path(text, self._options["identityagent"].location)

    def _known_hosts(self) -> tuple[str, ...]:
        if not self._options.keys() & _KNOWN_HOSTS.keys():
            return ()
        paths: list[str] = []
        for name, defaults in _KNOWN_HOSTS.items():
            line = self._options.get(name)
            if line is None:
                paths += defaults
            elif line.args[0].lower() != "none":
                paths += [self._path(path, line.location) for path in line.args]
            elif not paths:
                paths.append(os.devnull)  # trust no key, and save none
        return tuple(paths)

    def _revoked_keys_file(self) -> str:
        if not self._is_set("revokedhostkeys"):
            return ""
        return self._path(self._text("revokedhostkeys"), self._options["revokedhostkeys"].location)

    def _is_set(self, name: str) -> bool:
        return self._text(name).lower() not in ("", "none")

    def _flag(self, name: str) -> bool:
        return self._text(name).lower() in ("yes", "true")

    def _port(self, name: str) -> int:
        text = self._text(name)
        if text and not (text.isdigit() and 0 < int(text) < 65536):
            raise self._invalid(name)
        return int(text or 0)

    def _seconds(self, name: str) -> float:
        text = self._text(name).lower()
        if text in ("", "none"):
            return 0.0
        if not _TIME.fullmatch(text):
            raise self._invalid(name)
        return float(
            sum(int(part[:-1]) * _UNITS[part[-1]] for part in re.findall(r"\d+\D", text + "s"))
        )

    def _invalid(self, name: str) -> ValueError:
        location = self._options[name].location
        return ValueError(f"{location}: {self._text(name)!r} is not a valid {name}")

    def _path(self, text: str, location: str) -> str:
        return os.path.expanduser(expand(text, location, self.tokens()))

    def tokens(self) -> dict[str, str]:
        """Return the value of each ``%`` token, by letter."""
        local_host = socket.gethostname()
        host, original_host = self._lookup.host, self._lookup.original_host
        port, user = str(self._port("port") or 22), self._lookup.user
        jump = next((hop.address for hop in reversed(self._jumps() or ())), "")
        connection = f"{local_host}{host}{port}{user}{jump}".encode()
        return {
            "C": hashlib.sha1(connection, usedforsecurity=False).hexdigest(),
            "j": jump,
            **{"d": os.path.expanduser("~"), "h": host, "i": str(user_id())},
            **{"k": self._text("hostkeyalias") or original_host, "L": local_host.partition(".")[0]},
            **{"l": local_host, "n": original_host, "p": port},
            **{"r": user, "u": getpass.getuser()},
        }


_KNOWN_HOSTS = {
    "userknownhostsfile": DEFAULT_FILES[:2],
    "globalknownhostsfile": DEFAULT_FILES[2:],
}
_HANDLED = {
    *("hostname", "port", "user", "identitiesonly", "identityagent", *REPEATABLE, *_PROXIES),
    *("hostkeyalias", "stricthostkeychecking", "connecttimeout", "addressfamily", *_KNOWN_HOSTS),
    *("proxyusefdpass", "tag", "bindaddress", "pubkeyauthentication", "preferredauthentications"),
    *("hashknownhosts", "revokedhostkeys", "knownhostscommand", *_ALGORITHMS),
}


def _parse_jump(text: str) -> Jump:
    """Parse one ``ProxyJump`` hop: ``[user@]address[:port]`` or an ``ssh://`` URI."""
    is_uri = text.strip().startswith("ssh://")
    username, _, authority = text.strip().removeprefix("ssh://").rpartition("@")
    if is_uri:
        username, authority = unquote(username.partition(";")[0]), authority.partition("/")[0]
    address, _, port = authority.rpartition(":")
    if not port.isdigit() or (":" in address and not address.endswith("]")):
        address, port = authority, ""
    if not address or any(char.isspace() for char in address):
        raise ValueError(f"{text.strip()!r} is not a valid jump host")
    return Jump(address=address.strip("[]"), port=int(port or 0), username=username)
