"""The expensive tests of ``../ci/test_driver.py``."""

import os
import random
from collections import Counter

import pytest

from preflight.events import (
    RolloutChanged,
    RolloutPlanned,
    TargetFinished,
    TargetJudged,
    WaveChanged,
)
from tests.unit.preflight.run.rollout.ci.test_driver import NAMES, Fleet, delay_login
from tests.unit.preflight.run.rollout.ci.test_driver import project as project
from tests.unit.preflight.run.rollout.ci.test_driver import quick_reconnects as quick_reconnects

FAILURES = ["fails", "crashes", "blank", "blank later", "cancelled"]
DOUBTS = ["no capture", "no capture later", "offline later"]
NO_PROOF = ["offline", "was blank", "converged"]


@pytest.mark.parametrize(
    ("waves", "expected"),
    [
        ("1,25%,rest", ["k0", "k1", "k2 k3 k4 k5"]),
        ("1%,50%", ["k0", "k1 k2 k3", "k4 k5"]),
        ("4", ["k0 k1 k2 k3", "k4 k5"]),
        ("lobby", ["k3 k4", "k0 k1 k2 k5"]),
        ("1,rest,lobby", ["k0", "k1 k2 k5", "k3 k4"]),
        ("k4,lobby,k11,all", ["k4", "k3", "k0 k1 k2 k5"]),
        ("k11,rest", ["k0", "k1 k2 k3 k4 k5"]),
        ("100,rest", ["k0 k1 k2 k3 k4 k5"]),
    ],
)
async def test_runs_the_planned_waves(project, waves, expected):
    fleet = Fleet(project, waves, barrier=True, concurrency=1)
    assert [" ".join(wave.targets) for wave in fleet.plan.waves] == expected
    assert await fleet.run() == 0
    (planned,) = fleet.recorder.of(RolloutPlanned)
    assert planned.waves == fleet.plan.waves
    first = [f"1: {names}" for names in expected[0].split(" ", 1)]  # one target goes first
    assert fleet.rounds == first + [f"{n}: {names}" for n, names in enumerate(expected[1:], 2)]


@pytest.mark.parametrize("waves", ["1,rest", "3", "lobby", "rest"])
@pytest.mark.parametrize("kind", ["was blank", "relapses", "blank"])
async def test_unproved_content_breaks_one_target_whatever_the_limit(project, kind, waves):
    fleet = Fleet(project, waves, dict.fromkeys(NAMES, kind), max_failed=3)
    assert (await fleet.run(), len(fleet.changed), fleet.states) == (1, 1, ["halted"])


@pytest.mark.parametrize("kind", DOUBTS)
@pytest.mark.parametrize("name", ["k0", "k1"])
async def test_a_target_that_cannot_be_judged_counts_as_unhealthy(project, kind, name):
    fleet = Fleet(project, "1,1,rest", {name: kind}, max_failed=1)
    expected = (1, 1, ["halted"]) if name == "k0" else (1, 6, [])
    assert (await fleet.run(), len(fleet.changed), fleet.states) == expected


@pytest.mark.parametrize("kind", FAILURES + DOUBTS)
async def test_no_target_of_a_later_wave_is_changed_after_a_failure(project, kind):
    for seed in range(int(os.environ.get("PREFLIGHT_TEST_INPUTS", "6"))):
        rng = random.Random(f"{kind} {seed}")
        count = rng.randint(2, len(NAMES))
        culprit, *others = rng.sample(NAMES[:count], count)
        kinds = {name: rng.choice(NO_PROOF) for name in others if rng.random() < 0.3}
        entries = rng.sample(["1", "2", "3", "10%", "34%", "lobby"], rng.randint(1, 3))
        fleet = Fleet(
            project,
            [*entries, *["rest"] * rng.randint(0, 1)],
            {**kinds, culprit: kind},
            count=count,
            seed=seed,
            concurrency=rng.choice([1, 2, 32]),
            barrier=rng.random() < 0.5,
            wait=rng.choice([0, 0.02]),
        )
        code = await fleet.run()
        case = seed, entries, fleet.kinds, fleet.rounds
        waves = fleet.recorder.of(WaveChanged, state="running")
        wave_of = {name: event.wave for event in waves for name in event.targets}
        assert code != 0, case
        is_done = set(NAMES[:count]) - set(kinds) <= set(fleet.changed)
        assert fleet.states == ["halted"] or is_done, case
        assert all(wave_of[name] <= wave_of[culprit] for name in fleet.changed), case
        assert max(wave_of.values()) == wave_of[culprit], case
        # What a wave changes, beyond the targets that were broken anyway, is bounded by its size.
        at_risk = Counter(wave_of[name] for name in fleet.changed if name not in kinds)
        for number, wave in enumerate(fleet.recorder.of(RolloutPlanned)[0].waves, 1):
            assert at_risk[number] <= (wave.size or count), case
        untouched = {event.target for event in fleet.recorder.of(TargetFinished, reason="halted")}
        assert untouched.isdisjoint(fleet.changed), case


