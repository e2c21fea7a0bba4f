"""Convert events to output lines, index them in the run record, and read them on demand.

A log only grows, and a line keeps its number. But the text of a line that was unfinished can still
change. Whoever keeps anything derived from lines remembers ``revision``, and once that differs,
asks ``rewritten_since`` which events to read again.
"""

from __future__ import annotations

from array import array
from bisect import bisect_left, bisect_right
from collections import OrderedDict
from collections.abc import Iterator, Sequence
from typing import NamedTuple, Protocol

from msgspec.structs import replace

from preflight.errors import Reason
from preflight.events import (
    AnyEvent,
    Change,
    Diagnostic,
    HealthChecked,
    HealthStarted,
    ItemFinished,
    PlanRefused,
    PluginCancelReceived,
    PluginFailed,
    PluginReady,
    PluginSpawned,
    PluginStderr,
    PluginStopped,
    PluginWarning,
    TargetBusy,
    TargetFinished,
    TargetReady,
    TargetStarted,
    TargetUnreachableEvent,
    TargetWaiting,
    TaskFinished,
    TaskOutput,
    TaskStarted,
    decode,
    status_word,
)
from preflight.warnings import named_text
from preflight_tui.views.changes.diff import not_named_in
from preflight_tui.views.changes.own_scripts import OwnScripts
from preflight_tui.views.logs.rewrites import Rewrites
from preflight_tui.views.plugins.processes import cause, retry_note
from preflight_tui.views.tasks.cancels import CancelStep, describe_step
from preflight_tui.views.tasks.grid import Cell, Grid
from preflight_tui.views.text.cells import aligned
from preflight_tui.views.text.clock import format_duration
from preflight_tui.views.text.console_advice import event_for_console
from preflight_tui.views.text.reasons import describe_lock, explain
from preflight_tui.views.text.sanitize import (
    count_lines,
    one_line,
    plain,
    plain_lines,
    without_overwrites,
)
from preflight_tui.views.text.wording import from_here

CACHED_EVENTS = 128
"""The number of decoded events that a reader caches: several screens' worth."""

_OUTPUT = b'{"type":"task_output"'
_ITEM = b'{"type":"item_finished"'
_STARTED = b'{"type":"task_started"'
_CHANGES = b'"changes":['
# JSON-escaped control characters. Colours and overwrites can split a word in the raw bytes.
_ESCAPES = (b"\\u00", b"\\b", b"\\r")
_NEARBY_LINES = 3
_MAX_NAME_WIDTH = 24  # longer names are abbreviated
_CYAN, _DEFAULT_COLOUR = "\x1b[36m", "\x1b[39m"


class LogRow(NamedTuple):
    """One line of output. ``text`` is not yet sanitized."""

    ts: str
    kind: str
    text: str
    key: tuple[str, str] = ("", "")
    """In the output of all targets, the line's target and task."""
    own_start: int = 0
    """In the output of all targets, the length of the target's name that begins ``text``."""
    own_text: str = ""
    """In the output of all targets, the line as it was written, with its tabs."""


def count_rows(event: AnyEvent) -> int:
    """Count an event's output lines, without building them for the common events."""
    if isinstance(event, TaskOutput):
        return len(event.lines)
    if isinstance(event, TaskStarted | ItemFinished | TargetStarted | TargetReady | TargetFinished):
        return 1
    if isinstance(event, TaskFinished):
        texts = count_lines(event.message) + count_lines(shown_error(event))
        return 1 + texts + len(_listed_changes(event))
    return len(log_rows(event))


def log_rows(event: AnyEvent, *, dry_run: bool = False) -> list[LogRow]:
    """Convert an event to output lines."""
    ts = event.ts
    if isinstance(event, TaskOutput):
        return [LogRow(ts, line.stream, line.text) for line in event.lines]
    if isinstance(event, PluginStderr):
        return [LogRow(ts, "stderr", line) for line in event.lines]
    rows = [row._replace(text=plain(row.text)) for row in _message_rows(event, dry_run)]
    if isinstance(event, PluginFailed):
        rows += [LogRow(ts, "plugin", line) for line in event.stderr_tail]
    return rows


