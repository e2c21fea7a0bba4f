"""Split the bundled manual into sections and search them."""

from __future__ import annotations

import re
from collections.abc import Callable, Iterable, Iterator
from functools import cache
from importlib.resources import files
from importlib.resources.abc import Traversable
from pathlib import Path
from typing import NamedTuple

from preflight_tui.command.shared.docs.ranking import rank

_BEST_PAGES = 4
_SHORT_SECTION = 1500
"""Up to this many characters, a section that answers a phrase is shown whole."""
_SCREENFUL = 800  # characters
_UPGRADES = {"upgrading", "older-upgrades"}
_SPECIAL_PAGES = {
    ("guides/desktop",): "desktop|ubuntu|debian 12|firefox",
    ("reference/windows", "start/windows"): "windows|winrm|powershell",
    ("plugins/",): "plugin|sdk|protocol",
}
"""These pages come after the kiosk's, unless a search names their subject."""
_RELEASE = re.compile(r"\d+\.\d+(\.\d+)?")
_KEYWORDS = re.compile(r"<!-- help: (.+) -->")
"""Matches the comment that gives a section further names, such as "rollback"."""
_HIDDEN = re.compile(r"^!\[.*\]\(.*\)\n\n|^<!--(?! help:).*-->\n\n?", re.MULTILINE)
"""Matches images and the other comments."""
_LINK = re.compile(r"\[([^\]]+)\]\([^)\s$]+\)")  # not PowerShell's [bool](Get-Thing $name)
_WORD = re.compile(r"[^\W_]+")
_PARTS = re.compile(
    r"^$"
    r"|^ *```(?s:.*?)^ *```$"
    r"|^\|.*$"
    r"|^.+(?:\n(?! *```|\||- |\d+\. ).+)*(?:(?<=:)\n\n *```(?s:.*?)^ *```$)?",
    re.MULTILINE,
)
"""Matches a blank line, a code block, a table row, a list item, or a paragraph together with the
code block that it introduces.
"""


class Section(NamedTuple):
    """A section's text, with its headings from the page title down."""

    page: str
    titles: tuple[str, ...]
    text: str
    keywords: tuple[str, ...]

    @property
    def address(self) -> str:
        """A name that needs no quotes, such as ``opening-hours/shut-down``."""
        heading = "-".join(_WORD.findall(self.titles[-1].lower()))
        return self.page if len(self.titles) == 1 else f"{self.page}/{heading}"

    @property
    def names(self) -> set[str]:
        """The names that select this section: its heading, its keywords and its address."""
        return {self.titles[-1].strip("`").lower(), *self.keywords, self.address}

    def is_in(self, page: str, titles: tuple[str, ...]) -> bool:
        """Return whether this is the section with these titles, or one of its subsections."""
        return self.page == page and self.titles[: len(titles)] == titles

    def parts(self) -> Iterator[tuple[str, str]]:
        """Yield each paragraph, list item, code block and row as ``(table header, text)``."""
        header: list[str] = []
        for part in _PARTS.findall(self.text):
            if not part.startswith("|"):
                header = []
                yield "", part
            elif len(header) < 2:
                header.append(part)
            else:
                yield "\n".join(header), part

    @property
    def heading(self) -> str:
        """The heading to search in. Headings with code are found only by exact name."""
        return "" if "`" in self.titles[-1] else self.titles[-1]

    def relevance(self, query: str) -> float:
        """Return the largest share of the heading's or a keyword's words that the query has."""
        labels = [_WORD.findall(label) for label in (self.heading, *self.keywords)]
        terms = _WORD.findall(query)
        shares = [
            sum(any(_matches(word, term) for term in terms) for word in words) / len(words)
            for words in labels
            if words
        ]
        return max(shares, default=0)

    def rows_about(self, query: str) -> str:
        """Return the table rows that match by their first cell, together with the heading."""
        return self.select(lambda cell, _: _matches(f"{self.heading} {cell}", query))

    def parts_about(self, query: str) -> str:
        """Return the parts that match by their text, together with the heading and keywords."""
        labels = " ".join((self.heading, *self.keywords))
        return self.select(lambda _, part: bool(part) and _matches(f"{labels} {part}", query))

    def select(self, predicate: Callable[[str, str], bool]) -> str:
        """Return the parts for which ``predicate(first cell, text)`` is true."""
        lines: list[str] = []
        last = ""
        for header, part in self.parts():
            if predicate(_cells(part)[0] if header else "", part):
                lines += (
                    [part] if header and header == last else ["", *filter(None, [header]), part]
                )
                last = header
        return "\n".join(lines).strip()


