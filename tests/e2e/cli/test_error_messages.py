"""Error messages include a fix, and output is not repeated."""

from __future__ import annotations

from pathlib import Path

from tests.support.command import preflight


def test_missing_inventory_error_shows_an_example(tmp_path: Path) -> None:
    (tmp_path / ".git").mkdir()
    for cause in ("preflight.yml was not found", "preflight.yml has no inventory"):
        result = preflight(tmp_path, "inventory", "list")
        assert (result.code, result.err.count("\n")) == (2, 1)
        assert cause in result.err
        assert "inventory: {hosts: [{name: " in result.err
        (tmp_path / "preflight.yml").touch()


def test_bad_arguments_are_reported_before_the_run(tmp_path: Path) -> None:
    (tmp_path / ".git").mkdir()
    (tmp_path / "site.yml").write_text("tasks: [{shell: {cmd: 'true'}}]\n", encoding="utf-8")
    for argv, expected in (
        (["apply", "site"], "did you mean site.yml?"),
        (
            ["apply", "site.yml", "-t", "lobby"],
            "unknown target 'lobby': preflight.yml was not found",
        ),
        (["check", "site.yml", "--save", "gone/x"], "cannot write to gone"),
        (["check", "site.yml", "--save", "."], "--save .: is a folder"),
    ):
        result = preflight(tmp_path, *argv)
        assert (result.code, result.out, result.err.count("\n")) == (2, "", 1)
        assert expected in result.err
