"""Find the odd machine in lines that differ on every machine.

Twelve machines get ``url=https://live/ROOM``, each with a room of its own, and one of them has
``staging`` for ``live``. No two lines are equal, so comparing lines tells us nothing.

So each line is cut into *phrases*: its words, and its pairs of neighbouring words. A phrase that
most machines have is expected of all, and a machine that lacks one is odd. A room is in no such
phrase, so it does not count. Phrases are counted by hashing, which is linear in the machines.

An addition to an own value, such as ``ROOM?debug=1``, changes only the punctuation of its line.
That is a phrase too, but since free text varies in it, it counts only if all others agree.
"""

from __future__ import annotations

import re
from collections import Counter
from collections.abc import Iterator, Mapping, Sequence
from typing import NamedTuple

from preflight.grouping.own_names import OwnNames, Pattern
from preflight.system.patterns import lazy_pattern

_WORD = lazy_pattern(r"([^\W_]+)")
_VALUE = lazy_pattern(r"\w[\w -]*")  # "east-wing" has the shape of "lobby"
_BLANKS = lazy_pattern(r"\0(?:[ _-]\0)+")
_OWN_NAME = "OwnName"
_MAX_CHARS = 200_000  # on all machines together; more would stall the console


class Phrase(NamedTuple):
    """Two words and what is between them, or one word. An end of the line is an empty word."""

    first: str
    between: str = ""
    second: str = ""
    line_start: str = ""
    """The first word of its line, to notice a value that has moved to another line."""
    is_punctuation: bool = False
    """Whether ``between`` is the punctuation of a whole line."""
    repeat: int = 0
    """How often the machine has had this phrase before."""


class Oddity(NamedTuple):
    """How the words of one machine depart from those of the others."""

    lacks: frozenset[Phrase] = frozenset()
    weight: int = 0
    """How many machines have the commonest phrase that this one lacks."""


class WordComparison:
    """Compares the given lines of each machine."""

    def __init__(self, lines: Mapping[str, Sequence[str]], own_names: OwnNames) -> None:
        if sum(len(line) for own in lines.values() for line in own) > _MAX_CHARS:
            lines = dict.fromkeys(lines, ())
        self._lines = lines
        patterns = own_names.patterns(list(lines.items()))
        self._phrases = {
            machine: _numbered([_without_names(pattern) for pattern in own])
            for machine, own in zip(lines, patterns, strict=True)
        }
        support = Counter(phrase for own in self._phrases.values() for phrase in own)
        self._expected = {
            phrase: count
            for phrase, count in support.items()
            if count * 2 > len(lines) and (count + 1 == len(lines) or not phrase.is_punctuation)
        }

    def oddity(self, machine: str) -> Oddity:
        lacks = self._expected.keys() - self._phrases[machine]
        if lacks:  # the machine's name may also be an ordinary word, such as "url"
            lacks -= _numbered(self._lines[machine])
        return Oddity(frozenset(lacks), max((self._expected[each] for each in lacks), default=0))


def outlines(lines: Mapping[str, Sequence[str]], own_names: OwnNames) -> dict[str, list[str]]:
    """Blank out the words that most machines lack, so that lines with own values become equal."""
    patterns = zip(lines, own_names.patterns(list(lines.items())), strict=True)
    texts = {machine: [_without_names(each) for each in own] for machine, own in patterns}
    support = Counter(word for own in texts.values() for word in set(_WORD.findall(" ".join(own))))

    def blank(word: re.Match[str]) -> str:
        is_shared = support[word[0]] * 2 > len(lines) or word[0].startswith(_OWN_NAME)
        return word[0] if is_shared else "\0"

    return {
        machine: [_BLANKS.sub("\0", _WORD.sub(blank, text)) for text in own]
        for machine, own in texts.items()
    }


def position_of(phrases: Sequence[Phrase], line: str) -> int | None:
    """Return where a line has one of the pairs of words, or has something else in its place."""
    pairs = [phrase for phrase in phrases if phrase.first and phrase.between]
    for pair in pairs:
        if (start := line.find(pair.first + pair.between)) >= 0:
            return start + len(pair.first + pair.between)
    starts = (line.find(pair.between + pair.second) for pair in pairs if pair.second)
    return next((start for start in starts if start >= 0), None)


def _without_names(pattern: Pattern) -> str:
    return "".join(piece if isinstance(piece, str) else f"{_OWN_NAME}{piece}" for piece in pattern)


def _numbered(lines: Sequence[str]) -> set[Phrase]:
    """Return all phrases, with a number on those that repeat."""
    counts = Counter(phrase for line in lines for phrase in _phrases(line))
    return {
        phrase._replace(repeat=repeat) if repeat else phrase
        for phrase, count in counts.items()
        for repeat in range(count)
    }


def _phrases(line: str) -> Iterator[Phrase]:
    pieces = ["", *_WORD.split(line), ""]  # every second one is a word
    yield Phrase("", _VALUE.sub("w", line), is_punctuation=True)
    for at in range(0, len(pieces) - 2, 2):
        first, between, second = pieces[at : at + 3]
        for line_start in ("", pieces[2]):
            yield Phrase(first, between, second, line_start)
            if second:
                yield Phrase(second, line_start=line_start)
