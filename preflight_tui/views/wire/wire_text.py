"""Text of the wire screen: the frame list, frame details, violations and request timelines."""

from __future__ import annotations

import math
from datetime import tzinfo
from itertools import islice
from typing import NamedTuple

import msgspec

from preflight.plugins.rpc.messages import CANCELLED
from preflight_tui.views.text.cells import cell_width, fit_width
from preflight_tui.views.text.clock import format_duration, time_of_day
from preflight_tui.views.text.parts import Part, Parts, label
from preflight_tui.views.text.sanitize import plain
from preflight_tui.views.text.wording import pluralize
from preflight_tui.views.wire.frames import Fault, Frame, Wire

_METHOD_WIDTH = 12  # the longest method name has 11 characters
_STATE_WIDTH = 12
_FIXED_WIDTH = 55  # width of the fixed columns, excluding the size
_SIZE_WIDTH = 8
_GAP = 2
_BAR_WIDTH = 16
_FIRST_CELL_S = 0.1  # time for the bar's first cell; each further cell doubles it
_LABEL_WIDTH = 15  # cells to the left of a timeline
_DURATION_WIDTH = 8  # cells to its right
_MAX_OPS = 4
_SEARCH_LIMIT = 1_000  # frames searched for those related to a request
_NOTIFICATIONS = ("output", "progress")


class Columns(NamedTuple):
    """The widths of the variable columns. A width of 0 hides the column."""

    bytes: int
    plugin: int
    target: int


def allocate_widths(wire: Wire, width: int) -> Columns:
    """Divide ``width`` among the plugin, target and size columns, in that priority."""
    plugin = max((cell_width(plain(frame.event.plugin)) for frame in wire.frames), default=6)
    target = max((cell_width(plain(frame.event.target)) for frame in wire.frames), default=6)
    target = max(target, len("machine"))
    plugin = max(6, min(plugin, width - _FIXED_WIDTH))
    remaining = width - _FIXED_WIDTH - plugin
    target = target if remaining >= target + _GAP else 0
    remaining -= target + _GAP if target else 0
    return Columns(_SIZE_WIDTH if remaining >= _SIZE_WIDTH else 0, plugin, target)


def heading(columns: Columns) -> Parts:
    """Return the column headings for :func:`line`."""
    size = f"{'bytes':>6}  " if columns.bytes else ""
    head = f"  {'time':<12} {'id':>4}  {'method':<{_METHOD_WIDTH}} {'took':>7}  {size}"
    target = f"{'':{_GAP}}machine" if columns.target else ""
    return [(f"{head}{'state':<{_STATE_WIDTH}}{'plugin':<{columns.plugin}}{target}", "muted")]


def line(wire: Wire, frame: Frame, *, zone: tzinfo | None, columns: Columns) -> Parts:
    """Return a frame's list line."""
    event = frame.event
    number = "" if event.id is None else plain(str(event.id))
    duration = event.took_ms
    response = wire.get(frame.pair) if frame.is_request and frame.pair >= 0 else None
    if response is not None:
        duration = (response.at - frame.at) * 1000
    kind = plain(event.kind)
    style = ""
    if frame.fault:
        style = "error"
    elif frame.is_response:
        style = "muted"
    status, state_style = state(wire, frame)
    parts: Parts = [
        arrow(frame),
        (time_of_day(event.ts, zone), "muted"),
        ("…" if event.skipped else " ", "warning"),
        (f"{number[-4:]:>4}  ", ""),
        (f"{fit_width(kind, _METHOD_WIDTH)} ", style),
        (f"{'' if duration is None else format_duration(duration / 1000):>7}  ", ""),
    ]
    if columns.bytes:
        parts.append((f"{event.bytes:>6}  ", "muted"))
    parts.append((f"{fit_width(status, _STATE_WIDTH - 1)} ", state_style))
    parts.append((fit_width(plain(event.plugin), columns.plugin), ""))
    if columns.target:
        parts.append((f"{'':{_GAP}}{plain(event.target)}", "muted"))
    return parts


