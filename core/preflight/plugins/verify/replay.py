"""Replay a wire trace against a plugin, without an engine or a target.

``plugin replay`` calls :func:`read_recordings`, and then :func:`replay` for a recorded process. The
replay starts the plugin, sends it the host's recorded frames, and compares the plugin's frames with
the recorded ones. It stops at the first difference.

The order of some frames depends on timing, so a recording is divided in two ways:

- A *segment* is a stretch of the recording that must be complete before the next one begins. Each
  request or notification of the host, and each response of the plugin, is a segment of its own.
  The frames between those, which are the plugin's operations and output, form another segment.
- A *lane* holds the frames of a segment whose order is fixed. Frames of different lanes may arrive
  in any order. The operations of a sequential call share one lane, whereas a concurrent batch has
  a lane for each operation. The result of each batch item has its own lane.

Some differences do not count: the plugin's request ids, its version, and anything in the handshake
that was not negotiated. A masked secret matches any text. A trace that was recorded with an older
SDK must still match, so the members that the SDK has added since are ignored, and an old SDK
message matches its current wording. Of the SDK's message for a failed command, only the exit code
is compared, because SDKs quote the command's output in different ways.
"""

from __future__ import annotations

import json
import re
from base64 import b64decode
from collections import deque
from collections.abc import Iterator, Mapping, Sequence
from contextlib import suppress
from pathlib import Path
from typing import cast

import msgspec

from preflight.errors import ConfigError, PluginError
from preflight.events.masking import MASK
from preflight.events.masking.process_secrets import PROCESS_SECRETS
from preflight.parsing.nested import as_dict, as_list
from preflight.plugins.command_input import without_input
from preflight.plugins.extensions import PARAMS_SCHEMA
from preflight.plugins.protocol import read_handshake
from preflight.plugins.trace import TRACE_FORMAT
from preflight.plugins.verify.conversation import Frame, hide_named_secret, id_key, serialize
from preflight.plugins.verify.driver import Driver, ProcessEndedError
from preflight.plugins.verify.sdk_messages import with_current_wording

_MESSAGE_MEMBERS = ("/error", "/message", "/line")  # never a script, a path or file content
# The part of the path of a plugin's own file that differs in a bundle, or in another checkout.
_PLUGIN_FOLDER = re.compile(r"^.*[/\\](?=preflight-plugin-[^/\\]+\.files\b)")
_EDITOR_PARAM = "as for the module file"  # describes the params that FileEditor adds by itself
# Up to release 0.15, the output followed these words. Now they are in parentheses after the cause.
_COMMAND_FAILED = re.compile(r"the command ended with exit code (-?\d+)")
_MIN_WAIT_S = 10.0  # timeout for a frame that was immediate in the trace
_LISTEN_S = 0.2  # wait for unexpected frames at the end
_SHOWN_CHARS = 1000

_MAIN = ""  # the name of the lane for all frames that have no lane of their own
_NO_FORWARD = {"code": -32000, "message": "forward: a replay reaches no service"}


class TraceLine(msgspec.Struct, frozen=True, kw_only=True):
    """One line of a trace. If it was not a JSON object, ``frame`` is None and ``text`` is set."""

    t_ms: float
    dir: str
    plugin: str
    pid: int
    target: str = ""
    frame: Frame | None = None
    text: str = ""


class Recording(msgspec.Struct, frozen=True, kw_only=True):
    """The trace entries of one plugin process, with their line numbers."""

    pid: int
    target: str
    entries: list[tuple[int, TraceLine]]

    @property
    def device_address(self) -> str:
        """The address that the plugin was given to talk to a device, or an empty string."""
        for _, entry in self.entries:
            if entry.frame and entry.frame.get("method") == "initialize":
                target = as_dict(as_dict(entry.frame.get("params")).get("target"))
                return str(target.get("address") or "")
        return ""


def read_recordings(path: Path, plugin: str) -> list[Recording]:
    """Return a plugin's recordings in process start order. Raises :class:`ConfigError`."""
    entries = list(_entries(path))
    recordings: dict[tuple[str, int], Recording] = {}
    for number, entry in entries:
        if entry.plugin == plugin:
            recording = recordings.setdefault(
                (entry.target, entry.pid), Recording(pid=entry.pid, target=entry.target, entries=[])
            )
            recording.entries.append((number, entry))
    if not recordings:
        available = ", ".join(sorted({entry.plugin for _, entry in entries})) or "none"
        raise ConfigError(f"{path}: no frames for plugin {plugin!r}; it contains: {available}")
    return list(recordings.values())


