"""Measure a 1080p frame with and without JPEG. Needs root.

Usage: python -m tests.bench.frame_size PHOTO {x11,wine,gnome,labwc}...
"""

import asyncio
import sys
import tempfile
import time
from pathlib import Path

from PIL import Image, ImageOps

from preflight.modules.capture import capture
from preflight.targets.local.target import LocalTarget
from tests.support.photos import FULL_HD, on_wayland, on_x11, shows
from tests.support.wine import wine_prefix

DISPLAY = ":164"


async def measure(folder, desktop, image):
    async def report(target, display=""):
        for name, allow_jpeg in (("screenshot", False), ("check", True)):
            start = time.monotonic()
            data = await capture(target, display=display, allow_jpeg=allow_jpeg)
            print(f"{desktop} {name}: {len(data) / 1e6:.2f} MB, {time.monotonic() - start:.1f} s")
            assert shows(data, image)

    if desktop in ("gnome", "labwc"):
        async with on_wayland(folder, desktop, image) as (_, target):
            await report(target)
    elif desktop == "wine":
        with on_x11(folder, DISPLAY, image), wine_prefix(folder / "wine", DISPLAY=DISPLAY) as wine:
            async with wine.target() as target:
                await report(target)
    else:
        with on_x11(folder, DISPLAY, image):
            async with LocalTarget("here") as target:
                await report(target, DISPLAY)


if __name__ == "__main__":
    image = ImageOps.fit(Image.open(sys.argv[1]).convert("RGB"), FULL_HD)
    for desktop in sys.argv[2:]:
        with tempfile.TemporaryDirectory() as folder:
            asyncio.run(measure(Path(folder), desktop, image))
