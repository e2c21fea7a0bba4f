"""Plugin discovery and concurrent inspection."""

from __future__ import annotations

import asyncio
import os
import stat
from pathlib import Path

import pytest

from preflight.errors import ConfigError
from preflight.events import PluginSpawned, PluginStopped
from preflight.plugins.discovery import DiscoveredPlugin, Discovery, SearchDirectory, discover
from preflight.plugins.inspection import inspect
from tests.support.fake_plugin import (
    R1,
    after_handshake,
    eof,
    exit_with,
    is_alive,
    read,
    sleep,
    stderr,
    write_fake_plugin,
)
from tests.support.loop import in_loop
from tests.support.plugin_harness import PluginHarness
from tests.support.waiting import advance_clock, eventually


def discover_in(*folders: Path, builtins: tuple[str, ...] = ("shell",)) -> Discovery:
    directories = [SearchDirectory(folder=folder, source=folder.name) for folder in folders]
    return discover(directories, builtins=builtins)


def executable(folder: Path, name: str) -> Path:
    """Create an executable file and return its path."""
    folder.mkdir(exist_ok=True)
    path = folder / name
    path.write_bytes(b"#!/bin/sh\n")
    path.chmod(0o755)
    return path


def handshake_for(name: str) -> bytes:
    return R1.replace(b"demo", name.encode())


def test_name_conflict_rejects_both_files(tmp_path: Path) -> None:
    first = executable(tmp_path / "a", "preflight-plugin-x")
    second = executable(tmp_path / "b", "preflight-plugin-x")
    plugins = discover_in(tmp_path / "a", tmp_path / "b").plugins
    assert [discovered.source for discovered in plugins] == ["a", "b"]
    for discovered in plugins:
        assert str(first) in discovered.problem
        assert str(second) in discovered.problem


def test_built_in_name_is_refused(tmp_path: Path) -> None:
    path = executable(tmp_path, "preflight-plugin-shell")
    (discovered,) = discover_in(tmp_path).plugins
    assert str(path) in discovered.problem
    assert "built-in" in discovered.problem


def test_names_are_case_sensitive(tmp_path: Path) -> None:
    executable(tmp_path, "preflight-plugin-Mark")
    executable(tmp_path, "preflight-plugin-mark")
    plugins = discover_in(tmp_path).plugins
    assert [(discovered.name, discovered.problem) for discovered in plugins] == [
        ("Mark", ""),
        ("mark", ""),
    ]


def test_same_file_twice_counts_once(tmp_path: Path) -> None:
    entry = executable(tmp_path / "a", "preflight-plugin-x")
    (tmp_path / "b").mkdir()
    (tmp_path / "b" / entry.name).symlink_to(entry)
    (tmp_path / "c").symlink_to(tmp_path / "a")
    plugins = discover_in(*(tmp_path / name for name in "aabc")).plugins
    assert [(discovered.path, discovered.problem) for discovered in plugins] == [(entry, "")]


def test_one_file_under_two_names_is_two_plugins(tmp_path: Path) -> None:
    # As with a multi-call binary.
    entry = executable(tmp_path, "preflight-plugin-x")
    (tmp_path / "preflight-plugin-a").symlink_to(entry)
    assert [discovered.name for discovered in discover_in(tmp_path).plugins] == ["a", "x"]


def test_skips_and_reports_non_executables(tmp_path: Path) -> None:
    executable(tmp_path, "other")
    (tmp_path / "preflight-plugin-noexec").write_bytes(b"#!/bin/sh\n")
    (tmp_path / "preflight-plugin-folder").mkdir()
    executable(tmp_path, "preflight-plugin-notes.md")
    executable(tmp_path, "preflight-plugin-x.bak")
    executable(tmp_path, "preflight-plugin-")
    (tmp_path / "preflight-plugin-gone").symlink_to(tmp_path / "nowhere")
    (tmp_path / "preflight-plugin-loop").symlink_to(tmp_path / "preflight-plugin-loop")
    os.mkfifo(tmp_path / "preflight-plugin-fifo", 0o777)
    os.mknod(tmp_path / "preflight-plugin-sock", stat.S_IFSOCK | 0o777)
    discovery = discover_in(tmp_path, tmp_path / "nowhere")
    assert discovery.plugins == []
    reasons = {
        skipped.path.name.removeprefix("preflight-plugin-"): skipped.reason
        for skipped in discovery.skipped
    }
    assert sorted(reasons) == [
        *("", "fifo", "folder", "gone", "loop", "noexec", "notes.md", "sock", "x.bak")
    ]
    assert "chmod +x" in reasons["noexec"]
    assert "broken symbolic link" in reasons["gone"]
    for name in ("fifo", "folder", "sock"):
        assert reasons[name] == "not a regular file"