def _entries(path: Path) -> Iterator[tuple[int, TraceLine]]:
    try:
        with path.open("rb") as file:
            for number, line in enumerate(file, 1):
                if number == 1:
                    _check_header(path, line)
                elif line.endswith(b"\n"):  # skip a truncated last line
                    yield number, msgspec.json.decode(line, type=TraceLine)
    except OSError as exc:
        raise ConfigError(f"{path}: {exc.strerror}") from exc
    except (msgspec.DecodeError, UnicodeDecodeError) as exc:
        raise ConfigError(f"{path}: not a wire trace: {exc}") from exc


def _check_header(path: Path, line: bytes) -> None:
    if as_dict(msgspec.json.decode(line)).get("trace") != TRACE_FORMAT:
        raise ConfigError(f"{path}: not a wire trace of format {TRACE_FORMAT}")


class Difference(msgspec.Struct, frozen=True, kw_only=True):
    """The first mismatch, as printed in JSON output. ``line`` is the 1-based trace line.

    ``masked_line`` is the last line up to there in which the plugin was sent a masked secret, or 0.
    """

    line: int
    summary: str = msgspec.field(name="words")
    then: str
    now: str
    masked_line: int = 0


class _MismatchError(Exception):
    def __init__(self, line: int, summary: str, then: str, now: str) -> None:
        super().__init__(summary)
        then, now = PROCESS_SECRETS.mask(then), PROCESS_SECRETS.mask(now)
        self.difference = Difference(
            line=line, summary=summary, then=then[:_SHOWN_CHARS], now=now[:_SHOWN_CHARS]
        )


def replay(
    command: Sequence[str], environment: Mapping[str, str], recording: Recording
) -> Difference | None:
    """Replay a recording and return the first difference. Raises ``OSError`` on a failed start."""
    with Driver(command, environment) as driver:
        player = _Player(driver)
        try:
            player.play(recording)
        except _MismatchError as exc:
            masked = [
                line
                for line, entry in recording.entries
                if line <= exc.difference.line and entry.dir == "out" and _has_mask(entry.frame)
            ]
            summary = exc.difference.summary
            if player.has_refused_forward:
                summary += ", after a forward, which a replay refuses"
            line = max(masked, default=0)
            return msgspec.structs.replace(exc.difference, summary=summary, masked_line=line)
    return None


def _has_mask(frame: Frame | None) -> bool:
    """Return whether a host frame has a masked secret, even inside base64."""
    result = as_dict((frame or {}).get("result"))
    for name in ("data", "stdout_b64", "stderr_b64"):
        with suppress(ValueError):
            if MASK.encode() in b64decode(str(result.get(name, ""))):
                return True
    return MASK in serialize(frame or {})


