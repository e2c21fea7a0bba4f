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


def period(rng):
    days = ",".join("-".join(rng.sample(DAYS, rng.randint(1, 2))) for _ in range(rng.randrange(3)))
    times = ["0:00", "02:30", f"{rng.randrange(24)}:{rng.randrange(60):02}", "18:00"]
    return f"{days} {rng.choice(times)}-{rng.choice([*times, '24:00'])}".strip()


def exception(rng, month):
    first = date(2027, month, rng.randint(25, 31))
    dates = rng.choice([first, f"{first} to {first + timedelta(2)}"])
    times = period(rng).split()[-1]
    return rng.choice([f"{dates} {times}", f"{dates} closed", f"{rng.choice(DAYS)} closed"])


@pytest.mark.full_except("24")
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
