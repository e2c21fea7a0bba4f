"""Rank texts by how well they answer an everyday phrase, with SQLite's full-text search."""

from __future__ import annotations

import re
import sqlite3
from collections.abc import Sequence
from contextlib import closing
from itertools import combinations

_PAIRED_WORDS = 12
_FILLER = re.compile(
    r"a|an|and|are|at|be|by|can|cannot|do|does|doesn|don|for|from|get|how|i|if|in|into|is|it|make"
    r"|all|every|me|my|of|on|or|our|s|should|t|that|the|this|to|too|want|we|what|where|which|why|with|won"
)
"""Matches the words of a question that say nothing of its subject."""
_EVERYDAY_WORDS = {
    "alert": "notify notified notification alarm",
    "autologin": "autologon",
    "autostart": "startup",
    "browser": "chrome website webpage fullscreen",
    "frozen": "stuck hang froze",
    "bundle": "internet airgapped",
    "check": "preview",
    "film": "video movie content media",
    "lose": "lost forgot forgotten",
    "machine": "computer pc",
    "picture": "image photo slide poster jpg",
    "spreadsheet": "excel xlsx",
    "switch": "turn",
    "visitor": "patron customer guest people",
    "volume": "loud louder quiet quieter",
    "offline": "unreachable",
    "package": "software",
    "pointer": "cursor mouse",
    "remove": "uninstall delete",
    "restart": "reboot",
    "retry": "resume rerun",
    "rotate": "portrait landscape orientation sideways vertical",
    "screen": "display tv",
    "secret": "credential vault",
    "sound": "audio mute",
    "tutorial": "quickstart beginner",
    "waves": "batches gradually staged",
}
"""The manual's terms, and what people call the same things."""
_TERMS = {word: term for term, words in _EVERYDAY_WORDS.items() for word in words.split()}


def rank(phrase: str, texts: Sequence[Sequence[str]], weights: Sequence[float]) -> dict[int, float]:
    """Map the index of each text that has a word of the phrase to its score, best first.

    A text has one field for each weight, and the first is its heading. Words match by their stems,
    and rare ones count more.
    """
    words = _subject_words(phrase)
    terms = [_TERMS.get(word) or _TERMS.get(word.removesuffix("s"), word) for word in words]
    singles = [f'"{word}"' for word in dict.fromkeys((*words, *terms))]
    # In a heading, common words may be rare as a pair, like "run command".
    pairs = [f'field0: "{one} {other}"' for one, other in combinations(terms[:_PAIRED_WORDS], 2)]
    query = " OR ".join(singles + pairs) or '""'
    rows = [(" ".join(_subject_words(first)), *others) for first, *others in texts]
    fields = ", ".join(f"field{number}" for number in range(len(weights)))
    slots = ", ".join("?" * len(weights))
    with closing(sqlite3.connect(":memory:")) as index:
        try:
            index.execute(f"CREATE VIRTUAL TABLE texts USING fts5({fields}, tokenize=porter)")
        except sqlite3.OperationalError:  # this SQLite was built without FTS5
            return {}
        index.executemany(f"INSERT INTO texts VALUES ({slots})", rows)
        search = f"SELECT rowid - 1, -bm25(texts, {slots}) FROM texts(?) ORDER BY 2 DESC"
        return dict(index.execute(search, (*weights, query)))


def _subject_words(text: str) -> list[str]:
    return [word for word in re.findall(r"[^\W_]+", text.lower()) if not _FILLER.fullmatch(word)]
