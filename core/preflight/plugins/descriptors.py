"""Remember each plugin's last handshake, and how its last start went.

The handshake lets params be validated without starting a plugin. It is valid only while the file's
path, inode, mtime, size and SHA-256 are unchanged, and so are the plugin's own files. The last
start is for display, so it is kept even then.
"""

from __future__ import annotations

import contextlib
import hashlib
import os
from collections.abc import Callable, Mapping, Sequence
from functools import lru_cache
from pathlib import Path
from typing import TYPE_CHECKING, Literal, TypeAlias

import msgspec

from preflight.errors import ErrorParts, Reason
from preflight.events import Capabilities
from preflight.events.types import timestamp
from preflight.plugins.discovery import PREFIX, DiscoveredPlugin, Discovery
from preflight.plugins.own_files import own_digests
from preflight.plugins.schema import InvalidSchemaError, Schema
from preflight.system.atomic import atomic_write
from preflight.system.paths import user_folder

if TYPE_CHECKING:
    from preflight.plugins.protocol import Handshake


SchemaKind: TypeAlias = Literal["params_schema", "config_schema"]

_CODE = (".py", ".js", ".mjs", ".cjs")


class FileIdentity(msgspec.Struct, frozen=True, kw_only=True):
    """The identity of a plugin file. ``digest`` is its hex SHA-256.

    Non-UTF-8 bytes in ``path`` are escaped, because JSON cannot represent them.
    """

    path: str
    inode: int
    mtime_ns: int
    size: int
    digest: str
    own_files: dict[str, str] = {}


class LastStart(msgspec.Struct, frozen=True, kw_only=True):
    """How a start went. ``file`` is the modification time and size that the plugin's file had."""

    at: str
    file: tuple[int, int]
    reason: str = ""
    error: str = ""
    error_parts: ErrorParts | None = None
    stderr_tail: list[str] = []

    def describes(self, path: Path) -> bool:
        """Return whether the plugin's file is unchanged."""
        return self.file == _time_and_size(path)


class Descriptor(msgspec.Struct, frozen=True, kw_only=True):
    """What is remembered about a plugin.

    The handshake came from ``file``, which is None if there has been none. ``ready_at`` is the time
    of the last start that succeeded.
    """

    file: FileIdentity | None = None
    version: str = ""
    description: str = ""
    protocol_version: int = 0
    capabilities: Capabilities = Capabilities()
    params_schema: dict[str, object] | None = None
    config_schema: dict[str, object] | None = None
    undeclared_schemas: dict[str, dict[str, object]] | None = None  # not stored up to 0.17.0
    becomes_on_demand: bool = False
    ready_at: str = ""
    last_start: LastStart | None = None


class DescriptorCache:
    """One JSON file per plugin in the user's cache directory. Write errors are ignored."""

    def __init__(self, folder: Path | None = None) -> None:
        self._folder = folder or user_folder("XDG_CACHE_HOME", ".cache") / "plugins"

    def get(self, plugin: DiscoveredPlugin) -> Descriptor | None:
        """Return the plugin's descriptor, or None if its handshake is missing or stale."""
        cached = self.last_known(plugin.path)
        try:
            return cached if cached.file and cached.file == _identity(plugin.path) else None
        except OSError:
            return None

    def last_known(self, path: Path) -> Descriptor:
        """Return all that is remembered about a plugin's file, however old it is."""
        try:
            return _decode(self._entry_path(path).read_bytes())
        except (OSError, ValueError):
            return Descriptor()

    def modified_ns(self) -> int:
        """Return when an entry was last stored, or 0. Each is renamed into the folder."""
        return _time_and_size(self._folder)[0]

    def put(self, plugin: DiscoveredPlugin, handshake: Handshake) -> None:
        """Store a handshake."""
        with contextlib.suppress(OSError):
            self._update(
                plugin.path,
                file=_identity(plugin.path),
                version=handshake.version,
                description=handshake.description,
                protocol_version=handshake.protocol_version,
                capabilities=handshake.capabilities,
                params_schema=handshake.params_schema,
                config_schema=handshake.config_schema,
                undeclared_schemas=handshake.undeclared_schemas,
                becomes_on_demand=handshake.becomes_on_demand,
            )

    def put_start(
        self,
        path: Path,
        *,
        reason: str = "",
        error: str = "",
        error_parts: ErrorParts | None = None,
        stderr_tail: Sequence[str] = (),
    ) -> None:
        """Store that a plugin has just started, or failed with ``error``."""
        start = LastStart(
            at=timestamp(),
            file=_time_and_size(path),
            reason=reason,
            error=error,
            error_parts=error_parts,
            stderr_tail=list(stderr_tail),
        )
        if error:
            self._update(path, last_start=start)
        else:
            self._update(path, last_start=start, ready_at=start.at)

    def _update(self, path: Path, **fields: object) -> None:
        old = self.last_known(path)
        new = msgspec.structs.replace(old, **fields)
        if new != old:
            with contextlib.suppress(OSError, ValueError):
                self._folder.mkdir(parents=True, exist_ok=True)
                atomic_write(self._entry_path(path), msgspec.json.encode(new))

    def _entry_path(self, path: Path) -> Path:
        location = hashlib.sha256(os.fsencode(os.path.realpath(path))).hexdigest()[:32]
        return self._folder / f"{path.name.removeprefix(PREFIX)}-{location}.json"


