"""Search the manual for a query in everyday words, with SQLite's full-text search (FTS5).

A section need not have every word of the query. Its score is the sum of four BM25 scores: those of
its heading, of the headings above it, of its text, and of its best block. BM25 gives more weight to
rare words and to short texts, so the best block lets one row of a long table be found. The sum is
reduced for each word that the section is missing, so that one rare word cannot outweigh the others.

If a query finds the wrong section, first use the reader's words in the right section's heading.
"""

from __future__ import annotations

import math
import re
from collections import Counter
from collections.abc import Sequence
from contextlib import closing
from itertools import islice, pairwise
from typing import TYPE_CHECKING

from preflight.errors import ConfigError
from preflight_tui.command.shared.docs.manual import (
    Block,
    Section,
    all_sections,
    pages,
    without_links,
)

if TYPE_CHECKING:
    from sqlite3 import Connection

_NO_SEARCH = (
    "cannot search the manual, because this Python has no SQLite with full-text search (FTS5). "
    "Open a page by its name, which `preflight help` lists, or install preflight with another "
    "Python: uv tool install --reinstall --managed-python ."
)

_HEADING_WEIGHT = 1.5
_CONTEXT_WEIGHT = 0.5
_BLOCK_WEIGHT = 0.5
_DEFINITION_FACTOR = 2.0
"""For a section whose table defines the whole query as a key, like "run once" as ``run_once``."""
_GUIDE_FACTOR = 1.15
"""A query usually asks how to do something, which the guides explain."""
_PLUGIN_FACTOR = 1.6
"""For the plugin pages, if the query has "plugin". That word is too common to score by itself."""
_SPECIAL_CASE_FACTOR = 0.85
_SPECIAL_CASES = ("windows", "desktop", "plugin", "ansible", "warning")
"""A section with such a word in its titles repeats a general subject for a special case. It
scores less, unless the query has that word too.
"""

_WORD = re.compile(r"[^\W_]+")
_COMPOUND = re.compile(r"\b[^\W_]+(?:[-_][^\W_]+)+")
"""Matches words such as ``run_once`` and ``Wi-Fi``."""
_FILLER = re.compile(
    r"a|an|and|are|at|be|by|can|do|does|doesn|don|for|from|get|how|i|if|in|into|is|it|make|me|my"
    r"|of|on|or|our|s|should|t|that|the|this|to|too|want|we|what|where|which|why|with|won"
)
"""Matches the words of a question that say nothing about its subject."""
_MANUALS_WORD = {
    "argument": "param",
    "chrome": "chromium",
    "computer": "machine",
    "cursor": "pointer",
    "display": "screen",
    "film": "video",
    "forgot": "lose",
    "host": "target",
    "movie": "video",
    "parameter": "param",
    "photo": "image",
    "picture": "image",
    "stuck": "frozen",
    "tv": "screen",
}
"""Maps common words to the word that the manual uses for the same thing."""


def search(query: str) -> list[Section]:
    """Return the sections that have a word of the query, with the best first.

    The upgrade steps come after the other pages for users, and the pages for contributors are last.
    """
    terms = _terms(query)
    sections = [section for section in all_sections() if section.text]
    summaries = dict(pages())
    headings: list[list[str]] = []
    contexts: list[str] = []
    blocks: list[list[str]] = []
    whole_texts: list[str] = []
    for section in sections:
        headings.append([section.titles[-1], *section.keywords])
        contexts.append(f"{section.title} {summaries.get(section.page, '')}")
        blocks.append([block.text for block in section.blocks()])
        whole_texts.append(" ".join((section.title, *section.keywords, section.text)))
    shares = _shares_of_words(query, whole_texts)
    heading_scores = _best_scores(terms, headings)
    context_scores = _scores(terms, contexts)
    text_scores = _scores(terms, [section.text for section in sections])
    block_scores = _best_scores(terms, blocks)

    scores: dict[Section, float] = {}
    for index, section in enumerate(sections):
        score = _HEADING_WEIGHT * heading_scores[index] + text_scores[index]
        score += _CONTEXT_WEIGHT * context_scores[index] + _BLOCK_WEIGHT * block_scores[index]
        if score > 0:
            scores[section] = score * math.sqrt(shares[index]) * _factor(section, query)
    return sorted(scores, key=lambda section: (section.audience, -scores[section]))


