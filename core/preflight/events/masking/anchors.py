"""Index the forms of secrets by short fragments, so that a match needs few comparisons."""

from __future__ import annotations

import re
from bisect import bisect_left
from collections.abc import Sequence
from itertools import groupby
from typing import TYPE_CHECKING, TypeAlias

from preflight.events.masking.forms import MIN_SECRET_CHARS
from preflight.events.masking.wrapping import squeeze, unwrapped_variants

ANCHOR_CHARS = 8
"""The shortest fragment of a secret that is masked at the start or end of a line."""

BLOCK_CHARS = 32
"""The distance between anchors."""

FRAGMENT_CHARS = 2 * BLOCK_CHARS
"""Any fragment of this length contains a whole block, and is masked wherever it occurs."""

_MAX_PLACES = 8  # of one anchor or block

Place = tuple[str, int]
"""A form, and the offset of an anchor in it."""
if TYPE_CHECKING:
    from ahocorasick_rs import AhoCorasick

Search: TypeAlias = "AhoCorasick | RegexSearch"

_MAX_DFA_PATTERNS = 1000  # the DFA is fastest, but takes a few megabytes at this size


class Anchors:
    """Maps the start of a form, its end and the start of each block to where they occur.

    In a repetitive secret, thousands of places share an anchor. Those beyond the first few are
    looked up by more of the text.
    """

    def __init__(self) -> None:
        self.places: dict[str, list[Place]] = {}
        self.survive_unwrapping = True  # whether each anchor is also found in unwrapped text
        self._blocks: dict[str, list[Place] | None] = {}  # None: too many to compare
        self._block_lengths: dict[str, set[int]] = {}  # by anchor; a short form is one block
        self._heads: list[tuple[str, str]] = []  # the start of a form, and the form
        self._tails: list[tuple[str, str]] = []  # its reversed end, and the form

    def add(self, form: str, *, may_be_cut: bool) -> None:
        """Index a form. With ``may_be_cut``, its start and end are also found on their own."""
        end = max(0, len(form) - ANCHOR_CHARS)
        inner = range(BLOCK_CHARS, len(form) - BLOCK_CHARS, BLOCK_CHARS)
        for offset in dict.fromkeys((0, end, *inner)):
            anchor = replace_surrogates(form[offset : offset + ANCHOR_CHARS])
            places = self.places.setdefault(anchor, [])
            if not places and squeeze(anchor) != anchor:
                self._add_unwrapped(anchor)
            if len(places) < _MAX_PLACES:
                places.append((form, offset))
                continue
            lengths = self._block_lengths.setdefault(anchor, set())
            if may_be_cut and offset == 0:
                self._heads.append((form[:FRAGMENT_CHARS], form))
            if may_be_cut and offset == end:
                self._tails.append((form[-FRAGMENT_CHARS:][::-1], form))
            if offset == 0 or offset != end:
                lengths.add(min(len(form), BLOCK_CHARS))
                self._add_block(form, offset)

    def _add_unwrapped(self, anchor: str) -> None:
        for variant in unwrapped_variants(anchor):
            if len(variant) >= MIN_SECRET_CHARS:
                self.places.setdefault(variant, [])  # no places: it only ends the fast path
            else:
                self.survive_unwrapping = False

    def _add_block(self, form: str, offset: int) -> None:
        block = form[offset : offset + BLOCK_CHARS]
        if (places := self._blocks.setdefault(block, [])) is None:
            return
        surroundings = _surroundings(form, offset)
        if offset and any(_surroundings(*place) == surroundings for place in places):
            return  # the comparison would give the same result
        places.append((form, offset))
        if len(places) > _MAX_PLACES:
            self._blocks[block] = None

    def sort(self) -> None:
        """Prepare for :meth:`find`, after forms were added."""
        self._heads.sort()
        self._tails.sort()

    def find(self, anchor: str, text: str, start: int) -> tuple[list[Place], bool]:
        """Return the places to compare with an anchor in ``text``, and whether some are missing."""
        lengths = self._block_lengths.get(anchor)
        if lengths is None:
            return self.places[anchor], False
        blocks = [self._blocks.get(text[start : start + length], []) for length in lengths]
        end = start + ANCHOR_CHARS
        heads = _nearest(self._heads, text[start : start + FRAGMENT_CHARS])
        tails = _nearest(self._tails, text[max(0, end - FRAGMENT_CHARS) : end][::-1])
        places = [
            *self.places[anchor],
            *(place for block in blocks for place in block or ()),
            *((form, 0) for form in heads),
            *((form, max(0, len(form) - ANCHOR_CHARS)) for form in tails),
        ]
        return places, None in blocks


def _nearest(entries: list[tuple[str, str]], key: str) -> list[str]:
    """Return the forms of the sorted entries that share the longest prefix with ``key``."""
    at = bisect_left(entries, (key, ""))
    nearest = entries[max(0, at - 1) : at + 1]
    return [form for text, form in nearest if text[:ANCHOR_CHARS] == key[:ANCHOR_CHARS]]


def _surroundings(form: str, offset: int) -> str:
    return form[max(0, offset - BLOCK_CHARS) : offset + FRAGMENT_CHARS]


def replace_surrogates(text: str) -> str:
    """Replace lone surrogates, which the search rejects, without changing the length."""
    return text.encode("utf-8", "replace").decode()


def compile_search(patterns: list[str]) -> Search:
    """Return a searcher for distinct, non-empty ``patterns``."""
    try:  # imported late: a run without secrets does not need it
        from ahocorasick_rs import AhoCorasick, Implementation
    except ImportError:
        return RegexSearch(patterns)
    implementation = Implementation.DFA if len(patterns) < _MAX_DFA_PATTERNS else None
    return AhoCorasick(patterns, store_patterns=False, implementation=implementation)


class RegexSearch:
    """A slower substitute for the two ``AhoCorasick`` methods that masking uses."""

    def __init__(self, patterns: Sequence[str]) -> None:
        self._indexes = {pattern: index for index, pattern in enumerate(patterns)}
        self._lengths = {len(pattern) for pattern in patterns}
        self._regex = re.compile(_trie(sorted(patterns)) if patterns else "(?!)")

    def find_matches_as_strings(self, text: str) -> list[str]:
        """Return non-overlapping matches. Raises ``UnicodeEncodeError`` for lone surrogates."""
        text.encode()
        return self._regex.findall(text)

    def find_matches_as_indexes(self, text: str, overlapping: bool) -> list[tuple[int, int, int]]:
        """Return ``(pattern index, start, end)`` of all overlapping matches, ordered by end."""
        assert overlapping
        text.encode()
        matches: list[tuple[int, int, int]] = []
        start = -1
        while match := self._regex.search(text, start + 1):
            start = match.start()
            parts = {text[start : start + size] for size in self._lengths} & self._indexes.keys()
            matches += [(self._indexes[part], start, start + len(part)) for part in parts]
        return sorted(matches, key=lambda match: (match[2], match[1]))


def _trie(patterns: Sequence[str]) -> str:
    """Return a regex for the shortest of the sorted ``patterns``, sharing common prefixes."""
    if len(patterns) == 1 or not patterns[0]:
        return re.escape(patterns[0])
    branches = (
        re.escape(first) + _trie([pattern[1:] for pattern in group])
        for first, group in groupby(patterns, key=lambda pattern: pattern[0])
    )
    return f"(?:{'|'.join(branches)})"
