"""``become`` in Wine: both agents and their named pipe are real, the Task Scheduler is not."""

import asyncio
import getpass
import json

import pytest
import pytest_asyncio

from preflight.errors import Reason, TargetError
from preflight.interfaces.target import Become
from tests.support.waiting import eventually
from tests.support.windows.targets import shares_powershell
from tests.support.wine import ROOT, windows_path
from tests.support.wine import wine as wine

pytestmark = shares_powershell("wine-become")

USER = getpass.getuser()  # Wine's only account
RIGHTS = "SeBatchLogonRight = *S-1-5-32-544,backup"


@pytest_asyncio.fixture(scope="module", loop_scope="session")
async def target(wine):
    modules = windows_path(ROOT / "tests/support/windows/wine_modules")
    async with wine.target({"PSModulePath": modules}) as target:
        yield target


class Scheduler:
    """The stand-in's state. Each test has its own password, and therefore its own logon."""

    def __init__(self, path, password):
        self.path = path
        self.account = Become(user=f".\\{USER}", password=password)
        self.reset()

    def reset(self, **state):
        defaults = {"tasks": {}, "log": [], "rights": RIGHTS, "result": 0x41301}
        self.path.write_text(json.dumps({**defaults, "password": self.account.password, **state}))

    def __getitem__(self, key):
        return json.loads(self.path.read_text())[key]


@pytest.fixture
def scheduler(wine, request):
    return Scheduler(wine.drive_c / "scheduler.json", f"it's $ecret {request.node.name}")


@pytest.mark.full_for("2147942405", "2147943785", "267011")
@pytest.mark.parametrize("code", [0x41303, 0x41325, 0x80070005, 0x80070569])
async def test_a_task_that_does_not_start_fails_with_its_code(target, scheduler, monkeypatch, code):
    monkeypatch.setattr("preflight.targets.windows.become.LOGON_S", 0.2)
    scheduler.reset(result=code, rights=f"{RIGHTS},{USER}")
    with pytest.raises(TargetError, match=f"task result 0x{code:08X}"):
        await target.exec("exit 0", become=scheduler.account)
    assert (scheduler["tasks"], scheduler["log"]) == ({}, ["register"])


async def test_a_cancel_during_the_logon_deletes_the_task(target, scheduler):
    scheduler.reset(result=0x41325)
    running = asyncio.create_task(target.exec("exit 0", become=scheduler.account))
    await eventually(lambda: "EncodedCommand" in scheduler.path.read_text())
    running.cancel()
    await asyncio.wait([running])
    assert scheduler["tasks"] == {}


async def test_removes_only_abandoned_become_tasks(target, scheduler):
    def task(suffix, logon="Password", **fields):
        name = f"preflight-{suffix}"
        return {name: {"TaskName": name, "Principal": {"LogonType": logon}, **fields}}

    live = f"preflight agent {(await target._session(None)).hello['pid']}"
    kept = task("nightly") | task("a" * 16, "ServiceAccount") | task("b" * 16, Description=live)
    abandoned = task("c" * 16) | task("d" * 16, Description="preflight agent 999996")
    scheduler.reset(tasks=kept | abandoned, result=1)
    with pytest.raises(TargetError, match="task result"):
        await target.exec("exit 0", become=scheduler.account)
    assert scheduler["tasks"] == kept


async def test_tries_a_wrong_password_only_once(target, scheduler):
    for _ in range(2):
        with pytest.raises(TargetError) as caught:
            await target.exec(
                "exit 0", become=Become(user=scheduler.account.user, password="wrong")
            )
        assert caught.value.reason is Reason.SUDO_AUTH_FAILED
    assert scheduler["log"].count("register") == 1


async def test_names_an_unknown_account(target, scheduler):
    with pytest.raises(TargetError, match="account stranger not found"):
        await target.exec("exit 0", become=Become(user="stranger", password="x"))
    assert scheduler["log"] == []


@pytest.mark.parametrize(
    ("become", "reason"),
    [(Become(), Reason.INVALID_PARAMS), (Become(user="kiosk"), Reason.SUDO_PASSWORD_REQUIRED)],
)
async def test_needs_a_user_and_a_password(target, become, reason):
    with pytest.raises(TargetError) as caught:
        await target.exec("exit 0", become=become)
    assert caught.value.reason is reason
