"""The keys that act on the selected plugin, which two screens of a run share."""

from __future__ import annotations

from preflight_tui.console.engine_requests import start_plugin
from preflight_tui.console.keys.table import bindings
from preflight_tui.console.panes.plugins import PluginList
from preflight_tui.console.screens.base import ConsoleScreen
from preflight_tui.views.plugins.plugin_text import detail_lines
from preflight_tui.views.text.parts import text_of


class PluginKeysScreen(ConsoleScreen):
    """A screen with a :class:`PluginList`, whose plugin can be started, edited and copied."""

    KEY_CONTEXTS = ("plugins",)
    BINDINGS = bindings("plugins")

    @property
    def _plugin(self) -> str:
        return self.query_one(PluginList).plugin

    def hint_labels(self) -> dict[str, str]:
        return super().hint_labels() | {"task.edit": "edit" if self.store.plugins.names else ""}

    def action_inspect(self) -> None:
        """Ask the engine to start the selected plugin."""
        if self._plugin:
            start_plugin(self.console_app, self._plugin)

    async def action_edit(self) -> None:
        """Open the selected plugin's script."""
        await self.console_app.run_action(f"edit_plugin({self._plugin!r})")

    @property
    def text_to_copy(self) -> str:
        """The selected plugin's failure, with its machines and stderr, if it has failed."""
        plugins, name = self.store.plugins, self._plugin
        if not any(instance.headline for instance in plugins.of(name)):
            return super().text_to_copy
        lines = detail_lines(plugins, name, zone=self.console_app.options.zone)
        return "\n".join([f"plugin {name}", *map(text_of, lines)])
