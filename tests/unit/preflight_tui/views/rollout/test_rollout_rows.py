"""The grid's rows during a rollout, and the lines about its halt."""

from preflight.events import (
    Counts,
    PlannedWave,
    RolloutChanged,
    RolloutPlan,
    RolloutPlanned,
    RunStarted,
    TargetFinished,
    WaveChanged,
)
from preflight_tui.demo.scene import Scene
from preflight_tui.views.rollout.waves import Waves
from preflight_tui.views.store import Store
from preflight_tui.views.text.clock import EngineClock


def test_a_target_waits_between_the_look_and_its_wave():
    scene, store = Scene(), Store(EngineClock())
    scene.start(["a", "b"], [("Page", "file")])
    scene.contact("a")
    scene.contact("b")
    wave = PlannedWave(name="rest", kind="rest", targets=["a", "b"])
    scene.emit(RolloutPlanned(waves=[wave], in_order=[], offline=[]))
    scene.contact("a")
    store.feed_all(scene.lines)
    assert [row.status for row in store.grid.rows] == ["running", "waiting"]


def test_a_target_that_an_earlier_run_changed_is_not_called_untouched():
    plan = RolloutPlan(waves=[PlannedWave(name="resumed", kind="resumed", targets=["a"])])
    waves = Waves()
    waves.update(
        RunStarted(mode="apply", playbook="", path="", version="", targets=[*"ab"], rollout=plan)
    )
    waves.update(RolloutChanged(state="halted", wave=1))
    for name in "ab":
        waves.update(
            TargetFinished(target=name, status="not_started", counts=Counts(), reason="halted")
        )
    assert waves.halt_lines()[1:] == [
        "changed by an earlier run, but not by this one: a",
        "untouched: b",
    ]


def test_a_wave_that_began_before_the_plan_keeps_running():
    wave = PlannedWave(name="rest", kind="rest", targets=["a", "b"])
    scene, store = Scene(), Store(EngineClock())
    store.waves.plan = RolloutPlan(waves=[wave])
    scene.start(["a", "b"], [("Page", "file")])
    scene.emit(WaveChanged(wave=1, name="rest", state="running", targets=["a"]))
    scene.contact("a")
    scene.contact("b")
    scene.emit(RolloutPlanned(waves=[wave]))
    store.feed_all(scene.lines)
    assert [row.status for row in store.grid.rows] == ["running", "waiting"]
    assert [each.state for each in store.waves.waves] == ["running"]


def test_a_split_wave_says_why_until_its_next_round():
    plan = RolloutPlan(waves=[PlannedWave(name="rest", kind="rest", targets=["a", "b"])])
    waves = Waves()
    waves.update(
        RunStarted(mode="apply", playbook="", path="", version="", targets=[*"ab"], rollout=plan)
    )
    waves.update(WaveChanged(wave=1, name="rest", state="running", targets=["a"], split="b waits"))
    waves.update(WaveChanged(wave=1, name="rest", state="soaking", targets=["a"]))
    assert [text for text, _ in waves.status_lines()[0]] == ["Wave 1 is split: ", "b waits"]
    waves.update(WaveChanged(wave=1, name="rest", state="running", targets=["b"]))
    assert waves.status_lines() == []