def _decode(data: bytes) -> Descriptor:
    """Decode an entry. Releases up to 0.8 stored the error of a start without its parts."""
    descriptor = msgspec.json.decode(data, type=Descriptor)
    start = descriptor.last_start
    if start is None or not start.error or b'"error_parts":' in data:
        return descriptor
    from preflight.events.from_text.failures import error_parts  # rarely needed

    start = msgspec.structs.replace(start, error_parts=error_parts(start.reason, start.error))
    return msgspec.structs.replace(descriptor, last_start=start)


def become_refusal(plugin: str) -> str:
    """Return the error for a task with ``become`` whose plugin does not support it."""
    from preflight.plugins.extensions import BECOME  # most runs have no plugin

    return (
        f"{plugin} is a plugin, and plugins cannot use become unless they declare it "
        f"({Reason.PLUGIN_BECOME}): set 'become: false', or have the plugin list the "
        f"capability {BECOME} (in Python, supports_become = True)"
    )


def may_become(plugin: DiscoveredPlugin) -> bool:
    """Return whether a plugin supports ``become``, as far as is known without starting it."""
    from preflight.plugins.extensions import BECOME  # most runs have no plugin

    if descriptor := DescriptorCache().get(plugin):
        return BECOME in descriptor.capabilities.plugin
    with contextlib.suppress(OSError):
        return not plugin.problem and b"become" in plugin.path.read_bytes()
    return False


def needs_sudo(plugin: DiscoveredPlugin) -> bool:
    """Return whether a plugin's task with ``become`` cannot work on a target without sudo."""
    descriptor = DescriptorCache().get(plugin)
    return may_become(plugin) and not (descriptor and descriptor.becomes_on_demand)


def may_validate(plugin: DiscoveredPlugin) -> bool:
    """Return whether a plugin has ``validate``, as far as is known without starting it."""
    from preflight.plugins.extensions import VALIDATE  # most runs have no plugin

    if plugin.problem:
        return False
    if descriptor := DescriptorCache().get(plugin):
        return VALIDATE in descriptor.capabilities.plugin
    with contextlib.suppress(OSError):
        folder = plugin.path.resolve().parent
        code = (folder / name for name in own_digests(plugin.path) if name.endswith(_CODE))
        texts = (file.read_bytes() for file in (plugin.path, *code))
        return any(VALIDATE.encode() in text or b"def validate(" in text for text in texts)
    return False


def digest(path: Path) -> str:
    """Return the hex SHA-256 of a file."""
    with path.open("rb") as file:
        return hashlib.file_digest(file, "sha256").hexdigest()


@lru_cache(maxsize=256)
def _cached_digest(path: str, inode: int, size: int, mtime_ns: int, ctime_ns: int) -> str:
    """Hash a file once for all targets, since a plugin can be 100 MB."""
    return digest(Path(path))


def _time_and_size(path: Path) -> tuple[int, int]:
    try:
        status = path.stat()
    except OSError:
        return 0, 0
    return status.st_mtime_ns, status.st_size


def _identity(path: Path) -> FileIdentity:
    status = path.stat()
    return FileIdentity(
        path=os.fsencode(path.resolve()).decode("utf-8", "backslashreplace"),
        inode=status.st_ino,
        mtime_ns=status.st_mtime_ns,
        size=status.st_size,
        digest=_cached_digest(
            str(path), status.st_ino, status.st_size, status.st_mtime_ns, status.st_ctime_ns
        ),
        own_files=own_digests(path),
    )


class CachedSchemas:
    """Validation against the schemas cached from each plugin's last run.

    A schema may depend on more than the plugin's files, so it is refreshed before it refuses
    anything. ``refresh`` starts a plugin to update the cache, and returns its error or "".
    """

    def __init__(self, discovery: Discovery, refresh: Callable[[DiscoveredPlugin], str]) -> None:
        self._discovery = discovery
        self._refresh = refresh
        self._start_errors: dict[str, str] = {}  # of every plugin that was refreshed
        self._cache = DescriptorCache()
        self._schemas: dict[tuple[str, SchemaKind], Schema | None] = {}

    def _schema(self, plugin: str, kind: SchemaKind) -> Schema | None:
        executable = self._discovery.get(plugin)
        descriptor = self._cache.get(executable) if executable else None
        raw = getattr(descriptor, kind) if descriptor else None
        return None if raw is None else Schema(raw)

    def violations(self, plugin: str, kind: SchemaKind, values: Mapping[str, object]) -> list[str]:
        """Return the errors in params or a config, or none if no valid schema is cached."""
        errors = self._violations(plugin, kind, values)
        if errors and plugin not in self._start_errors and (found := self._discovery.get(plugin)):
            self._start_errors[plugin] = self._refresh(found)
            self._schemas.clear()
            errors = self._violations(plugin, kind, values)
        return [self._start_errors[plugin]] if errors and self._start_errors[plugin] else errors

    def _violations(self, plugin: str, kind: SchemaKind, values: Mapping[str, object]) -> list[str]:
        try:
            if (plugin, kind) not in self._schemas:
                self._schemas[plugin, kind] = self._schema(plugin, kind)
            schema = self._schemas[plugin, kind]
            return schema.early_violations(values) if schema else []
        except InvalidSchemaError:  # reported as a warning during the run
            self._schemas[plugin, kind] = None
            return []
