"""The wire screen: plugin protocol frames, requests in flight and violations."""

from __future__ import annotations

from bisect import bisect_left
from collections.abc import Iterable
from typing import ClassVar

from textual.binding import BindingType
from textual.containers import Horizontal, Vertical
from textual.widget import Widget

from preflight_tui.console.engine_requests import send_request
from preflight_tui.console.interface import console
from preflight_tui.console.keys.table import bindings
from preflight_tui.console.panes.list_pane import ListPane
from preflight_tui.console.screens.base import ConsoleScreen
from preflight_tui.console.screens.dialogs import Prompt
from preflight_tui.views.store import Changes
from preflight_tui.views.text.parts import LazyLines, Parts, clickable, text_of
from preflight_tui.views.text.sanitize import plain
from preflight_tui.views.text.wording import format_bytes
from preflight_tui.views.wire import wire_text
from preflight_tui.views.wire.frames import Frame
from preflight_tui.views.wire.wire_text import timeline

_NO_FRAMES_YET = "No frames yet. They appear when a task starts its plugin."
_NO_FRAMES = "The record of this run has no frames."


class Frames(ListPane):
    """The frame list, with a key that jumps between a request and its response."""

    BINDINGS: ClassVar[list[BindingType]] = bindings("frames")


class WireScreen(ConsoleScreen):
    """Lists the frames, following the newest, and shows the selected one in full."""

    TAB = "wire"
    KEY_CONTEXTS = ("frames",)
    BINDINGS: ClassVar[list[BindingType]] = bindings("wire")

    DEFAULT_CSS = """
    WireScreen #body { layout: horizontal; }
    WireScreen #left { width: 1fr; }
    WireScreen #right { width: 40; }
    WireScreen #frames { height: 1fr; }
    WireScreen #states { height: 12; }
    WireScreen #flight, WireScreen #faults { height: 1fr; width: 1fr; }
    WireScreen #states { layout: vertical; }
    WireScreen #details { height: 1fr; }
    WireScreen #time { height: 11; }
    WireScreen.-wide #right { width: 64; }
    WireScreen.-wide #states { layout: horizontal; height: 9; }
    WireScreen.-short #states, WireScreen.-settled #states { display: none; }
    WireScreen.-narrow #body { layout: vertical; }
    WireScreen.-narrow #left { width: 1fr; height: 4fr; }
    WireScreen.-narrow #right { width: 1fr; height: 5fr; }
    WireScreen.-narrow #time { display: none; }
    """

    def __init__(self) -> None:
        super().__init__()
        self.filter_text = ""
        self.following = True
        self._selected = -1
        self._matching: list[Frame] = []

    def body(self) -> Iterable[Widget]:
        """Create the panes."""
        with Vertical(id="left"):
            yield Frames(selectable=True, wrap=False, header_rows=1, id="frames")
            with Horizontal(id="states"):
                yield ListPane(indent=4, id="flight")
                yield ListPane(selectable=True, indent=16, id="faults")
        with Vertical(id="right"):
            yield ListPane(indent=11, id="details")
            yield ListPane(wrap=False, id="time")

    def on_mount(self) -> None:
        """Ask the engine for the frames that it has kept, and for all further ones."""
        if (app := self.console_app).active:
            send_request(app, app.bridge.feed.show_wire())

    @property
    def has_timers(self) -> bool:
        """Whether a request is in flight."""
        return bool(self.store.wire.in_flight)

    @property
    def subject(self) -> tuple[int, int]:
        """The row and column of the selected frame's task, unless following."""
        frame = None if self.following else self._selected_frame()
        if frame is None or not frame.event.target:
            return super().subject
        return self.store.grid.locate(f"{frame.event.target}/{frame.event.task}".rstrip("/"))

    @property
    def text_to_copy(self) -> str:
        """The text of the selected frame."""
        frame = self._selected_frame()
        return "\n".join(map(text_of, wire_text.pretty(frame.event.preview))) if frame else ""

    def show_body(self, changes: Changes | None) -> None:
        """Update the frames and the ages of the requests in flight."""
        wire = self.store.wire
        if changes is None or changes.wire:
            self._show_frames()
            self._show_faults()
        has_no_news = not (wire.fault_count or wire.in_flight)
        self.set_class(has_no_news and (self.console_app.over or not wire.count), "-settled")
        self.query_one("#faults").set_class(not wire.fault_count, "-hidden")
        if (right := self.query_one("#right")).display != bool(wire.count):
            right.display = bool(wire.count)
            self._fit_soon()
        self._show_flight()
        self._show_details()

    def action_find(self, from_tab: str = "") -> None:
        """Frames are found by filtering them."""
        self.action_filter()

    def action_filter(self) -> None:
        """Ask which frames to show."""
        hint = "words: plugin, machine, method, to-plugin, to-host, id=17; !word excludes"
        prompt = Prompt("show only frames with", hint, self.filter_text)
        console(self).push_screen(prompt, lambda text: self.search(text or ""))

    def hint_labels(self) -> dict[str, str]:
        return super().hint_labels() | {"find.filter": ""}  # the frames have their own hint

    def search(self, text: str) -> None:
        """Filter the frames by a query."""
        self.filter_text = text.strip()
        self.show(None)

    @property
    def is_following(self) -> bool:
        return self.following

    def action_follow(self) -> None:
        """Start or stop following the newest frame."""
        self.following = not self.following
        self.show(None)

    def on_list_pane_selected(self, message: ListPane.Selected) -> None:
        """Show the selected frame. Selecting the last one resumes following."""
        if message.pane.id == "frames" and message.line < len(self._matching):
            self.following = message.line == len(self._matching) - 1
            self._selected = self._matching[message.line].number
            self._update_border()
            self._show_details()
            self.show_keys()

    def on_list_pane_opened(self, message: ListPane.Opened) -> None:
        """Jump to a frame's counterpart, or from a violation to its frame."""
        if message.pane.id == "faults":
            faults = self.store.wire.faults
            if message.line < len(faults):
                self._go_to(faults[-1 - message.line].number)
            return
        frame = self._selected_frame()
        if frame is None:
            return
        if frame.pair < 0:
            self.notify("This frame has no recorded counterpart.")
        self._go_to(frame.pair)

    def _go_to(self, number: int) -> None:
        """Select a frame, clearing the filter if it hides that frame."""
        if self.store.wire.get(number) is None:
            return
        self.following, self._selected = False, number
        if number not in [frame.number for frame in self._matching]:
            self.filter_text = ""
        self.show(None)

    def _selected_frame(self) -> Frame | None:
        return self.store.wire.get(self._selected)

    def _show_frames(self) -> None:
        wire, pane = self.store.wire, self.query_one(Frames)
        self._matching = frames = wire.matching(self.filter_text)
        selected = self._selected_frame()
        place = (selected.at, selected.number) if selected else (0.0, 0)
        at = bisect_left(frames, place, key=lambda frame: (frame.at, frame.number))
        at = len(frames) - 1 if self.following or self._selected < 0 else min(at, len(frames) - 1)
        self._selected = frames[at].number if frames else -1
        zone = self.console_app.options.zone
        columns = wire_text.allocate_widths(wire, pane.size.width - 2)  # minus the selection marker

        def line(at: int) -> Parts:
            if not at:
                return wire_text.heading(columns)
            return wire_text.line(wire, frames[at - 1], zone=zone, columns=columns)

        self._update_border()
        placeholder = _NO_FRAMES if self.console_app.over else _NO_FRAMES_YET
        if wire.count:
            placeholder = f'0 of {wire.count} frames match "{plain(self.filter_text)}"'
        lines = LazyLines(len(frames) + 1, line) if frames else [[(placeholder, "muted")]]
        pane.show(lines, max(0, at))

    def _update_border(self) -> None:
        wire = self.store.wire
        parts = [f"{wire.count} frames, {format_bytes(wire.bytes)}"]
        if self.filter_text:
            parts.insert(0, f"/{plain(self.filter_text)} {len(self._matching)} shown")
        if wire.skipped:
            parts.append(f"{wire.skipped} not recorded")
        if wire.dropped:
            parts.append(f"{wire.dropped} only in the record")
        if self.has_class("-short"):  # their panes are hidden
            if wire.in_flight:
                parts.append(f"{len(wire.in_flight)} in flight")
            if wire.fault_count:
                parts.append(f"{wire.fault_count} violations")
        frames = self.query_one(Frames)
        paused = clickable(f"paused, {frames.key('log.follow')} follows", "", "log.follow")
        state = ("END" if self.console_app.over else "FOLLOW", "") if self.following else paused
        text = " · ".join(parts) if wire.count else ""
        frames.frame("⇢ to the plugin   ⇠ from the plugin", text, [state] if wire.count else [])

    def _show_faults(self) -> None:
        wire, pane = self.store.wire, self.query_one("#faults", ListPane)
        hint = clickable("⏎ to the frame", "", "nav.open")
        pane.frame("Protocol violations", str(wire.fault_count), [hint])
        pane.show(wire_text.fault_lines(wire, zone=self.console_app.options.zone))

    def _show_flight(self) -> None:
        wire, pane = self.store.wire, self.query_one("#flight", ListPane)
        lines = wire_text.flight_lines(wire, self.store.clock.now())
        pane.frame("In flight now", str(len(lines)) if lines else "none")
        pane.show(lines)

    def _show_details(self) -> None:
        wire, frame = self.store.wire, self._selected_frame()
        pane, time = self.query_one("#details", ListPane), self.query_one("#time", ListPane)
        time.frame("Request timeline")
        if frame is None:
            pane.frame("Frame")
            pane.show([])
            time.add_class("-hidden")
            return
        number = "" if frame.event.id is None else f" {plain(str(frame.event.id))}"
        pane.frame(f"{plain(frame.event.kind)}{number} · {frame.event.bytes} bytes")
        lines = wire_text.detail(wire, frame, zone=self.console_app.options.zone)
        narrow = self.has_class("-narrow")
        drawn = timeline(wire, frame, now=self.store.clock.now(), width=pane.size.width)
        if narrow and drawn and wire_text.root_of(wire, frame) is frame:
            lines += [[], *drawn]
        pane.show([*lines, [], *wire_text.pretty(frame.event.preview)])
        time.set_class(not drawn, "-hidden")
        time.show(drawn)
