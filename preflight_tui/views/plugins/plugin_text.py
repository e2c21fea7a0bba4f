"""Text of the plugin list, the search path and a plugin's details."""

from __future__ import annotations

from collections import Counter
from datetime import tzinfo

from preflight.events import Capabilities, PluginPlace
from preflight_tui.views.plugins.capability_meanings import VENDOR_PREFIX
from preflight_tui.views.plugins.processes import SYMBOLS, Instance, Plugins
from preflight_tui.views.text.clock import format_duration, time_of_day
from preflight_tui.views.text.parts import Parts, label
from preflight_tui.views.text.reasons import explain
from preflight_tui.views.text.sanitize import plain
from preflight_tui.views.text.wording import first_few, from_here, pluralize

HINTS = {
    "plugin_start": "after a fix, try it with preflight plugin info <name>",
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
_SHOWN_TARGETS = 12


def hint_for(reason: str, plugin: str) -> str:
    """Return the advice for one of the reasons in ``HINTS``."""
    return HINTS[reason].replace("<name>", plain(plugin))


def summary(plugins: Plugins, names: list[str]) -> str:
    """Count the named plugins by state."""
    worst = [plugins.of(name)[0] for name in names]
    worst.sort(key=lambda instance: list(SYMBOLS).index(instance.state))
    counts = Counter(instance.appearance[1] for instance in worst)
    return " · ".join(f"{count} {status}" for status, count in counts.items()) or "none"


def plugin_line(plugins: Plugins, name: str) -> Parts:
    """Return a plugin's list line, showing the instance in the worst state."""
    instances = plugins.of(name)
    instance = instances[0]
    symbol, status, style = instance.appearance
    parts: Parts = [(f"{symbol} ", style), (name.ljust(16), "bold")]
    if instance.headline:
        return [*parts, (f" {status}: {instance.headline}", style)]
    known = next(iter(plugins.handshakes(name)), instance)
    parts.append((f" {known.version or '-':<8}", "" if known.version else "muted"))
    parts.append((f" {status:<12}", style))
    version = f"v{known.protocol_version}" if known.protocol_version else "-"
    parts.append((f" {version:<5}", "muted"))
    parts.append((f" {_usable_ratio(known):<5}", "muted"))
    running = len([other for other in instances if other.state in ("ready", "initializing")])
    pid = f"{running} pids" if running > 1 else str(instance.pid or "-")
    parts.append((f" {pid}", "muted"))
    return parts


def plugin_heading() -> Parts:
    """Return the column headings for :func:`plugin_line`."""
    name = "plugin".ljust(16)
    return [(f"  {name} version  state        proto caps  pid", "muted")]


def search_path_lines(plugins: Plugins) -> list[Parts]:
    """List the directories of the search path with the number of plugins in each."""
    width = max((len(from_here(directory.folder)) for directory in plugins.search_path), default=0)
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
        (f"{plain(from_here(directory.folder)):<{width}}", style),
        (f"  {plain(directory.source)}", "muted"),
    ]
    return [*parts, (f"  {unusable} not usable", "error")] if unusable else parts


def none_found(plugins: Plugins) -> str:
    """Return the message shown when no plugin was found."""
    folders = ", ".join(plain(directory.folder) for directory in plugins.search_path)
    searched = f" Searched: {folders}." if folders else ""
    return f"No plugins found.{searched} Files are named preflight-plugin-<name>."


def cause_line(group: list[Instance]) -> Parts:
    """Say why instances that fared alike have failed, and where."""
    symbol, _, style = group[0].appearance
    targets = sorted(plain(instance.target) for instance in group if instance.target)
    where = f"  on {first_few(targets, 2)}" if targets else ""
    return [(f"{symbol} {group[0].headline}", style), (where, "muted")]