def _message_rows(event: AnyEvent, dry_run: bool) -> list[LogRow]:
    ts = event.ts
    match event:
        case TaskStarted():
            return [LogRow(ts, event.phase, event.name)]
        case TaskFinished():
            result, *details = _result_lines(event, dry_run)
            rows = [LogRow(ts, "result", result), *(LogRow(ts, "", line) for line in details)]
            if event.status == "failed" and (count := len(plain_lines(event.error))):
                rows[-count] = rows[-count]._replace(kind="error")
            return rows
        case _ if isinstance(event, CancelStep):
            return [LogRow(ts, "cancel", describe_step(event))]
        case PluginCancelReceived():
            return [LogRow(ts, "cancel", f"{event.plugin} cancels its {event.op}")]
        case ItemFinished():
            status = status_word(event.status, dry_run=dry_run)
            label = event.label or f"item {event.index}"
            fields = (status, label, one_line(event.message), one_line(event.error))
            return [LogRow(ts, "item", "  ".join(field for field in fields if field))]
        case TargetStarted():
            return [LogRow(ts, "target", f"{event.transport} {event.address}".strip())]
        case TargetReady():
            info = event.info
            fields = (info.name, info.version, info.arch, info.runtime_kind)
            return [LogRow(ts, "target", " ".join(field for field in fields if field) or "ready")]
        case TargetBusy():
            return [LogRow(ts, "target", describe_lock(event))]
        case TargetWaiting():
            return [LogRow(ts, "target", f"offline, waiting: {event.reason}")]
        case TargetUnreachableEvent():
            word = "cannot log in" if event.login_failed else "offline"
            return [LogRow(ts, "result", f"{word}: {one_line(event.reason)}")]
        case PlanRefused():
            return [
                LogRow(ts, "result", f"refused: {violation.task}: {violation.message}")
                for violation in event.violations
            ]
        case HealthStarted():
            return [LogRow(ts, "health", f"checking ({event.phase})")]
        case HealthChecked():
            lines = [f"{check.name}: {check.verdict}: {check.message}" for check in event.checks]
            lines += [f"| {plain(line)}" for line in event.journal]
            is_told = event.reason in (f"{check.name}: {check.message}" for check in event.checks)
            reason = "" if is_told else event.reason
            verdict = ": ".join(filter(None, (event.verdict or "no verdict", reason)))
            return [LogRow(ts, "health", line) for line in (*lines, verdict)]
        case TargetFinished(reason=Reason.UNHEALTHY):  # the verdict has the cause
            return [LogRow(ts, "result", event.status)]
        case TargetFinished():
            text = " ".join(field for field in (event.status, event.message) if field)
            return [LogRow(ts, "result", text)]
        case PluginSpawned():
            return [LogRow(ts, "plugin", f"{event.plugin} started")]
        case PluginReady() if note := retry_note(event):
            return [LogRow(ts, "plugin", f"{event.plugin} is ready: {note}")]
        case PluginFailed():
            error = one_line(cause(event.error, event.path))
            return [LogRow(ts, "plugin", f"{event.plugin} failed: {error}")]
        case PluginWarning():
            return [
                LogRow(
                    ts,
                    "plugin",
                    named_text(f"{event.plugin}: {event.kind}: {event.detail}", event.code),
                )
            ]
        case PluginStopped():
            return [LogRow(ts, "plugin", f"{event.plugin} {event.how}")]
        case Diagnostic(level="warning") if event.task:
            return []  # the task's output has the same line
        case Diagnostic():
            kind = "warn" if event.level == "warning" else event.level
            summary = named_text(event.summary, event.code) if kind == "warn" else event.summary
            lines = [summary, *plain_lines(event.detail)]
            return [LogRow(ts, kind, line) for line in lines]
        case _:
            return []


