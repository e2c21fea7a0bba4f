"""The preloaded command that tests use behaves like the installed one."""

from __future__ import annotations

import signal
import subprocess
from pathlib import Path

import pytest

from tests.support.command import HEADLESS, Outcome, environment, preflight
from tests.support.preloaded import PreloadedProcess

PLAYBOOK = "tasks: [{name: Hello, shell: {cmd: echo}}]"


@pytest.mark.parametrize(
    ("argv", "code"),
    [("plan site.yml", 0), ("secret encrypt new --from-stdin --recipient wrong", 2), ("--help", 0)],
)
def test_output_and_exit_code_match(tmp_path: Path, argv: str, code: int) -> None:
    (tmp_path / "site.yml").write_text(PLAYBOOK)
    installed = subprocess.run(
        [HEADLESS, *argv.split()],
        cwd=tmp_path,
        env=environment(tmp_path),
        input="x",
        capture_output=True,
        text=True,
        check=False,
    )
    assert installed.returncode == code, installed.stderr
    outcome = preflight(tmp_path, *argv.split(), stdin="x")
    assert outcome == Outcome(code, installed.stdout, installed.stderr)


def test_signal_is_reported_as_a_negative_exit_code(tmp_path: Path) -> None:
    stops = "import signal; signal.pause()"
    with PreloadedProcess(["--version"], tmp_path, environment(tmp_path), first=stops) as command:
        assert command.poll() is None
        command.kill()
        assert command.wait() == -signal.SIGKILL


def test_exit_handlers_run_and_leaks_are_reported(tmp_path: Path) -> None:
    first = """
import atexit
atexit.register(print, "goodbye")
def leak():
    cycle = [open("leaked", "w")]
    cycle.append(cycle)
atexit.register(leak)
"""
    with PreloadedProcess(["--version"], tmp_path, environment(tmp_path), first=first) as command:
        out, err = command.communicate()
    assert out.endswith(b"goodbye\n")
    assert b"ResourceWarning: unclosed file" in err
