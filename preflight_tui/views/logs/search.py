"""Filter and search task output incrementally, without holding it in memory."""

from __future__ import annotations

import re
import time
import warnings
from array import array
from bisect import bisect_left, bisect_right
from collections.abc import Callable, Iterator
from contextlib import suppress
from functools import lru_cache
from typing import TYPE_CHECKING, NamedTuple

from preflight.parsing.regexes import compile_regex
from preflight_tui.views.logs.log import CACHED_EVENTS, Lines, LogReader, LogRow
from preflight_tui.views.text.sanitize import plain_output

if TYPE_CHECKING:
    from regex import Pattern

MAX_HITS = 1_000_000
"""The number of match positions stored, at 4 bytes each. Further matches are only counted."""

PATTERN_LIMIT_S = 0.1
"""The CPU time that a search's pattern may take for the lines of one event."""

_LINES_PER_CHECK = 8  # of that time, which is slow to read

FILE_FILTER_HINT = "words or a regular expression; !word excludes"
FILTER_HINT = "words or a pattern; !word excludes; is:stderr"

_STDERR_WORD = "is:stderr"
_STDERR_KINDS = ("err", "stderr")  # of a command, and of a plugin's process

_SPECIAL = re.compile(r"[.^$*+?{\[\\|(]")
_TAG = re.compile(r"\[\w+\]:?")
_WORD = re.compile("[0-9A-Za-z]+")
# What could make an expression miss a line, or take long, if other lines stand around it.
_SEES_BEYOND_LINE = re.compile(r"\(\?|\\[ADZ]|\[\^|[*+?}]\+")
_ESCAPE = re.compile(r"\\.")


class Term(NamedTuple):
    """A required or excluded search term. It is case-sensitive only if it contains capitals."""

    text: str
    negated: bool = False

    @property
    def ignores_case(self) -> bool:
        """Whether matching is case-insensitive."""
        return self.text == self.text.lower()

    def allows(self, text: str) -> bool:
        """Return whether ``text`` satisfies this term."""
        return (self.text in (text.lower() if self.ignores_case else text)) != self.negated

    def is_absent(self, lines: Lines, event: int) -> bool:
        """Return whether an event's raw bytes rule out a match, so that it need not be decoded."""
        if not (self.text.isascii() and self.text.isalnum()):  # JSON might escape it
            return False
        return lines.cannot_contain(event, self.text.encode(), ignore_case=self.ignores_case)


def parse_query(text: str) -> list[Term]:
    """Split a query into terms. A leading ``!`` negates a term."""
    return [
        Term(term[1:], negated=True) if term.startswith("!") and len(term) > 1 else Term(term)
        for term in text.split()
    ]


def matches_all(terms: list[Term], text: str) -> bool:
    """Return whether ``text`` satisfies all terms."""
    return all(term.allows(text) for term in terms)


class Query:
    """A filter's words. Each matches as plain text, and also as a regular expression if it is one.

    Together they are tried as one expression too, so that ``timed out|no route`` works.
    The word ``is:stderr`` tests where a line was written, instead of its text.
    """

    def __init__(self, text: str) -> None:
        terms = parse_query(text)
        self.terms = [term for term in terms if term.text != _STDERR_WORD]
        self.stderr_terms = [term for term in terms if term.text == _STDERR_WORD]
        self._required = [(term, _pattern(term.text)) for term in self.terms if not term.negated]
        self._excluded = [
            (Term(term.text), _pattern(term.text)) for term in self.terms if term.negated
        ]
        words = [term.text for term, _ in self._required]
        self.phrase = _pattern(" ".join(words)) if len(words) > 1 else None

    def allows_row(self, row: LogRow, task_name: str = "") -> bool:
        """Return whether a line of output passes. A word may also be in its task's name."""
        is_stderr = row.kind in _STDERR_KINDS
        if any(term.negated == is_stderr for term in self.stderr_terms):
            return False
        return self.allows(plain_output(row.text), task_name)

    def spans(self, text: str) -> list[tuple[int, int]]:
        """Return the start and end of each required word in a line's text."""
        patterns = [self.phrase]
        for term, pattern in self._required:
            flags = re.IGNORECASE if term.ignores_case else 0
            patterns += [re.compile(re.escape(term.text), flags), pattern]
        matches = (match for each in patterns if each for match in each.finditer(text))
        return sorted({match.span() for match in matches})

    def allows(self, text: str, task_name: str = "") -> bool:
        """Return whether a line's text passes, together with the name that is shown before it."""

        def matches(pattern: re.Pattern[str] | None) -> bool:
            if pattern is None:
                return False
            return bool(pattern.search(text) or (task_name and pattern.search(task_name)))

        def has(term: Term, pattern: re.Pattern[str] | None) -> bool:
            return term.allows(text) or term.allows(task_name) or matches(pattern)

        if any(has(*word) for word in self._excluded):
            return False
        return all(has(*word) for word in self._required) or matches(self.phrase)


