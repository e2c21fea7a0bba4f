"""Concurrent runs on the same targets, and ``--if-busy``."""

from __future__ import annotations

from contextlib import AsyncExitStack
from pathlib import Path
from typing import Any

import pytest

from preflight.engine.concurrent_runs import find_active_runs
from preflight.engine.lifecycle import Engine
from preflight.engine.preparation import prepare
from preflight.events import Diagnostic, Event, TargetStarted
from preflight.request import IfBusy, Request
from tests.support.command import RunningCommand, preflight
from tests.support.disk import full_disk

CONFIG = """\
inventory:
  hosts:
    - {name: alpha, transport: local}
    - {name: beta, transport: local}
    - {name: gamma, transport: local}
"""


def engine(folder: Path, if_busy: IfBusy | None, config: str = "", **options: Any) -> Engine:
    (folder / "preflight.yml").write_text(CONFIG + config, encoding="utf-8")
    (folder / "site.yml").write_text("tasks: [{shell: {cmd: 'true'}}]", encoding="utf-8")
    return Engine(
        prepare(
            Request(playbook=folder / "site.yml", targets=["alpha"], if_busy=if_busy, **options)
        )
    )


async def busy_warnings(entered: Engine) -> list[str]:
    events: list[Event] = []
    entered.add_sink(events.append)
    assert await entered.run() == 0
    return [e.summary for e in events if isinstance(e, Diagnostic) and e.code == "target_busy"]


async def test_apply_that_has_waited_too_long_exits_with_2(tmp_path, monkeypatch) -> None:
    monkeypatch.setattr("preflight.engine.concurrent_runs.DEFAULT_WAIT_S", 0)
    events: list[Event] = []
    async with engine(tmp_path, None), engine(tmp_path, None) as second:
        second.add_sink(events.append)
        assert await second.run() == 2
    assert not any(isinstance(event, TargetStarted) for event in events)
    (error,) = (e for e in events if isinstance(e, Diagnostic) and e.level == "error")
    assert "is also using alpha" in error.summary


async def test_of_two_claims_only_the_earlier_counts_for_the_other(tmp_path: Path) -> None:
    async with engine(tmp_path, "go") as first, engine(tmp_path, "go") as second:
        seen = [
            find_active_runs(tmp_path, ["alpha"], dry_run=False, own_id=own.run_id)
            for own in (first, second)
        ]
    assert [[other.run.run_id for other in others] for others in seen] == [[], [first.run_id]]


@pytest.mark.parametrize("if_busy", ["wait", "leave", "go"])
async def test_run_that_cannot_claim_warns_and_goes_on(tmp_path: Path, if_busy: IfBusy) -> None:
    run = engine(tmp_path, if_busy, "warnings: {target_busy: error}")
    async with AsyncExitStack() as stack:
        with full_disk(0):
            await stack.enter_async_context(run)
        found = await busy_warnings(run)
    assert ["cannot write to" in text for text in found] == ([] if if_busy == "go" else [True])


@pytest.mark.parametrize(
    ("keyword", "flags"),
    [("throttle: 1", []), ("barrier: true", []), ("name: Last", ["--waves=3", "--max-failed=2"])],
)
def test_no_retry_beside_a_run_that_coordinates_its_targets(tmp_path, keyword, flags) -> None:
    (tmp_path / "preflight.yml").write_text(CONFIG, encoding="utf-8")
    task = "shell: {cmd: sh, args: [-c, 'test {{ target.name }} != alpha && sleep 600']}"
    (tmp_path / "slow.yml").write_text(f"tasks: [{{{task}}}, {{{task}, {keyword}}}]")
    with RunningCommand(tmp_path, ["apply", "slow.yml", *flags], events=True) as first:
        first.wait_for("target_finished", target="alpha")
        for target in ("alpha", "beta"):
            refused = preflight(tmp_path, "retry", "-t", target)
            assert refused.code == 2
            assert "is still in progress" in refused.err
