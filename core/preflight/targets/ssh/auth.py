"""Load the keys for a login from files, the inventory and the agent, and put them in order.

Files are read before anything is contacted, so an error can name the bad one.

:func:`load_credentials` chooses the keys: only the host's ``private_key`` if it has one, else the
``IdentityFile`` keys, else the default keys. Only an unusable ``private_key`` is an error. Other
unusable files are skipped, and :func:`unusable_keys` explains them if the login fails.
``handshake.py`` offers the keys in the order of :func:`ordered_keys`.
"""

from __future__ import annotations

import asyncio
import hashlib
import os
from collections.abc import AsyncGenerator, Iterable, Sequence
from contextlib import AsyncExitStack, asynccontextmanager, suppress
from functools import cache
from pathlib import Path

import msgspec

from preflight.errors import TargetUnreachable
from preflight.system.asyncssh_adapter import asyncssh
from preflight.system.atomic import atomic_write
from preflight.system.paths import expand_user, user_folder
from preflight.targets.ssh.route import AuthConfig, Endpoint

# The default of IdentityFile in ssh_config(5), in its order.
DEFAULT_KEYS = ("id_rsa", "id_ecdsa", "id_ecdsa_sk", "id_ed25519", "id_ed25519_sk")

_AGENT_S = 5.0  # an agent forwarded over a dead connection never answers
_AGENT_WAITS = 20
_FORMAT_ADVICE = (
    "; use a private key in OpenSSH's format, not its .pub file (PuTTYgen can convert a .ppk file)"
)

Identity = asyncssh.SSHKey | bytes
"""A private key, or the public data of a key that only an agent can use."""


class Credentials(msgspec.Struct, frozen=True, kw_only=True):
    """The loaded keys, certificates and password of a login.

    ``agent`` is a socket path. ``encrypted_key`` is the path of a configured key that only the
    agent can use. ``optional_files`` are the default keys, or those of ``IdentityFile``.
    """

    identities: list[Identity] = []
    certificates: list[asyncssh.SSHCertificate] = []
    encrypted_key: str = ""
    optional_files: tuple[str, ...] = ()
    agent: str = ""
    all_agent_keys: bool = True
    password: str = ""

    @property
    def keys(self) -> list[asyncssh.SSHKey]:
        """The keys that need no agent."""
        return [key for key in self.identities if isinstance(key, asyncssh.SSHKey)]


def load_credentials(config: AuthConfig) -> Credentials:
    """Load the keys. Raises :class:`TargetUnreachable` if ``private_key`` is unusable."""
    config.check()
    agent_path = os.environ.get("SSH_AUTH_SOCK", "") if config.agent is None else config.agent
    if agent_path and not Path(agent_path).exists():
        agent_path = ""
    identities: list[Identity] = []
    all_agent_keys = not config.identities_only
    files: tuple[str, ...] = ()
    if config.private_key:
        files = (str(config.key_file),) if config.key_file is not None else ()
        key = _configured_key(config, has_agent=bool(agent_path))
        if key is None:
            # The file is encrypted, so the agent has to sign. Without the public key, we cannot
            # tell which of the agent's keys that is, and offer them all.
            identities += [public for path in files for public in _public_data(path)]
            all_agent_keys = not identities
        elif agent_path and _is_on_token(key):  # only the agent can reach a FIDO token
            identities.append(key)
            all_agent_keys = False
        else:
            identities.append(key)
            agent_path = ""  # offer only this key, since servers limit attempts
    elif config.identity_files is not None:
        files = config.identity_files
        identities = _identities(files, config.passphrase)
    elif config.identities_only or not config.password:
        files = tuple(f"~/.ssh/{name}" for name in DEFAULT_KEYS)
        identities = _identities(files, config.passphrase)
    return Credentials(
        identities=identities,
        certificates=_certificates(
            [*config.certificate_files, *(f"{path}-cert.pub" for path in files)]
        ),
        encrypted_key=config.private_key if config.private_key and agent_path else "",
        optional_files=() if config.private_key else files,
        agent=agent_path if all_agent_keys or identities else "",
        all_agent_keys=all_agent_keys,
        password=config.password,
    )


