"""Plugins in the folder of the link through which the program was started."""

from __future__ import annotations

from pathlib import Path

import pytest

from preflight.engine.queries import search_plugins
from preflight.plugins.discovery import PluginSearch, SearchDirectory, discover, search_path
from preflight.project.inventory.loader import Project
from preflight.system.executable import executable_location


def write(path: Path, mode: int = 0o755) -> Path:
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_text("#!/bin/sh\n")
    path.chmod(mode)
    return path


@pytest.fixture(autouse=True)
def linked(tmp_path, monkeypatch):
    (tmp_path / "bin").mkdir()
    (tmp_path / "bin/pf").symlink_to(write(tmp_path / "real/preflight"))
    monkeypatch.setattr("sys.argv", [str(tmp_path / "bin/pf")])
    monkeypatch.setenv("HOME", str(tmp_path / "home"))
    monkeypatch.chdir(tmp_path)


def found(folder: Path, **search):
    return search_plugins(PluginSearch(**search), Project(folder=folder / "project"))


def test_both_folders_count_also_for_a_child_process(tmp_path, monkeypatch):
    paths = [write(tmp_path / f"{name}/preflight-plugin-{name}") for name in ("real", "bin")]
    assert [plugin.path for plugin in found(tmp_path).plugins] == paths
    assert not found(tmp_path, only_extra=True).plugins
    beside = executable_location()
    monkeypatch.setattr("sys.argv", ["-m"])
    assert [plugin.path for plugin in found(tmp_path, beside=beside).plugins] == paths


@pytest.mark.parametrize(
    "place", ["real", "home/.preflight/plugins", "plugins", "project/plugins/windows-arm64"]
)
@pytest.mark.parametrize(("suffix", "mode"), [("", 0o755), ("", 0o644), (".py", 0o755)])
def test_any_other_file_of_that_name_wins(tmp_path, place, suffix, mode):
    write(tmp_path / place / f"preflight-plugin-note{suffix}", mode)
    before = found(tmp_path)
    write(tmp_path / "bin/preflight-plugin-note")
    assert found(tmp_path) == before


@pytest.mark.parametrize("name", ["file", "timezone"])
def test_built_in_module_wins(tmp_path, name):
    write(tmp_path / f"bin/preflight-plugin-{name}")
    assert not found(tmp_path).plugins


def test_git_plugin_wins_even_without_its_file(tmp_path):
    write(tmp_path / "bin/preflight-plugin-note")
    empty = SearchDirectory(folder=tmp_path / "clone", source="ref", only="note")
    assert not discover([empty, *search_path()], builtins=()).plugins
    project = Project(folder=tmp_path, plugins={"note": "127.0.0.1/team/note@v1"})
    (unfetched,) = search_plugins(PluginSearch(), project).plugins
    assert unfetched.ref
