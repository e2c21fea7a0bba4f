"""The expensive tests of ``../test_doctor.py``."""

import asyncio
import os

import pytest

from preflight.modules import BUILTINS
from tests.e2e.ssh.test_doctor import LOGIN, with_program
from tests.e2e.ssh.test_doctor import pytestmark as pytestmark
from tests.e2e.ssh.test_doctor import server as server
from tests.support.doctor import OPERATIONS, assert_fails_at, diagnosed, steps
from tests.support.doctor import short_pause as short_pause
from tests.support.ssh_fixtures import host_of
from tests.support.sshd import PASSWORD


def accounts(server):
    return "".join((server.folder / "etc" / name).read_text() for name in ("passwd", "group"))


async def test_passes_with_modules_and_leaves_nothing(server):
    before = accounts(server)
    report = await diagnosed(host_of(server, "asks"), modules=True, sudo_password=PASSWORD)
    assert report.passed, report.results
    assert steps(report, "ok")[:11] == ["settings", "name", *LOGIN, *OPERATIONS]
    assert {"module file", "module shell", "module user"} <= set(steps(report, "ok"))
    assert accounts(server) == before
    folder = report.results[-1].detail.removeprefix("removed ")
    assert folder.startswith("/tmp/pfdoctor-")
    assert not os.path.exists(folder)


async def test_missing_elevation_is_a_warning_and_skips_privileged_modules(server):
    report = await diagnosed(host_of(server, "plain"), modules=True)
    assert report.passed, report.results
    assert steps(report, "warning") == ["elevation"]
    assert "module user" in steps(report, "skipped")


async def test_failed_removal_names_what_remains(servers, folder):
    server = with_program(servers, folder, "userdel", "echo locked >&2; exit 1")
    report = await diagnosed(host_of(server, "root"), modules=True)
    trial, cleanup = (result for result in report.results if result.status == "failed")
    assert (trial.step, trial.detail.split()[0]) == ("module user", "remove:")
    assert cleanup.step == "cleanup"
    assert f"\n{cleanup.detail.split()[1]}:" in accounts(server)


async def test_cancel_during_a_change_removes_the_resource(server, monkeypatch):
    module, before, existed, results = BUILTINS["user"].module, accounts(server), [], []
    apply = module.apply

    async def cancel_and_apply(args, ctx):
        diagnosis.cancel()  # during the creation, and again during the cleanup
        result = await apply(args, ctx)
        existed.append(args["name"] in accounts(server))
        return result

    monkeypatch.setattr(module, "apply", cancel_and_apply)
    diagnosis = asyncio.create_task(diagnosed(host_of(server), results.append, modules=True))
    with pytest.raises(asyncio.CancelledError):
        await diagnosis
    assert existed == [True, False]
    assert accounts(server) == before
    assert [result.status for result in results[-3:]] == ["cancelled", "ok", "ok"]


@pytest.mark.parametrize(
    ("fields", "step", "text"),
    [
        ({"private_key": "/no/such/key"}, "settings", "/no/such/key"),
        ({"address": "empty..label"}, "name", "not a valid host name"),
        ({"username": "unknown"}, "login", "refused"),
    ],
)
async def test_wrong_host_field(server, fields, step, text):
    assert_fails_at(await diagnosed(host_of(server, **fields)), step, text)


async def test_full_disk(servers, folder):
    script = 'case $* in *pfdoctor*) echo No space left >&2; exit 1; esac; exec /bin/mkdir "$@"'
    server = with_program(servers, folder, "mkdir", script)
    report = await diagnosed(host_of(server), modules=True)
    assert_fails_at(report, "file", "No space left")
    assert steps(report, "skipped") == ["modules"]
