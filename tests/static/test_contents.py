"""The manual's table of contents is complete."""

from __future__ import annotations

import re

from tests.unit.docs.test_manual import DOCS


def test_contents_list_every_page_once():
    contents = (DOCS / "README.md").read_text("utf-8")
    listed = re.findall(r"^\| \[.+?\]\((\S+\.md)\)", contents, re.MULTILINE)
    assert sorted(DOCS / name for name in listed) == sorted(DOCS.glob("*/*.md"))
