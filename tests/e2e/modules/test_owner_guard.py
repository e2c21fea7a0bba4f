"""No write takes a file from an owner or a group that would lose access. A near miss still runs."""

import hashlib
import json
import os
import shutil
import stat
import sys
import tempfile
from pathlib import Path

import pytest

from tests.support.acl import set_acl
from tests.support.command import RunningCommand, preflight
from tests.support.content import FILM, web
from tests.support.ssh_fixtures import servers

__all__ = ["servers", "web"]

pytestmark = pytest.mark.skipif(os.getuid() != 0, reason="only root can act for other accounts")

LOCAL = {"inventory": {"hosts": [{"name": "a", "transport": "local"}]}}
NOBODY_ID, OWNER_ID, DAEMON_ID = 65534, 4321, 1
KEY = "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAA"
OLD, NEW = "# old\n", f"# old\n{KEY}\n"
WRITERS = ["file", "large file", "authorized_key", "plugin", "sync"]
PLUGIN = f"""#!{sys.executable}
from preflight_sdk import ApplyResult, CheckResult, serve

class Writer:
    name, version, supports_become = "writer", "1.0.0", True
    def check(self, ctx, args, handle):
        return CheckResult(True)
    def apply(self, ctx, args, handle):
        handle.put_file(args["path"], args["content"].encode())
        return ApplyResult()

serve(Writer)
"""
FILM_SHA256 = hashlib.sha256(FILM).hexdigest()
WITHOUT_CHOWN = ["setpriv", "--bounding-set=-chown"]


@pytest.fixture
def file():
    """Another account's file, in a folder that belongs to ``nobody``."""
    with tempfile.TemporaryDirectory(dir="/tmp") as folder:
        os.chown(folder, NOBODY_ID, NOBODY_ID)
        os.chmod(folder, 0o755)
        path = Path(folder, "settings")
        path.write_text(OLD)
        path.chmod(0o644)
        os.chown(path, OWNER_ID, OWNER_ID)
        yield path


def project(folder, writer, file, *, config=LOCAL, user="nobody", params=None, **keys):
    """Write a playbook that replaces ``file``, and return the arguments for running it."""
    (folder / "source").mkdir(exist_ok=True)
    (folder / "source/settings").write_text(NEW + "\n" * (5 << 20 if "large" in writer else 0))
    if writer == "archive":
        shutil.make_archive(str(folder / "packed"), "zip", folder / "source")
    task = {
        "file_line": {"file_line": {"path": str(file), "line": KEY}},
        "file_key": {"file_key": {"path": str(file), "format": "ini", "values": {"a": 1}}},
        "download": {"download": {"dest": str(file), "checksum": FILM_SHA256}},
        "archive": {"archive": {"dest": str(file.parent), "src": "packed.zip"}},
        "file": {"file": {"dest": str(file), "content": NEW}},
        "large file": {"file": {"dest": str(file), "src": "source/settings"}},
        "authorized_key": {"authorized_key": {"user": "nobody", "path": str(file), "key": KEY}},
        "plugin": {"module": "writer", "params": {"path": str(file), "content": NEW}},
        "sync": {"sync": {"dest": str(file.parent), "src": "source"}},
    }[writer]
    if params:
        next(iter(task.values())).update(params)
    become = {"become": {"user": user}} if user else {}
    (folder / "preflight.yml").write_text(json.dumps(config))
    (folder / "site.yml").write_text(json.dumps({"tasks": [task | become | keys]}))
    if writer == "plugin":
        (folder / "plugins").mkdir()
        (folder / "plugins/preflight-plugin-writer").write_text(PLUGIN)
        (folder / "plugins/preflight-plugin-writer").chmod(0o755)
    return ["site.yml"]


def expect_refused(done, file, uid=OWNER_ID):
    assert done.code == 1, done
    assert "--ignore-warning owner_not_kept" in " ".join((done.out + done.err).split()), done
    assert (file.read_text(), file.stat().st_uid) == (OLD, uid)
    assert os.listdir(file.parent) == [file.name]


def expect_replaced(done, file, uid=NOBODY_ID):
    assert done.code == 0, done
    assert (file.read_text().startswith(NEW), file.stat().st_uid) == (True, uid)


