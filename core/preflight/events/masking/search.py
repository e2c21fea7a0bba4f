"""Find every anchor in a text, while the set of anchors keeps growing.

An Aho-Corasick automaton cannot be extended, and a plugin may mask a new token in every task.
Rebuilding one automaton for each token would take quadratic time. So the anchors are spread over a
few automata of different sizes, and only small ones are merged and built again.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, NamedTuple

if TYPE_CHECKING:
    from ahocorasick_rs import AhoCorasick

_MAX_DFA_PATTERNS = 1000  # a DFA of this size takes a few megabytes
_PARTS_TO_MERGE = 7  # with more, building gets cheaper and searching slower


class _Part(NamedTuple):
    """An automaton for the patterns from index ``first`` up to, but without, ``end``."""

    first: int
    end: int
    automaton: AhoCorasick


class GrowingSearch:
    """Searches for distinct, non-empty patterns. New patterns are compiled at the next search."""

    def __init__(self) -> None:
        self._patterns: list[str] = []
        self._parts: list[_Part] = []  # roughly from the largest to the smallest

    def add(self, pattern: str) -> None:
        """Add a pattern that has not been added before."""
        self._patterns.append(pattern)

    def occurs_in(self, text: str) -> bool:
        """Return whether any pattern occurs. Raises ``UnicodeEncodeError`` for lone surrogates."""
        for part in self._current_parts():  # noqa: SIM110  # any() is slower, for every event
            # Asking for strings avoids the cost of computing character offsets.
            if part.automaton.find_matches_as_strings(text):
                return True
        return False

    def find_all(self, text: str) -> list[tuple[str, int, int]]:
        """Return ``(pattern, start, end)`` of all overlapping matches, by end and then by start."""
        parts = self._current_parts()
        matches = [
            (self._patterns[part.first + index], start, end)
            for part in parts
            for index, start, end in part.automaton.find_matches_as_indexes(text, overlapping=True)
        ]
        if len(parts) > 1:
            matches.sort(key=lambda match: (match[2], match[1]))
        return matches

    def _current_parts(self) -> list[_Part]:
        """Return parts for all patterns. New patterns become a part, which may absorb others.

        The parts merge like the digits of a counter, so a pattern is compiled only a few times.
        The few secrets of an ordinary run share one automaton.
        """
        parts, end = self._parts, len(self._patterns)
        first = parts[-1].end if parts else 0
        if first == end:
            return parts
        parts = parts.copy()  # another thread may be searching with the old list
        if end < _MAX_DFA_PATTERNS:
            parts, first = [], 0
        while len(parts) >= _PARTS_TO_MERGE:
            oldest = parts[-_PARTS_TO_MERGE]
            if oldest.end - oldest.first > (end - oldest.end) // 2:
                break  # that part is too large to be compiled again for so few new patterns
            first = oldest.first
            del parts[-_PARTS_TO_MERGE:]
        # A DFA searches twice as fast, but takes five times as long to build, and much memory.
        as_dfa = not parts and end < _MAX_DFA_PATTERNS
        parts.append(_Part(first, end, _build_automaton(self._patterns[first:end], as_dfa=as_dfa)))
        self._parts = parts
        return parts


def _build_automaton(patterns: list[str], *, as_dfa: bool) -> AhoCorasick:
    from ahocorasick_rs import AhoCorasick, Implementation  # a run without secrets does not need it

    implementation = Implementation.DFA if as_dfa else None
    return AhoCorasick(patterns, store_patterns=False, implementation=implementation)
