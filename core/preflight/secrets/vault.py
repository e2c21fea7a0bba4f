"""The secrets of one run. Each is decrypted once, kept only in memory, and masked.

A run decrypts the secrets of its playbook before it contacts a target. A secret's value is never
rendered as a template. A task receives only the secrets that it names, and a plugin only those in
its params and config. Workers of ``--cluster`` get no key, and ask for each secret that they need.
The record of a run lists the names of the secrets that it used.
"""

from __future__ import annotations

import os
import shlex
from base64 import b64encode
from collections.abc import Callable, Mapping, Sequence
from pathlib import Path

from preflight import debug_log
from preflight.advice import Advice
from preflight.errors import ConfigError, PreflightError
from preflight.parsing.suggest import did_you_mean
from preflight.parsing.text_file import decode, read_limited
from preflight.project.settings import SecretFile, SecretsConfig
from preflight.secrets import former
from preflight.secrets.identities import (
    DEFAULT_IDENTITY,
    Key,
    is_key,
    normalize_age,
    parse_keys,
    read_keys,
    secret_error,
)
from preflight.secrets.lazy_pyrage import pyrage
from preflight.secrets.prompts import VARIABLE_PREFIX, Ask, no_prompt, question_for
from preflight.system.paths import expand_user, resolve_path
from preflight.templating.scope import SECRET_NAME

_FIRST_KEY_ADVICE = "if you have no key yet, run: preflight secret identity generate"

IDENTITY_VARIABLE = "PREFLIGHT_AGE_IDENTITY"
"""The environment variable with a key or a key's path. It overrides ``preflight.yml``."""

MAX_BYTES = 1024 * 1024
"""The size limit of a secret."""

_MAX_ENCRYPTED_BYTES = 2 * MAX_BYTES  # allows for ASCII armour


def pop_identity_variable() -> str:
    """Remove and return the identity variable, so that child processes do not inherit it."""
    return os.environ.pop(IDENTITY_VARIABLE, "")


def read_variable_file(variable: str, file: str) -> str:
    """Return the value of ``--secret-var NAME=@FILE``. Raises :class:`PreflightError`."""
    try:
        text = decode(read_limited(expand_user(file)))
    except (OSError, UnicodeDecodeError) as exc:
        reason = exc.strerror if isinstance(exc, OSError) else "not a text file"
        advice = Advice.TYPE_SECRET.format(name=variable)
        remedy = f"to enter a value that starts with @, {advice}"
        raise secret_error(f"--secret-var {variable}=@{file}: {reason}; {remedy}") from exc
    # Strip the newline that an editor adds to a single line. Keep longer files intact.
    return text.rstrip("\r\n") if text.count("\n") == 1 else text


