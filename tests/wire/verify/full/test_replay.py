"""The expensive tests of ``../test_replay.py``."""

from __future__ import annotations

from pathlib import Path

from tests.support.fake_plugin import answer, frame, request
from tests.wire.verify.test_replay import replay_frames


def test_cancel_uses_the_current_operation_id(tmp_path: Path) -> None:
    def reported(first: int, cancelled: int) -> list[bytes]:
        requests = [request(first + each, "run_command", cmd="sleep") for each in range(2)]
        return [
            *requests,
            frame({"method": "cancel", "params": {"id": cancelled}}),
            answer(1, ok=True),
        ]

    assert replay_frames(tmp_path, reported(5, 6), reported(40, 41), concurrency=1) is None
    difference = replay_frames(tmp_path, reported(5, 6), reported(40, 40), concurrency=1)
    assert difference is not None
    assert "/params/id" in difference.summary
