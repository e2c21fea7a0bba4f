"""The expensive tests of ``../test_concurrent_runs.py``."""

from __future__ import annotations

import asyncio
import fcntl
import json
import os
import re
import signal
import sys
from contextlib import AsyncExitStack, ExitStack, nullcontext
from pathlib import Path

import pytest

from preflight.errors import ConfigError
from preflight.events import Event, RunFinished, TargetStarted
from preflight.project.rollout import RolloutOptions
from preflight.request import IfBusy
from tests.e2e.state.test_concurrent_runs import CONFIG, busy_warnings, engine
from tests.support.command import RunningCommand, preflight
from tests.support.disk import full_disk
from tests.support.waiting import wait_until

PLAYBOOK = """\
name: Slow
tasks:
  - shell: {cmd: sh, args: [-c, "echo begun; sleep {{ vars.pause }}"]}
"""


def warnings(folder: Path, *args: str) -> list[str]:
    done = preflight(folder, *args, "slow.yml", "-e", "pause=0", "--output", "json")
    assert done.code == 0, done
    events = [json.loads(line) for line in done.out.splitlines()]
    assert events[0]["type"] == "run_started"
    return [event["summary"] for event in events if event["type"] == "diagnostic"]


def test_run_warns_about_another_run_on_its_targets(tmp_path: Path) -> None:
    (tmp_path / "preflight.yml").write_text(CONFIG, encoding="utf-8")
    (tmp_path / "slow.yml").write_text(PLAYBOOK, encoding="utf-8")
    first = ["apply", "slow.yml", "-e", "pause=600", "--run-id", "first", "-v"]
    with RunningCommand(tmp_path, [*first, "--target", "alpha", "--target", "beta"]) as running:
        running.until("begun")
        (warning,) = warnings(tmp_path, "apply", "--if-busy", "go")
        assert re.fullmatch(
            r"run first is also using 2 of these targets, since \d\d:\d\d, by \S+@\S+", warning
        )
        (warning,) = warnings(tmp_path, "check", "--target", "beta")
        assert warning.startswith("run first is also using beta")
        assert warnings(tmp_path, "apply", "--target", "gamma") == []
    assert warnings(tmp_path, "apply") == []


def test_if_busy_waits_or_exits(tmp_path: Path) -> None:
    (tmp_path / "preflight.yml").write_text(CONFIG, encoding="utf-8")
    wait = f"wait: {{condition: file_exists, target: {tmp_path}/go, interval: 100ms}}"
    (tmp_path / "slow.yml").write_text(f"tasks:\n  - {wait}\n", encoding="utf-8")
    # The second run fails unless the first has finished. Their timestamps are not comparable.
    record = tmp_path / ".preflight/runs/first/events.ndjson"
    grep = f"shell: {{cmd: grep, args: [-q, run_finished, {record}]}}"
    (tmp_path / "after.yml").write_text(f"tasks:\n  - {grep}\n", encoding="utf-8")
    line = "apply", "after.yml", "--target", "alpha"
    with RunningCommand(
        tmp_path, ["apply", "slow.yml", "--target", "alpha", "--run-id", "first"], events=True
    ) as first:
        first.wait_for("task_started", phase="apply")
        left = preflight(tmp_path, *line, "--if-busy", "leave")
        assert left.code == 2
        assert "is also using alpha, since" in left.err
        with RunningCommand(tmp_path, [*line, "--if-busy", "wait"], events=True) as second:
            second.wait_for("diagnostic")
            assert preflight(tmp_path, *line, "--if-busy", "go").code == 1
            (tmp_path / "go").touch()
            assert (first.finish(), second.finish()) == (1, 0)
            first.wait_for("target_finished", reason="overlapped")
            diagnostic = next(event for event in second.events if event["type"] == "diagnostic")
            assert diagnostic["summary"].endswith("; waiting for it to finish")


