"""Keep the latest text of the lines that a run's record holds in several parts.

Such a line belongs to the event with its first part, and keeps its number. Each later part adds no
line, but *rewrites* that event. All other lines stay in the record alone.

The console and the reports therefore show the latest state of a progress bar. The log and ``exec``
cannot change a line that they have printed, so they print each part. A progress bar that moves the
cursor up becomes many lines.
"""

from __future__ import annotations

from array import array

from msgspec.structs import replace

from preflight.events import Line, TaskOutput
from preflight.events.whole_lines import continued, has_parts


class Rewrites:
    """The lines in parts of one record. An event is known by its offset in the record."""

    def __init__(self) -> None:
        self.journal = array("Q")
        """The event that each later part has rewritten, in order."""
        self._begun_at: dict[tuple[str, str, int], tuple[int, int]] = {}  # event, and place in it
        self._texts: dict[int, dict[int, str]] = {}  # by event, and place in it

    def __contains__(self, offset: int) -> bool:
        """Return whether an event has parts, so that its stored text is not what is shown."""
        return offset in self._texts

    def add(self, offset: int, event: TaskOutput) -> TaskOutput:
        """Take in an event, and return it with the whole line so far in place of each part."""
        if not has_parts(event.lines):
            return event
        self._texts[offset] = {}
        lines = list(event.lines)
        for place, line in enumerate(lines):
            if line.part is None:
                continue
            key = event.target, event.task, line.part.line
            first_offset, first_place = self._begun_at.setdefault(key, (offset, place))
            texts = self._texts[first_offset]
            texts[first_place] = continued(texts.get(first_place, ""), line)
            lines[place] = Line(line.stream, texts[first_place])
            if first_offset != offset:
                self.journal.append(first_offset)
        return replace(event, lines=lines)

    def shown(self, offset: int, event: TaskOutput) -> TaskOutput:
        """Return a stored event with only the lines that begin in it, each in its latest state."""
        if (texts := self._texts.get(offset)) is None:
            return event
        lines = [
            Line(line.stream, texts.get(place, line.text))
            for place, line in enumerate(event.lines)
            if line.part is None or place in texts
        ]
        return replace(event, lines=lines)
