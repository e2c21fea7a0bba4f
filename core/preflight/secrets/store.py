"""Create, change and re-encrypt secrets, and record them in ``preflight.yml``.

If the process is killed, every secret still decrypts with the configured identity: files are
replaced atomically, and only after all new content has been checked.
"""

from __future__ import annotations

import codecs
import contextlib
import os
import re
from collections.abc import Generator, Iterable, Mapping, Sequence
from pathlib import Path
from typing import TypeAlias

import pyrage
from msgspec.structs import replace

from preflight.errors import ConfigError, PreflightError, Problem
from preflight.parsing.text_file import decode, encode_as
from preflight.project.inventory.loader import find_project
from preflight.project.root import CONFIG_NAME
from preflight.project.settings import SecretsConfig
from preflight.secrets import former
from preflight.secrets.config_editor import set_value
from preflight.secrets.identities import is_key, public_keys
from preflight.secrets.prompts import Ask
from preflight.secrets.recipient_lists import format_list, list_path
from preflight.secrets.vault import MAX_BYTES, Vault, pop_identity_variable
from preflight.system.atomic import atomic_write
from preflight.system.listing import first_few
from preflight.system.locks import file_lock
from preflight.system.paths import resolve_path

_FOLDER = "secrets"
_MAX_NAMES = 5

_Recipient: TypeAlias = (
    pyrage.x25519.Recipient | pyrage.ssh.Recipient | pyrage.tag.Recipient | pyrage.tagpq.Recipient
)