@pytest.mark.full_except("plugin")
@pytest.mark.parametrize("writer", WRITERS)
def test_file_is_taken_from_its_owner_only_in_a_shared_folder(tmp_path, file, writer):
    args = project(tmp_path, writer, file)
    expect_refused(preflight(tmp_path, "apply", *args), file)
    file.parent.chmod(0o775)
    expect_replaced(preflight(tmp_path, "apply", *args), file)


@pytest.mark.parametrize("writer", ["authorized_key", "sync"])
def test_dry_run_predicts_the_refusal(tmp_path, file, writer):
    expect_refused(preflight(tmp_path, "check", *project(tmp_path, writer, file)), file)


@pytest.mark.parametrize("writer", ["authorized_key", "plugin"])
@pytest.mark.parametrize("way", ["task", "project"])
def test_refusal_can_be_waived(tmp_path, file, writer, way):
    keys = {
        "task": {"ignore_warnings": ["owner_not_kept"]},
        "project": {"config": LOCAL | {"warnings": {"owner_not_kept": "warn"}}},
    }
    args = project(tmp_path, writer, file, **keys[way])
    expect_replaced(preflight(tmp_path, "apply", *args), file)


@pytest.mark.parametrize("writer", ["plugin", "large file"])
def test_root_that_may_not_change_owners_is_refused(tmp_path, file, writer):
    args = ["apply", *project(tmp_path, writer, file, user="")]
    with RunningCommand(tmp_path, args, before=WITHOUT_CHOWN) as command:
        expect_refused(command.end(), file)


def give(file, uid, gid, mode):
    os.chown(file, uid, gid)
    file.chmod(mode)


def access(file):
    return file.stat().st_gid, stat.S_IMODE(file.stat().st_mode)


def expect_group_kept(done, file, uid=NOBODY_ID, gid=OWNER_ID):
    expect_refused(done, file, uid)
    assert "belongs to the group" in " ".join((done.out + done.err).split()), done
    assert access(file) == (gid, 0o640)


def test_local_write_does_not_take_a_file_from_its_group(tmp_path, file):
    give(file, 0, OWNER_ID, 0o640)
    args = ["apply", *project(tmp_path, "plugin", file, user="")]
    with RunningCommand(tmp_path, args, before=WITHOUT_CHOWN) as command:
        expect_group_kept(command.end(), file, 0)


@pytest.mark.parametrize("writer", ["plugin", "sync"])
def test_group_of_root_matters_only_with_an_acl(tmp_path, file, writer):
    give(file, NOBODY_ID, 0, 0o640)
    args = project(tmp_path, writer, file)
    expect_replaced(preflight(tmp_path, "apply", *args), file)
    file.write_text(OLD)
    give(file, NOBODY_ID, 0, 0o600)
    set_acl(file)
    expect_group_kept(preflight(tmp_path, "apply", *args), file, gid=0)


@pytest.mark.parametrize("command", ["check", "apply"])
def test_sync_names_the_subfolder_that_it_cannot_write_to(tmp_path, file, command):
    args = project(tmp_path, "sync", file)
    (tmp_path / "source/pages").mkdir()
    (tmp_path / "source/settings").rename(tmp_path / "source/pages/new")
    (pages := file.with_name("pages")).mkdir(mode=0o755)
    done = preflight(tmp_path, command, *args)
    assert done.code == 1, done
    assert f"the folder {pages} is not writable" in " ".join((done.out + done.err).split()), done
    assert sorted(os.listdir(file.parent)) == ["pages", "settings"]
    give(pages, 0, NOBODY_ID, 0o775)
    os.chown(file.parent, -1, 0)  # so that only the machine knows the account's group
    assert preflight(tmp_path, command, *args).code == 0


def test_download_gives_the_stated_group_the_rights_of_the_old_one(tmp_path, file, web):
    give(file, NOBODY_ID, OWNER_ID, 0o640)
    args = project(tmp_path, "download", file, params={"url": web.url, "group": NOBODY_ID})
    assert preflight(tmp_path, "apply", *args).code == 0
    assert (file.read_bytes() == FILM, access(file)) == (True, (NOBODY_ID, 0o640))
