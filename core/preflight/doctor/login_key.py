"""Replace a new machine's password login with the operator's SSH key.

The password may be dropped only after :func:`install_key` has returned. By then a second login has
succeeded with the very settings that later runs use, and so without the password.
"""

from __future__ import annotations

import os
from base64 import b64encode
from contextlib import AsyncExitStack
from pathlib import Path
from typing import NamedTuple

from msgspec.structs import replace

from preflight.doctor.modules import standalone_context
from preflight.errors import PreflightError, TargetError
from preflight.events import Diagnostic, Event
from preflight.events.bus import Bus
from preflight.interfaces.target import Become, Target
from preflight.module_support.by_runtime import WINDOWS
from preflight.modules import BUILTINS
from preflight.project.inventory.hosts import Host
from preflight.system.asyncssh_adapter import asyncssh
from preflight.system.paths import expand_user
from preflight.targets.ssh.auth import load_credentials, ordered_keys, unusable_keys
from preflight.targets.ssh.route import find_route
from preflight.targets.ssh.target import SshTarget

NEW_KEY_FILE = "~/.ssh/id_ed25519"


class KeyInstallError(TargetError):
    """The password is still needed, for the reason in the message."""


class OwnKey(NamedTuple):
    """A public key. ``line`` is for ``authorized_keys``."""

    line: str
    fingerprint: str
    needs_agent: bool = False

    @classmethod
    def of(cls, key: asyncssh.SSHKey | asyncssh.SSHKeyPair) -> OwnKey:
        public = asyncssh.import_public_key(key.algorithm + b" " + b64encode(key.public_data))
        comment = " ".join((key.get_comment_bytes() or b"").decode(errors="replace").split())
        line = f"{public.export_public_key().decode().strip()} {comment}".strip()
        return cls(line, public.get_fingerprint(), not isinstance(key, asyncssh.SSHKey))


async def find_key(host: Host) -> OwnKey | None:
    """Return the first key that a login to ``host`` without its password would offer.

    Returns ``None`` if the operator has no key, so that :func:`create_key` is the remedy. Raises
    :class:`PreflightError` if there is a key that cannot be used.
    """
    auth = (await find_route(replace(host, password="")))[-1].auth
    credentials = load_credentials(auth)
    async with ordered_keys(credentials, agent_first=False) as keys:
        plain_keys = [key for key in keys if b"-cert-" not in key.algorithm]
        # A key on a token comes last, since it needs a touch for each machine.
        plain_keys.sort(key=lambda key: key.algorithm.startswith(b"sk-"))
        if plain_keys:
            return OwnKey.of(plain_keys[0])
    if problems := unusable_keys(credentials, auth.passphrase, ()):
        raise KeyInstallError(problems[0])
    if auth.identity_files is not None:  # a login would not look for the new key
        raise KeyInstallError("the IdentityFile in your ssh_config does not exist: run ssh-keygen")
    return None


def create_key() -> OwnKey:
    """Write a key pair without a passphrase. Raises ``OSError``, also if either file exists."""
    private = expand_user(NEW_KEY_FILE)
    public = private.with_suffix(".pub")
    key = asyncssh.generate_private_key("ssh-ed25519", "preflight")
    private.parent.mkdir(mode=0o700, exist_ok=True)
    _write_new(public, key.export_public_key(), 0o644)  # one that exists may be an agent's
    try:
        _write_new(private, key.export_private_key(), 0o600)
    except OSError:
        public.unlink()
        raise
    return OwnKey.of(key)


def _write_new(path: Path, data: bytes, mode: int) -> None:
    with open(path, "xb", opener=lambda name, flags: os.open(name, flags, mode)) as file:
        file.write(data)


async def install_key(host: Host, key: OwnKey) -> bool:
    """Authorize ``key``, and log in with it. Return whether sudo needs the host's password.

    Raises :class:`PreflightError` if the machine cannot be used without its password.
    """
    warnings = await _authorize(host, key)
    async with AsyncExitStack() as stack:
        try:
            target = await stack.enter_async_context(SshTarget(replace(host, password="")))
        except PreflightError as exc:
            hint = "check PubkeyAuthentication and AuthorizedKeysFile in the machine's sshd_config"
            cause = "; ".join(warnings) or f"{exc.message}; {hint}"
            problem = "the key is in the account's key file, but a login with it has failed"
            raise KeyInstallError(f"{problem}: {cause}") from exc
        return await _sudo_needs(target, host.password)


async def _authorize(host: Host, key: OwnKey) -> list[str]:
    """Run the module ``authorized_key`` for the login's own account, and return its warnings."""
    warnings: list[str] = []

    def collect(event: Event) -> None:
        if isinstance(event, Diagnostic) and event.summary not in warnings:
            warnings.append(event.summary)

    bus, module = Bus(), BUILTINS["authorized_key"].module
    bus.add_sink(collect)
    args = {"user": (await find_route(host))[-1].username, "key": key.line}
    async with SshTarget(host) as target, standalone_context(target, "authorized_key", bus) as ctx:
        if (await module.check(args, ctx)).needs_change:
            await module.apply(args, ctx)
    return warnings


async def _sudo_needs(target: Target, password: str) -> bool:
    """Return whether sudo works with ``password``, and not with what the inventory has already."""
    if target.info.runtime_kind == WINDOWS or not target.account.sudo:
        return False
    return not await _sudo_works(target, "") and await _sudo_works(target, password)


async def _sudo_works(target: Target, password: str) -> bool:
    try:
        await target.exec("true", become=Become(password=password))
    except TargetError:  # sudo has refused; a lost connection is another error
        return False
    return True