class SecretStore:
    """The secrets of the project that contains ``start``. Raises :class:`ConfigError`.

    ``identity`` overrides the project's. By default it is taken out of the environment.
    """

    def __init__(self, start: Path, ask: Ask, identity: str | None = None) -> None:
        project = find_project(start)
        self.folder = project.folder
        self._ask = ask
        self._environment_identity = pop_identity_variable() if identity is None else identity
        self.vault = self._vault(project.secrets)

    def _vault(self, config: SecretsConfig) -> Vault:
        return Vault(config, self.folder, ask=self._ask, identity=self._environment_identity)

    def add(
        self,
        name: str,
        data: bytes,
        *,
        recipients: Sequence[str] = (),
        identity: str = "",
        allow_empty: bool = False,
    ) -> Path:
        """Encrypt a new or existing secret, and return its file.

        ``recipients`` are added to the project's, which default to the caller's own key.
        ``identity`` is that key; it becomes the project's default if there is none.
        """
        if not name.strip() or not name.isprintable():
            raise ConfigError(f"{name!r} is not a valid secret name: use one line of text")
        _check_size(name, data)
        with self._locked() as config:
            default_identity = config.identity or identity
            config = replace(config, identity=identity or config.identity)
            existing = config.recipients or []
            if not existing and (config.identity or self._environment_identity or not recipients):
                existing = self._own_recipients(config)
            new_recipients = [
                *existing,
                *(recipient for recipient in recipients if recipient not in existing),
            ]
            entry = (config.entries or {}).get(name)
            if entry is not None and not allow_empty:
                _check_not_empty(name, data)
            file = entry.file if entry is not None else self._unused_file(name)
            path = resolve_path(self.folder, file)
            self._replace_value(path, data, encrypt(data, new_recipients), new_recipients)
            changes: dict[tuple[str, ...], object] = {("recipients",): new_recipients}
            if default_identity:
                changes = {("identity",): default_identity, **changes}
            if entry is None:
                changes["entries", name] = {"file": file}
            self._update_config(changes)
        return path

    def lockout_warning(self, name: str, identity: str = "") -> str:
        """Return a warning if the caller cannot read the secret just added, or the other ones.

        Encrypting needs no passphrase, so a key that has one is not tried.
        """
        config = find_project(self.folder).secrets
        vault = self._vault(replace(config, identity=identity or config.identity)).without_prompts()
        try:
            keys = vault.keys()
        except ConfigError:  # it asked for the passphrase
            return ""
        except PreflightError as exc:
            return f"you cannot decrypt {name!r} on this computer: {exc}"
        stored = [each for each in vault.entries if os.path.isfile(vault.path(each))]
        closed = [each for each in stored if vault.try_read(vault.path(each)) is None]
        if not closed:
            return ""
        if name in closed:
            own = ", ".join(public_keys(keys, vault.keys_text))
            remedy = f"add {own} to secrets.recipients in {CONFIG_NAME}, and encrypt it again"
            return f"your key cannot decrypt {name!r}: {remedy}"
        others = first_few([repr(each) for each in closed], _MAX_NAMES)
        return (
            f"your key decrypts {name!r}, but not {others}: list everyone's key in "
            "secrets.recipients, then run preflight secret rekey NAME with a key that decrypts NAME"
        )

    def change(self, name: str, data: bytes, original: bytes, added: Sequence[str] = ()) -> str:
        """Replace a secret's value, and return the name under which it was saved.

        If the stored value is no longer ``original``, someone else changed it, and ``data`` is
        saved under a new name. The ``added`` recipients join the project's.
        Raises :class:`PreflightError`.
        """
        _check_size(name, data)
        _check_not_empty(name, data)
        with self._locked() as config:
            encrypted, recipients = self._encrypt_for_project(name, data, config, added)
            if added:
                self._update_config({("recipients",): recipients})
            entries = config.entries or {}
            if (
                entries.get(name) == self.vault.entries[name]
                and self.vault.try_read(self.vault.path(name)) == original
            ):
                self._replace_value(self.vault.path(name), data, encrypted, recipients)
                return name
            number = 2
            while f"{name}-{number}" in entries:
                number += 1
            new_name = f"{name}-{number}"
            file = self._unused_file(new_name)
            _write_secret(self.folder / file, encrypted, recipients)
            self._update_config({("entries", new_name): {"file": file}})
            return new_name

    def _replace_value(
        self, path: Path, value: bytes, encrypted: bytes, recipients: Sequence[str]
    ) -> None:
        """Write a secret's file. If it held another value, keep that for masking."""
        if path.is_file() and self.vault.without_prompts().try_read(path) != value:
            former.keep_copy(path, self.folder / former.SHARED)
        _write_secret(path, encrypted, recipients)

    def check_writable(self, name: str, added: Sequence[str] = ()) -> None:
        """Raise now if :meth:`change` would fail, so that no edit is lost."""
        self._encrypt_for_project(name, b"", find_project(self.folder).secrets, added)

    def _encrypt_for_project(
        self, name: str, data: bytes, config: SecretsConfig, added: Sequence[str]
    ) -> tuple[bytes, list[str]]:
        existing = config.recipients or self._own_recipients(config)
        recipients = list(dict.fromkeys([*existing, *added]))
        return _encrypt_readable({name: data}, recipients, self.vault)[name], recipients

    def rekey(
        self, names: Sequence[str], *, recipients: Sequence[str] = (), identity: str = ""
    ) -> list[str]:
        """Re-encrypt the named secrets, or all, and return their names.

        ``recipients`` and ``identity`` replace the project's. Nothing is written unless every
        secret can be decrypted before and after. Raises :class:`PreflightError`.
        """
        if names and (recipients or identity):
            raise ConfigError("--recipient and --identity apply to all secrets: omit the names")
        with self._locked() as config:
            self.vault = self._vault(config)  # a secret may have been added before we got the lock
            selected = list(names) or sorted(self.vault.entries)
            for name in selected:
                if name not in self.vault.entries:
                    raise ConfigError(self.vault.not_found_message(name))
            plaintexts = {name: self.vault.read(name) for name in selected}
            old_keys = self.vault.keys()
            new_config = replace(config, identity=identity or config.identity)
            new_vault = Vault(new_config, self.folder, ask=self._ask) if identity else self.vault
            new_recipients = (
                list(recipients) or config.recipients or self._own_recipients(new_config)
            )
            new_vault.keys()  # reject an unusable identity even if there are no secrets
            encrypted = _encrypt_readable(plaintexts, new_recipients, new_vault)
            if identity:  # the old key must work until preflight.yml names the new one
                both = [*new_recipients, *public_keys(old_keys, self.vault.keys_text)]
                for name, data in _encrypt_readable(plaintexts, both, self.vault).items():
                    _write_secret(self.vault.path(name), data, both)
                self._update_config({("identity",): identity, ("recipients",): new_recipients})
            for name, data in encrypted.items():
                _write_secret(self.vault.path(name), data, new_recipients)
            if not identity:
                self._update_config({("recipients",): new_recipients})
            self._rekey_local_copies(new_vault)
        return selected

    def _rekey_local_copies(self, new_vault: Vault) -> None:
        """Close this controller's copies to all other keys, including those of former members."""
        own = public_keys(new_vault.keys(), new_vault.keys_text)
        for path in former.copies_in(self.folder / former.LOCAL):
            if (value := self.vault.try_read(path)) is not None:
                replace_file(path, encrypt(value, own))

    def _own_recipients(self, config: SecretsConfig) -> list[str]:
        if not config.identity and not self._environment_identity:
            hint = (
                "pass your private key with --identity FILE, or a public key with --recipient; "
                "to create a key, run: preflight secret identity generate"
            )
            raise ConfigError(f"no recipients are configured: {hint}")
        vault = self._vault(config)
        return public_keys(vault.keys(), vault.keys_text)

    def _unused_file(self, name: str) -> str:
        """Return a file name for a new secret that overwrites no existing file."""
        stem = re.sub(r"[^A-Za-z0-9._-]", "-", name)
        number, file = 1, f"{_FOLDER}/{stem}.age"
        while (self.folder / file).exists():
            number += 1
            file = f"{_FOLDER}/{stem}-{number}.age"
        return file

    def _update_config(self, changes: Mapping[tuple[str, ...], object]) -> None:
        """Set values under ``secrets`` in ``preflight.yml``, preserving the rest."""
        path = self.folder / CONFIG_NAME
        raw = path.read_bytes() if path.exists() else b""
        text = decode(raw)
        changed = text
        for keys, value in changes.items():
            changed = set_value(str(path), changed, ("secrets", *keys), value)
        if changed != text:
            replace_file(path, encode_as(raw, changed), mode=0o644)

    @contextlib.contextmanager
    def _locked(self) -> Generator[SecretsConfig]:
        """Lock the project against other writers, and yield its current configuration."""
        with file_lock(self.folder):
            yield find_project(self.folder).secrets


