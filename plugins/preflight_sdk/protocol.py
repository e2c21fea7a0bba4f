"""The handshake, the extensions and the JSON-RPC frames. See docs/plugins/protocol.md."""

from __future__ import annotations

from preflight_sdk.codec import Raw, encode
from preflight_sdk.errors import INVALID_PARAMS, VERSION_MISMATCH, InvalidMessage
from preflight_sdk.results import TargetInfo

PARAMS_SCHEMA = "preflight-tui/params-schema"
RUN_DATA = "preflight-tui/run-data"
BATCH = "preflight-tui/batch"
PARENT = "preflight-tui/parent"
BYTES = "preflight-tui/bytes"
DIFF = "preflight-tui/diff"
CHUNKS = "preflight-tui/chunks"
FOLDERS = "preflight-tui/folders"
DEVICE = "preflight-tui/device"  # a plugin for devices lists it itself
BECOME = "preflight-tui/become"
RESULTS = "preflight-tui/results"
FILE_ERRORS = "preflight-tui/file-errors"
COPY = "preflight-tui/copy"
FILES = "preflight-tui/files"
RUN_TOKEN = "preflight-tui/run-token"
FORWARD = "preflight-tui/forward"
STREAM = "preflight-tui/stream"
RECHECK = "preflight-tui/recheck"
MASKING = "preflight-tui/mask"
INPUT = "preflight-tui/input"
UNIX_FORWARD = "preflight-tui/unix-forward"
OUTCOMES = "preflight-tui/outcomes"
ACCOUNTS = "preflight-tui/accounts"
RECONNECT = "preflight-tui/reconnect"
INVENTORY = "preflight-tui/inventory"  # listed for a plugin with needs_inventory
VALIDATE = "preflight-tui/validate"  # listed for a plugin with that method

EXTENSIONS = (
    PARAMS_SCHEMA,
    RUN_DATA,
    BATCH,
    PARENT,
    BYTES,
    DIFF,
    CHUNKS,
    FOLDERS,
    RESULTS,
    FILE_ERRORS,
    COPY,
    FILES,
    RUN_TOKEN,
    FORWARD,
    STREAM,
    RECHECK,
    MASKING,
    INPUT,
    UNIX_FORWARD,
    OUTCOMES,
    ACCOUNTS,
    RECONNECT,
)
"""The extensions that the SDK always offers. Each is active if the host lists it too."""

OPTIONAL_METHODS = {
    "configure": RUN_DATA,
    "check_batch": BATCH,
    "apply_batch": BATCH,
    "validate": VALIDATE,
}
"""The extension that each optional method requires."""

PROTOCOL_VERSION = 2
MIN_PROTOCOL_VERSION = 2
LATER_VERSION = 3
"""The same messages under another number, the only one that Preflight 2.0 accepts."""
DEFAULT_LIMIT = 64 * 1024 * 1024
"""The maximum line size in bytes, also assumed for a peer that states no limit."""

MIN_LIMIT = 4096
"""The lowest peer limit that is honoured, so that an error response always fits."""


class Handshake:
    """The result of a successful handshake."""

    __slots__ = ("capabilities", "info", "peer_limit", "version")

    def __init__(
        self, version: int, capabilities: frozenset[str], info: TargetInfo, peer_limit: int
    ) -> None:
        self.version = version
        self.capabilities = capabilities
        self.info = info
        self.peer_limit = peer_limit


def negotiate(params: dict[str, object], ours: tuple[str, ...]) -> Handshake:
    """Negotiate a session from the host's ``initialize`` params.

    Raises InvalidMessage: -32602 for malformed params, -32010 if there is no common version.
    """
    target = params.get("target")
    if not (target is None or isinstance(target, dict)):
        raise InvalidMessage(INVALID_PARAMS, f"target {_short(target)} is not an object")
    theirs = params.get("capabilities")
    names: list[object] = theirs if isinstance(theirs, list) else []  # pyright: ignore[reportUnknownVariableType]
    common = frozenset(ours).intersection(name for name in names if isinstance(name, str))
    info = TargetInfo.from_wire(target or {})  # pyright: ignore[reportUnknownArgumentType]
    return Handshake(_version(params), common, info, _peer_limit(params))


def _version(params: dict[str, object]) -> int:
    ours = f"this plugin speaks {MIN_PROTOCOL_VERSION}..{LATER_VERSION}"
    if params.get("protocol_version") is None:
        raise InvalidMessage(VERSION_MISMATCH, f"the host reported no protocol_version; {ours}")
    high = _integer(params, "protocol_version")
    low = (
        high
        if params.get("min_protocol_version") is None
        else _integer(params, "min_protocol_version")
    )
    if low > high:
        raise InvalidMessage(
            INVALID_PARAMS, f"min_protocol_version {low} is above protocol_version {high}"
        )
    for version in (PROTOCOL_VERSION, LATER_VERSION):
        if low <= version <= high:
            return version
    raise InvalidMessage(
        VERSION_MISMATCH, f"no common protocol version: the host speaks {low}..{high}, {ours}"
    )


def _integer(params: dict[str, object], name: str) -> int:
    value = params[name]
    if isinstance(value, bool) or not isinstance(value, int):
        raise InvalidMessage(INVALID_PARAMS, f"{name} {_short(value)} is not an integer")
    return value


def _peer_limit(params: dict[str, object]) -> int:
    stated = params.get("max_message_bytes")
    if isinstance(stated, bool) or not isinstance(stated, int) or stated <= 0:
        return DEFAULT_LIMIT
    return max(stated, MIN_LIMIT)


def _short(value: object) -> str:
    return repr(value)[:80]


def notification(method: str, params: dict[str, object]) -> bytes:
    """Return a notification frame."""
    return encode({"jsonrpc": "2.0", "method": method, "params": params})


def result_frame(id_text: str, result: dict[str, object]) -> bytes:
    """Return a result frame that echoes the id verbatim."""
    return encode({"jsonrpc": "2.0", "id": Raw(id_text.encode()), "result": result})


def error_frame(id_text: str, code: int, message: str) -> bytes:
    """Return an error frame that echoes the id verbatim."""
    error = {"code": code, "message": message}
    return encode({"jsonrpc": "2.0", "id": Raw(id_text.encode()), "error": error})
