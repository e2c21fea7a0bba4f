"""The run list and switching between runs."""

from __future__ import annotations

from asyncio import StreamWriter
from pathlib import Path

import pytest

from preflight.errors import Reason
from preflight.events import (
    Counts,
    RunFinished,
    RunStarted,
    TargetCounts,
    TargetFinished,
    TaskFinished,
    encode,
)
from preflight.records.run_folders import RECORD_NAME, read_run
from preflight.run.link.protocol import SOCKET_NAME
from preflight.system import sockets
from preflight_tui.console.feed.history import with_liveness
from preflight_tui.console.interface import Options
from preflight_tui.console.screens import runs
from preflight_tui.views.text.parts import text_of
from tests.tui.harness import Opener, scene_lines


async def test_list_updates_when_another_run_finishes(
    console: Opener, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(runs, "_POLL_S", 0.01)
    folder = tmp_path / ".preflight" / "runs" / "other"
    folder.mkdir(parents=True)
    record = folder / "events.ndjson"
    started = next(line for line in scene_lines("running") if b'"run_started"' in line)
    record.write_bytes(started + b"\n")
    options = Options(run_id="7f3a", record=str(folder.parent / "7f3a" / record.name))

    async def serve(_reader: object, writer: StreamWriter) -> None:
        writer.close()

    end = RunFinished(
        status="ok", tasks=Counts(), targets=TargetCounts(ok=5), exit_code=0, elapsed_ms=65_000
    )
    async with (
        await sockets.listen(folder / SOCKET_NAME, serve, limit=1024),
        console(scene_lines("running"), options=options, keys=("0",)) as ui,
    ):
        await ui.sees("Runs (1)", "running  ")
        with record.open("ab") as file:
            file.write(encode(end))
        await ui.sees("5 ok    01:05  apply  site.yml")


def test_a_target_that_differed_from_its_review_is_not_counted_as_ok(tmp_path: Path) -> None:
    statuses = {"fine": "ok", "differs": "ok", "also_failed": "failed"}
    events = [
        RunStarted(mode="apply", playbook="", path="", targets=list(statuses), version="0.4.0"),
        *(
            TaskFinished(target=target, task=task, status="skipped", reason=Reason.NOT_AS_REVIEWED)
            for target in ("differs", "also_failed")
            for task in ("one", "two")
        ),
        *(
            TargetFinished(target=target, status=status, counts=Counts())
            for target, status in statuses.items()
        ),
        RunFinished(
            status="failed",
            tasks=Counts(skipped=4),
            targets=TargetCounts(ok=2, failed=1),
            exit_code=1,
        ),
    ]
    (tmp_path / RECORD_NAME).write_bytes(b"".join(map(encode, events)))
    _, line = runs.run_table([with_liveness(read_run(tmp_path))], 80, None)
    assert "1 ok, 1 failed, 1 refused" in text_of(line)


@pytest.mark.parametrize(
    ("mode", "changed", "note"),
    [("apply", 19, "; made changes"), ("check", 19, "; found changes"), ("apply", 0, "")],
)
def test_a_change_drift_and_no_change_differ(tmp_path, mode, changed, note) -> None:
    start = RunStarted(mode=mode, playbook="site", path="", targets=["a"], version="")
    tasks = Counts(changed=changed)
    end = RunFinished(status="ok", tasks=tasks, targets=TargetCounts(ok=1), exit_code=0)
    (tmp_path / RECORD_NAME).write_bytes(encode(start) + encode(end))
    _, line = runs.run_table([with_liveness(read_run(tmp_path))], 80, None)
    assert f"1 ok{note}  " in text_of(line)


def test_mixed_results_leave_room_for_the_playbook_at_80_columns(tmp_path) -> None:
    start = RunStarted(mode="apply", playbook="Shop windows", path="", targets=["a"], version="")
    targets = TargetCounts(ok=150, failed=30, unreachable=12, cancelled=8)
    end = RunFinished(status="failed", tasks=Counts(changed=1), targets=targets, exit_code=1)
    (tmp_path / RECORD_NAME).write_bytes(encode(start) + encode(end))
    _, line = runs.run_table([with_liveness(read_run(tmp_path))], 80, None)
    assert "30 failed, 12 offline…  apply  Shop windows" in text_of(line)[:76]
