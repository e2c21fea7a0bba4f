"""Search the manual for a few words or a whole question.

A section need not have every word of the query. Its score is the sum of three parts:

- BM25F, which favours rare words, short sections and words in headings.
- The fit of its best *label*: its heading, a keyword or its first sentence. A label fits if the
  query has most of the label's words, so the additional words of a question cannot spoil the fit.
- The words that are neighbours both in the query and in the section.

The sum is reduced for each word that the section is missing, so that one rare word cannot outweigh
the others. If a query finds the wrong section, first use the reader's words in the right heading.
"""

from __future__ import annotations

import math
import re
from collections import Counter, defaultdict
from collections.abc import Iterable
from contextlib import closing
from functools import cache
from itertools import chain, pairwise
from typing import NamedTuple

from preflight.errors import ConfigError
from preflight_tui.command.shared.docs import manual
from preflight_tui.command.shared.docs.manual import Block, Section, without_links

_NO_SEARCH = (
    "cannot search the manual, because this Python has no SQLite with full-text search (FTS5). "
    "Open a page by its name, which `preflight help` lists, or install preflight with another "
    "Python: uv tool install --reinstall --managed-python ."
)

_FIELDS = ((4.0, 0.3), (1.5, 0.3), (1.0, 0.7))
"""BM25's weight and b for the heading and keywords, the headings above, and the text."""
_SATURATION = 6.0  # BM25's k1
_LABEL_WEIGHT = 0.8
_NEIGHBOUR_WEIGHT = 0.15
_DEFINITION_FACTOR = 2.0
"""For a section whose table defines the whole query as a key, like "run once" as ``run_once``."""
_PLUGIN_FACTOR = 1.4
"""For the plugin pages, if the query has "plugin". That word is too common to score by itself."""
_HOW_TO_FACTOR = 1.12
"""For the start of a page, and for a code block, because a query usually asks for the steps."""
_SPECIAL_CASE_FACTOR = 0.7
_SPECIAL_CASES = ("windows", "desktop", "plugin", "ansible", "warning", "special case", "1.0")
"""A section with such a word in its titles repeats a general subject for a special case. It
scores less, unless the query has that word too.
"""

_WORD = re.compile(r"[^\W_]+")
_COMPOUND = re.compile(r"\b[^\W_]+(?:[-_][^\W_]+)+")
"""Matches words such as ``run_once`` and ``Wi-Fi``."""
_FUNCTION_WORDS = frozenset(
    _WORD.findall("""
    a am an and are as at be been being but by can could did do does doesn doing don for from get
    getting had has have how i if in into is isn it its just like make me my need of on or our
    please s should so still sure t than that the their them then there these they this those to
    too us very want was way we were what where whether which why will with won would you your
    """)
)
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


class _Entry(NamedTuple):
    """The stems of a section's words."""

    section: Section
    counts: dict[str, float]  # weighted by each field and its length
    labels: list[set[str]]
    neighbours: set[tuple[str, str]]


def search(query: str) -> list[Section]:
    """Return the sections that have a word of the query, with the best first.

    The upgrade steps come after the other pages for users, and the pages for contributors are last.
    """
    words = _query_words(query)
    scores = {entry.section: _score(entry, words) for entry in _index()}
    hits = [section for section, score in scores.items() if score > 0]
    return sorted(hits, key=lambda hit: (hit.audience, -scores[hit] * _factor(hit, query)))


def best_block(section: Section, query: str) -> Block:
    """Return the block that best matches those words of the query that the titles do not have.

    If the titles have every word, the whole section is the answer, and this is its first block.
    """
    stems = _stems(_words(f"{section.title} {section.text}"))
    in_titles = {stems[word] for word in _words(section.title)}
    others = set(chain(*(forms for forms in _query_words(query).values() if not forms & in_titles)))
    found = {block: others & set(map(stems.get, _words(block.text))) for block in section.blocks()}
    return max(found, key=lambda block: _rarity(found[block]))


def _score(entry: _Entry, words: dict[str, set[str]]) -> float:
    """Return how well a section matches the words of a query, as described at the top."""
    found = [stems for forms in words.values() if (stems := forms & entry.counts.keys())]
    if not found:
        return 0.0
    matched = set(chain(*found))
    bm25 = {s: _rarity([s]) * entry.counts[s] / (entry.counts[s] + _SATURATION) for s in matched}
    label_fit = max(_rarity(label & matched) ** 2 / _rarity(label) for label in entry.labels)
    neighbours = sum(_rarity(pair) for pair in pairwise(words) if pair in entry.neighbours)
    score = sum(max(bm25[stem] for stem in stems) for stems in found)
    score += _LABEL_WEIGHT * label_fit + _NEIGHBOUR_WEIGHT * neighbours
    return score * math.sqrt(len(found) / len(words))


