"""The expensive tests of ``../test_write_access.py``."""

import os
import shutil
import subprocess

import pytest

from preflight.errors import PreflightError
from tests.contract.preflight.modules.test_write_access import (
    REFUSED,
    TOOLS,
    access,
    acl_after_chmod,
    getfacl,
    write_by_script,
    write_in_python,
)
from tests.contract.preflight.modules.test_write_access import path as path
from tests.contract.preflight.modules.test_write_access import pytestmark as pytestmark
from tests.support.acl import set_acl
from tests.support.bare import bare_path
from tests.support.content import FILM
from tests.support.content import web as web

needs_root = pytest.mark.skipif(os.getuid() != 0, reason="only root can act for other accounts")

NO_ACL_TOOLS = {"getfacl": "exit 127", "setfacl": "exit 127"}


async def write_by_sync(bench, path, mode=None):
    source = bench.folder / "source"
    source.mkdir(exist_ok=True)
    (source / path.name).write_text("new")
    await bench.converge("sync", src=str(source), dest=str(path.parent), mode=mode)


WRITERS = pytest.mark.parametrize("write", [write_by_script, write_by_sync])


@pytest.fixture
def warnings(bench):
    messages = []
    bench.change_context(on_warning=lambda warning: messages.append(str(warning)))
    return messages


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
