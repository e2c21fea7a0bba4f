"""The expensive tests of ``../test_home_git.py``."""

import json
import os
from pathlib import Path

import pytest

from preflight.project.git_state import read_subjects
from preflight_tui.console.app import ConsoleApp
from tests.support.command import preflight
from tests.support.git_server import git
from tests.support.secret_project import encrypt, ssh_key
from tests.tui.harness import open_app
from tests.tui.test_home_git import CONFIG, colleague_applies, commit, shown
from tests.tui.test_home_git import origin as origin


async def test_the_diff_of_an_own_apply_opens_from_its_commit(origin, monkeypatch):
    monkeypatch.chdir(origin)
    task = {"name": "Set the page", "file": {"dest": f"{origin.parent}/out", "content": "new page"}}
    commit(origin, "Add the playbook", {"site.yml": json.dumps({"tasks": [task]})})
    assert preflight(origin, "apply", "site.yml").code == 0
    async with open_app(ConsoleApp(), (80, 24)) as ui:
        await ui.press("6")
        await ui.sees("Add the playbook")
        await ui.press("enter")
        await ui.sees("site.yml  new", "d the apply's diff")
        await ui.press("d")
        await ui.sees("+new page")


def clone(origin, *flags):
    git(origin.parent, "clone", *flags, origin.as_uri(), "mine")
    return origin.parent / "mine"


def repository_files(folder):
    return {path: path.read_bytes() for path in (folder / ".git").rglob("*") if path.is_file()}


async def test_a_colleagues_commit_is_shown_once_the_operator_has_fetched_it(origin, monkeypatch):
    mine = clone(origin)
    monkeypatch.chdir(mine)
    files = {"page.txt": "spring\n", "door.txt": "correct-horse\n"}
    colleague_applies(mine, commit(origin, "[b]Spring\x1b[2J correct-horse", files))
    encrypt("correct-horse", origin.parent / "door.age", ssh_key(origin.parent / "key"))
    secrets = {"identity": "../key", "entries": {"door": {"file": "../door.age"}}}
    Path("preflight.yml").write_text(json.dumps(CONFIG | {"secrets": secrets}))
    os.utime("page.txt", (1, 1))  # an ordinary "git status" would now rewrite the index
    before = repository_files(mine)
    async with open_app(ConsoleApp(), (80, 24)) as ui:
        await ui.sees("on main  1 edit")
        await ui.press("6")
        await ui.sees("not in this checkout")
        await ui.press("enter")
        await ui.sees("This checkout does not have that commit")
        await ui.press("escape")
        assert repository_files(mine) == before

        git(mine, "fetch")
        await ui.sees("1 behind", "fetched just now", "[b]Spring")
        assert "correct-horse" not in ui.text
        await ui.press("enter")
        await ui.sees("-winter", "+spring", "uncommitted edits", "may hold a secret")
        assert "\x1b" not in ui.text
        assert "correct-horse" not in ui.text


@pytest.mark.parametrize("flag", ["--filter=blob:none", "--depth=1"])
def test_an_incomplete_clone_fetches_nothing(origin, flag):
    head = commit(origin, "Spring", {"page.txt": "spring\n"})
    mine = clone(origin, flag)
    git(mine, "config", "protocol.file.allow", "always")
    later = commit(origin, "Summer", {"page.txt": "summer\n"})
    before = repository_files(mine)
    assert read_subjects(mine, [later, head]) == {head: "Spring"}
    assert "Git cannot show the diff" in shown(mine, head)
    assert repository_files(mine) == before


def test_a_merge_shows_what_it_brought_and_a_long_diff_is_cut(origin):
    git(origin, "switch", "-c", "side")
    commit(origin, "Long", {"long.txt": "line\n" * 5000})
    git(origin, "switch", "main")
    git(origin, "merge", "--no-ff", "-m", "Merge", "side")
    text = shown(origin, git(origin, "rev-parse", "HEAD"))
    assert "+line" in text
    assert text.splitlines()[-1].startswith("For the rest, run: git show")
