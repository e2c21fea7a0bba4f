"""Play the host's part towards one plugin process, for the scenarios of ``plugin verify``.

A *frame* is one JSON-RPC message, on one line. A scenario sends frames through a
:class:`Conversation`, which serves the plugin's handle operations while it waits for a response.

Every frame from the plugin is also checked against the *monitored* requirements, those that hold
at all times. Their IDs, such as ``V2-ID-01``, are defined in ``requirements.py``. The conversation
records a violation in its :class:`Monitor` and continues where possible, so that one defect does
not fail every later requirement.
"""

from __future__ import annotations

import json
import os
import time
from collections import deque
from collections.abc import Callable, Mapping, Sequence
from contextlib import suppress
from typing import cast

import msgspec

from preflight.events.masking.excerpts import excerpt
from preflight.events.masking.forms import MIN_SECRET_CHARS
from preflight.events.masking.process_secrets import PROCESS_SECRETS
from preflight.parsing.nested import as_dict, as_list
from preflight.plugins.command_input import without_input
from preflight.plugins.extensions import (
    BECOME,
    DEVICE,
    EXTENSIONS,
    HANDLE_OPERATIONS,
    INVENTORY,
    MASKING,
    require_extension,
)
from preflight.plugins.launch import InventoryData
from preflight.plugins.protocol import HOST_VERSIONS, DeviceInfo, is_int
from preflight.plugins.rpc.messages import escape_line_ends
from preflight.plugins.verify.driver import Driver, ProcessEndedError
from preflight.plugins.verify.targets import LINUX, KitTarget, OperationError

Frame = dict[str, object]

_KEPT_FRAMES = 30  # per conversation, as context for a failure
_SHOWN_BYTES = 400  # per frame
_KEPT_LINES = 1000  # of output, to be searched for a secret that is masked later

RESPONSE_TIMEOUT_S = 10.0
"""The response timeout in seconds, equal to the default ``init_timeout``."""

ALWAYS_OFFERED = tuple(name for name, each in EXTENSIONS.items() if each.is_always_in_verify)
"""The extensions that every test offers, since a plugin may depend on them."""
OPS = tuple(
    method
    for method, operation in HANDLE_OPERATIONS.items()
    if not operation.extension or operation.extension in ALWAYS_OFFERED
)
"""The handle operations that a conversation serves."""
_CALLS = ("check", "apply", "check_batch", "apply_batch")
TARGET = msgspec.to_builtins(LINUX)


class Violation(msgspec.Struct, frozen=True):
    """A violation and the frames leading up to it."""

    message: str
    frames: list[str]


class Monitor:
    """The first violation of each monitored requirement, and what else all scenarios add up."""

    def __init__(self) -> None:
        self.violations: dict[str, Violation] = {}
        self.output_count = 0
        self.unanswered_scripts: set[str] = set()

    def merge(self, later: Monitor) -> None:
        """Merge the findings of a later monitor."""
        for id, violation in later.violations.items():
            self.violations.setdefault(id, violation)
        self.output_count += later.output_count
        self.unanswered_scripts |= later.unanswered_scripts


class FrameLog:
    """The most recent frames of a conversation, truncated for display."""

    def __init__(self) -> None:
        self._frames: deque[str] = deque(maxlen=_KEPT_FRAMES)

    @property
    def frames(self) -> list[str]:
        """The frames, oldest first. ``>`` marks those sent to the plugin."""
        return list(self._frames)

    def add(self, arrow: str, data: bytes) -> None:
        """Record a sent or received frame."""
        text = excerpt(data, _SHOWN_BYTES).rstrip("\n")
        more = f" {len(data)} bytes" if len(data) > _SHOWN_BYTES else ""
        self._frames.append(f"{arrow} {text}{more}")


def frame_error(frame: Frame) -> str:
    """Return why an object is not a valid frame, or an empty string.

    A response without ``result`` is valid and has an empty result.
    """
    if frame.get("jsonrpc") != "2.0":
        return 'jsonrpc is not "2.0"'
    if "method" in frame:
        return "" if isinstance(frame["method"], str) else "method is not a string"
    if "id" not in frame:
        return "neither method nor id"
    if frame.get("error") is not None:
        if "result" in frame and frame["result"] is not None:
            return "both a result and an error"
        error = as_dict(frame["error"])
        code, message = error.get("code"), error.get("message")
        if not is_int(code) or not isinstance(message, str):
            return "an error needs an integer code and a message"
    return ""


