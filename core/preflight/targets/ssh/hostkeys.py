"""Look up servers in ``known_hosts`` files, and apply the host key policy.

asyncssh matches the names, patterns and hashes. This module adds what it lacks: saving new keys,
telling a changed key from an unknown one, and the file and line for error messages.

A file may contain hashed names, patterns, ``@cert-authority`` and ``@revoked``. A line without a
port applies to all ports, and a line with an unknown key type is ignored.
"""

from __future__ import annotations

import base64
import hmac
import os
import re
import shlex
import sys
from collections.abc import Iterator
from functools import cache
from pathlib import Path
from typing import TYPE_CHECKING

import msgspec

from preflight.system.locks import file_lock
from preflight.system.paths import expand_user, make_private_directory
from preflight.targets.connect_steps import announce_new_key

if TYPE_CHECKING:
    from preflight.system.asyncssh_adapter import asyncssh

DEFAULT_FILES = (
    *("~/.ssh/known_hosts", "~/.ssh/known_hosts2"),
    *("/etc/ssh/ssh_known_hosts", "/etc/ssh/ssh_known_hosts2"),
)

_DEFAULT_PORT = 22
_SALT_BYTES = 20
_HASH = r"\|[A-Za-z0-9+/]{27}="
_ENTRY = re.compile(
    rf"\s*(@cert-authority\s+|@revoked\s+|)(?:(\|1{_HASH}{_HASH})|,*([^\s#@|,]\S*))"
    r"\s+([!-~]+\s+[A-Za-z0-9+/=]+)(?:\s|$)"
)


class KnownKey(msgspec.Struct, frozen=True):
    """An entry at ``location`` (``file:line``), with its ``marker`` but without the ``@``."""

    key: asyncssh.SSHKey
    location: str
    marker: str = ""


class HostKeyResult(msgspec.Struct, frozen=True, kw_only=True):
    """The result of a host key check. ``save_error`` explains why a new key was not saved."""

    accepted: bool
    problem: str = ""
    is_new: bool = False
    save_error: str = ""


class KnownHosts:
    """A list of ``known_hosts`` files. New keys go into the first, under a hash if ``hashed``.

    The ``fallback`` file is read too, and receives the keys that the first file cannot take.
    """

    def __init__(self, *paths: Path, hashed: bool = False, fallback: Path | None = None) -> None:
        self.paths = (*paths, fallback) if fallback else paths
        self._destinations = (paths[0], fallback) if fallback else paths[:1]
        self.path = paths[0]
        self._hashed = hashed
        self._files = [_shared_file(path) for path in self.paths]

    def with_fallback(self, fallback: Path) -> KnownHosts:
        """Return these files and a ``fallback``."""
        return KnownHosts(*self.paths, hashed=self._hashed, fallback=fallback)

    def lookup(self, address: str, port: int) -> list[KnownKey]:
        """Return the entries for exactly this address and port."""
        return [entry for file in self._files for entry in file.lookup(_host_name(address, port))]

    def lookup_any_port(self, address: str, port: int) -> list[KnownKey]:
        """Like :meth:`lookup`, plus the entries without a port, which apply to every port."""
        entries = self.lookup(address, port)
        return entries if port == _DEFAULT_PORT else entries + self.lookup(address, _DEFAULT_PORT)

    def check_key(
        self, address: str, port: int, key: asyncssh.SSHKey, policy: str
    ) -> HostKeyResult:
        """Check a server's key, and save a new one if the policy is ``accept-new``.

        Any other key for the same port, even of another type, means that the key has changed.
        """
        name, entries = _host_name(address, port), self.lookup_any_port(address, port)
        if revoked := _find(entries, key, "revoked"):
            return _reject(f"the host key {_describe(key)} is revoked in {revoked.location}")
        same_port = [entry for entry in self.lookup(address, port) if not entry.marker]
        if _find(same_port or entries, key) or policy == "insecure":
            return HostKeyResult(accepted=True)
        if same_port:
            # The command comes last, where a report does not wrap it.
            step = "add its verified key after you run" if policy == "strict" else "run"
            return _reject(
                f"the host key of {name} has changed: it is {_describe(key)}, but "
                f"{same_port[0].location} has {_describe(same_port[0].key)}; the connection may be "
                f"intercepted. If the machine was replaced or reinstalled, {step}: "
                f"`{_removal_commands(name, same_port)}`"
            )
        if policy == "strict":
            problem = (
                f"the host key of {name} is unknown and host_key_policy is strict: verify the "
                f"fingerprint {_describe(key)}, then add the key to {self.path}"
            )
            return HostKeyResult(accepted=False, problem=problem, is_new=True)
        errors: list[str] = []
        for path in self._destinations:
            try:
                if not _shared_file(path).add_if_unknown(name, key, hashed=self._hashed):
                    return self.check_key(address, port, key, policy)
            except OSError as exc:
                errors.append(f"{path}: {exc.strerror or exc}")
            else:
                announce_new_key(f"stored the new host key of {name} in {path}: {_describe(key)}")
                return HostKeyResult(accepted=True, is_new=True)
        return HostKeyResult(accepted=True, is_new=True, save_error=", or in ".join(errors))

    def check_authority(self, address: str, port: int, key: asyncssh.SSHKey) -> HostKeyResult:
        """Check the key that signed a host certificate. asyncssh validates the certificate."""
        entries, fingerprint = self.lookup_any_port(address, port), key.get_fingerprint()
        if revoked := _find(entries, key, "revoked"):
            return _reject(f"the authority {fingerprint} is revoked in {revoked.location}")
        if _find(entries, key, "cert-authority"):
            return HostKeyResult(accepted=True)
        return _reject(
            f"the host certificate of {_host_name(address, port)} is signed by {fingerprint}, but "
            f"{self.path} lists a different @cert-authority for it"
        )


