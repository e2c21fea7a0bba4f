"""Word the answers to a one-off command, for the report, Markdown and the console.

A short answer is shown whole. A longer one is shown by the first line in which it differs from the
most common answer, because the log and the console already have all of its lines.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Sequence
from itertools import takewhile
from operator import eq
from typing import NamedTuple

from preflight_tui.views.results.answers import KEPT_CHARS, Answer, Printed
from preflight_tui.views.text.layout import INDENT, Layout
from preflight_tui.views.text.parts import Parts
from preflight_tui.views.text.sanitize import plain, plain_output
from preflight_tui.views.text.wording import pluralize

SHORT_LINES = 5
"""The most lines that the report repeats of an answer which was already printed."""
ALL_KEPT_LINES = 2 * KEPT_CHARS

_CHARS_PER_LINE = 200
_CONTEXT_CHARS = 30  # before the first difference in a long line
_FEW_MACHINES = 5
_MAX_NAMES = 30  # below a heading
_ON_STDERR = "stderr: "


class _Line(NamedTuple):
    label: str
    text: str  # not sanitized


class Block(NamedTuple):
    """What is shown of an answer. ``lines`` are sanitized."""

    answer: Answer
    lines: list[Parts]
    is_whole: bool

    @property
    def has_many_machines(self) -> bool:
        """Whether the machines are too many to name in a heading."""
        return len(self.answer.machines) > _FEW_MACHINES

    @property
    def machines(self) -> str:
        """The names of a few machines, or the number of many."""
        names = self.answer.machines
        return f"{len(names)} machines" if self.has_many_machines else plain(", ".join(names))

    @property
    def caveat(self) -> str:
        gaps = self.answer.gaps
        return f"not fully compared: {', '.join(sorted(gaps))}" if gaps else ""


def blocks_of(answers: Sequence[Answer], max_lines: int) -> list[Block]:
    """Return a block for each answer. The most common answer must be the first."""
    excerpts: list[tuple[_Line, ...]] = []
    for index, answer in enumerate(answers):
        if _fits(answer, max_lines):
            excerpts.append(_kept_lines(answer) or (_Line("(no output)", ""),))
        else:
            others = answers[:1] if index else answers[1:2]
            excerpts.append((_telling_line(answer, others[0] if others else answer),))

    # Lines that differ only in blanks or escape codes would look equal, so they are quoted.
    looks = Counter(map(_look, set(excerpts)))
    blocks: list[Block] = []
    for answer, excerpt in zip(answers, excerpts, strict=True):
        is_quoted = looks[_look(excerpt)] > 1
        lines = [_shown(line, is_quoted=is_quoted) for line in excerpt]
        blocks.append(Block(answer, lines, _fits(answer, max_lines)))
    return blocks


def beginning_of(answer: Answer, max_lines: int) -> list[Parts]:
    """Return an answer's first lines, and count the others."""
    kept = _kept_lines(answer)[:max_lines]
    lines = [_shown(line._replace(text=_clipped(line.text)), is_quoted=False) for line in kept]
    if more := answer.out.line_count + answer.err.line_count - len(lines):
        lines.append([(f"and {pluralize(more, 'more line')}", "muted")])
    return lines


def answer_lines(answers: Sequence[Answer], layout: Layout, max_lines: int) -> list[Parts]:
    """Return the blocks of a report, such as ``23 machines: 1.4.2`` and ``k07: 1.3.9``."""
    lines: list[Parts] = []
    for index, block in enumerate(blocks_of(answers, max_lines)):
        machines, ending = block.answer.machines, block.answer.ending
        heading = [(block.machines, "bold"), *([(f" ({ending})", "failed")] if ending else [])]
        if len(block.lines) == 1:
            lines.append([*heading, (": ", ""), *block.lines[0]])
        else:
            lines.append([*heading, (":", "")])
            lines += [[(f"{INDENT}| ", "muted"), *line] for line in block.lines]
        # The most common answer is that of all machines which are not named.
        if block.has_many_machines and (index or layout.in_full):
            lines += layout.wrap(f"on {layout.names(machines, _MAX_NAMES)}", "muted")
        if block.caveat:
            lines += layout.wrap(block.caveat, "warning")
    return lines


def are_whole(answers: Sequence[Answer], max_lines: int) -> bool:
    """Return whether the blocks leave out no output."""
    return all(_fits(answer, max_lines) for answer in answers)


def _fits(answer: Answer, max_lines: int) -> bool:
    out, err = answer.out, answer.err
    has_few_lines = out.line_count + err.line_count <= max_lines
    has_few_chars = out.chars + err.chars <= max_lines * _CHARS_PER_LINE
    return has_few_lines and has_few_chars and out.is_whole and err.is_whole


def _kept_lines(answer: Answer) -> tuple[_Line, ...]:
    out = [_Line("", text) for text in answer.out.lines()]
    return (*out, *(_Line(_ON_STDERR, text) for text in answer.err.lines()))


def _telling_line(answer: Answer, other: Answer) -> _Line:
    """Return the cause of a failure, or else the first line that differs from ``other``."""
    size = pluralize(answer.out.line_count + answer.err.line_count, "line")
    if answer.cause:
        return _Line(f"({size}) ", _clipped(answer.cause))
    if answer.out.chars and answer.out.digest != other.out.digest:
        return _first_difference(answer.out, other.out, size, "line")
    if answer.err.chars and answer.err.digest != other.err.digest:
        return _first_difference(answer.err, other.err, size, "stderr line")
    return _Line(f"({size}) line 1: ", _clipped(_kept_lines(answer)[0].text))


def _first_difference(own: Printed, other: Printed, size: str, noun: str) -> _Line:
    lines, other_lines = own.lines(), other.lines()
    for index, text in enumerate(lines):
        other_text = other_lines[index] if index < len(other_lines) else None
        if text != other_text:
            same_chars = sum(takewhile(bool, map(eq, text, other_text or "")))
            if same_chars > 2 * _CONTEXT_CHARS:
                text = "…" + text[same_chars - _CONTEXT_CHARS :]
            return _Line(f"({size}) {noun} {index + 1}: ", _clipped(text))
    if own.is_whole:
        return _Line(f"({size}, without a {noun} {len(lines) + 1})", "")
    return _Line(f"({size}, which differ in {noun} {len(lines)} or later)", "")


def _clipped(text: str) -> str:
    return text if len(text) <= _CHARS_PER_LINE else text[:_CHARS_PER_LINE] + "…"


def _look(excerpt: Sequence[_Line]) -> tuple[tuple[str, str], ...]:
    return tuple((label, " ".join(plain_output(text).split())) for label, text in excerpt)


def _shown(line: _Line, *, is_quoted: bool) -> Parts:
    text = plain(repr(line.text)) if is_quoted else plain_output(line.text)
    return [(line.label, "muted"), (text, "")] if line.label else [(text, "")]
