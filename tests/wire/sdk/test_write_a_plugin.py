"""Run the examples of the pages for plugin authors. tests/e2e/manual runs their commands."""

from __future__ import annotations

import random
import re
import shutil
import subprocess
import sys
from configparser import ConfigParser
from pathlib import Path

import pytest
import yaml

from preflight_sdk import FileEditor, RunResult
from preflight_sdk.testing import FakeTarget, Harness, load
from tests.support.fake_host import FakeHost
from tests.wire.sdk.conftest import PLUGINS

DOCS = PLUGINS.parent / "docs/plugins"
PAGES = ("write-a-plugin", "sdk", "verify", "share-a-plugin", "protocol")
TEXT = "".join((DOCS / f"{name}.md").read_text("utf-8") for name in PAGES)
BLOCKS = re.findall(r"^```(\w*)(?: (\w+)=(\S+))?\n(.*?)^```$", TEXT, re.M | re.S)


def blocks(language: str) -> list[tuple[str, str]]:
    """Return the label and text of each block in a language."""
    return [(value, text) for kind, _, value, text in BLOCKS if kind == language]


@pytest.fixture
def folder(tmp_path: Path) -> Path:
    """The pages' files, with the SDK beside them and nothing installed."""
    shutil.copytree(
        PLUGINS / "preflight_sdk",
        tmp_path / "preflight_sdk",
        ignore=shutil.ignore_patterns("__pycache__"),
    )
    for name, text in blocks("python"):
        if name:
            (tmp_path / name).write_text(text, encoding="utf-8")
            (tmp_path / name).chmod(0o755)
    return tmp_path


def test_every_python_example_is_run() -> None:
    assert len(BLOCKS) * 2 == TEXT.count("```")
    assert [name for name, text in blocks("python") if not text.startswith("# /// script")] == [
        "preflight-plugin-ini",
        "preflight-plugin-motd",
        "preflight-plugin-running",
        "preflight-plugin-banner",
        "preflight-plugin-film",
        "preflight-plugin-patient",
        "preflight-plugin-absent",
        "test_motd.py",
        "test_more.py",
        "own_files.py",
    ]


def test_shell_commands_succeed_with_a_python_that_has_no_sdk(tmp_path: Path) -> None:
    _, script = blocks("sh")[0]
    plugin = tmp_path / "plugins" / "preflight-plugin-ini"
    plugin.parent.mkdir()
    plugin.write_text(dict(blocks("python"))[plugin.name], encoding="utf-8")
    path = tmp_path / "bin"
    path.mkdir()
    (path / "preflight").symlink_to(Path(sys.executable).with_name("preflight"))
    (path / "python3").write_text(f'#!/bin/sh\nexec {sys.executable} -S "$@"\n')
    (path / "python3").chmod(0o755)
    env = {"PATH": f"{path}:/usr/bin:/bin", "HOME": str(tmp_path)}
    completed = subprocess.run(
        ["sh", "-e", "-c", script],
        cwd=tmp_path,
        env=env,
        capture_output=True,
        text=True,
        check=False,
    )
    assert (completed.returncode, completed.stderr) == (0, "")
    assert "ready" in completed.stdout


@pytest.mark.parametrize(("name", "count"), [("test_motd.py", 4), ("test_more.py", 4)])
def test_tests_on_the_page_pass(
    folder: Path, plugin_env: dict[str, str], name: str, count: int
) -> None:
    command = [sys.executable, "-m", "pytest", "-q", "-p", "no:cacheprovider", name]
    env = {**plugin_env, "PYTHONPATH": str(folder), "PYTEST_DISABLE_PLUGIN_AUTOLOAD": "1"}
    del env["PYTHONPYCACHEPREFIX"]  # pytest is compiled already
    completed = subprocess.run(
        command, cwd=folder, env=env, capture_output=True, encoding="utf-8", check=False
    )
    assert completed.returncode == 0, completed.stdout
    assert f"{count} passed" in completed.stdout


def test_task_names_the_plugin_on_the_page() -> None:
    _, text = blocks("yaml")[0]
    (task,) = yaml.safe_load(text)["tasks"]
    assert f"preflight-plugin-{task['module']}" in [name for name, _ in blocks("python")]
    assert set(task["params"]) == {"path", "section", "key", "value"}


def test_documented_conversation_is_exact(folder: Path, plugin_env: dict[str, str]) -> None:
    ((plugin, text),) = blocks("wire")
    with FakeHost([str(folder / plugin)], cwd=folder, env=plugin_env) as host:
        for line in text.splitlines():
            if line.startswith("> "):
                host.send(line[2:].encode() + b"\n")
            else:
                assert line.startswith("< ")
                assert host.out.line().decode() == line[2:]
        assert host.fence() == []


def test_film_is_fetched_once_for_each_version(folder: Path) -> None:
    film = load(folder / "preflight-plugin-film").Film
    args = {"url": folder.as_uri(), "dest": "/srv/film"}
    for name, text in {"latest": "v1\n", "v1": "one", "v2": "two"}.items():
        (folder / name).write_text(text)

    def install() -> bytes:
        harness = Harness(film, cache_dir=folder / "cache")
        assert harness.check(args).needs_change
        assert not harness.apply(args).error
        return harness.target.files["/srv/film"]

    assert install() == b"one"
    (folder / "v1").unlink()
    assert install() == b"one"
    (folder / "latest").write_text("v2")
    assert install() == b"two"


def test_own_files_are_found_from_another_folder(folder: Path) -> None:
    files = folder / "preflight-plugin-logo.files"
    files.mkdir()
    (files / "logo.png").write_bytes(b"picture")
    assert Path.cwd() != folder
    assert load(folder / "own_files.py").LOGO == b"picture"


@pytest.mark.parametrize(
    ("plugin", "call"), [("Running", "apply"), ("Absent", "check"), ("Absent", "apply")]
)
def test_failed_command_fails_the_example(folder: Path, plugin: str, call: str) -> None:
    target = FakeTarget()
    target.on_run("", RunResult(stderr="no way", exit_code=1))
    module = load(folder / f"preflight-plugin-{plugin.lower()}")
    harness = Harness(getattr(module, plugin), target)
    outcome = getattr(harness, call)({"service": "player", "path": "/a"})
    assert outcome.error == "no way (the command ended with exit code 1)"


def test_ini_editor_is_short_and_agrees_with_configparser(folder: Path) -> None:
    plugin = folder / "preflight-plugin-ini"
    assert len(plugin.read_text().splitlines()) <= 15
    start = "; a comment\n[a]\nx = 0\n\n[a.b]\n;x=1\nxx=2"
    target = FakeTarget({"/f": start.encode()})
    editor = Harness(FileEditor(load(plugin).ini, version="1", path="/f"), target)
    expected, choose = ConfigParser(), random.Random(0).choice
    expected.read_string(start)
    for _ in range(100):
        section, key = choose(["a", "a.b", "a+b"]), choose(["x", "xx", "x."])
        args = {"section": section, "key": key, "value": choose([0, 1.5, r"C:\1", "", "[é]"])}
        differs = expected.get(section, key, fallback=None) != str(args["value"])
        assert editor.check(args).needs_change == differs
        assert editor.apply(args).error == ""
        expected.read_dict({section: {key: args["value"]}})
        found = ConfigParser()
        found.read_string(target.files["/f"].decode())
        assert found == expected
    assert target.files["/f"].startswith(b"; a comment\n")
