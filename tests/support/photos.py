"""Show a picture on each kind of desktop, to test and measure what its capture costs."""

import random
import struct
import subprocess
from contextlib import asynccontextmanager, contextmanager
from unittest.mock import patch

from PIL import Image, ImageChops, ImageStat

from preflight.modules.capture import capture
from preflight.modules.capture.images import decode_image
from preflight.project.inventory.hosts import Host
from preflight.targets.ssh.target import SshTarget
from tests.support import debian13
from tests.support.waiting import wait_until
from tests.support.x11 import x_server

FULL_HD = (1920, 1080)
JPEG = b"\xff\xd8"
_CLOSE_OVERVIEW = (
    "busctl --user set-property org.gnome.Shell /org/gnome/Shell org.gnome.Shell OverviewActive b 0"
)


def photo(size):
    """Draw soft shapes with grain, which compress like a photo."""
    rng = random.Random(1)
    shapes = Image.frombytes("RGB", (32, 18), rng.randbytes(32 * 18 * 3)).resize(size)
    grain = Image.frombytes("RGB", size, rng.randbytes(size[0] * size[1] * 3))
    return Image.blend(shapes, grain, 0.02)


def shows(data, image):
    """Whether a capture has the size of ``image``, and nearly its colours."""
    frame = decode_image(data)
    errors = ImageStat.Stat(ImageChops.difference(frame, image)).mean
    return frame.size == image.size and max(errors) < 4


async def assert_photo_is_cheap(target, image, display=""):
    first, second = [await capture(target, display=display, allow_jpeg=True) for _ in range(2)]
    assert first.startswith(JPEG)
    assert len(first) <= 400_000
    assert shows(first, image)
    is_still = first == second
    assert is_still
    assert not (await capture(target, display=display)).startswith(JPEG)


@contextmanager
def on_x11(folder, display, image):
    """Run an X server that ``image`` fills."""
    layout = (104, 7, 2, 24, *image.size, 0, 0, 32, 0, 32, 32, 4 * image.width)
    colours = (4, 0xFF0000, 0xFF00, 0xFF, 8, 256, 0)
    header = struct.pack(">25I4s", *layout, *colours, *image.size, 0, 0, 0, b"x")
    file = folder / "picture.xwd"
    file.write_bytes(header + image.tobytes("raw", "BGRX"))
    with (
        x_server(display, "{}x{}".format(*image.size)) as env,
        subprocess.Popen(["xwud", "-raw", "-geometry", "+0+0", "-in", file], env=env) as viewer,
    ):

        def is_drawn():
            dump = subprocess.check_output("xwd -root -silent | gzip -1", shell=True, env=env)
            return decode_image(dump).tobytes() == image.tobytes()

        try:
            wait_until(is_drawn)
            yield
        finally:
            viewer.terminate()


@asynccontextmanager
async def on_wayland(folder, desktop, image):
    """Yield a Debian 13 machine whose screen ``image`` fills, and a connection to it."""
    with debian13.Debian13(folder, desktop) as machine:
        with patch.object(debian13, "SCREEN_SIZE", image.size):
            machine.sign_in()
        resize = "wlr-randr --output HEADLESS-1 --custom-mode {}x{}".format(*image.size)
        machine.run(_CLOSE_OVERVIEW if desktop == "gnome" else resize, "visitor")
        image.save(machine.root / "srv/photo.png", compress_level=1)
        (machine.root / "srv/photo.html").write_text('<body style="background: url(photo.png)">')
        machine.run("chmod a+r /srv/photo.*")
        flags = "--kiosk --no-first-run --ozone-platform=wayland --disable-gpu"
        machine.start(f"chromium {flags} --password-store=basic /srv/photo.html", "visitor")
        async with SshTarget(Host(**machine.host("lab"), ssh_config=False)) as target:
            previous = b""
            for _ in range(100):
                frame = await capture(target)
                if frame == previous and shows(frame, image):
                    break
                previous = frame
            else:
                raise AssertionError("the browser did not show the picture")
            yield machine, target
