"""Atomic writes."""

import errno
import io
import os
import stat
import sys
import time
from contextlib import suppress
from importlib.util import module_from_spec
from unittest.mock import Mock

import pytest

from preflight.run.state.digests import ensure_key
from preflight.system import atomic
from preflight.system.atomic import atomic_open, atomic_write
from preflight.targets.local.files import write_file
from preflight.targets.transfer import Upload
from tests.support.disk import full_disk


def test_a_full_disk_leaves_the_old_file_and_names_it(tmp_path):
    destination = tmp_path / "seen.json"
    destination.write_bytes(b"what was there")
    with full_disk(4), pytest.raises(OSError, match="too large") as caught:
        atomic_write(destination, b"what is to be there")
    assert (caught.value.errno, caught.value.filename) == (errno.EFBIG, str(destination))
    with full_disk(4), pytest.raises(OSError, match="too large"):
        ensure_key(tmp_path)
    assert [path.name for path in tmp_path.iterdir()] == ["seen.json"]
    assert destination.read_bytes() == b"what was there"


def test_follows_symlinks_and_writes_devices_directly(tmp_path):
    (tmp_path / "link").symlink_to(tmp_path / "file")
    atomic_write(tmp_path / "link", b"new", mode=0o640)
    assert (tmp_path / "link").is_symlink()
    assert (tmp_path / "file").stat().st_mode & 0o777 == 0o640
    (tmp_path / "null").symlink_to("/dev/null")
    atomic_write(tmp_path / "null", b"new")
    assert (tmp_path / "null").is_char_device()


@pytest.mark.parametrize("leftover", ["nothing", "a public file", "a link"])
def test_the_temporary_file_is_private_from_the_start(tmp_path, leftover):
    destination, temporary = tmp_path / "key", tmp_path / f".key.{os.getpid()}"
    public = tmp_path / "public"
    public.touch()
    public.chmod(0o666)
    if leftover == "a link":
        temporary.symlink_to(public)
    elif leftover == "a public file":
        temporary.hardlink_to(public)
    umask = os.umask(0)
    try:
        with atomic_open(destination) as file:
            assert stat.S_IMODE(os.fstat(file.fileno()).st_mode) == 0o600
            file.write(b"secret")
    finally:
        os.umask(umask)
    assert (destination.read_bytes(), public.read_bytes()) == (b"secret", b"")


def test_the_mode_does_not_depend_on_the_umask(tmp_path):
    umask = os.umask(0o077)
    try:
        atomic_write(tmp_path / "metrics", b"new", mode=0o644)
    finally:
        os.umask(umask)
    assert stat.S_IMODE((tmp_path / "metrics").stat().st_mode) == 0o644


def test_an_interrupted_write_leaves_only_the_old_file(tmp_path):
    destination = tmp_path / "state"
    destination.write_bytes(b"old")

    def write_half():
        with atomic_open(destination) as file:
            file.write(b"half")
            file.flush()
            assert destination.read_bytes() == b"old"
            raise KeyboardInterrupt

    with pytest.raises(KeyboardInterrupt):
        write_half()
    assert (os.listdir(tmp_path), destination.read_bytes()) == (["state"], b"old")


WRITERS = {
    "on the controller": lambda path, data: atomic_write(path, data, durable=True),
    "on a local target": lambda path, data: write_file(Upload(str(path), data), "temporary", None),
}


@pytest.mark.parametrize("write", WRITERS.values(), ids=WRITERS)
def test_the_content_is_flushed_before_the_rename_and_the_folder_after(
    tmp_path, monkeypatch, write
):
    destination, flushed = tmp_path / "state", []
    destination.write_bytes(b"old")

    def fsync(descriptor):
        status = os.fstat(descriptor)
        what = "folder" if stat.S_ISDIR(status.st_mode) else f"{status.st_size} bytes"
        flushed.append((what, destination.read_bytes()))

    monkeypatch.setattr(os, "fsync", fsync)
    write(destination, b"newer")
    assert flushed == [("5 bytes", b"old"), ("folder", b"newer")]


@pytest.mark.parametrize("write", WRITERS.values(), ids=WRITERS)
def test_a_failed_flush_keeps_the_old_file(tmp_path, monkeypatch, write):
    destination = tmp_path / "state"
    destination.write_bytes(b"old")
    monkeypatch.setattr(os, "fsync", Mock(side_effect=OSError(errno.EIO, "I/O error")))
    with pytest.raises(OSError, match="I/O error"):
        write(destination, b"new")
    assert (os.listdir(tmp_path), destination.read_bytes()) == (["state"], b"old")


def test_a_local_target_writes_privately_until_the_content_is_complete(tmp_path):
    modes = set()

    class Watching(io.BytesIO):
        def read(self, size=-1, /):
            modes.add(stat.S_IMODE((tmp_path / "temporary").stat().st_mode))
            return super().read(size)

    write_file(Upload(str(tmp_path / "f"), Watching(b"new")), "temporary", 0o644)
    assert modes == {0o600}


def test_only_a_durable_write_waits_for_the_disk(tmp_path, monkeypatch):
    monkeypatch.setattr(os, "fsync", fsync := Mock())
    atomic_write(tmp_path / "cache", b"new")
    with atomic_open(tmp_path / "cache") as file:
        file.write(b"newer")
    fsync.assert_not_called()


def test_a_write_that_cannot_begin_reports_its_own_error(tmp_path, monkeypatch):
    with monkeypatch.context() as patch:
        patch.setattr(os, "open", Mock(side_effect=PermissionError(errno.EACCES, "denied")))
        with pytest.raises(PermissionError, match="denied"):
            atomic_write(tmp_path / "state", b"new")


@pytest.mark.parametrize(("platform", "content"), [("win32", b"new"), ("linux", b"old")])
def test_only_windows_waits_for_a_reader_to_let_go(tmp_path, monkeypatch, platform, content):
    """Windows refuses to replace an open file. Elsewhere, a refusal is final."""
    refusals, rename = [PermissionError(), PermissionError()], os.replace

    def replace(source, destination):
        if refusals:
            raise refusals.pop()
        rename(source, destination)

    (tmp_path / "state").write_bytes(b"old")
    with monkeypatch.context() as patch, suppress(PermissionError):
        patch.setattr(sys, "platform", platform)
        patch.setattr(time, "sleep", Mock())
        patch.setattr(os, "replace", replace)
        fresh_copy = module_from_spec(atomic.__spec__)
        atomic.__spec__.loader.exec_module(fresh_copy)
        fresh_copy.atomic_write(tmp_path / "state", b"new")
    assert (tmp_path / "state").read_bytes() == content


@pytest.mark.parametrize("stem", ["a" * 254, "映" * 84], ids=["ascii", "wide"])
def test_longest_names_can_be_written_side_by_side(tmp_path, stem):
    with atomic_open(tmp_path / f"{stem}1") as first, atomic_open(tmp_path / f"{stem}2") as second:
        first.write(b"1")
        second.write(b"2")
    found = {file.name: file.read_text() for file in tmp_path.iterdir()}
    assert found == {f"{stem}1": "1", f"{stem}2": "2"}
