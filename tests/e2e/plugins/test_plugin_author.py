"""``plugin new``, ``plugin lock`` and ``plugin replay`` as an author runs them."""

from __future__ import annotations

import json
import shutil
import sys
from pathlib import Path

import pytest

from preflight.errors import ConfigError
from preflight_tui.command.plugin.template import next_steps, write
from tests.support.command import PLUGINS, preflight
from tests.support.disk import full_disk


@pytest.mark.parametrize(
    ("name", "reported"),
    [("a/b", "not a valid plugin name"), ("shell", "built-in"), ("there", "already exists")],
)
def test_invalid_name_writes_nothing(name: str, reported: str, tmp_path: Path) -> None:
    (tmp_path / "plugins").mkdir()
    (tmp_path / "plugins" / "preflight-plugin-there").write_text("mine")
    outcome = preflight(tmp_path, "plugin", "new", name)
    assert (outcome.code, outcome.out) == (2, "")
    assert reported in outcome.err
    assert [entry.read_text() for entry in (tmp_path / "plugins").iterdir()] == ["mine"]


def test_full_disk_names_the_file_and_leaves_nothing(tmp_path: Path) -> None:
    failure = "/preflight-plugin-one: can't be written: File too large"
    with full_disk(1000), pytest.raises(ConfigError, match=failure):
        write("one", tmp_path)
    assert not list(tmp_path.iterdir())


def test_failed_test_write_removes_the_plugin(tmp_path: Path) -> None:
    (tmp_path / "test_one.py").symlink_to("nowhere")
    with pytest.raises(ConfigError, match=r"/test_one\.py: can't be written: File exists"):
        write("one", tmp_path)
    assert [path.name for path in tmp_path.iterdir()] == ["test_one.py"]


def test_leading_digit_gives_a_valid_class_name(tmp_path: Path) -> None:
    written = write("7zip", tmp_path)
    compile(written.plugin.read_text(), "plugin", "exec")
    assert "class Plugin7zip" in written.plugin.read_text()
    steps = next_steps(written)
    assert any("module: 7zip" in line for line in steps)
    python = written.plugin.read_text().splitlines()[0].split()[-1].removeprefix("#!")
    assert any(f"{python} -m pytest {written.test}" in line for line in steps)


@pytest.mark.parametrize(
    ("probed", "first_line", "runs_test"),
    [
        (0, "#!/usr/bin/env python3", ": python3 -m pytest"),
        (1, "#!/usr/bin/env python3", f"PYTHONPATH={PLUGINS}/preflight_sdk/offered python3 -m pyt"),
        (3, f"#!{sys.executable}", f": {sys.executable} -m pytest"),
    ],
)
def test_shebang_is_python3_unless_too_old(
    probed: int, first_line: str, runs_test: str, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    python = tmp_path / "python3"
    python.write_text(f"#!/bin/sh\nexit {probed}\n")
    python.chmod(0o755)
    monkeypatch.setenv("PATH", str(tmp_path))
    written = write("one", tmp_path)
    assert written.plugin.read_text().splitlines()[0] == first_line
    assert any(runs_test in line for line in next_steps(written))


def project(folder: Path) -> Path:
    """Create a project with an example plugin and the SDK. Return the plugin."""
    (folder / "plugins").mkdir()
    shutil.copytree(
        PLUGINS / "preflight_sdk",
        folder / "plugins" / "preflight_sdk",
        ignore=shutil.ignore_patterns("__pycache__"),
    )
    plugin = folder / "plugins" / "preflight-plugin-marker_file"
    shutil.copy(PLUGINS / plugin.name, plugin)
    (folder / "preflight.yml").write_text("project: pinned\n")
    task = {
        "name": "Mark",
        "module": "marker_file",
        "params": {"path": str(folder / "marker"), "content": "here"},
    }
    (folder / "site.yml").write_text(json.dumps({"tasks": [task]}))
    return plugin


def test_lock_requires_plugins(tmp_path: Path) -> None:
    outcome = preflight(tmp_path, "plugin", "lock")
    assert (outcome.code, "no plugins found in" in outcome.err) == (2, True)
    assert not (tmp_path / "plugins.lock").exists()


def test_broken_plugin_is_not_pinned(tmp_path: Path) -> None:
    project(tmp_path).write_text("#!/bin/sh\nexit 3\n")
    outcome = preflight(tmp_path, "plugin", "lock")
    assert (outcome.code, "nothing was pinned" in outcome.err) == (1, True)
    assert not (tmp_path / "plugins.lock").exists()


@pytest.mark.parametrize(
    ("argv", "reported"),
    [
        (["gone.ndjson", "--plugin", "marker_file"], "gone.ndjson"),
        (["site.yml", "--plugin", "marker_file"], "not a wire trace"),
        (["wire.ndjson", "--plugin", "nobody"], "unknown plugin"),
        (["wire.ndjson", "--plugin", "marker_file"], "it contains: other"),
    ],
)
def test_invalid_replay_arguments_exit_with_2(
    argv: list[str], reported: str, tmp_path: Path
) -> None:
    project(tmp_path)
    entry = {"t_ms": 0, "dir": "in", "plugin": "other", "pid": 1, "text": "x"}
    (tmp_path / "wire.ndjson").write_text('{"trace": 1}\n' + json.dumps(entry) + "\n")
    outcome = preflight(tmp_path, "plugin", "replay", *argv)
    assert (outcome.code, outcome.out) == (2, "")
    assert reported in outcome.err
