"""Text of the capabilities screen: what one plugin can and cannot do, and a matrix of all.

A *capability* is an extension of the plugin protocol. In the handshake, preflight (the *host*) and
the plugin each list the capabilities that they *offer*, and those on both lists are *agreed*. A
plugin has one process, an :class:`Instance`, for each target, so the answer can differ between
machines: a device without a shell, for example, cannot use some capabilities.

Below, ``ready`` is the instances that have completed their handshake, and ``sides`` has the two
offers of each. ``console/screens/capabilities.py`` shows these lines.
"""

from __future__ import annotations

import textwrap
from collections import Counter
from collections.abc import Sequence

from preflight.events import Capabilities
from preflight.plugins.extensions import DEVICE, EXTENSIONS, STREAM, VENDOR_PREFIX, Extension
from preflight_tui.views.plugins.plugin_text import HINTS, hint_for
from preflight_tui.views.plugins.processes import Instance, Plugins
from preflight_tui.views.text.cells import aligned, cell_width
from preflight_tui.views.text.parts import Parts, text_of
from preflight_tui.views.text.wording import pluralize

_CAN_WIDTH = 38
_NAME_WIDTH = 14
_OPERATIONS = Extension("run commands, read and write files", "", "request")
_OUTPUT = Extension("print its own lines, live", "", "line")
_UNKNOWN = Extension("use an extension of its own", "it goes without")
_COUNTED_SINCE = STREAM  # a host that offers it also counts uses


def title(plugins: Plugins, plugin: str) -> str:
    """Return a plugin's name, with its version and protocol if they are known."""
    if ready := plugins.handshakes(plugin):
        return f"{plugin} {ready[0].version} · protocol {ready[0].protocol_version}"
    return plugin


def table(plugins: Plugins, width: int) -> list[Parts]:
    """Return a heading and a line per plugin: a matrix if that fits, or else what each lacks."""
    columns = _offered([instance.capabilities for instance in plugins.instances.values()])
    heading, *names = aligned(["plugin", *plugins.names], 24)
    matrix_heading = f"  {heading}  " + "  ".join(map(_short_name, columns))
    is_matrix = cell_width(matrix_heading) <= width
    lines: list[Parts] = [
        [(matrix_heading if is_matrix else f"  {heading}  agreed    not agreed", "muted")]
    ]
    for plugin, name in zip(plugins.names, names, strict=True):
        worst = plugins.of(plugin)[0]
        symbol, status, style = worst.appearance
        line: Parts = [(f"{symbol} ", style), (f"{name}  ", "bold")]
        ready = plugins.handshakes(plugin)
        sides = [instance.capabilities for instance in ready]
        agreed = {name for instance in ready for name in instance.usable} & {*_offered(sides)}
        if not sides:
            line.append((worst.headline or status, style))
        elif is_matrix:
            for column in columns:
                mark, mark_style = ("✓", "ok") if column in agreed else ("-", "muted")
                line.append((mark.ljust(cell_width(_short_name(column)) + 2), mark_style))
        else:
            lacking = [_short_name(name) for name in _offered(sides) if name not in agreed]
            ratio = f"{len(agreed)} of {len(agreed) + len(lacking)}"
            line += [(f"{ratio:<10}", ""), (", ".join(lacking), "muted")]
        lines.append(line)
    return lines


def overview(plugins: Plugins, plugin: str, width: int) -> list[Parts]:
    """Name all that is agreed in a few lines, since :func:`explain` outgrows a small screen."""
    ready = plugins.handshakes(plugin)
    names: list[str] = []
    for name in _offered([instance.capabilities for instance in ready]):
        if all(name in instance.capabilities.negotiated for instance in ready):
            names.append(_short_name(name))
        elif any(name in instance.usable for instance in ready):
            names.append(f"{_short_name(name)} (some machines)")
    heading = "✓ agreed  "
    rows = textwrap.wrap(", ".join(names), max(1, width - len(heading)), break_on_hyphens=False)
    lines: list[Parts] = [
        [(" " * len(heading) if index else heading, "ok"), (row, "")]
        for index, row in enumerate(rows)
    ]
    return [*lines, []] if lines else []


