"""The plugins screen, with the plugin list, the search path and the details."""

from __future__ import annotations

from collections.abc import Iterable

from textual.containers import Vertical
from textual.widget import Widget

from preflight_tui.console.panes.list_pane import ListPane
from preflight_tui.console.panes.plugins import PluginList
from preflight_tui.console.screens.plugin_keys import PluginKeysScreen
from preflight_tui.views.plugins.plugin_text import (
    detail_lines,
    failures_first,
    none_found,
    plugin_heading,
    plugin_line,
    search_path_lines,
    summary,
)
from preflight_tui.views.store import Changes
from preflight_tui.views.text.cells import cell_width, fit_width
from preflight_tui.views.text.parts import Parts, text_of

_MAX_PATH_HEIGHT = 8  # including the border


class PluginsScreen(PluginKeysScreen):
    """Shows each plugin's state, errors, stderr and history."""

    TAB = "plugins"

    DEFAULT_CSS = """
    PluginsScreen #body { layout: vertical; }
    PluginsScreen #left { width: 1fr; height: auto; }
    PluginsScreen #list { height: auto; max-height: 8; }
    PluginsScreen.-tall #list { max-height: 31vh; }
    PluginsScreen #details { width: 1fr; height: 1fr; }
    PluginsScreen.-none #left { height: 1fr; }
    PluginsScreen.-none #list { height: 1fr; max-height: 100%; }
    PluginsScreen.-none #details { display: none; }
    PluginsScreen.-wide #body { layout: horizontal; }
    PluginsScreen.-wide #left { width: 76; height: 1fr; }
    PluginsScreen.-wide #list { height: 1fr; max-height: 100%; }
    PluginsScreen.-wide.-none #details { display: block; }
    PluginsScreen.-short #search_path, PluginsScreen.-found #search_path { display: none; }
    PluginsScreen.-none #search_path { display: block; }
    """

    def body(self) -> Iterable[Widget]:
        """Create the panes."""
        with Vertical(id="left"):
            yield PluginList(id="list")
            yield ListPane(wrap=False, id="search_path")
        yield ListPane(indent=11, id="details")

    def show_body(self, changes: Changes | None) -> None:
        """Show the list, the search path and the selected plugin."""
        plugins = self.store.plugins
        pane = self.query_one("#list", PluginList)
        self.set_class(not plugins.names, "-none")
        self.set_class(plugins.were_found, "-found")
        pane.frame("Plugins", summary(plugins, plugins.names))
        names = failures_first(plugins)
        lines = [_fit(plugin_line(plugins, name), pane.size.width - 2) for name in names]
        placeholder: list[Parts] = [[(none_found(plugins), "muted")]]
        pane.show_plugins(names, [plugin_heading(), *lines] if lines else placeholder)
        search_path = self.query_one("#search_path", ListPane)
        directories = search_path_lines(plugins)
        search_path.frame(
            "Search path", "duplicate plugin names are refused" if directories else ""
        )
        search_path.show(directories or [[("not recorded for this run", "muted")]])
        search_path.styles.height = min(max(1, len(directories)) + 2, _MAX_PATH_HEIGHT)
        self._show_details()

    def on_list_pane_selected(self) -> None:
        """Show the plugin that was selected."""
        self._show_details()

    def _show_details(self) -> None:
        details = self.query_one("#details", ListPane)
        name = self.query_one("#list", PluginList).plugin
        if not name:
            details.frame("Details")
            details.show([])
            return
        plugins = self.store.plugins
        lines = detail_lines(plugins, name, zone=self.console_app.options.zone)
        if self.console_app.active and all(each.state == "discovered" for each in plugins.of(name)):
            start = details.hint("plugin.inspect", "starts it now.", "muted")
            lines += [[], [("Plugins start on first use. ", "muted"), start]]
        details.frame(name)
        details.show(lines)


def _fit(line: Parts, width: int) -> Parts:
    """Shorten the last part of a line, so that each plugin takes one row."""
    *head, (text, style) = line
    return [*head, (fit_width(text, max(1, width - cell_width(text_of(head)))), style)]