def _pattern(text: str) -> re.Pattern[str] | None:
    """Compile text that is a useful expression. ``[error]`` and ``|`` would match any line."""
    pattern = _expression(text)
    return None if pattern is None or pattern.search("") else pattern


def _expression(text: str) -> re.Pattern[str] | None:
    if not _SPECIAL.search(text) or _TAG.fullmatch(text):
        return None
    letters = _ESCAPE.sub("", text)
    with suppress(re.error, OverflowError, RecursionError), warnings.catch_warnings():
        warnings.simplefilter("ignore")  # Python warns of "[[", on the console's screen
        return re.compile(text, re.IGNORECASE if letters == letters.lower() else 0)
    return None


def _timed_pattern(text: str) -> Pattern[str] | None:
    """Like :func:`_pattern`, but for the library whose matching takes a time limit."""
    if (expression := _expression(text)) is not None:
        with suppress(ValueError, RecursionError, TimeoutError):
            pattern = compile_regex(text, expression.flags & re.IGNORECASE | re.MULTILINE)
            return None if pattern.search("", timeout=PATTERN_LIMIT_S) else pattern
    return None


def _matching(pattern: Pattern[str], texts: list[str], first: int) -> Iterator[int]:
    """Yield the numbers of the matching lines. Raises ``TimeoutError`` if that takes too long."""
    # A call with a time limit costs ten times as much as matching a line, so first try all at once.
    is_joinable = not _SEES_BEYOND_LINE.search(pattern.pattern)
    if is_joinable and not pattern.search("\n".join(texts), timeout=PATTERN_LIMIT_S):
        return
    limit = time.process_time() + PATTERN_LIMIT_S  # CPU time, since the machine may be busy
    for line, text in enumerate(texts, first):
        if pattern.search(text, timeout=PATTERN_LIMIT_S):
            yield line
        if line % _LINES_PER_CHECK == 0 and time.process_time() > limit:
            raise TimeoutError


