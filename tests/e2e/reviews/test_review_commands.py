"""The ``check --save`` and ``apply --reviewed`` commands."""

from functools import partial

import pytest

from tests.support.command import environment as in_folder
from tests.support.command import preflight as run_command
from tests.support.command import preflight as run_preflight
from tests.support.disk import full_disk


@pytest.fixture
def preflight(tmp_path):
    (tmp_path / "preflight.yml").write_text("project: review\n")
    (tmp_path / "site.yml").write_text(
        f"tasks:\n  - name: Words\n    file: {{dest: {tmp_path}/a, content: hi}}\n"
    )

    return partial(run_preflight, tmp_path)


def test_markdown_output_is_alone_on_stdout(preflight, tmp_path):
    code, out, _ = preflight("check", "site.yml", "--output", "markdown")
    assert code == 0
    totals = "1 change to make: 1 machine would change. Nothing was changed."
    assert out.startswith(f"## site\n\n{totals}\n\n**Words** on localhost\n\n```diff\n")


def test_review_in_place_of_a_playbook_gets_one_hint(preflight):
    assert preflight("check", "site.yml", "--save", "seen.json")[0] == 0
    code, _, err = preflight("apply", "seen.json")
    assert (code, len(err.splitlines())) == (2, 1)
    assert "use apply --reviewed seen.json" in err


def test_save_overwrites_only_review_files(preflight, tmp_path):
    for _ in range(2):
        assert preflight("check", "site.yml", "--save", "seen.json")[0] == 0
    before = (tmp_path / "site.yml").read_text()
    code, out, err = preflight("check", "site.yml", "--save", "site.yml")
    assert (code, out, (tmp_path / "site.yml").read_text()) == (2, "", before)
    assert err == "--save site.yml: exists and is not a review file: choose another name\n"


@pytest.mark.parametrize("args", [("check", "site.yml", "--save"), ("apply", "--reviewed")])
def test_deeply_nested_json_is_no_review(preflight, tmp_path, args):
    (tmp_path / "deep.json").write_text('{"x":' + "[" * 100_000 + "]" * 100_000 + "}")
    code, _, err = preflight(*args, "deep.json")
    assert (code, "is not a review file" in err) == (2, True), err


def test_check_fails_if_the_review_cannot_be_saved(preflight, tmp_path):
    env = in_folder(tmp_path, PYTHONDONTWRITEBYTECODE="1")  # bytecode would be truncated
    with full_disk(100):
        done = run_command(tmp_path, "check", "site.yml", "--save", "new.json", env=env)
    assert done.code == 1
    assert "--save new.json: File too large: nothing was saved\n" in done.out
    assert not (tmp_path / "new.json").exists()
