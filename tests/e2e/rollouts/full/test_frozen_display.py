"""The expensive tests of ``../test_frozen_display.py``."""

import asyncio
import json

import pytest

from preflight.modules import capture
from preflight.modules.capture.images import decode_image
from preflight.targets.local.target import LocalTarget
from tests.e2e.rollouts.test_frozen_display import DISPLAY
from tests.e2e.rollouts.test_frozen_display import frozen as frozen
from tests.e2e.rollouts.test_frozen_display import pytestmark as pytestmark
from tests.e2e.rollouts.test_frozen_display import short_limit as short_limit
from tests.support.command import preflight
from tests.support.photos import on_x11, photo
from tests.support.wine import wine_prefix
from tests.support.x11 import x_server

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
