"""The help: a short list of the focused pane's keys, and on request all keys, in columns.

A search filters both lists at once.

The keys come from ``keys/table.py``, where each has an ID such as ``run.sort``, and the *contexts*
in which it works, such as ``matrix`` for the grid. The short list is made by ``_pane_sections`` in
a run and by ``_tab_sections`` on the home screen. The long list is made by ``_run_sections`` and
``_home_sections``. The functions at the end lay the sections out in columns.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence
from itertools import count, zip_longest
from typing import ClassVar, NamedTuple

from rich.cells import cell_len
from textual.binding import BindingType
from textual.screen import Screen

from preflight_tui.console.interface import console
from preflight_tui.console.keys.table import (
    PRIORITY,
    SECTIONS,
    TABLE,
    Key,
    bindings,
    bound,
    bound_actions,
    by_id,
    names,
    section_of,
    works_in_run,
)
from preflight_tui.console.panes.base import wrap
from preflight_tui.console.panes.hints import split_style
from preflight_tui.console.panes.list_pane import ListPane
from preflight_tui.console.screens.base import ConsoleScreen
from preflight_tui.console.screens.dialogs import Dialog, Prompt, TextDialog, dialog_key
from preflight_tui.console.screens.frame import BaseScreen
from preflight_tui.views.tasks.states import APPEARANCES, Appearance, legend
from preflight_tui.views.text.parts import Part, Parts, clickable, text_of
from preflight_tui.views.text.sanitize import plain

_TITLE = "Keyboard shortcuts"
_COLUMN_WIDTH, _GAP, _MAX_COLUMNS = 50, 2, 3
_SINGLE_COLUMN_WIDTH = 66
_FRAME_WIDTH = 4  # the border and the padding
_HOME_SECTIONS = {
    "targets": "targets",
    "playbooks": "playbooks",
    "installed": "plugins",
    "actions": "actions",
    "home": "every tab",
    "list": "lists",
}
_SYNONYMS = {
    "home.find": "run.filter",
    "home.review_target": "home.review",
    "home.apply_target": "home.apply",
    "wire.filter": "find.filter",
}
"""Actions that the help lists under another ID, unless the user has given them other keys."""
_ABOUT_THE_MATRIX = ("run.filter", "run.diff", "task.given", "task.edit", "run.command")
_ON_THE_FIRST_PAGE = ("palette", "copy.line", "screen.stream")
_SHARED_AT_HOME = ("home.check", "home.review", "home.apply", "home.edit")


class HelpRow(NamedTuple):
    """A key or a symbol with its meaning. A search also finds it by its ``other_names``."""

    name: Part
    text: str
    other_names: str = ""

    def matches(self, query: str) -> bool:
        """Return whether the row has each word. A single character stands for that key."""
        names = f"{self.name[0]} {self.other_names}".replace(", ", " ").lower()
        return all(
            word in (names.split() if len(query) == 1 else f"{names} {self.text.lower()}")
            for word in query.lower().split()
        )


class Section(NamedTuple):
    """A heading, and keys or symbols with their meanings."""

    title: str
    rows: list[HelpRow]
    note: str = ""


class HelpDialog(TextDialog):
    """Lists the keys of the focused pane of ``screen``, or those of all its tabs."""

    BINDINGS: ClassVar[list[BindingType]] = [*bindings("help"), *bindings("app", only="find.open")]
    DEFAULT_CSS = "HelpDialog #lines { max-width: 100%; max-height: 100%; }"

    def __init__(
        self, screen: Screen[object], overrides: Mapping[str, str], *, at_home: bool
    ) -> None:
        super().__init__(_TITLE, [])
        self._overrides = overrides
        self._working_keys: dict[str, str] = {}  # by action ID; a key means other things elsewhere
        for key, active in screen.active_bindings.items():
            name = (active.binding.id or "").partition(".")[2]
            self._working_keys |= dict.fromkeys((name, _SYNONYMS.get(name, name)), key)
        self._is_about_dialog = not isinstance(screen, BaseScreen)
        self._other_sections: list[Section] = []  # the long list while the short one shows
        self._shows_all = False
        self._query = ""
        if isinstance(screen, ConsoleScreen) and not at_home:
            self._sections, self._other_sections = self._pane_sections(screen), self._run_sections()
        elif isinstance(screen, BaseScreen):
            self._sections, self._other_sections = self._tab_sections(screen), self._home_sections()
        elif isinstance(screen, Dialog):
            self._sections = [self._section("here", screen.hints())._replace(note=screen.HELP_NOTE)]
        else:
            keys = dialog_key("enter", "run the selected entry"), dialog_key("escape", "close")
            self._sections = [self._section("palette", keys)]

    def action_all_keys(self) -> None:
        """Switch between the short list and the long one. A search gives way to the long one."""
        if self._other_sections and not (self._query and self._shows_all):
            self._sections, self._other_sections = self._other_sections, self._sections
            self._shows_all = not self._shows_all
        self._search("")

    def action_find(self) -> None:
        """Ask for a text, and list the keys that match it while it is typed."""
        prompt = Prompt("find a key", "a word, such as copy, or a key", self._query, self._search)
        console(self).push_screen(prompt, self._search)

    def _search(self, query: str | None) -> None:
        self._query = (query or "").strip()
        self.on_resize()
        self.query_one(ListPane).action_edge(-1)

    def _found(self) -> list[Section]:
        """Return the matches in both lists, each only once."""
        found: list[Section] = []
        seen: set[str] = set()
        for title, rows, _ in (*self._sections, *self._other_sections):
            if new := [row for row in rows if row.text not in seen and row.matches(self._query)]:
                found.append(Section(title, new))
                seen.update(row.text for row in new)
        return found or [Section("No key matches.", [])]

    def on_resize(self) -> None:
        """Use as many columns as fit."""
        room = max(1, self.size.width - _FRAME_WIDTH)
        fitting = (room + _GAP) // (_COLUMN_WIDTH + _GAP)
        sections = self._found() if self._query else self._sections
        columns = max(1, min(fitting, _MAX_COLUMNS, len(sections)))
        width = _COLUMN_WIDTH if columns > 1 else min(room, _SINGLE_COLUMN_WIDTH)
        blocks = [_lines(section, width) for section in sections]
        self._lines[:] = _side_by_side(_balanced(blocks, columns), width + _GAP)
        pane = self.query_one(ListPane)
        pane.styles.width = columns * (width + _GAP) - _GAP + _FRAME_WIDTH
        pane.show(list(self._lines))
        hints = [pane.hint("find.open", "find"), pane.hint("dialog.close", "close")]
        if self._other_sections:
            switch = "fewer keys" if self._shows_all and not self._query else "all keys"
            hints.insert(1, pane.hint("dialog.all_keys", switch))
        title = f"{_TITLE} · {plain(self._query)}" if self._query else _TITLE
        pane.frame(title, hints=hints)

    def _section(self, title: str, keys: Iterable[Key]) -> Section:
        listed = (key for key in keys if key.id not in _SYNONYMS or key.id in self._overrides)
        return Section(title, list(map(self._row, listed)))

    def _row(self, key: Key) -> HelpRow:
        """Describe a key. If it works on the screen below, a click presses it there."""
        pressed = self._working_keys.get(key.id)
        if self._is_about_dialog or key.where == "anywhere":
            pressed = self._overrides.get(key.id, key.keys).split(",")[0]
        keys = ("dialog.close", pressed) if pressed else ()
        # The ID and the label in the key bar have words that the text lacks, such as "zoom".
        others = *names(self._overrides.get(key.id, key.keys)), key.id.rpartition(".")[2], key.hint
        return HelpRow(clickable(self._key_names(key), "key", *keys), key.text, " ".join(others))

    def _key_names(self, key: Key) -> str:
        """Name the advertised key. The user's own keys and those for moving are all named."""
        keys = names(self._overrides.get(key.id, key.keys))
        names_all = not key.id or key.id in self._overrides or key.id.startswith("nav.")
        return ", ".join(keys if names_all else keys[:1])

    def _pane_sections(self, screen: ConsoleScreen) -> list[Section]:
        """List the focused pane's keys, the run's most needed ones, and the symbols in use."""
        contexts = screen.pane_contexts()
        if "log" not in contexts:
            contexts.discard("output")
        # The pane's own keys, without those that only move the cursor or are listed under the run.
        ids = [key.id for key in TABLE if contexts.intersection(key.where.split())]
        ids = [name for name in ids if name == "nav.open" or not name.startswith("nav.")]
        if not screen.store.plugins.used:
            ids = [name for name in ids if name != "run.wire"]
        ids = [name for name in ids if name not in _ON_THE_FIRST_PAGE]
        if "matrix" in contexts:
            ids += _ABOUT_THE_MATRIX
        if "plugins" in contexts:
            ids.append("task.edit")
        conditions = screen.run_conditions()
        of_run = [
            *map(by_id, _ON_THE_FIRST_PAGE),
            *(key for key in TABLE if key.where in conditions),
        ]
        of_run.append(by_id("pane.zoom"))
        if "frames" in contexts:  # there, the key that finds is a filter too
            ids.append("find.filter")
        else:
            of_run.insert(0, by_id("find.open"))
        sections = [self._section("this pane", map(by_id, ids)), self._section("the run", of_run)]
        if "matrix" in contexts:
            used = {
                APPEARANCES[state] for state, cells in screen.store.grid.counts.items() if cells
            }
            sections.append(_symbols(state for state in legend() if state in used))
        return sections

    def _tab_sections(self, screen: BaseScreen) -> list[Section]:
        """List the keys of one tab of the project."""
        context = "installed" if screen.TAB == "plugins" else screen.TAB
        offered = bound_actions(screen)  # without a project, another screen stands in for the tab
        keys = [key for key in TABLE if context in bound(key) and key.id in offered]
        keys = keys or screen.hints()
        if all(key.id != "palette" for key in keys):
            keys = [*keys, by_id("palette")]
        rows: dict[str, HelpRow] = {}  # two keys for one action share a row
        for key in keys:
            row = self._row(key)
            if first := rows.get(key.action or key.text):
                name = f"{first.name[0]}, {row.name[0]}", first.name[1]
                row = HelpRow(name, first.text, f"{first.other_names} {row.text}")
            rows[key.action or key.text] = row
        return [Section("this tab", list(rows.values()))]

    def _run_sections(self) -> list[Section]:
        keys = [key for key in TABLE if works_in_run(key)]
        keys += [
            Key(binding.id or "", binding.key, "", binding.description, "anywhere")
            for binding in PRIORITY
            if binding.id != "app.quit_now"
        ]
        sections = [
            self._section(title, (key for key in keys if section_of(key.id) == title))
            for title, _ in SECTIONS
        ]
        return [*(section for section in sections if section.rows), _symbols(legend())]

    def _home_sections(self) -> list[Section]:
        shared = [by_id(name) for name in _SHARED_AT_HOME]
        others = [key for key in TABLE if key not in shared]

        def is_listed(key: Key, context: str) -> bool:
            """Return whether this is the key's first section, so that it has only one row."""
            return context == next((each for each in bound(key) if each in _HOME_SECTIONS), "")

        return [
            self._section("machines and playbooks", shared),
            *(
                self._section(title, (key for key in others if is_listed(key, context)))
                for context, title in _HOME_SECTIONS.items()
            ),
        ]


