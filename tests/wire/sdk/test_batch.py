"""Batch requests in the SDK."""

from __future__ import annotations

import json
import sys
from typing import TYPE_CHECKING, cast

import pytest

from tests.support.fake_host import FakeHost, Frame, members
from tests.wire.sdk.test_extensions import spawn_with_extensions
from tests.wire.sdk.test_handshake import error_of

if TYPE_CHECKING:
    from collections.abc import Mapping

    from tests.wire.sdk.conftest import Spawn


def send_batch(
    host: FakeHost, *items: Mapping[str, object], method: str = "check_batch", **params: object
) -> None:
    numbered = [{"index": 10 + n, "args": args} for n, args in enumerate(items)]
    host.request(2, method, {"items": numbered, **params})


def entries(frame: Frame) -> list[Frame]:
    holder = members(frame["result"] if "result" in frame else frame["params"])
    return cast("list[Frame]", holder["results"])


def results_by_index(frames: list[Frame]) -> dict[int, Frame]:
    """Return the results by index, asserting that each is unique."""
    reported = [
        entry
        for frame in frames
        if frame.get("method") == "progress" or "result" in frame
        for entry in entries(frame)
    ]
    results = {cast("int", entry.pop("index")): entry for entry in reported}
    assert len(results) == len(reported)
    return results


def test_applied_item_is_reported_before_the_next_one_begins(spawn: Spawn) -> None:
    host = spawn_with_extensions(spawn, apply="handle.run_command('x')")
    send_batch(host, {}, {}, {}, method="apply_batch")
    for index in (10, 11, 12):
        host.finish_command(host.frame())
        assert host.frame()["params"] == {
            "id": 2,
            "results": [{"index": index, "message": "applied"}],
        }
    assert host.frame()["result"] == {"results": []}


FAILING_CHECK = """
match args.get("do"):
    case "raise": raise OSError("disk")
    case "exit": sys.exit(3)
    case "kind": return 7
    case "mutate": args["list"].append("poison"); return CheckResult(False, str(args["list"]))
    case "fail": return CheckResult(False, error="no")
    case "huge": return CheckResult(True, "x" * 90000)
    case "stray":
        threading.Thread(target=handle.run_command, args=("stray",)).start()
        time.sleep(0.05)
return CheckResult(True, str(args["list"]))
"""


@pytest.mark.parametrize("concurrency", [1, 4])
def test_failing_item_affects_no_other(spawn: Spawn, concurrency: int) -> None:
    faults = ["raise", "exit", "kind", "mutate", "fail", "huge", "stray"]
    host = spawn_with_extensions(spawn, FAILING_CHECK, limit=65536)
    items: list[dict[str, object]] = [{"do": kind} for kind in faults]
    good: list[dict[str, object]] = [{}] * 3
    numbered = [{"index": n, "args": args} for n, args in enumerate([*items, *good])]
    numbered.append({"index": 99, "args": cast("dict[str, object]", [])})
    params = {"items": numbered, "common": {"list": [1]}, "concurrency": concurrency}
    host.request(2, "check_batch", params)
    results = results_by_index(host.until_answer(2))
    expected = [
        "OSError: disk",
        "the handler called sys.exit(3)",
        "check returned int, not CheckResult",
        "",
        "no",
        "the item's result: a message of 900",
        "",
    ]
    for index, text in enumerate(expected):
        assert str(results[index].get("error", "")).startswith(text), results[index]
    assert results[99]["error"] == "args is not an object"
    for index in (6, 7, 8, 9):
        assert results[index] == {"needs_change": True, "message": "[1]"}


def test_lines_carry_their_items_index_and_come_before_its_result(spawn: Spawn) -> None:
    host = spawn_with_extensions(spawn, apply="handle.output(args['t'])")
    send_batch(host, {"t": "a"}, {"t": "b"}, method="apply_batch")
    frames = host.until_answer(2)
    assert [frame.get("method") for frame in frames] == [
        "output",
        "progress",
        "output",
        "progress",
        None,
    ]
    assert frames[2]["params"] == {"line": "b", "parent": 2, "index": 11}


def test_concurrency_is_honoured_and_ops_stay_one_in_flight(spawn: Spawn) -> None:
    body = """
    with lock:
        running.append(1); peak[0] = max(peak[0], len(running))
    barrier.wait()
    handle.run_command('x')
    with lock: running.pop()
    return CheckResult(False, str(peak[0]))
    """
    top = "lock = threading.Lock(); running = []; peak = [0]; barrier = threading.Barrier(3)"
    host = spawn_with_extensions(spawn, body, top=top)
    send_batch(host, {}, {}, {}, concurrency=3)
    frames: list[Frame] = []
    for _ in range(3):
        frames += host.frames_until(lambda frame: frame["method"] == "run_command")
        host.finish_command(frames[-1])
    results = results_by_index([*frames, *host.until_answer(2)])
    assert [result["message"] for result in results.values()] == ["3"] * 3


def test_plugin_may_bound_its_threads(spawn: Spawn) -> None:
    body = "return CheckResult(False, str(threading.get_ident() == threading.main_thread().ident))"
    options = "capabilities=[setattr(Demo, 'max_concurrency', 1) or 'x']"
    host = spawn_with_extensions(spawn, body, options=options)
    send_batch(host, {}, {}, {}, concurrency=8)
    assert {entry["message"] for entry in results_by_index(host.until_answer(2)).values()} == {
        "True"
    }


