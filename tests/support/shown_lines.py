"""What the console shows of a task's output, from the engine's buffer to the log's reader."""

from __future__ import annotations

from preflight.events import Event, Stream, TaskOutput, encode
from preflight.events.bus import Bus
from preflight.run.task.output import TaskOutputBuffer
from preflight_tui.console.feed.feeds import MemoryRecord
from preflight_tui.views.logs.log import LogReader, StreamReader
from preflight_tui.views.store import Store
from preflight_tui.views.tasks.grid import Grid
from preflight_tui.views.text.clock import EngineClock
from preflight_tui.views.text.sanitize import plain_output


class ShownLines:
    """An ``on_line`` callback that publishes each line at once. Needs an event loop."""

    def __init__(self) -> None:
        self.bus = Bus("r")
        self.bus.add_sink(self._record_event)
        self.buffer = TaskOutputBuffer("one", "t", self.bus.emit_lines)
        self.texts: list[str] = []
        """As the events have them."""
        self._record, self._store = MemoryRecord(), Store(EngineClock())
        self._reader = LogReader(self._record, self._store.log(("one", "t")))

    def __call__(self, stream: Stream, text: str) -> None:
        self.buffer.add(stream, text)
        self.buffer.flush()

    @property
    def lines(self) -> list[str]:
        reader = self._reader
        return [plain_output(reader.row(line).text) for line in range(len(reader))]

    @property
    def lines_of_all_machines(self) -> list[str]:
        reader = StreamReader(self._record, self._store.stream, Grid())
        return [plain_output(reader.row(line).text) for line in range(len(reader))]

    def _record_event(self, event: Event) -> None:
        if isinstance(event, TaskOutput):
            self.texts += [line.text for line in event.lines]
        line = encode(event).rstrip(b"\n")
        self._record.add(line)
        self._store.feed(line)
