"""The table of capabilities that the host and each plugin offer and negotiate."""

from __future__ import annotations

from preflight.events import Capabilities
from preflight_tui.views.parts import Part, Parts
from preflight_tui.views.plugin_text import HINTS
from preflight_tui.views.plugins import STATE_LABELS, SYMBOLS, Instance, Plugins

_MEANINGS = {
    "✓": ("both", "offered by both: negotiated and in use"),
    "<": ("preflight", "offered only by preflight: not used"),
    ">": ("plugin", "offered only by the plugin: not used"),
    "!": ("refused", "offered by both, but not negotiated"),
    "-": ("neither", "neither side offers it"),
}
_STYLES = {"✓": "ok", "<": "muted", ">": "in", "!": "warning", "-": "muted", "?": "muted"}


def names(plugins: Plugins) -> list[str]:
    """Return every capability that either side offers."""
    offered = {
        name
        for instance in plugins.instances.values()
        for name in (*instance.capabilities.host, *instance.capabilities.plugin)
    }
    return sorted(offered)


def _symbol(capabilities: Capabilities, name: str) -> str:
    """Return the table symbol for one capability of a plugin."""
    host, plugin = name in capabilities.host, name in capabilities.plugin
    if name in capabilities.negotiated:
        return "✓"
    if host and plugin:
        return "!"
    if host:
        return "<"
    return ">" if plugin else "-"


def table(plugins: Plugins) -> list[Parts]:
    """Return the heading and one line per plugin."""
    columns = names(plugins)
    heading = "  " + "plugin".ljust(16) + " protocol  agreed  "
    heading += "".join(_short_name(name).ljust(_column_width(name)) for name in columns)
    return [
        [(heading.rstrip(), "muted")],
        *(_plugin_line(plugins, name, columns) for name in plugins.names),
    ]


def _short_name(name: str) -> str:
    return name.rpartition("/")[2] or name  # drop the vendor prefix


def _column_width(name: str) -> int:
    return max(5, len(_short_name(name)) + 2)


def _plugin_line(plugins: Plugins, plugin: str, columns: list[str]) -> Parts:
    instance = plugins.of(plugin)[0]
    symbol, style = SYMBOLS[instance.state]
    parts: Parts = [(f"{symbol} ", style), (plugin.ljust(16), "bold")]
    if not instance.protocol_version:
        message = instance.error or STATE_LABELS[instance.state]
        return [*parts, (f" {message}", "error" if instance.error else "muted")]
    capabilities = instance.capabilities
    offered = len({*capabilities.host, *capabilities.plugin})
    agreed = f"{len(capabilities.negotiated)}/{offered}"
    parts.append((f" {instance.protocol_version:<9} {agreed:<7} ", ""))
    for name in columns:
        symbol = _symbol(capabilities, name)
        last = name == columns[-1]
        parts.append((symbol if last else symbol.ljust(_column_width(name)), _STYLES[symbol]))
    return parts


def legend() -> Parts:
    """Return the legend of the table's symbols."""
    parts: Parts = [(" ", "")]
    for symbol, (label, _) in _MEANINGS.items():
        parts += [(symbol, _STYLES[symbol]), (f" {label}   ", "muted")]
    return parts


def explain(plugins: Plugins, plugin: str) -> list[Parts]:
    """Return one line of explanation for each capability of a plugin."""
    instance: Instance = plugins.of(plugin)[0]
    if not instance.protocol_version:
        if instance.error:
            lines: list[Parts] = [[(instance.error, "error")]]
            return [*lines, [(HINTS[instance.reason], "")]] if instance.reason in HINTS else lines
        return [[("No handshake yet, so its capabilities are unknown.", "muted")]]
    columns = names(plugins)
    if not columns:
        return [[("Neither side offers any capability.", "muted")]]
    width = max(map(len, columns))
    lines: list[Parts] = []
    for name in columns:
        symbol = _symbol(instance.capabilities, name)
        marker: Part = (f"{symbol} ", _STYLES[symbol])
        lines.append([marker, (name.ljust(width) + "  ", "bold"), (_MEANINGS[symbol][1], "")])
    return [*lines, [], [(f"protocol {instance.protocol_version}, supported by both", "muted")]]
