"""Flags that are kept for compatibility with Preflight 1.0 and 2.0."""

from __future__ import annotations

import pty
import socket
from pathlib import Path

import pytest

from preflight_tui.command.parser import parse
from preflight_tui.command.shared.running import in_console
from tests.support.command import preflight

PLAY = """\
name: Hall
description: "Screens\\nof the hall"
tasks:
  - name: Count
    shell: {cmd: sh, args: [-c, "seq 60; exit 3"]}
"""


@pytest.fixture
def folder(tmp_path: Path) -> Path:
    (tmp_path / "preflight.yml").write_text("{}\n")
    (tmp_path / "play.yml").write_text(PLAY)
    return tmp_path


def test_v_alone_is_the_version(folder: Path) -> None:
    assert preflight(folder, "-v") == preflight(folder, "--version")


def test_output_tui_opens_the_console_except_in_its_engine(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    master, slave = pty.openpty()
    monkeypatch.setenv("TERM", "xterm")
    monkeypatch.delenv("CI", raising=False)
    with open(master, "rb"), open(slave, "w", encoding="utf-8") as terminal:
        for stream in ("stdin", "stdout", "stderr"):
            monkeypatch.setattr(f"sys.{stream}", terminal)
        argv = ["--no-ui", "apply", "p.yml", "--output", "tui"]
        assert in_console.should_open(parse(argv, "preflight"))
        assert not in_console.should_open(parse([*argv, "--engine-ready-fd", "3"], "preflight"))
        monkeypatch.undo()


def test_facts_and_stage_have_a_deadline(folder: Path) -> None:
    with socket.create_server(("127.0.0.1", 0)) as silent:
        port = silent.getsockname()[1]
        (folder / "preflight.yml").write_text(
            "inventory:\n  hosts:\n    - {name: here, transport: local}\n"
            f"    - {{name: silent, address: 127.0.0.1, port: {port}}}\n"
        )
        result = preflight(folder, "facts", "--timeout", "500ms", "-t", "silent")
        staged = preflight(folder, "stage", "play.yml", "--timeout", "500ms", "-t", "silent")
    assert "cannot detect the platform of silent: timed out after 0.5 s" in staged.err
    assert (result.code, result.err) == (1, "silent: timed out after 0.5 s\n")
