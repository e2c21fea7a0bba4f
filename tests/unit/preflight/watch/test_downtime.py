"""The history of passes, against a model that counts minutes."""

import random
from collections import Counter
from datetime import datetime
from types import SimpleNamespace

import msgspec
import pytest

from preflight.project.watch import Hours, WatchConfig
from preflight.watch.downtime import timelines
from preflight.watch.history import DAY_S, NOT_KNOWN, UP, DowntimeHistory
from preflight.watch.observation import Finding
from preflight.watch.recording import verdict_of
from preflight.watch.schedule import Outcome

HOURS = [
    [],
    [Hours(timezone="Europe/Berlin", open=["tue-sun 09:30-18:00"], closed=["2027-03-26"])],
    [Hours(timezone="Europe/Berlin", open=["20:00-02:30"])],  # in the skipped or repeated hour
    [
        Hours(timezone="America/Havana", open=["00:20-12:00", "12:30-23:40"]),  # changes at 0:00
        Hours(timezone="UTC", open=["mon 00:00-24:00"]),
    ],
]
DEAD = "display absent, off or frozen"
DOWN = ("offline", 'check "Player" failed', DEAD)
EVENTS = [  # what a pass finds, and how the model counts it
    *[(Outcome("ok"), UP)] * 4,
    (Outcome("ok", [Finding("unknown", "")]), NOT_KNOWN),
    (Outcome("ok", [Finding("unknown", "")], is_display_down=True), DEAD),
    (Outcome("ok", [Finding("offline", "")]), "offline"),
    (Outcome("ok", [Finding("offline", "")], no_network=True), NOT_KNOWN),
    (Outcome("ok", [Finding("unhealthy", "")], failed_check="Player"), DOWN[1]),
]


def figures(history, name, period):
    hosts = [SimpleNamespace(name=name, groups=())]
    return timelines(history, WatchConfig(), hosts, period)[name].during(period)


def generated_month(rng, start):
    """Return the history, and for each machine and minute: its verdict, or None if closed."""
    history, minutes = DowntimeHistory(), {name: {} for name in "abcd"}
    hours = dict(zip(minutes, HOURS, strict=True))
    state, held = dict.fromkeys(minutes, EVENTS[0]), dict.fromkeys(minutes, (NOT_KNOWN, 0))
    next_pass = start + 60 * rng.randrange(3000)
    for now in range(start, start + 32 * DAY_S, 60):
        if now == next_pass and history.machines and rng.random() < 0.01:
            hours = hours | {rng.choice("ab"): rng.choice(HOURS)}
        opened = [n for n in hours if not hours[n] or any(it.is_open(now) for it in hours[n])]
        if now == next_pass:
            state[rng.choice("abcd")] = rng.choice(EVENTS)
            listed = {n: hours[n] for n in hours if n != "d" or now < start + 25 * DAY_S}
            seen = [name for name in opened if name in listed and rng.random() < 0.8]
            verdicts = {name: verdict_of(state[name][0], was_up=False) for name in seen}
            every_s = rng.choice([None] * 8 + [300, 3 * 3600])
            if now > start + 5 * DAY_S and rng.random() < 0.1:  # the model ignores this pass
                wrong = now + rng.choice([60, 3600, DAY_S, 500 * DAY_S, -5 * DAY_S, -500 * DAY_S])
                if history.make_room_for(wrong):
                    history.add_pass(wrong, dict.fromkeys(seen, "wrong clock"), listed)
            assert history.make_room_for(now)
            history.add_pass(now, verdicts, listed, every_s)
            for name in seen:
                held[name] = state[name][1], now + max(90 * 60, 2 * (every_s or 0))
            next_pass += 60 * rng.choices([5, 60, 90, 91, 200, 2000], [150, 30, 5, 5, 5, 1])[0]
        for name, (verdict, until) in held.items():
            minutes[name][now] = (verdict if now < until else NOT_KNOWN) if name in opened else None
    return msgspec.json.decode(msgspec.json.encode(history), type=DowntimeHistory), minutes


@pytest.mark.parametrize("first_day", ["2027-03-01", "2027-10-10"])
def test_figures_equal_those_of_counting_minutes(first_day):
    rng, start = (
        random.Random(first_day),
        int(datetime.fromisoformat(f"{first_day}T00Z").timestamp()),
    )
    history, minutes = generated_month(rng, start)
    periods = [(start, start + 32 * DAY_S)]
    periods += [tuple(sorted(rng.sample([*minutes["a"]], 2))) for _ in range(4)]
    for name, verdicts in minutes.items():
        for period in periods:
            seconds, outages = Counter(), [{}]
            for at in range(*period, 60):
                seconds[verdicts[at]] += 60
                if verdicts[at] in DOWN:
                    outages[-1][at] = verdicts[at]
                elif verdicts[at] == UP and outages[-1]:
                    outages.append({})
            found = figures(history, name, period)
            down_s = sum(seconds[cause] for cause in DOWN)
            assert found[:3] == (seconds[UP], down_s, seconds[NOT_KNOWN])
            assert [outage[:4] for outage in found.outages] == [
                (min(it), max(it) + 60, 60 * len(it), Counter(it.values()).most_common()[0][0])
                for it in filter(None, outages)
            ]
        assert len(figures(history, name, periods[0]).outages) > 5


def test_rare_passes_cost_the_same_for_any_fleet():
    def growth(count):
        history, names, sizes = DowntimeHistory(), [*map(str, range(count))], []
        for now in range(DAY_S, 3 * DAY_S, 2 * 3600):
            history.add_pass(now, dict.fromkeys(names, UP), {name: [] for name in names})
            sizes.append(len(msgspec.json.encode(history)))
        return sizes[-1] - sizes[0]

    assert growth(50) == growth(1)


def test_400_days_are_kept():
    history = DowntimeHistory()
    history.add_pass(0, {"removed": UP}, {"removed": []})
    for day in range(1, 501):
        history.add_pass(day * DAY_S, {"a": "offline" if day % 2 else UP}, {"a": []}, DAY_S)
    assert figures(history, "a", (0, 500 * DAY_S))[:3] == (200 * DAY_S, 200 * DAY_S, 100 * DAY_S)
    assert figures(history, "a", (0, 30 * DAY_S)).uptime is None
    assert [len(machine.verdicts) for machine in history.machines.values()] == [403]


@pytest.mark.parametrize(
    ("status", "kinds", "was_up", "verdict"),
    [
        ("ok", ["offline"], True, "offline"),
        ("checking", ["unhealthy", "unknown"], True, 'check "Player" failed'),
        ("ok", ["check_failed", "drift"], False, UP),
        ("newer", [], False, UP),
        ("ok", ["no_login"], True, NOT_KNOWN),
        ("ok", ["unknown", "drift"], True, NOT_KNOWN),
        ("busy", [], True, NOT_KNOWN),
        ("not_set_up", [], True, NOT_KNOWN),
        ("checking", [], False, NOT_KNOWN),
        ("checking", [], True, UP),
    ],
)
def test_verdict(status, kinds, was_up, verdict):
    outcome = Outcome(status, [Finding(kind, "") for kind in kinds], failed_check="Player")
    assert verdict_of(outcome, was_up=was_up) == verdict
