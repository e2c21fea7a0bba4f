"""Which frames travel as a JPEG, on a real X server and in Wine."""

import os
import random

import pytest
from PIL import Image

from preflight.modules import capture
from preflight.modules.capture.images import decode_image
from preflight.targets.local.target import LocalTarget
from tests.support.photos import on_x11, photo

pytestmark = pytest.mark.xdist_group("screen-cost")

DISPLAY = ":163"
SIZE = (640, 480)


async def arrives_without_loss(folder, image):
    with on_x11(folder, DISPLAY, image):
        async with LocalTarget("here") as target:
            data = await capture.capture(target, display=DISPLAY, allow_jpeg=True)
    return decode_image(data) == image


async def test_a_small_frame_stays_lossless(tmp_path):
    assert await arrives_without_loss(tmp_path, photo((320, 240)))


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
