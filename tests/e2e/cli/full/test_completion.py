"""The expensive tests of ``../test_completion.py``."""

from __future__ import annotations

import os
import pty
import select
import shutil
import subprocess
import time
from pathlib import Path

import pytest

from tests.e2e.cli.test_completion import folder as folder
from tests.e2e.cli.test_completion import shell_env
from tests.support.command import preflight
from tests.support.waiting import TIMEOUT_S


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
            if select.select([master], [], [], 1)[0]:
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
        os.write(master, b"\x15preflight apply play.\t")
        until("play.yml ")
        os.write(master, b"\x15preflight apply playb\t")
        until(r"my\ \$\(id\).yml ")
        os.write(master, b"\x15preflight apply site.yml --tags pa\t")
        until("page ")
    finally:
        shell.kill()
        shell.wait()
        os.close(master)


@pytest.mark.parametrize(
    ("argv", "candidates"),
    [
        (["app"], ["apply"]),
        (["--no-ui", "secret", "identity", "g"], ["generate"]),
        (["apply", "--skip"], ["--skip-tags"]),
        (["apply", "play.yml", "--output", "j"], ["json", "junit"]),
        (["apply", "--output", "=", "j"], ["json", "junit"]),
        (["apply", "--output=j"], ["--output=json", "--output=junit"]),
        (["apply", "-t", ""], ["lobby", "upstairs", "all"]),
        (["exec", "-t", "a"], ["all"]),
        (["apply", "-t", "lobby,u"], ["lobby,upstairs"]),
        (["inventory", "show", "l"], ["lobby"]),
        (["action", "info", "preflight/linux-b"], ["preflight/linux-browser"]),
        (["secret", "show", ""], ["db"]),
        (["secret", "encrypt", "--from-s"], ["--from-stdin"]),
        (["plugin", "info", "s"], ["screens"]),
        (["plugin", "replay", "trace", "--plugin", ""], ["screens"]),
        (["apply", "si"], ["site.yml"]),
        (["apply", "playbooks/my\\ "], [r"playbooks/my\ \$\(id\).yml"]),
        (["apply", "../"], []),
        (["apply", "site.yml", "--tags", "w"], ["wall", "web"]),
        (["apply", "--skip-tags", "page,w"], ["page,wall", "page,web", "page,wifi"]),
        (["apply", "--ignore-warning", "lob"], []),
        (["apply", "--ignore-warning", "plaintext_p"], ["plaintext_password"]),
        (["apply", "--waves", "1,"], ["1,lobby", "1,upstairs", "1,rest"]),
        (["retry", "--only", ""], ["lobby"]),
        (["exec", "--module", "scr"], ["screen", "screens"]),
        (["facts", "--fact", "hostname,os.fam"], ["hostname,os.family"]),
        (["status", "l"], ["lobby"]),
        (["help", "revi"], ["review", "review_already_applied"]),
        (["changes", "revi"], []),
        (["demo", "gr"], ["green"]),
        (["completion", "--"], ["--help", "--debug"]),
        (["exec", "-t", "lobby", "--", "ls", "--"], []),
        (["exec", "--", "ls", "-t", ""], []),
        (["no-such", "x"], []),
    ],
)
def test_candidates(folder: Path, argv: list[str], candidates: list[str]) -> None:
    result = preflight(folder, "completion", "bash", "--for", *argv)
    assert [line.split("\t")[0] for line in result.out.splitlines()] == candidates
    assert (result.code, result.err) == (0, "")


def test_bash(folder: Path) -> None:
    script = """
        source <(preflight completion bash)
        COMP_WORDS=(preflight apply --output = te); COMP_CWORD=4
        _preflight preflight; echo "${COMPREPLY[@]}"
        COMP_WORDS=(preflight apply -t ''); COMP_CWORD=3
        _preflight preflight; echo "${COMPREPLY[@]}"
        COMP_WORDS=(preflight completion --); COMP_CWORD=2
        _preflight preflight; echo "${COMPREPLY[@]}"
        COMP_WORDS=(preflight apply playb); COMP_CWORD=2
        _preflight preflight; eval "ls ${COMPREPLY[0]}"
    """
    result = subprocess.run(
        ["bash", "-c", script], cwd=folder, env=shell_env(folder), capture_output=True, check=False
    )
    lines = [b"text", b"lobby upstairs all", b"--help --debug", b"playbooks/my $(id).yml"]
    assert (result.stdout.splitlines(), result.stderr) == (lines, b"")
