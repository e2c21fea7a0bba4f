"""``preflight slides`` beside the player's own Lua in the real mpv, and after real applies."""

import json
import random
from datetime import datetime, timedelta

import pytest

from preflight.kiosk.schedule import judge_slides
from tests.e2e.debian13.full.test_kiosk_folders import add_picture, apply
from tests.e2e.debian13.full.test_kiosk_media import init
from tests.e2e.debian13.test_slideshow import generate_name
from tests.support.debian13 import TIMEOUT_S, Debian13
from tests.support.player import Player
from tests.support.readme import run
from tests.support.site import Site

pytestmark = [pytest.mark.xdist_group("debian13"), pytest.mark.timeout(5 * TIMEOUT_S)]

FRIDAY = datetime(2027, 3, 26)  # summer time begins on its Sunday
# Starts slideshow.lua afresh for each case, with another clock, and prints mpv's playlist.
PLAYLISTS = """
package.path = "/etc/preflight/kiosk/?.lua"
local utils, date = require("mp.utils"), os.date
for _, case in ipairs(utils.parse_json(io.open("/tmp/cases"):read("*a"))) do
  local list = io.open("/tmp/files", "w")
  for _, name in ipairs(case.names) do list:write("./", name, "\\0") end
  list:close()
  os.date = function(format, time) return date(format, time or os.time(case)) end
  package.loaded.slideshow = nil
  require("slideshow").follow_clock()
  local names = {}
  for _, entry in ipairs(mp.get_property_native("playlist")) do
    table.insert(names, entry.filename:sub(#"/srv/films/" + 1))
  end
  io.write(utils.format_json(table.concat(names, "|")), "\\n")
end
io.flush()
os.exit(0)
"""


@pytest.fixture
def machine(tmp_path):
    with Debian13(tmp_path / "machine") as machine:
        yield machine


def test_history_says_who_has_the_files_and_which_were_rejected(tmp_path, machine):
    def slides(code):
        (screen,) = json.loads(run(tmp_path, "preflight slides --exit-code --output json", code))
        return screen["delivery"], {file["name"]: file["state"] for file in screen["files"]}

    inputs = {"media_folder": "films", "slideshow": True}
    machine.stand_in_for_systemd()
    init(tmp_path, sign=machine)
    add_picture(tmp_path, "a.png", "red")
    apply(tmp_path, **inputs)
    assert slides(0) == ("present", {"a.png": "showing"})
    assert "sign: Has these files (checked on" in run(tmp_path, "preflight slides")

    add_picture(tmp_path, "b.png", "blue")
    (tmp_path / "films/cut.png").write_text("x")
    assert slides(4)[0] == "outdated"
    run(tmp_path, "preflight check site.yml")
    assert slides(4)[0] == "outdated"

    files = {"a.png": "showing", "b.png": "showing", "cut.png": "cannot_show"}
    for command in ("apply", "check", "apply"):
        run(tmp_path, f"preflight {command} site.yml", 1)
        assert slides(1) == ("present", files)
    assert "CANNOT SHOW:\n  cut.png\n      Damaged" in run(tmp_path, "preflight slides")

    (tmp_path / "films/b.png").unlink()
    assert slides(1) == ("outdated", {"a.png": "showing", "cut.png": "cannot_show"})
    add_picture(tmp_path, "cut.png", "green")
    assert slides(4) == ("outdated", {"a.png": "showing", "cut.png": "showing"})

    apply(tmp_path, **inputs)
    notice = {"uses": "preflight/linux-kiosk", "with": {"url": "about:blank"}}
    (tmp_path / "notice.yml").write_text(json.dumps({"become": True, "tasks": [notice]}))
    run(tmp_path, "preflight apply notice.yml")
    assert slides(4)[0] == "replaced"
    run(tmp_path, "preflight check site.yml")
    assert slides(4)[0] == "replaced"
    apply(tmp_path, **inputs)
    assert slides(0)[0] == "present"


def test_file_that_was_rejected_from_a_list_is_named_with_its_own_folder(tmp_path, machine):
    machine.stand_in_for_systemd()
    init(tmp_path, sign=machine)
    for name in ("town/a.png", "branch/b.png"):
        add_picture(tmp_path, name, "red")
    (tmp_path / "films/branch/a.png").write_text("x")
    apply(tmp_path, media_folder=["films/town", "films/branch"], slideshow=True, code=1)
    text = run(tmp_path, "preflight slides")
    assert "sign: Has these files" in text
    assert "CANNOT SHOW:\n  branch/a.png\n" in text
    schedule = "      Schedule: no end date."
    assert text.endswith(f"Showing:\n  town/a.png\n{schedule}\n  branch/b.png\n{schedule}")


