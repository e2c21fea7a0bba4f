"""linux-kiosk with a list as its media_folder, and the real mpv."""

import json
import shutil

import pytest
from PIL import Image

from tests.e2e.debian13.full.test_kiosk_folders import COPIES, apply, health_of, wait_for_colour
from tests.e2e.debian13.full.test_kiosk_media import init
from tests.support.debian13 import TIMEOUT_S, Debian13
from tests.support.folders import write_tree
from tests.support.readme import run

pytestmark = [pytest.mark.xdist_group("debian13"), pytest.mark.timeout(5 * TIMEOUT_S)]


def draw(path, colour):
    path.parent.mkdir(parents=True, exist_ok=True)
    Image.new("RGB", (160, 90), colour).save(path)


def files_on(machine):
    return machine.run(f"cd {COPIES}/media && find * -type f | sort").split()


def test_folders_play_in_turn_and_leave_with_their_slides(tmp_path):
    inputs = {"args": ["--image-display-duration=2"], "health": [health_of("player")]}
    for name, colour in {"town/10.png": "lime", "town/9.png": "red", "hall/9.png": "blue"}.items():
        draw(tmp_path / name, colour)
    (tmp_path / "empty").mkdir()
    with Debian13(tmp_path / "first") as machine:
        machine.stand_in_for_systemd()
        init(tmp_path, first=machine)
        apply(tmp_path, media_folder=["town", "empty", "{{ 'hall' }}"], **inputs)
        playlist = machine.run("pgrep -ax mpv").partition(" -- ")[2].split()
        assert playlist == ["./1-town/9.png", "./1-town/10.png", "./3-hall/9.png"]
        wait_for_colour(machine, "#00f")

        output = apply(tmp_path, media_folder=["hall", "empty"], **inputs)
        assert "media_folder: town, empty, hall → hall, empty" in output
        assert "- town/10.png (backup kept)" in output
        assert "~ hall/9.png (its folder has a new place)" in output
        assert "- hall/9.png" not in output
        assert "The player restarted." in output
        assert files_on(machine) == ["1-hall/9.png"]
        machine.run(f"test -f {COPIES}/media.saved/*/1-town/10.png")

        apply(tmp_path, media_folder=["hall"], **inputs)
        player = machine.run("pgrep -x mpv")
        apply(tmp_path, media_folder="hall", **inputs)
        assert (files_on(machine), machine.run("pgrep -x mpv")) == (["9.png"], player)


def test_damaged_slide_in_one_folder_holds_back_only_itself(tmp_path):
    inputs = {"media_folder": ["town", "hall"], "slideshow": True}
    for name in "town/a.png", "town/old.png":
        draw(tmp_path / name, "red")
    write_tree(tmp_path, {"hall/a.png": b"x", "hall/Thumbs.db": b"x"})
    with Debian13(tmp_path / "first") as machine:
        machine.stand_in_for_systemd()
        init(tmp_path, first=machine)
        assert "'2-hall/a.png' (damaged" in apply(tmp_path, **inputs, code=1)
        (tmp_path / "town/old.png").unlink()
        draw(tmp_path / "hall/b.png", "blue")
        apply(tmp_path, **inputs, code=1)
        assert files_on(machine) == ["1-town/a.png", "2-hall/b.png"]
        assert "hall/a.png" in run(tmp_path, "preflight slides --exit-code", 1)


@pytest.fixture
def machine(tmp_path):
    """A machine that gets only the kiosk's step for the folders, which is much quicker."""
    draw(tmp_path / "town/a.png", "red")
    draw(tmp_path / "hall/a.png", "blue")
    step = {"src": "{{ ['town', 'hall'] }}", "dest": f"{COPIES}/media", "delete": True}
    (tmp_path / "site.yml").write_text(json.dumps({"become": True, "tasks": [{"sync": step}]}))
    with Debian13(tmp_path / "first") as machine:
        init(tmp_path, first=machine)
        yield machine


def test_status_and_review_cover_the_second_folder(tmp_path, machine):
    run(tmp_path, "preflight apply site.yml")
    run(tmp_path, "preflight status --exit-code")
    draw(tmp_path / "hall/b.png", "lime")
    assert "to check" in run(tmp_path, "preflight status")
    run(tmp_path, "preflight check site.yml --save review.json")
    draw(tmp_path / "hall/b.png", "white")
    assert "hall/b.png" in run(tmp_path, "preflight apply --reviewed review.json", 3)
    assert files_on(machine) == ["1-town/a.png", "2-hall/a.png"]
    draw(tmp_path / "hall/b.png", "lime")
    run(tmp_path, "preflight apply --reviewed review.json")
    assert files_on(machine) == ["1-town/a.png", "2-hall/a.png", "2-hall/b.png"]


def test_one_folder_may_be_empty_but_not_missing_nor_all(tmp_path, machine):
    run(tmp_path, "preflight apply site.yml")
    shutil.rmtree(tmp_path / "hall")
    run(tmp_path, "preflight apply site.yml", 2)
    (tmp_path / "hall").mkdir()
    run(tmp_path, "preflight apply site.yml")
    (tmp_path / "town/a.png").unlink()
    assert "town, hall has no files" in run(tmp_path, "preflight apply site.yml", 1)
    assert files_on(machine) == ["1-town/a.png"]