@pytest.mark.parametrize("quick", ["well", "was blank", "blank", "fails", "no capture"])
@pytest.mark.parametrize("slow", ["well", "was blank", "offline", "converged"])
async def test_all_at_once_neither_waits_for_a_slow_target_nor_drops_it(
    project, monkeypatch, slow, quick
):
    fleet = Fleet(project, "rest", {"k0": slow, "k1": quick}, count=2, soak=0)
    delay_login(monkeypatch, fleet, "k0", TargetJudged, target="k1")
    code = 0 if {slow, quick} <= {"well", "converged"} else 1
    changed = ["k1"] if slow in ("offline", "converged") else ["k1", "k0"]
    assert (await fleet.run(), fleet.changed, fleet.states) == (code, changed, [])
    (planned,) = fleet.recorder.of(RolloutPlanned)
    assert [set(wave.targets) for wave in planned.waves] == [set(changed)]
    (passed,) = fleet.recorder.of(WaveChanged, state="passed")
    assert passed.targets == [name for name in NAMES if fleet.is_(name, "well")]


@pytest.mark.parametrize(
    ("answer", "code", "changed"), [("accept", 1, 6), ("halt", 130, 1), ("leave", 1, 1)]
)
@pytest.mark.parametrize("kind", DOUBTS)
async def test_asks_a_console_about_an_unknown_verdict(project, kind, answer, code, changed):
    fleet = Fleet(project, "1,rest", {"k0": kind})
    console = fleet.control.attended()
    console.__enter__()

    def reply():
        fleet.control.steer("continue")  # this ends only a pause
        assert fleet.states == ["asking"]
        console.__exit__(None, None, None) if answer == "leave" else fleet.control.steer(answer)

    fleet.on(RolloutChanged, reply, state="asking")
    assert (await fleet.run(), len(fleet.changed)) == (code, changed)


@pytest.mark.parametrize("concurrency", [1, 32])
@pytest.mark.parametrize(
    "task",
    [
        {"params": {"show": "{{ room.film }} in {{ room.number }}"}},
        {"params": {"show": "{{ room }}"}},
        {
            "when": "room.film == 'new' or target.name == 'k0'",
            "params": {"show": "{{ room.film }}"},
        },
        {"for_each": [1, 2], "when": "item == 1 or target.name != 'k0'"},
        {"params": {"show": "{{ 'cinema' in target.groups }}"}},
        {"params": {"src": "film-{{ target.name == 'k0' }}"}},
    ],
    ids=["variable", "map", "condition", "loop item", "group", "source"],
)
async def test_what_the_canary_did_not_get_breaks_one_target(project, task, concurrency):
    rooms = {name: {"room": {"film": "new", "number": name}} for name in NAMES}
    rooms["k0"]["room"]["film"] = "old"
    options = {"task": task, "vars": rooms, "barrier": True, "concurrency": concurrency}
    bad = Fleet(project, "1,rest", dict.fromkeys(NAMES[1:], "blank later"), **options)
    assert (await bad.run(), len(set(bad.changed))) == (1, 2)
    good = Fleet(project, "1,rest", **options)
    assert (await good.run(), len(set(good.changed))) == (0, 6)
    assert len(good.recorder.of(WaveChanged, state="soaking")) == 3


@pytest.mark.parametrize("kind", ["refused", "offline", "check fails"])
async def test_a_target_that_was_not_changed_stops_nobody(project, kind):
    fleet = Fleet(project, "1,rest", {"k0": kind})
    assert await fleet.run() != 0
    assert (len(fleet.changed), fleet.states) == (5, [])
