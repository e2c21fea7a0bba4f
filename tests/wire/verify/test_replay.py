"""Replay ignores timing-dependent order and reports every other difference."""

from __future__ import annotations

import json
from pathlib import Path

import pytest

from preflight.plugins.verify.replay import Difference, read_recordings, replay
from tests.support.fake_plugin import (
    answer,
    frame,
    output,
    read,
    request,
    until,
    write,
    write_fake_plugin,
)


def line(text: str, index: int) -> bytes:
    return frame({"method": "output", "params": {"line": text, "parent": 1, "index": index}})


def final_response(*indexes: int) -> bytes:
    return answer(1, results=[{"index": index, "message": f"did {index}"} for index in indexes])


def replay_frames(
    folder: Path, then: list[bytes], now: list[bytes], concurrency: int
) -> Difference | None:
    """Replay a trace of ``then`` against a plugin that sends ``now``."""
    requests = request(1, "apply_batch", items=[], concurrency=concurrency)
    entries = [("out", requests), *(("in", entry) for entry in then)]
    lines: list[object] = [{"trace": 1}]
    for number, (direction, text) in enumerate(entries):
        metadata = {"t_ms": number, "dir": direction, "plugin": "demo", "pid": 1, "target": "box"}
        lines.append({**metadata, "frame": json.loads(text)})
    trace = folder / "wire.ndjson"
    trace.write_text("".join(json.dumps(entry) + "\n" for entry in lines))
    # matches text, like a plugin with no JSON parser
    as_written = until(b'"method":"apply_batch","params":{')
    plugin = write_fake_plugin(folder, as_written, write(b"".join(now)), read())
    (recording,) = read_recordings(trace, "demo")
    return replay([str(plugin.path)], {}, recording)


@pytest.mark.parametrize(
    ("now", "concurrency", "expected"),
    [
        ([line("b", 0), line("a", 0), line("c", 1), final_response(0, 1)], 2, "/params/line"),
        ([line("a", 0), line("c", 1), line("b", 0), final_response(0, 1)], 1, "/params/line"),
        ([line("a", 0), line("b", 0), final_response(0, 1)], 2, "/method"),
        (
            [line("a", 0), line("b", 0), line("c", 1), final_response(0, 2)],
            2,
            "/params/results/0/index",
        ),
        (
            [line("a", 0), line("b", 0), line("c", 1), final_response(0, 1), output("more")],
            2,
            "an extra frame",
        ),
    ],
)
def test_sequential_order_must_match(
    tmp_path: Path, now: list[bytes], concurrency: int, expected: str
) -> None:
    then = [line("a", 0), line("b", 0), line("c", 1), final_response(0, 1)]
    difference = replay_frames(tmp_path, then, now, concurrency)
    assert difference is not None
    assert expected in difference.summary


@pytest.mark.parametrize(("name", "is_same"), [("logo.png", True), ("other.png", False)])
def test_own_files_may_be_in_another_folder(tmp_path: Path, name: str, is_same: bool) -> None:
    def copy(folder: str, name: str) -> list[bytes]:
        source = f"{folder}/preflight-plugin-demo.files/{name}"
        return [request(7, "copy", path="/srv/logo.png", source=source)]

    difference = replay_frames(tmp_path, copy("/bundle", "logo.png"), copy("/clone", name), 1)
    assert (difference is None) == is_same
