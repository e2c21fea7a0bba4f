"""What the controller says about brackets. ``debian13/test_slideshow.py`` compares the player."""

import itertools
import re

import pytest

from preflight.action_rules import Folder
from preflight.kiosk.media import RULES
from preflight.kiosk.slide_names import read_brackets
from preflight.parsing.written_hours import read_hours


def test_parts_are_read_as_staff_type_them():
    name = "Sale [ 30 S,UNTIL  2027-03-14 ] [Tues \u2013 Friday, sun; 9.00 - 12:00].pdf"
    assert read_brackets(name) == [
        ("seconds", "30s"),
        ("until", "2027-03-14"),
        ("days", "tues-friday"),
        ("days", "sun"),
        ("times", "9.00-12:00"),
    ]


@pytest.mark.parametrize(
    ("standard", "spellings"),
    [
        (
            "from 2027-03-04 until 2027-03-04",
            ["2027-03-04", "2027-3-4", "04.03.2027", "4. 3. 2027"],
        ),
        ("until 2027-03-14", ["until 14.03.2027", "to 2027-3-14"]),
        (
            "from 2027-03-01 until 2027-03-14",
            [
                *(
                    "2027-03-01 to 2027-03-14",
                    "From 2027-03-01 TO 2027-03-14",
                    "2027-3-1-2027-3-14",
                ),
                *("1.3.2027 until 14.3.2027", "from 01.03.2027 \u2013 14.03.2027"),
            ],
        ),
        ("mon-fri", ["mo-fr", "Mo to Fri", "from mon to fr"]),
        ("sat sun", ["sa, su"]),
        ("11:00-14:00", ["11am-2pm", "from 11 a.m. to 2 P.M.", "11.00\u202fAM-14:00"]),
        ("00:30-12:00", ["12.30am-12pm"]),
        ("10.03-14.03", ["10.03 to 14.03"]),
        ("120s", ["2min", "2 minutes", "120 sec"]),
        ("from 2027-03-14 until 2027-03-14 22:00-02:00 60s", ["14.03.2027, 10pm-2am, 1 min"]),
    ],
)
def test_other_spellings_give_the_standard_parts(standard, spellings):
    for spelling in spellings:
        assert read_brackets(f"[{spelling}]") == read_brackets(f"[{standard}]"), spelling


def test_am_and_pm_mean_what_they_mean_in_the_screens_hours():
    times = [f"{hour}{rest}" for hour in (1, 9, 12) for rest in ("am", "pm", ".30am", ":05 pm")]
    for start, end in itertools.permutations([*times, "17:00", "00:15"], 2):
        assert read_brackets(f"[{start}-{end}]") == [("times", *read_hours(f"{start}-{end}"))]


@pytest.mark.parametrize(
    ("name", "cause"),
    [
        ("[until 2027-03-14", "in pairs"),
        ("(from 2027-03-14]", "in pairs"),
        ("[ ]", "empty"),
        ("[1]", "cannot read '1'"),
        ("[0s]", "cannot read"),
        ("[9.00-5.00]", "both have am or pm"),
        ("[9-5pm]", "both have am or pm"),
        ("[7.00-9pm]", "both have am or pm"),
        ("[13pm-2pm]", "both have am or pm"),
        ("[2pm]", "both have am or pm"),
        ("[03/04/2027]", "real date"),
        ("[03-04-2027]", "real date"),
        ("[03.04.27]", "real date"),
        ("[2027.03.04]", "real date"),
        ("[03.14.2027]", "real date"),
        ("[1.3.-14.3.2027]", "real date"),
        ("[from 01.03 until 14.03]", "real date"),
        ("[from monday]", "real date"),
        ("[2027-03-14, 2027-03-21]", "copy the file"),
        ("[14.03.2027 to 01.03.2027]", "ends before"),
        ("[2m]", "cannot read"),
        ("[1min 30s]", "two durations"),
        ("[until 2027-02-29]", "real date"),
        ("[from 2027-03-02 until 2027-03-01]", "ends before"),
        ("[10s 20s]", "two durations"),
        ("[mon 09.00-12.00, tue 14.00-16.00]", "days are split up"),
        ("[09.00-12.00 mon 14.00-16.00]", "times are split up"),
        ("[otherwise otherwise]", "twice"),
        ("[12 Jan 2027]", "real date in digits"),
        ("[Jan 11-15 2027]", "real date in digits"),
        ("[11-15 January 2027]", "real date in digits"),
        ("[til 31.1.27]", "until 14.03.2027"),
        ("[10-11am 2027-03-14]", "10am-11am"),
        ("[till 2027-03-14]", "'till': write 'from' or 'until' before the date"),
        ("[1.3.2027 bis 14.3.2027]", "'bis': write 'from' or 'until' before the date"),
        ("[weekends 2027-03-14]", "sat, sun"),
        ("[weekends]", "sat, sun"),
        ("[tue & thu]", "sat, sun"),
        ("[final]", "round brackets"),
    ],
)
def test_doubtful_brackets_are_refused_with_their_cause(name, cause):
    with pytest.raises(ValueError, match=cause) as refusal:
        read_brackets(name)
    for example in re.findall(r"\[\w[^][]*\]", str(refusal.value)):
        assert read_brackets(example)


@pytest.mark.parametrize(
    ("name", "is_refused"),
    [
        ("Fair [01.03-14.03].png", True),
        ("Fair [sat 1.03 to 14.03 20s].pdf", True),
        ("[20.12-02.01]/Greeting.png", True),
        ("Fair [01.03.2027-14.03.2027].png", False),
        ("Talk [10.05am-12.10pm].png", False),
        ("Talk [10:05-12:10].png", False),
        ("Talk [10.05-12.15].png", False),
        ("Open [09.00-17.00].png", False),
        ("Night [00.05-02.10].png", False),
    ],
)
def test_slide_is_refused_if_its_times_could_be_dates(name, is_refused):
    refused = RULES.trial.refused_names(Folder("slides", [name], frozenset(["slideshow"])))
    assert ("could be dates or times" in refused.get(name, "")) is is_refused
    assert not RULES.trial.refused_names(Folder("videos", [name.replace(".pdf", ".png")]))
