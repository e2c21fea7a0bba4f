"""The preview of a target: the cause of its problem, its facts, log, diff, runs and screen."""

from __future__ import annotations

import asyncio
from typing import TYPE_CHECKING, NamedTuple

from textual.app import ComposeResult
from textual.containers import Container, Horizontal

from preflight.events import Change
from preflight.history.findings import PendingTask
from preflight.status.answers import condition_of
from preflight.status.targets import TargetStatus, pending_changes
from preflight_tui.console.home.details import with_remedies
from preflight_tui.console.home.session import Session
from preflight_tui.console.panes.base import wrap
from preflight_tui.console.panes.list_pane import ListPane
from preflight_tui.console.panes.picture import Picture, fitted, has_colours, read_picture
from preflight_tui.views.changes.diff import diff_lines
from preflight_tui.views.changes.own_scripts import describe_file
from preflight_tui.views.status import fleet
from preflight_tui.views.status.recent_runs import RecentRun, recent_runs
from preflight_tui.views.status.target_facts import cause_lines, fact_lines
from preflight_tui.views.status.verdict import is_picture_old
from preflight_tui.views.text.parts import Parts, label
from preflight_tui.views.text.sanitize import plain, plain_output

if TYPE_CHECKING:
    from PIL.Image import Image

_SETTLE_S = 0.08  # moving through the list reads no files
_MAX_DIFF_LINES = 300
_MIN_HEIGHT, _USUAL_HEIGHT, _MIN_LIST_HEIGHT = 8, 14, 5
_LABEL_WIDTH = 11
_BORDERS, _PADDING = 2, 2
_MIN_LOG_LINES, _MAX_LOG_LINES = 3, 20
_RUNS_HEIGHT, _RUNS_WIDTH = 5, 42
_MEDIUM, _WIDE = 110, 150
_SMALL_PICTURE_WIDTH = 20


