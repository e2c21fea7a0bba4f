"""The script that keeps ``screen_hours`` agrees with ``watch.hours``."""

import random
import subprocess
import sys
from datetime import UTC, datetime

import pytest

from preflight.builtin_actions import BUILTIN_FOLDERS
from preflight.parsing.periods import timetable
from preflight.project.watch import Hours

pytestmark = [
    pytest.mark.tier("ci"),
    pytest.mark.skipif(sys.platform != "linux", reason="needs GNU date"),
]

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


def period(rng):
    days = ",".join("-".join(rng.sample(DAYS, rng.randint(1, 2))) for _ in range(rng.randrange(3)))
    times = ["0:00", "02:30", f"{rng.randrange(24)}:{rng.randrange(60):02}", "18:00"]
    return f"{days} {rng.choice(times)}-{rng.choice([*times, '24:00'])}".strip()


@pytest.mark.parametrize("seed", range(12))
def test_generated_week(tmp_path, seed):
    rng = random.Random(seed)
    zone = rng.choice(["Europe/Berlin", "Europe/London", "Asia/Kathmandu"])
    hours = Hours(timezone=zone, open=[period(rng) for _ in range(rng.randint(1, 3))])
    start = int(datetime(2027, rng.choice([3, 10]), 26, tzinfo=UTC).timestamp())  # clocks change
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
    (tmp_path / "timetable").write_text("Tue 09:30 18:00\nFri 11:00 12:00\n")
    script = f"{ASK}moment={now.timestamp():.0f}; report 2>&1"
    command = ["sh", "-c", script, SCRIPT, "nothing", "UTC"]
    said = subprocess.check_output(command, cwd=tmp_path, input="", text=True)
    if opening:
        assert f"dark until {opening}," in said
        assert f"{now:%F %H:%M} UTC" in said
    else:
        assert said == ""
