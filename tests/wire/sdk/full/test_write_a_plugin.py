"""The expensive tests of ``../test_write_a_plugin.py``."""

from __future__ import annotations

import random
import subprocess
import sys
from configparser import ConfigParser
from pathlib import Path

import pytest

from preflight_sdk import FileEditor
from preflight_sdk.testing import FakeTarget, Harness, load
from tests.support.fake_host import FakeHost
from tests.wire.sdk.test_write_a_plugin import blocks
from tests.wire.sdk.test_write_a_plugin import folder as folder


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