def best_block(section: Section, query: str) -> Block:
    """Return the block that best matches those words of the query that the titles do not have.

    If the titles have every word, the whole section is the answer, and this is its first block.
    """
    other_words = [word for word in _words(query) if not _scores(_terms(word), [section.title])[0]]
    blocks = list(section.blocks())
    scores = _scores(_terms(" ".join(other_words)), [block.text for block in blocks])
    return blocks[scores.index(max(scores))]


def _factor(section: Section, query: str) -> float:
    """Return the number by which the section's score is multiplied."""
    words = _WORD.findall(query.lower())
    if len(words) > 1 and section.rows_defining("_".join(words)):
        return _DEFINITION_FACTOR
    if section.path.startswith("plugins/") and "plugin" in query.lower():
        return _PLUGIN_FACTOR
    location = f"{section.path} {section.title}".lower()
    if any(case in location and case not in query.lower() for case in _SPECIAL_CASES):
        return _SPECIAL_CASE_FACTOR
    if section.path.startswith("guides/"):
        return _GUIDE_FACTOR
    return 1.0


def _best_scores(terms: list[str], groups: list[list[str]]) -> list[float]:
    """Return the score of the best text in each group."""
    scores = iter(_scores(terms, [text for group in groups for text in group]))
    return [max(islice(scores, len(group)), default=0.0) for group in groups]


def _words(query: str) -> list[str]:
    return [word for word in _WORD.findall(query.lower()) if not _FILLER.fullmatch(word)]


def _terms(query: str) -> list[str]:
    """Return the query's words, their synonyms, and each two neighbours joined into one word."""
    words = _words(query)
    terms = list(words)
    for word in words:
        synonym = _MANUALS_WORD.get(word.removesuffix("s"))
        if synonym:
            terms.append(synonym)
    for first, second in pairwise(_WORD.findall(query.lower())):
        if first in words or second in words:
            terms.append(first + second)
    return list(dict.fromkeys(terms))


def _searchable(markdown: str) -> str:
    """Return the text to index, in which each compound also appears as one word.

    This way the query "run once" finds ``run_once`` by its term "runonce", and "wifi" finds Wi-Fi.
    """
    text = without_links(markdown)
    joined = [re.sub("[-_]", "", compound) for compound in _COMPOUND.findall(text)]
    return " ".join((text, *joined))


def _scores(terms: list[str], texts: Sequence[str]) -> list[float]:
    """Score each text by the stems of the terms. A text with none of the terms scores 0."""
    if not terms:
        return [0.0] * len(texts)
    with closing(_new_index(texts)) as index:
        matches = _matches(index, terms)
    return [matches.get(number, 0.0) for number in range(len(texts))]


def _shares_of_words(query: str, texts: Sequence[str]) -> list[float]:
    """Return which share of the query's words each text has, also as a synonym or a compound."""
    matches: list[dict[int, float]] = []
    with closing(_new_index(texts)) as index:
        for word in _words(query):
            compounds = [term for term in _terms(query) if word in term]
            matches.append(_matches(index, _terms(word) + compounds))
    counts = Counter(number for of_word in matches for number in of_word)
    return [counts[number] / max(1, len(matches)) for number in range(len(texts))]


def _matches(index: Connection, terms: list[str]) -> dict[int, float]:
    """Return the score of each text that has one of the terms, by the text's position."""
    any_term = " OR ".join(f'"{term}"' for term in terms)
    return dict(index.execute("SELECT rowid, -bm25(texts) FROM texts(?)", (any_term,)))


def _new_index(texts: Sequence[str]) -> Connection:
    """Return a database that has the texts in the full-text table ``texts``."""
    # SQLite and its FTS5 are optional parts of Python, and only a search needs them.
    try:
        import sqlite3
    except ImportError:
        raise ConfigError(_NO_SEARCH) from None
    index = sqlite3.connect(":memory:")
    try:
        index.execute("CREATE VIRTUAL TABLE texts USING fts5(text, tokenize=porter)")
    except sqlite3.OperationalError:
        index.close()
        raise ConfigError(_NO_SEARCH) from None
    rows = enumerate(map(_searchable, texts))
    index.executemany("INSERT INTO texts (rowid, text) VALUES (?, ?)", rows)
    return index
