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
from tests.support.acl import acl_of, set_acl
from tests.support.bare import bare_path, needs_busybox
from tests.support.content import FILM, web

__all__ = ["web"]

pytestmark = [needs_busybox, pytest.mark.skipif(not shutil.which("setfacl"), reason="needs acl")]

needs_root = pytest.mark.skipif(os.getuid() != 0, reason="only root can act for other accounts")

TOOLS = ("cp", "ln", "chgrp", "find", "stat", "xargs", "dd", "tar", "sha256sum", "date", "rmdir")
REFUSED = "exit 1"
NO_ACL_TOOLS = {"getfacl": "exit 127", "setfacl": "exit 127"}


async def write_by_script(bench, path, mode=""):
    env = {"P": str(path), "M": mode, "T": ".new", "S": "3"}
    result = await bench.target.exec(WRITE, stdin=b"new", env=env)
    if result.exit_code:
        raise PreflightError("target_error", result.error_text)
    for warning in access_warnings(str(path), result.stderr):
        bench.ctx.warn(warning)


async def write_by_sync(bench, path, mode=None):
    source = bench.folder / "source"
    source.mkdir(exist_ok=True)
    (source / path.name).write_text("new")
    await bench.converge("sync", src=str(source), dest=str(path.parent), mode=mode)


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
    bench.change_context(on_warning=lambda warning: messages.append(str(warning)))
    return messages


def access(path):
    return stat.S_IMODE(path.stat().st_mode), acl_of(path)


@WRITERS
@pytest.mark.parametrize("acl_on", ["the file", "its folder"])
async def test_busybox_with_getfacl_keeps_the_acl(bench, path, monkeypatch, write, acl_on):
    if acl_on == "the file":
        set_acl(path)
    else:
        subprocess.run(["setfacl", "-dm", "u:33:rwx", path.parent], check=True)
    before = access(path)
    monkeypatch.setenv("PATH", bare_path(bench.folder / "bin", *TOOLS))
    await write(bench, path)
    assert (path.read_text(), access(path)) == ("new", before)
    assert os.listdir(path.parent) == [path.name]


def use_busybox_alone(bench, monkeypatch):
    monkeypatch.setenv("PATH", bare_path(bench.folder / "bin", *TOOLS, own=NO_ACL_TOOLS))


@WRITERS
@pytest.mark.parametrize("mode", [0o640, 0o664, 0o755])
async def test_busybox_replaces_a_file_in_use(bench, path, warnings, monkeypatch, write, mode):
    path.chmod(mode)
    link = bench.folder / "link"
    os.link(path, link)
    use_busybox_alone(bench, monkeypatch)
    with path.open() as reader:
        await write(bench, path)
        assert (reader.read(), link.read_text(), path.read_text()) == ("old", "old", "new")
    assert (access(path), warnings) == ((mode, b""), [])


@WRITERS
@pytest.mark.parametrize("mode", [(), ("0640",), ("0600",)])
async def test_an_acl_that_cannot_be_kept_stops_the_write(bench, path, monkeypatch, write, mode):
    acl = set_acl(path)
    monkeypatch.setenv("PATH", bare_path(bench.folder / "bin", *TOOLS, own={"setfacl": REFUSED}))
    with pytest.raises(PreflightError, match="its ACL cannot be kept; install getfacl"):
        await write(bench, path, *mode)
    assert (path.read_text(), access(path)) == ("old", (0o640, acl))


@WRITERS
async def test_a_system_without_acl_tools_keeps_only_the_mode(bench, path, monkeypatch, write):
    set_acl(path)
    use_busybox_alone(bench, monkeypatch)
    await write(bench, path)
    assert (path.read_text(), access(path)) == ("new", (0o640, b""))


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


@pytest.mark.full_for(mode="0775")
@pytest.mark.full_for(mode="0600", tools="busybox")
@pytest.mark.parametrize("write", [write_by_script, write_by_sync, write_in_python])
@pytest.mark.parametrize("tools", ["gnu", "busybox"])
@pytest.mark.parametrize("mode", ["0600", "0640", "0775"])
async def test_a_mode_does_to_an_acl_what_chmod_does(bench, path, monkeypatch, write, tools, mode):
    expected = acl_after_chmod(path, mode)
    with monkeypatch.context() as patch:
        if tools == "busybox":
            patch.setenv("PATH", bare_path(bench.folder / "bin", *TOOLS))
        await write(bench, path, mode)
    assert (path.read_text(), getfacl(path), os.listdir(path.parent)) == ("new", expected, ["f"])


@pytest.mark.full_for(group=33)
@pytest.mark.parametrize("module", ["file", "download", "sync", "directory"])
@pytest.mark.parametrize("group", [None, pytest.param(33, marks=needs_root)])
@pytest.mark.parametrize("content", ["old", "new"])
async def test_each_module_treats_an_acl_as_chmod_does(bench, path, web, module, group, content):
    (bench.folder / "source").mkdir()
    (bench.folder / "source" / "f").write_text(content)
    if module == "directory":
        path.unlink()
        path.mkdir()
    elif module == "download" and content == "old":
        path.write_bytes(FILM)
    args = {
        "file": {"dest": str(path), "content": content},
        "download": {"dest": str(path), "url": web.url},
        "sync": {"dest": str(path.parent), "src": "source"},
        "directory": {"path": str(path)},
    }
    expected = acl_after_chmod(path, "0750")
    await bench.converge(module, **args[module], mode="0750", group=group)
    assert getfacl(path) == expected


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


@WRITERS
async def test_only_a_mode_replaces_an_acl_that_no_tool_reads(bench, path, monkeypatch, write):
    """As on macOS, ls shows the ACL, and nothing can copy it."""
    set_acl(path)
    tools = {**NO_ACL_TOOLS, "ls": f'exec {shutil.which("ls")} "$@"'}
    monkeypatch.setenv("PATH", bare_path(bench.folder / "bin", *TOOLS, own=tools))
    with pytest.raises(PreflightError, match="or set mode"):
        await write(bench, path)
    await write(bench, path, "0600")
    assert (path.read_text(), access(path)) == ("new", (0o600, b""))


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


@WRITERS
async def test_a_chmod_that_breaks_stops_the_write(bench, path, monkeypatch, write):
    broken = {"chmod": "echo 'chmod: f: Input/output error' >&2; exit 1"}
    monkeypatch.setenv("PATH", bare_path(bench.folder / "bin", *TOOLS, own=broken))
    with pytest.raises(PreflightError, match="Input/output error"):
        await write(bench, path)
    assert path.read_text() == "old"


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