def _result_lines(event: TaskFinished, dry_run: bool) -> list[str]:
    duration = f" after {format_duration(event.elapsed_ms / 1000)}" if event.elapsed_ms else ""
    is_telling = event.reason not in ("", event.status, Reason.MODULE_ERROR)
    reason = f" ({explain(event.reason)})" if is_telling else ""
    restart = "; needs a restart" if event.needs_restart else ""
    lines = [f"{status_word(event.status, dry_run=dry_run)}{reason}{duration}{restart}"]
    lines += plain_lines(event.message) + plain_lines(shown_error(event))
    return lines + [f"change {change.path}" for change in _listed_changes(event)]


def shown_error(result: TaskFinished | Cell) -> str:
    """Return a task's error, with a short path to a plugin that could not start."""
    return from_here(result.error) if result.reason == Reason.PLUGIN_START else result.error


def _listed_changes(event: TaskFinished) -> Sequence[Change]:
    """With any other status than "changed", the changes were only planned."""
    return not_named_in(event.message, event.changes) if event.status == "changed" else ()


def _without_quote(event: TaskFinished, output: TaskOutput) -> str:
    """Shorten a command's error to how it ended, if the line that it quotes is right above."""
    parts = event.error_parts if event.reason == Reason.MODULE_ERROR else None
    nearby = (line.text.strip() for line in output.lines[-_NEARBY_LINES:])
    return parts.ending if parts and parts.ending and parts.cause in nearby else event.error


def _is_repeated(error: Diagnostic, end: TargetFinished) -> bool:
    """Return whether a target's result only repeats the error right above it."""
    return error.target == end.target and error.summary == end.message


class Record(Protocol):
    """Random access to the bytes of a run record."""

    def read(self, offset: int, length: int) -> bytes: ...


class LineIndex:
    """Maps output line numbers to events in the record, using 16 bytes per event."""

    def __init__(self, rewrites: Rewrites | None = None) -> None:
        self.rewrites = rewrites or Rewrites()
        """Shared by all indexes of a record."""
        self._offsets = array("Q")
        self._lengths = array("I")
        self._ends = array("I")
        self._count = 0
        self.result = -1
        """In a task's index, the number of the event with its result."""

    def __len__(self) -> int:
        return self._count

    def append(self, offset: int, length: int, lines: int) -> None:
        """Add an event that is stored at ``offset`` and produces ``lines`` lines."""
        self._offsets.append(offset)
        self._lengths.append(length)
        self._count += lines
        self._ends.append(self._count)

    def locate(self, line: int) -> tuple[int, int]:
        """Return the number of the event that contains ``line``, and that event's first line."""
        event = bisect_right(self._ends, line)
        return event, self.first(event)

    @property
    def events(self) -> int:
        """The number of indexed events."""
        return len(self._ends)

    def first(self, event: int) -> int:
        """Return an event's first line number."""
        return self._ends[event - 1] if event else 0

    def event_stored_at(self, offset: int) -> int:
        """Return the number of the event at an offset in the record."""
        return bisect_left(self._offsets, offset)

    def rewritten_since(self, revision: int) -> list[int]:
        """Return the events that the journal names from position ``revision`` on, in order."""
        offsets = sorted(set(self.rewrites.journal[revision:]))
        found = ((self.event_stored_at(offset), offset) for offset in offsets)
        return [event for event, at in found if event < self.events and self._offsets[event] == at]

    def extent(self, event: int) -> tuple[int, int]:
        """Return an event's offset and length in the record."""
        return self._offsets[event], self._lengths[event]


class Lines(Protocol):
    """Numbered output lines, filtered or not."""

    def __len__(self) -> int: ...

    @property
    def events(self) -> int:
        """The number of events that produced the lines."""
        ...

    @property
    def revision(self) -> int:
        """A number that grows whenever the text of a line may have changed."""
        ...

    def rewritten_since(self, revision: int) -> list[int]:
        """Return the events in which a line's text has changed since ``revision``, in order."""
        ...

    def row(self, line: int) -> LogRow:
        """Return a line by number."""
        ...

    def rows(self, event: int) -> tuple[int, list[LogRow]]:
        """Return an event's first line number and its lines, without caching them."""
        ...

    def cannot_contain(self, event: int, needle: bytes, *, ignore_case: bool) -> bool:
        """Return whether an event's raw bytes rule out a match for ``needle``."""
        ...

    def origin(self, line: int) -> int:
        """Map a line number to the unfiltered one."""
        ...

    def nearest(self, origin: int) -> int:
        """Return the first line at or after unfiltered line ``origin``, or else the last."""
        ...


