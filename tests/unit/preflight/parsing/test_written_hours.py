"""Hours as people write them, for the screen and the watcher."""

import calendar
import random
import sys
from datetime import date, timedelta
from itertools import combinations

import msgspec
import pytest
import yaml

from preflight.kiosk.inputs import screen_periods
from preflight.parsing.periods import parse_period, timetable
from preflight.parsing.written_hours import is_from_door_sign, read_hours
from preflight.project.watch import Hours
from preflight.templating.template import Scope, render
from preflight.watch.history import Machine
from tests.support.pages import ROOT

CLEAR = {
    "Monday\u2013Friday: 9 a.m. \u2013 5:30\u202fP.M.": ["mon-fri 09:00-17:30"],
    "Tues. to Thurs., 9.30-18.00;": ["tue-thu 9:30-18:00"],
    "Sat & Sundays 12 noon-midnight": ["sat,sun 12:00-00:00"],
    "daily 9am-17:00, TH 9am-8pm": ["mon-sun 09:00-17:00", "thu 09:00-20:00"],
    "Mo 9am-12pm\nMo 1pm-5pm": ["mon 09:00-12:00", "mon 13:00-17:00"],
    "Mo 09:00-12:00,14:00-18:00": ["mon 09:00-12:00", "mon 14:00-18:00"],
    "Mo 9am-noon, 1pm-5pm; Tu 8am-11 a.m., 1pm-5pm": [
        "mon 09:00-12:00",
        "mon 13:00-17:00",
        "tue 08:00-11:00",
        "tue 13:00-17:00",
    ],
    "Monday: Closed\r\nTuesday\t10 AM-5 PM": ["mon closed", "tue 10:00-17:00"],
    "Mo off, Tu - Open 24 hours, closed on Sundays": [
        "mon closed",
        "tue 00:00-24:00",
        "sun closed",
    ],
    "24/7, 2027-12-24, 2027-12-31: closed": ["mon-sun 00:00-24:00", "2027-12-24,2027-12-31 closed"],
    "2020-01-01 \u2013 2020-12-31 10am-1am": ["2020-01-01 to 2020-12-31 10:00-01:00"],
    "1pm-5pm; 2027-05-15 9am-11am, 1pm-5pm": [
        "13:00-17:00",
        "2027-05-15 09:00-11:00",
        "2027-05-15 13:00-17:00",
    ],
}
UNCLEAR = {
    "24-hour clock": ["9-5", "1:00-5pm", "9am-5:00", "9-5pm", "13pm-2am", "T 9am-5pm", ";", ""],
    "begin it with its days": [
        "mon 9am-12pm; 1pm-5pm",
        "mon 9am-12pm\n1pm-5pm",
        "mon off, 1pm-5pm",
    ],
    "overlap": [
        "mon-fri 9am-5pm; wed 9am-1pm",
        "9am-5pm; thu 12pm-8pm",
        "2027-05-15 9am-5pm, 1pm-6pm",
    ],
    "24/7": ["Sun closed", ["2027-12-25 closed", "mon off"], "mon 9am-5pm; mon off"],
    "name the days": ["closed", "mon 9am-5pm, closed", "24/7; Dec 25 off"],
    "list their dates": ["24/7; PH off", "Su,PH 10:00-12:00"],
    "quotes": [["24/7", "2027-12-24", "2027-12-25 closed"], ["sat", "sun 9am-5pm"]],
    "write dates": ["24.12.2027 closed", "from 2027-12-24 closed", "9999-12-31 9am-5pm"],
    "not a date": ["2027-02-29 9am-5pm"],
    "ends before": ["2027-12-24 to 2027-01-02 closed"],
    "over a year": ["2027-01-01 to 2028-01-02 closed"],
}


@pytest.mark.parametrize("text", CLEAR)
def test_screen_and_watcher_get_the_same_standard_periods(text):
    assert screen_periods(text)[0] == Hours(timezone="UTC", open=text).open == CLEAR[text]
    assert read_hours(CLEAR[text]) == CLEAR[text]


