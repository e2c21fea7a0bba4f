"""The plugins tab: discovered plugins, each started only on request."""

from __future__ import annotations

from typing import TYPE_CHECKING, ClassVar

from msgspec import structs

from preflight.engine.queries import find_plugins, inspect_plugins
from preflight.errors import ConfigError
from preflight.events import PluginFailed
from preflight.plugins.crash_cause import crash_cause, first_line
from preflight.plugins.descriptors import Descriptor, DescriptorCache
from preflight.plugins.discovery import PREFIX, DiscoveredPlugin, Discovery, PluginSearch
from preflight_tui.console.actions.plugin_script import edit_script
from preflight_tui.console.external import copy
from preflight_tui.console.home.base import HomeScreen
from preflight_tui.console.interface import Console, display_path
from preflight_tui.console.keys.table import bindings
from preflight_tui.views.plugins.plugin_text import HINTS, capability_lines, hint_for
from preflight_tui.views.plugins.processes import STATE_LABELS, SYMBOLS, PluginState, cause
from preflight_tui.views.plugins.schema_fields import fields_of
from preflight_tui.views.status.fleet import format_age
from preflight_tui.views.text.cells import aligned, fit_width
from preflight_tui.views.text.parts import Parts, clickable, label, text_of
from preflight_tui.views.text.sanitize import one_line, plain, plain_output

if TYPE_CHECKING:
    from preflight_tui.console.home.session import Session


