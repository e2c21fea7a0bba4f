"""Compare texts across machines, apart from each machine's own name and address.

If ``lobby`` gets ``url=/lobby`` and ``cafe`` gets ``url=/cafe``, they have the same change:
``url=/<own name>``. But if all machines get ``url=/lobby``, that word is plain text, even on
``lobby``. One machine's line cannot tell these cases apart, so the machines vote:

1. Each line is split at the names of the run's machines. The place of a name is a *gap*.
2. For each gap, a machine votes for every *reading* that fits: the plain word, and "my own name"
   if it is that.
3. Where a machine has its own name, it takes the reading with the most votes.
"""

from __future__ import annotations

import re
from collections import Counter
from collections.abc import Iterator, Sequence
from typing import NamedTuple, TypeAlias
from urllib.parse import quote

_Reading: TypeAlias = str | int
"""Plain text, or a number for the machine's own name (0), that name in a URL (1), its address (2),
or its name in capitals, as Windows prints it (3)."""

Pattern: TypeAlias = tuple[_Reading, ...]
"""A line in a form that can be compared across machines."""

_Pieces: TypeAlias = tuple[str, ...]
"""A split line: text, a name, text, and so on."""

_WORD = re.compile(r"[^\W_]+")
_USER_AND_PORT = re.compile(r"^.*@|:\d+$")


class _Gap(NamedTuple):
    """The place of a name, identified in the same way on all machines."""

    frame: tuple[str, ...]  # the line without its names
    repeat: int  # how many earlier lines have that frame
    piece: int  # the name's index in the split line


_Votes: TypeAlias = Counter[tuple[_Gap, _Reading]]


class OwnNames:
    """The names and addresses of a run's machines."""

    def __init__(self) -> None:
        self._own: dict[str, tuple[str, ...]] = {}
        self._all: set[str] = set()
        # By a name's first word: its offset and the name's length. This keeps a search linear.
        self._spans: dict[str, set[tuple[int, int]]] = {}

    def add(self, machine: str, address: str = "") -> None:
        host = _USER_AND_PORT.sub("", address)
        own = machine, quote(machine, errors="replace"), host, machine.upper()
        self._own[machine] = own
        for name in own:
            if word := _WORD.search(name):
                self._all.add(name)
                self._spans.setdefault(word[0], set()).add((word.start(), len(name)))

    def patterns(self, texts: Sequence[tuple[str, Sequence[str]]]) -> list[list[Pattern]]:
        """Given machines with their lines, return patterns that are equal where lines are alike."""
        for machine, _ in texts:
            if machine not in self._own:
                self.add(machine)
        distinct = {line for _, lines in texts for line in lines}
        pieces = {line: self._split(line) for line in distinct}
        split = [(machine, [pieces[line] for line in lines]) for machine, lines in texts]
        votes = self._count_votes(split)
        return [self._read_as_voted(machine, lines, votes) for machine, lines in split]

    def _count_votes(self, texts: Sequence[tuple[str, Sequence[_Pieces]]]) -> _Votes:
        votes: _Votes = Counter()
        for machine, lines in texts:
            for _, gap, word in _gaps(lines):
                for reading in (word, *self._own_readings(machine, word)):
                    votes[gap, reading] += 1
        return votes

    def _read_as_voted(
        self, machine: str, lines: Sequence[_Pieces], votes: _Votes
    ) -> list[Pattern]:
        """Replace each of the machine's own names with the reading that has won its gap."""
        changed: dict[int, list[_Reading]] = {}
        for number, gap, word in _gaps(lines):
            if own := self._own_readings(machine, word):
                others_have_word = votes[gap, word] > 1
                readings = [word, *own] if others_have_word else own  # the first wins a tie
                winner = max(readings, key=lambda reading, gap=gap: votes[gap, reading])
                changed.setdefault(number, list(lines[number]))[gap.piece] = winner
        return [tuple(changed.get(number, line)) for number, line in enumerate(lines)]

    def _own_readings(self, machine: str, word: str) -> list[_Reading]:
        """Return which of a machine's own names a word is."""
        return [kind for kind, name in enumerate(self._own[machine]) if name == word]

    def _split(self, line: str) -> _Pieces:
        """Split a line so that every second piece is a name: the longest, and in whole words."""
        pieces: list[str] = []
        done = 0
        for word in _WORD.finditer(line):
            for offset, length in sorted(self._spans.get(word[0], ()), reverse=True):
                start = word.start() - offset
                end = start + length
                is_whole = end <= len(line) and not line[end : end + 1].isalnum()
                if start >= done and is_whole and line[start:end] in self._all:
                    pieces += [line[done:start], line[start:end]]
                    done = end
                    break
        return *pieces, line[done:]


def _gaps(lines: Sequence[_Pieces]) -> Iterator[tuple[int, _Gap, str]]:
    """Yield the line number, the gap and the word of each name."""
    seen: Counter[tuple[str, ...]] = Counter()
    for number, pieces in enumerate(lines):
        if len(pieces) > 1:
            frame = pieces[::2]
            for index in range(1, len(pieces), 2):
                yield number, _Gap(frame, seen[frame], index), pieces[index]
            seen[frame] += 1