def error_code(frame: Frame) -> object:
    """Return a response's error code, or None on success."""
    return as_dict(frame.get("error")).get("code")


def require_error(response: Frame, code: int, request: str) -> None:
    """Raise :class:`ConformanceError` unless the described request failed with ``code``."""
    if (actual := error_code(response)) != code:
        outcome = "a result" if actual is None else f"error {actual}"
        raise ConformanceError(f"{request}: expected error {code}, got {outcome}")


def require_handshake(response: Frame) -> Frame:
    """Return the result of ``initialize``. Raises :class:`ConformanceError` if it failed."""
    if error_code(response) is not None:
        raise ConformanceError(f"initialize failed: {json.dumps(response['error'])}")
    return as_dict(response.get("result"))


class ConformanceError(Exception):
    """The plugin failed a requirement. ``frames`` are the frames leading up to the failure."""

    def __init__(self, message: str, frames: Sequence[str] = ()) -> None:
        super().__init__(message)
        self.frames = list(frames)


class CallOutcome(msgspec.Struct, kw_only=True):
    """The response to a call, or the operation at which the call was paused."""

    response: Frame | None = None
    held: Frame | None = None
    op_count: int = 0
    id: object = None

    @property
    def result(self) -> Frame:
        """The result's members; empty for an error and for a missing result."""
        return as_dict((self.response or {}).get("result"))

    @property
    def error(self) -> str:
        """The protocol or module error, or an empty string on success."""
        if self.response is None:
            return "no response"
        error = as_dict(self.response.get("error"))
        if error:
            return str(error.get("message") or error)
        result = self.response.get("result")
        if result is not None and not isinstance(result, dict):
            return f"its result is not an object: {excerpt(json.dumps(result), 200)}"
        if not isinstance(self.result.get("message") or "", str):
            return f"its message is not a string: {excerpt(json.dumps(self.result), 200)}"
        return str(self.result.get("error") or "")