def group_lines(group: list[Instance], *, zone: tzinfo | None) -> list[Parts]:
    """Describe instances that fared alike: the cause, the targets, and one as an example."""
    instance = group[0]
    symbol, status, style = instance.appearance
    lines: list[Parts] = [[(f"{symbol} {instance.headline or status}", style)]]
    if targets := sorted(plain(other.target) for other in group if other.target):
        heading = pluralize(len(targets), "machine") if len(targets) > 1 else "machine"
        lines.append(label(heading, [(first_few(targets, _SHOWN_TARGETS), "bold")]))
    if instance.error:
        is_headline = instance.error == instance.headline
        error = status if is_headline else instance.error_parts.ending or instance.error
        lines.append(label("error", [(error, ""), (f" · {explain(instance.reason)}", "muted")]))
        if instance.reason in HINTS:
            lines.append(label("hint", [(hint_for(instance.reason, instance.plugin), "")]))
    elif instance.earlier_crash:
        lines.append(label("state", [(f"restarted after this crash, now {instance.state}", "")]))
    elif instance.headline:
        lines.append(label("state", [("failed at its last start; not started in this run", "")]))
    elif instance.ended:
        lines.append(label("ended", [(instance.ended, "")]))
    if instance.protocol_version and not instance.error:
        lines.append(label("protocol", [(str(instance.protocol_version), "")]))
        lines.append(label("agreed", [(_names(instance.capabilities.negotiated) or "none", "")]))
    if instance.path:
        lines.append(label("file", [(from_here(instance.path), "")]))
    if instance.version:
        ready = f"ready in {format_duration(instance.ready_ms / 1000)}" if instance.ready_ms else ""
        lines.append(label("version", [(instance.version, ""), (f"  {ready}", "muted")]))
    if instance.pid and len(group) == 1:
        restarts = f"  process {instance.processes} of this run" if instance.processes > 1 else ""
        lines.append(label("pid", [(str(instance.pid), ""), (restarts, "muted")]))
    warnings = list(dict.fromkeys(text for other in group for text in other.warnings))
    lines += [label("warning", [(text, "warning")]) for text in warnings[-3:]]
    example = max(group, key=lambda other: other.stderr_count)
    where = f" on {plain(example.target)}" if len(group) > 1 and example.target else ""
    return lines + _stderr_lines(example, where) + _history_lines(example, where, zone)


_MAX_REPEATED = 8  # a longer list of agreed capabilities is not repeated for each side


def capability_lines(capabilities: Capabilities) -> list[Parts]:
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
        ("preflight", offer(capabilities.host)),
        ("plugin", offer(capabilities.plugin)),
    )
    return [label(side, [(text or "none", "" if text else "muted")]) for side, text in texts]


def _names(names: list[str]) -> str:
    return plain(", ".join(name.removeprefix(VENDOR_PREFIX) for name in names))


def _usable_ratio(instance: Instance) -> str:
    offered = len({*instance.capabilities.host, *instance.capabilities.plugin})
    return f"{len(instance.usable)}/{offered}" if offered else "-"


def _stderr_lines(instance: Instance, where: str) -> list[Parts]:
    if not instance.stderr:
        return []
    kept = list(instance.stderr)
    shown, which = kept[-SHOWN_STDERR:], "last "
    if instance.error and instance.headline in kept and instance.headline not in shown:
        shown, which = kept[kept.index(instance.headline) :][:SHOWN_STDERR], ""  # the stack's top
    heading = f"stderr{where}, {which}{len(shown)} of {instance.stderr_count} lines"
    return [[], [(heading, "muted")], *([("  " + line, "")] for line in shown)]


def _history_lines(instance: Instance, where: str, zone: tzinfo | None) -> list[Parts]:
    if not instance.history:
        return []
    entries = instance.history[-_SHOWN_HISTORY:]
    lines: list[Parts] = [
        label(time_of_day(entry.ts, zone)[:8], [(entry.text, "")]) for entry in entries
    ]
    return [[], [(f"history{where}", "muted")], *lines]
