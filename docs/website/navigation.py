"""The site's navigation, read from the tables in ``docs/README.md``."""

from __future__ import annotations

import re
from collections.abc import Iterator
from pathlib import Path

Navigation = list["str | dict[str, str | Navigation]"]


def read_navigation(docs: Path) -> Navigation:
    """Make a tab of each ``##`` heading in the table of contents, and a group of each ``###``."""
    tabs: Navigation = [{"Home": "README.md"}]
    for part in (docs / "README.md").read_text("utf-8").split("\n## ")[1:]:
        ungrouped, *groups = part.split("\n### ")
        entries = _entries(docs, ungrouped)
        for group in groups:
            entries.append({group.partition("\n")[0]: _entries(docs, group)})
        tabs.append({part.partition("\n")[0]: entries})
    return tabs


def _entries(docs: Path, text: str) -> Navigation:
    """Make an entry of each table row. A page that has a folder of its name gets subpages."""
    entries: Navigation = []
    for title, path in re.findall(r"^\| \[([^]]+)\]\(([^)#]+)\)", text, re.MULTILINE):
        folder = docs / path.removesuffix(".md")
        subpages = [page.relative_to(docs).as_posix() for page in sorted(folder.glob("*.md"))]
        overview = [path] if path.endswith(".md") else []
        entries.append({title: [*overview, *subpages] if subpages else path})
    return entries


def unlisted_pages(docs: Path, navigation: Navigation) -> list[str]:
    """Return the pages that the navigation does not lead to."""
    pages = {page.relative_to(docs).as_posix() for page in docs.rglob("*.md")}
    return sorted(pages.difference(_paths(navigation)))


def _paths(navigation: Navigation) -> Iterator[str]:
    for entry in navigation:
        if isinstance(entry, str):
            yield entry
        else:
            for child in entry.values():
                yield from [child] if isinstance(child, str) else _paths(child)
