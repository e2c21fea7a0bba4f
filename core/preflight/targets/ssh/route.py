"""Resolve an inventory host to the SSH servers on the way to it, and their login settings."""

from __future__ import annotations

import getpass
import stat
from collections.abc import Mapping, Sequence
from pathlib import Path

import msgspec

from preflight.errors import TargetUnreachable
from preflight.project.inventory.hosts import Host, Jump
from preflight.system.accounts import mode_allows, user_id
from preflight.system.paths import expand_user
from preflight.targets.network import format_address
from preflight.targets.ssh.config import Settings, read_settings
from preflight.targets.ssh.config_commands import (
    MatchExecPendingError,
    ProxyCommand,
    run_match_exec,
)
from preflight.targets.ssh.hostkeys import KnownHosts, open_known_hosts
from preflight.targets.ssh.tcp import CONNECT_S

DEFAULT_TIMEOUT_S = 30.0
_SSH_PORT = 22
_DEFAULT_POLICY = "accept-new"
_MAX_HOPS = 8  # stops a ProxyJump cycle


class AuthConfig(msgspec.Struct, frozen=True, kw_only=True):
    """Authentication settings as configured; no key has been loaded yet.

    ``private_key`` is a path or the key's text. ``identity_files`` is ``None`` if ``ssh_config``
    names none. ``agent`` is a socket path, ``None`` for ``SSH_AUTH_SOCK``, or empty for no agent.
    """

    private_key: str = ""
    passphrase: str = ""
    password: str = ""
    identity_files: tuple[str, ...] | None = None
    identities_only: bool = False
    certificate_files: tuple[str, ...] = ()
    agent: str | None = None

    @property
    def key_file(self) -> Path | None:
        """The path of ``private_key``, or ``None`` if the key is inline or not set."""
        if not self.private_key or "-----BEGIN" in self.private_key:
            return None
        return expand_user(self.private_key)

    def check(self) -> None:
        """Raise :class:`TargetUnreachable` if the key file is missing or unsuitable."""
        path = self.key_file
        if path is None:
            return
        if path.suffix == ".pub":
            raise TargetUnreachable(
                f"private key {path} is a public key: use {path.with_suffix('')}"
            )
        try:
            status = path.stat()
        except OSError as exc:
            fix = "correct private_key, or remove it to use your default keys"
            raise TargetUnreachable(f"private key {path}: {exc.strerror or exc}; {fix}") from exc
        if stat.S_ISDIR(status.st_mode):
            raise TargetUnreachable(f"private key {path} is a directory: specify the key file")
        mode = stat.S_IMODE(status.st_mode)
        if status.st_uid == user_id() and mode_allows(status, 0o077):
            raise TargetUnreachable(
                f"private key {path} is readable by others (mode {mode:04o}): chmod 600 {path}"
            )


class Endpoint(msgspec.Struct, frozen=True, kw_only=True):
    """One SSH server and the settings for logging in to it.

    ``timeout`` limits the handshake, in seconds. If ``connect_timeout`` is set, it limits the steps
    before authentication, which then gets the whole ``timeout``.
    """

    address: str
    port: int
    username: str
    auth: AuthConfig
    known_hosts: KnownHosts
    policy: str = _DEFAULT_POLICY
    revoked_keys_file: str = ""
    has_keys_command: bool = False  # which makes the policy strict, unless the inventory has one
    host_key_algorithms: list[str] = []
    algorithms: Mapping[str, str] = {}
    timeout: float = DEFAULT_TIMEOUT_S
    connect_timeout: float = 0.0
    family: str = ""
    bind: str = ""
    host_key_alias: str = ""
    command: ProxyCommand | None = None

    def __str__(self) -> str:
        return format_address(self.address, self.port)

    @property
    def account(self) -> str:
        """The user and the address, to which a typed password is bound."""
        return f"{self.username}@{self}"

    @property
    def connect_s(self) -> float:
        """The limit for the TCP connection."""
        return self.connect_timeout or min(CONNECT_S, self.timeout)

    @property
    def banner_s(self) -> float:
        """The limit for the banner. With a ProxyCommand, it includes the connection."""
        steps = 2 if self.command is not None else 1
        return self.step_timeout(self.connect_timeout or min(CONNECT_S * steps, self.timeout))

    def step_timeout(self, default_s: float) -> float:
        """Return the limit of one step, which a ``timeout`` above the default replaces."""
        return self.timeout if self.timeout > DEFAULT_TIMEOUT_S else default_s

    @property
    def known_name(self) -> str:
        """The server's name in ``known_hosts``."""
        return self.host_key_alias or self.address

    @property
    def known_port(self) -> int:
        """The server's port in ``known_hosts``. An alias is listed without one."""
        return _SSH_PORT if self.host_key_alias else self.port


