"""The expensive tests of ``../test_faults.py``."""

from __future__ import annotations

from pathlib import Path

import pytest

from preflight.plugins.verify.targets import LocalTarget
from tests.support.faulty_plugin import write_faulty_plugin
from tests.wire.verify.test_faults import clock as clock
from tests.wire.verify.test_faults import forked as forked
from tests.wire.verify.test_faults import ids_with, run_kit


@pytest.mark.parametrize("variant", ["", "unmarked clean-up", "cannot predict"])
def test_correct_plugin_passes(variant: str, tmp_path: Path) -> None:
    verdicts = run_kit(write_faulty_plugin(tmp_path, variant))
    assert ids_with(verdicts, "passed") == [id for id in verdicts if id != "V2-DV-01"]


def test_failure_only_in_parallel_is_not_reported(tmp_path: Path) -> None:
    verdicts = run_kit(write_faulty_plugin(tmp_path, "hangs when run in parallel"))
    assert ids_with(verdicts, "passed") == [id for id in verdicts if id != "V2-DV-01"]


def test_generates_params_for_the_memory_target(tmp_path: Path) -> None:
    verdicts = run_kit(write_faulty_plugin(tmp_path), None)
    assert ids_with(verdicts, "passed") == [id for id in verdicts if id != "V2-DV-01"]
    assert verdicts["V2-IM-01"].seen == 'params generated from its schema, {"folder": "example"}'


def test_skips_requirements_that_need_params(tmp_path: Path) -> None:
    verdicts = run_kit(write_faulty_plugin(tmp_path), None, LocalTarget())
    skipped = [verdict for verdict in verdicts.values() if verdict.status == "n/a"]
    assert {verdict.requirement.id for verdict in skipped} >= {"V2-IM-01", "V2-GR-01", "V2-KO-01"}
    assert {verdict.seen for verdict in skipped} == {"specify --params", "it sent no output"}
    assert ids_with(verdicts, "failed") == []


def test_deep_nesting_is_a_plugin_failure(
    tmp_path: Path,
) -> None:
    path = tmp_path / "preflight-plugin-demo"
    noise = "import os\nos.write(1, b'[' * 99999 + b'\\n')\nimport sys\n"
    path.write_text(write_faulty_plugin(tmp_path).read_text().replace("import sys\n", noise, 1))
    verdicts = run_kit(path)
    assert "V2-SO-01" in ids_with(verdicts, "failed")
