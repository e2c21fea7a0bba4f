"""On GNOME and labwc, a photo travels as a JPEG."""

import pytest

from preflight.modules import capture
from tests.support.debian13 import TIMEOUT_S
from tests.support.photos import FULL_HD, assert_photo_is_cheap, on_wayland, photo

pytestmark = [pytest.mark.xdist_group("debian13-capture"), pytest.mark.timeout(2 * TIMEOUT_S)]

ENCODERS = {"gnome": "/usr/lib/*/girepository-1.0/GdkPixbuf-2.0.typelib", "labwc": "/usr/bin/cjpeg"}


@pytest.mark.parametrize("desktop", ENCODERS)
async def test_a_large_frame_is_a_jpeg_if_there_is_an_encoder(tmp_path, monkeypatch, desktop):
    image = photo(FULL_HD)
    async with on_wayland(tmp_path, desktop, image) as (machine, target):
        await assert_photo_is_cheap(target, image)
        with monkeypatch.context() as patch:
            patch.setattr(capture, "JPEG_ABOVE_BYTES", len(await capture.capture(target)))
            assert (await capture.capture(target, allow_jpeg=True)).startswith(b"\x89PNG")
        machine.run(f"rm {ENCODERS[desktop]}")
        assert (await capture.capture(target, allow_jpeg=True)).startswith(b"\x89PNG")
