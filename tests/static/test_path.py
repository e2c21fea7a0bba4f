"""Each of the pages that lead a newcomer to a safe fleet names the next."""

from __future__ import annotations

import re
from itertools import pairwise
from pathlib import Path

from tests.support.pages import ROOT

DOCS = ROOT / "docs"


def _linked_pages(text: str, folder: Path) -> list[Path]:
    return [(folder / link).resolve() for link in re.findall(r"\]\((\S+\.md)\)", text)]


def _path() -> list[Path]:
    sections = (DOCS / "README.md").read_text("utf-8").split("\n## ")
    (section,) = (text for text in sections if text.startswith("Get started\n"))
    steps = re.findall(r"^\d+\. .+", section, re.MULTILINE)
    return _linked_pages("\n".join(steps), DOCS)


def test_path_leads_from_the_installation_to_alerts():
    steps = ["install", "tutorial", "windows-kiosk", "add-a-machine", "waves", "go-back", "watch"]
    assert [page.stem for page in _path()] == steps


def test_each_page_ends_by_naming_the_next():
    for page, following in pairwise(_path()):
        last_line = page.read_text("utf-8").splitlines()[-1]
        assert last_line.startswith("Next: "), page
        assert _linked_pages(last_line, page.parent)[0] == following
