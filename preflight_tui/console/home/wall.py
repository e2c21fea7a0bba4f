"""The wall of thumbnails that shows what the targets display.

The wall draws the project's gallery, whoever fills it. While it is open, it also captures
the targets that :mod:`.schedule` finds due, and keeps the health of the visible ones fresh.

Each machine has a *tile*, and the tiles that fit on the screen are a *page*. One tile can be
*enlarged*, or shown at *full size*, where the arrow keys pan across the image. A *shot* is the
gallery's entry for a machine's latest screenshot.

A capture is *asked* if the operator caused it, by opening the wall or pressing the key. Only an
asked capture may prompt for a password. After each capture the machine *rests* for a while, longer
if the capture was slow. :meth:`WallScreen.tick` runs once a second and drives all of this.
"""

from __future__ import annotations

import asyncio
import math
from collections import Counter
from collections.abc import Sequence
from functools import partial
from typing import ClassVar

from textual import events
from textual.app import ComposeResult
from textual.binding import BindingType
from textual.containers import Grid
from textual.geometry import Offset, Region, Size

from preflight.status.targets import TargetStatus
from preflight_tui.console.external import open_on_desktop
from preflight_tui.console.home import target_tools
from preflight_tui.console.home.menu import open_menu
from preflight_tui.console.home.session import Session
from preflight_tui.console.home.wall_tile import Tile, fits_separator
from preflight_tui.console.keys.table import Key, bindings, by_id, hints
from preflight_tui.console.panes.bars import Bar, KeyBar
from preflight_tui.console.panes.base import fit
from preflight_tui.console.panes.picture import pixels_per_cell, read_picture
from preflight_tui.console.pictures.content import find_content
from preflight_tui.console.pictures.support import CHOICES, VARIABLE
from preflight_tui.console.screens.dialogs import Dialog
from preflight_tui.views.status import fleet
from preflight_tui.views.status.verdict import (
    PICTURE_WORDS,
    Verdict,
    is_old,
    stale_since,
    verdict_of,
    with_age,
)
from preflight_tui.views.text.parts import Item, Parts
from preflight_tui.views.text.sanitize import one_line, plain

_MIN_TILE_WIDTH, _MIN_TILE_HEIGHT = 20, 7
_COLUMNS_PER_LINE = 2 * 16 / 9  # of a usual picture
_BAR_LINES = 3
_TICK_S = 1.0
_REST_FACTOR = 4  # times as long as a capture took, so a slow line is mostly left alone
_FAILED_REST_S = 30.0