class Conversation:
    """A frame-level conversation. Request ids count up from 1 unless the caller sets them."""

    def __init__(
        self,
        driver: Driver,
        target: KitTarget,
        monitor: Monitor,
        limit: int = 0,
        *,
        become_user: str = "",
        versions: tuple[int, int] = HOST_VERSIONS,
    ) -> None:
        self.driver = driver
        self.log = FrameLog()
        self.abandoned: set[object] = set()  # operations that the plugin has cancelled
        self.progress: list[Frame] = []
        self.task_progress: list[Frame] = []
        self._capabilities: list[str] = []  # the plugin's
        self.mask_mistake = ""
        self._masked: set[str] = set()
        self._output: deque[str] = deque(maxlen=_KEPT_LINES)
        self.rejects_operations = False  # while the plugin ignores a cancel
        self.served: list[int] = []  # the signature of each operation
        self.has_timed_out = False  # in the latest wait for a frame
        self._target = target
        self._monitor = monitor
        self._limit = limit
        self._become_user = become_user
        self._versions = versions
        self._last_id = 0
        self._pending: dict[str, str] = {}  # the method of each unanswered request, by id_key
        self._initialized = False

    def send_raw(self, data: bytes) -> None:
        self.log.add(">", data)
        self.driver.write(data)

    def send(self, frame: Mapping[str, object]) -> None:
        params = frame.get("params")
        if (
            INVENTORY in self._capabilities
            and frame.get("method") in (*_CALLS, "validate")
            and isinstance(params, dict)
        ):
            frame = {
                **frame,
                "params": {"inventory": self._inventory(), **as_dict(frame["params"])},
            }
        if self._become_user and frame.get("method") in _CALLS and isinstance(params, dict):
            become = {"user": self._become_user}
            frame = {**frame, "params": {"become": become, **as_dict(frame["params"])}}
        self.send_raw(encode_frame(frame))
        if frame.get("method") == "cancel":
            self._target.forwards.cancel()

    def _inventory(self) -> object:
        inventory = InventoryData(name="verify", address="127.0.0.1", playbook_folder=os.getcwd())
        return msgspec.to_builtins(inventory)

    def expect(self, id: object, method: str) -> None:
        """Expect a response to a request that the caller sends itself."""
        if method != "initialize":
            self._initialized = True  # frames caused by this request are not premature
        self._pending[id_key(id)] = method

    def send_request(self, method: str, params: object = None, id: object = None) -> object:
        """Send a request and return its id."""
        if id is None:
            self._last_id += 1
            id = self._last_id
        self.expect(id, method)
        self.send({"id": id, "method": method, "params": {} if params is None else params})
        return id

    def forget(self, id: object) -> None:
        """Stop expecting a response to ``id``."""
        self._pending.pop(id_key(id), None)

    def initialize(self, **overrides: object) -> Frame:
        """Send ``initialize`` and return the response."""
        params = self.initialize_params(**overrides)
        return self.wait_for_response(self.send_request("initialize", params))

    def initialize_params(self, **overrides: object) -> Frame:
        """Return the params of ``initialize`` for this conversation's target, with overrides."""
        offered = as_list(overrides.pop("capabilities", []))
        if isinstance(self._target.info, DeviceInfo) and DEVICE not in offered:
            offered = [*offered, DEVICE]
        if self._become_user and BECOME not in offered:
            offered = [*offered, BECOME]
        return {
            "protocol_version": self._versions[1],
            "min_protocol_version": self._versions[0],
            "capabilities": [*offered, *ALWAYS_OFFERED],
            "max_message_bytes": 64 * 1024 * 1024,
            "target": msgspec.to_builtins(self._target.info),
            **overrides,
        }

    def wait_for_response(self, id: object, timeout: float = RESPONSE_TIMEOUT_S) -> Frame:
        """Wait for the response to ``id``, serving operations meanwhile."""
        method = self._pending.get(id_key(id), "a request")
        received = self.read_until(lambda frame: is_response(frame, id), timeout)
        if received is None:
            silent = not any(frame.startswith("<") for frame in self.log.frames)
            hint = ": its stdout was empty; does it flush every line?" if silent else ""
            raise ConformanceError(
                f"no response to {method} with id {id_key(id)} within {timeout:g} s{hint}"
            )
        return received

    def call(
        self, method: str, params: object, *, hold_at: int = 0, id: object = None
    ) -> CallOutcome:
        """Run a call until it returns, or until operation ``hold_at``, which is left pending."""
        id = self.send_request(method, params, id)
        count = 0

        def stop(frame: Frame) -> bool:
            nonlocal count
            if is_op(frame):
                count += 1
                return count == hold_at
            return is_response(frame, id)

        received = self.read_until(stop)
        if received is None:
            hint = "the plugin is slow or stuck; try --params that need less work"
            raise ConformanceError(
                f"no response to {method} within {RESPONSE_TIMEOUT_S:g} s: {hint}"
            )
        if is_op(received):
            return CallOutcome(held=received, op_count=count, id=id)
        return CallOutcome(response=received, op_count=count, id=id)

    def read_until(
        self, stop: Callable[[Frame], bool], timeout: float = RESPONSE_TIMEOUT_S
    ) -> Frame | None:
        """Return the first frame that satisfies ``stop``, or None on timeout.

        Operations before it are served. Raises :class:`ConformanceError` if the process ends.
        """
        self.has_timed_out = False
        deadline = time.monotonic() + timeout
        while (remaining := deadline - time.monotonic()) > 0:
            try:
                raw = self.driver.read_line(remaining)
            except ProcessEndedError as exc:
                raise ConformanceError(str(exc)) from exc
            frame = self._read(raw) if raw is not None else None
            if frame is None:
                continue
            if stop(frame):
                return frame
            if is_op(frame):
                self.serve(frame)
        self.has_timed_out = True
        return None

    def serve_until_response(
        self, id: object, serve: Callable[[Frame], None], timeout: float = RESPONSE_TIMEOUT_S
    ) -> Frame | None:
        """Pass operations to ``serve``. Return the response, or None if a wait times out."""
        while frame := self.read_until(lambda new: is_op(new) or is_response(new, id), timeout):
            if not is_op(frame):
                return frame
            serve(frame)
        return None

    def listen(self, seconds: float) -> None:
        """Read unsolicited frames for a while."""
        self.read_until(lambda frame: False, seconds)
        self.has_timed_out = False  # no frame was due

    def serve(self, op: Frame) -> None:
        """Perform an operation on the target and respond to it."""
        if self.rejects_operations and not is_cleanup(op):
            self.send_error(op, -32000, "its call was cancelled")
            return
        if mistake := self._mistake_in(op):
            self.send_error(op, -32602, f"{op['method']}: {mistake}")
            return
        self.served.append(signature(op))
        try:
            result = self._target.perform(str(op["method"]), as_dict(op.get("params")))
            self.send({"id": op["id"], "result": result})
        except OperationError as exc:
            self.send_error(op, -32000, str(exc), exc.kind)

    def _mistake_in(self, op: Frame) -> str:
        """Return why a run would reject the members of an extension, if it would."""
        params = as_dict(op.get("params"))
        member = {
            "run_command": params.get("stdin") or params.get("env"),
            "forward": params.get("path"),
        }
        if not (member.get(str(op["method"])) or params.get("as_login") or params.get("as_user")):
            return ""
        try:
            typed = msgspec.convert(params, HANDLE_OPERATIONS[str(op["method"])].params)
            require_extension(typed, self._capabilities)
        except ValueError as exc:
            return str(exc)
        return ""

    def send_error(self, op: Frame, code: int, message: str, kind: str = "") -> None:
        """Answer an operation with an error."""
        data = {"data": {"kind": kind}} if kind else {}
        self.send({"id": op["id"], "error": {"code": code, "message": message, **data}})

    def _read(self, raw: bytes) -> Frame | None:
        """Parse and check a line. Return None if it is not a usable frame."""
        if not raw.strip():
            return None
        hide_named_secret(raw)
        shown = without_input(raw)
        self.log.add("<", shown)
        if self._limit and len(raw) > self._limit:
            message = f"a frame of {len(raw)} bytes exceeds the agreed limit of {self._limit}"
            self._record_violation("V2-OV-03", message)
        try:
            value: object = json.loads(raw)
        except (ValueError, RecursionError):
            self._record_violation("V2-SO-01", f"not JSON: {excerpt(shown, 200)!r}")
            return None
        if not isinstance(value, dict):
            self._record_violation("V2-SO-01", f"not a JSON object: {excerpt(raw, 200)!r}")
            return None
        # A member that is null counts as absent, except for the id.
        pairs = cast("Frame", value).items()
        frame = {name: item for name, item in pairs if item is not None or name == "id"}
        if error := frame_error(frame):
            self._record_violation("V2-FR-01", error)
        elif not self._initialized and not is_response(frame, None, any_id=True):
            self._record_violation("V2-OR-03", "a frame arrived before initialize was answered")
        if "method" in frame:
            self._on_call(frame)
        elif "id" in frame:
            return self._on_response(frame)
        return frame

    def _on_call(self, frame: Frame) -> None:
        params = as_dict(frame.get("params"))
        match frame["method"]:
            case "output":
                self._monitor.output_count += 1
                self._output.append(str(params.get("line")))
                if not {"initialize", *_CALLS} & set(self._pending.values()):
                    self._record_violation("V2-OR-04", "output arrived while no call was in flight")
            case "progress":
                self.progress.append(params)
            case "task_progress":
                self.task_progress.append(params)
            case "cancel":
                self.rejects_operations = False
                self.abandoned.add(id_key(params.get("id")))
            case "mask" if MASKING in self._capabilities:
                self._on_mask(frame, params.get("text"))
            case _ if "id" in frame and frame["method"] not in OPS:
                self.send_error(frame, -32601, "unknown method")
            case _:
                pass

    def _on_mask(self, frame: Frame, text: object) -> None:
        """Answer ``mask`` as the host does. It is no operation, so no scenario holds it back."""
        if "id" not in frame:
            self.mask_mistake = "mask has no id: send it as a request, and wait for its result"
        elif not isinstance(text, str):
            self.mask_mistake = "mask needs the string text"
            self.send_error(frame, -32602, self.mask_mistake)
        else:
            is_new = len(text) >= MIN_SECRET_CHARS and text not in self._masked
            if is_new and any(text in line for line in self._output):
                self.mask_mistake = "its output showed a secret before it was masked: mask it first"
            self._masked.add(text)
            self.send({"id": frame["id"], "result": {}})

    def _on_response(self, frame: Frame) -> Frame | None:
        """Match a response to its request. Return None if it is unsolicited."""
        id = frame["id"]
        method = self._pending.pop(id_key(id), None)
        # The plugin may have changed the id's type, as from 7 to "7" or 7.0. Report that, and treat
        # the frame as the response anyway, so that the scenario can continue.
        if method is None and not isinstance(id, bool):
            similar = [
                pending
                for pending in self._pending
                if id is not None and _untyped(pending) == _untyped(id_key(id))
            ]
            if similar:
                self._record_violation(
                    "V2-ID-01", f"the id {similar[0]} was echoed as {id_key(id)}"
                )
                method = self._pending.pop(similar[0])
                frame = {**frame, "id": json.loads(similar[0])}
        if method is None and id is not None:
            self._record_violation("V2-ID-03", f"unexpected response with id {id_key(id)}")
            return None
        if method is not None and method in _CALLS:
            # As in a run, the end of a call closes its forwards, whose failure joins its error.
            result = as_dict(frame.get("result"))
            own_error = str(result.get("error") or "")
            error = self._target.forwards.end(method, own_error)
            if error != own_error and "result" in frame:
                frame = {**frame, "result": {**result, "error": error}}
        if method == "initialize" and error_code(frame) is None:
            self._initialized = True
            listed = as_list(as_dict(frame.get("result")).get("capabilities"))
            self._capabilities = [str(name) for name in listed]
        return frame

    def _record_violation(self, id: str, message: str) -> None:
        """Record a violation unless the requirement already has one."""
        self._monitor.violations.setdefault(id, Violation(message, self.log.frames))


