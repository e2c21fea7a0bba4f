"""The expensive tests of ``../test_batch.py``."""

from __future__ import annotations

from pathlib import Path
from typing import TYPE_CHECKING

from tests.support.fake_host import Frame
from tests.wire.sdk.test_batch import entries, results_by_index, send_batch
from tests.wire.sdk.test_extensions import spawn_with_extensions

if TYPE_CHECKING:
    from tests.wire.sdk.conftest import Spawn


def test_check_batch_loops_over_check_and_own_args_win(spawn: Spawn) -> None:
    host = spawn_with_extensions(
        spawn, "return CheckResult(args['n'] > 1, args['a'] + str(args['n']))"
    )
    send_batch(host, {"n": 1}, {"n": 2, "a": "own"}, common={"a": "common", "n": 0})
    assert results_by_index(host.until_answer(2)) == {
        10: {"needs_change": False, "message": "common1"},
        11: {"needs_change": True, "message": "own2"},
    }


def test_check_results_are_coalesced(spawn: Spawn) -> None:
    host = spawn_with_extensions(
        spawn, top="from preflight_sdk import handlers; handlers.GATHER_S = 300"
    )
    nothing: dict[str, object] = {}
    send_batch(host, *(nothing for _ in range(100)))
    frames = host.until_answer(2)
    assert len(frames) == 1
    assert len(results_by_index(frames)) == 100


def test_buffered_check_results_are_flushed(spawn: Spawn) -> None:
    host = spawn_with_extensions(spawn, "gate() if args.get('wait') else None")
    send_batch(host, {}, {"wait": True})
    (entry,) = entries(host.frame())
    assert entry["index"] == 10
    host.open_gate()
    assert [entry["index"] for entry in entries(host.frame())] == [11]


def test_common_args_are_not_retained_per_item(spawn: Spawn) -> None:
    host = spawn_with_extensions(spawn)
    common = {"n": 1, "lists": [[]] * 3000}  # 190 kB, for 500 items
    items: list[Frame] = [{"index": index, "args": None} for index in range(500)]
    host.request(2, "check_batch", {"items": items, "common": common})
    while "method" in host.frame():
        pass
    status = Path(f"/proc/{host.process.pid}/status").read_text(encoding="ascii")
    peak = next(line for line in status.splitlines() if line.startswith("VmHWM"))
    assert int(peak.split()[1]) < 60 * 1024
