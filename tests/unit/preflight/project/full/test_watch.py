"""The expensive tests of ``../ci/test_watch.py``."""

from datetime import datetime

import pytest

from preflight.project.watch import Hours


@pytest.mark.parametrize(
    ("period", "utc", "is_open"),
    [
        ("tue-sun 9:30-18:00", "2027-01-05 08:29", False),
        ("tue-sun 9:30-18:00", "2027-01-05 08:30", True),
        ("tue-sun 9:30-18:00", "2027-01-05 17:00", False),
        ("tue-sun 9:30-18:00", "2027-01-04 12:00", False),
        ("Sat-Mon, wed 00:00-24:00", "2027-01-04 22:59", True),
        ("Sat-Mon, wed 00:00-24:00", "2027-01-04 23:00", False),
        ("sun 20:00-02:00", "2027-01-04 00:59", True),  # Monday morning
        ("sun 20:00-02:00", "2027-01-03 00:59", False),
        ("20:00-02:00", "2027-12-24 23:30", True),  # it began the day before the closed date
        ("20:00-02:00", "2027-12-25 23:30", False),
        ("09:00-18:00", "2027-03-27 07:30", False),  # the last day of winter time
        ("09:00-18:00", "2027-03-28 07:30", True),
        ("24/7; mon closed", "2027-01-04 12:00", False),
        ("8pm-2am; mon closed", "2027-01-04 00:30", True),
        ("8pm-2am; mon closed", "2027-01-05 00:30", False),
        ("mon closed; 2027-01-04 9am-5pm", "2027-01-04 12:00", True),
        ("24/7; 2027-01-04 9am-11am", "2027-01-04 12:00", False),
        ("24/7; 2027-01-02 to 2027-01-04 off; 2027-01-04 9am-5pm", "2027-01-04 12:00", False),
        ("2027-01-03 8pm-2am; 2027-01-04 closed", "2027-01-04 00:30", True),
        ("2027-12-25 9am-5pm", "2027-12-25 12:00", False),
        ("sat 22:00-02:30", "2027-03-28 00:59", True),  # 02:30 does not exist that night
        ("sat 22:00-02:30", "2027-03-28 01:00", False),
        ("sat 22:00-03:00", "2027-10-31 01:59", True),  # the second 02:59
        ("sat 22:00-03:00", "2027-10-31 02:00", False),
    ],
)
def test_hours_follow_the_wall_clock(period, utc, is_open):
    hours = Hours(timezone="Europe/Berlin", open=[period], closed=["2027-12-25"])
    assert hours.is_open(datetime.fromisoformat(f"{utc}Z").timestamp()) is is_open
