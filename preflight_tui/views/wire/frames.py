"""Track plugin protocol frames: pair requests with responses and detect violations."""

from __future__ import annotations

import re
from collections import OrderedDict, deque
from itertools import chain, islice
from operator import attrgetter

import msgspec

from preflight.events import CancelSent, PluginStopped, PluginWarning, WireFrame
from preflight.events.types import timestamp
from preflight.plugins.protocol import LATER_VERSIONS
from preflight_tui.views.logs.search import matches_all, parse_query
from preflight_tui.views.text.clock import format_duration, parse_timestamp
from preflight_tui.views.text.sanitize import plain

MAX_FRAMES = 5_000
"""The number of frames kept in memory. Older ones remain in the record."""

_MAX_PINNED = 2_000  # older frames that stay: handshakes, and the last ones before a crash
_PINNED_BY_CRASH = 21
_MAX_FAULTS = 200
_MAX_ANSWERED = 1_000
_RESPONSES = frozenset({"result", "error"})
_UNPARSABLE = {"invalid": "line is not JSON", "oversize": "line exceeds the size limit"}
_CODE = re.compile(r'"code"\s*:\s*(-?\d+)')
_ID = re.compile(r'"id"\s*:\s*(?:"([^"]*)"|(-?\d+))')
_LATER_OFFER = f'"min_protocol_version":{LATER_VERSIONS[0]},'
_ERROR_TEXT = re.compile(r'"error"\s*:\s*"[^"]')

# Error codes that report a protocol violation by the peer.
_VIOLATIONS = {
    -32700: "invalid JSON rejected",
    -32600: "invalid request rejected",
    -32020: "oversized message rejected",
}
_NOT_INITIALIZED = -32011

_Key = tuple[str, str, str, str]


class Frame(msgspec.Struct):
    """A numbered frame and the numbers of its related frames, or -1.

    ``pair`` links a request to its response, and a response or cancel to its request. ``cancel``
    links a request to its cancel, which starts a grace period of ``grace_s``. ``fault`` describes a
    violation. ``lost_at`` is when the process exited without responding. ``has_failed`` marks a
    call whose result, or that of one of its items, has an error. ``was_retried`` marks an
    ``initialize`` that the plugin refused, so that a new process was offered the later version.
    """

    number: int
    event: WireFrame
    text: str
    at: float
    pair: int = -1
    cancel: int = -1
    grace_s: float = 0.0
    fault: str = ""
    lost_at: float = 0.0
    is_pinned: bool = False
    has_failed: bool = False
    was_retried: bool = False

    @property
    def is_request(self) -> bool:
        """Whether the frame expects a response."""
        kind = self.event.kind
        return self.event.id is not None and kind not in _RESPONSES and kind not in _UNPARSABLE

    @property
    def is_response(self) -> bool:
        """Whether the frame is a result or an error."""
        return self.event.kind in _RESPONSES

    @property
    def code(self) -> int | None:
        """The error code, if the frame is an error."""
        match = _CODE.search(self.event.preview) if self.event.kind == "error" else None
        return int(match[1]) if match else None


class Fault(msgspec.Struct, frozen=True):
    """A protocol violation. ``number`` is the offending frame, or -1."""

    ts: str
    plugin: str
    target: str
    text: str
    number: int = -1


