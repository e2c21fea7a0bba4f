"""Read and write ``plugins.lock``, and verify plugins against its checksums.

The file is JSON, which has one canonical form here and never reads a digest as a number.
"""

from __future__ import annotations

import hashlib
import os
import sys
from collections.abc import Iterable, Mapping
from pathlib import Path

import msgspec

from preflight.errors import ConfigError, PluginError, Problem, Reason
from preflight.parsing.text_file import decode
from preflight.plugins.descriptors import digest
from preflight.plugins.discovery import DiscoveredPlugin, Discovery, platform_of
from preflight.plugins.exec_errors import command_for, describe_start_error
from preflight.plugins.own_files import own_digests
from preflight.project.playbook.model import Playbook, TaskSpec
from preflight.system.atomic import atomic_write

LOCK_NAME = "plugins.lock"

_MAX_BYTES = 16 * 1024 * 1024


class Pin(msgspec.Struct, frozen=True, kw_only=True, omit_defaults=True):
    """A plugin's hex SHA-256, the version that it reported, and the SHA-256 of each platform.

    ``files`` has the digests of its own files, and ``build_files`` those of each platform's.
    """

    name: str
    version: str
    sha256: str
    builds: dict[str, str] = {}
    files: dict[str, str] = {}
    build_files: dict[str, dict[str, str]] = {}


class _Lock(msgspec.Struct, frozen=True, kw_only=True, forbid_unknown_fields=True):
    format: int = 1
    plugins: list[Pin]


def read_pins(folder: Path) -> dict[str, Pin]:
    """Return a project's pins by name, or none if it has no lock file.

    Raises :class:`ConfigError` for an unreadable file, which must not count as having no pins.
    """
    path = folder / LOCK_NAME
    try:
        with path.open("rb") as file:
            raw = file.read(_MAX_BYTES + 1)
        lock = msgspec.json.decode(decode(raw), type=_Lock)
    except FileNotFoundError:
        return {}
    except OSError as exc:
        raise ConfigError(f"{path}: can't be read: {exc.strerror}") from exc
    except (msgspec.DecodeError, UnicodeDecodeError) as exc:
        raise ConfigError(f"{path}: {exc}; regenerate it with: plugin lock") from exc
    pins = {pin.name: pin for pin in lock.plugins}
    if lock.format != 1 or len(raw) > _MAX_BYTES:
        raise ConfigError(f"{path}: unsupported format or size; regenerate it with: plugin lock")
    if len(pins) < len(lock.plugins):
        raise ConfigError(f"{path}: a name is pinned twice; regenerate it with: plugin lock")
    return pins


def write_pins(folder: Path, pins: Iterable[Pin]) -> Path:
    """Write the lock file atomically and return its path. Raises :class:`ConfigError`."""
    path = folder / LOCK_NAME
    lock = _Lock(plugins=sorted(pins, key=lambda pin: pin.name))
    try:
        atomic_write(path, msgspec.json.format(msgspec.json.encode(lock)) + b"\n", mode=0o644)
    except OSError as exc:
        raise ConfigError(f"{path}: can't be written: {exc.strerror}") from exc
    return path


def pin(discovery: Discovery, pins: Mapping[str, Pin]) -> Discovery:
    """Return the discovery with each plugin's pinned digest attached."""
    pinned = [
        _with_pin(plugin, pins[plugin.name]) if plugin.name in pins else plugin
        for plugin in discovery.plugins
    ]
    return msgspec.structs.replace(discovery, plugins=pinned)


def _with_pin(plugin: DiscoveredPlugin, pinned: Pin) -> DiscoveredPlugin:
    platform = platform_of(plugin.path)
    files = pinned.build_files.get(platform, {}) if platform in pinned.builds else pinned.files
    return msgspec.structs.replace(
        plugin,
        pin=pinned.builds.get(platform, pinned.sha256),
        pinned_files=tuple(files.items()),
        builds=tuple(_with_pin(build, pinned) for build in plugin.builds),
    )


def pin_problems(playbook: Playbook, discovery: Discovery) -> list[Problem]:
    """Return one problem per used plugin that differs from its pin, without starting any."""
    tasks: dict[str, list[TaskSpec]] = {}
    for task in playbook.tasks:
        tasks.setdefault(task.module, []).append(task)
    problems: list[Problem] = []
    for module, used in tasks.items():
        plugin = discovery.get(module)
        mismatch = pin_mismatch(plugin) if plugin is not None and not plugin.problem else ""
        if mismatch:
            more = f" and {len(used) - 1} more" if len(used) > 1 else ""
            first = used[0]
            message = f"task {first.name!r}{more}: {mismatch}"
            problems.append(Problem(message, file=str(first.file), line=first.line))
    return problems


