"""Remember how each plugin's last start went, in the user's cache directory."""

from __future__ import annotations

import contextlib
import hashlib
import os
from pathlib import Path

import msgspec
from msgspec.structs import replace

from preflight.events import (
    Capabilities,
    Event,
    PluginFailed,
    PluginReady,
    PluginSpawned,
    PluginStopped,
)
from preflight.events.types import timestamp
from preflight.plugins.inspection import Inspection
from preflight.system.atomic import atomic_write
from preflight.system.paths import user_folder


class LastKnown(msgspec.Struct, frozen=True, kw_only=True):
    """A plugin's state ``at`` its last start, and its last handshake, which is from ``ready_at``.

    ``file`` is the modification time and size that the plugin's file had.
    """

    at: str = ""
    file: tuple[int, int] = (0, 0)
    reason: str = ""
    error: str = ""
    stderr_tail: list[str] = []
    ready_at: str = ""
    version: str = ""
    protocol_version: int = 0
    capabilities: Capabilities = Capabilities()

    def describes(self, path: Path) -> bool:
        """Return whether the plugin's file is unchanged."""
        return self.file == _stamp(path)


def last_known(path: Path) -> LastKnown | None:
    """Return what is remembered about a plugin's file."""
    try:
        return msgspec.json.decode(_entry(path).read_bytes(), type=LastKnown)
    except (OSError, ValueError):
        return None


def remember(inspection: Inspection) -> None:
    """Store the result of an inspection."""
    path, handshake = inspection.plugin.path, inspection.handshake
    if handshake is not None:
        version, protocol = handshake.version, handshake.protocol_version
        _ready(path, version, protocol, handshake.capabilities, inspection.stderr_tail)
    elif not inspection.plugin.problem:  # it was not started, and discovery reports why
        _failed(path, inspection.reason, inspection.error, inspection.stderr_tail)


class LastKnownRecorder:
    """An event sink that stores each plugin's first handshake and first failure in a run.

    Events are masked, so no secret that a plugin prints reaches the cache.
    """

    def __init__(self) -> None:
        self._paths: dict[str, Path] = {}
        self._ready: set[str] = set()
        self._failures: dict[str, tuple[str, str, list[str]]] = {}

    def __call__(self, event: Event) -> None:
        match event:
            case PluginSpawned():
                self._paths[event.plugin] = Path(event.path)
            case PluginReady(plugin=name) if name in self._paths and name not in self._ready:
                self._ready.add(name)
                path = self._paths[name]
                _ready(path, event.version, event.protocol_version, event.capabilities, [])
                if name in self._failures:  # success on one target does not hide it
                    _failed(path, *self._failures[name])
            case PluginFailed() if event.path:
                self._paths[event.plugin] = Path(event.path)
                self._fail(event.plugin, event.reason, event.error, event.stderr_tail)
            case PluginStopped(how="crashed", plugin=name) if name in self._ready:
                error = f"crashed during a run ({event.signal or f'exit {event.exit_code}'})"
                self._fail(name, "plugin_crashed", error, event.stderr_tail)
            case _:
                pass

    def _fail(self, name: str, reason: str, error: str, stderr_tail: list[str]) -> None:
        if name not in self._failures:
            self._failures[name] = reason, error, stderr_tail
            _failed(self._paths[name], reason, error, stderr_tail)


def _ready(
    path: Path, version: str, protocol: int, capabilities: Capabilities, stderr_tail: list[str]
) -> None:
    known = LastKnown(
        ready_at=timestamp(),
        version=version,
        protocol_version=protocol,
        capabilities=capabilities,
        stderr_tail=stderr_tail,
    )
    _store(path, known)


def _failed(path: Path, reason: str, error: str, stderr_tail: list[str]) -> None:
    earlier = last_known(path) or LastKnown()
    _store(path, replace(earlier, reason=reason, error=error, stderr_tail=stderr_tail))


def _store(path: Path, known: LastKnown) -> None:
    known = replace(known, at=timestamp(), file=_stamp(path))
    with contextlib.suppress(OSError, ValueError):
        entry = _entry(path)
        entry.parent.mkdir(parents=True, exist_ok=True)
        atomic_write(entry, msgspec.json.encode(known))


def _entry(path: Path) -> Path:
    name = hashlib.sha256(os.fsencode(os.path.abspath(path))).hexdigest()[:32]
    return user_folder("XDG_CACHE_HOME", ".cache") / "plugin-states" / f"{name}.json"


def _stamp(path: Path) -> tuple[int, int]:
    try:
        status = path.stat()
    except OSError:
        return 0, 0
    return status.st_mtime_ns, status.st_size