def arrow(frame: Frame) -> Part:
    """Return the arrow for a frame's direction."""
    return ("⇢ ", "checking") if frame.event.dir == "out" else ("⇠ ", "in")


def state(wire: Wire, frame: Frame) -> Part:
    """Return a frame's short status label."""
    if frame.fault:
        return "! violation", "error"
    if frame.lost_at:
        return "⊗ no answer", "killed"
    if wire.is_in_flight(frame):
        return ("◍ stopping", "stopping") if frame.cancel >= 0 else ("◔ waiting", "checking")
    if frame.is_response and frame.code == CANCELLED:
        return "cancelled", "muted"
    if frame.is_response:
        return ("" if frame.code is None else str(frame.code)), "muted"
    if frame.event.kind == "cancel":
        request = wire.get(frame.pair)
        return (f"of {request.event.id}" if request is not None else "notice"), "stopping"
    return _answer_state(frame, wire.get(frame.pair))


def _answer_state(frame: Frame, response: Frame | None) -> Part:
    if response is None:
        return "", ""
    if frame.was_retried:
        return "- retried", "muted"
    if frame.cancel >= 0 and response.event.kind == "error":
        return "⊘ cancelled", "cancelled"
    if response.event.kind == "result":
        return ("✗ failed", "error") if frame.has_failed else ("✓ answered", "ok")
    if frame.event.dir == "out":
        return "✗ error", "error"
    # The plugin decides whether the error of an operation fails its task.
    is_missing = '"not_found"' in response.event.preview
    return ("- no file", "muted") if is_missing else ("- error", "warning")


def flight_lines(wire: Wire, now: float) -> list[Parts]:
    """List the unanswered requests with their ages, those sent to plugins first.

    The bars are logarithmic, so they suit both seconds and hours.
    """
    name_width = max((cell_width(_name(frame)) for frame in wire.in_flight), default=0)
    frames = sorted(wire.in_flight, key=lambda frame: frame.event.dir != "out")
    return [_in_flight_line(wire, frame, now, min(name_width, 20)) for frame in frames]


def _in_flight_line(wire: Wire, frame: Frame, now: float, name_width: int) -> Parts:
    duration = max(0.0, now - frame.at)
    cells = min(_BAR_WIDTH, round(math.log2(1 + duration / _FIRST_CELL_S)))
    cancel = wire.get(frame.cancel)
    style, note = ("stopping", "") if cancel is not None else ("checking", "")
    if cancel is not None:
        remaining = max(0.0, cancel.at + frame.grace_s - now)
        cells = (
            min(_BAR_WIDTH, round(_BAR_WIDTH * remaining / frame.grace_s)) if frame.grace_s else 0
        )
        note = f"  cancelled, {remaining:.1f} s left" if frame.grace_s else "  cancelled"
    parts = [arrow(frame), (f"{fit_width(_name(frame), name_width)}  ", ""), ("█" * cells, style)]
    parts += [
        ("░" * (_BAR_WIDTH - cells), "pending"),
        (f"  {format_duration(duration):>7}", style),
        (note, style),
    ]
    return [*parts, (f"  {plain(frame.event.plugin)} on {plain(frame.event.target)}", "muted")]


def fault_lines(wire: Wire, *, zone: tzinfo | None) -> list[Parts]:
    """List the protocol violations, newest first."""
    return [_fault_line(fault, zone) for fault in reversed(wire.faults)]


def _fault_line(fault: Fault, zone: tzinfo | None) -> Parts:
    return [
        ("! ", "error"),
        (time_of_day(fault.ts, zone) + "  ", "muted"),
        (fault.text, "error"),
        (f"  {fault.plugin} on {plain(fault.target)}", "muted"),
    ]


