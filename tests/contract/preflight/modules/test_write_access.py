"""Replacing a file never gives anyone more access to it, whichever way it is written."""

import asyncio
import ctypes
import mmap
import os
import shutil
import stat
import subprocess
from contextlib import ExitStack, contextmanager

import pytest

from preflight.errors import PreflightError
from preflight.interfaces.posix import access_warnings
from preflight.targets.local.files import write_file
from preflight.targets.posix.files import WRITE
from preflight.targets.transfer import Upload
from tests.support.acl import acl_of, set_acl
from tests.support.bare import BUSYBOX, bare_path, needs_busybox
from tests.support.waiting import eventually

pytestmark = [needs_busybox, pytest.mark.skipif(not shutil.which("setfacl"), reason="needs acl")]

needs_root = pytest.mark.skipif(os.getuid() != 0, reason="only root can act for other accounts")

TOOLS = ("cp", "ln", "chgrp", "find", "stat", "xargs", "dd", "tar", "sha256sum", "date", "rmdir")
REFUSED = "exit 1"
NO_ACL_TOOLS = {"getfacl": "exit 127", "setfacl": "exit 127"}


async def write_by_script(bench, path):
    env = {"P": str(path), "M": "", "T": ".new", "S": "3"}
    result = await bench.target.exec(WRITE, stdin=b"new", env=env)
    if result.exit_code:
        raise PreflightError("target_error", result.error_text)
    for warning in access_warnings(str(path), result.stderr):
        bench.ctx.warn(warning)


async def write_by_sync(bench, path):
    source = bench.folder / "source"
    source.mkdir()
    (source / path.name).write_text("new")
    await bench.converge("sync", src=str(source), dest=str(path.parent))


WRITERS = pytest.mark.parametrize("write", [write_by_script, write_by_sync])


@pytest.fixture
def path(bench):
    path = bench.folder / "dest" / "f"
    path.parent.mkdir()
    path.write_text("old")
    path.chmod(0o640)
    return path


@pytest.fixture
def warnings(bench):
    messages = []
    bench.change_context(on_warning=messages.append)
    return messages


def access(path):
    return stat.S_IMODE(path.stat().st_mode), acl_of(path)


@WRITERS
@pytest.mark.parametrize("acl_on", ["the file", "its folder"])
@pytest.mark.parametrize("own", [{}, NO_ACL_TOOLS], ids=["with acl", "alone"])
async def test_busybox_keeps_the_acl(bench, path, monkeypatch, write, acl_on, own):
    if acl_on == "the file":
        set_acl(path)
    else:
        subprocess.run(["setfacl", "-dm", "u:33:rwx", path.parent], check=True)
    before = access(path)
    monkeypatch.setenv("PATH", bare_path(bench.folder / "bin", *TOOLS, own=own))
    await write(bench, path)
    assert (path.read_text(), access(path)) == ("new", before)
    assert os.listdir(path.parent) == [path.name]


def use_busybox_alone(bench, monkeypatch, **own):
    monkeypatch.setenv("PATH", bare_path(bench.folder / "bin", *TOOLS, own=NO_ACL_TOOLS | own))


@WRITERS
@pytest.mark.parametrize("use", ["open", "mapped", "linked"])
async def test_busybox_alone_does_not_rewrite_what_others_see(bench, path, monkeypatch, write, use):
    acl = set_acl(path)
    use_busybox_alone(bench, monkeypatch)
    with ExitStack() as stack:
        if use == "open":
            stack.enter_context(path.open())
        elif use == "linked":
            os.link(path, bench.folder / "link")
        else:
            stack.enter_context(mapped_without_descriptor(path))
        with pytest.raises(PreflightError, match=r"may have an ACL.*install getfacl"):
            await write(bench, path)
    assert (path.read_text(), access(path)) == ("old", (0o640, acl))
    assert not any(other.is_file() for other in path.parent.glob(".*"))


@contextmanager
def mapped_without_descriptor(path):
    """Hold a file as a program holds its libraries. Python's mmap would keep it open too."""
    libc = ctypes.CDLL(None)
    libc.mmap.restype = ctypes.c_void_p
    size, offset = ctypes.c_size_t(1), ctypes.c_long(0)
    with path.open() as file:
        address = libc.mmap(None, size, mmap.PROT_READ, mmap.MAP_SHARED, file.fileno(), offset)
    yield
    assert libc.munmap(ctypes.c_void_p(address), size) == 0