def open_known_hosts(*paths: str, hashed: bool = False) -> KnownHosts:
    """Return the named files, or OpenSSH's default ones. They are read on first use."""
    files = paths or DEFAULT_FILES
    return KnownHosts(*map(expand_user, files), hashed=hashed)


class _File:
    """One ``known_hosts`` file, cached until another process changes it."""

    def __init__(self, path: Path) -> None:
        self._path = path
        self._stamp: tuple[int, int] | None = None
        self._line_count = 0
        self._lines: list[str] = []  # those in _parsed
        self._parsed: asyncssh.SSHKnownHosts | None = None
        self._entries: dict[str, list[KnownKey]] = {}

    def lookup(self, name: str) -> list[KnownKey]:
        self._refresh()
        if name not in self._entries and self._parsed is not None:
            plain, authorities, revoked, *_ = self._parsed.match(name, "", None)
            groups = {"": plain, "cert-authority": authorities, "revoked": revoked}
            self._entries[name] = [
                KnownKey(key, f"{self._path}:{key.get_comment()}", marker)
                for marker, keys in groups.items()
                for key in keys
            ]
        return self._entries.get(name, [])

    def add_if_unknown(self, name: str, key: asyncssh.SSHKey, *, hashed: bool) -> bool:
        """Save a host's key. Return False if another process has saved one in the meantime."""
        make_private_directory(self._path.parent)
        os.close(os.open(self._path, os.O_RDONLY | os.O_CREAT, 0o600))
        fields = [
            _hash_name(name) if hashed else name.encode(),
            *key.export_public_key().split()[:2],
        ]
        with file_lock(self._path), self._path.open("a+b") as file:
            entries = self.lookup(name)
            if any(not entry.marker for entry in entries):
                return False
            file.seek(max(0, file.seek(0, os.SEEK_END) - 1))
            separator = b"" if file.read(1) in (b"", b"\n") else b"\n"
            size = file.write(separator + b" ".join(fields) + b"\n")
        # Parsing the file again for each of a thousand new hosts would take quadratic time.
        stamp = self._current_stamp()
        if self._stamp is not None and stamp[1] == self._stamp[1] + size:
            self._stamp = stamp
            self._line_count += 1
            self._entries[name] = [*entries, KnownKey(key, f"{self._path}:{self._line_count}")]
        return True

    def _current_stamp(self) -> tuple[int, int]:
        status = self._path.stat()
        return status.st_mtime_ns, status.st_size

    def _refresh(self) -> None:
        # Deferred: routes are also resolved by commands that never connect.
        from preflight.system.asyncssh_adapter import asyncssh

        try:
            stamp = self._current_stamp()
            if stamp == self._stamp:
                return
            lines = self._path.read_text(encoding="utf-8-sig", errors="replace").splitlines()
        except OSError:
            stamp, lines = None, list[str]()
        # The workers of a run add their hosts in turn, so parse only the new lines.
        if self._parsed is None or lines[: len(self._lines)] != self._lines:
            self._parsed, self._lines = asyncssh.import_known_hosts(""), []
        self._parsed.load("\n".join(_normalize(lines, skip=len(self._lines))))
        self._lines = lines
        self._stamp, self._line_count, self._entries = stamp, len(lines), {}


_shared_file = cache(_File)


def _normalize(lines: list[str], *, skip: int) -> Iterator[str]:
    """Yield the valid entries, with lower-case names and the line number as the key's comment.

    Unlike OpenSSH, asyncssh rejects a file with a malformed line, compares names case-sensitively,
    and would match an empty name with every host.
    """
    for number, line in enumerate(lines[skip:], skip + 1):
        if entry := _ENTRY.match(line):
            marker, hashed, names, key = entry.groups()
            names = hashed or ",".join(name for name in names.lower().split(",") if name.strip("!"))
            if names:
                yield f"{marker}{names} {key} {number}"


def _host_name(address: str, port: int) -> str:
    return address.lower() if port == _DEFAULT_PORT else f"[{address.lower()}]:{port}"


def _hash_name(name: str) -> bytes:
    salt = os.urandom(_SALT_BYTES)
    digest = hmac.digest(salt, name.encode(), "sha1")
    return b"|1|%s|%s" % (base64.b64encode(salt), base64.b64encode(digest))


def _find(entries: list[KnownKey], key: asyncssh.SSHKey, marker: str = "") -> KnownKey | None:
    return next((entry for entry in entries if entry.marker == marker and entry.key == key), None)


def _describe(key: asyncssh.SSHKey) -> str:
    return f"{key.get_algorithm()} {key.get_fingerprint()}"


def _removal_commands(name: str, entries: list[KnownKey]) -> str:
    """Return a command for each file. A machine often has a line for each type of key."""
    files = dict.fromkeys(entry.location.rpartition(":")[0] for entry in entries)
    return "; ".join(f"ssh-keygen -R {_quote(name)} -f {_quote(file)}" for file in files)


def _quote(word: str) -> str:
    return f'"{word}"' if sys.platform == "win32" else shlex.quote(word)


def _reject(problem: str) -> HostKeyResult:
    return HostKeyResult(accepted=False, problem=problem)
