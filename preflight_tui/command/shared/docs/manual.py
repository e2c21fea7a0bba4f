"""Read the bundled manual, and find its entries by their exact names.

The table of contents in ``README.md`` lists the pages. Each page is split at its headings into
sections, and each section into blocks: paragraphs, list items, code blocks and table rows.
``ranking.py`` searches these sections for a query that is not a name.
"""

from __future__ import annotations

import posixpath
import re
from collections.abc import Iterator
from enum import IntEnum, auto
from functools import cache
from importlib.resources import files
from importlib.resources.abc import Traversable
from pathlib import Path
from typing import NamedTuple

_CONTENTS_ROW = re.compile(r"^\| \[[^]]+\]\(([a-z]+/[a-z\d-]+)\.md\) \| (.+) \|$", re.MULTILINE)
_HEADING = re.compile(r"(#+) (.+)")
_KEYWORDS = re.compile(r"<!-- help: (.+) -->")
"""Matches the comment that gives a section additional names, such as "rollback"."""
_HIDDEN = re.compile(r"^!\[.*\]\(.*\)\n\n|^<!--(?! help:).*-->\n\n?", re.MULTILINE)
"""Matches images and the other comments."""
_LINK = re.compile(r"\[([^\]]+)\]\(([^)\s$]+)\)")  # not PowerShell's [bool](Get-Thing $name)
_BLOCK = re.compile(
    r"""
      ^[ ]*```(?s:.*?)^[ ]*```$                   # a code block
    | ^\|.*$                                      # a table row
    | ^.+(?:\n(?![ ]*```|\||-[ ]|\d+\.[ ]).+)*    # a paragraph or a list item,
      (?:(?<=:)\n\n[ ]*```(?s:.*?)^[ ]*```$)?     # with the code block that it introduces
    """,
    re.MULTILINE | re.VERBOSE,
)
_RELEASE = re.compile(r"\d+\.\d+(\.\d+)?")
_UPGRADE_PAGE = "upgrading"


class Audience(IntEnum):
    """The readers of a section, in the order in which ``help`` lists their sections."""

    USERS = auto()
    UPGRADERS = auto()
    CONTRIBUTORS = auto()


class Block(NamedTuple):
    """A paragraph, a list item, a code block or a table row."""

    text: str
    start: int
    """The block's position in the text of its section."""
    table_header: str = ""
    """For a row, the first two lines of its table, with their line breaks."""

    @property
    def cells(self) -> list[str]:
        """The cells of a table row."""
        cells = re.split(r"(?<!\\)\|", self.text)[1:-1]
        return [cell.strip().replace("\\|", "|") for cell in cells]


class Section(NamedTuple):
    """The Markdown between one heading and the next."""

    path: str
    """The page's file, relative to the manual and without ``.md``."""
    titles: tuple[str, ...]
    """The headings from the page's title down to the section's own."""
    text: str
    keywords: tuple[str, ...]
    starts_page: bool

    @property
    def page(self) -> str:
        """The page's name."""
        return _page_name(self.path)

    @property
    def title(self) -> str:
        """The section's headings in one line."""
        return " › ".join(self.titles)

    @property
    def address(self) -> str:
        """A name that needs no quotes in a shell, such as ``linux-settings/mount-a-disk``."""
        if self.starts_page:
            return self.page
        words = re.findall(r"[^\W_]+", self.titles[-1].lower())
        return f"{self.page}/{'-'.join(words)}"

    @property
    def names(self) -> set[str]:
        """The names that select this section: its heading, its keywords and its address.

        A heading that ends with a key, like "Loop over a list: for_each", also has that name.
        """
        heading = self.titles[-1].strip("`").lower()
        names = {heading, *self.keywords, self.address}
        final_key = re.search(r": (\w+)$", heading)
        if final_key:
            names.add(final_key[1])
        return names

    @property
    def audience(self) -> Audience:
        """The readers for whom the section is written."""
        if self.path.startswith("internals/"):
            return Audience.CONTRIBUTORS
        return Audience.UPGRADERS if self.page == _UPGRADE_PAGE else Audience.USERS

    def contains(self, other: Section) -> bool:
        """Return whether ``other`` is this section or one of its subsections."""
        return other.path == self.path and other.titles[: len(self.titles)] == self.titles

    def blocks(self) -> Iterator[Block]:
        """Yield the blocks of the text. A table's header is not a block of its own."""
        header_lines: list[str] = []
        for match in _BLOCK.finditer(self.text):
            if not match[0].startswith("|"):
                header_lines = []
                yield Block(match[0], match.start())
            elif len(header_lines) < 2:
                header_lines.append(f"{match[0]}\n")
            else:
                yield Block(match[0], match.start(), "".join(header_lines))

    def rows(self) -> list[Block]:
        """Return the rows of all tables in the text."""
        return [block for block in self.blocks() if block.table_header]

    def rows_defining(self, name: str) -> list[Block]:
        """Return the rows that have the name as code in their first cell, with "-" or "_"."""
        any_spelling = re.escape(name.lstrip("-").replace("_", "-")).replace(r"\-", "[-_]")
        definition = re.compile(rf"`-*{any_spelling}[`: ]", re.IGNORECASE)
        return [row for row in self.rows() if definition.search(row.cells[0])]

    def starting_at(self, block: Block) -> Section:
        """Return the section without the text before ``block``. A row keeps its table's header."""
        return self._replace(text=block.table_header + self.text[block.start :])