class _Player:
    """The state of one replay."""

    def __init__(self, driver: Driver) -> None:
        self._driver = driver
        self.has_refused_forward = False
        self._received: deque[_Message] = deque()  # read but not yet compared
        self._ids: dict[str, object] = {}  # recorded operation id -> current id
        self._requests: dict[str, Frame] = {}  # the host's unanswered requests

    def play(self, recording: Recording) -> None:
        before_ms = recording.entries[0][1].t_ms
        for segment in _segments(recording):
            wait_s = _MIN_WAIT_S + 2 * (segment.until_ms - before_ms) / 1000
            before_ms = segment.until_ms
            while True:
                for lane in segment.lanes:
                    while lane and lane[0].by_host:
                        self._send(lane.popleft())
                # Each unfinished lane now begins with a frame that the plugin must send.
                unfinished = [lane for lane in segment.lanes if lane]
                if not unfinished:
                    break
                self._match_next(unfinished, wait_s)
        if not self._requests:  # otherwise the trace ends during a call
            self._expect_silence(recording.entries[-1][0])

    def _send(self, message: _Message) -> None:
        frame = message.frame
        if frame is None:
            self._driver.write(message.text.encode() + b"\n")
            return
        if "method" not in frame:
            if "handle" in as_dict(frame.get("result")):
                # A forward: by now, its recorded address may belong to any service of this machine.
                frame = {"jsonrpc": "2.0", "id": frame.get("id"), "error": _NO_FORWARD}
                self.has_refused_forward = True
            frame = {**frame, "id": self._ids.get(id_key(frame.get("id")), frame.get("id"))}
        elif "id" in frame:
            self._requests[id_key(frame["id"])] = frame
        self._driver.write(serialize(frame).encode() + b"\n")

    def _match_next(self, lanes: Sequence[deque[_Message]], wait_s: float) -> None:
        """Read the next message and match it with the head of a lane."""
        actual = self._next(lanes[0][0], wait_s)
        for lane in lanes:
            if not self._difference(lane[0], actual):
                self._track_ids(lane.popleft(), actual)
                return
        first = [lane[0] for lane in lanes]
        recorded = max(first, key=lambda item: _similarity(item, actual))
        raise _MismatchError(
            recorded.line, self._difference(recorded, actual), _display(recorded), _display(actual)
        )

    def _next(self, expected: _Message, wait_s: float) -> _Message:
        then = _display(expected)
        try:
            while not self._received:
                raw = self._driver.read_line(wait_s)
                if raw is None:
                    raise _MismatchError(
                        expected.line, f"no frame arrived within {wait_s:.0f} s", then, ""
                    )
                self._received.extend(_parse_line(raw))
        except ProcessEndedError as exc:
            raise _MismatchError(expected.line, "the plugin exited", then, str(exc)) from exc
        return self._received.popleft()

    def _difference(self, recorded: _Message, actual: _Message) -> str:
        """Describe how two messages differ, or return an empty string."""
        if recorded.frame is None or actual.frame is None:
            same = recorded.frame is actual.frame and _text_matches(
                recorded.text.strip(), actual.text
            )
            return "" if same else "a different line arrived"
        is_response = "method" not in recorded.frame
        request = self._requests.get(id_key(recorded.frame.get("id")), {}) if is_response else {}
        expected = _normalize(self._with_current_id(recorded.frame), request)
        found = _normalize(actual.frame, request)
        if request.get("method") == "initialize":
            found = _without_sdk_additions(found, expected)
        pointer = _first_difference(expected, found)
        return "" if pointer is None else f"the frame differs at {pointer or '/'}"

    def _with_current_id(self, frame: Frame) -> Frame:
        """Translate the operation id in a recorded cancel."""
        if frame.get("method") != "cancel":
            return frame
        id = as_dict(frame.get("params")).get("id")
        return {**frame, "params": {"id": self._ids.get(id_key(id), id)}}

    def _track_ids(self, recorded: _Message, actual: _Message) -> None:
        """Record the ids that later frames refer to."""
        if recorded.frame is None or actual.frame is None:
            return
        if "method" not in recorded.frame:
            self._requests.pop(id_key(recorded.frame.get("id")), None)
        elif "id" in recorded.frame:
            self._ids[id_key(recorded.frame["id"])] = actual.frame.get("id")

    def _expect_silence(self, line: int) -> None:
        try:
            raw = b"" if self._received else self._driver.read_line(_LISTEN_S)
        except ProcessEndedError:
            return
        if raw is not None:
            hide_named_secret(raw)
            raw = without_input(raw)
            text = _display(self._received[0]) if self._received else raw.decode("utf-8", "replace")
            raise _MismatchError(line, "an extra frame arrived after the last one", "", text)


def _parse_line(raw: bytes) -> Iterator[_Message]:
    """Yield the messages in a line, or none if it is blank."""
    hide_named_secret(raw)
    raw = without_input(raw)  # as in the trace
    if text := raw.decode("utf-8", "replace").strip():
        frame = _object(raw)
        for item in [None] if frame is None else _split_results(frame):
            yield _Message(item, text)


def _normalize(frame: Frame, request: Frame) -> Frame:
    """Remove the parts of a frame that may differ. ``request`` is what it responds to, if any."""
    if frame.get("method") == "forward":  # the SDKs of earlier traces did not send check
        params = as_dict(frame.get("params"))
        frame = {**frame, "params": {name: params[name] for name in params if name != "check"}}
    if "method" in frame and "id" in frame:
        return {**frame, "id": None}
    if request.get("method") == "initialize" and isinstance(frame.get("result"), dict):
        offer = as_dict(request.get("params"))
        return {**frame, "result": _negotiated(offer, as_dict(frame["result"]))}
    return as_dict(_without_hints(frame))


def _without_sdk_additions(handshake: Frame, recorded: Frame) -> Frame:
    """Remove what today's ``FileEditor`` adds to a schema, if the recorded one did not."""
    result = as_dict(handshake.get("result"))
    schema = as_dict(result.get("params_schema"))
    old = as_dict(as_dict(as_dict(recorded.get("result")).get("params_schema")).get("properties"))
    if not old or "properties" not in schema:
        return handshake
    properties: Frame = {}
    for name, value in as_dict(schema["properties"]).items():
        field = as_dict(value)
        if name not in old and field.get("description") == _EDITOR_PARAM:
            continue
        if field.get("format") == "text" and "format" not in as_dict(old.get(name)):
            properties[name] = {key: field[key] for key in field if key != "format"}
        else:
            properties[name] = value
    return {
        **handshake,
        "result": {**result, "params_schema": {**schema, "properties": properties}},
    }


