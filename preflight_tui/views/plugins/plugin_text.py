"""Text of the plugin list, the search path and a plugin's details."""

from __future__ import annotations

from collections import Counter
from datetime import tzinfo

from preflight.events import Capabilities, PluginPlace
from preflight.grouping.causes import common_text
from preflight.plugins.extensions import VENDOR_PREFIX
from preflight_tui.views.plugins.processes import SYMBOLS, Instance, Plugins
from preflight_tui.views.text.clock import format_duration, time_of_day
from preflight_tui.views.text.parts import Parts, label
from preflight_tui.views.text.reasons import explain
from preflight_tui.views.text.sanitize import plain
from preflight_tui.views.text.wording import first_few, from_here, pluralize

HINTS = {
    "plugin_start": "after a fix, try it with preflight plugin info <name>",
    "plugin_crashed": "check its stderr; the next task gets a new process",
    "unknown_module": "install preflight-plugin-<name> on the plugin search path",
}
"""Advice by reason. The other reasons get none, because their messages name the fix."""

SHOWN_STDERR = 12  # lines; the record has the rest
_SHOWN_HISTORY = 14
_SHOWN_TARGETS = 6
_SHOWN_FAILURES = 8


def hint_for(reason: str, plugin: str) -> str:
    """Return the advice for one of the reasons in ``HINTS``."""
    return HINTS[reason].replace("<name>", plain(plugin))


def summary(plugins: Plugins, names: list[str]) -> str:
    """Count the named plugins by state."""
    worst = [plugins.of(name)[0] for name in names]
    worst.sort(key=lambda instance: list(SYMBOLS).index(instance.state))
    counts = Counter(instance.appearance[1] for instance in worst)
    return " · ".join(f"{count} {status}" for status, count in counts.items()) or "none"


def failures_first(plugins: Plugins) -> list[str]:
    """Return the names in the order of the list."""
    return sorted(plugins.names, key=lambda name: plugins.of(name)[0].worst_state != "failed")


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
    return [*parts, (f" {status}", style)]


def plugin_heading() -> Parts:
    """Return the column headings for :func:`plugin_line`."""
    name = "plugin".ljust(16)
    return [(f"  {name} version  state", "muted")]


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


def detail_lines(plugins: Plugins, name: str, *, zone: tzinfo | None) -> list[Parts]:
    """Describe a plugin: its failures, its other machines, its file and start, then its stderr.

    Every cause comes before any stderr, whose length would push the next cause out of sight.
    """
    instances = plugins.of(name)
    failures = [group for group in plugins.grouped(name) if group[0].headline]
    shown = failures[:_SHOWN_FAILURES]
    others = [instance for instance in instances if not instance.headline]
    lines = [line for group in shown for line in _failure_lines(group)]
    if hidden := sum(map(len, failures[_SHOWN_FAILURES:])):
        lines.append([(f"and other failures on {pluralize(hidden, 'machine')}", "error")])
    reasons = dict.fromkeys(group[0].reason for group in shown)
    lines += [label("hint", [(hint_for(each, name), "")]) for each in reasons if each in HINTS]
    for section in (_state_lines(others), _fact_lines(plugins, name)):
        lines += [[], *section] if lines and section else section
    for group in filter(None, [*shown, others]):
        example = max(group, key=lambda instance: instance.stderr_count)
        where = f" on {plain(example.target)}" if len(instances) > 1 and example.target else ""
        lines += _stderr_lines(example, where)
        if example.headline or example.processes > 1:
            lines += _history_lines(example, where, zone)
    return lines


def _targets(group: list[Instance]) -> list[str]:
    return sorted(plain(instance.target) for instance in group if instance.target)


def _failure_lines(group: list[Instance]) -> list[Parts]:
    """Say why instances that fared alike have failed, and where."""
    instance = group[0]
    symbol, status, style = instance.appearance
    headline = common_text(each.headline for each in group)
    lines: list[Parts] = [[(f"{symbol} {headline}", style)]]
    if instance.has_failed_alone:
        lines.append(label("start", [("on request, without a machine", "")]))
    if targets := _targets(group):
        heading = pluralize(len(targets), "machine")
        lines.append(label(heading, [(first_few(targets, _SHOWN_TARGETS), "bold")]))
    if instance.error:
        is_headline = instance.error == instance.headline
        ending = common_text(each.error_parts.ending or each.error for each in group)
        error = status if is_headline else ending
        lines.append(label("error", [(error, ""), (f" · {explain(instance.reason)}", "muted")]))
    elif instance.earlier_crash:
        lines.append(label("state", [(f"restarted after this crash, now {instance.state}", "")]))
    else:
        lines.append(label("state", [("failed at its last start; not started in this run", "")]))
    return lines


def _state_lines(instances: list[Instance]) -> list[Parts]:
    """Return one line for each state. A process that did not end normally gets its own."""
    groups: dict[tuple[str, str], list[Instance]] = {}
    for instance in instances:
        symbol, status, style = instance.appearance
        ending = "" if instance.ended in ("", "closed exit 0") else f" ({instance.ended})"
        groups.setdefault((f"{symbol} {status}{ending}", style), []).append(instance)
    lines: list[Parts] = []
    for state, group in groups.items():
        line: Parts = [state]
        if targets := _targets(group):
            line.append((f" on {pluralize(len(targets), 'machine')}", ""))
            line.append((f"  {first_few(targets, _SHOWN_TARGETS)}", "muted"))
        if len(group) == 1 and group[0].state in ("initializing", "ready"):
            line.append((f" · pid {group[0].pid}", "muted"))
        lines.append(line)
    return lines


def _fact_lines(plugins: Plugins, name: str) -> list[Parts]:
    """Return what holds for the plugin on all machines."""
    instances, started = plugins.of(name), plugins.handshakes(name)
    paths = dict.fromkeys(instance.path for instance in instances if instance.path)
    lines = [label("file", [(from_here(path), "")]) for path in paths]
    if started and started[0].description:
        lines.insert(0, label("about", [(started[0].description, "")]))
    if started and instances[0].headline:  # in the list, the failure has taken the version's place
        lines.append(label("version", [(started[0].version or "-", "")]))
    if times := [instance.ready_ms / 1000 for instance in started if instance.ready_ms]:
        span = " to ".join(dict.fromkeys(map(format_duration, (min(times), max(times)))))
        lines.append(label("start", [(f"ready in {span}", "")]))
    warnings = list(dict.fromkeys(text for instance in instances for text in instance.warnings))
    return lines + [label("warning", [(text, "warning")]) for text in warnings[-3:]]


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


def _stderr_lines(instance: Instance, where: str) -> list[Parts]:
    kept = list(instance.stderr)
    if kept in ([], [instance.headline]):
        return []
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