def manual_folder() -> Traversable:
    """Return the manual's folder in an installed package or a source checkout."""
    installed = files("preflight_tui") / "manual"
    if installed.is_dir():
        return installed
    return Path(__file__).parents[4] / "docs"


def pages() -> list[tuple[str, str]]:
    """Return the name and summary of each page."""
    return [(_page_name(path), summary) for path, summary in _contents()]


@cache
def all_sections() -> list[Section]:
    """Return all sections, with the reference first, because it defines the terms."""
    paths = [path for path, _ in _contents()]
    paths.sort(key=lambda path: not path.startswith("reference/"))
    sections: list[Section] = []
    subpage_sections: list[Section] = []
    for path in paths:
        page_sections = list(_read_page(path))
        sections += page_sections
        # The pages in modules/ are not in the table of contents. They belong to modules.md.
        folder = manual_folder() / path
        if folder.is_dir():
            for name in sorted(file.name.removesuffix(".md") for file in folder.iterdir()):
                subpage_sections += _read_page(f"{path}/{name}", page_sections[0].titles)
    return sections + subpage_sections


def entries_named(name: str) -> list[Section]:
    """Return what the manual has under exactly this name, or nothing if it needs a search."""
    name = name.strip("` ").lower()
    if _RELEASE.fullmatch(name):
        return _upgrade_steps(name)
    rows = rows_named(name)
    error_codes = [section for section in rows if section.page == "errors"]
    if sections := _sections_named(name):
        is_warning = sections[0].page == "warnings"  # an error code may have the same name
        return sections + error_codes if is_warning else sections

    # A plain word such as "keyboard" is the name of a param, but also a subject with sections
    # of its own. The search finds those sections.
    if name.isalpha() and _is_in_a_heading(name) and not error_codes:
        return []
    return rows


def rows_named(name: str) -> list[Section]:
    """Return the table rows that define a command, key, flag or error code.

    Each section that has such rows is returned with only those rows as its text.
    """
    found: list[Section] = []
    for section in all_sections():
        tables: dict[str, str] = {}
        for row in section.rows_defining(name):
            table = tables.get(row.table_header, row.table_header)
            tables[row.table_header] = f"{table}{row.text}\n"
        if tables:
            found.append(section._replace(text="\n".join(tables.values()).strip()))
    return sorted(found, key=lambda section: section.audience)


def key_descriptions(name: str) -> dict[str, str]:
    """Map the keys in a section's tables to their descriptions."""
    descriptions: dict[str, str] = {}
    for section in _sections_named(name):
        for row in section.rows():
            for key in re.findall(r"`([\w.]+)`", row.cells[0]):
                descriptions.setdefault(key, without_links(row.cells[-1]))
    return descriptions


def without_links(markdown: str) -> str:
    """Replace each link with its text."""
    return _LINK.sub(r"\1", markdown)