class Room(NamedTuple):
    """The size of the tab's body, and the lines that are ``spare`` below the whole list."""

    width: int
    height: int
    spare: int

    @property
    def preview_height(self) -> int:
        """A long list leaves the preview two fifths, up to the height that it usually needs."""
        share = max(_MIN_HEIGHT, min(_USUAL_HEIGHT, self.height * 2 // 5))
        return min(max(self.spare, share), self.max_height)

    @property
    def max_height(self) -> int:
        return max(0, self.height - _MIN_LIST_HEIGHT)

    @property
    def picture(self) -> tuple[int, int]:
        """The cells for the screenshot, without its frame."""
        width = _RUNS_WIDTH - _BORDERS if self.width >= _MEDIUM else _SMALL_PICTURE_WIDTH
        return width, max(1, self.preview_height - _BORDERS)


class Extras(NamedTuple):
    """What has to be read from files."""

    changes: dict[PendingTask, list[Change]] = {}  # noqa: RUF012  # never modified
    image: Image | None = None
    image_lines: int = 0


def read_extras(home: Session, status: TargetStatus, picture: tuple[int, int]) -> Extras:
    """Read a target's pending diffs, and its screenshot for an area of ``picture`` cells."""
    shot, image = home.shots.get(status.host.name), None
    if shot and not shot.error and has_colours(home.app):
        image = read_picture(home.gallery.image_path(status.host.name), picture[0])
    lines = fitted(image, picture).height if image else 0
    return Extras(pending_changes(home.folder, status), image, lines)


class Preview(Horizontal):
    """Shows the details at once, and adds what it reads in the background."""

    DEFAULT_CSS = """
    Preview #detail { width: 1fr; height: 100%; }
    Preview #side { width: auto; height: 100%; }
    Preview #side.-row { layout: horizontal; }
    Preview #history { width: 42; height: 1fr; }
    Preview #history, Preview Picture { display: none; }
    Preview Picture.-tall { min-height: 100%; }
    """

    def __init__(self, detail: ListPane) -> None:
        super().__init__()
        self.read_extras = read_extras
        self._detail = detail
        self._history = ListPane(selectable=True, wrap=False, id="history")
        self._picture = Picture()
        self._side = Container(self._picture, self._history, id="side")
        self._room = Room(0, 0, 0)
        self._status: TargetStatus | None = None
        self._extras = Extras()
        self._runs: list[RecentRun] = []
        self._read_for: object = None

    def compose(self) -> ComposeResult:
        yield from (self._detail, self._side)

    def run_at(self, line: int) -> str:
        """Return the ID of the run on a line of the history."""
        return self._runs[line].run_id if line < len(self._runs) else ""

    def show_message(self, message: Parts, height: int) -> None:
        """Show a message in place of a target."""
        self._status = self._read_for = None
        self._history.display = self._picture.display = False
        self._set_height(max(height, _BORDERS + 1))
        self._detail.frame("")
        self._detail.show([message])

    def _set_height(self, height: int) -> None:
        if self.styles.height is None or self.styles.height.value != height:
            self.styles.height = height

    def show(self, home: Session, status: TargetStatus, room: Room) -> None:
        """Show a target. The preview grows if the cause of its problem needs more room."""
        previous, self._status, self._room = self._status, status, room
        if previous is None or previous.host.name != status.host.name:
            # An empty frame of the same size keeps the text still until the picture is read.
            self._extras = Extras(image_lines=self._extras.image_lines)
            self._detail.action_edge(-1)
        wanted = status, room.picture, home.gallery_version
        if self._read_for != wanted and self.screen.is_current:  # the wall may cover it
            self._read_for = wanted

            async def read() -> None:
                await asyncio.sleep(_SETTLE_S)
                extras = await asyncio.to_thread(self.read_extras, home, status, room.picture)
                if self._status == status and extras != self._extras:
                    self._extras = extras
                    self.show(home, status, self._room)

            self.run_worker(read, exclusive=True)
        width = room.width - self._show_side(home, status, room) - _BORDERS - _PADDING
        self._show_text(home, status, room, width)

    def _show_text(self, home: Session, status: TargetStatus, room: Room, width: int) -> None:
        now = home.now()
        opener = "nav.open" if home.choices.marked else "home.actions"  # the menu is for the marks
        causes = cause_lines(status, now)
        needed = _height(causes, width) + _BORDERS
        height = min(max(room.preview_height, needed), room.max_height)
        causes = with_remedies(causes, home, status, opener)
        facts = fact_lines(status, now)
        diffs = _diffs(status, self._extras, whole_digests=home.app.options.verbose)
        free = height - _BORDERS - _height([*causes, *facts, *diffs], width)
        log = home.logs.get(status.host.name, []) if status.has_current_apps else []
        if condition_of(status).is_down and free <= _MIN_LOG_LINES:  # the log explains the cause
            lines = [*causes, *_log_lines(log, _MIN_LOG_LINES, width), *facts, *diffs]
        else:
            end = _log_lines(log, free - 1, width)
            lines = [*causes, *facts, *diffs, *([[], *end] if end else [])]
        self._set_height(height)
        self._detail.frame(title_of(status))
        self._detail.show(lines)

    def _show_side(self, home: Session, status: TargetStatus, room: Room) -> int:
        """Show the picture and the recent runs, as far as they fit. Return their width."""
        now, lines, shot = home.now(), self._extras.image_lines, home.shots.get(status.host.name)
        needs_width = room.width < _MEDIUM and condition_of(status).is_down  # for cause and log
        has_picture = bool(shot and lines) and not needs_width
        is_stacked = room.preview_height - lines - _BORDERS >= _RUNS_HEIGHT
        has_room = room.width >= (_MEDIUM if is_stacked or not has_picture else _WIDE)
        self._runs = recent_runs(status, home.overview.runs, now) if has_room else []
        self._history.display = bool(self._runs)
        self._history.frame("Recent runs")
        self._history.show([run.line for run in self._runs])
        if shot:
            age = fleet.format_age(shot.taken_at, now)
            if is_picture_old(status, shot):
                age = f"old · {fleet.picture_age(shot.taken_at, now)}"
            self._picture.frame("Screen", f"blank · {age}" if shot.flat_colour else age)
        self._picture.display = has_picture
        self._picture.set_class(not (is_stacked and self._runs), "-tall")
        self._picture.set_lines(lines)
        self._picture.show(self._extras.image)
        picture_width = room.picture[0] + _BORDERS
        if self._picture.styles.width is None or self._picture.styles.width.value != picture_width:
            self._picture.styles.width = picture_width
        self._side.set_class(not is_stacked, "-row")
        widths = picture_width if has_picture else 0, _RUNS_WIDTH if self._runs else 0
        return max(widths) if is_stacked else sum(widths)


def _height(lines: list[Parts], width: int) -> int:
    return sum(len(wrap(line, width, _LABEL_WIDTH)) for line in lines)


def _log_lines(log: list[str], height: int, width: int) -> list[Parts]:
    """Return as many of a log's last lines as fit into ``height``."""
    lines: list[Parts] = []
    for text in reversed(log[-_MAX_LOG_LINES:]):
        line = label("", [(plain_output(text), "")])
        height -= _height([line], width)
        if height < 0:
            break
        lines.insert(0, line)
    return [label("log", lines[0][1:]), *lines[1:]] if lines else []


def title_of(status: TargetStatus) -> str:
    """Return a target's name, address, system and groups."""
    host = status.host
    fields = host.name, f"{host.transport} {host.address}", status.system, ", ".join(host.groups)
    return plain(" · ".join(filter(None, fields)))


def _diffs(status: TargetStatus, extras: Extras, *, whole_digests: bool) -> list[Parts]:
    if status.assessment is None:
        return []
    lines: list[Parts] = []
    for task in status.assessment.pending:
        if (changes := extras.changes.get(task)) and len(lines) <= _MAX_DIFF_LINES:
            changes = [describe_file(change) if task.action else change for change in changes]
            diff = diff_lines(changes, whole_digests=whole_digests)
            lines += [[], [(plain(task.name), "title")], *diff[:-1]]
    if len(lines) > _MAX_DIFF_LINES:
        return [*lines[:_MAX_DIFF_LINES], [("A review shows the rest.", "muted")]]
    return lines
