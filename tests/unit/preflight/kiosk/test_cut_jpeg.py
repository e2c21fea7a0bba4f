"""The kiosk's trial rejects a JPEG that was cut off, although its player would open it."""

import io
import random
import subprocess
import sys

import pytest
from PIL import Image

from preflight.kiosk.media import RULES

pytestmark = pytest.mark.skipif(sys.platform != "linux", reason="the script is for Linux kiosks")


def jpeg(side, **options):
    data = io.BytesIO()
    noise = Image.frombytes("L", (side, side), random.Random(1).randbytes(side * side))
    noise.save(data, "JPEG", **options)
    return data.getvalue()


@pytest.mark.parametrize("progressive", [False, True])
async def test_only_a_jpeg_without_the_end_of_its_image_is_rejected(tmp_path, progressive):
    whole = jpeg(200, progressive=progressive, exif=b"Exif\0\0" + jpeg(8))  # with a thumbnail
    files = {
        "whole.jpg": whole,
        "motion photo.jpg": whole + b"ftypmp42" * 9000,
        "padded.jpg": whole[:2] + b"\xff" + whole[2:],
        "half.jpg": whole[: len(whole) // 2],
        "preallocated.jpg": whole[: len(whole) // 2].ljust(len(whole), b"\0"),
    }
    for name, data in files.items():
        (tmp_path / name).write_bytes(data)

    async def run(script):
        return subprocess.run(["sh", "-c", script], capture_output=True, text=True).stdout

    verdicts = await RULES.trial.run({name: str(tmp_path / name) for name in files}, run)
    assert verdicts == {"half.jpg": "unplayable", "preallocated.jpg": "unplayable"}