def _factor(section: Section, query: str) -> float:
    """Return the number by which the section's score is multiplied."""
    query = query.lower()
    key = "_".join(_WORD.findall(query))
    if "_" in key and key in section.text.replace("-", "_") and section.rows_defining(key):
        return _DEFINITION_FACTOR
    if section.path.startswith("plugins/") and "plugin" in query:
        return _PLUGIN_FACTOR
    location = f"{section.path} {section.title}".lower()
    if any(case in location and case not in query for case in _SPECIAL_CASES):
        return _SPECIAL_CASE_FACTOR
    for_start = _HOW_TO_FACTOR if section.starts_page else 1.0
    for_code = _HOW_TO_FACTOR if "```" in section.text else 1.0
    return for_start * for_code


def _query_words(query: str) -> dict[str, set[str]]:
    """Map each word's stem to its forms: itself, its synonym, and compounds such as "log in"."""
    words: list[str] = _WORD.findall(query.lower())
    forms = {word: {word, _MANUALS_WORD.get(word.removesuffix("s"), word)} for word in words}
    for first, second in pairwise(words):
        forms[first].add(first + second)
        forms[second].add(first + second)
    stems = _stems(chain(*forms.values()))
    subjects = [word for word in words if word not in _FUNCTION_WORDS]
    return {stems[word]: {stems[form] for form in forms[word]} for word in subjects}


@cache
def _index() -> list[_Entry]:
    """Return an entry for each section that has text."""
    fields: dict[Section, list[list[str]]] = {}
    summaries = dict(manual.pages())
    for section in manual.all_sections():
        if section.text:
            heading = " ".join((section.titles[-1], *section.keywords))
            context = " ".join(section.titles[:-1]) or summaries[section.page]
            fields[section] = [_words(heading), _words(context), _words(section.text)]
    stems = _stems(chain.from_iterable(chain(*fields.values())))
    averages = [sum(map(len, field)) / len(fields) for field in zip(*fields.values(), strict=True)]

    entries: list[_Entry] = []
    for section, words in fields.items():
        counts: dict[str, float] = defaultdict(float)
        for field, average, (weight, b) in zip(words, averages, _FIELDS, strict=True):
            for word in field:
                counts[stems[word]] += weight / (1 - b + b * len(field) / average)
        neighbours = set(pairwise(stems[word] for word in chain(*words)))
        first_sentence = re.split(r"[.:]\s", without_links(section.text), maxsplit=1)[0]
        texts = (section.titles[-1], *section.keywords, first_sentence)
        labels = [{stems[word] for word in _words(text)} for text in texts]
        entries.append(_Entry(section, counts, [label for label in labels if label], neighbours))
    return entries


def _rarity(stems: Iterable[str]) -> float:
    """Return the sum of the stems' inverse document frequencies."""
    return sum(math.log((len(_index()) + 1) / _section_counts()[stem]) for stem in stems)


@cache
def _section_counts() -> Counter[str]:
    return Counter(chain.from_iterable(entry.counts for entry in _index()))


def _words(markdown: str) -> list[str]:
    """Return the words that have a subject. A compound such as Wi-Fi also counts as one word."""
    text = without_links(markdown).lower()
    joined = [re.sub("[-_]", "", compound) for compound in _COMPOUND.findall(text)]
    return [word for word in _WORD.findall(text) + joined if word not in _FUNCTION_WORDS]


def _stems(words: Iterable[str]) -> dict[str, str]:
    """Map each word to its stem, with the Porter stemmer of SQLite's full-text search (FTS5)."""
    # SQLite and its FTS5 are optional parts of Python, and only a search needs them.
    try:
        import sqlite3
    except ImportError:
        raise ConfigError(_NO_SEARCH) from None
    distinct = list(set(words))
    with closing(sqlite3.connect(":memory:")) as database:
        try:
            database.execute("CREATE VIRTUAL TABLE words USING fts5(word, tokenize=porter)")
        except sqlite3.OperationalError:
            raise ConfigError(_NO_SEARCH) from None
        database.execute("CREATE VIRTUAL TABLE stems USING fts5vocab(words, instance)")
        database.executemany("INSERT INTO words (rowid, word) VALUES (?, ?)", enumerate(distinct))
        stems = dict(database.execute("SELECT doc, term FROM stems"))
    return {word: stems.get(number, word) for number, word in enumerate(distinct)}
