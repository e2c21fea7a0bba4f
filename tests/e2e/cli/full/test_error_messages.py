"""The expensive tests of ``../test_error_messages.py``."""

from __future__ import annotations

from pathlib import Path

import pytest

from tests.support.bare import bare_path, needs_busybox
from tests.support.command import environment, preflight


@pytest.mark.parametrize(
    ("task", "expected"),
    [
        ("file: {dest: 5, content: x}", "dest: must be a string, got a number; put it in quotes"),
        ("file: {dest: [/a], content: x}", "dest: must be a string, got a list"),
        ("file: {dest: ~/a, content: x}", "dest: must be a path without ~"),
        ("file: {dest: ~/a, content: x}", "write {{ env.HOME }} for the login account"),
        ("file: {dest: '%ProgramData%\\a', content: x}", "write {{ env.ProgramData }}"),
        ("directory: {path: '%ProgramFiles(x86)%'}", "write {{ env['ProgramFiles(x86)'] }}"),
        ("directory: {path: '$env:TEMP\\a'}", "write {{ env.TEMP }}"),
        ("directory: {path: $HOME/films}", "write {{ env.HOME }}"),
        ("shell: {cmd: '${HOME}/bin/play'}", "write {{ env.HOME }}"),
        ("wait: {condition: file_exists, target: '%TEMP%\\a'}", "use {{ env.NAME }}"),
    ],
)
def test_invalid_path_error_explains_the_fix(tmp_path: Path, task: str, expected: str) -> None:
    (tmp_path / "p.yml").write_text(f"tasks: [{{{task}}}]\n", encoding="utf-8")
    assert expected in preflight(tmp_path, "validate", "p.yml").err


def test_verbose_prints_short_output_once(tmp_path: Path) -> None:
    text = "tasks: [{shell: {cmd: echo, args: [good morning]}}, {shell: {cmd: echo}}]\n"
    (tmp_path / "p.yml").write_text(text, encoding="utf-8")
    assert preflight(tmp_path, "apply", "p.yml", "-v").out.count("good morning") == 1


@needs_busybox
def test_check_reports_missing_powershell(tmp_path: Path) -> None:
    text = "tasks: [{powershell: {script: exit}}]\n"
    (tmp_path / "p.yml").write_text(text, encoding="utf-8")
    env = environment(tmp_path, PATH=bare_path(tmp_path / "bin"))
    result = preflight(tmp_path, "check", "p.yml", env=env)
    assert result.code == 1
    assert "pwsh not found on the target: install it" in result.out
