"""The expensive tests of ``../test_faults.py``."""

import json

import pytest

from preflight.errors import PreflightError, TargetUnreachable
from tests.e2e.windows.test_faults import quick_retries as quick_retries
from tests.e2e.windows.test_faults import use_target
from tests.support.command import preflight
from tests.support.windows.targets import inventory_entry
from tests.support.wsman.server import wsman
from tests.support.wsman.shells import TIMED_OUT

VERBS = ("Create", "Command", "Send", "Receive", "Delete")
QUOTAS = (2150859173, 2150859174, 2150859175, 2150859176, 2150859179, 2150859241)
TRANSIENT = (TIMED_OUT, *QUOTAS, 1018, 0x800703FA, (503, b"busy"))
FAULTS = (
    *TRANSIENT,
    *(995, 1223, 2150858843, 2150859204, 2150859230),  # the shell is gone
    *(5, 1311, 1312, 1326),  # the account is rejected
    *(2150859180, 2150859235),  # remote shells are disabled
    *(2150859025, (413, b"")),  # the request is too large
    2147942414,  # a code without special handling
    *((200, b""), (200, b"<broken"), (200, b"<html/>"), (401, b""), (500, b"\xff")),
    *("drop", "lose"),
)


@pytest.mark.parametrize("verb", VERBS)
async def test_transient_fault_is_retried(fake_server, verb):
    for fault in TRANSIENT:
        injection = fake_server.inject(verb, fault)
        await use_target(fake_server)
        assert injection.times == 0, fault
    assert verb == "Delete" or fake_server.shells.open == {}


@pytest.mark.parametrize("verb", VERBS)
async def test_persistent_fault_fails_the_target_with_its_address(fake_server, verb):
    for fault in FAULTS:
        if (verb, fault) == ("Receive", TIMED_OUT):
            continue  # the normal response while there is no output
        injection = fake_server.inject(verb, fault, times=10_000)
        if verb == "Delete":  # the work is done by then
            await use_target(fake_server)
        else:
            with pytest.raises(PreflightError, match=f"127.0.0.1:{fake_server.port}"):
                await use_target(fake_server, timeout=1 if fault == TIMED_OUT else None)
        assert injection.times < 10_000, fault
        injection.times = 0
        fake_server.shells.close_all()


def test_other_targets_finish(server, fake_server, tmp_path):
    with wsman(tmp_path / "third", fake_agent=True) as third:
        fake_server.inject("Create", TIMED_OUT, times=99)
        third.inject("Command", TIMED_OUT, times=99)
        hosts = [
            inventory_entry(fake_server, name="create", timeout="1s"),
            inventory_entry(third, name="command", timeout="1s"),
            inventory_entry(server, name="healthy"),
        ]
        (tmp_path / "preflight.yml").write_text(json.dumps({"inventory": {"hosts": hosts}}))
        (tmp_path / "site.yml").write_text(r"tasks: [{directory: {path: 'C:\Exhibit'}}]")
        result = preflight(tmp_path, "apply", "site.yml")
    assert result.code == 1
    assert "Traceback" not in result.out + result.err
    for failed in (fake_server, third):
        assert f"WinRM on 127.0.0.1:{failed.port} timed out" in result.out
    assert server.machine.path(r"C:\Exhibit").is_dir()


async def test_unknown_fault_at_the_start_of_powershell_is_retried(fake_server):
    fake_server.inject("Command", 0x8007000E)
    await use_target(fake_server)
    assert (fake_server.seen.count("Create"), fake_server.shells.open) == (2, {})


async def test_host_timeout_is_the_operation_timeout_of_the_start(fake_server):
    await use_target(fake_server, timeout=120)
    assert fake_server.timeouts["Create"] == fake_server.timeouts["Command"] == 120
    assert fake_server.timeouts["Receive"] == 20


async def test_start_is_retried_until_the_host_timeout(fake_server):
    fake_server.inject("Create", TIMED_OUT, times=10)
    await use_target(fake_server)
    fake_server.inject("Create", TIMED_OUT, times=10_000)
    with pytest.raises(TargetUnreachable, match="raise the host's timeout"):
        await use_target(fake_server, timeout=1)