class LogReader:
    """Reads the output of one task on one target from the record on demand.

    ``marks`` holds the sorted numbers of the lines that the operator marked.
    """

    def __init__(
        self,
        record: Record,
        index: LineIndex,
        *,
        dry_run: bool = False,
        scripts: OwnScripts | None = None,
    ) -> None:
        self._scripts = scripts or OwnScripts()
        self.marks: list[int] = []
        self._record = record
        self._index = index
        self._dry_run = dry_run
        self._cache: OrderedDict[int, list[LogRow]] = OrderedDict()
        self._cached_revision = self.revision
        self._scanned = 0
        self._started: TaskStarted | None = None

    def __len__(self) -> int:
        return len(self._index)

    @property
    def revision(self) -> int:
        """A number that grows whenever the text of a line may have changed."""
        return len(self._index.rewrites.journal)

    def rewritten_since(self, revision: int) -> list[int]:
        """Return the events in which a line's text has changed since ``revision``, in order."""
        return self._index.rewritten_since(revision)

    def row(self, line: int) -> LogRow:
        """Return a line, or a placeholder if it has not reached the record yet."""
        event, first = self._index.locate(line)
        rows = self._cached_rows(event)
        if line - first < len(rows):
            return rows[line - first]
        return LogRow("", "missing", "(not in the record yet)")

    @property
    def events(self) -> int:
        """The number of events that produced the lines."""
        return self._index.events

    def rows(self, event: int) -> tuple[int, list[LogRow]]:
        """Return an event's first line number and its lines, without caching them."""
        return self._index.first(event), self._read(event)

    def changed_items(self) -> Iterator[ItemFinished]:
        """Lazily yield the task's loop items that have changes."""
        for event in range(self.events):
            raw = self._record.read(*self._index.extent(event))
            item = decode(raw) if raw.startswith(_ITEM) and _CHANGES in raw else None
            if isinstance(item, ItemFinished):
                yield item

    def rows_of(self, event: AnyEvent) -> list[LogRow]:
        """Convert an event to output lines."""
        return log_rows(self._scripts.describe(event), dry_run=self._dry_run)

    def started(self) -> TaskStarted | None:
        """Return the task's first start event, or None if it has not started."""
        while self._started is None and self._scanned < self.events:
            raw = self._record.read(*self._index.extent(self._scanned))
            if not raw:
                break  # not in the record yet
            self._scanned += 1
            event = decode(raw) if raw.startswith(_STARTED) else None
            self._started = event if isinstance(event, TaskStarted) else None
        return self._started

    def first(self, event: int) -> int:
        """Return an event's first line number, or the line count for one past the last event."""
        return self._index.first(event)

    def event_at(self, line: int) -> AnyEvent | None:
        """Return the event that produced a line."""
        return decode(self._record.read(*self._index.extent(self.event_of(line))))

    def task_name(self, event: int) -> str:
        """Return the task's name that is shown next to an event's lines, or "" if none is."""
        return ""

    def line_in(self, other: LogReader, line: int) -> int:
        """Return a line's number in another reader that has it too."""
        event, first = self._index.locate(line)
        offset, _ = self._index.extent(event)
        return other.first(other._index.event_stored_at(offset)) + line - first

    def has_lines_of(self, other: LogReader) -> bool:
        """Return whether another reader reads the same lines."""
        return self._index is other._index

    def event_of(self, line: int) -> int:
        """Return the number of the event that contains ``line``."""
        return self._index.locate(line)[0]

    def origin(self, line: int) -> int:
        """Return ``line`` unchanged, as this reader is unfiltered."""
        return line

    def nearest(self, origin: int) -> int:
        """Clamp ``origin`` to the available lines."""
        return max(0, min(origin, len(self) - 1))

    def mark(self, line: int) -> bool:
        """Toggle a line's mark and return whether it is now marked."""
        position = bisect_left(self.marks, line)
        if self.marks[position : position + 1] == [line]:
            del self.marks[position]
            return False
        self.marks.insert(position, line)
        return True

    def cannot_contain(self, event: int, needle: bytes, *, ignore_case: bool) -> bool:
        """Return whether an event's raw bytes rule out a match for ``needle``."""
        offset, length = self._index.extent(event)
        raw = self._record.read(offset, length)
        if not raw.startswith(_OUTPUT) or not raw.isascii() or offset in self._index.rewrites:
            return False
        if any(escape in raw for escape in _ESCAPES):
            return False
        return needle not in (raw.lower() if ignore_case else raw)

    def _read(self, event: int) -> list[LogRow]:
        line, decoded = self._decode(event)
        if isinstance(decoded, TaskFinished) and decoded.error and event:
            _, before = self._decode(event - 1)
            if isinstance(before, TaskOutput) and before.target == decoded.target:
                decoded = replace(decoded, error=_without_quote(decoded, before))
        elif isinstance(decoded, TargetFinished) and decoded.warning and event:
            _, before = self._decode(event - 1)
            if isinstance(before, Diagnostic) and _is_repeated(before, decoded):
                return [LogRow(decoded.ts, "result", decoded.status)]
        return [] if decoded is None else self.rows_of(event_for_console(decoded, line))

    def _decode(self, event: int) -> tuple[bytes, AnyEvent | None]:
        """Return an event as it is stored, and as it is shown."""
        offset, length = self._index.extent(event)
        decoded = decode(line := self._record.read(offset, length))
        if isinstance(decoded, TaskOutput):
            decoded = self._index.rewrites.shown(offset, decoded)
        return line, decoded

    def _cached_rows(self, event: int) -> list[LogRow]:
        if self._cached_revision != self.revision:
            for rewritten in self.rewritten_since(self._cached_revision):
                self._cache.pop(rewritten, None)
            self._cached_revision = self.revision
        rows = self._cache.get(event)
        if rows is None:
            rows = self._read(event)
            if not rows:
                return []
            self._cache[event] = rows
            if len(self._cache) > CACHED_EVENTS:
                self._cache.popitem(last=False)
        else:
            self._cache.move_to_end(event)
        return rows