@pytest.mark.parametrize("concurrency", [1, 3])
def test_cancel_keeps_finished_items(spawn: Spawn, concurrency: int) -> None:
    host = spawn_with_extensions(spawn, apply="handle.run_command('x') if args['n'] else None")
    items: list[dict[str, object]] = [{"n": n} for n in (0, 1, 1, 1)]
    send_batch(host, *items, method="apply_batch", concurrency=concurrency)
    seen = [host.frame(), host.frame()]
    (first,) = [frame for frame in seen if frame["method"] == "progress"]
    assert [entry["index"] for entry in entries(first)] == [10]
    host.cancel()
    rest = host.until_answer(2)
    assert error_of(rest[-1]) == (-32800, "apply_batch was cancelled")
    assert [frame.get("method") for frame in rest[:-1]] == ["cancel"]


def test_cancelled_check_batch_reports_what_finished_before_it_answers(spawn: Spawn) -> None:
    host = spawn_with_extensions(spawn, "handle.run_command('x') if args['n'] else None")
    send_batch(host, {"n": 0}, {"n": 1}, {"n": 1})
    op = next(frame for frame in iter(host.frame, None) if frame["method"] == "run_command")
    host.cancel()
    frames = host.until_answer(2)
    assert error_of(frames[-1])[0] == -32800
    assert {"id": op["id"]} in [frame.get("params") for frame in frames]
    host.request(3, "check", {"args": {"n": 0}})
    assert host.frame()["id"] == 3


BATCH_HANDLER = """
def check_batch(self, ctx, items, handle, report):
    handle.output('all'); handle.output('one', items[1])
    for item in items:
        kind = item.args['kind']
        if kind == 'twice': report(item, CheckResult(True)); report(item, CheckResult(True))
        if kind == 'kind': report(item, ApplyResult())
        if kind == 'raise': raise InvalidParams('not to be used')
        if kind == 'op': handle.run_command('x')
        if kind != 'left': report(item, CheckResult(True, changes=[Change('/x', None, kind)]))
"""
WITH_BATCH_HANDLER = "capabilities=[setattr(Demo, 'check_batch', check_batch) or 'x']"


def run_batch_handler(spawn: Spawn, *kinds: str, check: str = "pass") -> tuple[list[Frame], Frame]:
    host = spawn_with_extensions(spawn, check, top=BATCH_HANDLER, options=WITH_BATCH_HANDLER)
    send_batch(host, *({"kind": kind} for kind in kinds))
    frames = host.until_answer(2)
    return frames, members(frames[-1]["result"])


def test_custom_batch_handler_reports_per_item(spawn: Spawn) -> None:
    frames, _ = run_batch_handler(spawn, "a", "left", "b")
    lines = [frame["params"] for frame in frames if frame.get("method") == "output"]
    assert lines == [{"line": "all", "parent": 2}, {"line": "one", "parent": 2, "index": 11}]
    results = results_by_index(frames)
    assert set(results) == {10, 12}
    assert results[12] == {
        "needs_change": True,
        "changes": [{"path": "/x", "before": None, "after": "b"}],
    }


@pytest.mark.parametrize("kind", ["raise", "twice", "kind"])
def test_failed_batch_handler_falls_back_to_single_items(spawn: Spawn, kind: str) -> None:
    each = "if args['kind'] == 'raise': raise InvalidParams('not to be used')"
    frames, result = run_batch_handler(spawn, "a", kind, "b", check=each)
    assert "error" not in result
    results = results_by_index(frames)
    assert results[10]["needs_change"] is True  # reported by the batch, and not done again
    assert results[11].get("error") == ("not to be used" if kind == "raise" else None)
    assert results[12] == {"needs_change": False}


def test_failed_batch_operation_keeps_reported_items(spawn: Spawn) -> None:
    host = spawn_with_extensions(
        spawn, "handle.run_command('again')", top=BATCH_HANDLER, options=WITH_BATCH_HANDLER
    )
    send_batch(host, *({"kind": kind} for kind in ("a", "op", "b")))
    before = host.frames_until(lambda frame: frame.get("method") == "run_command")
    error = {"code": -32000, "message": "no route"}
    host.send(json.dumps({"jsonrpc": "2.0", "id": before[-1]["id"], "error": error}).encode())
    host.send(b"\n")
    rest = host.until_answer(2)
    assert members(rest[-1]["result"])["error"] == "no route"
    assert set(results_by_index([*before, *rest])) == {10}


def test_rejects_deeply_nested_common_args(spawn: Spawn) -> None:
    host = spawn_with_extensions(spawn)
    deep: object = 1
    # JSON still parses at this depth: since Python 3.12 it has a separate recursion limit.
    for _ in range(700 if sys.version_info < (3, 12) else 1500):
        deep = [deep]
    items: list[Frame] = [{"index": 0, "args": None}]
    host.request(2, "check_batch", {"items": items, "common": {"x": deep}})
    assert error_of(host.frame()) == (-32602, "common is nested too deeply")
    host.request(3, "apply_batch", {"items": []})
    assert host.frame()["result"] == {"results": []}


@pytest.mark.parametrize(
    ("params", "expected"),
    [
        ({"items": {}}, "items is not an array"),
        ({}, "items is not an array"),
        ({"items": [], "common": []}, "common is not an object"),
        ({"items": [7]}, "an item has no index"),
        ({"items": [{"index": True}]}, "an item has no index"),
        ({"items": [{"index": 1}, {"index": 1}]}, "index 1 is duplicated"),
    ],
)
def test_rejects_a_malformed_batch(spawn: Spawn, params: Frame, expected: str) -> None:
    host = spawn_with_extensions(spawn)
    host.request(2, "check_batch", params)
    assert error_of(host.frame()) == (-32602, expected)
    host.request(3, "apply_batch", {"items": []})
    assert host.frame()["result"] == {"results": []}
