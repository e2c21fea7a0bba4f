"""The history stores each list of dates once, and gives back the hours that it got."""

import json
import random

import pytest

from preflight.project.watch import Hours
from preflight.watch.history import (
    DAY_S,
    UP,
    DowntimeHistory,
    history_path,
    read_history,
    write_history,
)

PERIODS = ["2027-12-24 closed", "mon closed", "2027-05-15 10pm-1am", "sat 8am-9am", "sun 24 hours"]


def stored(folder, history):
    assert write_history(folder, history) is None
    return history_path(folder).read_text()


def test_generated_histories_come_back_equal(tmp_path):
    rng, history = random.Random(0), DowntimeHistory()

    def hours():
        periods = [*rng.sample(PERIODS, rng.randint(0, 3)), "9am-5pm"]
        closed = rng.choice([[], ["2027-01-01"]])
        return Hours(timezone=rng.choice(["UTC", "Asia/Tokyo"]), open=periods, closed=closed)

    for day in range(0, 900, 30):
        own = {name: [hours() for _ in range(rng.randint(0, 2))] for name in "abc"}
        history.add_pass(day * DAY_S, dict.fromkeys(own, UP), own)
        stored(tmp_path, history)
        assert read_history(tmp_path) == history


def test_dates_are_stored_once_for_each_edit_until_they_are_forgotten(tmp_path):
    def add_pass(day, dates):
        history = read_history(tmp_path)
        hours = {
            f"sign-{number}": [
                Hours(timezone="UTC", open=[*dates, f"{number}:00-23:00"], closed=["2027-01-01"])
            ]
            for number in range(10)
        }
        history.add_pass(day * DAY_S, {}, hours)
        return stored(tmp_path, history)

    first, edited = ["2027-12-24 closed"], ["2027-12-24 closed", "2027-12-31 closed"]
    for day, dates in enumerate([first, first, edited, first, edited]):
        text = add_pass(day, dates)
    assert [text.count(day) for day in ("2027-12-24", "2027-12-31", "2027-01-01")] == [2, 1, 1]
    assert "hours" not in json.loads(text)["machines"]["sign-0"]
    assert len(read_history(tmp_path).machines["sign-0"].hours) == 4
    for day in (5, 500, 501):
        text = add_pass(day, first)
    assert "2027-12-31" not in text


@pytest.mark.parametrize("lists", [[], [["9-5"], [], []], [["09:00-17:00"], [], ["Easter"]]])
def test_missing_or_bad_list_counts_as_damaged(tmp_path, lists):
    history = json.loads(stored(tmp_path, DowntimeHistory()))
    history["machines"]["a"] = {"shared_hours": [[0, [["UTC", 0, 1, 2]]]]}
    history_path(tmp_path).write_text(json.dumps(history | {"shared_lists": lists}))
    with pytest.raises(ValueError, match=r"missing|not a period|closed"):
        read_history(tmp_path)
