"""The expensive tests of ``../test_slides.py``."""

import json

import pytest

from preflight.history.target_history import Health, Result
from preflight.records.last_seen import Sighting
from tests.e2e.cli.test_slides import AT, kiosk, remember, zone
from tests.e2e.cli.test_slides import site as site
from tests.support.command import RunningCommand

LIST = """
Screens: north, south
=====================
On Tuesday 2 March 2027 at 12:00 (Europe/Berlin)
  north: NOT KNOWN to have these files.
  south: NOT KNOWN to have these files.
      To send the files, wait for the next update, or ask your technician to apply site.yml.

CANNOT SHOW:
  Talk.pptx
      Save it as PDF, or export the slides as PNG or MP4.
      Schedule: no end date.

Should show:
  2 Café.png
      Schedule: no end date.
  10 Map.pdf
      Schedule: no end date.

Should show at other times:
  Story [sat 10.00-11.00].png
      Next on Saturday 6 March 2027 at 10:00.
      Schedule: no end date; only on Saturday, and only from 10:00 to 11:00 o'clock.

Starts later:
  Fair [from 2027-04-01]/a.png
      From Thursday 1 April 2027 at 00:00.
      Schedule: from Thursday 1 April 2027, no end date.

Fallback, for when nothing else shows:
  Welcome [otherwise].png
      Schedule: no end date; only when nothing else shows.

Expired:
  Sale [until 2027-03-01].png
      Schedule: until Monday 1 March 2027.
"""


def screens(site, *args):
    return json.loads(site.run("slides", "--output", "json", *args))


def states(screen):
    return {file["name"]: file["state"] for file in screen["files"]}


def test_screens_with_the_same_answer_share_one_list(site):
    names = ["10 Map.pdf", "2 Café.png", "Talk.pptx", "Story [sat 10.00-11.00].png"]
    names += ["Fair [from 2027-04-01]/a.png", "Sale [until 2027-03-01].png"]
    names += ["Thumbs.db", "notes.txt", "2 Café.mp3", "#recycle/old.png", ".hidden.png"]
    for name in names:
        site.write(f"slides/{name}", "x")
    site.playbook(zone("Europe/Berlin"), kiosk())
    made, _, text = site.run("slides", "--at", "2027-03-02").partition("\n")
    assert made.startswith("This list was made on ")
    assert text == LIST


def test_each_screen_follows_its_own_zone_and_hours(site):
    site.playbook(
        zone("Asia/Tokyo"),
        kiosk(screen_hours="mon-fri 9am-5pm"),
        zone("{{ zone }}"),
        zone("UTC", when="1 > 2"),
    )
    north, south = screens(site, "--at", "2027-03-02T10:00Z")
    assert (north["at"], north["is_on"]) == ("2027-03-02T11:00:00", True)
    assert (south["at"], south["is_on"]) == ("2027-03-02T05:00:00", False)
    assert [[*states(each).values()] for each in (north, south)] == [["showing"], ["fallback"]]
    assert site.run("slides", "--at", "2027-03-02 08:59").count("The screen is off") == 2


def test_blank_screen_gets_a_next_step(site):
    (site.folder / "slides/Welcome [otherwise].png").unlink()
    assert "NO SLIDES. Put images" in site.run("slides")
    site.write("slides/a [until 2020-01-01].png", "x")
    assert "NOTHING SHOWS at this time.\nTo fill such gaps" in site.run("slides")
    site.write("slides/b.docx", "x")
    assert "NOTHING SHOWS at this time.\nCorrect the files" in site.run("slides")


def test_assumed_zone_is_named(site):
    args = ["slides", "--at", "2027-03-02T10:00Z"]
    with RunningCommand(site.folder, args, before=["env", "TZ=Asia/Tokyo"]) as command:
        assert "at 19:00 (assuming the time zone JST" in command.end().out


