"""A file's state at a moment. ``debian13/test_slides_command.py`` compares the player."""

from datetime import datetime

import pytest

from preflight.kiosk.schedule import judge_slides
from preflight.parsing.periods import Calendar

TUESDAY = datetime(2027, 3, 2, 12, 0)
HOURS = ["tue-sat 10:00-18:00", "2027-03-03 closed", "2027-05-03 20:00-01:00"]


def judge(*names, hours=(), at=TUESDAY, slideshow=True):
    calendar = Calendar(hours) if hours else None
    return judge_slides(dict.fromkeys(names, ""), calendar, at, slideshow=slideshow)


@pytest.mark.parametrize(
    ("name", "state", "detail"),
    [
        ("plain", "showing", ""),
        ("[until 2027-03-02 12.00-12.01]", "showing", ""),
        ("[11.00-12.00]", "other_times", "2027-03-04 11:00"),
        ("[wed]/[8.00-10.30]", "other_times", "2027-03-10 10:00"),
        ("[mon]", "other_times", "2027-05-03 20:00"),
        ("[from 2027-03-07]", "later", "2027-03-09 10:00"),
        ("[from 9999-12-31]", "later", "9999-12-31 10:00"),
        ("[until 2027-03-01]/a", "expired", ""),
        ("[until 2027-03-03 11.00-12.00]", "expired", ""),
        ("[otherwise until 2027-03-01]", "expired", ""),
        ("[otherwise sat]", "fallback", ""),
        ("[sun]", "cannot_show", "the screen is off"),
        ("[from 2027-03-03 until 2027-03-03]", "cannot_show", "the screen is off"),
        ("[tue]/[wed]", "cannot_show", "rule each other out"),
        ("[from 2027-04-01]/[until 2027-03-20]", "cannot_show", "rule each other out"),
        ("[untill]/a", "cannot_show", "cannot read 'untill'"),
    ],
)
def test_state_follows_the_brackets_and_the_hours(name, state, detail):
    (slide,) = judge(name, hours=HOURS)
    assert slide.state == state
    assert detail in f"{slide.reason} {slide.next_at}"


def test_night_belongs_to_the_day_on_which_it_starts():
    assert judge("[until 2027-03-01 22.00-02.00]", at=TUESDAY.replace(hour=1))[0].state == "showing"


def test_fallback_shows_only_on_a_lit_screen_with_nothing_else():
    def states(*names, **keys):
        return [slide.state for slide in judge("[otherwise]", *names, **keys)]

    assert states("a") == ["fallback", "showing"]
    assert states("[sat]", "[x]") == ["showing", "other_times", "cannot_show"]
    assert states("a", hours=["sat 10:00-18:00"]) == ["fallback", "other_times"]


def test_file_without_an_end_never_expires():
    assert judge("a", hours=["2027-03-01 10:00-18:00"])[0].state == "cannot_show"


def test_brackets_mean_nothing_without_slideshow():
    slides = judge("[x]", "[until 2020-01-01]", "[otherwise]", slideshow=False)
    assert {slide.state for slide in slides} == {"showing"}
