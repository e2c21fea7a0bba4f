"""The expensive tests of ``../test_plugin_author.py``."""

from __future__ import annotations

import json
import subprocess
import sys
from pathlib import Path

from tests.support.command import environment, preflight

PARAMS = '{"path": "/srv/file", "content": "new"}'


def pytest_in(folder: Path, test: Path) -> subprocess.CompletedProcess[str]:
    return subprocess.run(
        [sys.executable, "-m", "pytest", "-q", "-p", "no:cacheprovider", str(test)],
        cwd=folder,
        env={**environment(folder), "PYTHONWARNINGS": "default"},
        capture_output=True,
        text=True,
        timeout=100,
        check=False,
    )


def test_new_plugin_passes_its_test_and_verify(tmp_path: Path) -> None:
    created = preflight(tmp_path, "plugin", "new", "my-thing")
    assert created.code == 0, created.err
    assert "plugin verify plugins/preflight-plugin-my-thing" in created.out
    tested = pytest_in(tmp_path, tmp_path / "plugins" / "test_my_thing.py")
    assert (tested.returncode, "5 passed" in tested.stdout) == (0, True), tested.stdout
    path = "plugins/preflight-plugin-my-thing"
    argv = ("plugin", "verify", path, "--params", PARAMS, "--output", "json")
    verified = preflight(tmp_path, *argv)
    reported = json.loads(verified.out)
    assert (verified.code, reported["failed"]) == (0, 0)
    assert [entry["id"] for entry in reported["requirements"] if entry["status"] != "passed"] == [
        "V2-EX-09",
        "V2-DV-01",
    ]
    shown = preflight(tmp_path, "plugin", "info", "my-thing")
    assert "absolute, on the target" in shown.out
    private_file = tmp_path / "kept"
    private_file.touch(0o600)  # private, like a password file
    task = {"module": "my-thing", "params": {"path": str(private_file), "content": "new"}}
    (tmp_path / "site.yml").write_text(json.dumps({"tasks": [task]}))
    assert preflight(tmp_path, "apply", "site.yml").code == 0
    assert (private_file.read_text(), private_file.stat().st_mode & 0o777) == ("new", 0o600)
