"""Text of the plugin list, the search path and a plugin's details."""

from __future__ import annotations

from datetime import tzinfo

from preflight.events import Capabilities, PluginPlace
from preflight_tui.views.clock import format_duration, time_of_day
from preflight_tui.views.parts import Parts, label
from preflight_tui.views.plugins import STATE_LABELS, SYMBOLS, Instance, Plugins
from preflight_tui.views.sanitize import plain

_VENDOR_PREFIX = "preflight-tui/"
HINTS = {
    "plugin_start": "run the file manually: it must start and wait for input on stdin",
    "plugin_init_timeout": "check its stderr; increase init_timeout if it starts slowly",
    "plugin_protocol": "rebuild it with an SDK that supports preflight's protocol version",
    "plugin_name_mismatch": "make the file name match the name in the plugin's code",
    "plugin_become": "declare become in the plugin, or connect as the required user",
    "plugin_crashed": "check its stderr; the next task gets a new process",
    "plugin_message_too_large": "send less, or raise max_message_bytes on both sides",
    "plugin_configure": "see plugins.<name>.config in the playbook",
    "unknown_module": "install preflight-plugin-<name> on the plugin search path",
}
SHOWN_STDERR = 12  # lines; the record has the rest
_SHOWN_HISTORY = 14


def summary(plugins: Plugins, names: list[str]) -> str:
    """Count the named plugins by state."""
    states = [plugins.of(name)[0].state for name in names]
    if not states:
        return "none"
    return " · ".join(
        f"{states.count(state)} {STATE_LABELS[state]}" for state in SYMBOLS if state in states
    )


def plugin_line(plugins: Plugins, name: str, *, wide: bool = False) -> Parts:
    """Return a plugin's list line, showing the instance in the worst state."""
    instances = plugins.of(name)
    instance = instances[0]
    symbol, style = SYMBOLS[instance.state]
    parts: Parts = [(f"{symbol} ", style), (name.ljust(16 if wide else 13), "bold")]
    if instance.error and not wide:
        return [*parts, (f" {STATE_LABELS[instance.state]}: {instance.headline}", style)]
    parts.append((f" {instance.version or '-':<8}", "" if instance.version else "muted"))
    parts.append((f" {STATE_LABELS[instance.state]:<12}", style))
    version = f"v{instance.protocol_version}" if instance.protocol_version else "-"
    parts.append((f" {version:<5}", "muted"))
    parts.append((f" {_negotiated_ratio(instance.capabilities):<4}", "muted"))
    running = len([other for other in instances if other.state in ("ready", "initializing")])
    pid = f"{running} pids" if running > 1 else str(instance.pid or "-")
    parts.append((f" {pid}", "muted"))
    return parts


def plugin_heading(*, wide: bool = False) -> Parts:
    """Return the column headings for :func:`plugin_line`."""
    name = "plugin".ljust(16 if wide else 13)
    return [(f"  {name} version  state        proto caps pid", "muted")]


def search_path_lines(plugins: Plugins) -> list[Parts]:
    """List the directories of the search path with the number of plugins in each."""
    width = max((len(plain(directory.folder)) for directory in plugins.search_path), default=0)
    return [
        _directory_line(number, directory, min(width, 40))
        for number, directory in enumerate(plugins.search_path, 1)
    ]


def _directory_line(number: int, directory: PluginPlace, width: int) -> Parts:
    unusable = sum(bool(file.problem) for file in directory.files)
    usable = len(directory.files) - unusable
    style = "" if directory.files else "muted"
    parts: Parts = [(f"{number}  ", "muted"), (f"{usable:>2} found  ", style)]
    parts += [
        (f"{plain(directory.folder):<{width}}", style),
        (f"  {plain(directory.source)}", "muted"),
    ]
    return [*parts, (f"  {unusable} not usable", "error")] if unusable else parts


def none_found(plugins: Plugins) -> str:
    """Return the message shown when no plugin was found."""
    folders = ", ".join(plain(directory.folder) for directory in plugins.search_path)
    searched = f" Searched: {folders}." if folders else ""
    return f"No plugins found.{searched} Files are named preflight-plugin-<name>."


def instance_lines(instance: Instance, *, zone: tzinfo | None, host: list[str]) -> list[Parts]:
    """Return the details of a plugin instance."""
    symbol, style = SYMBOLS[instance.state]
    reason = f" ({instance.reason})" if instance.reason else ""
    lines = [label("state", [(f"{symbol} {STATE_LABELS[instance.state]}{reason}", style)])]
    if instance.error:
        lines.append(label("error", [(instance.error, "error")]))
        if instance.reason in HINTS:
            lines.append(label("hint", [(HINTS[instance.reason], "")]))
    if instance.ended:
        lines.append(label("ended", [(instance.ended, "")]))
    if instance.path:
        lines.append(label("file", [(instance.path, "")]))
    if instance.version:
        ready = f"ready in {format_duration(instance.ready_ms / 1000)}" if instance.ready_ms else ""
        lines.append(label("version", [(instance.version, ""), (f"  {ready}", "muted")]))
    if instance.pid:
        restarts = f"  process {instance.processes} of this run" if instance.processes > 1 else ""
        lines.append(label("pid", [(str(instance.pid), ""), (restarts, "muted")]))
    if instance.protocol_version:
        lines.append(label("protocol", [(str(instance.protocol_version), "")]))
        lines += capability_lines(instance.capabilities, host)
    lines += [label("warning", [(text, "warning")]) for text in instance.warnings[-3:]]
    return lines + _stderr_lines(instance) + _history_lines(instance, zone)


_MAX_REPEATED = 8  # a longer list of agreed capabilities is not repeated for each side


def capability_lines(capabilities: Capabilities, host: list[str]) -> list[Parts]:
    """Return one line each for the negotiated, host and plugin capabilities.

    The ``preflight-tui/`` prefix is omitted to fit small screens.
    """
    agreed = capabilities.negotiated

    def offer(names: list[str]) -> str:
        if len(agreed) <= _MAX_REPEATED:
            return _names(names)
        others = _names([name for name in names if name not in agreed])
        return f"these, and {others}" if others else "the same"

    texts = (
        ("agreed", _names(agreed)),
        ("preflight", offer(capabilities.host or host)),
        ("plugin", offer(capabilities.plugin)),
    )
    return [label(side, [(text or "none", "" if text else "muted")]) for side, text in texts]


def _names(names: list[str]) -> str:
    return plain(", ".join(name.removeprefix(_VENDOR_PREFIX) for name in names))


def _negotiated_ratio(capabilities: Capabilities) -> str:
    offered = len({*capabilities.host, *capabilities.plugin})
    return f"{len(capabilities.negotiated)}/{offered}" if offered else "-"


def _stderr_lines(instance: Instance) -> list[Parts]:
    if not instance.stderr:
        return []
    tail = list(instance.stderr)[-SHOWN_STDERR:]
    heading = f"stderr, last {len(tail)} of {instance.stderr_count} lines"
    return [[], [(heading, "muted")], *([("  " + line, "")] for line in tail)]


def _history_lines(instance: Instance, zone: tzinfo | None) -> list[Parts]:
    if not instance.history:
        return []
    entries = instance.history[-_SHOWN_HISTORY:]
    lines: list[Parts] = [
        label(time_of_day(entry.ts, zone)[:8], [(entry.text, "")]) for entry in entries
    ]
    return [[], [("history", "muted")], *lines]