class StreamReader(LogReader):
    """Reads the output of all targets, with a searchable target name before each line."""

    def __init__(
        self,
        record: Record,
        index: LineIndex,
        grid: Grid,
        *,
        dry_run: bool = False,
        scripts: OwnScripts | None = None,
    ) -> None:
        super().__init__(record, index, dry_run=dry_run, scripts=scripts)
        self._grid = grid
        self._targets = grid.rows
        self._names: dict[str, str] = {}

    def task_name(self, event: int) -> str:
        """Return the name of the task that an event is about, or ""."""
        decoded = decode(self._record.read(*self._index.extent(event)))
        return "" if decoded is None else self.name_of(decoded.target, decoded.task)

    def name_of(self, target: str, task: str) -> str:
        """Return a task's name on a target, or "" for the lines of a target or of the run."""
        column = self._grid.find_column(task)
        if not target or column < 0:
            return ""
        return self._grid.name_on(self._grid.row_of(target), column)

    def rows_of(self, event: AnyEvent) -> list[LogRow]:
        """Convert an event to output lines prefixed with its target's name."""
        if len(self._names) <= len(self._targets):  # one extra entry for run-level lines
            names = aligned(["", *(row.name for row in self._targets)], _MAX_NAME_WIDTH)
            targets = ["", *(row.target for row in self._targets)]
            self._names = dict(zip(targets, names, strict=True))
        prefix = f"{_CYAN}{self._names.get(event.target) or plain(event.target)}{_DEFAULT_COLOUR}  "
        key, start = (event.target, event.task), len(prefix)
        rows = super().rows_of(event)
        return [
            LogRow(row.ts, row.kind, prefix + without_overwrites(row.text), key, start, row.text)
            for row in rows
        ]