class Filter:
    """A renumbered view of the lines that match a query.

    It uses 4 bytes per event, regardless of the line count. The record is scanned in slices,
    including events that arrive later.
    """

    def __init__(self, reader: LogReader, text: str) -> None:
        self.text = text
        self._query = Query(text)
        self._reader = reader
        self._ends = array("I")
        self._lines = lru_cache(CACHED_EVENTS)(self._matching_lines)
        self.revision: int = reader.revision
        """The reader's revision that the filter has caught up with."""
        self.renumberings = 0
        """How often a rewritten line has begun or ceased to match, which moves all later lines."""

    def __len__(self) -> int:
        return self._ends[-1] if self._ends else 0

    @property
    def events(self) -> int:
        """The number of events scanned."""
        return len(self._ends)

    @property
    def scanned_lines(self) -> int:
        return self._reader.first(self.events)

    @property
    def done(self) -> bool:
        """Whether every line has been scanned."""
        return self.events == self._reader.events and self.revision == self._reader.revision

    def rewritten_since(self, revision: int) -> list[int]:
        """Return the scanned events in which a line's text has changed since ``revision``."""
        return [event for event in self._reader.rewritten_since(revision) if event < self.events]

    def _recount(self) -> None:
        """Test the rewritten events again."""
        if events := self.rewritten_since(self.revision):
            self._lines.cache_clear()
        self.revision = self._reader.revision
        ends = self._ends
        gains = {each: self._count(each) - ends[each] + self._first(each) for each in events}
        if moved := [event for event in events if gains[event]]:
            self.renumberings += 1
            shift = 0
            for event in range(moved[0], self.events):
                shift += gains.get(event, 0)
                ends[event] += shift

    def step(self, has_time: Callable[[], bool]) -> None:
        """Scan events, oldest first, while ``has_time()`` is true."""
        self._recount()
        while not self.done and has_time():
            self._ends.append(len(self) + self._count(self.events))

    def row(self, line: int) -> LogRow:
        """Return a line by its filtered number."""
        return self._reader.row(self.origin(line))

    def rows(self, event: int) -> tuple[int, list[LogRow]]:
        """Return an event's first line number and its matching lines."""
        first, rows = self._reader.rows(event)
        matches = self._lines(event)
        return self._first(event), [
            rows[line - first] for line in matches if line - first < len(rows)
        ]

    def cannot_contain(self, event: int, needle: bytes, *, ignore_case: bool) -> bool:
        """Return whether an event's raw bytes rule out a match for ``needle``."""
        return self._reader.cannot_contain(event, needle, ignore_case=ignore_case)

    def origin(self, line: int) -> int:
        """Map a filtered line number to the unfiltered one."""
        event = bisect_right(self._ends, line)
        matches, place = self._lines(event), line - self._first(event)
        # Until the next step, a rewritten event may have fewer matches than were counted.
        return matches[place] if place < len(matches) else self._reader.first(event)

    def nearest(self, origin: int) -> int:
        """Return the first match at or after unfiltered line ``origin``, or else the last."""
        event = self._reader.event_of(origin)
        if event >= self.events:
            return max(0, len(self) - 1)
        line = self._first(event) + bisect_left(self._lines(event), origin)
        return max(0, min(line, len(self) - 1))

    def shows(self, origin: int) -> bool:
        """Return whether unfiltered line ``origin`` passes, even if it has not been scanned yet."""
        task_name = self._reader.task_name(self._reader.event_of(origin))
        return self._query.allows_row(self._reader.row(origin), task_name)

    def span(self, row: LogRow) -> list[tuple[int, int]]:
        """Return the start and end of each of the filter's words in a line's sanitized text."""
        return self._query.spans(plain_output(row.text))

    def _first(self, event: int) -> int:
        return self._ends[event - 1] if event else 0

    def _count(self, event: int) -> int:
        """Count an event's matching lines, without decoding it if possible."""
        terms, task_name = self._query.terms, self._reader.task_name(event)

        def is_absent(term: Term) -> bool:
            return not Term(term.text).allows(task_name) and term.is_absent(self._reader, event)

        required = [term for term in terms if not term.negated]
        if not self._query.phrase and any(map(is_absent, required)):
            return 0
        only_excludes = not required and not self._query.stderr_terms
        if only_excludes and all(map(is_absent, terms)):
            return self._reader.first(event + 1) - self._reader.first(event)
        return len(self._lines(event))

    def _matching_lines(self, event: int) -> array[int]:
        first, rows = self._reader.rows(event)
        allows, name = self._query.allows_row, self._reader.task_name(event)
        return array("I", (line for line, row in enumerate(rows, first) if allows(row, name)))


