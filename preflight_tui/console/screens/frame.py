"""The base of all full screens: a body between the title, tab and key bars."""

from __future__ import annotations

from collections.abc import Iterable

from textual.app import ComposeResult
from textual.containers import Container
from textual.widget import Widget

from preflight_tui.console.interface import Console, console
from preflight_tui.console.keys.table import Key, key_name
from preflight_tui.console.panes.bars import Bar, KeyBar, Tab, TabBar
from preflight_tui.console.textual_adapter import ScreenAdapter, relayout
from preflight_tui.views.store import Changes

TIP_LINES = 2
TIP_BREAK = (" ", "tip-break")
"""Where the tour's second line begins. The wall has room for only one line, and shows a space."""
_TIP_INDENT = (" " * len(" Tour 1/3  "), "")
MIN_WIDTH = 60
WIDTHS = [(0, "-tiny"), (MIN_WIDTH, "-narrow"), (100, "-normal"), (160, "-wide")]
HEIGHTS = [(0, "-flat"), (16, "-short"), (30, "-tall")]


class BaseScreen(ScreenAdapter[None]):
    """A screen of the project or of a run. ``TAB`` is the name of its tab."""

    HORIZONTAL_BREAKPOINTS = WIDTHS
    VERTICAL_BREAKPOINTS = HEIGHTS
    TAB: str = ""
    NAMES_STEPPING_KEYS = False
    is_ready = False
    """Whether the panes exist and are still in use."""
    _fit_scheduled = False
    _last_focused: Widget | None = None

    DEFAULT_CSS = """
    BaseScreen { background: $background; layout: vertical; }
    BaseScreen #body { height: 1fr; }
    BaseScreen .-hidden { display: none; }
    """

    def __init__(self) -> None:
        super().__init__()
        self.title_bar = Bar(2, id="title")
        self._tab_bar, self._key_bar = TabBar(id="tabs"), KeyBar(id="keys")
        self._tip_bar = Bar(TIP_LINES, id="tip")

    @property
    def console_app(self) -> Console:
        return console(self)

    def key(self, name: str) -> str:
        """Return the display name of the key bound to an action ID."""
        return key_name(name, self.console_app.key_overrides)

    def compose(self) -> ComposeResult:
        """Create the bars around the screen's body."""
        size = self.console_app.size
        classes = ["-ascii"] if self.console_app.options.ascii else []
        for steps, extent in ((WIDTHS, size.width), (HEIGHTS, size.height)):
            classes.append(max(step for step in steps if step[0] <= extent)[1])
        self.add_class(*classes)  # before there are children, which it would restyle
        yield from (self.title_bar, self._tab_bar)
        with Container(id="body"):
            yield from self.body()
        yield from (self._tip_bar, self._key_bar)

    def body(self) -> Iterable[Widget]:
        """Create the panes."""
        return ()

    def tabs(self) -> list[Tab]:
        """Return the entries of the tab bar."""
        return []

    def tab_beside(self, tabs: list[Tab], direction: int) -> str:
        """Return the name of the tab after or before this one, wrapping around."""
        names = [tab.name for tab in tabs]
        return names[(names.index(self.TAB) + direction) % len(names)]

    def hints(self) -> list[Key]:
        """Return the keys that matter now, for the key bar."""
        return []

    def on_mount(self) -> None:
        """Fill the panes immediately so that the first paint is complete."""
        self.is_ready = True
        self.show()
        self._fit_soon()

    def on_screen_resume(self) -> None:
        """Show what happened while another screen was open."""
        self._fit_soon()

    def on_resize(self) -> None:
        """Fit everything to the new size."""
        self._fit_soon()

    def _fit_soon(self) -> None:
        """Schedule a single update for when the panes have their sizes."""
        if not self._fit_scheduled:
            self._fit_scheduled = True
            self.call_after_refresh(self._fit)

    def _fit(self) -> None:
        self._fit_scheduled = False
        if not self.is_ready:
            return
        if self.focused is None and (panes := self.focus_chain):
            # The pane that had the focus was hidden while the terminal was too small.
            self.set_focus(self._last_focused if self._last_focused in panes else panes[0])
        self.show()
        if not self.is_active:  # below a dialog, Textual lays out before applying breakpoints
            self._lay_out()
            self.call_later(self._lay_out)  # pane heights depend on the first pass

    def _lay_out(self) -> None:
        relayout(self, self.console_app.size)
        self.show()
        relayout(self, self.console_app.size)

    def on_descendant_focus(self) -> None:
        """Show the keys of the pane that has the focus."""
        self._last_focused = self.focused
        self.show_keys()

    def show(self, changes: Changes | None = None) -> None:
        """Update the screen for a run's ``changes``, or else all of it."""
        if not self.is_ready:
            return
        self.show_title()
        self._tab_bar.show_tabs(self.tabs(), self.TAB, names_stepping_keys=self.NAMES_STEPPING_KEYS)
        if changes is None:
            self.show_keys()
        self.show_body(changes)
        self.show_tip()

    def show_title(self) -> None:
        """Update the two lines of the title bar."""

    def show_body(self, changes: Changes | None) -> None:
        """Update the panes."""

    def show_tip(self) -> None:
        """Update the line of the demo's tour."""
        tip = self.console_app.tip
        self._tip_bar.display = tip is not None
        if tip is not None:
            parts = tip()
            split = parts.index(TIP_BREAK)
            self._tip_bar.show(0, parts[:split])
            self._tip_bar.show(1, [_TIP_INDENT, *parts[split + 1 :]])

    def show_keys(self) -> None:
        """Update the key bar."""
        if self.is_ready:
            self._key_bar.show_keys(self.hints())
