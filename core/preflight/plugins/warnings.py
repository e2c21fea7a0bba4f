"""Emit rate-limited warnings about non-fatal plugin problems."""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Sequence

from preflight.events import Event, PluginWarning
from preflight.events.masking.excerpts import excerpt
from preflight.plugins.command_input import without_input
from preflight.plugins.rpc.state import LargeMessage, Violation
from preflight.system.listing import first_few
from preflight.text import format_bytes
from preflight.warnings import Warn

_MAX_SHOWN = 5  # per kind; further occurrences are only counted
_QUOTED_CHARS = 60  # excerpt of the first stray line
_NAMES = {  # by the kind of the event
    "large_message": Warn.PLUGIN_LARGE_MESSAGE,
    "left_behind": Warn.PLUGIN_LEFT_PROCESSES,
    "protocol_violation": Warn.PLUGIN_PROTOCOL_VIOLATION,
    "stdout_noise": Warn.PLUGIN_PROTOCOL_VIOLATION,
    "unpinned": Warn.PLUGIN_FILES_UNPINNED,
    "world_writable": Warn.PLUGIN_WORLD_WRITABLE,
}


class Warnings:
    def __init__(self, plugin: str, target: str, emit: Callable[[Event], None]) -> None:
        self._plugin = plugin
        self._target = target
        self._emit = emit
        self._counts: Counter[tuple[str, str]] = Counter()
        self._large: set[tuple[str, bool]] = set()
        self._noise = ""  # the first stray line

    @property
    def noise(self) -> str:
        """A summary of the stray lines on stdout, or an empty string."""
        count = self._counts["stdout_noise", ""]
        lines = "1 line" if count == 1 else f"{count} lines"
        return f"{lines} of non-JSON text on stdout, starting with {self._noise!r}" if count else ""

    def violation(self, violation: Violation) -> None:
        """Warn about a protocol violation, quoting the start of its line."""
        line = excerpt(without_input(violation.line), 200)
        if violation.noise:
            self._noise = self._noise or excerpt(line.strip(), _QUOTED_CHARS)
            self._count("stdout_noise", "", f"printed on stdout, not stderr: {line}")
        else:
            detail = f" ({violation.detail})" if violation.detail else ""
            message = f"received {violation.reason}{detail}: {line}"
            self._count("protocol_violation", violation.reason, message)

    def stray_output(self, line: str) -> None:
        """Warn about output sent outside a call."""
        self._count(
            "protocol_violation", "output", f"received output outside a call: {excerpt(line, 200)}"
        )

    def warn(self, message: str) -> None:
        """Warn about an inconsistent response."""
        self._count("protocol_violation", "inconsistent responses", message)

    def world_writable(self, path: str) -> None:
        """Warn that any user can modify the plugin."""
        self._show("world_writable", f"{path} or its folder is world-writable")

    def unpinned(self, files: Sequence[str]) -> None:
        """Warn about own files that the plugin's pin does not cover."""
        problem = f"plugins.lock does not pin {first_few(files, 3)}"
        self._show("unpinned", f"{problem}: run plugin lock {self._plugin}")

    def left_behind(self, commands: Sequence[str]) -> None:
        """Warn about child processes that outlived the plugin and were terminated."""
        message = f"terminated processes that the plugin left running: {first_few(commands, 3)}"
        self._show("left_behind", message)

    def large(self, large: LargeMessage) -> None:
        """Warn, once per method and direction, about a message near the size limit."""
        key = (large.method, large.outgoing)
        if key not in self._large:
            self._large.add(key)
            direction = "to" if large.outgoing else "from"
            share = f"{round(100 * large.size / large.limit)} % of the limit"
            self._show(
                "large_message",
                f"{large.method} {direction} the plugin: {format_bytes(large.size)}, {share} of "
                f"{format_bytes(large.limit)}{_growth(large)}; send less, or raise "
                f"max_message_bytes, now {large.limit}",
            )

    def close(self) -> None:
        """Report the totals of the warnings that were rate-limited."""
        for (kind, reason), count in self._counts.items():
            if count > _MAX_SHOWN:
                self._show(kind, f"{count} times in total: {reason or 'lines on stdout'}")

    def _count(self, kind: str, reason: str, detail: str) -> None:
        self._counts[kind, reason] += 1
        if self._counts[kind, reason] <= _MAX_SHOWN:
            self._show(kind, detail)

    def _show(self, kind: str, detail: str) -> None:
        self._emit(
            PluginWarning(
                target=self._target,
                plugin=self._plugin,
                kind=kind,
                detail=detail,
                code=_NAMES[kind].value,
            )
        )


def _growth(large: LargeMessage) -> str:
    """Describe the growth of a method's messages: the first size and the last two steps."""
    steps = [*large.before[:1], *large.before[1:][-2:]]
    history = ", ".join(f"{format_bytes(step.size)} at message {step.number}" for step in steps)
    return f"; message {large.number} of its kind, earlier peaks: {history}" if history else ""