class Search:
    """A search for ``needle``, as typed or as one regular expression.

    It is case-sensitive only if it contains capitals. It scans from the newest event backwards,
    because errors tend to be at the end. Events that arrive later are scanned too. If the
    expression runs out of time, the search begins again without it.
    """

    def __init__(self, reader: Lines, needle: str) -> None:
        self.needle = needle
        self.is_too_slow = False
        self._term = Term(needle)
        self._word = Term(max(_WORD.findall(needle), key=len, default=""))
        self._pattern = _timed_pattern(needle)
        self._reader = reader
        self._begin()

    def _begin(self) -> None:
        self.count = 0
        self.extents: dict[tuple[str, str], tuple[int, int]] = {}
        """The first and the last match of each target and task, by the key of an event's rows."""
        self._older = self._newer = self._reader.events
        self._older_hits = array("I")
        self._newer_hits = array("I")
        self._revision = self._reader.revision

    def _drop_pattern(self) -> None:
        self._pattern, self.is_too_slow = None, True
        self._begin()

    @property
    def done(self) -> bool:
        """Whether every line has been scanned."""
        is_current = self._revision == self._reader.revision
        return is_current and self._older == 0 and self._newer == self._reader.events

    @property
    def has_reached_start(self) -> bool:
        """Whether all lines have been scanned that were there when the search began."""
        return self._older == 0

    def _rescan(self) -> None:
        """Replace the matches of the rewritten events."""
        events = self._reader.rewritten_since(self._revision)
        self._revision = self._reader.revision
        events = [event for event in events if self._older <= event < self._newer]
        if not events or self.count >= MAX_HITS:  # then it is not known which lines were counted
            return
        hits = self._hits()
        for event in events:
            first, rows = self._reader.rows(event)
            old = slice(bisect_left(hits, first), bisect_left(hits, first + len(rows)))
            self.count -= old.stop - old.start
            hits[old] = array("I", self._scan(event))
        self._older_hits, self._newer_hits = array("I"), hits

    def step(self, has_time: Callable[[], bool]) -> None:
        """Scan events, newest first, while ``has_time()`` is true."""
        try:
            self._rescan()
            while not self.done and has_time():
                if self._newer < self._reader.events:
                    self._newer_hits.extend(self._scan(self._newer))
                    self._newer += 1
                else:
                    self._older -= 1
                    self._older_hits.extend(reversed(self._scan(self._older)))
        except TimeoutError:
            self._drop_pattern()

    def span(self, row: LogRow) -> list[tuple[int, int]]:
        """Return the start and end of each match in a line's sanitized text."""
        text = plain_output(row.text)
        flags = re.IGNORECASE if self._term.ignores_case else 0
        spans = [match.span() for match in re.finditer(re.escape(self.needle), text, flags)]
        if self._pattern is None:
            return spans
        try:
            for start in self._starts(row):
                found = self._pattern.finditer(text[start:], timeout=PATTERN_LIMIT_S)
                spans += [(start + match.start(), start + match.end()) for match in found]
        except TimeoutError:
            self._drop_pattern()
        return sorted(set(spans))

    def _starts(self, row: LogRow) -> tuple[int, ...]:
        """Return where ``^`` matches: also after the machine's name, if the line has one."""
        if row.own_start and "^" in self.needle:
            return 0, len(plain_output(row.text[: row.own_start]))
        return (0,)

    def number(self, line: int) -> int:
        """Return the 1-based index of the match on ``line``, or 0 if there is none."""
        hits = self._hits()
        index = bisect_left(hits, line)
        return index + 1 if index < len(hits) and hits[index] == line else 0

    def next_match(self, line: int, *, newer: bool) -> int | None:
        """Return the next or previous matching line, wrapping around, or None without matches."""
        hits = self._hits()
        if not hits:
            return None
        if newer:
            return hits[bisect_right(hits, line) % len(hits)]
        return hits[bisect_left(hits, line) - 1]

    def first_match_from(self, line: int) -> int | None:
        """Return the first match at or after ``line``, wrapping around, once that is known."""
        if not self.count:
            return None
        if self.has_reached_start:
            return self.next_match(line - 1, newer=True)
        if self._older == self._newer or self._reader.rows(self._older)[0] > line:
            return None
        match = self.next_match(line - 1, newer=True)
        return match if match is not None and match >= line else None

    def _hits(self) -> array[int]:
        return self._older_hits[::-1] + self._newer_hits

    def _scan(self, event: int) -> list[int]:
        """Return the numbers of an event's matching lines."""
        if self._pattern is None and self._word.is_absent(self._reader, event):
            return []
        first, rows = self._reader.rows(event)
        texts = [plain_output(row.text) for row in rows]
        cased = map(str.lower, texts) if self._term.ignores_case else texts
        hits = [line for line, text in enumerate(cased, first) if self.needle in text]
        if rows and self._pattern is not None:
            for start in self._starts(rows[0]):
                parts = [text[start:] for text in texts] if start else texts
                hits = sorted({*hits, *_matching(self._pattern, parts, first)})
        self.count += len(hits)
        if hits:
            oldest, newest = self.extents.get(rows[0].key, (hits[0], hits[-1]))
            self.extents[rows[0].key] = min(oldest, hits[0]), max(newest, hits[-1])
        return hits if len(self._older_hits) + len(self._newer_hits) < MAX_HITS else []