def _check_size(name: str, data: bytes) -> None:
    if len(data) > MAX_BYTES:
        raise ConfigError(f"the secret {name!r} exceeds the limit of {MAX_BYTES} bytes")


def _check_not_empty(name: str, data: bytes) -> None:
    """Reject a blank value, which usually comes from a failed command in a pipeline."""
    if not data.removeprefix(codecs.BOM_UTF8).strip():
        raise ConfigError(
            f"the new value is empty, so the secret {name!r} is unchanged; to store an empty "
            "value, run secret encrypt with --allow-empty"
        )


def _encrypt_readable(
    plaintexts: Mapping[str, bytes], recipients: Sequence[str], vault: Vault
) -> dict[str, bytes]:
    """Encrypt the values, and raise if the caller's keys could not decrypt them."""
    encrypted = {name: encrypt(data, recipients) for name, data in plaintexts.items()}
    for name, data in encrypted.items():
        if vault.try_decrypt(data) is None:
            own = ", ".join(public_keys(vault.keys(), vault.keys_text))
            raise ConfigError(f"you would lose access to {name!r}: add {own} to the recipients")
    return encrypted


def _write_secret(path: Path, encrypted: bytes, recipients: Sequence[str]) -> None:
    # The list goes last: after an interrupted rekey, an old secret must still have its own list.
    replace_file(path, encrypted)
    replace_file(list_path(path), format_list(encrypted, recipients), mode=0o644)


def replace_file(path: Path, data: bytes, *, mode: int = 0o600) -> None:
    """Replace a file atomically, keeping its permissions. Raises ``OSError``."""
    destination = Path(os.path.realpath(path))
    destination.parent.mkdir(parents=True, exist_ok=True)
    with contextlib.suppress(FileNotFoundError):
        mode = destination.stat().st_mode & 0o777
    atomic_write(path, data, mode=mode, durable=True)


def encrypt(data: bytes, recipients: Iterable[str]) -> bytes:
    """Encrypt for all recipients. Raises :class:`ConfigError` listing the invalid ones."""
    return pyrage.encrypt(data, parse_recipients(recipients))


def parse_recipients(recipients: Iterable[str]) -> list[_Recipient]:
    """Return the public keys. Raises :class:`ConfigError` listing the invalid ones."""
    parsed: list[_Recipient] = []
    problems: list[Problem] = []
    for text in recipients:
        recipient = _parse_recipient(text.strip())
        if recipient is None:
            hint = "expected a public key: age1…, ssh-ed25519 … or ssh-rsa …"
            if is_key(text):  # never quote it, or the following lines of the same key
                raise ConfigError(f"a recipient is a private key: {hint}")
            problems.append(Problem(f"invalid recipient {text!r}: {hint}"))
        else:
            parsed.append(recipient)
    if problems:
        raise ConfigError(problems)
    return parsed


def _parse_recipient(text: str) -> _Recipient | None:
    for kind in (pyrage.x25519, pyrage.ssh, pyrage.tag, pyrage.tagpq):
        try:
            return kind.Recipient.from_str(text)
        except pyrage.RecipientError:
            continue
    return None
