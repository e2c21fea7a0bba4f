"""The manual's table of contents, the examples that it repeats, and the changelog's version."""

from __future__ import annotations

import re
import shlex

import pytest
import yaml

from preflight_tui.command.parser import parse
from tests.support.command import preflight
from tests.support.pages import PAGES, ROOT, blocks, commands
from tests.support.tutorial import finished_playbook

DOCS = ROOT / "docs"
GUIDES = [page for page in PAGES if page.startswith("docs/guides/")]


def test_excerpts_match_the_example_museum():
    examples = [text for page in PAGES for text in blocks(page, "yaml")]
    excerpts = [text for text in examples if text.startswith("# From ")]
    assert excerpts
    for excerpt in excerpts:
        name, _, text = excerpt.removeprefix("# From ").partition("\n")
        assert text in (DOCS / "example" / name).read_text("utf-8")


@pytest.mark.parametrize("page", [*GUIDES, "docs/example/README.md"])
def test_commands_of_a_guide_have_valid_flags(page):
    """This includes those that ``tests/e2e/manual/test_pages.py`` cannot run."""
    for example in commands(page):
        program, *argv = shlex.split(example.command.partition(" 2>")[0])
        if program in ("preflight", "preflight-tui") and argv:
            assert parse(argv, program).handler, example.command


def test_settings_of_the_watch_guide_are_valid(tmp_path):
    hosts = "inventory: {groups: {browsers: {}}, hosts: [{name: shop, transport: local}]}\n"
    examples = blocks("docs/guides/watch.md", "yaml")
    assert examples
    for settings in examples:
        (tmp_path / "preflight.yml").write_text(hosts + settings)
        outcome = preflight(tmp_path, "inventory", "list")
        assert outcome.code == 0, outcome.err


def test_version_is_the_top_heading_of_the_changelog(tmp_path):
    versions = re.findall(r"^## (\S+)", (ROOT / "CHANGELOG.md").read_text("utf-8"), re.MULTILINE)
    assert preflight(tmp_path, "--version").out == f"{versions[0]}\n"


def test_readme_has_the_checks_and_waves_of_the_tutorial_and_ends_with_its_one_task():
    playbook = yaml.safe_load(blocks("README.md", "yaml")[1])
    key, tasks = playbook.popitem()
    assert (key, [task["uses"] for task in tasks]) == ("tasks", ["preflight/linux-kiosk"])
    assert playbook | {"tasks": []} == finished_playbook() | {"tasks": []}