def _without_hints(value: object) -> object:
    """Remove ``error_depends_on``, which the SDKs of earlier traces did not send."""
    if isinstance(value, list):
        return [_without_hints(entry) for entry in cast("list[object]", value)]
    if isinstance(value, dict):
        found = cast("Frame", value)
        return {name: _without_hints(found[name]) for name in found if name != "error_depends_on"}
    return value


def _negotiated(offer: Frame, result: Frame) -> Frame:
    """Reduce an ``initialize`` result to what takes effect with the recorded host's offer."""
    try:
        host = msgspec.convert(offer, _HostOffer)
        handshake = read_handshake(
            msgspec.Raw(json.dumps(result)),
            path="",
            versions=(host.min_protocol_version, host.protocol_version),
            capabilities=host.capabilities,
        )
    except (msgspec.ValidationError, PluginError):
        return {**result, "version": ""}  # nothing was negotiated, so compare it as sent
    has_schemas = handshake.has(PARAMS_SCHEMA)
    return {
        "protocol_version": handshake.protocol_version,
        "name": handshake.name,
        "capabilities": handshake.capabilities.negotiated,
        "max_message_bytes": min(handshake.max_message_bytes, host.max_message_bytes),
        "params_schema": handshake.params_schema if has_schemas else None,
        "config_schema": handshake.config_schema if has_schemas else None,
    }


class _HostOffer(msgspec.Struct):
    protocol_version: int
    min_protocol_version: int
    capabilities: tuple[str, ...]
    max_message_bytes: int


def _first_difference(recorded: object, actual: object, pointer: str = "") -> str | None:
    """Return the JSON Pointer of the first difference, or None. The root's pointer is empty."""
    if isinstance(recorded, dict) and isinstance(actual, dict):
        old, new = cast("Frame", recorded), cast("Frame", actual)
        added = [name for name in new if name not in old]
        for name in [*old, *added]:
            if name not in old or name not in new:
                return f"{pointer}/{name}"
            difference = _first_difference(old[name], new[name], f"{pointer}/{name}")
            if difference is not None:
                return difference
        return None
    if isinstance(recorded, list) and isinstance(actual, list):
        old_items, new_items = cast("list[object]", recorded), cast("list[object]", actual)
        for index, (old_item, new_item) in enumerate(zip(old_items, new_items, strict=False)):
            difference = _first_difference(old_item, new_item, f"{pointer}/{index}")
            if difference is not None:
                return difference
        return None if len(old_items) == len(new_items) else pointer
    return None if _value_matches(cast("object", recorded), actual, pointer) else pointer


def _value_matches(recorded: object, actual: object, pointer: str) -> bool:
    """Compare the two values at ``pointer``, which are not both objects or both arrays."""
    if isinstance(recorded, str) and isinstance(actual, str):
        if pointer == "/params/source":
            recorded, actual = _PLUGIN_FOLDER.sub("", recorded), _PLUGIN_FOLDER.sub("", actual)
        if _text_matches(recorded, actual):
            return True
        if not pointer.endswith(_MESSAGE_MEMBERS):
            return False
        reworded = with_current_wording(recorded)
        return _text_matches(reworded, actual) or _is_same_command_failure(recorded, actual)
    if isinstance(recorded, str) and MASK in recorded and isinstance(actual, int | float):
        return _text_matches(recorded, str(actual))  # a secret that was sent as a number
    if isinstance(recorded, bool) != isinstance(actual, bool):  # in Python, True == 1
        return False
    return recorded == actual


def _is_same_command_failure(recorded: str, actual: str) -> bool:
    """Return whether both texts have the SDK's message for a command with the same exit code."""
    found = _COMMAND_FAILED.search(recorded)
    if found is None or found[1] not in _COMMAND_FAILED.findall(actual):
        return False
    if f" ({found[0]})" in recorded:  # the plugin's own words cannot be told from the cause
        return True
    plugins_own_words = recorded[: found.start()]
    return _text_matches(plugins_own_words + MASK, actual)


def _text_matches(recorded: str, actual: str) -> bool:
    """Compare strings, treating masked secrets as wildcards."""
    if MASK not in recorded:
        return recorded == actual
    pattern = ".*".join(re.escape(segment) for segment in recorded.split(MASK))
    return re.fullmatch(pattern, actual, re.DOTALL) is not None


def _object(raw: bytes) -> Frame | None:
    try:
        value: object = json.loads(raw)
    except (ValueError, RecursionError):
        return None
    return cast("Frame", value) if isinstance(value, dict) else None


