"""Log in to one SSH server, with retries and with errors that name the step that failed.

The key that the server accepted last time is tried first, as long as the keys and their order stay
the same. Servers limit login attempts, so each key is offered once. If the limit is reached, we
reconnect once with the agent's keys first.

A host's ``timeout`` covers everything up to the end of authentication, and then again the start of
a session, which can be slow while a machine boots. The shorter limits for the server's banner and
for the shells (``shell.py``) grow to ``timeout`` only if that is above its default.
"""

from __future__ import annotations

import asyncio
import logging
import math
import random
import socket
from collections.abc import AsyncGenerator, Iterator
from contextlib import asynccontextmanager, nullcontext, suppress
from pathlib import Path
from typing import Any

import msgspec

from preflight.errors import TargetOfflineError, TargetUnreachable
from preflight.interfaces.logins import KeyLogin, announce_login
from preflight.interfaces.sudo import STORE_ADVICE, LoginRefusedError
from preflight.interfaces.target import Notice
from preflight.project.untemplated import password_hint
from preflight.system.asyncssh_adapter import (
    OPEN_ADMINISTRATIVELY_PROHIBITED,
    adapt_to_old_server,
    asyncssh,
    inspect_host_key,
)
from preflight.targets.connect_steps import begin_step
from preflight.targets.ssh.algorithms import algorithm_options
from preflight.targets.ssh.auth import (
    Credentials,
    LastKeyCache,
    key_digest,
    ordered_keys,
    unusable_keys,
)
from preflight.targets.ssh.config_commands import ProxyProcess
from preflight.targets.ssh.hostkeys import HostKeyResult
from preflight.targets.ssh.route import Endpoint
from preflight.targets.ssh.tcp import Slot, connect_timeout_message, handshake_slot, open_tcp
from preflight.warnings import Warn

KEEPALIVE_S = 10.0
"""After the login, a server that is silent for two of these intervals is considered gone."""

_DROPPED_TRIES = 4  # a busy sshd drops connections at random (MaxStartups)
_DROPPED_WAIT_S = (0.2, 2.0)
_AUTHORIZE_KEY = "; check username, and add your public key to that account's authorized_keys"
_GREETING_S = 2.0
_BUSY_GREETINGS = ("Not allowed at this time", "Exceeded MaxStartups")  # from OpenSSH's sshd.c

_log = logging.getLogger(__name__)


class Login(msgspec.Struct, frozen=True):
    """A server, the credentials for it, and the variations that a retry may use."""

    endpoint: Endpoint
    credentials: Credentials
    host_certificates: bool = True
    agent_first: bool = False
    typed_password: str = ""
    is_jump: bool = False


class _DroppedError(Exception):
    """The server closed the connection before authentication."""


class _HostKeyError(TargetUnreachable):
    """The server's identity could not be verified."""


class _RetryError(Exception):
    """The attempt failed with ``error``, but the variation ``login`` may succeed."""

    def __init__(self, error: TargetUnreachable, login: Login) -> None:
        super().__init__(error.message)
        self.error = error
        self.login = login


async def log_in(login: Login, tunnel: asyncssh.SSHClientConnection | None) -> Client:
    """Return an authenticated client. Raises :class:`TargetUnreachable`."""
    first_error: TargetUnreachable | None = None
    drops = 0
    while True:
        client = Client(login, drops)
        try:
            await client.connect(tunnel)
        except _RetryError as retry:
            _log.debug("retrying %s: %s", login.endpoint, retry)
            first_error, login = first_error or retry.error, retry.login
        except _HostKeyError as exc:
            raise first_error or exc from exc  # the certificate's error is the more useful one
        except _DroppedError as exc:
            drops += 1
            message = f"{login.endpoint}: the server closed the connection ({client.step})"
            _log.debug("%s, attempt %d", message, drops)
            if drops == _DROPPED_TRIES:
                raise TargetOfflineError(f"{message}, {drops} times{client.hint}") from exc
            if client.step != "banner" and drops > 1:
                hint = "it may be starting or stopping, or support none of our algorithms"
                raise TargetOfflineError(f"{message}; {hint}") from exc
            await asyncio.sleep(random.uniform(*_DROPPED_WAIT_S))
        except TargetUnreachable as exc:
            exc.notices = tuple(
                map(str, client.notices())
            )  # a new host key is saved before the login
            raise
        else:
            if not login.is_jump:
                announce_login()
            return client