def detail(wire: Wire, frame: Frame, *, zone: tzinfo | None) -> list[Parts]:
    event = frame.event
    direction = "to the plugin" if event.dir == "out" else "from the plugin"
    target_part: Part = (f" on {plain(event.target)}", "muted")
    lines = [
        label(
            "direction",
            [arrow(frame), (direction, ""), (f"  {plain(event.plugin)}", "muted"), target_part],
        ),
        label("sent", [(time_of_day(event.ts, zone), ""), (f"  {event.bytes} bytes", "muted")]),
    ]
    if event.skipped:
        note = f"{pluralize(event.skipped, 'frame')} before this one"
        lines.append(label("not kept", [(note, "muted")]))
    if frame.fault:
        lines.append(label("violation", [(frame.fault, "error")]))
    lines += _pair_lines(wire, frame, zone)
    cancel = wire.get(frame.cancel)
    if cancel is not None:
        delay = format_duration(cancel.at - frame.at)
        note = f"{time_of_day(cancel.event.ts, zone)}, {delay} after it was sent"
        lines.append(label("cancelled", [(note, "stopping")]))
    return lines


def _pair_lines(wire: Wire, frame: Frame, zone: tzinfo | None) -> list[Parts]:
    other = wire.get(frame.pair)
    if other is not None:
        if frame.is_request:
            status = "answered"
        elif frame.event.id is None:
            status = "cancels"
        else:
            status = "answers"
        number = "" if other.event.id is None else f" {plain(str(other.event.id))}"
        text = f"{plain(other.event.kind)}{number}, {format_duration(abs(other.at - frame.at))} "
        text += "later" if other.number > frame.number else "before"
        when = time_of_day(other.event.ts, zone)
        return [label(status, [(f"{when}  ", "muted"), (text, "")])]
    if frame.lost_at:
        return [label("answered", [("never: the process exited", "error")])]
    return [label("answered", [("not yet", "checking")])] if wire.is_in_flight(frame) else []


def pretty(preview: str) -> list[Parts]:
    """Pretty-print a frame's JSON, or return it as is if it is truncated or invalid."""
    try:
        text = msgspec.json.format(preview, indent=2)
    except msgspec.DecodeError:
        raw = plain(preview) if preview else "(content not recorded)"
        return [[(raw, "" if preview else "muted")]]
    return [[(plain(part), "")] for part in text.split("\n")]


def _name(frame: Frame) -> str:
    return f"{plain(str(frame.event.id))} {plain(frame.event.kind)}"


class Scale:
    """Maps the times from ``start`` to ``end`` onto a row of cells."""

    def __init__(self, start: float, end: float, cells: int) -> None:
        self._start = start
        self._length = max(1e-6, end - start)
        self._last = max(1, cells - 1)

    def cell(self, at: float) -> int:
        """Return the cell for a time."""
        fraction = (at - self._start) / self._length
        return max(0, min(self._last, round(fraction * self._last)))

    def bar(self, start: float, end: float, *, open_end: bool = False, mark: float = 0.0) -> str:
        """Draw a time interval, with a cancel symbol at ``mark``."""
        first, last = self.cell(start), self.cell(end)
        inner = ["─"] * (last - first + 1)
        inner[0], inner[-1] = "├", "◔" if open_end else "┤"
        if first == last:
            inner = ["◔" if open_end else "│"]
        if mark and first < self.cell(mark) < last:
            inner[self.cell(mark) - first] = "⊘"
        return " " * first + "".join(inner)

    def point(self, at: float, symbol: str) -> str:
        """Draw a symbol at a time."""
        return " " * self.cell(at) + symbol


def root_of(wire: Wire, frame: Frame) -> Frame | None:
    """Return the host request that a frame belongs to, or None if it is unknown."""
    if not frame.is_request and frame.event.kind not in _NOTIFICATIONS:
        request = wire.get(frame.pair)
        return root_of(wire, request) if request is not None and request.is_request else None
    if frame.event.dir == "out":
        return frame
    at = frame.number - wire.dropped
    before = islice(reversed(wire.frames), max(0, len(wire.frames) - at), None)
    for other in islice(before, _SEARCH_LIMIT):
        covers = other.pair < 0 or other.pair > frame.number
        if (
            other.is_request
            and other.event.dir == "out"
            and _same_instance(other, frame)
            and covers
        ):
            return other
    return None