class ProjectPluginsScreen(HomeScreen):
    """Lists the plugins on the search path with what their last start showed."""

    TAB = "plugins"
    BINDINGS = bindings("installed")
    HINTS: ClassVar = {
        "plugin.inspect": "initialize",
        "home.edit": "edit",
        "nav.next": "pane",
        "home.reload": "reload",
        "home.copy": "copy failure",
    }

    def __init__(self) -> None:
        super().__init__()
        self._known: dict[str, Descriptor] = {}
        self._discovery = Discovery(directories=[], plugins=[], skipped=[])
        self._plugins: dict[str, DiscoveredPlugin] = {}
        self._discovered_for: object = None
        self._error = ""

    def discover(self) -> Discovery:
        """Search for plugins. Raises :class:`ConfigError` if their pins cannot be read."""
        search = PluginSearch(beside=self.home.executable_location)
        return find_plugins(search, project=self.home.folder)

    def recall(self, plugin: DiscoveredPlugin) -> Descriptor:
        """Return a plugin's last handshake, and the result of its last start."""
        return DescriptorCache().last_known(plugin.path)

    def _reload(self) -> None:
        try:
            self._discovery, self._error = self.discover(), ""
        except ConfigError as exc:
            self._plugins, self._error = {}, str(exc)
            return
        self._plugins = {str(plugin.path): plugin for plugin in self._discovery.plugins}
        for file in self._discovery.skipped:
            name = file.path.name.removeprefix(PREFIX)
            unusable = DiscoveredPlugin(name=name, path=file.path, source="", problem=file.reason)
            self._plugins[str(file.path)] = unusable
        self._known = {path: self.recall(plugin) for path, plugin in self._plugins.items()}

    def _state(self, plugin: DiscoveredPlugin) -> tuple[PluginState, str]:
        """Return a plugin's state, and its version or the reason for its failure."""
        path = str(plugin.path)
        known = self._known[path]
        start = known.last_start
        if path in self.home.jobs.activities:
            return "initializing", ""
        if plugin.is_unfetched:
            return "discovered", "run preflight plugin fetch"
        if plugin.problem:
            return "failed", cause(plugin.problem, path)
        if start is None:
            return "discovered", ""
        if not start.describes(plugin.path):
            return "discovered", "its file has changed since"
        if start.error:
            return "failed", cause(first_line(start.error, start.error_parts), path)
        return "ready", f"version {known.version}"

    def _crash_cause(self, plugin: DiscoveredPlugin) -> str:
        """Return the line of stderr that explains a failed start, or ""."""
        start = self._known[str(plugin.path)].last_start
        if start is None or not start.stderr_tail or plugin.problem:
            return ""
        return crash_cause(start.reason, start.error_parts, start.stderr_tail)

    def _age(self, timestamp: str) -> str:
        age = format_age(timestamp, self.home.now())
        return "just now" if age == "now" else f"{age} ago"

    def show_list(self) -> None:
        """Show each plugin's last known state."""
        if self._discovered_for is not self.home.overview:
            self._discovered_for = self.home.overview
            self._reload()
        plugins = self._plugins.values()
        heading, *names = aligned(["plugin", *(plain(plugin.name) for plugin in plugins)], 24)
        lines: list[Parts] = [[(f"{heading}  {'state':<15}last start", "muted")]]
        for plugin, name in zip(plugins, names, strict=True):
            state, note = self._state(plugin)
            symbol, style = SYMBOLS[state]
            status = "not fetched" if plugin.is_unfetched else STATE_LABELS[state]
            start = self._known[str(plugin.path)].last_start
            if state == "failed":
                note = self._crash_cause(plugin) or note
            lines.append(
                [
                    (f"{name}  ", "bold"),
                    (fit_width(f"{symbol} {status}", 15), style),
                    (fit_width(self._age(start.at) if start else "never", 12), "muted"),
                    (one_line(note), "" if state == "failed" else "muted"),
                ]
            )
        self.list_pane.frame(f"Plugins ({len(plugins)} discovered)")
        self.set_rows(list(self._plugins), lines)

    def show_detail(self) -> None:
        """Show the selected plugin's handshake or failure."""
        plugin = self._plugins.get(self.selected)
        self.detail.frame(plain(plugin.name) if plugin else "")
        if plugin is None:
            lines: list[Parts] = [[(f"No {PREFIX}NAME file was found in:", "")]]
            lines += [
                [(plain(str(entry.folder)), "muted")] for entry in self._discovery.directories
            ]
            lines += [[], [("preflight plugin new NAME", "in"), (" creates one.", "")]]
            self.detail.show([[(one_line(self._error), "error")]] if self._error else lines)
        else:
            self.detail.show(self._detail_lines(plugin))

    def _detail_lines(self, plugin: DiscoveredPlugin) -> list[Parts]:
        state, note = self._state(plugin)
        known = self._known[str(plugin.path)]
        start = known.last_start
        lines: list[Parts] = []
        if state == "failed":
            if crash := one_line(self._crash_cause(plugin)):
                lines.append(label("cause", [(crash, "error")]))
                note = note.removesuffix(f": {crash}")
            lines.append(label("error", [(one_line(note), "" if crash else "error")]))
            if start and start.reason in HINTS and not plugin.problem:
                lines.append(label("fix", [(hint_for(start.reason, plugin.name), "")]))
        pinned = ("  pinned" if plugin.pin else "", "muted")
        lines.append(label("path", [(plain(display_path(plugin.path)), ""), pinned]))
        tail = start.stderr_tail if start else []
        stderr = _section("stderr", [[(plain_output(line), "")] for line in tail])
        if known.ready_at and state != "failed":  # an earlier handshake no longer holds
            lines += self._handshake_lines(plugin, known)
        lines += stderr
        if plugin.is_unfetched:
            lines += [[], [(one_line(plugin.problem), "")]]
        elif state == "discovered":
            hint = f"Press {self.key('plugin.inspect')} to start it and read its handshake."
            lines += [[], [clickable(hint, "muted", "plugin.inspect")]]
        return lines

    def _handshake_lines(self, plugin: DiscoveredPlugin, known: Descriptor) -> list[Parts]:
        age = (f"  as of {self._age(known.ready_at)}", "muted")
        lines = [label("about", [(one_line(known.description), "")])] if known.description else []
        lines += [
            label("version", [(plain(known.version), ""), age]),
            label("protocol", [(str(known.protocol_version), "")]),
            *capability_lines(known.capabilities),
        ]
        if (descriptor := DescriptorCache().get(plugin)) is None:
            return lines
        params: list[Parts] = [
            [
                (plain(field.name), "bold"),
                (plain(f" {field.type}{', required' if field.required else ''}"), "in"),
                (plain(f" = {field.default}") if field.default else "", ""),
                (one_line(f"  {field.description}"), "muted"),
            ]
            for field in fields_of(descriptor.params_schema or {})
        ]
        return lines + _section("params", params or [[("none declared", "muted")]])

    def on_list_pane_opened(self) -> None:
        """Move to the details, so that they can be scrolled."""
        self.detail.focus()

    def action_inspect(self) -> None:
        """Start the selected plugin, read its handshake and stop it."""
        self._reload()  # the file or its pin may have changed
        if (plugin := self._plugins.get(self.selected)) is None:
            self.show()
        else:
            self._start(plugin)

    async def action_edit(self) -> None:
        """Open the selected plugin's script."""
        plugin = self._plugins.get(self.selected)
        if plugin and edit_script(self.home.app, plugin.path, is_from_git=bool(plugin.ref)):
            await self.home.reload()

    def action_copy(self) -> None:
        """Copy the selection, or else the selected plugin's failure."""
        text = self.get_selected_text() or ""
        if not text and (plugin := self._plugins.get(self.selected)):
            name = plain(plugin.name)
            if self._state(plugin)[0] != "failed":
                self.notify(f"{name} has no failure to copy.")
                return
            text = "\n".join([f"plugin {name}", *map(text_of, self._detail_lines(plugin))])
        copy(self.home.app, text, self.home.folder / ".preflight")

    def _start(self, plugin: DiscoveredPlugin) -> None:
        async def inspect() -> None:
            only = structs.replace(self._discovery, plugins=[plugin])
            try:
                await inspect_plugins(only, project=self.home.folder)
            except ConfigError as exc:
                self.notify(one_line(str(exc)), severity="error")
            self._reload()

        self.home.jobs.start(str(plugin.path), f"starting {plain(plugin.name)}", inspect)


async def report_start(app: Console, home: Session, name: str) -> None:
    """Start a plugin as its file is now, and show the result in a notification and on the tab."""
    plugins = app.store.plugins  # another run may be open by the time it has started
    try:
        discovery = find_plugins(PluginSearch(beside=home.executable_location), project=home.folder)
        only = structs.replace(discovery, plugins=discovery.named(name))
        result, *_ = await inspect_plugins(only, project=home.folder)
    except ConfigError as exc:
        app.notify(one_line(str(exc)), severity="error")
        return
    if result.handshake is None:
        failure = PluginFailed(
            plugin=name,
            path=str(result.plugin.path),
            reason=result.reason,
            error=result.error,
            error_parts=result.error_parts,
            stderr_tail=list(result.stderr_tail),
        )
        plugins.failed(failure)
        app.redraw()
        error = cause(result.error_line, str(result.plugin.path))
        reason = one_line(
            crash_cause(result.reason, result.error_parts, result.stderr_tail) or error
        )
        app.notify(f"{name} does not start: {reason}", severity="error")
    else:
        plugins.clear_earlier_failure(name)
        app.redraw()
        version = plain(result.handshake.version)
        app.notify(f"{name} {version} starts fine. Details: preflight plugin info {name}")


def _section(name: str, lines: list[Parts]) -> list[Parts]:
    return [label("" if index else name, line) for index, line in enumerate(lines)]
