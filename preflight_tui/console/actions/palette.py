"""The command palette: the keys of the current screen, things by name, and the themes."""

from __future__ import annotations

import re
from collections.abc import Callable
from functools import partial
from heapq import nlargest
from typing import ClassVar, NamedTuple, Protocol, cast

from textual import events
from textual.app import ComposeResult
from textual.binding import BindingType
from textual.command import (
    CommandInput,
    CommandList,
    CommandPalette,
    DiscoveryHit,
    Hit,
    Hits,
    Provider,
)
from textual.content import Content
from textual.errors import NoWidget

from preflight_tui.console.interface import console
from preflight_tui.console.keys.table import (
    SECTIONS,
    TABLE,
    bindings,
    bound_actions,
    key_name,
    section_of,
)
from preflight_tui.console.screens.dialogs import Modal

_MAX_HITS = 30


class Command(NamedTuple):
    """A palette entry. ``note`` says what it is, and is searched too."""

    text: str
    run: Callable[[], object]
    note: str = ""

    @property
    def label(self) -> Content:
        """The line in the list."""
        return Content.assemble(self.text, (f"  {self.note}", "dim not bold"))


class HasNames(Protocol):
    """The application, as the palette sees it."""

    async def named_commands(self) -> list[Command]:
        """Return the entries for the things in the project."""
        ...


class _Entries(CommandList):
    def on_click(self, event: events.Click) -> None:
        """Ignore the rest of a double click, and a click on an entry that has just gone."""
        if event.chain > 1 or event.style.meta.get("option", 0) >= self.option_count:
            event.prevent_default()


# Textual's own handlers differ in their signatures, and it calls those of each base class.
class Palette(CommandPalette, Modal[None]):  # pyright: ignore[reportIncompatibleMethodOverride]
    """Textual's palette, with the help key."""

    BINDINGS: ClassVar[list[BindingType]] = bindings("palette")

    def __init__(self) -> None:
        hint = "A command, machine, group, playbook, plugin or run"
        super().__init__(placeholder=hint, id="--command-palette")

    def compose(self) -> ComposeResult:
        """Create Textual's widgets, with a list that survives late clicks."""
        for widget in super().compose():
            yield _Entries() if isinstance(widget, CommandList) else widget

    def on_screen_resume(self) -> None:
        self.query_one(CommandInput).cursor_blink = False  # as in every other field

    def on_click(self, event: events.Click) -> None:
        """Ignore a click that lies outside the terminal, which has shrunk since."""
        try:
            self.get_widget_at(*event.screen_offset)
        except NoWidget:
            event.prevent_default()


class Commands(Provider):
    """Lists the actions before anything is typed, and also searches the project's names."""

    _named: list[Command] | None = None

    def _actions(self) -> list[Command]:
        app = console(self.screen)
        available = bound_actions(self.focused or self.screen)
        titles = [title for title, _ in SECTIONS]
        keys = [
            key
            for key in TABLE
            if key.id in available and not key.id.startswith(("nav.", "palette"))
        ]
        # Enter runs the first entry, which therefore must not quit.
        keys.sort(key=lambda key: (key.id == "app.quit", titles.index(section_of(key.id))))
        if app.at_home:
            keys.sort(key=lambda key: not key.id.startswith("home."))
        themes = sorted(app.available_themes, key=lambda name: ("preflight" not in name, name))
        return [
            *(
                Command(
                    key.text,
                    partial(app.run_action, *available[key.id]),
                    f"({key_name(key.id, app.key_overrides)})",
                )
                for key in keys
            ),
            *(
                Command(f"theme: {name}", partial(app.run_action, f"theme('{name}')"))
                for name in themes
            ),
        ]

    async def discover(self) -> Hits:
        for command in self._actions():
            yield DiscoveryHit(command.label, command.run, command.text)

    async def search(self, query: str) -> Hits:
        if self._named is None:
            self._named = await cast("HasNames", console(self.screen)).named_commands()
        actions = self._actions()
        scored = [(_score(command, query.lower()), command) for command in self._named + actions]
        if not any(score for score, _ in scored):  # an abbreviation, perhaps
            matcher = self.matcher(query)
            scored = [(matcher.match(command.text), command) for command in actions]
        best = nlargest(_MAX_HITS, (pair for pair in scored if pair[0]), key=lambda pair: pair[0])
        for rank, (_, command) in enumerate(best):
            yield Hit(_MAX_HITS - rank, command.label, command.run, command.text)


def _score(command: Command, query: str) -> float:
    """Rank an exact name above a prefix, and both above scattered words. 0 is no match.

    Within a rank, the beginnings of words come first: "light" is also a part of "preflight".
    """
    text = command.text.lower()
    searched = f"{text} {command.note.lower()}"
    if not all(word in searched for word in query.split()):
        return 0
    if text == query:
        return 4
    if text.startswith(query):
        return 3
    begins_words = all(
        re.search(rf"(?<![^\W_]){re.escape(word)}", searched) for word in query.split()
    )
    return (2 if query in text else 1) + (0.5 if begins_words else 0)
