"""Plugins with dependencies, from Git, and from the project's folder."""

from __future__ import annotations

from pathlib import Path

import pytest

from tests.support.command import RunningCommand, environment, is_running, preflight
from tests.support.waiting import wait_until
from tests.support.wheels import build_wheel, script_block, write_plugin

HOSTS = "inventory: {hosts: [{name: a, transport: local}, {name: b, transport: local}]}\n"


@pytest.fixture(autouse=True)
def project(tmp_path: Path) -> None:
    (tmp_path / "preflight.yml").write_text(HOSTS)
    (tmp_path / "site.yml").write_text("tasks: [{module: cms}]\n")


def with_dependency(folder: Path, *requirements: str) -> Path:
    build_wheel(folder / "wheels", "museum", {"museum.py": "TEXT = 'one'"})
    block = script_block(requirements or ["museum"])
    return write_plugin(folder / "plugins", "cms", "museum.TEXT", "import museum", block)


def fake_uv(folder: Path, script: str) -> str:
    path = folder / "uv"
    path.write_text(f"#!/bin/sh\n{script}\n")
    path.chmod(0o755)
    return str(path)


def test_fetch_without_uv_warns_of_each_plugin_with_dependencies(tmp_path: Path) -> None:
    with_dependency(tmp_path)
    write_plugin(tmp_path / "plugins", "lights", "1", "import dmx", script_block(["dmx"]))
    write_plugin(tmp_path / "plugins", "plain", "1", "", "")
    outcome = preflight(tmp_path, "plugin", "fetch", env=environment(tmp_path, PATH="", UV="none"))
    assert outcome.code == 0, outcome
    assert "the dependencies of cms, lights were not installed: install uv" in outcome.err
    assert "are installed" not in outcome.err


def test_fetch_reports_each_failed_installation(tmp_path: Path) -> None:
    with_dependency(tmp_path)
    write_plugin(tmp_path / "plugins", "lights", "1", "import dmx", script_block(["dmx"]))
    env = environment(tmp_path, UV=fake_uv(tmp_path, "echo no such package >&2; exit 1"))
    outcome = preflight(tmp_path, "plugin", "fetch", env=env)
    assert outcome.code == 2
    assert "plugin-cms: uv sync failed" in outcome.err
    assert "plugin-lights: uv sync failed" in outcome.err


@pytest.mark.parametrize(
    ("requirement", "reported"),
    [
        ("museum>5", "cannot install the dependencies of"),
        ("museum >>", "invalid '# /// script' block"),
        ("Preflight_SDK", "remove Preflight_SDK from dependencies"),
    ],
)
def test_unusable_dependency_is_explained(requirement: str, reported: str, tmp_path: Path) -> None:
    with_dependency(tmp_path, requirement)
    outcome = preflight(tmp_path, "apply", "site.yml")
    assert (outcome.code, reported in outcome.out + outcome.err) == (1, True), outcome


def test_cancel_ends_the_installation(tmp_path: Path) -> None:
    with_dependency(tmp_path)
    pid = tmp_path / "pid"
    uv = fake_uv(tmp_path, f"echo $$ > {pid}.new; mv {pid}.new {pid}; exec sleep 600")
    with RunningCommand(tmp_path, ["apply", "site.yml"], env={"UV": uv}) as command:
        wait_until(pid.exists)
        command.send(2)
        assert command.end().code == 130
    assert not is_running(int(pid.read_text()))


@pytest.mark.parametrize(
    ("place", "mode"), [("plugins", 0o755), ("plugins", 0o644), ("home/.preflight/plugins", 0o755)]
)
def test_namesake_never_replaces_the_projects_plugin(tmp_path: Path, place: str, mode: int) -> None:
    own, other = tmp_path / "plugins", tmp_path / "rooms" / place
    write_plugin(own, "cms", "'project'")
    (own / "preflight-plugin-cms").chmod(mode)
    write_plugin(other, "cms", "'other'")
    outcome = preflight(tmp_path / "rooms", "apply", "../site.yml")
    assert outcome.code == 2, outcome
    assert f"{other}/preflight-plugin-cms and {own}/preflight-plugin-cms" in outcome.err
