"""The demo's kiosks, and the pictures that stand for their screens."""

from PIL import Image

from preflight.records.gallery import Gallery
from preflight_tui.demo import fleet
from preflight_tui.demo.exhibits import draw_exhibits
from screenshots.recording import FOLDER, MAX_BYTES, MAX_SECONDS, STOPS
from tests.support.command import preflight


def test_every_screen_is_a_picture_of_its_own_and_never_a_real_display(tmp_path):
    folder, drawn = tmp_path / "demo", draw_exhibits()
    assert len({picture.tobytes() for picture in drawn.values()}) == 24
    fleet.install(folder)
    (folder / "kiosks/lobby-1/screen.png").unlink()
    assert preflight(folder, "screenshot").code == 1
    gallery = Gallery.of_project(folder)
    shots = gallery.read()
    assert shots.keys() == drawn.keys()
    assert "screen.png" in shots.pop("lobby-1").error
    for name, shot in shots.items():
        with Image.open(gallery.image_path(name)) as captured:
            assert (shot.status, captured.tobytes()) == ("ok", drawn[name].tobytes())


def test_the_tour_takes_every_published_picture_and_its_recording_is_short():
    pictures = {path.name for path in FOLDER.iterdir() if path.suffix in (".svg", ".png")}
    assert pictures == {stop.picture for stop in STOPS if stop.picture}
    assert sum(stop.seconds for stop in STOPS) < MAX_SECONDS
    assert (FOLDER / "tour.gif").stat().st_size < MAX_BYTES