def _display(message: _Message) -> str:
    return message.text if message.frame is None else serialize(message.frame)


class _Message(msgspec.Struct, frozen=True):
    """A frame or one item's result. ``frame`` is None for a line that is not a JSON object."""

    frame: Frame | None
    text: str
    line: int = 0
    by_host: bool = False


class _Segment(msgspec.Struct, frozen=True):
    """Lanes that must all finish before the next segment starts.

    ``until_ms`` is the trace time of the last frame.
    """

    lanes: list[deque[_Message]]
    until_ms: float


def _split_results(frame: Frame) -> Iterator[Frame]:
    """Yield each item result as its own frame, then the rest of the original frame.

    How results are grouped into messages depends on timing, so it must not affect the comparison.
    Numeric progress is dropped for the same reason.
    """
    if frame.get("method") == "task_progress":
        return
    in_progress = frame.get("method") == "progress"
    body = as_dict(frame.get("params" if in_progress else "result"))
    results = body.get("results")
    if not isinstance(results, list):
        yield frame
        return
    id = body.get("id") if in_progress else frame.get("id")
    for result in cast("list[object]", results):
        yield {"jsonrpc": "2.0", "method": "progress", "params": {"id": id, "results": [result]}}
    if not in_progress:
        rest = {name: value for name, value in body.items() if name != "results"}
        yield {**frame, "result": rest}


def _segments(recording: Recording) -> Iterator[_Segment]:
    """Split a recording into segments. Host requests, cancels and their responses stand alone."""
    lanes = _Lanes()
    last_ms = recording.entries[0][1].t_ms
    for line, entry in recording.entries:
        by_host = entry.dir == "out"
        frames: list[Frame | None] = [entry.frame]
        if entry.frame is not None and not by_host:
            frames = list(_split_results(entry.frame))
        for frame in frames:
            message = _Message(frame, entry.text, line, by_host)
            if frame is None:
                lanes.add(message)
                continue
            is_host_call = by_host and "method" in frame
            is_plugin_response = not by_host and "method" not in frame
            if not (is_host_call or is_plugin_response):
                lanes.add(message)
                continue
            yield _Segment(lanes.pop_all(), last_ms)
            yield _Segment([deque([message])], entry.t_ms)
            if is_host_call and "id" in frame:  # a new request, as opposed to a cancel
                lanes = _Lanes(concurrent=_is_concurrent(frame))
        last_ms = entry.t_ms
    yield _Segment(lanes.pop_all(), last_ms)


def _similarity(recorded: _Message, actual: _Message) -> tuple[bool, bool]:
    """Rank a recorded message as the counterpart of a differing one: by item, then by method."""
    old, new = recorded.frame or {}, actual.frame or {}
    same_item = _item_of(as_dict(old.get("params"))) == _item_of(as_dict(new.get("params")))
    same_kind = old.get("method") == new.get("method")
    return same_item and new.get("method") == "progress", same_kind


class _Lanes:
    """The lanes of one call. A ``concurrent`` call has one per item and per operation."""

    def __init__(self, *, concurrent: bool = False) -> None:
        self._is_concurrent = concurrent
        self._lanes: dict[str, deque[_Message]] = {}
        self._ops: dict[str, int] = {}  # the trace line of the latest operation with each id

    def add(self, message: _Message) -> None:
        """Append a message to its lane."""
        name = _MAIN if message.frame is None else self._lane_of(message.frame, message.line)
        self._lanes.setdefault(name, deque()).append(message)

    def pop_all(self) -> list[deque[_Message]]:
        """Return the lanes and start new ones."""
        lanes, self._lanes = list(self._lanes.values()), {}
        return lanes

    def _lane_of(self, frame: Frame, line: int) -> str:
        method, params = frame.get("method"), as_dict(frame.get("params"))
        if method == "progress" or (self._is_concurrent and method == "output"):
            return f"item {_item_of(params)}"
        if not self._is_concurrent:
            return _MAIN
        id = id_key(params.get("id") if method == "cancel" else frame.get("id"))
        if method != "cancel" and method is not None:
            self._ops[id] = line
        return f"operation {self._ops.get(id)}"


def _item_of(params: Frame) -> object:
    """Return the item index in ``output`` or single-result ``progress`` params."""
    results = as_list(params.get("results")) or [params]
    return as_dict(results[0]).get("index")


def _is_concurrent(request: Frame) -> bool:
    concurrency = as_dict(request.get("params")).get("concurrency")
    return isinstance(concurrency, int) and concurrency > 1