def explain(plugins: Plugins, plugin: str, width: int) -> list[Parts]:
    """Say what a plugin cannot do and what follows, then what it can do and how often it did."""
    ready = plugins.handshakes(plugin)
    sides = [instance.capabilities for instance in ready]
    if not sides:
        return _without_handshake(plugins.of(plugin)[0])
    is_counted = plugin in plugins.usage or _COUNTED_SINCE in sides[0].host

    def uses(name: str, meaning: Extension) -> Parts:
        if count := plugins.usage.get(plugin, Counter[str]())[name]:
            return [(pluralize(count, meaning.unit), "bold")]
        return [("not used" if is_counted else "not recorded", "muted")]

    can: list[Parts] = []
    cannot: list[Parts] = []
    if _has_shell(sides):
        can.append(_row(_OPERATIONS, "(any plugin)", True) + uses("operations", _OPERATIONS))
    else:
        cannot += _with_note(_row(_OPERATIONS, "", False), "a device has no shell", width)
    can.append(_row(_OUTPUT, "(any plugin)", True) + uses("output", _OUTPUT))
    for name in _offered(sides):
        meaning = EXTENSIONS.get(name, _UNKNOWN)
        agreed = sum(name in instance.usable for instance in ready)
        row = _row(meaning, _short_name(name), agreed > 0)
        if not agreed:
            cannot += _with_note(row, f"{_why_not(name, sides)}: {meaning.otherwise}", width)
        elif meaning.only_for and not ready[0].target:
            can += _with_note(row, meaning.only_for, width)
        elif agreed < len(sides):
            note = f"on {agreed} of {len(sides)} machines; elsewhere {meaning.otherwise}"
            can += _with_note([*row, *uses(name, meaning), ("  ", "")], note, width)
        else:
            can.append(row + uses(name, meaning))
    lines = [_heading("It can (agreed with preflight)", "used in this run"), *can]
    return [_heading("It cannot (not agreed)", ""), *cannot, [], *lines] if cannot else lines


def _has_shell(sides: Sequence[Capabilities]) -> bool:
    return any(DEVICE not in side.host for side in sides)


def _offered(sides: Sequence[Capabilities]) -> list[str]:
    """Return what either side offers and a target can use, with the unknown ones last."""
    offered = {name for side in sides for name in (*side.host, *side.plugin)}
    asked = {name for side in sides for name in side.plugin}
    known = [
        name
        for name, extension in EXTENSIONS.items()
        if name in (asked if extension.is_rare else offered)
    ]
    if not _has_shell(sides):
        known = [name for name in known if not EXTENSIONS[name].needs_shell]
    known.sort(key=lambda name: EXTENSIONS[name].rank)
    return known + sorted(offered - EXTENSIONS.keys())


def _short_name(name: str) -> str:
    return name.removeprefix(VENDOR_PREFIX)


def _heading(text: str, last_column: str) -> Parts:
    columns = f"{'protocol name':<{_NAME_WIDTH}} {last_column}"
    return [(f"{text:<{_CAN_WIDTH + 2}} ", "bold"), (columns, "muted")]


def _row(meaning: Extension, name: str, is_agreed: bool) -> Parts:
    mark = ("✓ ", "ok") if is_agreed else ("- ", "warning")
    return [mark, (f"{meaning.can:<{_CAN_WIDTH}} ", ""), (f"{name:<{_NAME_WIDTH}} ", "muted")]


def _with_note(row: Parts, note: str, width: int) -> list[Parts]:
    """Put a note at the end of its row, or below if it does not fit."""
    if cell_width(text_of(row) + note) <= width:
        return [[*row, (note, "muted")]]
    return [row, [(f"    {note}", "muted")]]


def _why_not(name: str, sides: Sequence[Capabilities]) -> str:
    if not any(name in side.plugin for side in sides):
        return "not offered by the plugin"
    return EXTENSIONS.get(name, _UNKNOWN).only_for or "not offered by preflight"


def _without_handshake(instance: Instance) -> list[Parts]:
    lines: list[Parts] = [[("Its capabilities are unknown until it has started.", "muted")]]
    if instance.headline:
        lines.append([(instance.headline, "error")])
    if instance.reason in HINTS:
        lines.append([(hint_for(instance.reason, instance.plugin), "")])
    return lines
