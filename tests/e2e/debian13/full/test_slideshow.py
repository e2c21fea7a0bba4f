"""The expensive tests of ``../test_slideshow.py``."""

from PIL import Image

from tests.e2e.debian13.full.test_kiosk_folders import (
    COPIES,
    add_picture,
    apply,
    health_of,
    wait_for_colour,
    write_playbook,
)
from tests.e2e.debian13.test_kiosk_media import init
from tests.e2e.debian13.test_slideshow import POSTER, move_clock
from tests.e2e.debian13.test_slideshow import machine as machine
from tests.e2e.debian13.test_slideshow import pytestmark as pytestmark
from tests.support.player import Player
from tests.support.readme import run


def test_dates_work_without_poppler_and_with_shuffle(machine):
    player = Player(machine)
    machine.run("rm /usr/bin/pdfinfo")
    for name in ("a.pdf", "b.png", "c.png", "d [until 2020-01-01].png"):
        Image.new("RGB", (16, 9)).save(player.folder / name)
    player.start("--shuffle", "--image-display-duration=1", settings="slideshow=true")
    assert {start["name"] for start in player.starts(5)} == {"b.png", "c.png"}
    assert "'a.pdf' (it needs the package poppler-utils: install that" in player.read("details")


def test_pdf_that_lacked_poppler_is_tried_again_with_it(tmp_path, machine):
    machine.stand_in_for_systemd()
    init(tmp_path, sign=machine)
    add_picture(tmp_path, "a.png", "red")
    add_picture(tmp_path, "b.pdf", "red")
    inputs = {"media_folder": "films", "slideshow": True, "flags": "--skip-tags packages"}
    machine.run("mv /usr/bin/pdfinfo /root")
    for _ in range(2):
        assert "'b.pdf' (a PDF needs the package poppler" in apply(tmp_path, **inputs, code=1)
    machine.run("mv /root/pdfinfo /usr/bin")
    apply(tmp_path, **inputs)
    assert machine.run(f"ls -A {COPIES}/media").split() == ["a.png", "b.pdf"]


def test_poster_appears_and_expires_on_the_screen(tmp_path, machine):
    machine.stand_in_for_systemd()
    init(tmp_path, sign=machine)
    add_picture(tmp_path, POSTER, "red")
    add_picture(tmp_path, "Welcome [otherwise until 2027-03-15].png", "blue")
    add_picture(tmp_path, "Tür [1].png", "white")
    move_clock(machine, "2027-02-28 12:00")
    write_playbook(tmp_path, media_folder="films", slideshow=True, health=[health_of("player")])
    assert "slide_rule_unread" in run(tmp_path, "preflight apply site.yml")
    wait_for_colour(machine, "#00f")
    process = machine.run("pgrep -x mpv")
    for day, colour in {"01": "#f00", "15": "#00f", "16": "#000"}.items():
        move_clock(machine, f"2027-03-{day} 00:00")
        wait_for_colour(machine, colour)
    machine.wait_for("preflight-app health | grep 'otherwise.*Tür'")
    assert machine.run("pgrep -x mpv") == process
    move_clock(machine, "2027-03-14 12:00")
    machine.run("systemctl restart preflight-kiosk")
    wait_for_colour(machine, "#f00")