class Client(asyncssh.SSHClient):
    """One connection attempt, and asyncssh's callbacks for the connection that results."""

    def __init__(self, login: Login, drops: int) -> None:
        self.endpoint = login.endpoint
        self.proxy: ProxyProcess | None = None
        self.lost_reason = ""
        self.has_refused_password = False
        self._login = login
        self._drops = drops
        self._connection: asyncssh.SSHClientConnection | None = None
        self._deadline: asyncio.Timeout | None = None
        self._resolved = self._reached = self._saw_certificate = False
        self._greeting = self._fingerprint = ""
        self._takes_password = False
        self._host_key: HostKeyResult | None = None
        self._keys: Iterator[asyncssh.SSHKeyPair] = iter(())
        self._key_requests = 0
        self._public_keys: list[bytes] = []
        self._last_key: asyncssh.SSHKeyPair | None = None

    @property
    def ssh(self) -> asyncssh.SSHClientConnection:
        """The established connection."""
        if self._connection is None:
            raise RuntimeError("the client is not connected")
        return self._connection

    @property
    def key_login(self) -> KeyLogin | None:
        """The key that the server has accepted. A password is tried only when no key is left."""
        if self._last_key is None:
            return None
        return KeyLogin(self.endpoint.username, self._last_key.public_data)

    @property
    def step(self) -> str:
        """The current step: ``tcp``, ``banner``, ``key exchange`` or ``authentication``."""
        if not self._reached:
            return "tcp"
        if self._connection is None or not self._connection.get_extra_info("server_version"):
            return "banner"
        return "key exchange" if self._host_key is None else "authentication"

    @property
    def hint(self) -> str:
        """A message suffix that quotes the ProxyCommand's error or the server's greeting."""
        if self.proxy is not None:
            error = self.proxy.last_error
            return f"; the ProxyCommand printed {repr(error) if error else 'nothing'}"
        if self.step != "banner" or not self._greeting:
            return ""
        busy = (
            ": it is busy, or is blocking this address after failed logins "
            "(MaxStartups, PerSourcePenalties)"
        )
        return f"; it sent {self._greeting!r}{busy if self._greeting in _BUSY_GREETINGS else ''}"

    def notices(self) -> Iterator[Notice]:
        """Yield messages for the operator about this login."""
        if self._host_key is not None and self._host_key.is_new:
            new, error = f"the host key of {self.endpoint} is new", self._host_key.save_error
            yield (
                Warn.HOST_KEY_NOT_SAVED.saying(f"{new}, and can't be saved in {error}")
                if error
                else f"{new}, and was saved"
            )
        if self._drops:
            yield (
                f"{self.endpoint} dropped connections before the login, probably because of "
                "MaxStartups: retried with fewer at a time"
            )

    async def connect(self, tunnel: asyncssh.SSHClientConnection | None) -> None:
        """Connect and authenticate within the endpoint's time limits."""
        endpoint, credentials = self.endpoint, self._login.credentials
        limit_s = endpoint.connect_timeout or endpoint.timeout
        try:
            async with (
                handshake_slot(str(endpoint)) as slot,
                asyncio.timeout(limit_s) as self._deadline,
                ordered_keys(credentials, agent_first=self._login.agent_first) as keys,
            ):
                _log.debug(
                    "connecting to %s as %s with %d keys", endpoint, endpoint.username, len(keys)
                )
                self._public_keys = [key.public_data for key in keys]
                cached = LastKeyCache(endpoint, self._public_keys)
                keys.sort(key=lambda key: key_digest(key.public_data) != cached.key)
                self._keys = iter(asyncssh.load_keypairs(keys, certlist=credentials.certificates))
                await self._handshake(slot, tunnel)
                if self._last_key is not None:
                    cached.save(key_digest(self._last_key.public_data))
                slot.succeeded()
        except TimeoutError as exc:
            raise self._timeout_error(
                endpoint.timeout if self.step == "authentication" else limit_s
            ) from exc
        finally:
            self._deadline = None
            if self.step == "banner":  # whatever accepted the connection does not speak SSH
                begin_step("port", endpoint)
        _log.debug("logged in to %s (%s)", endpoint, self.ssh.get_extra_info("server_version"))

    async def _handshake(self, slot: Slot, tunnel: asyncssh.SSHClientConnection | None) -> None:
        endpoint, options = self.endpoint, self._options()
        begin_step("name" if tunnel is None and endpoint.command is None else "port", endpoint)
        async with self._open_socket() if tunnel is None else nullcontext() as sock:
            slot.progress()
            self._reached = True
            begin_step("host key", endpoint)
            try:
                async with self._banner_timeout():
                    if sock is not None and not self.proxy and self._drops == _DROPPED_TRIES - 1:
                        self._greeting = await _peek_greeting(sock)
                    await asyncssh.connect(
                        endpoint.address, endpoint.port, sock=sock, tunnel=tunnel or (), **options
                    )
            except (asyncssh.Error, OSError, ValueError) as exc:
                error = self._translate(exc)
                if isinstance(error, _DroppedError) and self.step == "banner":
                    if self.proxy is not None and (failure := await self.proxy.failure()):
                        raise failure from exc
                    slot.dropped()
                raise error from exc

    def _options(self) -> dict[str, Any]:
        """Return arguments with which asyncssh reads no files and asks this client for keys."""
        endpoint = self.endpoint
        entries = endpoint.known_hosts.lookup_any_port(endpoint.known_name, endpoint.known_port)
        # Only asyncssh sees the key inside a certificate, so it has to check its revocation.
        has_authority = any(entry.marker == "cert-authority" for entry in entries)
        revoked = [entry.key for entry in entries if has_authority and entry.marker == "revoked"]
        # A typed password goes first, since the keys have failed and could use up MaxAuthTries.
        typed = self._login.typed_password
        methods = "password,publickey" if typed else "publickey,password,keyboard-interactive"
        return algorithm_options(endpoint, certificates=self._login.host_certificates) | {
            "client_factory": lambda: self,
            "config": None,
            "username": endpoint.username,
            "password": typed or self._login.credentials.password or None,
            "preferred_auth": methods,
            "client_keys": None,
            "agent_path": None,
            "gss_host": None,
            "known_hosts": ((), (), revoked),
            "x509_trusted_certs": None,
            "host_key_alias": endpoint.host_key_alias or None,
            "login_timeout": 0,
            "keepalive_interval": KEEPALIVE_S,
            # sshd answers nothing while PAM opens the session. See Connection.confirm_login.
            "keepalive_count_max": math.ceil(endpoint.timeout / KEEPALIVE_S) + 1,
        }

    @asynccontextmanager
    async def _open_socket(self) -> AsyncGenerator[socket.socket]:
        """Yield a TCP or ProxyCommand socket, and clean up if the login fails."""
        endpoint = self.endpoint
        if endpoint.command is not None:
            self.proxy = ProxyProcess(endpoint.command)
            sock = self.proxy.socket
        else:
            sock = await open_tcp(
                endpoint.address,
                endpoint.port,
                within_s=endpoint.connect_s,
                family=endpoint.family,
                bind=endpoint.bind,
                on_resolved=self._on_resolved,
            )
        try:
            yield sock
        except BaseException:
            if self._connection is None:
                sock.close()
            else:
                self._connection.abort()
            if self.proxy is not None:
                await self.proxy.stop()
            raise

    def _on_resolved(self) -> None:
        self._resolved = True
        begin_step("port", self.endpoint)

    @asynccontextmanager
    async def _banner_timeout(self) -> AsyncGenerator[None]:
        def check() -> None:
            if self.step == "banner":
                deadline.reschedule(0)

        try:
            async with asyncio.timeout(None) as deadline:
                timer = asyncio.get_running_loop().call_later(self.endpoint.banner_s, check)
                try:
                    yield
                finally:
                    timer.cancel()
        except TimeoutError as exc:
            raise self._timeout_error(self.endpoint.banner_s) from exc

    def _timeout_error(self, seconds: float) -> TargetUnreachable:
        endpoint = self.endpoint
        if self.step == "tcp":
            message = connect_timeout_message(
                endpoint.address, endpoint.port, seconds, resolved=self._resolved
            )
        elif self.step == "banner":
            message = f"no SSH banner from {endpoint} within {seconds:g} s{self.hint}"
        else:
            message = f"{self.step} with {endpoint} did not finish within {seconds:g} s"
        if self.step == "authentication":
            return TargetUnreachable(message)
        return TargetOfflineError(message)

    def _translate(self, exc: Exception) -> Exception:
        login, endpoint = self._login, self.endpoint
        match exc:
            case asyncssh.HostKeyNotVerifiable():
                begin_step("host key", endpoint)  # a trusted authority's certificate can be invalid
                problem = self._host_key.problem if self._host_key is not None else ""
                error = _HostKeyError(problem or f"the host certificate of {endpoint}: {exc}")
                if self._saw_certificate and login.host_certificates:
                    return _RetryError(
                        error, msgspec.structs.replace(login, host_certificates=False)
                    )
                return error
            case asyncssh.PermissionDenied():
                advice = self._key_advice() or self._login_advice()
                return self._refusal(_denied_message(login) + advice)
            case asyncssh.DisconnectError() if "authentication failures" in exc.reason:
                error = self._refusal(f"{_denied_message(login)}: too many attempts")
                if login.typed_password:  # a retry would send it again
                    return error
                if not login.agent_first and login.credentials.agent and login.credentials.keys:
                    return _RetryError(error, msgspec.structs.replace(login, agent_first=True))
                return error
            case asyncssh.ChannelOpenError() if exc.code == OPEN_ADMINISTRATIVELY_PROHIBITED:
                return TargetUnreachable(
                    f"the jump host forbids forwarding to {endpoint}: check AllowTcpForwarding "
                    "and PermitOpen in its sshd_config, and the key's options in authorized_keys"
                )
            case asyncssh.ChannelOpenError():
                return TargetOfflineError(
                    f"connection to {endpoint} through the jump host failed: {exc.reason}"
                )
            case asyncssh.ConnectionLost() | ConnectionError() if self.step == "authentication":
                message = f"{endpoint} closed the connection during authentication"
                if self._may_have_been_refused():
                    return TargetUnreachable(message)
                return TargetOfflineError(f"{message}; it may be starting or stopping")
            case asyncssh.ConnectionLost() | ConnectionError():
                return _DroppedError()
            case _:
                return TargetUnreachable(
                    f"{self.step} with {endpoint} failed: {describe_error(exc)}"
                )

    def _may_have_been_refused(self) -> bool:
        """Whether a key has failed, or a password may have been sent.

        If not, another try is harmless. During a boot, pam_nologin makes sshd drop a good key.
        """
        if self._key_requests > 1 or self._login.typed_password:
            return True
        methods = self.ssh.get_server_auth_methods()
        is_past_keys = bool(methods) and not (self._last_key and "publickey" in methods)
        return is_past_keys and bool(self._login.credentials.password)

    def _key_advice(self) -> str:
        """Return a message suffix that says how a login by key could succeed."""
        login, passphrase = self._login, self.endpoint.auth.passphrase
        if problems := unusable_keys(login.credentials, passphrase, self._public_keys):
            return "".join(f"; {problem}" for problem in problems)
        if self._takes_password or login.credentials.password or login.typed_password:
            return ""
        return _AUTHORIZE_KEY

    def _login_advice(self) -> str:
        """Return a message suffix for a login that has, or could have, a password."""
        login = self._login
        has_password = login.credentials.password or login.typed_password
        return "; check username and password" if has_password else _AUTHORIZE_KEY

    def _refusal(self, message: str) -> TargetUnreachable:
        login = self._login
        if login.credentials.password or not (self._takes_password or login.typed_password):
            return TargetUnreachable(message)
        if login.is_jump:
            return TargetUnreachable(message + STORE_ADVICE)
        error = LoginRefusedError(message + STORE_ADVICE)
        error.account = self.endpoint.account
        error.key_problem = self._key_advice().removeprefix("; ")
        is_new = self._host_key is not None and self._host_key.is_new
        error.host_key = f"new: {self._fingerprint}" if is_new else self._fingerprint
        return error

    def password_auth_requested(self) -> None:
        """Note that the server takes a password, and send none."""
        # asyncssh asks only after it has used up the password in its options.
        self.has_refused_password = bool(self._login.typed_password)
        self._takes_password = True

    def connection_made(self, conn: asyncssh.SSHClientConnection) -> None:
        self._connection = conn
        if self.endpoint.revoked_keys_file:
            inspect_host_key(conn, self._refuse_if_revoked)

    def _refuse_if_revoked(self, key_data: bytes) -> None:
        from preflight.targets.ssh.revoked_keys import revocation_problem  # few hosts need it

        if problem := revocation_problem(Path(self.endpoint.revoked_keys_file), key_data):
            self._record(HostKeyResult(accepted=False, problem=problem))
            raise asyncssh.HostKeyNotVerifiable(problem)

    def connection_lost(self, exc: Exception | None) -> None:
        """Store the reason for later error messages."""
        self.lost_reason = describe_error(exc) if exc else ""
        _log.debug("disconnected from %s: %s", self.endpoint, self.lost_reason or "closed")

    def public_key_auth_requested(self) -> list[asyncssh.SSHKeyPair] | None:
        """Supply keys one at a time, to learn which one the server accepts."""
        # With many keys, the server hangs up before the password's turn.
        self._takes_password = "password" in self.ssh.get_server_auth_methods()
        self._key_requests += 1
        self._last_key = next(self._keys, None)
        if self._last_key is None:
            return None
        return [adapt_to_old_server(self._last_key, self.ssh)]

    def validate_host_public_key(
        self, host: str, addr: str, port: int, key: asyncssh.SSHKey
    ) -> bool:
        """Check the server's key against ``known_hosts``."""
        self._fingerprint = key.get_fingerprint()
        name, port = self.endpoint.known_name, self.endpoint.known_port
        result = self.endpoint.known_hosts.check_key(name, port, key, self.endpoint.policy)
        if result.is_new and self.endpoint.has_keys_command:
            problem = (
                f"the host key of {self.endpoint} is unknown, and preflight does not run the "
                f"KnownHostsCommand of ssh_config: verify the fingerprint {self._fingerprint}, "
                f"then add the key to {self.endpoint.known_hosts.path}"
            )
            result = msgspec.structs.replace(result, problem=problem)
        return self._record(result)

    def validate_host_ca_key(self, host: str, addr: str, port: int, key: asyncssh.SSHKey) -> bool:
        """Check the authority of the server's certificate against ``known_hosts``."""
        self._saw_certificate = True
        name, port = self.endpoint.known_name, self.endpoint.known_port
        return self._record(self.endpoint.known_hosts.check_authority(name, port, key))

    def _record(self, result: HostKeyResult) -> bool:
        self._host_key = result
        if result.accepted:
            begin_step("login", self.endpoint)
        # ConnectTimeout ends here, and authentication gets the whole timeout.
        if self.endpoint.connect_timeout and self._deadline and not self._deadline.expired():
            self._deadline.reschedule(asyncio.get_running_loop().time() + self.endpoint.timeout)
        return result.accepted


async def _peek_greeting(sock: socket.socket) -> str:
    """Return the server's first line without consuming it; asyncssh discards all but banners."""
    with suppress(OSError):
        async with asyncio.timeout(_GREETING_S):
            while True:
                with suppress(BlockingIOError):
                    text = sock.recv(100, socket.MSG_PEEK).decode("ascii", "replace")
                    line = text.partition("\n")[0].strip()
                    return line if line.isprintable() else ""
                await asyncio.sleep(0.02)
    return ""


def _denied_message(login: Login) -> str:
    endpoint, credentials = login.endpoint, login.credentials
    count = len(credentials.keys)
    tried = [f"{count} key{'' if count == 1 else 's'}"] if count else []
    tried += ["the agent"] if credentials.agent else []
    tried += ["the password"] if credentials.password or login.typed_password else []
    offered = ", ".join(tried) or "nothing: no private_key, password, agent or usable default key"
    offered += password_hint(credentials.password)
    return f"authentication as {endpoint.username} refused by {endpoint}; offered: {offered}"


def describe_error(exc: Exception) -> str:
    """Return a reason for an asyncssh or socket error that is never empty."""
    return str(exc) or ("timed out" if isinstance(exc, TimeoutError) else type(exc).__name__)
