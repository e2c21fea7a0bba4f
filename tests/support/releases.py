"""Earlier releases, taken from the Git history, and run with today's Python and dependencies."""

from __future__ import annotations

import os
import re
import shlex
import subprocess
import sys
from pathlib import Path

import pytest

from tests.support.command import Outcome, environment
from tests.support.preloaded import ROOT
from tests.support.waiting import TIMEOUT_S

COMMITS = {
    "0.7.0": "0c8820c",
    "0.8.0": "76811d0",
    "0.9.0": "0e942b5",
    "0.10.0": "0bde79c",
    "0.11.0": "1db43fb",
    "0.12.0": "9313b7d",
    "0.13.0": "4a449d3",
    "0.14.0": "e7470c2",
    "0.15.0": "a2cfbba",
    "0.16.0": "90f352d",
    "0.17.0": "77cfaa9",
    "0.18.0": "36abdc6",
    "0.19.0": "77fde20",
}
_ALL_COMMITS = {"0.4.0": "368f33d", **COMMITS}  # the first lacks what most tests need
PREVIOUS = [*COMMITS][-1]
OLDEST_COMMIT, NEWEST_COMMIT = COMMITS["0.7.0"], COMMITS[PREVIOUS]
_MAIN = "from preflight_tui.__main__ import main_headless; raise SystemExit(main_headless())"


def _from_history(*git_args: str) -> bytes:
    """Return Git's output. Without the history, the test is skipped, or fails in CI."""
    done = subprocess.run(["git", *git_args], cwd=ROOT, capture_output=True, check=False)
    if done.returncode:
        reason = f"earlier releases need a clone with its history: {done.stderr.decode()}"
        if os.environ.get("PREFLIGHT_REQUIRE_LABS"):
            pytest.fail(reason, pytrace=False)
        pytest.skip(reason)
    return done.stdout


def launcher_of(commit: str, suffix: str = ".sh") -> bytes:
    """Return the launcher that a commit installed. Since 0.15.0, it is joined from parts."""
    files = _from_history("ls-tree", "-r", "--name-only", commit, "core").decode().splitlines()
    parts = [file for file in files if re.search(rf"/preflight-app(/.+)?\{suffix}$", file)]
    texts = [_from_history("show", f"{commit}:{part}") for part in parts]
    if len(texts) == 1:
        return texts[0]
    return b"\n".join(text.partition(b"\n\n")[2] for text in texts)  # without their headers


class Release:
    """Unpacks a release into ``root``."""

    def __init__(self, version: str, root: Path) -> None:
        archive = _from_history(
            "archive", _ALL_COMMITS[version], "core", "plugins", "preflight_tui"
        )
        subprocess.run(["tar", "-x"], cwd=root, input=archive, check=True)
        self.version, self.root = version, root
        self.path = os.pathsep.join(map(str, (root, root / "core", root / "plugins")))
        assert self.preflight(root, "--version").out.strip() == version

    @property
    def shell_command(self) -> str:
        """What takes the place of ``preflight`` in a script."""
        return shlex.join(["env", f"PYTHONPATH={self.path}", sys.executable, "-c", _MAIN])

    def preflight(self, folder: Path, *args: str) -> Outcome:
        """Run the release's command in ``folder``."""
        done = subprocess.run(
            [sys.executable, "-c", _MAIN, *args],
            cwd=folder,
            env=environment(folder, PYTHONPATH=self.path, PYTHONWARNINGS="ignore"),
            input="",
            capture_output=True,
            text=True,
            timeout=5 * TIMEOUT_S,
            check=False,
        )
        assert "Traceback" not in done.stderr, done.stderr
        return Outcome(done.returncode, done.stdout, done.stderr)

    def python(self, folder: Path, code: str, stdin: str = "") -> str:
        """Run ``code`` with the release's packages in ``folder``, and return what it prints."""
        command, env = [sys.executable, "-c", code], environment(folder, PYTHONPATH=self.path)
        return subprocess.check_output(command, cwd=folder, env=env, input=stdin, text=True)