def generate_folder(rng, size):
    def path(number):
        folder = f"A{generate_name(rng)}/" * (rng.random() < 0.3)
        suffix = rng.choice([".png", ".png", ".mp4", " [otherwise].jpg", ".srt", ".mp3"])
        return f"{folder}{number}{generate_name(rng)}{suffix}"

    return list(map(path, range(size)))


def generate_moment(rng):
    """Most periods begin and end on the half hour, so take that or the minute before."""
    half_hours = rng.randrange(rng.choice([7, 48]))  # often in a night that began the day before
    at = FRIDAY + timedelta(rng.randrange(5), minutes=30 * half_hours - rng.randint(0, 1))
    return generate_moment(rng) if is_skipped(at) else at


def is_skipped(at):
    """Return whether summer time leaves this reading out."""
    return (at.month, at.hour, at.weekday()) == (3, 2, 6) and at.day > 24


def playlists(machine, cases):
    """Return the names that the player has due, for each pair of names and a moment."""
    fields = ("names", "year", "month", "day", "hour", "min")
    asked = [dict(zip(fields, (names, *at.timetuple()), strict=False)) for names, at in cases]
    (machine.root / "tmp/cases").write_text(json.dumps(asked))
    (Player(machine).folder / "playlists.lua").write_text(PLAYLISTS)
    answers = machine.run(
        "cd /srv/films; TZ=Europe/Berlin PREFLIGHT_SLIDES=/tmp timeout 100 "
        "mpv --idle --really-quiet --script=playlists.lua"
    )
    return [set(json.loads(line).split("|")) - {""} for line in answers.splitlines()]


def test_command_and_player_agree_on_generated_names_and_moments(tmp_path, machine):
    rng, site = random.Random(1), Site(tmp_path / "site")
    folders = {f"sign{number}": generate_folder(rng, 8) for number in range(20)}
    site.targets(*folders)
    inputs = {"media_folder": "{{ target.name }}", "slideshow": True}
    site.playbook({"uses": "preflight/linux-kiosk", "with": inputs})
    for folder, names in folders.items():
        for name in names:
            site.write(f"{folder}/{name}", "x")
    cases, expected = [], []
    for at in (generate_moment(rng) for _ in range(5)):
        for screen in json.loads(site.run("slides", "--at", str(at), "--output", "json")):
            cases.append((folders[screen["target"]], at))
            expected.append({f["name"] for f in screen["files"] if f["state"] == "showing"})

    # Many more cases, without the command's cost. They also try each promise of a later time.
    states = set()
    for _ in range(2500):
        names = [name for name in generate_folder(rng, 3) if not name.endswith((".srt", ".mp3"))]
        at = generate_moment(rng)
        slides = judge_slides(dict.fromkeys(names, ""), None, at, slideshow=True)
        states.update(slide.state for slide in slides)
        cases.append((names, at))
        expected.append({slide.name for slide in slides if slide.state == "showing"})
        for name, _, _, next_at in slides:
            if next_at and not is_skipped(next_at):
                cases += [([name], next_at), ([name], next_at - timedelta(minutes=1))]
                expected += [{name}, set()]

    for case, due, showing in zip(cases, playlists(machine, cases), expected, strict=True):
        assert showing == due, case
    assert len(states) == 6


def test_earlier_version_of_a_damaged_file_keeps_the_fallback_off(tmp_path, machine):
    machine.stand_in_for_systemd()
    init(tmp_path, sign=machine)
    for name in ("a.png", "z [otherwise].png"):
        add_picture(tmp_path, name, "red")
    apply(tmp_path, media_folder="films", slideshow=True)
    for name in ("a.png", "new.png"):
        (tmp_path / "films" / name).write_text("x")
    apply(tmp_path, media_folder="films", slideshow=True, code=1)
    (screen,) = json.loads(run(tmp_path, "preflight slides --output json"))
    assert screen["bad_news"] == []
    assert [(file["state"], file["earlier_version"]) for file in screen["files"]] == [
        ("cannot_show", "showing"),
        ("cannot_show", None),
        ("fallback", None),
    ]
    assert "NOTHING SHOWS" not in run(tmp_path, "preflight slides")


def test_screen_that_has_the_files_but_does_not_answer_is_not_showing(tmp_path, machine):
    machine.stand_in_for_systemd()
    init(tmp_path, sign=machine)
    add_picture(tmp_path, "a.png", "red")
    apply(tmp_path, media_folder="films", slideshow=True)
    assert "Showing:\n  a.png" in run(tmp_path, "preflight slides")

    machine.run("ln -sf /bin/false /usr/sbin/sshd")  # each new connection is closed at once
    run(tmp_path, "preflight apply site.yml", 1)
    (screen,) = json.loads(run(tmp_path, "preflight slides --output json"))
    assert screen["delivery"] == "present"
    text = run(tmp_path, "preflight slides")
    assert "sign: DID NOT ANSWER" in text
    assert "Should show:\n  a.png" in text
