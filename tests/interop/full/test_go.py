"""The expensive tests of ``../test_go.py``."""

from __future__ import annotations

import json
from pathlib import Path

from tests.interop.test_go import printed, run_go_host, run_our_host, task_outcomes, write_playbook
from tests.support.command import Fields
from tests.support.expressions import MADE, VARS


def test_check_does_not_apply_a_go_plugin(tmp_path: Path) -> None:
    with run_our_host(tmp_path, "check", {"scenario": "streaming"}) as run:
        assert run.finish() == 0
    assert run.wait_for("task_finished")["message"] == "streamed"  # apply would report "applied"


def test_go_host_cancel_reaches_our_plugin(tmp_path: Path) -> None:
    # The Go host cancels only on a deadline, which must allow for a slow start. It then waits for
    # the script, so the script is short.
    events: list[Fields] = []
    for deadline_s in (1, 4, 16):
        write_playbook(
            tmp_path, {"module": "slow_probe", "params": {"seconds": 2 * deadline_s + 1}}
        )
        events = run_go_host(tmp_path, "apply", "--timeout", f"{deadline_s}s")
        if "probe starts" in printed(events):
            break
    assert task_outcomes(events) == ["task_failed"]
    assert "cleaned up" in printed(events)


def test_go_host_evaluates_expressions_identically(tmp_path: Path) -> None:
    (tmp_path / "preflight.yml").write_text(json.dumps({"vars": VARS}))
    names = [str(number) for number in range(len(MADE))]
    write_playbook(
        tmp_path,
        *(
            {"file": {"dest": str(tmp_path / name), "content": f"<{{{{ {expression} }}}}>"}}
            for name, expression in zip(names, MADE, strict=True)
        ),
    )
    run_go_host(tmp_path, "apply")
    made = [(tmp_path / name).read_text() for name in names]
    assert made == [f"<{value}>" for value in MADE.values()]
