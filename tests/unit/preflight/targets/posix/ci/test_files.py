"""The scripts that replace a file."""

from __future__ import annotations

import os
import subprocess
from pathlib import Path

import pytest

from preflight.errors import TargetError
from preflight.scripting.posix import COMMIT, TRY_CHMOD
from preflight.targets.posix.files import STREAM_THEN, TAKE_THEN, WRITE, check_exit
from tests.support.acl import acl_of, set_acl
from tests.support.bare import bare_path, needs_busybox
from tests.support.waiting import wait_until


def test_temporary_file_is_private(tmp_path: Path) -> None:
    path, temporary = tmp_path / "key", tmp_path / "temporary"
    path.write_text("old")
    path.chmod(0o644)
    env = {"P": str(path), "M": "", "T": temporary.name, "S": "6"}
    writing = subprocess.Popen(
        ["sh", "-c", f"umask 000\n{WRITE}"], stdin=subprocess.PIPE, env={**os.environ, **env}
    )
    assert writing.stdin is not None
    writing.stdin.write(b"sec")
    writing.stdin.flush()
    wait_until(temporary.exists)
    assert temporary.stat().st_mode & 0o777 == 0o600
    writing.communicate(b"ret", timeout=60)
    assert (path.read_text(), path.stat().st_mode & 0o777) == ("secret", 0o644)


def write(path: Path, text: str, mode: str = "") -> None:
    env = {"P": str(path), "M": mode, "T": "temporary", "S": str(len(text))}
    subprocess.run(["sh", "-c", WRITE], input=text.encode(), env={**os.environ, **env}, check=True)


def test_acl_is_kept_and_a_mode_sets_its_mask(tmp_path: Path) -> None:
    path = tmp_path / "f"
    path.touch()
    acl = set_acl(path)
    write(path, "new")
    assert (path.read_text(), path.stat().st_mode & 0o777, acl_of(path)) == ("new", 0o640, acl)
    write(path, "newer", "600")
    assert path.stat().st_mode & 0o777 == 0o600
    write(path, "newest", "640")
    assert (acl_of(path), os.listdir(tmp_path)) == (acl, ["f"])


def test_acl_is_kept_without_getfacl(tmp_path, monkeypatch):
    (tmp_path / "getfacl").symlink_to("/bin/false")
    monkeypatch.setenv("PATH", str(tmp_path), prepend=":")
    path = tmp_path / "f"
    path.touch()
    acl = set_acl(path)
    write(path, "new")
    assert (path.read_text(), acl_of(path)) == ("new", acl)


def test_mount_point_is_written_in_place(tmp_path: Path) -> None:
    path, source = tmp_path / "hosts", tmp_path / "source"
    path.touch()
    source.write_text("old")
    mount = ["mount", "--bind", str(source), str(path)]
    if subprocess.run(mount, capture_output=True, check=False).returncode != 0:
        pytest.skip("nothing can be mounted here")
    try:
        write(path, "new")
        write(path, "newer", "600")
    finally:
        subprocess.run(["umount", str(path)], check=True)
    assert (source.read_text(), source.stat().st_mode & 0o777) == ("newer", 0o600)
    assert sorted(os.listdir(tmp_path)) == ["hosts", "source"]


FED = f"pf_ready() {{ :; }}; N=9\n{TAKE_THEN}"


@pytest.mark.parametrize(
    "script",
    [WRITE, STREAM_THEN, COMMIT, FED, FED.replace("/proc/self/", "/missing/")],
    ids=["inline", "stream", "staged", "fed", "fed without proc"],
)
def test_incomplete_transfer_replaces_nothing(tmp_path: Path, script: str) -> None:
    path, temporary = tmp_path / "f", tmp_path / "temporary"
    path.write_text("old")
    temporary.write_text("half")
    env = {"P": str(path), "M": "", "T": temporary.name, "S": "9"}
    result = subprocess.run(
        ["sh", "-c", script],
        input=b"half",
        env={**os.environ, **env},
        capture_output=True,
        check=False,
    )
    assert (result.returncode, result.stderr) == (90, b"the transfer is incomplete\n")
    assert [(entry.name, entry.read_text()) for entry in tmp_path.iterdir()] == [("f", "old")]


@needs_busybox
def test_content_is_flushed_before_the_rename_and_the_folder_after(tmp_path, monkeypatch):
    path, log = tmp_path / "f", tmp_path / "log"
    path.write_text("old")
    sync = f'echo "$1 $(cat {path})" >>{log}'
    monkeypatch.setenv("PATH", bare_path(tmp_path / "bin", own={"sync": sync}))
    write(path, "new")
    assert log.read_text().splitlines() == [f"{tmp_path}/temporary old", f"{tmp_path}/ new"]


def test_a_stream_replaces_nothing_after_its_clean_up(tmp_path):
    path = tmp_path / "f"
    path.write_text("old")
    env = {**os.environ, "P": str(path), "M": "", "T": "removed", "S": "3"}
    result = subprocess.run(["sh", "-c", STREAM_THEN], input=b"new", env=env, check=False)
    assert (result.returncode, os.listdir(tmp_path), path.read_text()) == (90, ["f"], "old")


def test_messages_of_uutils_are_understood():
    with pytest.raises(TargetError, match=r"Permission denied$"):  # leads to the hint at become
        check_exit(1, b"mv: Permission denied (os error 13)\n", "write", "f")
    chmod = "chmod() { echo 'chmod: Operation not permitted (os error 1)' >&2; return 1; }"
    assert subprocess.call(["sh", "-c", f"{chmod}{TRY_CHMOD}try_chmod 644 f"]) == 0