@pytest.mark.parametrize("if_busy", ["wait", None])
async def test_wait_yields_to_a_plain_apply_before_its_first_event(
    tmp_path: Path, if_busy: IfBusy | None
) -> None:
    first, second = engine(tmp_path, "go"), engine(tmp_path, if_busy)
    events: list[Event] = []
    async with AsyncExitStack() as stack:
        async with first:
            await stack.enter_async_context(second)
            first.add_sink(events.append)
            second.add_sink(events.append)
            waiting = asyncio.create_task(busy_warnings(second))
            assert await first.run() == 0
        assert await waiting == [
            f"run {first.run_id} is also using alpha; waiting for it to finish"
        ]
    ends = [type(e).__name__ for e in events if isinstance(e, TargetStarted | RunFinished)]
    assert ends == ["TargetStarted", "RunFinished"] * 2


@pytest.mark.parametrize(
    ("first", "second"),
    [
        ({}, {"dry_run": True}),
        ({"dry_run": True, "if_busy": "wait"}, {}),
        ({}, {"rollout": RolloutOptions(waves="rest", soak="0")}),
    ],
    ids=["check", "after a check", "urgent"],
)
async def test_checks_and_urgent_applies_do_not_wait(tmp_path, monkeypatch, first, second) -> None:
    monkeypatch.setattr("preflight.engine.concurrent_runs.DEFAULT_WAIT_S", 0)
    async with (
        engine(tmp_path, **{"if_busy": None, **first}),
        engine(tmp_path, None, **second) as run,
    ):
        (warning,) = await busy_warnings(run)
    assert "waiting" not in warning


def test_commands_and_runs_that_a_task_starts_do_not_wait(tmp_path: Path) -> None:
    (tmp_path / "preflight.yml").write_text(CONFIG, encoding="utf-8")
    (tmp_path / "slow.yml").write_text(PLAYBOOK, encoding="utf-8")
    args = ["-m", "preflight_tui", "apply", "slow.yml", "-e", "pause=0", "-t", "alpha"]
    tasks = [{"shell": {"cmd": sys.executable, "args": args}}]
    (tmp_path / "site.yml").write_text(json.dumps({"tasks": tasks}))
    assert preflight(tmp_path, "apply", "site.yml", "-t", "alpha").code == 0

    command = ["exec", "--output", "json", "-t", "alpha", "--", "sleep", "600"]
    with RunningCommand(tmp_path, command) as running:
        running.until("task_started")
        (warning,) = warnings(tmp_path, "apply", "-t", "alpha")
        assert "waiting" not in warning
    line = "apply", "slow.yml", "-e", "pause=600", "-t", "alpha"
    with RunningCommand(tmp_path, line, events=True) as first:
        first.wait_for("task_started", phase="apply")
        assert preflight(tmp_path, "exec", "-t", "alpha", "--", "true").code == 0
        urgent = warnings(tmp_path, "apply", "-t", "alpha", "--waves", "rest", "--soak", "0")
        assert not any("waiting" in text for text in urgent)


def test_apply_waits_only_until_the_other_is_done_with_its_targets(tmp_path: Path) -> None:
    (tmp_path / "preflight.yml").write_text(CONFIG, encoding="utf-8")
    (tmp_path / "slow.yml").write_text(PLAYBOOK, encoding="utf-8")
    script = "until test -e go-{{ target.name }}; do sleep 0.02; done"
    (tmp_path / "site.yml").write_text(json.dumps({"tasks": [{"shell": {"script": script}}]}))
    with RunningCommand(tmp_path, ["apply", "site.yml"], events=True) as first:
        first.wait_for("task_started", phase="apply")
        line = "apply", "slow.yml", "-e", "pause=0", "-t", "alpha"
        with RunningCommand(tmp_path, line, events=True) as second:
            second.wait_for("diagnostic")
            (tmp_path / "go-alpha").touch()
            assert second.finish() == 0