@WRITERS
async def test_busybox_alone_always_shows_whole_content(bench, path, monkeypatch, write):
    """Each flush is a moment at which the power may fail."""
    set_acl(path)
    log = bench.folder / "log"
    use_busybox_alone(bench, monkeypatch, sync=f'echo "$(cat {path}) $(stat -c %a {path})" >>{log}')
    await write(bench, path)
    assert set(log.read_text().splitlines()) == {"old 640", "old 600", "new 640"}


@WRITERS
async def test_busybox_alone_restores_the_file_on_a_full_disk(bench, path, monkeypatch, write):
    acl = set_acl(path)
    is_standing_in = f'[ "$(stat -c %a {path})" = 600 ]'
    fails_once = f"{is_standing_in} && mkdir {bench.folder}/failed 2>/dev/null"
    full = 'printf n; echo "cat: No space left on device" >&2; exit 1'
    cat = f'if {fails_once}; then {full}; fi; exec {BUSYBOX} cat "$@"'
    use_busybox_alone(bench, monkeypatch, cat=cat)
    with pytest.raises(PreflightError, match="No space left"):
        await write(bench, path)
    assert (path.read_text(), access(path)) == ("old", (0o640, acl))


@WRITERS
async def test_a_file_system_without_hard_links_has_no_acls(bench, path, monkeypatch, write):
    use_busybox_alone(bench, monkeypatch, ln='echo "ln: Operation not permitted" >&2; exit 1')
    await write(bench, path)
    assert (path.read_text(), access(path)) == ("new", (0o640, b""))


@WRITERS
@needs_root
async def test_busybox_alone_keeps_an_acl_that_only_denies(
    bench, path, warnings, monkeypatch, write
):
    acl = set_acl(path, denies=True)
    use_busybox_alone(bench, monkeypatch)
    await write(bench, path)
    assert (path.read_text(), access(path), warnings) == ("new", (0o644, acl), [])
    assert os.listdir(path.parent) == [path.name]


@WRITERS
@pytest.mark.parametrize("obstacle", ["open", "linked", "no ln", "full disk"])
async def test_busybox_alone_never_drops_an_acl_silently(
    bench, path, warnings, monkeypatch, write, obstacle
):
    set_acl(path, denies=True)
    is_copying_old = f"[ /proc/self/fd/0 -ef {path} ]"
    own = {"cat": f'! {is_copying_old} && exec {BUSYBOX} cat "$@"'}
    use_busybox_alone(bench, monkeypatch, **(own if obstacle == "full disk" else {}))
    with ExitStack() as stack:
        if obstacle == "open":
            stack.enter_context(path.open())
        elif obstacle == "linked":
            os.link(path, bench.folder / "link")
        elif obstacle == "no ln":
            (bench.folder / "bin" / "ln").unlink()
        await write(bench, path)
    assert (path.read_text(), access(path)) == ("new", (0o644, b""))
    (warning,) = warnings
    assert "has lost its ACL, if it had one: install getfacl" in warning
    assert os.listdir(path.parent) == [path.name]


@WRITERS
async def test_busybox_alone_notices_a_reader_that_comes_during_the_copy(
    bench, path, monkeypatch, write
):
    acl = set_acl(path)
    copied, opened = bench.folder / "copied", bench.folder / "opened"
    os.mkfifo(opened)
    pause = f"case $1 in *2.tmp) : >{copied}; read _ <{opened} ;; esac"
    use_busybox_alone(bench, monkeypatch, sync=pause)
    writing = asyncio.create_task(write(bench, path))
    await eventually(copied.exists)
    with path.open() as reader:
        await asyncio.to_thread(opened.write_text, "\n")
        with pytest.raises(PreflightError, match="is in use"):
            await writing
        assert (reader.read(), path.read_text(), access(path)) == ("old", "old", (0o640, acl))