def _certificates(paths: Iterable[str]) -> list[asyncssh.SSHCertificate]:
    loaded: list[asyncssh.SSHCertificate] = []
    for path in paths:
        with suppress(OSError, asyncssh.KeyImportError):
            loaded.append(asyncssh.read_certificate(os.path.expanduser(path)))
    return loaded


def _identities(paths: Iterable[str], passphrase: str) -> list[Identity]:
    """Load optional keys, skipping those that are unusable."""
    loaded: list[Identity] = []
    for path in paths:
        try:
            loaded.append(_parse_key(expand_user(path).read_bytes(), passphrase))
        except (OSError, asyncssh.KeyImportError, asyncssh.KeyEncryptionError):
            loaded += _public_data(path)
    return loaded


def unusable_keys(credentials: Credentials, passphrase: str, offered: Sequence[bytes]) -> list[str]:
    """Give the cause and remedy for each skipped key file, unless the agent has ``offered`` it."""
    problems: list[str] = []
    for path in credentials.optional_files:
        if any(public in offered for public in _public_data(path)):
            continue
        try:
            _parse_key(expand_user(path).read_bytes(), passphrase)
        except (FileNotFoundError, NotADirectoryError):
            continue
        except OSError as exc:
            problems.append(f"{path} can't be read: {exc.strerror or exc}")
        except (asyncssh.KeyImportError, asyncssh.KeyEncryptionError) as exc:
            if "passphrase" in str(exc).lower():
                remedy = "load it with ssh-add, or set private_key and private_key_passphrase"
                problems.append(f"{path} is encrypted: {remedy}")
            else:
                problems.append(f"{path} can't be read: {exc}{_FORMAT_ADVICE}")
    return problems


def _public_data(path: str) -> list[bytes]:
    """Return the public data of a private key that is encrypted or held by an agent."""
    name = os.path.expanduser(path)
    for candidate in (name, f"{name}.pub"):
        with suppress(OSError, asyncssh.KeyImportError):
            return [asyncssh.read_public_key(candidate).public_data]
    return []


def _configured_key(config: AuthConfig, *, has_agent: bool) -> asyncssh.SSHKey | None:
    """Load ``private_key``, or return ``None`` for an encrypted file that the agent may hold."""
    path = config.key_file
    label = f"private key {path}" if path else "the private_key in the inventory"
    try:
        return _parse_key(
            path.read_bytes() if path else config.private_key.strip() + "\n", config.passphrase
        )
    except asyncssh.KeyEncryptionError as exc:
        raise TargetUnreachable(f"{label}: the passphrase is wrong") from exc
    except asyncssh.KeyImportError as exc:
        if config.passphrase or "passphrase" not in str(exc).lower():
            raise TargetUnreachable(f"{label} can't be read: {exc}{_FORMAT_ADVICE}") from exc
        if path and has_agent:
            return None
        hint = "set private_key_passphrase" + (", or use an agent" if path else "")
        raise TargetUnreachable(f"{label} is encrypted: {hint}") from exc
    except OSError as exc:
        raise TargetUnreachable(f"{label}: {exc.strerror or exc}") from exc


def _is_on_token(key: asyncssh.SSHKey) -> bool:
    """Return whether the file only refers to a FIDO token, which an agent is able to reach."""
    return key.algorithm.startswith(b"sk-")


@cache  # decryption takes up to a second, and many targets share a key
def _parse_key(data: bytes | str, passphrase: str) -> asyncssh.SSHKey:
    return asyncssh.import_private_key(data, passphrase or None)


