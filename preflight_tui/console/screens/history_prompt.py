"""Prompts that recall earlier entries with the arrow keys."""

from __future__ import annotations

from collections.abc import Callable, Iterable
from functools import cached_property
from typing import ClassVar

from textual.binding import BindingType
from textual.widgets import Input

from preflight_tui.console.interface import console
from preflight_tui.console.keys.table import Key, bindings, by_id
from preflight_tui.console.screens.dialogs import Prompt


class HistoryPrompt(Prompt):
    """A prompt whose subclass says what was entered before."""

    BINDINGS: ClassVar[list[BindingType]] = bindings("command")
    _position = 0

    def earlier(self) -> Iterable[str]:
        """Return the earlier entries, newest first."""
        return ()

    @cached_property
    def _entries(self) -> list[str]:
        return [self._text, *(entry for entry in self.earlier() if entry != self._text)]

    def hints(self) -> list[Key]:
        return [by_id("script.older"), by_id("script.newer"), *super().hints()]

    def action_recall(self, step: int) -> None:
        """Move through the history, keeping what was typed."""
        field = self.query_one(Input)
        self._entries[self._position] = field.value
        self._position = max(0, min(self._position + step, len(self._entries) - 1))
        field.value = self._entries[self._position]
        field.action_end()


class SearchPrompt(HistoryPrompt):
    """Asks for a search, and passes each edit to ``preview``. Escape gives None."""

    def __init__(self, label: str, hint: str, text: str, preview: Callable[[str], None]) -> None:
        super().__init__(label, hint, text, self._edited)
        self._preview, self._previewed = preview, text

    def _edited(self, text: str) -> None:
        # The field also reports its first text, and may report an edit after it has closed.
        if text != self._previewed and self.is_current:
            self._previewed = text
            self._preview(text)

    def earlier(self) -> Iterable[str]:
        return dict.fromkeys(reversed(console(self).searches))

    def on_input_submitted(self, message: Input.Submitted) -> None:
        if message.value:
            console(self).searches.append(message.value)

    def action_close(self) -> None:
        self.dismiss(None)
