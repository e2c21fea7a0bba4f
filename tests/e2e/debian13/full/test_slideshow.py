"""The expensive tests of ``../test_slideshow.py``."""

import json
import random
import re
from datetime import datetime, timedelta

from PIL import Image

from preflight.kiosk import media
from preflight.kiosk.slide_names import read_brackets
from tests.e2e.debian13.full.test_kiosk_folders import (
    COPIES,
    add_picture,
    apply,
    health_of,
    wait_for_colour,
    write_playbook,
)
from tests.e2e.debian13.full.test_kiosk_media import init
from tests.e2e.debian13.test_slideshow import generate_name, move_clock, save_pdf
from tests.e2e.debian13.test_slideshow import machine as machine
from tests.e2e.debian13.test_slideshow import pytestmark as pytestmark
from tests.support.folders import write_tree
from tests.support.player import Player
from tests.support.readme import run

POSTER = "-$(Sale) [from 2027-03-01 until 2027-03-14 1s].PDF"
WEEK = ["mon", "tue", "wed", "thu", "fri", "sat", "sun"]

JUDGE = """
package.path = "/etc/preflight/kiosk/?.lua"
local names, utils = require("slide_names"), require("mp.utils")
for _, case in ipairs(utils.parse_json(io.open("/tmp/cases"):read("*a"))) do
  local slide = names.is_slide(case.name) and names.read(case.name)
  local verdict = slide
    and { names.is_due(slide, names.moment(case)), slide.seconds or 0, slide.otherwise or false }
  io.write(utils.format_json(verdict or false), "\\n")
end
mp.command("quit")
"""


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


def holds(parts, now):
    """Lay out the periods of today and yesterday on the calendar."""
    dates, weekdays = dict(parts), set()
    for days in [text.split("-") for kind, text in parts if kind == "days"]:
        week = (WEEK * 2)[WEEK.index(days[0][:3]) :]
        weekdays.update(week[: week.index(days[-1][:3]) + 1])
    today = now.replace(hour=0, minute=0)
    for day in (today, today - timedelta(1)):
        for times in [text for kind, text in parts if kind == "times"] or ["0.00-24.00"]:
            start, end = (
                day + timedelta(hours=int(each[:-3]), minutes=int(each[-2:]))
                for each in times.split("-")
            )
            if (
                dates.get("from", "0") <= f"{day:%F}" <= dates.get("until", "z")
                and WEEK[day.weekday()] in (weekdays or WEEK)
                and start <= now < end + timedelta(end < start)
            ):
                return True
    return False


def controllers_verdict(path, now):
    try:
        rules = [read_brackets(name) for name in path.split("/")]
    except ValueError:
        return False
    if not media._is_for_showing(path) or media._is_sound(path):
        return False
    innermost = dict(part for parts in rules for part in parts)
    seconds = int(innermost.get("seconds", "0s")[:-1])
    return [all(holds(parts, now) for parts in rules), seconds, "otherwise" in innermost]


def test_controller_and_player_agree_on_generated_names(machine):
    rng, folder = random.Random(1), Player(machine).folder
    paths = [
        f"A{generate_name(rng)}/" * rng.randint(0, 1) + f"B{generate_name(rng)}.png"
        for _ in range(5000)
    ]
    words = set(re.findall(r"\w+", media._NOT_FOR_SHOWING.pattern + media._SOUND.pattern))
    paths += [start + word for word in words for start in ("", "a.")]
    paths += [f"{start}{word}/a.png" for word in words for start in ("", "a.")]
    friday = datetime(2027, 3, 26)  # summer time begins on its Sunday
    cases = [(path, friday + timedelta(minutes=30 * rng.randrange(240))) for path in paths]
    fields = ("name", "year", "month", "day", "hour", "min")
    asked = [dict(zip(fields, (path, *now.timetuple()), strict=False)) for path, now in cases]
    (machine.root / "tmp/cases").write_text(json.dumps(asked))
    (folder / "judge.lua").write_text(JUDGE)
    answers = machine.run("TZ=Europe/Berlin timeout 60 mpv --idle --script=/srv/films/judge.lua")
    verdicts = [json.loads(line) for line in answers.splitlines()[: len(cases)]]
    for case, verdict in zip(cases, verdicts, strict=True):
        assert verdict == controllers_verdict(*case), case
    assert {verdict[0] if verdict else None for verdict in verdicts} == {True, False, None}


def is_alive(player):
    (beat := player.runtime / "preflight-playing").unlink(missing_ok=True)
    player.wait(beat.exists)
    return True