class Vault:
    """Decrypts secrets by name.

    ``variables`` maps secret variables to ``@FILE``, or to an empty string to prompt for them.
    ``identity`` is a key or its path, and overrides the project's. ``in_clear`` is for bundles
    whose secrets are not encrypted.
    """

    def __init__(
        self,
        config: SecretsConfig,
        folder: Path,
        *,
        ask: Ask = no_prompt,
        variables: Mapping[str, str] | None = None,
        identity: str = "",
        in_clear: bool = False,
    ) -> None:
        self._in_clear = in_clear
        self.entries: Mapping[str, SecretFile] = config.entries or {}
        self.folder = folder
        self._identity = identity
        self._config = config
        self._ask = ask
        self._variables = {
            VARIABLE_PREFIX + name: source for name, source in (variables or {}).items()
        }
        self._values: dict[str, str] = {}
        self._decrypted: dict[str, bytes] = {}
        self._keys: list[Key] | PreflightError | None = None
        self.keys_text = ""
        """The text of the private keys, set by :meth:`keys`."""
        self._plaintexts: list[str] = []
        self._mask: Callable[[str], None] | None = None
        self._read_elsewhere: Callable[[str], bytes] | None = None

    def without_prompts(self) -> Vault:
        """Return a vault that raises :class:`ConfigError` instead of prompting."""
        identity = self.keys_text or self._identity  # the key may be unlocked already
        return Vault(self._config, self.folder, identity=identity, in_clear=self._in_clear)

    def names_only(self) -> Vault:
        """Return a vault without keys and values, for use with :meth:`read_with`."""
        variables = dict.fromkeys((n.removeprefix(VARIABLE_PREFIX) for n in self._variables), "")
        return Vault(SecretsConfig(entries=self._config.entries), self.folder, variables=variables)

    def stop_prompting(self) -> None:
        """Raise instead of prompting from now on, as a run on a cluster must."""
        self._ask = _no_prompt_in_cluster

    @property
    def has_secrets(self) -> bool:
        """Whether the project or the command line defines any secret, or the project once did."""
        return bool(self.entries or self._variables or self.former_files())

    def former_files(self) -> list[Path]:
        """Return the encrypted files with former values of the project's secrets."""
        folders = (self.folder / former.SHARED, self.folder / former.LOCAL)
        return [path for folder in folders for path in former.copies_in(folder)]

    def __getstate__(self) -> dict[str, object]:
        """Pickle the decrypted secrets and the unlocked key, for a worker on this computer."""
        identity = self.keys_text or self._identity
        return {
            **self.__dict__,
            "_ask": _no_prompt_in_cluster,
            "_mask": None,
            "_keys": None,
            "_identity": identity,
        }

    def read_with(self, read: Callable[[str], bytes]) -> None:
        """Get all further secrets from ``read``, instead of decrypting them or prompting."""
        self._read_elsewhere = read

    def mask_with(self, hide: Callable[[str], None]) -> None:
        """Call ``hide`` with every secret decrypted so far, and with each later one."""
        self._mask = hide
        for text in self._plaintexts:
            hide(text)

    @property
    def names(self) -> frozenset[str]:
        """The names of all secrets and secret variables."""
        return frozenset((*self.entries, *self._variables))

    @property
    def variable_names(self) -> frozenset[str]:
        """The names of the secret variables."""
        return frozenset(self._variables)

    @property
    def recipients(self) -> Sequence[str]:
        """The public keys configured in the project."""
        return self._config.recipients or []

    @property
    def names_a_key(self) -> bool:
        """Whether the project or the environment names any key, public or private."""
        return bool(self.recipients or self._identity or self._config.identity)

    def path(self, name: str) -> Path:
        """Return the path of a secret's encrypted file."""
        return resolve_path(self.folder, self.entries[name].file)

    def find(self, name: str) -> str | None:
        """Like :meth:`value`, but raise for a binary secret."""
        value = self.value(name)
        if isinstance(value, bytes):
            message = "is binary: only plugins and the file module's 'content' accept it"
            raise secret_error(f"the secret {name!r} {message}")
        return value

    def value(self, name: str) -> str | bytes | None:
        """Return a secret as text or bytes, or ``None`` if ``name`` is not a valid secret name.

        Raises :class:`PreflightError` with ``Reason.SECRET_ERROR``.
        """
        if name in self._variables:
            return self._variable_value(name)
        if name not in self.entries:
            if not SECRET_NAME.fullmatch(name):
                return None
            raise secret_error(self.not_found_message(name))
        data = self.read(name)
        try:
            return data.decode()
        except UnicodeDecodeError:
            return data

    def not_found_message(self, name: str) -> str:
        """Return the error message for an unknown secret."""
        if name.startswith(VARIABLE_PREFIX):  # bundles do not store secret variables
            variable = name.removeprefix(VARIABLE_PREFIX)
            advice = Advice.PASS_SECRET.format(name=variable)
            return f"the secret variable {variable!r} has no value: {advice}"
        hint = did_you_mean(name, self.entries)
        remedy = hint or f"; create it with: preflight secret encrypt {name}"
        return f"secret {name!r} not found in preflight.yml{remedy}"

    def read(self, name: str) -> bytes:
        """Return a secret's bytes. Raises :class:`PreflightError`."""
        if name not in self._decrypted:
            if self._read_elsewhere is not None:
                plaintext = self._read_elsewhere(name)
            else:
                plaintext = self.decrypt(name, self._read_file(name))
            self._decrypted[name] = plaintext
            text = plaintext.decode("utf-8", "replace")
            self._hide(text)
            if text.encode() != plaintext:  # plugins receive binary secrets in base64
                self._hide(b64encode(plaintext).decode())
        return self._decrypted[name]

    def try_read(self, path: Path) -> bytes | None:
        """Decrypt any file, without masking it. Return ``None`` if that fails."""
        try:
            return self.try_decrypt(read_limited(path, _MAX_ENCRYPTED_BYTES))
        except (OSError, ConfigError, PreflightError):
            return None

    def try_decrypt(self, data: bytes) -> bytes | None:
        """Decrypt data without masking it, or return ``None``. Raises if there is no key."""
        keys = self.keys()
        try:
            return pyrage.decrypt(normalize_age(data), keys)
        except (OSError, pyrage.DecryptError):
            return None

    def decrypt(self, name: str, data: bytes) -> bytes:
        """Decrypt the content of an entry's file."""
        if self._in_clear:
            return data
        keys = self.keys()
        try:
            return pyrage.decrypt(normalize_age(data), keys)
        except pyrage.DecryptError as exc:
            error = str(exc)
        path = self.path(name)
        if "matching keys" in error:
            remedy = (
                "ask someone with access to add you as a recipient and run preflight secret rekey; "
                "preflight secret identity recipient prints the public key that they need"
            )
            raise secret_error(f"the secret {name!r}: your key cannot decrypt {path}; {remedy}")
        raise secret_error(f"the secret {name!r}: {path} is damaged, or is not an age file")

    @property
    def has_identity(self) -> bool:
        """Whether a key was passed, or the project's is on this machine. It may be invalid."""
        own = self._config.identity
        if self._identity or not own:
            return bool(self._identity)
        return is_key(own) or os.path.lexists(resolve_path(self.folder, own))

    def reread_key(self) -> str:
        """Return the text of the key file, or nothing if it is missing, damaged or locked."""
        if self._identity:
            path = expand_user(self._identity)
        else:
            path = resolve_path(self.folder, self._config.identity or DEFAULT_IDENTITY)
        if not os.path.isfile(path):  # a pipe can be read only once
            return ""
        try:
            return read_keys(path, no_prompt)[1]
        except (ConfigError, PreflightError):
            return ""

    def keys(self) -> list[Key]:
        """Return the user's private keys, prompting for a passphrase only the first time."""
        if self._keys is None:
            try:
                self._keys = self._find_keys()
            except PreflightError as exc:
                self._keys = exc
        if isinstance(self._keys, PreflightError):
            raise self._keys
        return self._keys

    def _variable_value(self, name: str) -> str:
        """Return the value of a secret variable, reading or prompting only once."""
        if name not in self._values:
            if self._read_elsewhere is not None:
                return self.read(name).decode()
            source = self._variables[name]
            variable = name.removeprefix(VARIABLE_PREFIX)
            value = (
                read_variable_file(variable, source[1:])
                if source
                else self._ask(question_for(variable))
            )
            self._values[name] = value
            self._hide(self._values[name])
        return self._values[name]

    def _read_file(self, name: str) -> bytes:
        path = self.path(name)
        try:
            return read_limited(path, _MAX_ENCRYPTED_BYTES)
        except OSError as exc:
            message = f"the secret {name!r}: cannot read {path}: {exc.strerror or exc}"
            raise secret_error(message) from exc

    def _hide(self, text: str) -> None:
        self._plaintexts.append(text)
        debug_log.hide(text)
        if self._mask is not None:
            self._mask(text)

    def _find_keys(self) -> list[Key]:
        identity = self._identity
        if is_key(identity):
            keys, text = parse_keys(
                identity.encode(), f"the identity in {IDENTITY_VARIABLE}", self._ask
            )
        elif identity:
            keys, text = read_keys(expand_user(identity), self._ask)
        elif self._config.identity:
            path = resolve_path(self.folder, self._config.identity)
            if not os.path.lexists(path) and not is_key(self._config.identity):
                is_default = path == expand_user(DEFAULT_IDENTITY)
                out = [] if is_default else ["--out", shlex.quote(str(path))]
                first_key = " ".join([_FIRST_KEY_ADVICE, *out])
                raise secret_error(
                    f"cannot read the identity {path}: there is no such file; if your key is "
                    f"elsewhere, set {IDENTITY_VARIABLE} to its path; {first_key}"
                )
            keys, text = read_keys(path, self._ask)
        elif os.path.isfile(default := expand_user(DEFAULT_IDENTITY)):
            keys, text = read_keys(default, self._ask)
        else:
            remedy = f"set secrets.identity in preflight.yml, or {IDENTITY_VARIABLE}"
            remedy += f"; for a bundle, pass --secret-identity; {_FIRST_KEY_ADVICE}"
            raise secret_error(f"no key to decrypt secrets: {remedy}")
        self.keys_text = text
        key_lines = [line.strip() for line in text.splitlines() if line.strip() and line[0] != "#"]
        self._hide("\n".join(key_lines))
        return keys


def _no_prompt_in_cluster(question: str) -> str:
    message = "is required during the run, but a cluster cannot prompt: omit --cluster"
    raise secret_error(f"{question.rstrip(': ')} {message}")