def hide_named_secret(line: bytes) -> None:
    """If the line is a ``mask`` request, hide its text before any excerpt can cut it."""
    if b'"mask"' not in line:
        return
    with suppress(ValueError, RecursionError):
        frame = as_dict(json.loads(line))
        if frame.get("method") == "mask" and (text := as_dict(frame.get("params")).get("text")):
            PROCESS_SECRETS.hide(str(text))


def encode_frame(frame: Mapping[str, object]) -> bytes:
    """Encode a frame as a line."""
    return serialize({"jsonrpc": "2.0", **frame}).encode(errors="backslashreplace") + b"\n"


def serialize(frame: Frame) -> str:
    """Serialize a frame as the host does, for plugins that match text instead of parsing JSON."""
    text = json.dumps(frame, ensure_ascii=False, separators=(",", ":"))
    return escape_line_ends(text.encode(errors="surrogatepass")).decode(errors="surrogatepass")


def id_key(id: object) -> str:
    """Return a key for an id that distinguishes 7 from "7" and 1 from true."""
    return json.dumps(id)


def _untyped(id_text: str) -> str:
    """Return an id's text without its type."""
    return id_text.strip('"').removesuffix(".0")


def is_op(frame: Frame) -> bool:
    """Return whether the frame requests a handle operation."""
    return "id" in frame and frame.get("method") in OPS


def signature(op: Frame) -> int:
    """Return a number that recognizes the same operation in another call."""
    params = as_dict(op.get("params"))
    return hash(repr((op["method"], params.get("script"), params.get("path"))))


def is_cleanup(op: Frame) -> bool:
    """Return whether the plugin marked an operation as clean-up."""
    return as_dict(op.get("params")).get("cleanup") is True


def is_response(frame: Frame, id: object, *, any_id: bool = False) -> bool:
    return "method" not in frame and "id" in frame and (any_id or id_key(frame["id"]) == id_key(id))
