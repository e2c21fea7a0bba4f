"""The search path and plugin names. See also tests/wire/host/test_discovery.py."""

from __future__ import annotations

import sys
from pathlib import Path

import pytest

from preflight.plugins.discovery import SHIPPED, SearchDirectory, discover, search_path
from preflight.plugins.exec_errors import command_for
from preflight.plugins.own_files import own_digests


def test_search_order(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    real = tmp_path / "real"
    real.mkdir()
    (real / "preflight").touch()
    (tmp_path / "preflight").symlink_to(real / "preflight")
    monkeypatch.setattr("sys.argv", [str(tmp_path / "preflight")])
    monkeypatch.setenv("HOME", str(tmp_path / "home"))
    monkeypatch.chdir(tmp_path)
    directories = search_path([tmp_path / "extra"])
    assert [directory.folder for directory in directories] == [
        tmp_path / "extra",
        real,
        tmp_path / "home" / ".preflight" / "plugins",
        tmp_path / "plugins",
        tmp_path,
    ]
    only = search_path([tmp_path / "extra"], only_extra=True)
    assert [directory.folder for directory in only] == [tmp_path / "extra"]


def test_windows_accepts_exe_and_python_files(
    tmp_path: Path,
) -> None:
    (tmp_path / "preflight-plugin-script").write_text("#!/usr/bin/env python3\n")
    (tmp_path / "preflight-plugin-named.py").touch()
    for name in ("a.exe", "b.EXE", "c", "d.cmd", ".exe"):
        (tmp_path / f"preflight-plugin-{name}").touch()
    directory = SearchDirectory(folder=tmp_path, source="test")
    discovery = discover([directory], builtins=(), windows=True)
    assert [plugin.name for plugin in discovery.plugins] == ["a", "b", "named", "script"]
    commands = [command_for(plugin.path, windows=True) for plugin in discovery.plugins]
    assert [argv[:-1] for argv in commands] == [[], [], [sys.executable], [sys.executable]]
    assert {skipped.reason for skipped in discovery.skipped} == {
        "neither an .exe nor a Python script",
        "no name after the prefix",
    }


def test_lookup_by_name(tmp_path: Path) -> None:
    path = tmp_path / "preflight-plugin-x"
    path.touch(0o755)
    discovery = discover([SearchDirectory(folder=tmp_path, source="test")], builtins=())
    plugin = discovery.get("x")
    assert plugin is not None
    assert plugin.path == path
    assert discovery.get("y") is None


def test_skips_a_vanished_file(tmp_path: Path) -> None:
    folder = tmp_path / "f"
    folder.mkdir()
    (folder / "preflight-plugin-x").symlink_to(tmp_path / "nowhere")
    discovery = discover([SearchDirectory(folder=folder, source="test")], builtins=())
    assert [skipped.reason for skipped in discovery.skipped] == ["broken symbolic link"]


def test_listings_include_unusable_files(
    tmp_path: Path,
) -> None:
    first, second, missing = (tmp_path / name for name in ("one", "two", "none"))
    for folder, name, mode in (
        (first, "a", 0o755),
        (first, "twice", 0o755),
        (second, "twice", 0o755),
        (second, "text", 0o644),
    ):
        folder.mkdir(exist_ok=True)
        (folder / f"preflight-plugin-{name}").touch(mode)
    directories = [
        SearchDirectory(folder=folder, source=folder.name)
        for folder in (first, second, missing, first)
    ]
    listings = discover(directories, builtins=()).listings()
    assert [
        (directory.source, [file.name for file in directory.files]) for directory in listings
    ] == [
        ("one", ["a", "twice"]),
        ("two", ["twice", "text"]),
        ("none", []),
    ]
    problems = [file.problem for directory in listings for file in directory.files]
    assert [bool(problem) for problem in problems] == [False, True, True, True]
    assert "rename or remove one" in problems[1]
    assert "chmod +x" in problems[3]


@pytest.mark.parametrize("mode", [None, 0o755, 0o644], ids=["none", "own", "unusable"])
def test_the_shipped_plugin_yields_to_any_file_of_its_name(tmp_path: Path, mode) -> None:
    own = tmp_path / "preflight-plugin-ansible"
    if mode is not None:
        own.write_text("#!/bin/sh\n")
        own.chmod(mode)
    discovery = discover([SearchDirectory(folder=tmp_path, source="test")], builtins=())
    found = [plugin.source for plugin in discovery.including({"ansible"}).plugins]
    assert found == {None: [SHIPPED], 0o755: ["test"], 0o644: []}[mode]
    assert ("ansible" in discovery.names) == bool(found)


def test_the_whole_package_belongs_to_a_shipped_plugin() -> None:
    assert {"plugin.py", "params.py"} <= own_digests(
        discover([], builtins=()).get("ansible").path
    ).keys()
