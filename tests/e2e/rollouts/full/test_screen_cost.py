"""The expensive tests of ``../test_screen_cost.py``."""

import json
import os
import random

import pytest
from PIL import Image

from preflight.modules import capture
from preflight.modules.capture.images import decode_image
from tests.e2e.rollouts.test_screen_cost import DISPLAY, arrives_without_loss
from tests.e2e.rollouts.test_screen_cost import pytestmark as pytestmark
from tests.support.command import preflight
from tests.support.photos import assert_photo_is_cheap, on_x11, photo, shows
from tests.support.wine import wine_prefix

SIZE = (640, 480)


def test_a_frozen_photo_fails_motion_and_resembles_its_lossless_screenshot(tmp_path):
    image, gallery = photo(SIZE), tmp_path / ".preflight/screenshots"
    host = {"name": "kiosk", "transport": "local", "vars": {"screenshot_display": DISPLAY}}
    (tmp_path / "preflight.yml").write_text(json.dumps({"inventory": {"hosts": [host]}}))
    check = {"like": "start.png", "min_content": "5%", "motion": True, "interval": "1ms"}
    (tmp_path / "site.yml").write_text(json.dumps({"health": [{"screen": check}]}))
    with on_x11(tmp_path, DISPLAY, image):
        preflight(tmp_path, "screenshot", "-t", "kiosk")
        screenshot = (gallery / "kiosk.png").read_bytes()
        (tmp_path / "start.png").write_bytes(screenshot)
        health = preflight(tmp_path, "health", "site.yml", "-t", "kiosk")
    assert "did not move for 3 frames" in health.out
    checked = (gallery / "latest/kiosk.png").read_bytes()
    assert decode_image(screenshot) == image != decode_image(checked)
    assert shows(checked, image)


async def test_windows_sends_only_a_large_frame_as_a_jpeg(tmp_path, monkeypatch):
    image = photo((1024, 768))
    with on_x11(tmp_path, DISPLAY, image), wine_prefix(tmp_path / "wine", DISPLAY=DISPLAY) as wine:
        async with wine.target() as target:
            await assert_photo_is_cheap(target, image)
            monkeypatch.setattr(capture, "JPEG_ABOVE_BYTES", capture.MAX_BYTES)
            assert decode_image(await capture.capture(target, allow_jpeg=True)) == image


async def test_a_frame_that_is_larger_as_a_jpeg_stays_lossless(tmp_path, monkeypatch):
    monkeypatch.setattr(capture, "JPEG_ABOVE_BYTES", 1000)
    fine_print = Image.frombytes("1", SIZE, random.Random(1).randbytes(320) * 120)
    assert await arrives_without_loss(tmp_path, fine_print.convert("RGB"))


@pytest.mark.parametrize("script", ["printf half; exit 1", "exit 0"])
async def test_a_broken_encoder_does_not_fail_the_capture(tmp_path, monkeypatch, script):
    (tmp_path / "pnmtojpeg").write_text(f"#!/bin/sh\n{script}")
    (tmp_path / "pnmtojpeg").chmod(0o755)
    monkeypatch.setenv("PATH", str(tmp_path), prepend=os.pathsep)
    assert await arrives_without_loss(tmp_path, photo(SIZE))
