"""The message types and version negotiation of the plugin protocol, versions 2 and 3.

Unknown members are ignored when decoding. The extensions and the handle operations are declared in
``extensions.py``. See docs/plugins/protocol.md.
"""

from __future__ import annotations

import re
from typing import TypeGuard, cast

import msgspec

from preflight.errors import PluginError, Reason
from preflight.events import Capabilities, TargetInfo
from preflight.events.masking.excerpts import excerpt
from preflight.events.plain_change import PlainChange
from preflight.parsing.nested import as_dict, as_list
from preflight.plugins.extensions import HOST_CAPABILITIES, PARAMS_SCHEMA, ByteCount
from preflight.plugins.rpc.messages import NO_COMMON_VERSION, RpcError, decode
from preflight.plugins.rpc.state import DEFAULT_LIMIT

HOST_VERSIONS = (2, 2)
"""The lowest and highest protocol version that the host offers first."""
LATER_VERSIONS = (3, 3)
"""The range offered on retry, for plugins that accept only their own version.

Only the number differs. Version 2 is tried first, because its plugins may be equally strict.
"""
SUPPORTED_VERSIONS = (HOST_VERSIONS[0], LATER_VERSIONS[1])
"""The range that both offers cover together."""

_MENTIONS_LATER_VERSION = re.compile(rf"\bv?{LATER_VERSIONS[0]}\b")
_CORRECT_IT = "correct its response to initialize"
_ABOUT_VERSIONS = re.compile("protocol|version", re.IGNORECASE)
_MAX_CAPABILITIES = 1000  # per plugin, since the list is displayed and recorded
_MAX_TEXT_CHARS = 200  # for a name, version, description or capability


class LaterVersionError(PluginError):
    """The plugin supports none of the offered versions, but one of :data:`LATER_VERSIONS`."""


class Response(msgspec.Struct, frozen=True, kw_only=True):
    """What every result has. A non-empty ``error`` is the module's failure.

    The untyped members belong to :data:`RESULTS`, and the last five to :data:`OUTCOMES`. Without
    their extension they are unknown, and may be anything.
    """

    message: str = ""
    error: str = ""
    data: object = None
    warnings: object = None
    needs_restart: object = None
    error_depends_on: object = None
    settles_later: object = None
    changed: object = None
    cannot_predict: object = None
    skipped: object = None
    stopped_early: object = None
    files_read: object = None


class CheckResponse(Response, frozen=True):
    """The result of ``check``. It must contain either ``error`` or ``needs_change``."""

    needs_change: bool | None = None
    changes: list[PlainChange] = []


class BatchResult(Response, frozen=True):
    """The result of one batch item. A non-empty ``error`` fails that item."""

    index: int
    needs_change: bool | None = None
    changes: list[PlainChange] = []
    check: object = None  # with RECHECK, the check that led to this apply


class BatchResponse(msgspec.Struct, frozen=True):
    """The result of a batch; a non-empty ``error`` fails all items that were not reported."""

    results: list[BatchResult] = []
    error: str = ""


class ProgressParams(msgspec.Struct, frozen=True):
    """The finished items of the batch request ``id``."""

    id: int
    results: list[BatchResult]


class ConfigureResponse(msgspec.Struct, frozen=True):
    """The result of ``configure``. A non-empty ``error`` rejects the config."""

    error: str = ""


class OutputParams(msgspec.Struct, frozen=True):
    """A line of plugin output. ``index`` identifies the batch item."""

    line: str
    index: int | None = None
    parent: int | None = None


class TaskProgressParams(msgspec.Struct, frozen=True):
    """How far a call has come. A ``total`` of 0 is unknown."""

    done: ByteCount
    total: ByteCount = 0
    unit: str = ""
    parent: int | None = None


class CancelParams(msgspec.Struct, frozen=True):
    """The id of the request to cancel."""

    id: int | str


class Handshake(msgspec.Struct, frozen=True, kw_only=True):
    """A plugin's self-description and the negotiated session settings."""

    name: str
    version: str
    description: str = ""
    protocol_version: int
    capabilities: Capabilities
    max_message_bytes: int
    params_schema: dict[str, object] | None = None
    config_schema: dict[str, object] | None = None
    undeclared_schemas: dict[str, dict[str, object]] = {}  # by member name; they only mask
    schema_warning: str = ""  # why the schemas that it sent validate nothing
    applies_together: bool = False  # it wants no recheck batches, since its own may be atomic
    becomes_on_demand: bool = False  # its tasks may work although sudo refuses preflight

    def has(self, capability: str) -> bool:
        """Return whether both sides listed the capability."""
        return capability in self.capabilities.negotiated


class DeviceInfo(TargetInfo, frozen=True, kw_only=True):
    """The ``target`` of ``initialize`` when the host offers :data:`DEVICE`."""

    address: str
    port: int


def initialize_params(
    info: TargetInfo,
    *,
    max_message_bytes: int,
    versions: tuple[int, int] = HOST_VERSIONS,
    capabilities: tuple[str, ...] = HOST_CAPABILITIES,
) -> bytes:
    """Encode the ``initialize`` params. All target fields are included, even if empty."""
    return msgspec.json.encode(
        {
            "protocol_version": versions[1],
            "min_protocol_version": versions[0],
            "capabilities": list(capabilities),
            "max_message_bytes": max_message_bytes,
            "target": msgspec.to_builtins(info),
        }
    )


