"""The capabilities screen, which shows what each plugin negotiated with the host."""

from __future__ import annotations

from collections.abc import Iterable

from textual.widget import Widget

from preflight_tui.console.panes.list_pane import ListPane
from preflight_tui.console.panes.plugins import PluginList
from preflight_tui.console.screens.plugin_keys import PluginKeysScreen
from preflight_tui.views.plugins import capabilities
from preflight_tui.views.store import Changes

_MARGINS = 4  # the border, and the padding or the selection's marker
_NO_HANDSHAKES = "No plugin has completed a handshake yet, so no capabilities are known."


class CapabilitiesScreen(PluginKeysScreen):
    """What the selected plugin can do, below a table of all plugins if there are several."""

    TAB = "capabilities"

    DEFAULT_CSS = """
    CapabilitiesScreen #body { layout: vertical; }
    CapabilitiesScreen #table { height: auto; max-height: 40%; }
    CapabilitiesScreen #details { height: 1fr; }
    """

    def body(self) -> Iterable[Widget]:
        """Create the panes."""
        yield PluginList(wrap=False, id="table")
        yield ListPane(indent=4, id="details")

    def show_body(self, changes: Changes | None) -> None:
        """Show the table and the selected plugin."""
        plugins = self.store.plugins
        pane = self.query_one("#table", PluginList)
        pane.frame("Plugin × capability")
        names = plugins.names
        lines = capabilities.table(plugins, self.size.width - _MARGINS)
        pane.show_plugins(names, lines if names else [[(_NO_HANDSHAKES, "muted")]])
        pane.display = len(names) != 1
        if not pane.display:
            self.query_one("#details").focus()
        self._show_details()

    def on_list_pane_selected(self) -> None:
        """Show the plugin that was selected."""
        self._show_details()

    def _show_details(self) -> None:
        details = self.query_one("#details", ListPane)
        if name := self.query_one("#table", PluginList).plugin:
            is_cut = self.has_class("-short") and len(self.store.plugins.names) > 1
            hints = [details.hint("nav.next", "switches panes")] if is_cut else []
            details.frame(capabilities.title(self.store.plugins, name), hints=hints)
            plugins, width = self.store.plugins, self.size.width - _MARGINS
            overview = capabilities.overview(plugins, name, width)
            details.show(overview + capabilities.explain(plugins, name, width))
