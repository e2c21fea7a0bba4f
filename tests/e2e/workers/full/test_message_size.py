"""The expensive tests of ``../test_message_size.py``."""

from __future__ import annotations

from pathlib import Path

import pytest

from tests.e2e.workers.test_message_size import run, write_project


def reasons(events: list[dict[str, object]]) -> list[object]:
    return [event.get("reason", "") for event in events if event["type"] == "task_finished"]


@pytest.mark.parametrize(
    ("setting", "flags", "refused"),
    [
        (None, (), False),
        (100_000, (), True),
        (None, ("--max-message-bytes", "100000"), True),
        (100_000, ("--max-message-bytes", "400000"), False),
    ],
)
def test_setting_and_flag_bound_both_directions(
    tmp_path: Path, setting: int | None, flags: tuple[str, ...], refused: bool
) -> None:
    write_project(tmp_path, [(200_000, 1), (1, 200_000), (1, 1)], setting)
    done, events = run(tmp_path, *flags)
    assert done.code == 0, done.out
    too_large = "plugin_message_too_large"
    assert reasons(events) == ([too_large, too_large, ""] if refused else ["", "", ""])