async def test_apply_with_go_that_comes_second_runs_too(tmp_path: Path) -> None:
    async with engine(tmp_path, "leave") as first, engine(tmp_path, "go") as second:
        assert len(await busy_warnings(second)) == 1
        assert await busy_warnings(first) == []


@pytest.mark.parametrize("damage", ["full disk", "broken claim"])
async def test_leave_warns_of_a_live_run_with_unknown_targets(tmp_path: Path, damage: str) -> None:
    first = engine(tmp_path, "go")
    async with AsyncExitStack() as stack:
        with full_disk(0) if damage == "full disk" else nullcontext():
            await stack.enter_async_context(first)
        if damage == "broken claim":
            (first.folder / "claim.json").write_text("{")
        async with engine(tmp_path, "leave") as second:
            (warning,) = await busy_warnings(second)
        assert f"run {first.run_id} has not recorded its targets" in warning
    (first.folder / "engine.sock").touch()  # as after a kill
    async with engine(tmp_path, "leave") as third:
        assert await busy_warnings(third) == []


async def test_leave_warns_of_a_run_folder_that_it_cannot_read(tmp_path: Path) -> None:
    run = engine(tmp_path, "leave")
    (run.folder.parent / "other").symlink_to("other")  # root cannot read this either
    async with run:
        (warning,) = await busy_warnings(run)
    assert f"cannot read {run.folder.parent / 'other'}" in warning


@pytest.mark.parametrize("if_busy", ["leave", "go"])
async def test_a_run_counts_before_its_first_event(tmp_path: Path, if_busy: IfBusy) -> None:
    first, second = engine(tmp_path, if_busy), engine(tmp_path, "leave")
    async with first:
        with pytest.raises(ConfigError, match="is also using alpha"):
            await second.__aenter__()
        assert await first.run() == 0


def test_runs_that_start_together_queue_up_but_go_does_not(tmp_path: Path) -> None:
    (tmp_path / "preflight.yml").write_text(CONFIG, encoding="utf-8")
    (tmp_path / "slow.yml").write_text(PLAYBOOK, encoding="utf-8")
    script = "mkdir alone && until test -e go; do sleep 0.02; done && rmdir alone"
    (tmp_path / "site.yml").write_text(json.dumps({"tasks": [{"shell": {"script": script}}]}))
    records = tmp_path / ".preflight/runs"
    records.mkdir(parents=True)
    line = "apply", "site.yml", "-t", "alpha", "--if-busy", "wait"
    with ExitStack() as stack:
        gate = os.open(records, os.O_RDONLY)
        stack.callback(os.close, gate)
        fcntl.flock(gate, fcntl.LOCK_EX)  # holds all three just before they look for each other
        runs = [stack.enter_context(RunningCommand(tmp_path, line, events=True)) for _ in range(3)]
        wait_until(lambda: len([*records.glob("*/request.json")]) == 3)
        assert warnings(tmp_path, "apply", "--if-busy", "go") == []
        fcntl.flock(gate, fcntl.LOCK_UN)
        for run in runs:
            run.wait_for("run_started")
        (tmp_path / "go").touch()
        assert [run.finish() for run in runs] == [0, 0, 0]
    assert sorted(run.types().count("diagnostic") for run in runs) == [0, 1, 2]


def test_a_run_that_waits_for_another_can_be_cancelled(tmp_path: Path) -> None:
    (tmp_path / "preflight.yml").write_text(CONFIG, encoding="utf-8")
    (tmp_path / "slow.yml").write_text(PLAYBOOK, encoding="utf-8")
    line = "apply", "slow.yml", "-e", "pause=600", "--target", "alpha"
    with RunningCommand(tmp_path, line, events=True) as first:
        first.wait_for("task_started", phase="apply")
        with RunningCommand(tmp_path, [*line, "--if-busy", "wait"], events=True) as second:
            second.wait_for("diagnostic")
            second.send(signal.SIGINT)
            assert second.finish() == 130
            assert "task_started" not in second.types()
