"""Tab completion, including tests in real shells."""

from __future__ import annotations

import os
import pty
import shutil
import subprocess
import time
from pathlib import Path

import pytest

from tests.support.command import HEADLESS, environment, preflight
from tests.support.powershell_rules import problems
from tests.support.waiting import TIMEOUT_S

HOSTS = "inventory: {groups: {upstairs: }, hosts: [{name: lobby, address: 127.0.0.1}]}\n"


@pytest.fixture
def folder(tmp_path: Path) -> Path:
    (tmp_path / "preflight.yml").write_text(HOSTS + "secrets: {entries: {db: {file: db.age}}}\n")
    (tmp_path / "plugins").mkdir()
    (tmp_path / "plugins/preflight-plugin-screens").touch(0o755)
    (tmp_path / "home").mkdir()
    return tmp_path


def shell_env(folder: Path) -> dict[str, str]:
    path = f"{Path(HEADLESS).parent}:{os.environ['PATH']}"
    return {**environment(folder), "PATH": path, "TERM": "dumb"}


@pytest.mark.parametrize(
    ("argv", "candidates"),
    [
        (["app"], ["apply"]),
        (["--no-ui", "secret", "identity", "g"], ["generate"]),
        (["apply", "--skip"], ["--skip-tags"]),
        (["apply", "play.yml", "--output", "j"], ["json", "junit"]),
        (["apply", "--output", "=", "j"], ["json", "junit"]),
        (["apply", "--output=j"], ["--output=json", "--output=junit"]),
        (["apply", "-t", ""], ["lobby", "upstairs"]),
        (["apply", "-t", "lobby,u"], ["lobby,upstairs"]),
        (["inventory", "show", "l"], ["lobby"]),
        (["action", "info", "preflight/linux-b"], ["preflight/linux-browser"]),
        (["secret", "show", ""], ["db"]),
        (["secret", "encrypt", "--from-s"], ["--from-stdin"]),
        (["plugin", "info", "s"], ["screens"]),
        (["plugin", "replay", "trace", "--plugin", ""], ["screens"]),
        (["apply", "play"], []),
        (["no-such", "x"], []),
    ],
)
def test_candidates(folder: Path, argv: list[str], candidates: list[str]) -> None:
    result = preflight(folder, "completion", "bash", "--for", *argv)
    assert [line.split("\t")[0] for line in result.out.splitlines()] == candidates
    assert (result.code, result.err) == (0, "")


def test_invalid_inventory_completes_nothing(folder: Path) -> None:
    (folder / "preflight.yml").write_text("inventory: [\n")
    result = preflight(folder, "completion", "powershell", "--for", "apply", "-t", "_")
    assert result == (0, "", "")


def test_bash(folder: Path) -> None:
    script = """
        source <(preflight completion bash)
        COMP_WORDS=(preflight apply --output = te); COMP_CWORD=4
        _preflight preflight; echo "${COMPREPLY[@]}"
        COMP_WORDS=(preflight apply -t ''); COMP_CWORD=3
        _preflight preflight; echo "${COMPREPLY[@]}"
    """
    result = subprocess.run(
        ["bash", "-c", script], cwd=folder, env=shell_env(folder), capture_output=True, check=False
    )
    assert (result.stdout, result.stderr) == (b"text\nlobby upstairs\n", b"")


@pytest.mark.skipif(not shutil.which("fish"), reason="fish is not installed")
def test_fish(folder: Path) -> None:
    (folder / "play.yml").touch()
    lines = ["preflight app", "preflight apply -t ", "preflight apply pla"]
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
    assert (candidates, result.stderr) == (["apply", "lobby", "upstairs", "play.yml"], "")


@pytest.mark.tier("full")
@pytest.mark.skipif(not shutil.which("zsh"), reason="zsh is not installed")
def test_zsh(folder: Path) -> None:
    (folder / "play.yml").touch()
    master, slave = pty.openpty()
    shell = subprocess.Popen(
        ["zsh", "-f", "-i"],
        cwd=folder,
        env=shell_env(folder),
        stdin=slave,
        stdout=slave,
        stderr=slave,
        start_new_session=True,
    )
    os.close(slave)

    def until(word: str) -> None:
        seen = ""
        deadline = time.monotonic() + TIMEOUT_S
        while word not in seen:
            assert time.monotonic() < deadline, seen
            seen += os.read(master, 4096).decode(errors="replace")

    try:
        os.write(
            master,
            b"autoload -U compinit; compinit -u -D; PS1=; source <(preflight completion zsh)\n",
        )
        os.write(master, b"echo rea''dy\n")
        until("ready\r\n")
        os.write(master, b"preflight inventory show lob\t")
        until("lobby ")
        os.write(master, b"\x15preflight apply pla\t")
        until("play.yml ")
    finally:
        shell.kill()
        shell.wait()
        os.close(master)


def test_powershell_script_parses() -> None:
    script = Path(__file__).parents[3] / "preflight_tui/command/completion_scripts/powershell"
    assert problems(script.read_text(encoding="utf-8")) == []
