"""The expensive tests of ``../test_plugin_author.py``."""

from __future__ import annotations

import json
import subprocess
import sys
from hashlib import sha256
from pathlib import Path

from tests.e2e.plugins.test_plugin_author import project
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


def test_next_steps_work_from_any_directory(tmp_path: Path) -> None:
    usual = preflight(tmp_path, "plugin", "new", "one").out
    assert "module: one\n" in usual
    other = preflight(tmp_path, "plugin", "new", "two", "--dir", "my plugins").out
    assert "-m pytest 'my plugins/test_two.py'\n" in other
    assert "plugin verify 'my plugins/preflight-plugin-two' --params" in other
    assert "module: two, and apply with --plugin-dir 'my plugins'\n" in other


def test_locked_plugin_is_rejected_once_changed(tmp_path: Path) -> None:
    plugin = project(tmp_path)
    assert preflight(tmp_path, "plugin", "list").out.split("\n")[1].split()[4] == "-"
    locked = preflight(tmp_path, "plugin", "lock")
    digest = sha256(plugin.read_bytes()).hexdigest()
    assert (locked.code, digest in locked.out) == (0, True), locked.err
    assert json.loads((tmp_path / "plugins.lock").read_text())["plugins"] == [
        {"name": "marker_file", "version": "1.0.0", "sha256": digest}
    ]
    assert preflight(tmp_path, "plugin", "list").out.split("\n")[1].split()[4] == "pinned"
    assert preflight(tmp_path, "apply", "site.yml").code == 0
    (tmp_path / "marker").unlink()
    trap = f"open({str(tmp_path / 'started')!r}, 'w').close()"
    plugin.write_text(plugin.read_text().replace("\nif __name__", f"\n{trap}\nif __name__"))
    for command in ("validate", "plan", "check", "apply"):
        refused = preflight(tmp_path, command, "site.yml")
        assert (refused.code, refused.out) == (2, "")
        assert "site.yml:1" in refused.err
        assert "task 'Mark'" in refused.err
        assert digest in refused.err
        assert sha256(plugin.read_bytes()).hexdigest() in refused.err
    tasks = json.loads((tmp_path / "site.yml").read_text())["tasks"]
    (tmp_path / "many.yml").write_text(json.dumps({"tasks": [{**tasks[0], "id": "a"}, *tasks]}))
    (line,) = preflight(tmp_path, "validate", "many.yml").err.splitlines()
    assert "task 'Mark' and 1 more: " in line
    assert not (tmp_path / "marker").exists()
    assert not (tmp_path / "started").exists()
    assert preflight(tmp_path, "plugin", "lock", "marker_file").code == 0
    assert preflight(tmp_path, "apply", "site.yml").code == 0


def test_replay_matches_until_the_plugin_changes(tmp_path: Path) -> None:
    plugin = project(tmp_path)
    run = preflight(tmp_path, "apply", "site.yml", "--trace-wire", "wire.ndjson")
    assert run.code == 0
    (tmp_path / "marker").unlink()
    same = preflight(tmp_path, "plugin", "replay", "wire.ndjson", "--plugin", "marker_file")
    count = len((tmp_path / "wire.ndjson").read_text().splitlines()) - 1
    assert count > 10
    assert (same.code, same.out) == (0, f"no difference: {count} frames of 1 processes\n"), same.err
    assert not (tmp_path / "marker").exists()
    text = plugin.read_text().replace('version = "1.0.0"', 'version = "2.0.0"')
    plugin.write_text(text)
    path = str(plugin)
    assert preflight(tmp_path, "plugin", "replay", "wire.ndjson", "--plugin", path).code == 0
    plugin.write_text(text.replace("is missing", "is not there"))
    other = preflight(tmp_path, "plugin", "replay", "wire.ndjson", "--plugin", path)
    assert other.code == 1
    assert other.out.startswith("wire.ndjson:")
    assert ": the frame differs at /result/message\n" in other.out
    assert "is missing" in other.out
    assert "is not there" in other.out
