"""The expensive tests of ``../test_review_commands.py``."""

import subprocess
import sys

import pytest

from tests.e2e.reviews.test_review_commands import preflight as preflight
from tests.support.command import environment
from tests.support.probe_plugin import probe, write


def test_review_is_saved_when_stdout_fails(preflight, tmp_path):
    line = [
        sys.executable,
        "-m",
        "preflight_tui",
        "--no-ui",
        "check",
        "site.yml",
        "--save",
        "s.json",
    ]
    with open("/dev/full", "wb") as full:
        subprocess.run(line, cwd=tmp_path, env=environment(tmp_path), stdout=full)
    assert preflight("apply", "--reviewed", "s.json")[0] == 0
    assert (tmp_path / "a").read_text() == "hi"


def test_drift_since_the_check_is_preserved_and_reported(preflight, tmp_path):
    assert preflight("check", "site.yml", "--save", "seen.json")[0] == 0
    (tmp_path / "a").write_text("somebody was here")
    code, out, _ = preflight("apply", "--reviewed", "seen.json")
    assert code == 3
    assert "not-as-reviewed" in out
    assert (tmp_path / "a").read_text() == "somebody was here"
    (tmp_path / "a").unlink()
    assert preflight("apply", "--reviewed", "seen.json")[0] == 0
    assert (tmp_path / "a").read_text() == "hi"


def test_retry_is_refused_until_the_target_matches_the_review(preflight, tmp_path):
    text = (tmp_path / "site.yml").read_text()
    text += (
        f"  - {{name: After, depends_on: [Words], shell: {{cmd: touch, args: [{tmp_path}/b]}}}}\n"
    )
    (tmp_path / "site.yml").write_text(text)
    assert preflight("check", "site.yml", "--save", "seen.json")[0] == 0
    (tmp_path / "a").write_text("somebody was here")
    assert preflight("apply", "--reviewed", "seen.json")[0] == 3
    for _ in range(2):
        code, output, *_ = preflight("retry")
        assert code == 3
        assert "check and review it again" in output
        assert not (tmp_path / "b").exists()
    (tmp_path / "a").unlink()
    assert preflight("retry")[0] == 0
    assert (tmp_path / "a").read_text() == "hi"
    assert (tmp_path / "b").exists()


@pytest.mark.parametrize(
    ("args", "message"),
    [
        (["apply"], "required: PLAYBOOK"),
        (["apply", "--reviewed", "none.json"], "No such file"),
        (["apply", "--reviewed", "site.yml"], "not a review file from check --save"),
        (["apply", "site.yml", "--reviewed", "x"], "takes the playbook, targets"),
        (["apply", "--bundle", "b.zip", "--reviewed", "x"], "omit --bundle"),
        (["apply", "--reviewed", "x", "-t", "p1"], "--waves NAME,rest"),
    ],
)
def test_invalid_arguments_are_reported(preflight, args, message):
    code, _, err = preflight(*args)
    assert code == 2
    assert message in err


@pytest.mark.parametrize(
    "flags", ["--exit-code", "--quiet", "--output=markdown", "--output=junit", "--output=json"]
)
def test_report_ends_with_the_failure_to_save(preflight, tmp_path, flags):
    (folder := tmp_path / "reviews").mkdir()
    write(tmp_path, probe(f"__import__('os').rmdir('{folder}') or CheckResult(True)"))
    code, out, _ = preflight("check", "site.yml", "--save", "reviews/new.json", flags)
    assert code == 1
    assert "nothing was saved" in "".join(out.splitlines()[-5:])
    assert "--reviewed" not in out
    assert "exit 0" not in out