def pin_mismatch(plugin: DiscoveredPlugin) -> str:
    """Return how a plugin's file differs from its pin, or an empty string."""
    try:
        Executable(plugin).close()
    except PluginError as exc:
        return exc.message
    return ""


def unpinned_files(plugin: DiscoveredPlugin) -> list[str]:
    """Return the own files of a plugin whose pin lists none, as those of earlier releases."""
    return [*own_digests(plugin.path)] if plugin.pin and not plugin.pinned_files else []


def command_of(plugin: DiscoveredPlugin) -> list[str]:
    if plugin.launcher:
        return [*plugin.launcher, str(plugin.path)]
    from preflight.plugins.python import needs_our_python

    if needs_our_python(plugin.path):
        return [sys.executable, str(plugin.path)]
    return command_for(plugin.path)


def spawn_failure(exc: OSError, path: Path) -> PluginError:
    """Return the error for a plugin that cannot be executed."""
    return PluginError(Reason.PLUGIN_START, describe_start_error(exc, path))


class Executable:
    """A plugin file, held open and verified if it is pinned.

    A pinned plugin starts by its path like any other, so that it finds the files beside it.
    :meth:`confirm` detects a replacement or an in-place write before the plugin receives config or
    params. A mismatch raises :class:`PluginError` with both digests.
    """

    def __init__(self, plugin: DiscoveredPlugin) -> None:
        self._plugin = plugin
        self._fd = -1
        self.argv = command_of(plugin)
        if not plugin.pin:
            return
        try:
            self._fd = os.open(plugin.path, os.O_RDONLY)
            self._status = os.fstat(self._fd)
            self._verify_open_file()
            self._verify_own_files()
        except OSError as exc:
            self.close()
            raise spawn_failure(exc, plugin.path) from exc
        except PluginError:
            self.close()
            raise

    def confirm(self) -> None:
        """Verify, once the process is running, that its file is still the one that was hashed."""
        if self._fd < 0:
            return
        try:
            current = os.fstat(self._fd)
            if _identity(current) != _identity(self._status):
                self._verify_open_file()
            if _identity(os.stat(self._plugin.path)) != _identity(current):
                self._verify_digest(digest(self._plugin.path))
            self._verify_own_files()
        except OSError as exc:
            raise spawn_failure(exc, self._plugin.path) from exc
        finally:
            self.close()

    def close(self) -> None:
        """Close the file. Idempotent."""
        if self._fd >= 0:
            os.close(self._fd)
            self._fd = -1

    def _verify_open_file(self) -> None:
        with os.fdopen(os.dup(self._fd), "rb") as file:
            file.seek(0)
            self._verify_digest(hashlib.file_digest(file, "sha256").hexdigest())

    def _verify_own_files(self) -> None:
        plugin = self._plugin
        actual = own_digests(plugin.path) if plugin.pinned_files else {}
        if differences := {*actual.items()} ^ {*plugin.pinned_files}:
            name = min(differences)[0]
            path = plugin.path.resolve().parent / name
            fix = self._fix(path, dict(plugin.pinned_files).get(name, ""))
            raise PluginError(Reason.PLUGIN_START, f"{path} does not match {LOCK_NAME}: {fix}")

    def _verify_digest(self, actual: str) -> None:
        plugin = self._plugin
        if actual != plugin.pin:
            raise PluginError(
                Reason.PLUGIN_START,
                f"{plugin.path} does not match {LOCK_NAME}: its SHA-256 is {actual}, "
                f"expected {plugin.pin}; {self._fix(plugin.path, plugin.pin)}",
            )

    def _fix(self, path: Path, expected: str) -> str:
        relock = f"preflight plugin lock {self._plugin.name}"
        if not _differs_by_line_ends(path, expected):
            return f"review the change, then run: {relock}"
        return (
            "only its line ends differ, as after a clone with core.autocrlf: add the line "
            f"'plugins/** text=auto eol=lf' to .gitattributes, clone again and run: {relock}"
        )


def _differs_by_line_ends(path: Path, expected: str) -> bool:
    try:
        with path.open("rb") as file:
            with_lf = file.read(_MAX_BYTES).replace(b"\r\n", b"\n")
    except OSError:
        return False
    forms = with_lf, with_lf.replace(b"\n", b"\r\n")
    return any(hashlib.sha256(form).hexdigest() == expected for form in forms)


def _identity(status: os.stat_result) -> tuple[int, int, int, int]:
    return status.st_dev, status.st_ino, status.st_size, status.st_ctime_ns
