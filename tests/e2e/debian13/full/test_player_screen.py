"""What the kiosk's player draws on labwc's screen, and what it logs there."""

import pytest
from PIL import ExifTags, Image, ImageOps

from tests.e2e.debian13.test_slideshow import save_pdf
from tests.support.debian13 import TIMEOUT_S, Debian13
from tests.support.player import Player
from tests.support.waiting import wait_until

pytestmark = [pytest.mark.xdist_group("debian13"), pytest.mark.timeout(TIMEOUT_S)]

# mpv stays on each picture until the test has looked at it, and has asked for the next.
STEP = """
mp.add_periodic_timer(0.02, function()
  if os.remove("/tmp/run/next") then mp.command("playlist-next") end
end)
"""


@pytest.fixture
def player(tmp_path):
    with Debian13(tmp_path) as machine:
        machine.sign_in()
        yield Player(machine)


def expect_in_turn(player, describe, expected):
    """Step through the pictures. ``describe`` must give each of ``expected`` for the screen."""

    def look():
        player.machine.run("grim -t ppm /tmp/screen.ppm", "visitor")
        return describe(Image.open(player.machine.root / "tmp/screen.ppm"))

    (player.machine.root / "srv/step.lua").write_text(STEP)
    player.start("--image-display-duration=inf", "--script=/srv/step.lua", on_screen=True)
    for number, wanted in enumerate(expected):
        player.starts(number + 1)
        wait_until(
            lambda wanted=wanted: look() == wanted,
            lambda number=number: f"picture {number} shows {look()}, not {expected[number]}",
            30,
        )
        (player.runtime / "next").touch()


def darkest_and_lightest(screen):
    x, y = screen.width // 2, screen.height // 2
    middle = screen.crop((x - 100, y - 100, x + 100, y + 100)).convert("L")
    return [round(value, -1) for value in middle.getextrema()]


@pytest.mark.parametrize("mode", ["1280x720", "1366x768", "1920x1080", "3840x2160"])
def test_shrunken_posters_are_clean_in_every_round(player, mode):
    player.machine.run(f"wlr-randr --output HEADLESS-1 --custom-mode {mode}", "visitor")
    posters = [("RGBA", 2480, 3508), ("RGB", 1080, 1920), ("RGB", 1240, 1754), ("RGBA", 800, 1100)]
    greys = [250, 230, 210, 190]
    for number, (kind, *size) in enumerate(posters):
        Image.new("L", size, greys[number]).convert(kind).save(player.folder / f"{number}.png")
    expect_in_turn(player, darkest_and_lightest, [[grey, grey] for grey in greys] * 4)


def corners(image):
    x, y = image.width // 2, image.height // 2
    places = [(x + right, y + down) for right in (-20, 20) for down in (-20, 20)]
    return [[value > 127 for value in image.getpixel(place)] for place in places]


def test_each_exif_orientation_shows_as_in_pillow(player):
    photo = Image.new("RGB", (2, 2))
    photo.putdata([(255, 0, 0), (0, 255, 0), (0, 0, 255), (255, 255, 255)])
    photo, expected = photo.resize((161, 91), Image.Resampling.NEAREST), []
    for orientation in range(1, 9):
        exif, path = Image.Exif(), player.folder / f"{orientation}.jpg"
        exif.endian = "<>"[orientation % 2]
        exif.update({ExifTags.Base.Make: "Lab", ExifTags.Base.Orientation: orientation})
        photo.save(path, exif=exif)
        expected.append(corners(ImageOps.exif_transpose(Image.open(path))))
    photo.save(player.folder / "9.jpg", exif=b"Exif\0\0II*\0\xff\xff\xff\xff")  # damaged
    expected.append(corners(photo))
    expect_in_turn(player, corners, expected)


def test_sound_slideshow_logs_nothing_from_round_to_round(player):
    save_pdf(player.folder / "a.pdf", "red", "blue")
    Image.new("RGB", (16, 9)).save(player.folder / "b.jpg")
    player.add_film("c.mp4", 0.6)
    player.start("--image-display-duration=0.3", settings="slideshow=true", on_screen=True)
    player.starts(5)
    first_round = player.read("log")
    player.starts(13)
    assert player.read("log") == first_round
    assert "/srv/films" not in first_round
