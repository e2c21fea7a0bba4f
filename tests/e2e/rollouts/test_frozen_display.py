"""A display that does not answer: a stopped X server, and a call that hangs in Wine."""

import asyncio
import json
import os
import signal
import subprocess
from pathlib import Path

import pytest

from preflight.engine.lifecycle import Engine
from preflight.engine.preparation import prepare
from preflight.modules import capture
from preflight.modules.capture.images import decode_image
from preflight.records.run_folders import list_runs
from preflight.request import Request
from preflight.targets.local.target import LocalTarget
from tests.support.command import preflight
from tests.support.photos import on_x11, photo
from tests.support.site import Site
from tests.support.wine import wine_prefix
from tests.support.x11 import XVFB, x_server

pytestmark = [pytest.mark.tier("full"), pytest.mark.xdist_group("frozen-display")]

DISPLAY = ":167"
# Wine has no sessions and no Task Scheduler. The second process and its pipe are real.
SCHEDULER = """
function Get-CimInstance { @{ UserName = 'visitor' } }
function Get-ScheduledTask {}
function New-ScheduledTaskAction {}
function New-ScheduledTaskPrincipal {}
function New-ScheduledTaskSettingsSet {}
function Register-ScheduledTask {}
function Unregister-ScheduledTask {}
function Start-ScheduledTask { $null = [Diagnostics.Process]::Start($program, $arguments) }
"""


@pytest.fixture(autouse=True)
def short_limit(monkeypatch):
    monkeypatch.setattr(capture, "ANSWER_WITHIN_S", 1)


@pytest.fixture
def frozen(tmp_path, monkeypatch):
    """Stop an X server. Yield the file that lists the process ID of each xwd."""
    pids = tmp_path / "pids"
    pids.touch()
    (tmp_path / "xwd").write_text(f'#!/bin/sh\necho $$ >>{pids}\nexec /usr/bin/xwd "$@"')
    (tmp_path / "xwd").chmod(0o755)
    monkeypatch.setenv("PATH", str(tmp_path), prepend=os.pathsep)
    command = [*XVFB.split(), DISPLAY, "-displayfd", "1"]
    with subprocess.Popen(command, stdout=subprocess.PIPE) as server:
        try:
            assert server.stdout.readline()
            server.send_signal(signal.SIGSTOP)
            yield pids
            (pid,) = pids.read_text().split()  # nothing has tried twice
            assert not Path(f"/proc/{pid}/exe").exists()
        finally:
            server.send_signal(signal.SIGCONT)
            server.terminate()


@pytest.mark.tier("ci", "retries")
@pytest.mark.parametrize(
    ("section", "keys", "expected"),
    [
        ("health", {"retries": 3}, "did not answer within 1 s"),
        ("health", {"timeout": "4s"}, "no result in 4 s"),
        ("tasks", {"timeout": "4s"}, "exceeded its timeout of 4 s"),
    ],
    ids=["retries", "check", "task"],
)
async def test_a_stopped_x_server_is_given_up(frozen, tmp_path, section, keys, expected):
    task = {"screen": {"display": DISPLAY}, **keys}
    Site(tmp_path).write("site.yml", json.dumps({section: [task]}))
    async with Engine(prepare(Request(playbook=tmp_path / "site.yml", folder=tmp_path))) as engine:
        await engine.run()
    record = list_runs(tmp_path)[0].record.read_text()
    assert expected in record
    assert ('"is_display_down":true' in record) == ("timeout" not in keys)
    assert ('"verdict":"unknown"' in record) == (section == "health")


async def test_a_cancel_ends_the_timed_program(frozen, monkeypatch):
    monkeypatch.setattr(capture, "ANSWER_WITHIN_S", 30)
    async with LocalTarget("here") as target:
        capturing = asyncio.create_task(capture.capture(target, display=DISPLAY))
        while not (frozen.read_text() or capturing.done()):
            await asyncio.wait([capturing], timeout=0.05)
        capturing.cancel()
        with pytest.raises(asyncio.CancelledError):
            await capturing


def test_screenshot_waits_for_its_own_timeout(frozen, tmp_path):
    host = {"name": "kiosk", "transport": "local", "vars": {"screenshot_display": DISPLAY}}
    (tmp_path / "preflight.yml").write_text(json.dumps({"inventory": {"hosts": [host]}}))
    outcome = preflight(tmp_path, "screenshot", "--timeout", "35s", "--output", "json")
    assert "no screenshot within 35 s" in outcome.out


async def test_a_slow_line_does_not_count(tmp_path, monkeypatch):
    stalled = f"(\n{capture._read('capture.sh')}\n) | {{ sleep 5; cat; }}"
    monkeypatch.setattr(capture, "_read", lambda _name: stalled)
    monkeypatch.setattr(capture, "ANSWER_WITHIN_S", 3)
    image = photo((640, 480))
    with on_x11(tmp_path, DISPLAY, image):
        async with LocalTarget("here") as target:
            assert decode_image(await capture.capture(target, display=DISPLAY)) == image


@pytest.mark.parametrize("is_remote", [False, True])
async def test_windows_ends_a_capture_that_hangs(tmp_path, monkeypatch, is_remote):
    copy = "$graphics.CopyFromScreen"
    hanging = capture._read("capture.ps1").replace(copy, f"[Threading.Thread]::Sleep(-1); {copy}")
    if is_remote:
        hanging = SCHEDULER + hanging.replace("SessionId -eq 0", "SessionId -ge 0")
    monkeypatch.setattr(capture, "_read", lambda _name: hanging)
    with x_server(DISPLAY), wine_prefix(tmp_path / "wine", DISPLAY=DISPLAY) as wine:
        async with wine.target() as target:
            with pytest.raises(capture.NoAnswerError):
                await capture.capture(target)
