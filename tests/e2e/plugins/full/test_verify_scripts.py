"""The expensive tests of ``../test_verify_scripts.py``."""

from __future__ import annotations

import json
from pathlib import Path

from tests.e2e.plugins.test_verify_scripts import STATUS, run, verify_probe


def test_reload_that_a_clean_up_loses_fails_with_strict(tmp_path: Path) -> None:
    answers = json.dumps([STATUS, {"match": "reload"}])
    params = {"marks": True, "drops_mark": True}
    code, report = run(tmp_path, params, "--strict", "--answers", answers)
    assert (code, "FAILED V2-CO-03" in report, "FAILED V2-KO" in report) == (1, True, False), report


def test_without_strict_the_findings_are_only_reported(tmp_path: Path) -> None:
    code, report = run(tmp_path, {}, "--answers", json.dumps([STATUS, {"match": "reload"}]))
    assert (code, "and the next run, 'player reload " in report) == (0, True), report
    code, report = run(tmp_path, {}, "--output", "json")
    assert (code, json.loads(report)["unanswered_scripts"]) == (0, ['player "status"'])


def test_script_that_only_reads_may_be_left_out(tmp_path: Path) -> None:
    answers = json.dumps([{**STATUS, "stdout": "stopped"}])
    code, report = run(tmp_path, {}, "--strict", "--answers", answers)
    assert code == 0, report


def test_plugin_without_operations_passes_as_untested(tmp_path: Path) -> None:
    code, report = verify_probe(tmp_path, {}, "--strict")
    assert code == 0, report
    assert "was not tested: check and apply used no handle operation" in report


def test_strict_fails_until_the_printed_line_is_an_answer(tmp_path: Path) -> None:
    code, report = run(tmp_path, {"marks": True}, "--strict")
    assert code == 1
    assert """not tested: no answer for 'player "status"'""" in report
    assert "Only a run from the same checkout" in report
    (line,) = [line for line in report.splitlines() if line.startswith("- ")]
    answers = line.replace('"stdout": ""', '"stdout": "running"') + "\n- {match: reload}\n"
    (tmp_path / "answers.yml").write_text(answers)
    code, report = run(tmp_path, {"marks": True}, "--strict", "--answers", "answers.yml")
    assert code == 0, report


def test_listed_script_does_not_show_a_secret_param(tmp_path: Path) -> None:
    _, report = run(tmp_path, {"login": "open-sesame"})
    assert '{"match": "player login --password ",' in report
    assert "open-sesame" not in report
