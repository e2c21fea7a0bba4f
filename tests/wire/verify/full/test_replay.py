"""The expensive tests of ``../test_replay.py``."""

from __future__ import annotations

from pathlib import Path

import pytest

from tests.support.fake_plugin import answer, frame, request
from tests.wire.verify.test_replay import final_response, line, replay_frames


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


def progress(*indexes: int) -> bytes:
    results = [{"index": index, "message": f"did {index}"} for index in indexes]
    return frame({"method": "progress", "params": {"id": 1, "results": results}})


@pytest.mark.parametrize(
    "now",
    [
        [line("a", 0), line("b", 0), line("c", 1), progress(0), progress(1), final_response(2)],
        [line("c", 1), line("a", 0), progress(1), line("b", 0), progress(0, 2), final_response()],
        [line("a", 0), line("c", 1), line("b", 0), final_response(2, 1, 0)],
    ],
)
def test_concurrent_items_may_be_reordered(tmp_path: Path, now: list[bytes]) -> None:
    then = [line("a", 0), line("c", 1), progress(1), line("b", 0), progress(0), final_response(2)]
    assert replay_frames(tmp_path, then, now, concurrency=2) is None