def pages() -> list[tuple[str, str]]:
    """Return the name and summary of each page."""
    return [(_name(path), summary) for path, summary in _contents()]


def look_up(terms: str) -> str:
    """Search the manual and return the result as Markdown.

    A page or section of that name is the whole answer. Otherwise the matches in the pages for users
    come before those in the pages for maintainers. Upgrade steps come last, unless the query is
    the number of a release. A phrase begins with the best sections, which need not have every word.
    """
    query = terms.strip("` ").lower()
    named = sorted(
        _sections_named(query), key=lambda section: section.page != query.replace(" ", "-")
    )
    if named:
        return _format_sections((section, section.text) for section in named)
    for_users, for_maintainers, upgrades = groups = _groups()
    if _RELEASE.fullmatch(query):
        groups = (upgrades, for_users, for_maintainers)
    matches = [match for group in groups for match in _search(group, query)]
    if " " not in query:
        return _format_sections(matches)
    # A heading or keyword that consists of the phrase's words is a surer sign than any score.
    sure = [match for match in matches[:1] if match[0].relevance(query) == 1]
    answers: dict[Section, str] = {}
    for section, text in (*sure, *_best_answers(for_users, query), *matches):
        answers.setdefault(section, text)
    return _format_sections(answers.items())


def best_sections(terms: str) -> list[tuple[Section, str]]:
    """Return a search's best sections, with the text to show. An exact name is no search."""
    query = terms.strip("` ").lower()
    # A key, a flag or an error code has its own row, unless it is also a subject, like "keyboard".
    key = re.escape(query.lstrip("-")).replace(r"\-", "[-_]")
    row = re.compile(rf"^\| [^|\n]*`-*{key}[` ]", re.MULTILINE)
    has_row = any(row.search(section.text) for section in _sections())
    is_subject = any(_matches(section.heading, query) for section in _sections())
    is_key = has_row and not (query.isalpha() and is_subject)
    if is_key or _sections_named(query) or _RELEASE.fullmatch(query):
        return []
    for_users, *_ = groups = _groups()
    answers = list(_best_answers(for_users, query))
    if not answers:
        return [each for group in groups for each in _search(group, query)][:_BEST_PAGES]
    # If the heading has no word of the search, the answer may be far from the section's start.
    (best, _), *others = answers
    from_start = len(best.text) < _SCREENFUL or any(
        _matches(best.heading, word) for word in query.split()
    )
    return [(best, best.text if from_start else _best_parts(best, query) or best.text), *others]


def _groups() -> tuple[list[Section], list[Section], list[Section]]:
    internal = {_name(path) for path, _ in _contents() if path.startswith("internals/")}
    for_users = [section for section in _sections() if section.page not in internal | _UPGRADES]
    for_maintainers = [section for section in _sections() if section.page in internal]
    upgrades = [section for section in _sections() if section.page in _UPGRADES]
    return for_users, for_maintainers, upgrades


def _best_answers(sections: list[Section], phrase: str) -> Iterator[tuple[Section, str]]:
    """Yield the best section of each of the best pages. Of a long one, take its best parts."""
    summaries = dict(pages())
    sections = [section for section in sections if section.text]
    texts = [
        (
            " ".join((section.heading, *section.keywords)),
            " ".join((*section.titles, summaries.get(section.page, ""))),
            section.text,
        )
        for section in sections
    ]
    scores = rank(phrase, texts, weights=(8, 3, 1))
    # A phrase usually asks how to do something. The many short warnings touch on every subject.
    favour = {_name(path): 1.2 for path, _ in _contents() if path.startswith("guides/")}
    favour["warnings"] = 0.7
    for prefixes, subject in _SPECIAL_PAGES.items():
        if not re.search(subject, phrase):
            favour |= {_name(path): 0.6 for path, _ in _contents() if path.startswith(prefixes)}
    best: dict[str, Section] = {}
    for index in sorted(
        scores, key=lambda index: -scores[index] * favour.get(sections[index].page, 1)
    ):
        best.setdefault(sections[index].page, sections[index])
    for section in list(best.values())[:_BEST_PAGES]:
        is_long = len(section.text) > _SHORT_SECTION
        yield section, (is_long and _best_parts(section, phrase)) or section.text


def _best_parts(section: Section, phrase: str) -> str:
    parts = [part for _, part in section.parts()]
    best = [parts[index] for index in rank(phrase, [(part,) for part in parts], weights=(1,))][:3]
    return section.select(lambda _, part: part in best)


