"""The expensive tests of ``../ci/test_hours.py``."""

import subprocess
from datetime import UTC, datetime

import pytest

from preflight.parsing.periods import timetable
from tests.unit.preflight.builtin_actions.ci.test_hours import ASK, SCRIPT
from tests.unit.preflight.builtin_actions.ci.test_hours import pytestmark as pytestmark


def report(folder, periods, now):
    (folder / "timetable").write_text("\n".join(timetable(periods)))
    script = f"{ASK}moment={now.timestamp():.0f}; report 2>&1"
    command = ["sh", "-c", script, SCRIPT, "nothing", "UTC"]
    return subprocess.check_output(command, cwd=folder, input="", text=True)


@pytest.mark.parametrize(
    ("day", "hour", "opening"),
    [
        (4, 12, "Tue 09:30"),
        (5, 9, "Tue 09:30"),
        (5, 12, ""),
        (5, 18, "Fri 11:00"),
        (10, 1, "Tue 09:30"),
    ],
)
def test_warning_says_when_the_screen_comes_on(tmp_path, day, hour, opening):
    now = datetime(2027, 1, day, hour, tzinfo=UTC)  # the 4th is a Monday
    said = report(tmp_path, ["tue 09:30-18:00", "fri 11:00-12:00"], now)
    if opening:
        assert f"dark until {opening}," in said
        assert f"{now:%F %H:%M} UTC" in said
    else:
        assert said == ""


@pytest.mark.parametrize(
    ("periods", "end"),
    [
        (["tue-sun 10:00-18:00", "2027-12-24 to 2027-12-26 closed"], "until Tue 10:00"),
        (["10:00-18:00", "2027-12-24 14:00-15:00"], "until Fri 14:00"),
        (["fri 10:00-18:00", "2027-12-24 to 2027-12-31 closed"], "until Fri 2028-01-07 10:00"),
        (["fri 10:00-11:00"], "until Fri 2027-12-31 10:00"),
        (["2029-03-01 09:00-10:00"], "until Thu 2029-03-01 09:00"),
        (["2027-12-24 09:00-10:00"], "from now on"),
    ],
)
def test_warning_follows_the_dates(tmp_path, periods, end):
    assert f"dark {end}," in report(tmp_path, periods, datetime(2027, 12, 24, 12, tzinfo=UTC))
