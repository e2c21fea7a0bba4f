"""The expensive tests of ``../test_terminal_secrets.py``."""

from __future__ import annotations

import json
from pathlib import Path

from tests.tui.terminal import PYTHON, engine_pid, tmux
from tests.tui.test_terminal_secrets import QUESTION, create_project
from tests.tui.test_terminal_secrets import pytestmark as pytestmark


def test_a_passphrase_is_asked_once_for_a_run_and_its_retries(tmp_path: Path) -> None:
    command = create_project(tmp_path)
    with tmux(tmp_path) as terminal:
        terminal.start(command)
        terminal.sees(QUESTION)
        terminal.run("wrong")
        terminal.sees(f"Wrong passphrase. {QUESTION}")
        terminal.run("open sesame")
        terminal.sees("FINISHED WITH FAILURES")
        (tmp_path / "alpha.fixed").touch()
        (tmp_path / "beta.fixed").touch()
        terminal.keys("R")
        terminal.sees("Retry all unfinished")
        terminal.keys("R")
        terminal.sees("━  2 changed", "FINISHED", "03 say")
        terminal.keys("q")
        terminal.sees("exit code 0")
        assert "hunter2" not in terminal.text
        terminal.assert_restored()
    for path in (tmp_path / ".preflight").rglob("*"):
        assert path.is_dir() or b"hunter2" not in path.read_bytes()


def test_secret_var_is_not_on_the_engines_command_line(tmp_path: Path) -> None:
    create_project(tmp_path)
    script = "echo $0 | tr e E; until test -e go; do sleep 0.05; done"
    run = {"cmd": "sh", "args": ["-c", script, "{{ vars.typed }}"], "working_dir": str(tmp_path)}
    (tmp_path / "say.yml").write_text(json.dumps({"tasks": [{"name": "say", "shell": run}]}))
    command = [*PYTHON, "apply", "say.yml", "-t", "alpha", "--secret-var", "typed=sesame-17"]
    with tmux(tmp_path) as terminal:
        terminal.start(command)
        terminal.sees("sEsamE-17")
        argv = Path(f"/proc/{engine_pid(tmp_path)}/cmdline").read_bytes().split(b"\0")
        assert argv[argv.index(b"--secret-var") + 1] == b"typed"
        (tmp_path / "go").touch()
        terminal.sees("FINISHED")
        terminal.keys("q")
        terminal.sees("exit code 0")
    (folder,) = (tmp_path / ".preflight/runs").iterdir()
    assert all("sesame-17" not in path.read_text() for path in folder.iterdir() if path.is_file())