def test_loop_follows_the_clock(machine):
    def shown():
        return [start["name"] for start in player.starts()]

    player, film = Player(machine), "Tour [until 2027-03-14].mp4"
    save_pdf(player.folder / POSTER, "red", "blue")
    player.add_film(film, 2)
    (player.folder / "notes.txt").write_text("no slide")
    for name in ("Typo [form 2030-01-01].png", "Welcome [otherwise mon].png"):
        Image.new("RGB", (16, 9)).save(player.folder / name)
    move_clock(machine, "2027-02-22 12:00")
    player.start(settings="slideshow=true")
    assert [(start["name"], start["loads"]) for start in player.starts(2)] == [(film, 1)] * 2

    move_clock(machine, "2027-03-14 23:50")
    player.wait(lambda: f"{POSTER}/2" in shown())
    assert set(shown()) - {f"{POSTER}/1"} == {film, f"{POSTER}/2"}
    pages = [start for start in player.starts() if start["name"] != film]
    assert {(page["w"], float(page["seconds"])) for page in pages} == {(1920, 1)}

    move_clock(machine, "2027-03-15 00:00")
    player.wait(lambda: shown()[-1].startswith("Welcome"))
    move_clock(machine, "2027-03-16 00:00")
    player.wait(lambda: "add one with [otherwise]" in player.read("details"))
    assert is_alive(player)
    assert "'Typo [form 2030-01-01].png'" in player.read("details")
    assert not any("Typo" in name for name in shown())


def test_due_files_that_cannot_play_stop_the_heartbeat(machine):
    player = Player(machine)
    (player.folder / "cut.pdf").write_text("%PDF-1.4")
    save_pdf(player.folder / "long.pdf", *["red"] * 101)
    save_pdf(player.folder / "slow.pdf", "red")
    (machine.root / "usr/bin/pdftoppm").write_text("#!/bin/sh\nulimit -t >/tmp/limit; kill -9 $$")
    player.start(settings="slideshow=true")
    player.wait(lambda: "'slow.pdf' (page 1 cannot" in player.read("details"))
    assert (
        "'cut.pdf' (it is damaged or locked: export it again, without a password), "
        "'long.pdf' (it has over 100 pages: split it)"
    ) in player.read("details")
    assert machine.run("cat /tmp/limit") == "20"
    assert not (player.runtime / "preflight-playing").exists()


def test_otherwise_shows_for_as_long_as_no_due_file_can_play(machine):
    player = Player(machine)
    write_tree(player.folder, {"cut.pdf": b"%PDF-1.4", "cut.mp4": b"x", "cut.png": b"\x89PNG\r\n"})
    Image.new("RGB", (16, 9)).save(player.folder / "Welcome [otherwise].png")
    player.start("--image-display-duration=1", settings="slideshow=true")
    assert player.starts(1)[0]["name"] == "Welcome [otherwise].png"
    assert is_alive(player)
    assert re.findall("'(.*?)'", player.read("details")) == ["cut.mp4", "cut.pdf", "cut.png"]

    Image.new("RGB", (16, 9)).save(player.folder / "cut.png")
    player.wait(lambda: "cut.png" not in player.read("details"))
    seen = len(player.starts())
    assert [start["name"] for start in player.starts(seen + 3)[-2:]] == ["cut.png"] * 2


def test_bad_pdf_is_rejected_although_it_is_due_later(tmp_path, machine):
    machine.stand_in_for_systemd()
    init(tmp_path, sign=machine)
    add_picture(tmp_path, "good.pdf", "red")
    whole = (tmp_path / "films/good.pdf").read_bytes()
    (tmp_path / "films/cut [from 2099-01-01].pdf").write_bytes(whole[:500])
    key = b"(" + b"x" * 32 + b")"
    lock = b"/Encrypt <</Filter /Standard /V 1 /R 2 /P -4 /O %s /U %s>> /Root" % (key, key)
    (tmp_path / "films/locked.pdf").write_bytes(whole.replace(b"/Root", lock))
    save_pdf(tmp_path / "films/long.pdf", *["red"] * 101)
    output = apply(tmp_path, media_folder="films", slideshow=True, code=1)
    assert "films: 'cut [from 2099-01-01].pdf', 'locked.pdf' (damaged or locked" in output
    assert output.count("the kiosk will take over the screen, and") == 1
    assert "; 'long.pdf' (over 100 pages" in output
    assert machine.run(f"ls {COPIES}/media") == "good.pdf"
