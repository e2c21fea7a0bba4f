"""The effect of signals and of a closed stdout on a headless run."""

from __future__ import annotations

from pathlib import Path

from tests.support.command import RunningCommand


def start(folder: Path, playbook: str, *argv: str, prelude: str = "") -> RunningCommand:
    (folder / "x.yml").write_text(playbook.format(folder=folder), encoding="utf-8")
    return RunningCommand(folder, ["apply", "x.yml", "-v", "--run-id", "r", *argv], prelude=prelude)


def test_run_continues_when_stdout_is_closed(tmp_path: Path) -> None:
    playbook = (
        "tasks:\n"
        "  - shell: {{cmd: sh, args: [-c, 'echo ready; while [ ! -e go ]; do sleep 0.05; done; "
        "seq 1 20000; touch done'], working_dir: {folder}}}\n"
    )
    with start(tmp_path, playbook) as run:
        run.until("ready")
        run.close_stdout()
        (tmp_path / "go").touch()
        outcome = run.end()
    assert outcome.code == 0
    assert outcome.err == ""
    assert (tmp_path / "done").exists()