def timeline(wire: Wire, frame: Frame, *, now: float, width: int) -> list[Parts]:
    """Draw the timeline of the request that a frame belongs to, within ``width`` cells."""
    root = root_of(wire, frame)
    cells = width - _LABEL_WIDTH - _DURATION_WIDTH - 1
    if root is None or cells < 8:
        return []
    cancel = wire.get(root.cancel)
    end = _end_time(wire, root, now)
    last = end if cancel is None else max(end, cancel.at + root.grace_s)
    scale = Scale(root.at, last, cells)
    lines = [_request_bar(wire, root, scale, now)]
    ops = _target_ops(wire, root)
    lines += [_request_bar(wire, op, scale, now) for op in ops[:_MAX_OPS]]
    if len(ops) > _MAX_OPS:
        lines.append([(" " * _LABEL_WIDTH + f"and {len(ops) - _MAX_OPS} more", "muted")])
    if cancel is not None:
        lines += _cancel_lines(wire, root, cancel, scale)
    return lines


def _request_bar(wire: Wire, frame: Frame, scale: Scale, now: float) -> Parts:
    cancel = wire.get(frame.cancel)
    end = _end_time(wire, frame, now)
    bar = scale.bar(
        frame.at, end, open_end=wire.is_in_flight(frame), mark=cancel.at if cancel else 0.0
    )
    name = f"{plain(frame.event.kind)} {plain(str(frame.event.id))}"
    style = "checking" if frame.event.dir == "out" else "in"
    return [_timeline_label(name), (bar, style), (f" {format_duration(end - frame.at)}", "")]


def _cancel_lines(wire: Wire, root: Frame, cancel: Frame, scale: Scale) -> list[Parts]:
    lines: list[Parts] = [[_timeline_label("cancel"), (scale.point(cancel.at, "⇢"), "stopping")]]
    if root.grace_s:
        bar = scale.bar(cancel.at, cancel.at + root.grace_s)
        lines.append(
            [
                _timeline_label("grace"),
                (bar, "stopping"),
                (f" {format_duration(root.grace_s)}", ""),
            ]
        )
    response = wire.get(root.pair)
    if response is not None:
        late = bool(response.fault)
        symbol, style = ("✗", "error") if late else ("✓", "ok")
        delay = (f" +{format_duration(response.at - cancel.at)}", style)
        lines.append(
            [_timeline_label("answered"), (scale.point(response.at, symbol), style), delay]
        )
    elif root.lost_at:
        lines.append([_timeline_label("answered"), ("⊗ never: the process exited", "killed")])
    return lines


def _target_ops(wire: Wire, root: Frame) -> list[Frame]:
    """Return the target operations that the plugin requested while handling ``root``."""
    first = root.number - wire.dropped + 1
    last = root.pair - wire.dropped if root.pair >= 0 else len(wire.frames)
    between = islice(wire.frames, max(0, first), max(0, min(last, first + _SEARCH_LIMIT)))
    return [
        frame
        for frame in between
        if frame.is_request and frame.event.dir == "in" and _same_instance(frame, root)
    ]


def _end_time(wire: Wire, frame: Frame, now: float) -> float:
    response = wire.get(frame.pair)
    if response is not None:
        return response.at
    return max(frame.at, now) if wire.is_in_flight(frame) else max(frame.at, frame.lost_at)


def _same_instance(frame: Frame, other: Frame) -> bool:
    return (frame.event.plugin, frame.event.target) == (other.event.plugin, other.event.target)


def _timeline_label(text: str) -> tuple[str, str]:
    return (f"{fit_width(text, _LABEL_WIDTH - 1)} ", "muted")
