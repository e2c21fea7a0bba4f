"""No write takes a file from an owner who would lose access, and a near miss still runs."""

import json
import os
import sys
import tempfile
from pathlib import Path

import pytest

from tests.support.command import RunningCommand, preflight
from tests.support.fleet import inventory
from tests.support.ssh_fixtures import servers

__all__ = ["servers"]

pytestmark = pytest.mark.skipif(os.getuid() != 0, reason="only root can act for other accounts")

LOCAL = {"inventory": {"hosts": [{"name": "a", "transport": "local"}]}}
NOBODY_ID, OWNER_ID = 65534, 4321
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


def project(folder, writer, file, *, config=LOCAL, user="nobody", **keys):
    """Write a playbook that replaces ``file``, and return the arguments for running it."""
    (folder / "source").mkdir(exist_ok=True)
    (folder / "source/settings").write_text(NEW + "\n" * (5 << 20 if "large" in writer else 0))
    task = {
        "file": {"file": {"dest": str(file), "content": NEW}},
        "large file": {"file": {"dest": str(file), "src": "source/settings"}},
        "authorized_key": {"authorized_key": {"user": "nobody", "path": str(file), "key": KEY}},
        "plugin": {"module": "writer", "params": {"path": str(file), "content": NEW}},
        "sync": {"sync": {"dest": str(file.parent), "src": "source"}},
    }[writer]
    become = {"become": {"user": user}} if user else {}
    (folder / "preflight.yml").write_text(json.dumps(config))
    (folder / "site.yml").write_text(json.dumps({"tasks": [task | become | keys]}))
    if writer == "plugin":
        (folder / "plugins").mkdir()
        (folder / "plugins/preflight-plugin-writer").write_text(PLUGIN)
        (folder / "plugins/preflight-plugin-writer").chmod(0o755)
    return ["site.yml"]


def expect_refused(done, file):
    assert done.code == 1, done
    assert "--ignore-warning owner_not_kept" in " ".join((done.out + done.err).split()), done
    assert (file.read_text(), file.stat().st_uid) == (OLD, OWNER_ID)
    assert os.listdir(file.parent) == [file.name]


def expect_replaced(done, file, uid=NOBODY_ID):
    assert done.code == 0, done
    assert (file.read_text().startswith(NEW), file.stat().st_uid) == (True, uid)


@pytest.mark.parametrize("writer", WRITERS)
def test_file_is_taken_from_its_owner_only_in_a_shared_folder(tmp_path, file, writer):
    args = project(tmp_path, writer, file)
    expect_refused(preflight(tmp_path, "apply", *args), file)
    file.parent.chmod(0o775)
    expect_replaced(preflight(tmp_path, "apply", *args), file)


@pytest.mark.parametrize("writer", ["authorized_key", "sync"])
def test_dry_run_predicts_the_refusal(tmp_path, file, writer):
    expect_refused(preflight(tmp_path, "check", *project(tmp_path, writer, file)), file)


@pytest.mark.parametrize("writer", ["authorized_key", "plugin", "sync"])
def test_root_keeps_the_owner(tmp_path, file, writer):
    args = project(tmp_path, writer, file, user="root")
    expect_replaced(preflight(tmp_path, "apply", *args), file, OWNER_ID)


@pytest.mark.parametrize("writer", ["plugin", "sync"])
def test_task_replaces_a_file_of_the_account_that_it_becomes(tmp_path, file, writer):
    os.chown(file, NOBODY_ID, OWNER_ID)
    expect_replaced(preflight(tmp_path, "apply", *project(tmp_path, writer, file)), file)


@pytest.mark.parametrize("writer", ["authorized_key", "plugin"])
@pytest.mark.parametrize("way", ["task", "project"])
def test_refusal_can_be_waived(tmp_path, file, writer, way):
    keys = {
        "task": {"ignore_warnings": ["owner_not_kept"]},
        "project": {"config": LOCAL | {"warnings": {"owner_not_kept": "warn"}}},
    }
    args = project(tmp_path, writer, file, **keys[way])
    expect_replaced(preflight(tmp_path, "apply", *args), file)


@pytest.mark.parametrize("writer", ["authorized_key", "plugin", "sync"])
def test_group_that_cannot_be_kept_gives_the_owner_no_access(tmp_path, file, writer):
    file.chmod(0o664)
    args = project(tmp_path, writer, file)
    expect_refused(preflight(tmp_path, "apply", *args), file)
    os.chown(file, OWNER_ID, NOBODY_ID)
    expect_replaced(preflight(tmp_path, "apply", *args), file)


@pytest.mark.parametrize("writer", ["plugin", "large file"])
def test_root_that_may_not_change_owners_is_refused(tmp_path, file, writer):
    args = ["apply", *project(tmp_path, writer, file, user="")]
    with RunningCommand(tmp_path, args, before=WITHOUT_CHOWN) as command:
        expect_refused(command.end(), file)


@pytest.mark.parametrize("writer", ["plugin", "sync"])
def test_login_without_root_is_refused_over_ssh(tmp_path, file, servers, writer):
    server = servers.isolated()
    uid = server.home(server.me).stat().st_uid
    os.chown(file.parent, uid, -1)
    config = inventory(server, ["a"])
    args = project(tmp_path, writer, file, config=config, user="")
    expect_refused(preflight(tmp_path, "apply", *args), file)
    file.parent.chmod(0o775)
    expect_replaced(preflight(tmp_path, "apply", *args), file, uid)
