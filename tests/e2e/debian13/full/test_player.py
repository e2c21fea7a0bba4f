"""The expensive tests of ``../test_player.py``."""

from PIL import ExifTags, Image

from tests.e2e.debian13.full.test_kiosk_folders import COPIES, apply, colour_on, wait_for_colour
from tests.e2e.debian13.test_player import player as player
from tests.e2e.debian13.test_player import pytestmark as pytestmark
from tests.support.debian13 import Debian13, write_inventory
from tests.support.folders import write_tree


def test_single_film_is_opened_once_and_only_pictures_are_scaled_smoothly(player):
    def two_starts():
        player.start("--image-display-duration=1")
        return [(start["loads"], start["dscale"]) for start in player.starts(2)]

    Image.new("RGB", (16, 9)).save(player.folder / "a.png")
    player.add_film("b.mp4", 2)
    assert two_starts() == [(1, "lanczos"), (2, "bilinear")]
    (player.folder / "#recycle").mkdir()
    (player.folder / "#recycle/a.png").hardlink_to(player.folder / "a.png")
    (player.folder / "a.png").rename(player.folder / "Thumbs.db")
    assert two_starts() == [(1, "bilinear"), (1, "bilinear")]


def test_stuttering_film_is_named_but_not_for_its_time_in_the_dark(player):
    player.add_film("tür.mp4", 4, fps=50)
    player.start("--vo-null-fps=10")
    (player.runtime / "preflight-darkened").touch()
    player.starts(6)
    assert player.read("details") == "no film has played yet\n\n"
    (player.runtime / "preflight-darkened").unlink()
    player.wait(lambda: "\n'tür.mp4' stutters" in player.read("details"))
    assert player.read("details").startswith("decoder: software, ")


def test_smooth_film_has_figures_and_no_remark(player):
    player.add_film("a.mp4", 30)
    player.start()
    player.wait(lambda: player.read("details").endswith("of frames dropped\n\n"))


def test_photo_beyond_the_gpus_limit_shows_upright_and_no_recycle_bin_is_sent(tmp_path):
    films = write_tree(tmp_path / "films", {"#recycle/a.mp4": b"x", "@Recycle/a.mp4": b"x"})
    photo, exif = Image.new("RGB", (16400, 2000), "blue"), Image.Exif()
    photo.paste("red", (0, 0, 8200, 2000))
    exif[ExifTags.Base.Orientation] = 6  # its left edge is the top
    photo.save(films / "a.jpg", exif=exif)
    with Debian13(tmp_path / "first") as machine:
        machine.stand_in_for_systemd()
        write_inventory(tmp_path, first=machine)
        apply(tmp_path, media_folder="films")
        wait_for_colour(machine, "#f00", "640,20")
        assert colour_on(machine, "640,700") == "#00f"
        assert machine.run(f"ls {COPIES}/media") == "a.jpg"


def test_short_gif_repeats_for_a_pictures_time_unless_args_say_otherwise(player):
    def rounds(*args):
        player.start("--image-display-duration=3", *args)
        player.wait(lambda: "b.png" in player.read("starts"))
        return [start["name"] for start in player.starts()].index("b.png")

    player.add_film("a.gif", 0.6)
    Image.new("RGB", (16, 9)).save(player.folder / "b.png")
    assert rounds() > 1
    assert rounds("--loop-file=no") <= 1
