"""The expensive tests of ``../ci/test_demo_fleet.py``."""

import os
import pwd
import tempfile
from pathlib import Path

from PIL import Image

from preflight.notes.storage import SHARED_TOP
from preflight.records.gallery import Gallery
from preflight_tui.demo import fleet
from preflight_tui.demo.exhibits import draw_exhibits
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


def test_a_demo_in_the_home_shares_no_tracking_files_with_this_machine():
    home = pwd.getpwuid(os.geteuid()).pw_dir  # only the real home's tracking files are shared
    with tempfile.TemporaryDirectory(dir=home) as scratch:
        folder = Path(scratch, "demo")
        fleet.install(folder)
        (folder / "touch.yml").write_text("{targets: [lobby-1], tasks: [{shell: {cmd: 'true'}}]}")
        done = preflight(folder, "apply", "touch.yml", env={**os.environ, "HOME": home})
        assert done.code == 0, done
        (note,) = folder.rglob("notes/change-*.json")
    assert not os.path.exists(f"{SHARED_TOP}/notes/{note.name}")