@pytest.mark.parametrize("advice", UNCLEAR)
def test_unclear_hours_are_refused(advice):
    for text in UNCLEAR[advice]:
        with pytest.raises(ValueError, match=advice):
            read_hours(text)


def test_periods_of_0_12_stay_as_they_are_and_other_spellings_mean_the_same():
    rng, standard = random.Random(1), []
    for _ in range(500):
        days = rng.choices(list(calendar.day_name), k=3)
        times = [(rng.randrange(24), rng.choice([0, 5, 30])) for _ in range(2)]
        form = rng.choice(["{}-{},{} ", "{}, {}  ", "{} ", ""])
        old = form.format(*(rng.choice([day, day.lower()])[:3] for day in days))
        old += rng.choice(["-", " - "]).join(f"{h:0{rng.randint(1, 2)}}:{m:02}" for h, m in times)
        new = form.format(*(day.upper()[: rng.choice([2, 3, 9])] for day in days))
        new += "\u2013".join(f"{h % 12 or 12}:{m:02}{'ap'[h // 12]}m" for h, m in times)
        assert timetable(read_hours(new)) == timetable([old]), new
        standard.append(old)
    assert read_hours(standard) == standard


def test_one_text_is_refused_exactly_if_a_period_cuts_into_an_earlier_one():
    rng, refused = random.Random(2), 0
    for _ in range(500):
        days = rng.choices(["mon", "mon-fri", "sun", "2027-05-15", "2027-05-14 to 2027-05-16"], k=3)
        times = ["08:00", "08:01", "12:00", "17:59", "18:00"]
        periods = [*dict.fromkeys(f"{it} {rng.choice(times)}-{rng.choice(times)}" for it in days)]
        if any(
            first.days & second.days and first.span[0] < minute < first.span[1]
            for first, second in combinations(map(parse_period, periods), 2)
            for minute in second.span
        ):
            refused += 1
            with pytest.raises(ValueError, match="overlaps"):
                read_hours("; ".join(periods))
        else:
            assert read_hours("; ".join(periods)) == periods
    assert 100 < refused < 400


def test_work_grows_in_line_with_the_dates():
    def lines_run(year, count):
        text = "; ".join(f"{date(year, 1, 1) + timedelta(day)} 9am-5pm" for day in range(count))
        lines, tracer = 0, sys.gettrace()

        def count_line(*_):
            nonlocal lines
            lines += 1
            return count_line

        sys.settrace(count_line)
        try:
            read_hours(text)
        finally:
            sys.settrace(tracer)
        return lines

    lines_run(2100, 1)  # compiles the patterns
    assert lines_run(2101, 300) < 11 * lines_run(2102, 30)


def test_history_with_a_bad_period_counts_as_damaged():
    with pytest.raises(msgspec.ValidationError, match="not a period"):
        msgspec.convert({"hours": [[0, [{"timezone": "UTC", "open": ["9-5"]}]]]}, Machine)


def test_door_sign():
    doubtful = ["Monday 9.00-5.00", "12:59 - 9:00", "1:00-5:00"]
    assert all(map(is_from_door_sign, read_hours(doubtful)))
    assert not any(map(is_from_door_sign, read_hours(["13:00-1:00", "9:30-01:00", "9am-1am"])))


@pytest.mark.parametrize("hours", [[], "", " ", "9am-5pm", ["9am-5pm"]])
def test_only_empty_hours_remove_the_timetable(hours):
    action = yaml.safe_load((ROOT / "core/preflight/launchers/linux-hours/action.yml").read_text())
    (task,) = (task for task in action["tasks"] if task["name"] == "Remove the timetable")
    scope = Scope(vars={"state": "present", "screen_hours": hours})
    assert screen_periods(hours)[1] == ""
    assert render("{{ " + task["when"] + " }}", scope) is ("9am" not in str(hours))
