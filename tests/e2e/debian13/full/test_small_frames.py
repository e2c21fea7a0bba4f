"""The small frames of watch, as grim and cjpeg make them, give the verdicts of full ones."""

import json

import pytest
from PIL import Image, ImageDraw, ImageFont

from preflight.records.gallery import Gallery
from tests.support.command import preflight
from tests.support.debian13 import SCREEN_SIZE, Debian13, write_inventory
from tests.support.photos import photo, shows
from tests.support.waiting import wait_until

pytestmark = pytest.mark.xdist_group("debian13-small-frames")

FULL, SMALL = SCREEN_SIZE[0], SCREEN_SIZE[0] // 4


def draw(name):
    """Return a screen, to which labwc adds its own pointer."""
    image = (
        photo(SCREEN_SIZE) if name in ("photo", "edge") else Image.new("RGB", SCREEN_SIZE, "navy")
    )
    if name == "word":
        ImageDraw.Draw(image).text((600, 350), "Closed", "white", ImageFont.load_default(14))
    elif name == "edge":
        image.paste("navy", (12, 12, image.width - 12, image.height - 12))
    elif name == "faint":
        image.paste((12, 12, 140), (0, 0, 400, 400))
    return image


@pytest.fixture(scope="module")
def machine(tmp_path_factory):
    with Debian13(tmp_path_factory.mktemp("lab")) as machine:
        machine.sign_in()
        yield machine


def show(machine, image):
    image.save(machine.root / "srv/screen.png", compress_level=1)
    machine.run("chmod a+r /srv/screen.png")
    machine.wait_for("! pkill -x mpv")
    machine.start(
        "mpv --fs --vo=wlshm --osc=no --image-display-duration=inf /srv/screen.png", "visitor"
    )

    def is_shown():
        machine.run("grim -l 0 /tmp/screen.png", "visitor")
        return shows((machine.root / "tmp/screen.png").read_bytes(), image)

    wait_until(is_shown)


@pytest.mark.parametrize(
    ("name", "params", "passes", "width"),
    [
        pytest.param("photo", {}, True, SMALL, id="photo"),
        pytest.param("word", {}, True, FULL, id="word"),
        pytest.param("faint", {}, True, FULL, id="faint"),
        pytest.param("pointer", {}, False, FULL, id="pointer"),
        pytest.param("edge", {}, False, FULL, id="edge"),
        pytest.param("photo", {"min_content": "5%"}, True, FULL, id="min_content"),
        pytest.param("photo", {"like": "like.png"}, True, FULL, id="like"),
        pytest.param("photo", {"motion": True, "frames": 2}, False, FULL, id="motion"),
    ],
)
def test_watch_and_apply_agree(machine, tmp_path, name, params, passes, width):
    show(machine, draw(name))
    draw(name).save(tmp_path / "like.png", compress_level=0)
    write_inventory(tmp_path, lab=machine)
    playbook = {
        "tasks": [{"directory": {"path": "/tmp"}}],
        "health": [{"screen": {"frames": 1, **params}}],
    }
    (tmp_path / "site.yml").write_text(json.dumps(playbook))
    for command, expected in ((["apply", "site.yml"], FULL), (["watch"], width)):
        outcome = preflight(tmp_path, *command)
        assert (outcome.code == 0) == passes, outcome.out
        assert "but then did not move" not in outcome.out  # another size is no motion
        assert Gallery.of_project(tmp_path).read()["lab"].width == expected
