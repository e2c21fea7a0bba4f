"""The title, progress, tab and key bars shared by all screens."""

from __future__ import annotations

from collections.abc import Sequence
from typing import NamedTuple

from rich.cells import cell_len
from textual import events
from textual.strip import Strip

from preflight_tui.console.interface import console
from preflight_tui.console.keys.table import Key, bar_name, bound_actions
from preflight_tui.console.panes.base import Pane, fit
from preflight_tui.views.run_screens.header import Share
from preflight_tui.views.text.parts import Item, Part, Parts, text_of

_STEPPING_KEYS = ("screen.previous", "screen.next")


class Tab(NamedTuple):
    """A tab bar entry: its screen's name, the ID of its key, and titles for more and less room.

    ``badge`` follows the title in its own colours.
    """

    name: str
    key_id: str
    title: str
    short_title: str = ""
    badge: Sequence[Part] = ()


class Bar(Pane):
    """A borderless widget with a fixed number of lines."""

    DEFAULT_CSS = """
    Bar { height: auto; border: none; }
    Bar:focus { border: none; }
    """

    def __init__(self, height: int = 1, *, id: str | None = None) -> None:
        super().__init__(id=id)
        self.styles.height = height
        self._lines: list[Parts] = [[] for _ in range(height)]

    def show(self, row: int, parts: Parts) -> None:
        """Set a line, repainting it only if it changed."""
        if self._lines[row] != parts:
            self._lines[row] = parts
            self.repaint_rows([row])

    def render_line(self, y: int) -> Strip:
        return self.strip(self._lines[y] if y < len(self._lines) else [], self.size.width)


class _ClickableBar(Bar):
    """A line whose entries act like the keys that they name."""

    ALLOW_SELECT = False

    def __init__(self, *, id: str | None = None) -> None:
        super().__init__(id=id)
        self._key_ids: dict[Part, str] = {}

    async def on_click(self, event: events.Click) -> None:
        """Run the action of the clicked entry."""
        event.stop()
        end, key_id = 0, ""
        for part in self._lines[0]:
            start, end = end, end + cell_len(self.displayable(part[0]))
            key_id = self._key_ids.get(part, key_id if part[0].strip() else "")
            if start <= event.x < end:
                actions = bound_actions(self.screen.focused or self.screen)
                if key_id in actions and self.screen.is_active:
                    action, node = actions[key_id]
                    node.call_later(console(self).run_action, action, node)
                return


class KeyBar(_ClickableBar):
    """The keys of the current screen."""

    def show_keys(self, keys: Sequence[Key]) -> None:
        """Show as many hints as fit."""
        app = console(self)
        items = [
            Item([(bar_name(key, app.key_overrides), "key"), (f" {key.hint}", "muted")], key.rank)
            for key in keys
        ]
        self._key_ids = {item.parts[0]: key.id for item, key in zip(items, keys, strict=True)}
        self.show(0, [(" ", ""), *fit(items, [], app.size.width - 1, gap="  ")])


class TabBar(_ClickableBar):
    """The screens of the project or of a run."""

    _shown_for: object = None

    def show_tabs(self, tabs: Sequence[Tab], current: str, *, names_stepping_keys: bool) -> None:
        """Show all tabs. With less room they lose their padding, then their titles.

        With ``names_stepping_keys``, the two keys that step through the tabs follow if they fit.
        """
        width = console(self).size.width
        if self._shown_for == (tabs, current, width):
            return
        self._shown_for = tabs, current, width
        full = [tab.title for tab in tabs]
        short = [tab.short_title or tab.title for tab in tabs]
        bare = [tab.title if tab.name == current else "" for tab in tabs]
        layouts = (full, " ", " "), (full, " ", ""), (short, " ", ""), (short, "", " ")
        for titles, padding, gap in (*layouts, (bare, " ", "")):
            parts: Parts = []
            self._key_ids = {}
            for tab, title in zip(tabs, titles, strict=True):
                key_style, style = ("tab-now",) * 2 if tab.name == current else ("key", "tab")
                key = padding + self.key(tab.key_id)
                entry: Parts = [(key, key_style), (f" {title}".rstrip() + padding, style)]
                parts += [(gap, ""), *entry]
                if title and tab.badge:
                    parts += [("" if padding else " ", ""), *tab.badge, (padding, "")]
                self._key_ids[entry[0]] = tab.key_id
            if cell_len(text_of(parts)) <= width or titles is bare:
                if names_stepping_keys:
                    parts = self._with_stepping_keys(parts, width)
                self.show(0, parts)
                return

    def _with_stepping_keys(self, parts: Parts, width: int) -> Parts:
        previous, following = ((self.key(name), "key") for name in _STEPPING_KEYS)
        self._key_ids |= dict(zip((previous, following), _STEPPING_KEYS, strict=True))
        longer = [*parts, ("  ", ""), previous, (" ", ""), following, (" switch", "muted")]
        return longer if cell_len(text_of(longer)) <= width else parts


def progress_parts(
    shares: Sequence[Share], words: list[Item], right: list[Item], width: int
) -> Parts:
    """Return the progress line: the bar, the outcomes in words, and ``right`` at the far end."""
    cells = width // 4
    bar: Parts = [(" ", "")]
    used, reached = 0, 0.0
    for fraction, style in shares:
        reached += fraction
        end = round(cells * reached)
        if fraction and style == "error":  # one failure among hundreds must still be seen
            end = max(end, used + 1)
        end = min(max(end, used), cells)
        bar.append(("━" * (end - used), style))
        used = end
    bar += [("─" * (cells - used), "bar-rest"), ("  ", "")]
    return [*bar, *fit(words, right, width - cells - 3, gap=", ")]