class Wire:
    """The most recent frames, the requests in flight and the protocol violations."""

    def __init__(self) -> None:
        self.frames: deque[Frame] = deque(maxlen=MAX_FRAMES)
        self.faults: deque[Fault] = deque(maxlen=_MAX_FAULTS)
        self._pinned: OrderedDict[int, Frame] = OrderedDict()  # those that have left ``frames``
        self._grace_s = 0.0
        self.fault_count = 0
        self.count = 0
        self.skipped = 0
        """The number of frames that the engine did not record."""
        self._last_at: dict[tuple[str, str], float] = {}
        self.bytes = 0
        self.changed = False
        self._open: dict[_Key, Frame] = {}
        self._answered: OrderedDict[_Key, int] = OrderedDict()
        self._seen_from_start: set[tuple[str, str]] = set()  # instances seen since their handshake
        self._last_offer: dict[tuple[str, str], Frame] = {}  # each instance's latest initialize
        self.is_traced = False
        """Whether frames arrive as they pass, and not only the few that are always kept."""

    @property
    def dropped(self) -> int:
        """The number of frames that have left ``frames``."""
        return self.count - len(self.frames)

    @property
    def in_flight(self) -> list[Frame]:
        """The unanswered requests, oldest first."""
        return list(self._open.values())

    def is_in_flight(self, frame: Frame) -> bool:
        """Return whether a frame is an unanswered request."""
        return frame.is_request and self._open.get(_key(frame.event)) is frame

    def get(self, number: int) -> Frame | None:
        """Return a frame by number, or None if it is not in memory."""
        at = number - self.dropped
        return self.frames[at] if 0 <= at < len(self.frames) else self._pinned.get(number)

    def matching(self, text: str) -> list[Frame]:
        """Return the frames that match a query, in the order in which they passed."""
        terms = parse_query(text.lower())
        frames = sorted(chain(self._pinned.values(), self.frames), key=attrgetter("at"))
        return [frame for frame in frames if not terms or matches_all(terms, frame.text)]

    def newest(self, target: str, task: str, count: int) -> list[Frame]:
        """Return the last ``count`` frames of a task, or of the target if ``task`` is empty."""
        frames = (
            frame
            for frame in reversed(self.frames)
            if frame.event.target == target and task in ("", frame.event.task)
        )
        return [*islice(frames, count)][::-1]

    def frame(self, event: WireFrame) -> None:
        """Record a frame and link it to related ones."""
        at = parse_timestamp(event.ts) - (event.age_ms or 0) / 1000
        process = event.plugin, event.target
        # Times are rounded, which must not put an answer before its request.
        at = self._last_at[process] = max(at, self._last_at.get(process, at))
        if event.age_ms:
            event = msgspec.structs.replace(event, ts=timestamp(at))
        if len(self.frames) == MAX_FRAMES and (oldest := self.frames[0]).is_pinned:
            self._pinned[oldest.number] = oldest
            if len(self._pinned) > _MAX_PINNED:
                self._pinned.popitem(last=False)
        number = "" if event.id is None else f"id={event.id}"
        direction = "to-plugin" if event.dir == "out" else "to-host"
        fields = (event.plugin, event.target, event.task, direction, event.kind, number)
        frame = Frame(self.count, event, plain(" ".join(fields)).lower(), at)
        self.frames.append(frame)
        self.is_traced = self.is_traced or event.age_ms is None
        self.count += 1
        self.skipped += event.skipped
        self.bytes += event.bytes
        self.changed = True
        if event.kind == "initialize":
            self._seen_from_start.add(process)
            frame.is_pinned = True
            if _LATER_OFFER in event.preview and process in self._last_offer:
                self._last_offer[process].was_retried = True
            self._last_offer[process] = frame
        if event.skipped:
            self._seen_from_start.discard(process)
        if _reports_failure(event):
            self._on_failure(frame)
        if frame.is_response:
            self._on_response(frame)
        elif frame.is_request:
            self._on_request(frame)
        elif event.kind == "cancel":
            self._on_cancel(frame)
        elif event.kind in _UNPARSABLE:
            self._on_unparsable(frame)

    def cancel_sent(self, event: CancelSent) -> None:
        """Record the grace period of a cancelled request."""
        self._grace_s = event.grace_ms / 1000  # for requests that are emitted later
        request = self._open.get((event.plugin, event.target, "out", str(event.request_id)))
        if request is not None:
            request.grace_s = self._grace_s

    def stopped(self, event: PluginStopped) -> None:
        """Mark the open requests of an exited process as lost."""
        if event.how != "closed":
            for frame in self.newest(event.target, "", _PINNED_BY_CRASH):
                frame.is_pinned = True
        for key in [key for key in self._open if key[:2] == (event.plugin, event.target)]:
            self._open.pop(key).lost_at = parse_timestamp(event.ts)
            self.changed = True
        for key in [key for key in self._answered if key[:2] == (event.plugin, event.target)]:
            del self._answered[key]  # the next process reuses the IDs

    def warning(self, event: PluginWarning) -> None:
        """Record a violation that the engine reports while frames are not being recorded."""
        if not self.is_traced and event.kind in ("protocol_violation", "stdout_noise"):
            self._add_fault(Fault(event.ts, plain(event.plugin), event.target, plain(event.detail)))

    def _on_failure(self, frame: Frame) -> None:
        event = frame.event
        number = str(event.id) if frame.is_response else _id_in_params(event)
        if call := self._open.get((event.plugin, event.target, "out", number)):
            call.has_failed = True

    def _on_request(self, frame: Frame) -> None:
        key = _key(frame.event)
        if key in self._open:
            self._fault(frame, f"id {frame.event.id} is already in flight")
            return
        self._open[key] = frame
        self._answered.pop(key, None)

    def _on_unparsable(self, frame: Frame) -> None:
        """Record an unparsable line and close the request that it appears to answer."""
        request = self._open.pop(_request_key(frame.event), None)
        if request is not None:
            frame.pair, request.pair = request.number, frame.number
        self._fault(frame, _UNPARSABLE[frame.event.kind])

    def _on_response(self, frame: Frame) -> None:
        event = frame.event
        key = _request_key(event)
        request = self._open.pop(key, None)
        if request is None:
            if key[:2] in self._seen_from_start or key in self._answered or event.id is None:
                self._fault(frame, self._describe_unmatched(key, frame))
            return  # the request may predate the recording
        frame.pair, request.pair = request.number, frame.number
        frame.is_pinned = request.is_pinned
        self._answered[key] = request.number
        if len(self._answered) > _MAX_ANSWERED:
            self._answered.popitem(last=False)
        cancel = self.get(request.cancel)
        delay = frame.at - cancel.at if cancel is not None else 0.0
        if request.grace_s and delay > request.grace_s:
            grace = format_duration(request.grace_s)
            message = f"answered {format_duration(delay)} after the cancel, {grace} allowed"
            self._fault(frame, message)
        elif frame.code == _NOT_INITIALIZED:
            message = f"{plain(request.event.kind)} before initialize was answered"
            self._fault(frame, f"{message}: refused ({_NOT_INITIALIZED})")
        elif frame.code in _VIOLATIONS:
            self._fault(frame, f"{_VIOLATIONS[frame.code]} ({frame.code})")

    def _describe_unmatched(self, key: _Key, frame: Frame) -> str:
        if frame.event.id is None:
            message = _VIOLATIONS.get(frame.code or 0, "error without a request ID")
            return f"{message} ({frame.code})" if frame.code else message
        if key in self._answered:
            frame.pair = self._answered[key]
            return f"id {frame.event.id} was already answered"
        return f"no request has id {frame.event.id}"

    def _on_cancel(self, frame: Frame) -> None:
        event = frame.event
        request = self._open.get((event.plugin, event.target, event.dir, _id_in_params(event)))
        if request is not None:
            frame.pair, request.cancel = request.number, frame.number
            if event.dir == "out":
                request.grace_s = self._grace_s

    def _fault(self, frame: Frame, message: str) -> None:
        frame.fault = plain(message)
        event = frame.event
        if event.age_ms is not None:  # the engine has already warned about it
            return
        self._add_fault(
            Fault(event.ts, plain(event.plugin), plain(event.target), frame.fault, frame.number)
        )

    def _add_fault(self, fault: Fault) -> None:
        self.faults.append(fault)
        self.fault_count += 1
        self.changed = True


class _Outcome(msgspec.Struct):
    """The members of a message in which a plugin reports a failed task or item."""

    error: str | None = None
    result: _Outcome | None = None
    params: _Outcome | None = None
    results: list[_Outcome] = []

    @property
    def has_error(self) -> bool:
        inner = (self.result, self.params, *self.results)
        return bool(self.error) or any(each.has_error for each in inner if each)


def _reports_failure(event: WireFrame) -> bool:
    is_result = event.dir == "in" and event.kind in ("result", "progress")
    if not is_result or not _ERROR_TEXT.search(event.preview):
        return False
    try:
        return msgspec.json.decode(event.preview, type=_Outcome).has_error
    except msgspec.DecodeError:  # the preview ends early
        return True


def _id_in_params(event: WireFrame) -> str:
    match = _ID.search(event.preview)
    return (match[1] or match[2]) if match else ""


def _request_key(event: WireFrame) -> _Key:
    return (event.plugin, event.target, "in" if event.dir == "out" else "out", str(event.id))


def _key(event: WireFrame) -> _Key:
    return (event.plugin, event.target, event.dir, str(event.id))