class WallScreen(Dialog[None]):
    """Shows the screens a page at a time, problems first, and keeps them current."""

    ALLOW_SELECT = False
    BINDINGS: ClassVar[list[BindingType]] = bindings("wall")
    HELP_NOTE = f"If the screenshots look wrong, set {VARIABLE} to one of: {', '.join(CHOICES)}."
    DEFAULT_CSS = """
    WallScreen { background: $background; }
    WallScreen Grid { height: 1fr; }
    """

    def __init__(self, home: Session, targets: Sequence[str], chosen: str = "") -> None:
        super().__init__()
        self._home = home
        self._wanted = targets
        self._targets: dict[str, TargetStatus] = {}
        self._verdicts: dict[str, Verdict] = {}
        self._order: list[str] = []
        self._chosen = chosen  # until the operator chooses, the worst is selected
        self._enlarged = False
        self._centre: Offset | None = None  # the pixel to look at, at full size
        self._quick: set[str] = set()  # whose last capture needed no longer rest
        self._blank: set[str] = set()
        self._schedule = home.live.pictures
        self._schedule.hurry(targets)
        self._asked = set(targets)  # their next capture may ask for passwords
        self._to_wake: set[str] = set()  # by the key for a capture, not by opening the wall
        home.live.ask_for_wall(targets)
        self._captured: set[str] = set()
        self._toggled_at = -math.inf
        self._is_paused = False
        self._laid_out: object = None
        self._drawing = asyncio.Lock()

    def compose(self) -> ComposeResult:
        """Create the grid and its bars."""
        yield Bar(id="title")
        yield Grid()
        yield Bar(id="summary")
        if self._home.app.tip is not None:
            yield Bar(id="tip")
        yield KeyBar()

    @property
    def selected(self) -> str:
        """The name of the selected target."""
        return self._chosen if self._chosen in self._targets else next(iter(self._order), "")

    def _choose(self, name: str) -> str:
        """Keep a target selected, here and in home's list, however the wall is left."""
        self._chosen = self._home.choices.cursors["targets"] = name
        return name

    def hints(self) -> list[Key]:
        keys = [key for key in hints(["wall"]) if not (self._enlarged and key.id == "wall.enlarge")]
        tools = target_tools.TOOLS.items()
        keys += [by_id(name)._replace(hint=text, rank=6) for name, (text, _) in tools if text]
        return [*keys, by_id("help")]

    def on_mount(self) -> None:
        self.set_interval(_TICK_S, lambda: self.call_later(self.tick))

    def on_unmount(self) -> None:
        self._home.live.leave_wall()

    async def on_resize(self) -> None:
        """Fit the page to the terminal. This also draws the first page."""
        await self.tick()

    async def tick(self) -> None:
        """Draw what is known, and start the captures and health checks that are due."""
        home = self._home
        home.live.catch_up()
        if self not in home.app.screen_stack:
            return
        home.read_gallery()
        self._targets = {status.host.name: status for status in home.statuses(self._wanted)}
        if not self._targets:  # they have left the inventory
            if self.is_active:
                self.dismiss()
            return
        self._verdicts = {
            name: verdict_of(status, home.shots.get(name)) for name, status in self._targets.items()
        }
        self._order = sorted(self._targets, key=lambda name: self._verdicts[name].rank)
        if not self._is_paused:
            self._start_due()
        if self.is_active:
            await self._show()

    def _start_due(self) -> None:
        live, page = self._home.live, self._page()
        names = [name for name in self._targets if self._may_capture(name)]
        checked = [name for name in page if self._may_check(name)]
        live.serve_wall(self, page, checked, self._quick.intersection(checked, names))
        for name in self._schedule.due(names, page, live.clock()):
            live.begin(self._schedule, name, self, partial(self._capture, name))

    def _may_capture(self, name: str) -> bool:
        """A refused password is tried once, since more attempts could lock the account."""
        status = self._targets[name]
        may_repeat = self._home.live.is_open(status) and not self._was_refused(status)
        return (name in self._asked or may_repeat) and not self._is_blocked(name)

    def _is_blocked(self, name: str) -> bool:
        shot = self._home.shots.get(name)
        return bool(shot and shot.is_blocked)

    def _was_refused(self, status: TargetStatus) -> bool:
        if status.host.name in self._home.jobs.sudo.outdated:
            return True
        shot = self._home.shots.get(status.host.name)
        return status.contact == "no_login" or bool(shot and shot.reason.startswith("sudo"))

    def _may_check(self, name: str) -> bool:
        """Whether a capture has got past the passwords, as the checks must."""
        if self._is_blocked(name):  # no capture will come, so home's own rules decide
            return True
        if self._targets[name].contact == "no_login":  # home knows when to try a key again
            return name in self._captured
        is_refused = self._was_refused(self._targets[name])
        return name in self._captured and bool(self._targets[name].reachable) and not is_refused

    async def _capture(self, name: str) -> float:
        """Capture a screen, and return how long its machine should rest."""
        home, live = self._home, self._home.live
        is_asked, began_at = name in self._asked, live.clock()
        may_wake = name in self._to_wake
        self._to_wake.discard(name)
        self._asked.discard(name)
        self._quick.discard(name)
        if not await live.capture(name, is_asked=is_asked, may_wake=may_wake):
            self._is_paused |= is_asked
            return _FAILED_REST_S
        if is_asked:  # the operator is waiting for it
            self.call_later(self.tick)
        if name not in self._captured and name in self._page():
            live.hurry([name])
        self._captured.add(name)
        self._doubt_blank_screen(name)
        if name in home.shots and home.shots[name].error:  # a timeout says nothing about the line
            return _FAILED_REST_S
        rest_s = (live.clock() - began_at) * _REST_FACTOR
        # The health check after an asked capture follows at once, and needs no second picture.
        if rest_s <= self._schedule.min_rest_s and name in home.shots and not is_asked:
            self._quick.add(name)
        return rest_s

    def _doubt_blank_screen(self, name: str) -> None:
        """Check health once when a screen goes blank. It may be meant to stay so."""
        if not ((shot := self._home.shots.get(name)) and shot.flat_colour):
            self._blank.discard(name)
        elif name not in self._blank:
            self._blank.add(name)
            self._home.live.hurry([name])

    async def on_mouse_down(self, event: events.MouseDown) -> None:
        """Select a tile, or enlarge the selected one."""
        if event.time - self._toggled_at < self._home.app.CLICK_CHAIN_TIME_THRESHOLD:
            return  # the rest of a double click would undo its first half
        for name, tile in zip(self._page(), self.query(Tile), strict=False):
            if event.screen_offset in tile.region:
                was_selected = name == self.selected
                self._choose(name)
                if was_selected:
                    self._toggled_at = event.time
                await (self.action_enlarge() if was_selected else self._show())
                return

    async def action_horizontal(self, direction: int) -> None:
        await self._move(direction, 0)

    async def action_vertical(self, direction: int) -> None:
        await self._move(0, direction)

    async def action_page(self, direction: int) -> None:
        await self._move(0, direction * self._page_shape()[1])

    async def action_enlarge(self) -> None:
        """Switch between the wall and the selected screen alone."""
        self._choose(self.selected)
        self._enlarged, self._centre = not self._enlarged, None
        await self._show()

    def action_menu(self) -> None:
        """Offer the jobs for the selected machine, which stays selected when its state changes."""
        open_menu(self._home, [self._choose(self.selected)])

    def action_command(self) -> None:
        target_tools.ask_command(self._home, [self._choose(self.selected)])

    def action_shell(self) -> None:
        target_tools.open_shell(self._home, [self._choose(self.selected)])

    def action_edit(self) -> None:
        target_tools.edit_inventory(self._home, [self._choose(self.selected)])

    async def action_full_size(self) -> None:
        """Open the picture in the desktop's viewer, or else pixel for pixel in the terminal."""
        self._choose(self.selected)
        shot = self._home.shots.get(self.selected)
        path = self._home.gallery.image_path(self.selected)
        if shot is None or shot.error:
            self.notify("There is no screenshot to open.")
        elif self._part:
            self._centre = None
        elif await open_on_desktop(path):
            self.notify("Opened in your image viewer.", timeout=2)
        elif image := await asyncio.to_thread(read_picture, path):
            self._centre = await asyncio.to_thread(find_content, image, self._window)
        await self._show()

    @property
    def _window(self) -> Size:
        """The pixels that fit at full size."""
        cell = pixels_per_cell(self._home.app)
        columns, lines = max(1, self.size.width - 2), max(1, self._grid_height - 2)
        return Size(columns * cell.width, lines * cell.height)

    @property
    def _part(self) -> Region | None:
        """What is in view of a picture at full size."""
        shot = self._home.shots.get(self.selected)
        if self._centre is None or shot is None:
            return None
        whole = Region(0, 0, max(1, shot.width), max(1, shot.height))
        (x, y), (width, height) = self._centre, self._window
        part = Region(x - width // 2, y - height // 2, width, height)
        return part.translate_inside(whole).intersection(whole)

    async def action_back(self) -> None:
        """Return to the wall, or close it, which cancels any capture."""
        if self._part:
            self._centre = None
            await self._show()
        elif self._enlarged:
            await self.action_enlarge()
        else:
            self.dismiss()

    def action_home_screen(self) -> None:
        self.dismiss()

    async def action_capture(self) -> None:
        """Capture without waiting: the enlarged screen, or else all, the visible ones first."""
        self._is_paused = False
        names = self._page() if self._enlarged else self._order
        self._schedule.hurry(names)
        self._asked.update(names)
        self._to_wake.update(names)
        self._home.live.ask_for_wall(names)
        self._home.live.hurry([*filter(self._is_blocked, names)])
        self._captured.difference_update(names)  # their health is checked after the capture
        await self.tick()

    async def _move(self, across: int, down: int) -> None:
        if part := self._part:  # by half a window
            step = (1 + across) * part.width // 2, (1 + down) * part.height // 2
            self._centre = part.offset + step
        elif self._order:
            index = self._order.index(self.selected) + across + down * self._page_shape()[0]
            self._choose(self._order[max(0, min(index, len(self._order) - 1))])
        await self._show()

    @property
    def _grid_height(self) -> int:
        return self.size.height - _BAR_LINES - (0 if self._home.app.tip is None else 1)

    def _page_shape(self) -> tuple[int, int]:
        """Return the columns and rows that give the largest pictures, or else the most."""
        count = 1 if self._enlarged or self._part else max(1, len(self._order))
        width, height = self.size.width, self._grid_height
        most = max(1, width // _MIN_TILE_WIDTH), max(1, height // _MIN_TILE_HEIGHT)
        shapes = [(columns, math.ceil(count / columns)) for columns in range(1, most[0] + 1)]

        def picture_width(shape: tuple[int, int]) -> float:
            return min(width // shape[0] - 2, (height // shape[1] - 2) * _COLUMNS_PER_LINE)

        return max((each for each in shapes if each[1] <= most[1]), key=picture_width, default=most)

    def _page(self) -> list[str]:
        size = math.prod(self._page_shape())
        first = self._order.index(self.selected) // size * size if self._order else 0
        return self._order[first : first + size]

    async def _show(self) -> None:
        async with self._drawing:
            (columns, rows), page, grid = self._page_shape(), self._page(), self.query_one(Grid)
            if not page:
                return
            width = max(1, self.size.width // columns)
            height = max(1, self._grid_height // rows)
            if not (self._enlarged or self._part):
                height = min(height, max(self._tile_height(name, width) for name in page))
            layout = columns, rows, height, len(page), self.size
            if layout != self._laid_out:
                self._laid_out = layout
                async with grid.batch():
                    await grid.remove_children()
                    grid.styles.grid_columns = str(width)  # a wider tile has a taller picture
                    grid.styles.grid_rows = str(height)
                    grid.styles.grid_size_columns, grid.styles.grid_size_rows = columns, rows
                    await grid.mount_all(Tile() for _ in page)
            self._show_bars()
            tiles = zip(grid.query(Tile), page, strict=False)
            await asyncio.gather(*(self._show_tile(tile, name, width) for tile, name in tiles))

    def _tile_height(self, name: str, width: int) -> int:
        """Return the lines that a tile needs for a picture as wide as itself, with the frame."""
        shot, cell = self._home.shots.get(name), pixels_per_cell(self._home.app)
        ratio = shot.height / shot.width if shot and shot.width else 9 / 16
        return max(_MIN_TILE_HEIGHT, math.ceil((width - 2) * ratio * cell.width / cell.height) + 2)

    async def _show_tile(self, tile: Tile, name: str, width: int) -> None:
        shot, age = self._home.shots.get(name), ""
        if shot is None:
            tile.show_message("capturing..." if name in self._schedule.busy else "not captured")
        elif shot.error:
            tile.show_message(one_line(shot.error))
        else:
            path = self._home.gallery.image_path(name)
            await tile.show_file(path, width, self._part)
            age = fleet.picture_age(shot.taken_at, self._home.now())
        verdict = with_age(self._verdicts[name], self._targets[name], self._home.now())
        if age and verdict != self._verdicts[name]:  # of two ages, say which is the picture's
            age = f"image {age}" if fits_separator(verdict.word, f"image {age}", width) else ""
        tile.label(name, verdict, age, width, selected=name == self.selected)

    def _show_bars(self) -> None:
        """Draw the title with the fleet's totals, the selected machine's summary, and the keys."""
        place = f"{self._order.index(self.selected) + 1}/{len(self._order)}"
        title = [Item([(" Screens ", "brand")]), Item([(place, "bold")])]
        totals = fleet.totals(list(self._targets.values()))
        title += totals["health"]
        if failed := [item for item in totals["playbooks"] if item.parts[0][1] == "error"]:
            title.append(Item([("playbooks ", "muted"), *failed[0].parts], 1))
        words = Counter(verdict.word for verdict in self._verdicts.values())
        title += [Item([(f"{words[w]} {w}", "warning")], 2) for w in PICTURE_WORDS if words[w]]
        notes = self._freshness()
        if jobs := self._home.jobs.activities.values():
            notes = [Item([(f"◔ {text}…", "checking")]) for text in jobs]
        elif self._is_paused:
            notes = [Item([("paused until you refresh", "warning")])]
        if hidden := len(self._order) - 1 - self._order.index(self._page()[-1]):
            notes.insert(0, Item([(f"{hidden} more ↓", "")], 1))
        self.query_one("#title", Bar).show(0, fit(title, notes, self.size.width, "  "))
        self.query_one("#summary", Bar).show(0, self._summary())
        if (tip := self._home.app.tip) is not None:
            self.query_one("#tip", Bar).show(0, tip())
        self.query_one(KeyBar).show_keys(self.hints())

    def _freshness(self) -> list[Item]:
        """Say whether the page is live, or how old its oldest picture is."""
        now, live = self._home.now(), self._home.live
        if waiting := live.waiting_note(self._page(), "wall.capture"):
            return [waiting]
        page = [name for name in self._page() if live.is_open(self._targets[name])]
        shots = filter(None, map(self._home.shots.get, page))
        oldest = min((shot.taken_at for shot in shots if not shot.error), default="")
        notes = [Item([("capturing…", "checking")])] if self._schedule.busy else []
        if is_old(oldest, now):
            return [Item([(f"{fleet.format_age(oldest, now)} old", "warning")]), *notes]
        if not page:
            return notes or [Item([("closed", "muted")])]
        watched = filter(live.is_watched, (self._targets[name] for name in page))
        is_stale = any(stale_since(status, now) for status in watched)
        return notes or [Item([("screenshots live" if is_stale else "live", "muted")])]

    def _summary(self) -> Parts:
        """Return a line with the selected machine's problems, and the state of its screenshot."""
        home, name = self._home, self.selected
        shot, status = home.shots.get(name), self._targets[name]
        facts = [fleet.reason_for(status, home.now())]
        is_new_blank = shot and shot.flat_colour and shot.flat_colour not in facts[0]
        if shot and (shot.error or is_new_blank or not any(facts)):
            facts.append(f"blank ({shot.flat_colour})" if shot.flat_colour else shot.summary)
        if checked_at := stale_since(status, home.now()):
            facts.append(f"health checked {fleet.ago(checked_at, home.now())}")
        if self._part:
            file = home.gallery.image_path(name)
            facts = [f"full size, from {self._part[0]},{self._part[1]}", str(file)]
        text = " · ".join(dict.fromkeys(one_line(fact) for fact in facts if fact))
        items = [Item([(f" {plain(name)}", "bold")]), Item([(text, "")], elastic=True)]
        return fit(items, [], self.size.width, " ")
