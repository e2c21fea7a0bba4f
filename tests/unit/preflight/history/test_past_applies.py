"""Which targets the next rollout of a playbook has to begin with."""

import pytest

from preflight.engine.preparation import prepare
from preflight.events import (
    Counts,
    HealthChecked,
    PlannedWave,
    RolloutChanged,
    RolloutPlan,
    RunFinished,
    RunStarted,
    TargetCounts,
    TargetJudged,
    TaskStarted,
    WaveChanged,
    encode,
)
from preflight.history.past_applies import past_applies
from preflight.project.rollout import RolloutOptions
from preflight.records.run_folders import RECORD_NAME, runs_folder
from preflight.request import Request
from preflight.run.rollout.outcome import targets_to_resume
from tests.support.site import Site, sh

ROLLOUT = RolloutPlan(waves=[PlannedWave(name="1", kind="size", size=1, targets=["a"])])
CHANGE = TaskStarted(target="a", name="Write", module="file", index=0, phase="apply")
CUT_OFF = HealthChecked(target="a", phase="soak", verdict="unknown")
COUNTED = TargetJudged(target="a", wave=1, judgement="failed")
HALT = RolloutChanged(state="halted", wave=1)
PASSED = WaveChanged(wave=1, name="1", state="passed", targets=["b"])
FAILED = RunFinished(status="failed", tasks=Counts(), targets=TargetCounts(), exit_code=1)


def record(project, *events, **fields):
    number = len([*runs_folder(project).glob("*")])
    usual = {"mode": "apply", "path": "site.yml", "targets": ["a", "b"], "rollout": ROLLOUT}
    started = RunStarted(playbook="", version="", ts=f"2020-01-0{number + 1}", **usual | fields)
    folder = runs_folder(project) / str(number)
    folder.mkdir(parents=True)
    (folder / RECORD_NAME).write_bytes(b"".join(map(encode, [started, *events])))


def unproven(project):
    return targets_to_resume(past_applies(project, project / "site.yml"), ["a", "b"])


@pytest.mark.parametrize(
    ("ending", "expected"),
    [
        ([CUT_OFF, COUNTED, HALT, FAILED], {"a"}),
        ([], {"a"}),
        ([CUT_OFF, COUNTED, PASSED, FAILED], set()),
        ([COUNTED, HALT, FAILED], set()),
    ],
    ids=["halted", "killed", "within the limit of failures", "only a task failed"],
)
def test_only_an_unfinished_rollout_leaves_targets(tmp_path, ending, expected):
    record(tmp_path, CHANGE, *ending)
    assert unproven(tmp_path) == expected


def test_only_a_later_apply_of_the_playbook_to_the_target_takes_over(tmp_path):
    record(tmp_path, CHANGE, HALT, FAILED)
    for other in ({"mode": "check"}, {"path": "other.yml"}, {"targets": ["b"]}):
        record(tmp_path, rollout=None, **other)
    assert unproven(tmp_path) == {"a"}
    record(tmp_path, rollout=None)
    assert unproven(tmp_path) == set()


@pytest.mark.parametrize(("waves", "kinds"), [("b,rest", ["resumed", "group"]), ("rest", ["rest"])])
def test_an_apply_in_waves_begins_with_them(tmp_path, waves, kinds):
    site = Site(tmp_path)
    site.targets("a", "b")
    site.playbook(sh("true"))
    record(tmp_path, CHANGE, HALT, FAILED)
    request = Request(playbook=tmp_path / "site.yml", rollout=RolloutOptions(waves=waves))
    assert [wave.kind for wave in prepare(request).plan_rollout().waves] == kinds
