"""The expensive tests of ``../test_owner_guard.py``."""

import os

import pytest

from tests.e2e.modules.test_owner_guard import (
    DAEMON_ID,
    NOBODY_ID,
    OWNER_ID,
    WRITERS,
    access,
    expect_group_kept,
    expect_refused,
    expect_replaced,
    give,
    project,
)
from tests.e2e.modules.test_owner_guard import file as file
from tests.e2e.modules.test_owner_guard import pytestmark as pytestmark
from tests.support.command import preflight
from tests.support.content import web as web
from tests.support.fleet import inventory
from tests.support.ssh_fixtures import servers as servers


@pytest.mark.parametrize("writer", ["authorized_key", "plugin", "sync"])
def test_root_keeps_the_owner(tmp_path, file, writer):
    args = project(tmp_path, writer, file, user="root")
    expect_replaced(preflight(tmp_path, "apply", *args), file, OWNER_ID)


@pytest.mark.parametrize("writer", ["plugin", "sync"])
def test_task_replaces_a_file_of_the_account_that_it_becomes(tmp_path, file, writer):
    os.chown(file, NOBODY_ID, OWNER_ID)
    expect_replaced(preflight(tmp_path, "apply", *project(tmp_path, writer, file)), file)


@pytest.mark.parametrize("writer", ["authorized_key", "plugin", "sync"])
def test_group_that_cannot_be_kept_gives_the_owner_no_access(tmp_path, file, writer):
    file.chmod(0o664)
    args = project(tmp_path, writer, file)
    expect_refused(preflight(tmp_path, "apply", *args), file)
    os.chown(file, OWNER_ID, NOBODY_ID)
    expect_replaced(preflight(tmp_path, "apply", *args), file)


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


@pytest.mark.parametrize("writer", [*WRITERS, "file_line", "file_key", "download", "archive"])
def test_file_is_not_taken_from_the_group_that_reads_it(tmp_path, file, web, writer):
    give(file, NOBODY_ID, OWNER_ID, 0o640)
    params = {"url": web.url} if writer == "download" else None
    args = project(tmp_path, writer, file, params=params)
    expect_group_kept(preflight(tmp_path, "apply", *args), file)


@pytest.mark.parametrize("writer", ["file", "sync"])
@pytest.mark.parametrize("folder_group", [NOBODY_ID, OWNER_ID])
def test_dry_run_predicts_the_loss_of_the_group(tmp_path, file, writer, folder_group):
    give(file, NOBODY_ID, OWNER_ID, 0o640)
    os.chown(file.parent, -1, folder_group)
    expect_group_kept(preflight(tmp_path, "check", *project(tmp_path, writer, file)), file)


def test_sync_does_not_take_a_file_of_root_from_its_group(tmp_path, file):
    give(file, 0, OWNER_ID, 0o640)
    expect_group_kept(preflight(tmp_path, "apply", *project(tmp_path, "sync", file)), file, 0)


@pytest.mark.parametrize("writer", ["file", "sync"])
@pytest.mark.parametrize(
    "params",
    [{"group": OWNER_ID, "mode": "0640"}, {"mode": "0640"}, {"owner": "nobody"}],
    ids=["group", "mode", "owner"],
)
def test_stating_the_present_permissions_does_not_lose_the_group(tmp_path, file, writer, params):
    give(file, NOBODY_ID, OWNER_ID, 0o640)
    args = project(tmp_path, writer, file, params=params)
    expect_group_kept(preflight(tmp_path, "apply", *args), file)


@pytest.mark.parametrize("writer", ["file", "sync"])
@pytest.mark.parametrize(
    ("params", "mode"),
    [({"mode": "0644"}, 0o644), ({"group": NOBODY_ID}, 0o640), ({"mode": "0600"}, 0o600)],
    ids=["public", "group", "private"],
)
def test_task_that_states_the_permissions_replaces_the_file(tmp_path, file, writer, params, mode):
    give(file, NOBODY_ID, OWNER_ID, 0o640)
    args = project(tmp_path, writer, file, params=params)
    expect_replaced(preflight(tmp_path, "apply", *args), file)
    assert access(file) == (NOBODY_ID, mode)


@pytest.mark.parametrize("writer", ["file", "sync"])
def test_setgid_folder_keeps_the_group(tmp_path, file, writer):
    give(file, NOBODY_ID, OWNER_ID, 0o640)
    give(file.parent, NOBODY_ID, OWNER_ID, 0o2755)
    expect_replaced(preflight(tmp_path, "apply", *project(tmp_path, writer, file)), file)
    assert access(file) == (OWNER_ID, 0o640)


@pytest.mark.parametrize("writer", ["file", "plugin", "sync"])
def test_group_gives_no_access_to_an_owner_who_is_not_in_it(tmp_path, file, writer):
    give(file, DAEMON_ID, NOBODY_ID, 0o640)
    file.parent.chmod(0o775)
    expect_refused(preflight(tmp_path, "apply", *project(tmp_path, writer, file)), file, DAEMON_ID)