def _search(sections: list[Section], query: str) -> list[tuple[Section, str]]:
    """Return the matching headings and first table cells, or else any matching paragraphs.

    A word in a heading counts for all that is below it, and the sections whose headings are closest
    to the query come first.
    """
    headed = [section for section in sections if _matches(section.heading, query)]
    others = [section for section in sections if section not in headed]
    rows = [(section, text) for section in others if (text := section.rows_about(query))]
    rows.sort(key=lambda row: (f"\n| `{query}` |" not in row[1], -row[0].relevance(query)))
    matches = [(section, section.text) for section in headed if section.text] + rows
    if not matches:
        matches = [(section, text) for section in sections if (text := section.parts_about(query))]
        matches.sort(key=lambda match: (-match[0].relevance(query), -match[1].lower().count(query)))
    return matches


def without_links(markdown: str) -> str:
    """Replace each link with its text."""
    return _LINK.sub(r"\1", markdown)


def key_descriptions(name: str) -> dict[str, str]:
    """Map the keys in a section's tables to their descriptions."""
    descriptions: dict[str, str] = {}
    for section in _sections_named(name):
        for header, row in section.parts():
            cell, *_, description = _cells(row) if header else ("", "")
            for key in re.findall(r"`([\w.]+)`", cell):
                descriptions.setdefault(key, description)
    return descriptions


def manual_folder() -> Traversable:
    """Return the manual's folder in an installed package or a source checkout."""
    installed = files("preflight_tui") / "manual"
    return installed if installed.is_dir() else Path(__file__).parents[4] / "docs"


def _contents() -> list[tuple[str, str]]:
    """Return the path, without ``.md``, and the summary of each page in the table of contents."""
    overview = (manual_folder() / "README.md").read_text(encoding="utf-8")
    return re.findall(
        r"^\| \[[^]]+\]\(([a-z]+/[a-z\d-]+)\.md\) \| (.+) \|$", overview, re.MULTILINE
    )


def _name(path: str) -> str:
    """Return a page's name, which is its path below the folder of its part."""
    return path.partition("/")[2]


def _sections_of(path: str) -> Iterator[Section]:
    page = _name(path)
    source = (manual_folder() / f"{path}.md").read_text(encoding="utf-8")
    text = without_links(_HIDDEN.sub("", source))
    titles: tuple[str, ...] = ()
    lines: list[str] = []
    is_code = False
    for line in text.splitlines():
        is_code ^= line.lstrip().startswith("```")
        heading = None if is_code else re.match(r"(#+) (.+)", line)
        if heading is None:
            lines.append(line)
            continue
        if titles:
            yield _section(page, titles, "\n".join(lines))
        titles = (*titles[: len(str(heading[1])) - 1], str(heading[2]))
        lines = []
    yield _section(page, titles, "\n".join(lines))


def _section(page: str, titles: tuple[str, ...], text: str) -> Section:
    comment = _KEYWORDS.search(text)
    keywords = tuple(comment[1].split(", ")) if comment else ()
    return Section(page, titles, _KEYWORDS.sub("", text).strip(), keywords)


@cache
def _sections() -> list[Section]:
    """Return all sections, with the reference first, because it defines the terms."""
    sections: list[Section] = []
    subpages: list[Section] = []
    for page, _ in sorted(_contents(), key=lambda page: not page[0].startswith("reference/")):
        own = list(_sections_of(page))
        sections += own
        if (folder := manual_folder() / page).is_dir():  # its pages count as sections of this one
            for name in sorted(file.name.removesuffix(".md") for file in folder.iterdir()):
                subpages += [
                    section._replace(titles=(own[0].titles[0], *section.titles))
                    for section in _sections_of(f"{page}/{name}")
                ]
    return sections + subpages


def _sections_named(name: str) -> list[Section]:
    """Return the sections with this name, and their subsections."""
    roots = [(section.page, section.titles) for section in _sections() if name in section.names]
    return [section for section in _sections() if any(section.is_in(*top) for top in roots)]


def _format_sections(parts: Iterable[tuple[Section, str]]) -> str:
    return "\n\n".join(f"## {' › '.join(section.titles)}\n\n{text}" for section, text in parts)


def _matches(text: str, query: str) -> bool:
    """Return whether ``text`` has every query word: short ones whole, longer ones as a prefix."""
    words = _WORD.findall(query) or [re.escape(query)]
    stems = [word.removesuffix("s") if len(word) > 3 else word for word in words]
    ends = ["" if len(stem) > 3 else r"s?(?![^\W_])" for stem in stems]
    return all(
        re.search(rf"(?<![^\W_]){stem}{end}", text, re.IGNORECASE)
        for stem, end in zip(stems, ends, strict=True)
    )


def _cells(row: str) -> list[str]:
    cells = re.split(r"(?<!\\)\|", row)[1:-1]
    return [cell.strip().replace("\\|", "|") for cell in cells]