@pytest.mark.parametrize(
    ("file_mode", "folder_mode", "writable"),
    [
        (0o755, 0o755, False),
        (0o757, 0o755, True),
        (0o755, 0o777, True),
        (0o755, 0o1777, False),
    ],
)
def test_marks_world_writable_plugins(
    tmp_path: Path, file_mode: int, folder_mode: int, writable: bool
) -> None:
    folder = tmp_path / "a"
    executable(folder, "preflight-plugin-x").chmod(file_mode)
    folder.chmod(folder_mode)
    assert [discovered.world_writable for discovered in discover_in(folder).plugins] == [writable]
    links = tmp_path / "links"
    links.mkdir()
    (links / "preflight-plugin-x").symlink_to(folder / "preflight-plugin-x")
    assert [discovered.world_writable for discovered in discover_in(links).plugins] == [writable]


@in_loop
async def test_world_writable_plugin_runs_with_a_warning(tmp_path: Path) -> None:
    plugin = write_fake_plugin(tmp_path, exit_with(0))
    harness = PluginHarness()
    discovered = DiscoveredPlugin(name="demo", path=plugin.path, source="test", world_writable=True)
    async with harness.open():
        await harness.failure(discovered)
    assert "world-writable" in harness.warnings("world_writable")[0]


@in_loop
async def test_plugin_that_was_refused_is_never_started(tmp_path: Path) -> None:
    plugin = write_fake_plugin(tmp_path, exit_with(0))
    harness = PluginHarness()
    async with harness.open():
        failure = await harness.failure(
            DiscoveredPlugin(
                name="demo", path=plugin.path, source="test", problem="name conflict: both"
            )
        )
    assert "name conflict" in failure.message
    assert not harness.of(PluginSpawned)


@in_loop
async def test_hanging_plugin_delays_no_other(tmp_path: Path) -> None:
    hangs = write_fake_plugin(tmp_path, stderr(b"hm\n"), read(), sleep(60), name="hangs")
    broken = write_fake_plugin(tmp_path, exit_with(3), name="broken")
    good = [
        write_fake_plugin(tmp_path, *after_handshake(eof(), handshake=handshake_for(n)), name=n)
        for n in ("a", "z")
    ]
    harness = PluginHarness()
    inspecting = asyncio.ensure_future(
        inspect(discover_in(tmp_path).plugins, emit=harness.bus.emit, settings=harness.settings)
    )
    await harness.wait_for(PluginStopped, count=3)
    await eventually(lambda: hangs.received)
    assert not inspecting.done()
    await advance_clock(harness.settings.init_timeout)
    inspections = await inspecting
    by_name = {entry.plugin.name: entry for entry in inspections}
    assert by_name["hangs"].reason == "plugin_init_timeout"
    assert by_name["hangs"].stderr_tail == ["hm"]
    assert by_name["broken"].reason == "plugin_start"
    assert by_name["a"].handshake is not None
    assert by_name["z"].handshake is not None
    ends = [event.plugin for event in harness.of(PluginStopped)]
    assert ends[-1] == "hangs"
    assert [plugin.starts for plugin in (hangs, broken, *good)] == [1] * 4


@in_loop
async def test_inspection_that_is_cancelled_leaves_nothing(tmp_path: Path) -> None:
    write_fake_plugin(tmp_path, read(), sleep(60), name="hangs")
    write_fake_plugin(
        tmp_path, *after_handshake(eof(), sleep(0.4), handshake=handshake_for("slow")), name="slow"
    )
    harness = PluginHarness()
    inspecting = asyncio.ensure_future(
        inspect(discover_in(tmp_path).plugins, emit=harness.bus.emit, settings=harness.settings)
    )
    await harness.wait_for(PluginSpawned, count=2)
    inspecting.cancel()
    with pytest.raises(asyncio.CancelledError):
        await inspecting
    assert not any(is_alive(event.pid) for event in harness.of(PluginSpawned))
    assert len(harness.of(PluginStopped)) == 2


@pytest.mark.parametrize(
    ("file", "expected"),
    [
        ("preflight-plugin-x", "not executable: chmod +x"),
        ("preflight-plugin-x.py", "the name contains a dot"),
        ("preflight-plugin-other", "; looked for preflight-plugin-x in /"),
    ],
)
def test_explains_a_missing_plugin(tmp_path: Path, file: str, expected: str) -> None:
    (tmp_path / file).touch()
    discovered = discover_in(tmp_path, tmp_path / "b")
    assert expected in discovered.explain_missing("x")
    hint = "; did you mean 'y'?"
    assert (discovered.explain_missing("x", hint) == hint) is ("other" in file)


def test_explains_a_broken_link(tmp_path: Path) -> None:
    (tmp_path / "preflight-plugin-x").symlink_to("gone")
    with pytest.raises(
        ConfigError, match=r"unknown plugin 'x': .*/preflight-plugin-x: broken symbolic link"
    ):
        discover_in(tmp_path).named("x")
