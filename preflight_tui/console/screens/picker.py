"""A dialog that picks one or several entries from a list, which typing narrows."""

from __future__ import annotations

from collections.abc import Sequence
from typing import ClassVar, NamedTuple

from textual.app import ComposeResult
from textual.binding import BindingType
from textual.containers import Vertical
from textual.content import Content
from textual.widgets import Input

from preflight_tui.console.keys.table import Key, bindings, hints
from preflight_tui.console.panes.bars import KeyBar
from preflight_tui.console.panes.list_pane import ListPane
from preflight_tui.console.screens.dialogs import Dialog
from preflight_tui.views.text.cells import cell_width, padded
from preflight_tui.views.text.parts import LazyLines, Parts, clickable
from preflight_tui.views.text.sanitize import plain

_MAX_ROWS = 12


class Choice(NamedTuple):
    """An entry: the value that picking it gives, and its name and note for display."""

    value: str
    name: str
    note: str = ""


class _Filter(Input):
    def check_consume_key(self, key: str, character: str | None) -> bool:
        return character not in (" ", "?") and super().check_consume_key(key, character)


class Picker(Dialog["list[str] | None"]):
    """Gives the picked values, or None if the operator changed nothing.

    With ``ticked``, several entries can be ticked, and text that matches none is given as it is.
    With ``can_exclude``, a second tick turns a value into ``!value``.
    """

    BINDINGS: ClassVar[list[BindingType]] = [
        *bindings("picker", priority=True),
        *bindings("dialog", only="help", priority=True),
    ]
    DEFAULT_CSS = """
    Picker { align: center middle; background: $background 50%; }
    Picker #box { width: 64; max-width: 96%; height: auto; max-height: 96%; padding: 0 1;
        border: heavy $accent; background: $panel;
        border-title-color: $accent; border-title-style: bold; border-subtitle-color: $foreground; }
    Picker Input, Picker Input:focus { border: none; height: 1; padding: 0 2;
        background: $background; }
    Picker ListPane { border: none; background: $panel; margin: 1 0; }
    Picker KeyBar { background: $panel; }
    """

    def __init__(
        self,
        title: str,
        choices: Sequence[Choice],
        ticked: Sequence[str] | None = None,
        *,
        can_exclude: bool = False,
    ) -> None:
        super().__init__()
        self._heading = title
        self._choices = self._listed = choices
        self._is_multiple = ticked is not None
        self._ticked = list(ticked or ())
        self._can_exclude = can_exclude
        self._has_ticked = self._has_moved = False
        self._name_width = max((cell_width(plain(choice.name)) for choice in choices), default=0)
        self._field = _Filter(placeholder="type to narrow the list")
        self._field.cursor_blink = False
        self._list = ListPane(selectable=True, wrap=False, focusable=False, opens_on_click=True)
        self._list.styles.height = max(1, min(len(choices), _MAX_ROWS))

    def compose(self) -> ComposeResult:
        with Vertical(id="box") as box:
            box.border_title = Content(self._heading)
            yield from (self._field, self._list, KeyBar())

    def hints(self) -> list[Key]:
        return [key for key in hints(["picker"]) if self._is_multiple or key.id != "pick.tick"]

    def on_mount(self) -> None:
        self.query_one(KeyBar).show_keys(self.hints())
        self._show()

    def on_input_changed(self, message: Input.Changed) -> None:
        """List the entries that contain the text, with an exact match first."""
        text = message.value.strip().lower()
        matches = [choice for choice in self._choices if text in choice.name.lower()]
        self._listed = sorted(matches, key=lambda choice: choice.name.lower() != text)
        self._show(0)

    def _show(self, selected: int | None = None) -> None:
        listed = self._listed
        as_typed = clickable("Enter uses the text as typed.", "muted", "pick.accept")
        empty = as_typed if self._is_multiple else ("Nothing matches.", "muted")
        lines = LazyLines(len(listed), lambda at: self._line(listed[at]))
        self._list.show(lines if listed else [[empty]], selected)
        ticks = f", {len(self._ticked)} ticked" if self._ticked else ""
        self.query_one("#box").border_subtitle = f"{len(listed)} listed{ticks}"

    def _line(self, choice: Choice) -> Parts:
        box = ("[x] ", "ok") if choice.value in self._ticked else ("[ ] ", "muted")
        if f"!{choice.value}" in self._ticked:
            box = ("[!] ", "error")
        name = padded(plain(choice.name), self._name_width)
        line: Parts = [(name, "bold"), (f"  {plain(choice.note)}", "muted")]
        return [box, *line] if self._is_multiple else line

    def on_list_pane_opened(self) -> None:
        """Handle a click on an entry."""
        if self._is_multiple:
            self.action_tick()
        else:
            self.action_accept()

    def on_list_pane_selected(self) -> None:
        self._has_moved = True

    def action_move(self, by: int) -> None:
        self._has_moved = True
        self._show(max(0, min(self._list.selected + by, len(self._listed) - 1)))

    def action_page(self, direction: int) -> None:
        self.action_move(direction * _MAX_ROWS)

    def action_tick(self) -> None:
        """Tick, exclude or untick the entry under the cursor."""
        if not self._is_multiple or not self._listed:
            return
        value = self._listed[self._list.selected].value
        if f"!{value}" in self._ticked:
            self._ticked.remove(f"!{value}")
        elif value not in self._ticked:
            self._ticked.append(value)
        else:
            self._ticked.remove(value)
            if self._can_exclude:
                self._ticked.append(f"!{value}")
        self._has_ticked = True
        self._show()

    def action_accept(self) -> None:
        """Give the ticks if any changed, or else the entry that the operator went to."""
        text = self._field.value.strip()
        if self._has_ticked:
            self.dismiss(self._ticked)
        elif self._is_multiple and not (text or self._has_moved):
            self.dismiss(None)
        elif self._listed:
            self.dismiss([self._listed[self._list.selected].value])
        elif self._is_multiple and text:
            self.dismiss([text])
