"""The expensive tests of ``../ci/test_darkness.py``."""

import random

import pytest

from preflight.project.watch import Hours
from tests.unit.preflight.watch.ci.test_darkness import DARK, EVERY_S, LIT, WEEK, watch


def generated_hours(rng):
    days = rng.sample(["mon", "tue", "wed", "thu", "fri", "sat", "sun"], 4)
    periods = [f"{day} {rng.randint(7, 11):02}:30-{rng.choice([1, 17, 22]):02}:00" for day in days]
    return Hours(timezone="Europe/Berlin", open=periods)


@pytest.mark.parametrize("seed", range(5))
@pytest.mark.parametrize("skew_s", [-120, 120])
def test_right_kiosk_has_no_alert_and_no_downtime(seed, skew_s):
    house = generated_hours(random.Random(seed))
    passes = filter(house.is_open, (at + 60 * seed for at in WEEK))
    checks = {at: LIT if house.is_open(at + skew_s) else DARK for at in passes}
    alerted, downtime = watch(checks, [house])
    assert (alerted, downtime.uptime) == ([], 1)


@pytest.mark.parametrize("zone", ["UTC", "Asia/Tokyo", "America/New_York", "Europe/Helsinki"])
def test_wrong_zone_is_down_while_visitors_see_it_dark(zone):
    house = generated_hours(random.Random(zone))
    kiosk = Hours(timezone=zone, open=house.open)
    checks = {at: LIT if kiosk.is_open(at) else DARK for at in filter(house.is_open, WEEK)}
    # The pass at the very moment of opening is within the margin for clocks.
    dark = [at for at in checks if checks[at] is DARK and house.is_open(at - 1)]
    alerted, downtime = watch(checks, [house])
    assert set(dark) <= set(alerted)
    assert downtime.down_s == len(dark) * EVERY_S > 0