@asynccontextmanager
async def ordered_keys(
    credentials: Credentials, *, agent_first: bool
) -> AsyncGenerator[list[asyncssh.SSHKey | asyncssh.SSHKeyPair]]:
    """Yield each key once, in the order to offer them, while the agent is connected.

    Configured keys come first. With ``agent_first``, those that the agent lacks come last, as in
    OpenSSH. Raises :class:`TargetUnreachable` if the only key is encrypted and not in the agent.
    """
    agent_keys: dict[bytes, asyncssh.SSHKeyPair] = {}
    problem = f"the agent does not have it: ssh-add {credentials.encrypted_key}"
    async with AsyncExitStack() as stack:
        if credentials.agent:
            agent = await stack.enter_async_context(asyncssh.SSHAgentClient(credentials.agent))
            try:
                agent_keys = {key.public_data: key for key in await _list_keys(agent)}
            except (OSError, ValueError):
                problem = f"the agent at {credentials.agent} does not answer: restart it"
        first: list[asyncssh.SSHKey | asyncssh.SSHKeyPair] = []
        last: list[asyncssh.SSHKey] = []
        for key in credentials.identities:
            public = key if isinstance(key, bytes) else key.public_data
            in_agent = agent_keys.pop(public, None)
            if isinstance(key, bytes):  # we have only its public half, so the agent has to sign
                if in_agent is not None:
                    first.append(in_agent)
            elif in_agent and _is_on_token(key):
                first.append(in_agent)
            elif agent_first and in_agent is None:
                last.append(key)
            else:
                first.append(key)
        other_agent_keys = agent_keys.values() if credentials.all_agent_keys else ()
        keys = [*first, *other_agent_keys, *last]
        if (path := credentials.encrypted_key) and not keys and not credentials.password:
            raise TargetUnreachable(
                f"private key {path} is encrypted, and {problem}, or set private_key_passphrase"
            )
        yield keys


async def _list_keys(agent: asyncssh.SSHAgentClient) -> Sequence[asyncssh.SSHKeyPair]:
    """Return the agent's keys. Raises ``OSError`` or ``ValueError`` if it does not work.

    The time limit is split into short waits. If this process is blocked meanwhile, by a prompt or
    by decrypting another target's key, that uses up only one of them.
    """
    request = asyncio.create_task(agent.get_keys())
    try:
        for _ in range(_AGENT_WAITS):
            await asyncio.wait([request], timeout=_AGENT_S / _AGENT_WAITS)
            if request.done():
                return request.result()
        raise TimeoutError
    finally:
        request.cancel()
        await asyncio.gather(request, return_exceptions=True)


def key_digest(public: bytes) -> str:
    """Return the identifier under which a public key is cached."""
    return hashlib.sha256(public).hexdigest()


class LastKeyCache:
    """The key that a server accepted last time, valid while the same keys are configured.

    Offering it first saves round trips and the server's limited authentication attempts.
    """

    def __init__(self, endpoint: Endpoint, keys: Sequence[bytes]) -> None:
        self.key = ""
        """The key's digest, or an empty string if none is cached."""
        self._path = _cache_path(endpoint) if len(keys) > 1 else None
        self._keys = key_digest("".join(map(key_digest, keys)).encode())
        if self._path is not None:
            with suppress(OSError, ValueError):
                cached_keys, _, key = self._path.read_text(encoding="ascii").partition(" ")
                self.key = key if cached_keys == self._keys else ""

    def save(self, key: str) -> None:
        """Cache a key's digest, ignoring write errors."""
        if self._path is not None and key and key != self.key:
            with suppress(OSError):
                self._path.parent.mkdir(parents=True, exist_ok=True)
                atomic_write(self._path, f"{self._keys} {key}".encode())


def _cache_path(endpoint: Endpoint) -> Path:
    account = f"{endpoint.username}@{endpoint.known_name}:{endpoint.known_port}"
    name = hashlib.sha256(account.encode("utf-8", "surrogateescape")).hexdigest()[:32]
    return user_folder("XDG_CACHE_HOME", ".cache") / "keys" / name
