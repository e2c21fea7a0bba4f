"""The script that keeps ``screen_hours`` agrees with ``watch.hours``."""

import random
import subprocess
import sys
from datetime import UTC, date, datetime, timedelta

import pytest

from preflight.builtin_actions import BUILTIN_FOLDERS
from preflight.parsing.periods import timetable
from preflight.project.watch import Hours

pytestmark = pytest.mark.skipif(sys.platform != "linux", reason="needs GNU date")

SCRIPT = BUILTIN_FOLDERS[1] / "linux-hours/hours.sh"
# With an unknown command, the script only defines its functions.
ASK = """
. "$0"
timetable=timetable zone=$2
date() { TZ=$zone command date -d "@$moment" "$@"; }
while read -r moment; do is_closed && echo False || echo True; done
"""
DAYS = ["mon", "Tue", "wed", "thu", "fri", "sat", "sun"]
WEEK_S = 7 * 86400


def report(folder, periods, now):
    (folder / "timetable").write_text("\n".join(timetable(periods)))
    script = f"{ASK}moment={now.timestamp():.0f}; report 2>&1"
    command = ["sh", "-c", script, SCRIPT, "nothing", "UTC"]
    return subprocess.check_output(command, cwd=folder, input="", text=True)


def period(rng):
    days = ",".join("-".join(rng.sample(DAYS, rng.randint(1, 2))) for _ in range(rng.randrange(3)))
    times = ["0:00", "02:30", f"{rng.randrange(24)}:{rng.randrange(60):02}", "18:00"]
    return f"{days} {rng.choice(times)}-{rng.choice([*times, '24:00'])}".strip()


def exception(rng, month):
    first = date(2027, month, rng.randint(25, 31))
    dates = rng.choice([first, f"{first} to {first + timedelta(2)}"])
    times = period(rng).split()[-1]
    return rng.choice([f"{dates} {times}", f"{dates} closed", f"{rng.choice(DAYS)} closed"])


@pytest.mark.parametrize("seed", range(30))
def test_generated_week(tmp_path, seed):
    rng = random.Random(seed)
    zone = rng.choice(["Europe/Berlin", "Europe/London", "Asia/Kathmandu"])
    month = rng.choice([3, 10])  # clocks change
    periods = [period(rng) for _ in range(rng.randint(1, 3))]
    if exceptions := [exception(rng, month) for _ in range(seed % 6)]:
        periods += [*exceptions, "2020-01-01 09:00-10:00"]  # so that they never only close
    hours = Hours(timezone=zone, open=periods)
    start = int(datetime(2027, month, 26, tzinfo=UTC).timestamp())
    moments = rng.sample(range(start, start + WEEK_S), 15)
    for point in hours.turning_points(start, start + WEEK_S):
        if hours.is_open(point - 1) != hours.is_open(point):
            moments += [point - 1, point]

    (tmp_path / "timetable").write_text("\n".join(timetable(hours.open)))
    answers = subprocess.check_output(
        ["sh", "-c", ASK, SCRIPT, "nothing", zone],
        cwd=tmp_path,
        input="".join(f"{moment}\n" for moment in moments),
        text=True,
    )
    assert answers.split() == [str(hours.is_open(moment)) for moment in moments], hours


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
