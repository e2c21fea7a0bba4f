"""Run each example of the guide "Common playbook tasks" on a local target, and check its effect.

The examples' paths under ``/srv`` and ``/etc`` are moved into the test's folder.
"""

from __future__ import annotations

import re
from pathlib import Path

import pytest

from tests.support.pages import ROOT
from tests.support.site import Site

GUIDE = (ROOT / "docs/guides/common-tasks.md").read_text("utf-8")
SECTIONS = dict(section.split("\n", 1) for section in GUIDE.split("\n## ")[1:])


def section_blocks(topic: str, language: str) -> list[str]:
    """Return the code blocks of the only section whose heading contains ``topic``."""
    (section,) = [text for heading, text in SECTIONS.items() if topic in heading]
    return re.findall(rf"^```{language}\n(.*?)^```", section, re.MULTILINE | re.DOTALL)


def write_example(site: Site, topic: str, index: int = 0) -> None:
    playbook = section_blocks(topic, "yaml")[index]
    site.write("site.yml", re.sub(r"/(srv|etc)/", rf"{site.folder}/\1/", playbook))


def assert_nothing_to_do(site: Site) -> None:
    site.run("check", "site.yml", "--exit-code")


@pytest.fixture
def site(tmp_path: Path) -> Site:
    return Site(tmp_path)


def test_file_is_deleted(site: Site) -> None:
    write_example(site, "Delete a file")
    site.write("srv/player/intro.mp4", "video")

    site.apply()
    assert site.read("srv/player/intro.mp4") is None
    assert_nothing_to_do(site)


def test_package_example_is_valid(site: Site) -> None:
    write_example(site, "Install a package")
    site.run("validate", "site.yml", "--strict")
