"""Fetch, pin and verify remote actions against a real Git server on loopback."""

from __future__ import annotations

import itertools
import json
import os
import shutil
from collections.abc import Generator
from pathlib import Path
from types import SimpleNamespace

import pytest

from preflight.errors import ConfigError
from preflight.project.actions import git as git_module
from preflight.project.actions.fetching import fetch
from preflight.project.actions.lock import pins
from preflight.project.actions.remote import locate, parse
from tests.support.git_server import PASSWORD, GitServer, git_server

ACTION = "tasks: []\n"
FILES = {
    "kiosk/action.yml": ACTION,
    "kiosk/a/b.txt": "one\r\n",
    ".gitattributes": "* text eol=lf\n",
}


@pytest.fixture
def server(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Generator[GitServer]:
    monkeypatch.setenv("HOME", str(tmp_path / "home"))
    (tmp_path / "project").mkdir()
    with git_server(tmp_path / "repositories") as server:
        server.configure(tmp_path / "home")
        yield server


@pytest.fixture
def project(server: GitServer, tmp_path: Path) -> Path:
    return tmp_path / "project"


def quiet(_message: str, _lasting: bool) -> None:
    pass


def fetch_error(ref: str, project: Path, **options: bool) -> str:
    with pytest.raises(ConfigError) as caught:
        fetch(ref, project, quiet, **options)
    return str(caught.value)


def test_pin_stays_until_updated(server: GitServer, project: Path) -> None:
    first = server.commit("org/repo", FILES)
    ref = f"{server.host}/org/repo/kiosk@main"
    folder = fetch(ref, project, quiet)
    second = server.commit("org/repo", {"kiosk/new.txt": "new"})
    (folder / "action.yml").write_text("tasks: [{}]\n")
    assert fetch(ref, project, quiet) == folder
    assert pins(project) == {ref: first}
    assert (folder / "action.yml").read_text() == ACTION
    assert (fetch(ref, project, quiet, update=True) / "new.txt").read_text() == "new"
    assert pins(project) == {ref: second}


def change(folder: Path) -> None:
    (folder / "a" / "b.txt").write_text("two\n")


def add(folder: Path) -> None:
    (folder / "a" / "new").touch()


def remove(folder: Path) -> None:
    (folder / "a" / "b.txt").unlink()


def replace(folder: Path) -> None:
    (folder / "a" / "b.txt").unlink()
    (folder / "a" / "b.txt").symlink_to("/etc/hostname")


def damage_objects(folder: Path) -> None:
    folder.with_name(f"{folder.name}.objects").write_bytes(b"\x92\xa1a\xa1b")


CORRUPTIONS = {
    change: "a/b.txt was changed",
    add: "a/new was added",
    remove: "a/b.txt is missing",
    replace: "a/b.txt has a different file type",
    damage_objects: "its checksums are missing or damaged",
}


def test_modified_cache_is_refused(server: GitServer, project: Path) -> None:
    server.commit("org/repo", FILES, "v1")
    ref = f"{server.host}/org/repo/kiosk@v1"
    cache = fetch(ref, project, quiet).parent
    shutil.copytree(cache, project / "copy")
    for corrupt, message in CORRUPTIONS.items():
        corrupt(locate(ref, project))
        with pytest.raises(
            ConfigError, match=f"differs from the pinned commit: {message}: run preflight"
        ):
            locate(ref, project)
        shutil.rmtree(cache)
        shutil.copytree(project / "copy", cache)


def test_files_of_another_commit_are_refused(server: GitServer, project: Path) -> None:
    server.commit("org/repo", FILES, "v1")
    server.commit("org/repo", {"kiosk/a/b.txt": "two"}, "v2")
    first, second = (
        fetch(f"{server.host}/org/repo/kiosk@{tag}", project, quiet) for tag in ("v1", "v2")
    )
    os.rename(first, f"{first}.away")
    os.rename(second, first)
    os.replace(f"{second}.objects", f"{first}.objects")
    with pytest.raises(ConfigError, match="its files belong to another commit"):
        locate(f"{server.host}/org/repo/kiosk@v1", project)


def test_password_comes_from_the_credential_helper(server: GitServer, project: Path) -> None:
    server.commit("org/repo", FILES, "v1")
    server.requires_password = True
    ref = f"{server.host}/org/repo/kiosk@v1"
    assert "the server requires a password: configure a Git credential helper" in fetch_error(
        ref, project
    )
    helper = f"!f() {{ echo username=kiosk; echo password={PASSWORD}; }}; f"
    server.configure(project.parent / "home", f'[credential]\n\thelper = "{helper}"\n')
    assert fetch(ref, project, quiet).is_dir()


def test_silent_server_times_out_once(
    server: GitServer, project: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    server.commit("org/repo", FILES, "v1")
    server.hangs = True
    ticks = itertools.count(step=61)  # time passes only once the server has the request
    clock = SimpleNamespace(monotonic=lambda: next(ticks) if server.called.is_set() else 0)
    monkeypatch.setattr(git_module, "time", clock)
    message = fetch_error(f"{server.host}/org/repo/kiosk@v1", project)
    assert (message.count("no response for 60 s"), len(server.requests)) == (1, 1)
    assert not list((project.parent / "home/.preflight/actions").iterdir())


@pytest.mark.parametrize(
    ("files", "revision", "message"),
    [
        (FILES, "v9", "has no tag or branch v9"),
        (FILES, "abcdef12", "has no commit abcdef12"),
        ({"kiosk/other.yml": ""}, "main", "kiosk/action.yml not found in commit"),
        (
            {**FILES, "kiosk/film": "version https://git-lfs.github.com/spec/v1\n"},
            "main",
            "kiosk/film is stored in Git LFS",
        ),
    ],
)
def test_unusable_revision_is_reported_and_not_pinned(
    server: GitServer, project: Path, files: dict[str, str | None], revision: str, message: str
) -> None:
    server.commit("org/repo", files)
    assert message in fetch_error(f"{server.host}/org/repo/kiosk@{revision}", project)
    assert not (project / "preflight.lock").exists()


@pytest.mark.parametrize(
    ("ref", "message"),
    [
        ("x.example/org/repo", "has no revision"),
        ("x.example/org/repo@", "has no revision"),
        ("org/repo@v1", "begins with 'org', not a host name"),
        ("me:token@x.example/org/repo@v1", "an action reference contains credentials"),
        ("x.example/repo@v1", "has no repository"),
        ("x.example/org/repo/../../x@v1", "has an invalid path component '..'"),
        ("x.example/org//repo@v1", "has an invalid path component ''"),
        ("x.example/org/repo@--upload-pack=x", "has an invalid revision"),
        ("x.example/org/repo@a:b", "has an invalid revision"),
    ],
)
def test_invalid_reference_is_refused(ref: str, message: str) -> None:
    with pytest.raises(ConfigError) as caught:
        parse(ref)
    assert message in str(caught.value)


def test_lock_file_keeps_unknown_keys(server: GitServer, project: Path) -> None:
    server.commit("org/repo", FILES, "v1")
    lock = project / "preflight.lock"
    lock.write_bytes(b'\xef\xbb\xbf{"more": 1,\r\n"actions": null}\x1a')
    fetch(f"{server.host}/org/repo/kiosk@v1", project, quiet)
    assert json.loads(lock.read_text())["more"] == 1


@pytest.mark.parametrize("text", ["<<<<<<< HEAD\n", '{"actions": {"a": {"sha": "main"}}}', "[]"])
def test_damaged_lock_file_is_reported_and_kept(
    server: GitServer, project: Path, text: str
) -> None:
    lock = project / "preflight.lock"
    lock.write_text(text)
    assert f"{lock}: is damaged: " in fetch_error(f"{server.host}/org/repo@v1", project)
    assert lock.read_text() == text
