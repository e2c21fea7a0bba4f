"""Who has access to a replaced file, whichever way it is written."""

import errno
import os
import shutil
import stat
import subprocess

import pytest

from preflight.errors import PreflightError
from preflight.scripting.posix import access_warnings
from preflight.targets.local.files import write_file
from preflight.targets.posix.files import WRITE
from preflight.targets.transfer import Upload
from tests.support.acl import acl_of
from tests.support.bare import bare_path, needs_busybox
from tests.support.content import web

__all__ = ["web"]

pytestmark = [needs_busybox, pytest.mark.skipif(not shutil.which("setfacl"), reason="needs acl")]


TOOLS = ("cp", "ln", "chgrp", "find", "stat", "xargs", "dd", "tar", "sha256sum", "date", "rmdir")
REFUSED = "exit 1"


async def write_by_script(bench, path, mode=""):
    env = {"P": str(path), "M": mode, "T": ".new", "S": "3"}
    result = await bench.target.exec(WRITE, stdin=b"new", env=env)
    if result.exit_code:
        raise PreflightError("target_error", result.error_text)
    for warning in access_warnings(str(path), result.stderr):
        bench.ctx.warn(warning)


@pytest.fixture
def path(bench):
    path = bench.folder / "dest" / "f"
    path.parent.mkdir()
    path.write_text("old")
    path.chmod(0o640)
    return path


def access(path):
    return stat.S_IMODE(path.stat().st_mode), acl_of(path)


async def write_in_python(_bench, path, mode=None):
    write_file(Upload(str(path), b"new"), ".new", mode and int(mode, 8))


def getfacl(path):
    return subprocess.check_output(["getfacl", "-cnp", path], text=True)


def acl_after_chmod(path, mode):
    """Give ``path`` an ACL, and return what the real chmod makes of that ACL."""
    twin = path.parent.with_name("twin")
    twin.mkdir() if path.is_dir() else twin.touch()
    subprocess.run(["setfacl", "--set=u::rw,u:33:rw,g::-,o::r", path, twin], check=True)
    subprocess.run(["chmod", mode, twin], check=True)
    return getfacl(twin)


@pytest.mark.parametrize("write", [write_by_script, write_in_python])
async def test_new_content_never_has_the_wider_old_mode(bench, path, monkeypatch, write):
    """Whoever opens the temporary file in that moment could read it for good."""
    acl_after_chmod(path, "0600")
    log, chmod = bench.folder / "log", os.chmod
    record = f"{shutil.which('stat')} -c %a {path.parent}/.new >>{log}"
    spy = {"chmod": f'{record}; exec {shutil.which("chmod")} "$@"'}
    monkeypatch.setenv("PATH", bare_path(bench.folder / "bin", *TOOLS, own=spy))
    with monkeypatch.context() as patch:
        patch.setattr(os, "chmod", lambda *args: (os.system(record), chmod(*args)))
        await write(bench, path, "0600")
    assert set(log.read_text().split()) == {"600"}


async def test_a_mode_for_a_group_waits_until_the_file_has_that_group(bench, monkeypatch):
    path = bench.folder / "f"
    monkeypatch.setenv("PATH", bare_path(bench.folder / "bin", *TOOLS, own={"chgrp": REFUSED}))
    with pytest.raises(PreflightError, match="cannot set the permissions"):
        await bench.converge("file", dest=str(path), content="secret", mode="0640", group=33)
    assert access(path) == (0o600, b"")


async def test_on_a_disk_without_chmod_the_script_refuses_only_a_mode(bench, path, monkeypatch):
    refusing = {"chmod": "echo 'chmod: f: Operation not permitted' >&2; exit 1"}
    monkeypatch.setenv("PATH", bare_path(bench.folder / "bin", *TOOLS, own=refusing))
    await write_by_script(bench, path)
    with pytest.raises(PreflightError, match="Operation not permitted"):
        await write_by_script(bench, path.with_name("key"), mode="600")
    assert (os.listdir(path.parent), path.read_text()) == ([path.name], "new")


async def test_on_a_disk_without_chmod_a_local_write_refuses_only_a_mode(bench, path, monkeypatch):
    def refuse(*_args, **_kwargs):
        raise PermissionError(errno.EPERM, "Operation not permitted")

    with monkeypatch.context() as patch:
        patch.setattr(os, "chmod", refuse)
        await bench.target.put_file(str(path), b"new")
        with pytest.raises(PreflightError, match=r"chmod failed: .* leave out mode"):
            await bench.target.put_file(str(path.with_name("key")), b"key", mode=0o600)
    assert (os.listdir(path.parent), path.read_text()) == ([path.name], "new")
