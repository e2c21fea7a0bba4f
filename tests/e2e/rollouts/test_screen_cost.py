"""Which frames travel as a JPEG, on a real X server and in Wine."""

import pytest

from preflight.modules import capture
from preflight.modules.capture.images import decode_image
from preflight.targets.local.target import LocalTarget
from tests.support.photos import on_x11, photo

pytestmark = pytest.mark.xdist_group("screen-cost")

DISPLAY = ":163"


async def arrives_without_loss(folder, image):
    with on_x11(folder, DISPLAY, image):
        async with LocalTarget("here") as target:
            data = await capture.capture(target, display=DISPLAY, allow_jpeg=True)
    return decode_image(data) == image


async def test_a_small_frame_stays_lossless(tmp_path):
    assert await arrives_without_loss(tmp_path, photo((320, 240)))
