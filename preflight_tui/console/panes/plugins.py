"""The plugin list pane."""

from __future__ import annotations

from collections.abc import Sequence

from preflight_tui.console.panes.list_pane import ListPane
from preflight_tui.views.text.parts import Parts


class PluginList(ListPane):
    """A list of plugins whose selection follows its plugin when the order changes."""

    def __init__(self, *, wrap: bool = True, id: str | None = None) -> None:
        super().__init__(selectable=True, header_rows=1, wrap=wrap, indent=2, id=id)
        self._names: list[str] = []

    @property
    def plugin(self) -> str:
        """The name of the selected plugin, or "" if there is none."""
        at = self.selected - 1
        return self._names[at] if 0 <= at < len(self._names) else ""

    def show_plugins(self, names: list[str], lines: Sequence[Parts]) -> None:
        """Show a heading and a line for each of the names."""
        selected = self.plugin
        self._names = names
        self.show(lines, names.index(selected) if selected in names else None)