async def find_route(host: Host) -> list[Endpoint]:
    """Like :func:`route_to`, but run any ``Match exec`` commands that the route depends on."""
    while True:
        try:
            return route_to(host)
        except MatchExecPendingError as pending:
            await run_match_exec(pending)


def route_to(host: Host) -> list[Endpoint]:
    """Return the servers to log in to, in order and with the target last, without contacting them.

    The inventory takes precedence over ``ssh_config``. Raises :class:`TargetUnreachable` for an
    unusable key or file.
    """
    route = _route(host, host.ssh_config, depth=1)
    if not host.project_known_hosts:
        return route
    fallback = Path(host.project_known_hosts)
    return [
        msgspec.structs.replace(hop, known_hosts=hop.known_hosts.with_fallback(fallback))
        for hop in route
    ]


def _route(host: Host | Jump, ssh_config: bool, *, depth: int) -> list[Endpoint]:
    """Return a host and its jump hosts. Only the first jump host may have jumps of its own."""
    if depth > _MAX_HOPS:
        raise TargetUnreachable(
            f"ProxyJump in ssh_config forms a cycle or has more than {_MAX_HOPS} hops"
        )
    settings = _settings(host, ssh_config)
    hops: Sequence[Host | Jump] = settings.jumps or ()
    command = settings.command
    if isinstance(host, Host) and host.jump is not None:
        hops, command = host.jump, None
    if command is not None and command.problem:
        raise TargetUnreachable(f"{command.location}: ProxyCommand can't be run: {command.problem}")
    route: list[Endpoint] = []
    for hop in hops:
        use_config = hop.ssh_config if isinstance(hop, Host) else ssh_config
        if route:
            route.append(_endpoint(hop, _settings(hop, use_config)))
        else:
            route = _route(hop, use_config, depth=depth + 1)
    return [*route, _endpoint(host, settings, command)]


def _endpoint(
    host: Host | Jump, settings: Settings, command: ProxyCommand | None = None
) -> Endpoint:
    is_host = isinstance(host, Host)
    files = (host.known_hosts_file,) if host.known_hosts_file else settings.known_hosts_files
    auth = AuthConfig(
        private_key=host.private_key,
        passphrase=host.private_key_passphrase,
        password=host.password,
        identity_files=settings.identity_files,
        identities_only=settings.identities_only,
        certificate_files=settings.certificate_files,
        agent=settings.agent,
    )
    auth.check()
    timeout = host.timeout if is_host else 0
    # The command may know another key for this host, so a key that our files lack is not new.
    has_keys_command = settings.has_keys_command and not host.host_key_policy
    policy = "strict" if has_keys_command else settings.policy
    return Endpoint(
        address=settings.address or host.address,
        port=host.port or settings.port or _SSH_PORT,
        username=host.username or settings.username or getpass.getuser(),
        auth=auth,
        known_hosts=open_known_hosts(*files, hashed=settings.hashed),
        policy=host.host_key_policy or policy or _DEFAULT_POLICY,
        revoked_keys_file=settings.revoked_keys_file,
        has_keys_command=has_keys_command,
        host_key_algorithms=host.host_key_algorithms if is_host else [],
        timeout=timeout or DEFAULT_TIMEOUT_S,
        connect_timeout=0 if timeout else settings.connect_timeout,
        family=settings.family,
        bind=settings.bind,
        algorithms=settings.algorithms,
        host_key_alias=settings.host_key_alias,
        command=command,
    )


def _settings(host: Host | Jump, use_config: bool) -> Settings:
    if not use_config:
        return Settings()
    return read_settings(host.address, username=host.username, port=host.port)
