import gzip
import io
import random
import struct
import zlib

import pytest
from PIL import Image

from preflight.errors import TargetError
from preflight.modules.capture import images


def png():
    file = io.BytesIO()
    Image.new("RGB", (8, 8), "red").save(file, "PNG")
    return file.getvalue()


def jpeg(**options):
    file = io.BytesIO()
    Image.new("RGB", (8, 8), "red").save(file, "JPEG", **options)
    return file.getvalue()


def xwd(pixel, *, order=0, red=0xFF0000, width=1):
    header = [100, 7, 2, 24, width, 1, 0, order, 32, 0, 32, 8 * len(pixel), 4, 4, red, *[0] * 10]
    return struct.pack(">25I", *header) + pixel.ljust(4)


@pytest.mark.parametrize(
    "dump",
    [
        xwd(b"\0\0\xff\0"),
        xwd(b"\0\xff\0\0", order=1),
        xwd(b"\0\0\xff"),
        xwd(b"\xff\0\0", order=1),
        xwd(b"\0\xf8", red=0xF800),
    ],
    ids=range(5),
)
def test_decodes_each_x11_pixel_format(dump):
    assert images.decode_image(gzip.compress(dump)).getcolors() == [(1, (255, 0, 0))]


def test_refuses_a_progressive_jpeg():
    with pytest.raises(TargetError, match="progressive"):
        images.decode_image(jpeg(progressive=True))


def test_refuses_too_many_pixels(monkeypatch):
    monkeypatch.setattr(images, "MAX_PIXELS", 63)
    for data in (png(), jpeg(), gzip.compress(xwd(bytes(4), width=64))):
        with pytest.raises(TargetError, match=r"^invalid screen size .* 63 pixels"):
            images.decode_image(data)


@pytest.mark.parametrize(
    ("data", "pack"),
    [(png(), bytes), (jpeg(), bytes), (xwd(bytes(4)), gzip.compress)],
    ids=["png", "jpeg", "xwd"],
)
def test_damaged_data_fails_only_its_target(data, pack):
    rng, failures = random.Random(1), 0
    for index in range(len(data)):
        for damaged in (data[:index], data[:index] + rng.randbytes(1) + data[index + 1 :]):
            try:
                assert images.decode_image(pack(damaged)).mode == "RGB"
            except TargetError:
                failures += 1
    assert failures > len(data) / 2


def png_with_an_empty_colour_profile():
    chunk = struct.pack(">I4sI", 0, b"iCCP", zlib.crc32(b"iCCP"))
    return png()[:-12] + chunk + png()[-12:]  # the last 12 bytes are the closing chunk


def jpeg_that_claims_to_be_huge():
    return jpeg().replace(struct.pack(">BHH", 8, 8, 8), struct.pack(">BHH", 8, 20_000, 20_000))


@pytest.mark.parametrize("make", [png_with_an_empty_colour_profile, jpeg_that_claims_to_be_huge])
def test_any_error_of_the_decoder_fails_only_its_target(make):
    with pytest.raises(TargetError, match="invalid"):
        images.decode_image(make())
