"""Tab completion, including tests in real shells."""

from __future__ import annotations

import os
import shutil
import subprocess
from pathlib import Path

import pytest

from tests.support.command import HEADLESS, environment, preflight
from tests.support.powershell_rules import problems

HOSTS = "inventory: {groups: {upstairs: }, hosts: [{name: lobby, address: 127.0.0.1}]}\n"
SITE = """
tasks:
  - {debug: {msg: a}, tags: [web, page]}
  - {module: screens, tags: [wall]}
  - {uses: "https://127.0.0.1:1/absent.git@v1"}
"""


@pytest.fixture
def folder(tmp_path: Path) -> Path:
    (tmp_path / "preflight.yml").write_text(HOSTS + "secrets: {entries: {db: {file: db.age}}}\n")
    (tmp_path / "plugins").mkdir()
    (tmp_path / "plugins/preflight-plugin-screens").touch(0o755)
    (tmp_path / "home").mkdir()
    (tmp_path / "site.yml").write_text(SITE)
    (tmp_path / "playbooks").mkdir()
    (tmp_path / "playbooks/my $(id).yml").write_text("tasks: [{debug: {msg: a}, tags: [wifi]}]")
    return tmp_path


def shell_env(folder: Path) -> dict[str, str]:
    path = f"{Path(HEADLESS).parent}:{os.environ['PATH']}"
    return {**environment(folder), "PATH": path, "TERM": "dumb"}


def test_powershell_gets_a_path_with_spaces_in_quotes(folder: Path) -> None:
    result = preflight(folder, "completion", "powershell", "--for", "apply", "_playb")
    assert result.out == "'playbooks/my $(id).yml'\tplaybook\n"


def test_tags_are_completed_without_starting_a_plugin(folder: Path) -> None:
    (folder / "plugins/preflight-plugin-screens").write_text(f"#!/bin/sh\ntouch {folder}/started")
    result = preflight(folder, "completion", "bash", "--for", "check", "site.yml", "--tags", "wa")
    assert result.out == "wall\ttag\n"
    assert not (folder / "started").exists()


def test_invalid_inventory_completes_nothing(folder: Path) -> None:
    (folder / "preflight.yml").write_text("inventory: [\n")
    result = preflight(folder, "completion", "powershell", "--for", "apply", "-t", "_")
    assert result == (0, "", "")


@pytest.mark.skipif(not shutil.which("fish"), reason="fish is not installed")
def test_fish(folder: Path) -> None:
    (folder / "play.yml").touch()
    lines = ["preflight app", "preflight apply -t ", "preflight apply play."]
    lines += ["preflight completion --", "preflight apply site.yml --tags p"]
    script = "preflight completion fish | source\n" + "".join(
        f"complete -C '{line}'\n" for line in lines
    )
    result = subprocess.run(
        ["fish", "--no-config", "-c", script],
        cwd=folder,
        env=shell_env(folder),
        capture_output=True,
        text=True,
        check=False,
    )
    candidates = [line.split("\t")[0] for line in result.stdout.splitlines()]
    expected = ["apply", "all", "lobby", "upstairs", "play.yml", "--debug", "--help", "page"]
    assert (candidates, result.stderr) == (expected, "")


def test_powershell_script_parses() -> None:
    script = Path(__file__).parents[3] / "preflight_tui/command/completion_scripts/powershell"
    assert problems(script.read_text(encoding="utf-8")) == []
