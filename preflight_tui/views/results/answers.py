"""Group the machines of a one-off command by their *answer*: its output and its exit code.

The comparison is exact, unlike that of ``preflight.grouping``, which ignores times and names and
so would hide a wrong clock. Each stream is hashed as it arrives and only its beginning is kept, so
memory does not grow with the output. The two streams are hashed apart, because the order in which
their lines arrive is a matter of chance.
"""

from __future__ import annotations

import hashlib
from collections.abc import Sequence
from typing import NamedTuple

import msgspec

from preflight.events import Event, Line, TaskFinished, TaskOutput, TaskStarted
from preflight.events.masking import MASK
from preflight.events.whole_lines import continued, last_state

KEPT_CHARS = 8192  # of each stream of an answer

# Why equal text may not mean equal output.
_MASKED = "secrets are masked"
_NOT_TEXT = "some bytes are not UTF-8"
_OVERWRITTEN = "lines were overwritten"
_DROPPED = "lines were dropped"
_STOPPED = "the command did not finish"


class Printed(NamedTuple):
    """What a command wrote to one stream. Each line in ``beginning`` ends with a newline."""

    digest: bytes
    line_count: int
    chars: int
    beginning: str

    @property
    def is_whole(self) -> bool:
        return self.chars == len(self.beginning)

    def lines(self) -> list[str]:
        """Return the lines that were kept. They are not sanitized, and the last may be cut."""
        return self.beginning.removesuffix("\n").split("\n") if self.beginning else []


class Answer(msgspec.Struct):
    """An output, and the machines that gave it."""

    out: Printed
    err: Printed
    ending: str
    """Empty for a success, and otherwise such as "exit code 2" or "cancelled"."""
    has_exited: bool
    cause: str
    """The line that explains a failure, if one does."""
    machines: list[str] = []
    gaps: set[str] = set()
    """The reasons why the output was not fully compared."""


class _StreamHash:
    """Hashes the whole lines of one stream, however they were split into events and parts."""

    def __init__(self, gaps: set[str]) -> None:
        self._gaps = gaps
        self._hash = hashlib.sha256()
        self._line_count = 0
        self._chars = 0
        self._beginning = ""
        self._open_number: int | None = None  # of a line whose next part may still come
        self._open_text = ""

    def add_lines(self, texts: Sequence[str]) -> None:
        self._close_line()
        text = "\n".join(texts)
        if "\r" in text:  # how many redraws were recorded depends on their timing
            self._gaps.add(_OVERWRITTEN)
            text = "\n".join(map(last_state, texts))
        text += "\n"
        if MASK[0] in text and MASK in text:  # one character is found much faster
            self._gaps.add(_MASKED)
        if "\ufffd" in text:
            self._gaps.add(_NOT_TEXT)
        self._hash.update(text.encode(errors="surrogatepass"))
        self._line_count += len(texts)
        self._chars += len(text)
        self._beginning += text[: KEPT_CHARS - len(self._beginning)]

    def add(self, line: Line) -> None:
        if line.part is None:
            self.add_lines([line.text])
            return
        if line.part.line != self._open_number:
            self._close_line()
            self._open_number = line.part.line
        if (line.part.redraws and line.text) or "\r" in line.text:
            self._gaps.add(_OVERWRITTEN)
        if line.text:
            self._open_text = continued(self._open_text, line)

    def _close_line(self) -> None:
        if self._open_number is not None:
            text, self._open_number, self._open_text = self._open_text, None, ""
            self.add_lines([text])

    def end(self) -> Printed:
        self._close_line()
        return Printed(self._hash.digest(), self._line_count, self._chars, self._beginning)


class _Output:
    """The output so far of a machine on which the command is running."""

    def __init__(self) -> None:
        self.gaps: set[str] = set()
        self.out, self.err = _StreamHash(self.gaps), _StreamHash(self.gaps)

    def add(self, lines: Sequence[Line]) -> None:
        usual = [line.text for line in lines if line.stream == "out" and line.part is None]
        if usual and len(usual) == len(lines):
            self.out.add_lines(usual)
            return
        for line in lines:
            (self.out if line.stream == "out" else self.err).add(line)


class Answers:
    """An event sink. It must get the events as they were recorded, so that it notices a loss."""

    def __init__(self) -> None:
        self._running: dict[str, _Output] = {}
        self._answers: dict[tuple[bytes, bytes, str], Answer] = {}
        self._last_seq = 0
        self.count = 0
        """The number of machines that have answered."""

    def __call__(self, event: Event) -> None:
        if event.seq > self._last_seq + 1:  # output is dropped for a slow reader, or a full disk
            for output in self._running.values():
                output.gaps.add(_DROPPED)
        self._last_seq = event.seq
        match event:
            case TaskOutput() if event.target in self._running:
                self._running[event.target].add(event.lines)
            case TaskStarted():
                self._running.setdefault(event.target, _Output())
            case TaskFinished() if event.status != "skipped" and event.target in self._running:
                self._add(event, self._running.pop(event.target))
            case _:
                pass

    def _add(self, event: TaskFinished, output: _Output) -> None:
        out, err = output.out.end(), output.err.end()
        parts = event.error_parts
        has_exited = True
        if event.status in ("ok", "changed"):
            ending = ""
        elif parts is not None and parts.exit_code:
            ending = f"exit code {parts.exit_code}"
        elif out.chars or err.chars:
            ending, has_exited = event.status, False
            output.gaps.add(_STOPPED)
        else:  # it may never have run, and the list of problems says why
            return
        new = Answer(out, err, ending, has_exited, parts.cause if parts else "")
        answer = self._answers.setdefault((out.digest, err.digest, ending), new)
        answer.machines.append(event.target)
        answer.gaps |= output.gaps
        self.count += 1

    def all(self) -> list[Answer]:
        """Return the distinct answers, the rare ones last."""
        for answer in self._answers.values():
            answer.machines.sort()
        return sorted(
            self._answers.values(),
            key=lambda answer: (-len(answer.machines), bool(answer.ending), answer.machines[0]),
        )

    def odd_machines(self) -> list[str]:
        """Return the machines that succeeded with another answer than the most common one."""
        return [name for answer in self.all()[1:] if not answer.ending for name in answer.machines]