def with_numbered_links(section: Section) -> tuple[str, dict[str, str]]:
    """Return the text with a mark such as ``[1]`` after each link, and where each mark leads."""
    marks: dict[str, str] = {}

    def mark_link(link: re.Match[str]) -> str:
        destination = _destination(section, link[2])
        mark = marks.setdefault(destination, f"[{len(marks) + 1}]")
        return f"{link[1]} {mark}"

    text = _LINK.sub(mark_link, section.text)
    return text, {mark: destination for destination, mark in marks.items()}


def _destination(source: Section, link: str) -> str:
    """Return the command that shows what a link points to, or else its URL or its file."""
    if "://" in link:
        return link
    relative_file, _, anchor = link.partition("#")
    file = f"{source.path}.md"
    if relative_file:
        file = posixpath.normpath(posixpath.join(posixpath.dirname(file), relative_file))
    page = [section for section in all_sections() if f"{section.path}.md" == file]
    if not page:
        return f"{posixpath.normpath(f'docs/{file}')} in preflight's source"
    for section in page:
        if anchor == re.sub(r"[^\w\- ]", "", section.titles[-1]).lower().replace(" ", "-"):
            return f"preflight help {section.address}"
    return f"preflight help {page[0].address}"


def _sections_named(name: str) -> list[Section]:
    """Return the sections with this name and their subsections. A page of that name is first."""
    named = [section for section in all_sections() if name in section.names]
    found = _with_subsections(named)
    page = name.replace(" ", "-")
    return sorted(found, key=lambda section: (section.page != page, section.audience))


def _upgrade_steps(release: str) -> list[Section]:
    """Return the steps for upgrading to a release, such as 0.17.0 or 0.17.

    For a release without steps in the manual, return the section that points to the changelog.
    """
    number = re.compile(rf"\bto {re.escape(release)}\b")
    upgrades = [section for section in all_sections() if section.page == _UPGRADE_PAGE]
    steps = [section for section in upgrades if number.search(section.titles[-1])]
    return _with_subsections(steps) or _sections_named("earlier releases")


def _with_subsections(parents: list[Section]) -> list[Section]:
    return [each for each in all_sections() if any(parent.contains(each) for parent in parents)]


def _is_in_a_heading(word: str) -> bool:
    """Return whether a heading for users has the word. Headings about code do not count."""
    pattern = re.compile(rf"\b{word}s?\b", re.IGNORECASE)
    headings = [each.titles[-1] for each in all_sections() if each.audience is Audience.USERS]
    return any(pattern.search(heading) for heading in headings if "`" not in heading)


def _contents() -> list[tuple[str, str]]:
    """Return the path, without ``.md``, and the summary of each page in the table of contents."""
    return _CONTENTS_ROW.findall((manual_folder() / "README.md").read_text(encoding="utf-8"))


def _page_name(path: str) -> str:
    """Return the path without its first folder: ``ssh`` for ``reference/ssh``."""
    return path.partition("/")[2]


def _read_page(path: str, parent_titles: tuple[str, ...] = ()) -> Iterator[Section]:
    source = (manual_folder() / f"{path}.md").read_text(encoding="utf-8")
    titles: tuple[str, ...] = ()
    for level, heading, text in _split_at_headings(_HIDDEN.sub("", source)):
        titles = (*titles[: level - 1], without_links(heading))
        keywords: tuple[str, ...] = ()
        comment = _KEYWORDS.search(text)
        if comment:
            keywords = tuple(comment[1].split(", "))
        visible_text = _KEYWORDS.sub("", text).strip()
        yield Section(path, parent_titles + titles, visible_text, keywords, starts_page=level == 1)


def _split_at_headings(markdown: str) -> list[tuple[int, str, str]]:
    """Return the level of each heading, the heading, and the text below it."""
    parts: list[tuple[int, str, list[str]]] = []
    lines: list[str] = []
    is_code = False
    for line in markdown.splitlines():
        if line.lstrip().startswith("```"):
            is_code = not is_code
        heading = _HEADING.match(line)
        if heading and not is_code:
            lines = []
            parts.append((len(heading[1]), heading[2], lines))
        else:
            lines.append(line)
    return [(level, heading, "\n".join(lines)) for level, heading, lines in parts]