def read_handshake(
    raw: msgspec.Raw,
    *,
    path: str,
    versions: tuple[int, int] = HOST_VERSIONS,
    capabilities: tuple[str, ...] = HOST_CAPABILITIES,
) -> Handshake:
    """Parse the ``initialize`` response and negotiate a version.

    Raises :class:`PluginError` (``plugin_protocol``) for invalid values or disjoint ranges.
    """
    try:
        response = decode(raw, dict[str, object])
    except ValueError as exc:
        quoted = excerpt(bytes(raw), 100)
        raise _protocol_error(f"{path} sent the invalid initialize result {quoted}: {exc}") from exc
    version = _negotiate_version(response, path, versions)
    listed = response.get("capabilities")
    names = (item for item in as_list(listed)[:_MAX_CAPABILITIES] if isinstance(item, str))
    offered = {name for name in names if len(name) <= _MAX_TEXT_CHARS}
    limit = response.get("max_message_bytes")
    params_schema = _schema(response, "params_schema", offered)
    description = _first_line(response) or _first_line(params_schema or {})
    return Handshake(
        name=_text(response.get("name")),
        version=_text(response.get("version")),
        description=description,
        protocol_version=version,
        capabilities=Capabilities(
            host=sorted(capabilities),
            plugin=sorted(offered),
            negotiated=sorted(offered & set(capabilities)),
        ),
        max_message_bytes=limit if is_int(limit) and limit > 0 else DEFAULT_LIMIT,
        params_schema=params_schema,
        config_schema=_schema(response, "config_schema", offered),
        undeclared_schemas=undeclared_schemas(response),
        schema_warning=schema_warning(response) if PARAMS_SCHEMA in capabilities else "",
        applies_together=response.get("applies_together") is True,
        becomes_on_demand=response.get("becomes_on_demand") is True,
    )


def needs_later_version(exc: BaseException | None) -> bool:
    """Return whether a failed handshake might succeed with the later protocol version."""
    if isinstance(exc, RpcError):
        if exc.code == NO_COMMON_VERSION:
            return True
        is_about_version = _ABOUT_VERSIONS.search(exc.message)
        return bool(is_about_version and _MENTIONS_LATER_VERSION.search(exc.message))
    return isinstance(exc, LaterVersionError)


def undeclared_schemas(response: dict[str, object]) -> dict[str, dict[str, object]]:
    """Return the schemas that a handshake has without their capability, by member name."""
    if PARAMS_SCHEMA in as_list(response.get("capabilities")):
        return {}
    sent = {name: as_dict(response.get(name)) for name in ("params_schema", "config_schema")}
    return {name: schema for name, schema in sent.items() if schema}


def schema_warning(response: dict[str, object]) -> str:
    """Describe the schemas that a handshake has without their capability, or return ""."""
    if not (sent := undeclared_schemas(response)):
        return ""
    return (
        f"preflight uses the plugin's {' and '.join(sent)} only to mask passwords: "
        f'add "{PARAMS_SCHEMA}" to the capabilities in the result of initialize'
    )


def _schema(response: dict[str, object], name: str, offered: set[str]) -> dict[str, object] | None:
    schema = response.get(name)
    if PARAMS_SCHEMA not in offered or not isinstance(schema, dict):
        return None
    return cast("dict[str, object]", schema)


def version_advice(*, plugin_is_newer: bool) -> str:
    """Say which side of a protocol mismatch is older, and so has to change."""
    if plugin_is_newer:
        return "preflight is older than the plugin: upgrade preflight"
    return "the plugin is older than preflight: rebuild it with a newer SDK"


def _negotiate_version(response: dict[str, object], path: str, versions: tuple[int, int]) -> int:
    low, high = versions
    supported = f"{low} to {max(high, SUPPORTED_VERSIONS[1])}"  # including the retry
    highest = response.get("protocol_version")
    lowest = response.get("min_protocol_version", highest)
    if highest is None:
        raise _protocol_error(
            f"{path} reported no protocol version (preflight supports {supported}); "
            + version_advice(plugin_is_newer=False)
        )
    if not is_int(highest) or not is_int(lowest):
        invalid = lowest if is_int(highest) else highest
        raise _protocol_error(
            f"{path} reported a non-integer protocol version: {invalid!r}; {_CORRECT_IT}"
        )
    if lowest > highest:
        raise _protocol_error(
            f"{path} reported a malformed range: protocol versions {lowest} to {highest}; "
            + _CORRECT_IT
        )
    if lowest > high or highest < low:
        stated = f"{path} supports protocol {lowest} to {highest}"
        if lowest <= LATER_VERSIONS[0] <= highest:
            # The user sees this message only if the retry is refused as well.
            message = f"{stated}, but refused version {LATER_VERSIONS[0]}; {_CORRECT_IT}"
            raise LaterVersionError(Reason.PLUGIN_PROTOCOL, message)
        hint = version_advice(plugin_is_newer=lowest > high)
        raise _protocol_error(f"{stated}, preflight {supported}: no common version; {hint}")
    return min(high, highest)


def is_int(value: object) -> TypeGuard[int]:
    """Return whether a JSON value is an integer, which excludes booleans."""
    return type(value) is int


def _text(value: object) -> str:
    return value[:_MAX_TEXT_CHARS] if isinstance(value, str) else ""


def _first_line(described: dict[str, object]) -> str:
    return _text(described.get("description")).strip().partition("\n")[0].rstrip()


def _protocol_error(message: str) -> PluginError:
    return PluginError(Reason.PLUGIN_PROTOCOL, message)