def _symbols(states: Iterable[Appearance]) -> Section:
    return Section(
        "symbols", [HelpRow((state.symbol, state.style), state.label) for state in states]
    )


def _lines(section: Section, width: int) -> list[Parts]:
    indent = max((cell_len(row.name[0]) for row in section.rows), default=0) + 2
    lines: list[Parts] = [[(section.title, "bold")]]
    for (name, style), text, _ in section.rows:
        meaning = clickable(
            " " * (indent - cell_len(name)) + text, "", *split_style(style)[1].values()
        )
        lines += wrap([(name, style), meaning], width, indent)
    if section.note:
        lines += [[], *wrap([(section.note, "muted")], width)]
    return lines


def _balanced(blocks: Sequence[list[Parts]], limit: int) -> list[list[Parts]]:
    """Put whole blocks, in order, into at most ``limit`` columns of the least height."""

    def fill(height: int) -> list[list[Parts]]:
        columns: list[list[Parts]] = []
        for block in blocks:
            if columns and len(columns[-1]) + 1 + len(block) <= height:
                columns[-1] += [[], *block]
            else:
                columns.append(list(block))
        return columns

    return next(columns for columns in map(fill, count()) if len(columns) <= limit)


def _side_by_side(columns: Sequence[list[Parts]], step: int) -> list[Parts]:
    lines: list[Parts] = []
    for cells in zip_longest(*columns):
        line: Parts = []
        for number, cell in enumerate(cells):
            if cell:
                line += [(" " * (number * step - cell_len(text_of(line))), ""), *cell]
        lines.append(line)
    return lines
