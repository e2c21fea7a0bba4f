"""Index the forms of secrets by short fragments, so that a match needs few comparisons."""

from __future__ import annotations

from bisect import bisect_left, insort

from preflight.events.masking.forms import MIN_SECRET_CHARS
from preflight.events.masking.search import GrowingSearch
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


class Anchors:
    """Maps the start of a form, its end and the start of each block to where they occur.

    In a repetitive secret, thousands of places share an anchor. Those beyond the first few are
    looked up by more of the text.
    """

    def __init__(self) -> None:
        self.places: dict[str, list[Place]] = {}
        self.search = GrowingSearch()  # for the keys of ``places``
        self.survive_unwrapping = True  # whether each anchor is also found in unwrapped text
        self._blocks: dict[str, list[Place] | None] = {}  # None: too many to compare
        self._block_lengths: dict[str, set[int]] = {}  # by anchor; a short form is one block
        self._heads: list[tuple[str, str]] = []  # the start of a form, and the form
        self._tails: list[tuple[str, str]] = []  # its reversed end, and the form

    def add(self, form: str, *, may_be_cut: bool) -> None:
        """Index a form. With ``may_be_cut``, its start and end are also found on their own."""
        end = max(0, len(form) - ANCHOR_CHARS)
        inner = range(BLOCK_CHARS, len(form) - BLOCK_CHARS, BLOCK_CHARS)
        searchable = replace_surrogates(form)
        has_padding = squeeze(form) != form
        for offset in dict.fromkeys((0, end, *inner)):
            anchor = searchable[offset : offset + ANCHOR_CHARS]
            places = self._places_of(anchor)
            if has_padding and not places and squeeze(anchor) != anchor:
                self._add_unwrapped(anchor)
            if len(places) < _MAX_PLACES:
                places.append((form, offset))
                continue
            lengths = self._block_lengths.setdefault(anchor, set())
            if may_be_cut and offset == 0:
                insort(self._heads, (form[:FRAGMENT_CHARS], form))
            if may_be_cut and offset == end:
                insort(self._tails, (form[-FRAGMENT_CHARS:][::-1], form))
            if offset == 0 or offset != end:
                lengths.add(min(len(form), BLOCK_CHARS))
                self._add_block(form, offset)

    def _places_of(self, anchor: str) -> list[Place]:
        """Return an anchor's list of places. A new anchor is searched for from now on."""
        places = self.places.get(anchor)
        if places is None:
            places = self.places[anchor] = []
            self.search.add(anchor)
        return places

    def _add_unwrapped(self, anchor: str) -> None:
        for variant in unwrapped_variants(anchor):
            if len(variant) >= MIN_SECRET_CHARS:
                self._places_of(variant)  # no places: it only ends the fast path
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
