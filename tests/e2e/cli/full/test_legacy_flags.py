"""The expensive tests of ``../test_legacy_flags.py``."""

from __future__ import annotations

import json
from pathlib import Path

import pytest

from tests.e2e.cli.test_legacy_flags import folder as folder
from tests.support.command import preflight


@pytest.mark.parametrize(("count", "first"), [("3", 58), ("0", 1)])
def test_max_fail_lines(folder: Path, count: str, first: int) -> None:
    result = preflight(folder, "apply", "play.yml", "--max-fail-lines", count)
    output = [line[6:] for line in result.out.splitlines() if line.startswith("    | ")]
    assert output == [str(number) for number in range(first, 61)]


def test_output_tui_falls_back_to_text(folder: Path) -> None:
    output = preflight(folder, "plan", "play.yml", "--output", "tui")
    assert output == preflight(folder, "plan", "play.yml")
    assert output.out.startswith("Screens\nof the hall\nlocalhost (local)\n")
    result = preflight(folder, "apply", "play.yml", "--output", "tui")
    assert "no terminal for the console: running as with --no-ui" in result.err
    assert "FAILED" in result.out


def test_no_color(folder: Path) -> None:
    argv = ("apply", "play.yml")
    assert "\x1b[" in preflight(folder, *argv, "--color", "always").out
    assert "\x1b[" not in preflight(folder, *argv, "--color", "always", "--no-color").out


def test_flag_of_another_command_names_that_command(folder: Path) -> None:
    result = preflight(folder, "plan", "play.yml", "--fail-fast")
    assert result.code == 2
    assert result.err.startswith(
        "preflight plan: --fail-fast does not apply here: it is for apply, check, "
    )


def test_concurrency_0_means_all_targets(folder: Path) -> None:
    hosts = "".join(f"    - {{name: h{number}, transport: local}}\n" for number in range(3))
    (folder / "preflight.yml").write_text(f"inventory:\n  hosts:\n{hosts}")
    argv = "check", "play.yml", "--concurrency", "0", "--output", "json"
    started = json.loads(preflight(folder, *argv).out.splitlines()[0])
    assert started["concurrency"] == 3


@pytest.mark.parametrize("command", ["plan", "validate"])
def test_output_flags_of_a_run_are_ignored_elsewhere(folder: Path, command: str) -> None:
    flags = "-v", "--verbose", "--max-fail-lines", "3", "--var", "a=b"
    result = preflight(folder, command, "play.yml", *flags)
    assert (result.code, result) == (0, preflight(folder, command, "play.yml"))


def test_keep_runs_0_keeps_all(folder: Path) -> None:
    (folder / "preflight.yml").write_text("settings: {keep_runs: 1}\n")
    (folder / "play.yml").write_text("---\ntasks: []\n---\n")
    for name in ("a", "b"):
        assert preflight(folder, "apply", "play.yml", "--keep-runs=0", "--run-id", name).code == 0
    runs = json.loads(preflight(folder, "runs", "--output", "json").out)
    assert sorted(run["run"] for run in runs) == ["a", "b"]


def test_plan_and_stage_accept_the_flags_of_a_run(folder: Path) -> None:
    assert preflight(folder, "plan", "play.yml", "--timeout", "1m").code == 0
    flags = "--timeout", "1m", "--concurrency", "2", "--fail-fast", "--run-id", "a"
    result = preflight(folder, "stage", "play.yml", *flags, "--keep-runs", "5")
    assert result.code == 0, result.err
    assert (folder / result.out.strip()).is_file()


def test_variable_without_a_value_is_empty(folder: Path) -> None:
    task = "{file: {dest: out, content: '<{{ word }}>'}}"
    (folder / "play.yml").write_text(f"vars: {{word: old}}\ntasks: [{task}]\n")
    assert preflight(folder, "apply", "play.yml", "-e", "word").code == 0
    assert (folder / "out").read_text() == "<>"
