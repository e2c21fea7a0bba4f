"""The manual as a site: built by Zensical, and searched in real Chromium."""

import re
import shutil
import subprocess
import sys

import pytest

from tests.support.pages import ROOT

pytestmark = pytest.mark.xdist_group("website")  # build it once


def build(project, output):
    command = [sys.executable, "-m", "docs.website", output]
    return subprocess.run(command, cwd=project, capture_output=True, text=True)


@pytest.fixture(scope="module")
def website(tmp_path_factory):
    folder = tmp_path_factory.mktemp("website")
    result = build(ROOT, folder)
    assert result.returncode == 0, result.stderr
    return folder / "site"


@pytest.fixture
def docs(tmp_path):
    """The folder of a manual that has no pages yet."""
    shutil.copytree(ROOT / "docs/website", tmp_path / "docs/website")
    return tmp_path / "docs"


def errors_of_build(docs):
    result = build(docs.parent, docs.parent / "out")
    assert result.returncode == 1
    return re.sub(r"\x1b\[[\d;]*m", "", result.stderr)


def test_broken_links_fail_the_build(docs):
    links = ["../absent.py", "absent.md", "absent.png", "absent/", "../..", f"{docs}/README.md"]
    (docs / "README.md").write_text("\n".join(f"[broken]({link})" for link in links))
    assert re.findall(r"README.md has a broken link: (\S+)\. ", errors_of_build(docs)) == links


def test_front_page_shows_the_wall(website):
    (picture,) = re.findall(r'<img [^>]*src="(.+?)"', (website / "index.html").read_text("utf-8"))
    assert (website / picture).read_bytes() == (ROOT / "screenshots/wall.png").read_bytes()
