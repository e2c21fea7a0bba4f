"""The expensive tests of ``../test_refused_mistakes.py``."""

from __future__ import annotations

from pathlib import Path

import pytest

from tests.e2e.validation.test_refused_mistakes import Case, content, say, when, write
from tests.support.command import preflight
from tests.support.folders import write_tree
from tests.support.git_server import git


@pytest.mark.parametrize(
    ("name", "wrong", "right"),
    [
        (
            "undefined_name",
            when("'prodution' not in target.groups"),
            when("'cafe' in target.groups"),
        ),
        ("constant_condition", when("s"), when("facts.os.package_manager == 'pacman'")),
        (
            "hidden_variable",
            Case("{uses: own}", ("level=3",)),
            Case("{uses: own}", (), "{level: 3}"),
        ),
        ("unused_override", say("volume", "volme=3"), say("volume", "volumes=3")),
        ("unused_override", say("port", "port=2 volume=3"), say("word", "word=a console=tty1")),
        ("undefined_name", say("facts.hostnme | default(1)"), when("port == 1 or volme")),
        ("value_is_text", say("zoom * 2"), say("pad * 8")),
        (
            "misread_value",
            when("'1.5' is version(1.10, '>=')"),
            say("'1' is version('1.10', '>=')"),
        ),
        ("lost_backslashes", content(r"C:\temp"), content(r"C:\\temp")),
        ("secret_as_text", content("password=secret:db"), content("# see secret:db")),
    ],
)
def test_run_is_refused_before_any_change(tmp_path: Path, name: str, wrong: Case, right: Case):
    for case, code in ((wrong, 2), (right, 0)):
        write(tmp_path, case)
        flags = [f"--var={override}" for override in case.overrides]
        outcome = preflight(tmp_path, "apply", "site.yml", "-t", "here", *flags)
        assert outcome.code == code, outcome
        assert (f"--ignore-warning {name}" in outcome.err) is (case is wrong)
        assert (tmp_path / "made").exists() is (case is right)


def test_action_runs_only_with_a_path_that_needs_no_expansion(tmp_path: Path) -> None:
    repo = write_tree(tmp_path / "repo", {"page": b"new"})
    for args in (["init", "-b", "main"], ["add", "."], ["commit", "-m", "Add a page"]):
        git(repo, *args)
    for dest, code in (("~/show", 2), (f"{tmp_path}/show~1", 0)):
        inputs = f"{{repo: {repo}, dest: '{dest}'}}"
        write(tmp_path, Case(f"{{uses: preflight/linux-git-sync, with: {inputs}}}"))
        outcome = preflight(tmp_path, "apply", "site.yml", "-t", "here")
        assert (outcome.code, "[unexpanded_variable]" in outcome.err) == (code, code == 2), outcome
        assert (tmp_path / "made").exists() is (code == 0)
    assert (tmp_path / "show~1/page").read_text() == "new"