def test_exit_code_puts_a_bad_file_before_a_machine_that_lacks_files(site):
    site.run("slides", "--exit-code", code=4)
    site.write("slides/a\x1b[31m.png", "x")
    assert "  a\\x1b[31m.png\n      Correct the" in site.run("slides", "--exit-code", code=1)
    site.run("slides")


def test_without_slideshow_brackets_are_text_and_pdfs_cannot_show(site):
    site.write("slides/a.pdf", "x")
    site.write("slides/b [until 2020-01-01].png", "x")
    site.playbook(kiosk(slideshow=False))
    assert [*states(screens(site)[0]).values()] == ["cannot_show", "showing", "showing"]


def test_named_playbook_has_only_its_own_screens(site):
    site.write("films/a.mp4", "x")
    playbook = {"targets": "south", "tasks": [kiosk(media_folder="films")]}
    site.write("films.yml", json.dumps(playbook))
    (screen,) = screens(site, "films.yml")
    assert (screen["target"], states(screen)) == ("south", {"a.mp4": "showing"})


def test_list_says_that_a_broken_playbook_may_hide_screens(site):
    site.playbook(kiosk(), targets="north")
    site.write("films.yml", "{targets: south, tasks: [{whit: 1}]}")
    output = site.run("slides")
    assert "SOME SCREENS MAY BE MISSING" in output
    assert "Screen: north" in output
    assert "films.yml:1" in output


def test_list_of_folders_is_judged_as_one_and_keeps_its_order(site):
    for name in ("share/town/b.png", "share/town/c [sat].png", "north/b.png", "old/north/a.png"):
        site.write(name, "x")
    site.playbook(kiosk(media_folder=["share/town", "north", "slides"]))
    assert [*states(screens(site)[0]).items()][::2] == [
        ("town/b.png", "showing"),
        ("north/b.png", "showing"),
    ]
    assert states(screens(site)[0])["slides/Welcome [otherwise].png"] == "fallback"
    site.playbook(kiosk(media_folder=["old/north", "north"]))
    assert [*states(screens(site)[0])] == ["old/north/a.png", "north/b.png"]


def health(verdict, **fields):
    return {"site.yml": Health(verdict, "the cause", AT, "1", "site.yml", **fields)}


def results(*statuses):
    return [Result(AT, each, "apply", "site.yml", each, message="the cause") for each in statuses]


@pytest.mark.parametrize(
    ("kind", "words", "known"),
    [
        ("offline", "DID NOT ANSWER", {"sighting": Sighting(checked_at=AT, error="the cause")}),
        (
            "no_login",
            "COULD NOT BE LOGGED IN TO",
            {"sighting": Sighting(checked_at=AT, error="the cause", login_failed=True)},
        ),
        ("unhealthy", "FAILED A HEALTH CHECK", {"health": health("unhealthy")}),
        ("failed", "UPDATE FAILED", {"results": results("failed")}),
    ],
)
def test_line_starts_with_the_bad_news_that_status_has(site, kind, words, known):
    remember(site, **known)
    assert json.loads(site.run("status", "north", "--output", "json"))[0]["state"] == kind
    text = site.run("slides", "--exit-code", code=4)
    assert f"  north: {words} on Tuesday 2 March 2021 at 12:15." in text
    assert "wait" not in text
    (news,) = screens(site)[0]["bad_news"]
    assert (news["kind"], news["detail"]) == (kind, "the cause")


@pytest.mark.parametrize(
    "known", [{"health": health("healthy", is_closed=True)}, {"results": results("ok", "failed")}]
)
def test_closed_screen_and_mended_failure_are_no_bad_news(site, known):
    remember(site, **known)
    assert screens(site)[0]["bad_news"] == []
    assert "wait for the next update" in site.run("slides")


def test_name_that_is_not_utf_8_is_listed(site):
    site.write("slides/caf\udce9.png", "x")
    assert "  caf\\udce9.png" in site.run("slides")
    assert len(screens(site)[0]["files"]) == 2