@needs_root
def test_busybox_alone_does_not_overwrite_a_file_whose_readers_it_cannot_see(tmp_path):
    path, nobody = tmp_path / "f", 65534
    path.write_text("old")
    set_acl(path, denies=True)
    bare_path(tmp_path / "bin", *TOOLS, own=NO_ACL_TOOLS)
    for owned in (tmp_path, path):
        os.chown(owned, nobody, nobody)
    # The paths are relative, because that account cannot enter the folders above.
    env = {"PATH": "bin", "P": "f", "M": "", "T": ".new", "S": "3"}
    account = {"user": nobody, "group": nobody, "extra_groups": []}
    with path.open() as reader:
        command = [BUSYBOX, "sh", "-c", WRITE]
        result = subprocess.run(
            command, cwd=tmp_path, env=env, input=b"new", capture_output=True, check=True, **account
        )
        assert (reader.read(), path.read_text()) == ("old", "new")
    (warning,) = access_warnings("f", result.stderr)
    assert "has lost its ACL" in warning


async def test_busybox_alone_keeps_the_new_content_private_until_it_has_the_acl(
    bench, path, monkeypatch
):
    set_acl(path)
    log = bench.folder / "log"
    use_busybox_alone(bench, monkeypatch, sync=f"stat -c %a {path.parent}/.new >>{log} || :")
    await write_by_script(bench, path)
    assert set(log.read_text().split()) == {"600"}


@WRITERS
async def test_busybox_alone_replaces_an_ordinary_file_in_use(bench, path, monkeypatch, write):
    path.chmod(0o755)
    use_busybox_alone(bench, monkeypatch)
    with path.open() as reader:
        await write(bench, path)
        assert (reader.read(), path.read_text()) == ("old", "new")


@WRITERS
async def test_an_acl_that_cannot_be_kept_stops_the_write(bench, path, monkeypatch, write):
    acl = set_acl(path)
    monkeypatch.setenv("PATH", bare_path(bench.folder / "bin", *TOOLS, own={"setfacl": REFUSED}))
    with pytest.raises(PreflightError, match="its ACL cannot be kept; install getfacl"):
        await write(bench, path)
    assert (path.read_text(), access(path)) == ("old", (0o640, acl))


@WRITERS
async def test_a_system_without_acl_tools_keeps_the_mode(bench, path, monkeypatch, write):
    use_busybox_alone(bench, monkeypatch)
    await write(bench, path)
    assert (path.read_text(), access(path)) == ("new", (0o640, b""))


async def write_in_python(_bench, path):
    write_file(Upload(str(path), b"new"), ".new", None)


@needs_root
@pytest.mark.parametrize("write", [write_by_script, write_by_sync, write_in_python])
@pytest.mark.parametrize(("old", "new"), [(0o640, 0o600), (0o2775, 0o755), (0o604, 0o600)])
async def test_the_rights_of_a_group_do_not_pass_to_another(
    bench, path, monkeypatch, write, old, new
):
    def refuse(*_args, **_kwargs):
        raise PermissionError

    os.chown(path, 0, 33)
    path.chmod(old)
    unprivileged = {"chown": REFUSED, "chgrp": REFUSED}
    monkeypatch.setenv("PATH", bare_path(bench.folder / "bin", *TOOLS, own=unprivileged))
    monkeypatch.setattr(shutil, "chown", refuse)
    await write(bench, path)
    assert (path.read_text(), path.stat().st_gid, access(path)) == ("new", 0, (new, b""))


async def test_a_mode_for_a_group_waits_until_the_file_has_that_group(bench, monkeypatch):
    path = bench.folder / "f"
    monkeypatch.setenv("PATH", bare_path(bench.folder / "bin", *TOOLS, own={"chgrp": REFUSED}))
    with pytest.raises(PreflightError, match="cannot set the permissions"):
        await bench.converge("file", dest=str(path), content="secret", mode="0640", group=33)
    assert access(path) == (0o600, b"")


async def test_a_failed_stat_is_not_answered_in_the_bsd_syntax(bench, path, monkeypatch):
    """Elsewhere, stat -f describes the file system."""
    killed = f'case "$*" in *-c*) exit 137 ;; esac; exec {shutil.which("stat")} "$@"'
    monkeypatch.setenv("PATH", bare_path(bench.folder / "bin", *TOOLS, own={"stat": killed}))
    await bench.converge("file", dest=str(path), content="new")
    assert (path.read_text(), access(path)) == ("new", (0o640, b""))
