"""A headless run avoids slow imports and subprocesses that it does not need."""

from __future__ import annotations

import subprocess
import sys
from pathlib import Path

from tests.support.command import environment
from tests.support.waiting import TIMEOUT_S


def run_python(folder: Path, code: str) -> list[str]:
    """Run Python code next to a one-task playbook, and return its output lines."""
    (folder / "site.yml").write_text("tasks: [{name: Hello, shell: {cmd: echo, args: [hi]}}]\n")
    result = subprocess.run(
        [sys.executable, "-c", code],
        cwd=folder,
        env=environment(folder),
        capture_output=True,
        text=True,
        timeout=TIMEOUT_S,
        check=True,
    )
    return result.stdout.splitlines()


def test_version_imports_neither_engine_nor_parser(tmp_path: Path) -> None:
    code = """if True:
        import sys
        from preflight_tui.command.main import run
        run(["--no-ui", "--version"])
        print(sorted({"argparse", "msgspec", "yaml", "preflight.engine"} & {*sys.modules}))
    """
    assert run_python(tmp_path, code)[-1] == "[]"
