"""The command palette's entries, generated from the key table."""

from __future__ import annotations

from collections.abc import Mapping
from functools import partial
from typing import NamedTuple

from textual.command import DiscoveryHit, Hit, Hits, Provider
from textual.content import Content
from textual.dom import DOMNode
from textual.markup import escape

from preflight_tui.console.interface import console
from preflight_tui.console.keys.table import (
    SECTIONS,
    TABLE,
    Key,
    bound_actions,
    key_name,
    section_of,
)


class Command(NamedTuple):
    """A palette entry: its label, its Textual action and the node that handles it."""

    text: str
    action: str
    node: DOMNode


class KeyCommands(Provider):
    """Provides the actions available for the focused widget, and the themes."""

    def _commands(self) -> list[Command]:
        app, key_overrides = console(self.screen), console(self.screen).key_overrides
        available = bound_actions(self.focused or self.screen)
        actions = [
            Command(_label(key, key_overrides), *available[key.id])
            for title, _ in SECTIONS
            for key in TABLE
            if section_of(key.id) == title and key.id in available and not _is_navigation(key)
        ]
        themes = sorted(app.available_themes, key=lambda name: ("preflight" not in name, name))
        return actions + [Command(f"theme: {name}", f"theme('{name}')", app) for name in themes]

    async def discover(self) -> Hits:
        """Yield every command."""
        for text, action, node in self._commands():
            command = partial(console(self.screen).run_action, action, node)
            yield DiscoveryHit(Content(text), command, text)

    async def search(self, query: str) -> Hits:
        """Yield the commands that match ``query``."""
        matcher = self.matcher(query)
        for text, action, node in self._commands():
            score = matcher.match(text)
            if score > 0:
                command = partial(console(self.screen).run_action, action, node)
                yield Hit(score, matcher.highlight(escape(text)), command, text)


def _label(key: Key, overrides: Mapping[str, str]) -> str:
    return f"{key.text}  ({key_name(key.id, overrides)})"


def _is_navigation(key: Key) -> bool:
    return key.id.startswith("nav.") or key.id == "palette"
