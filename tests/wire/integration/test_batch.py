"""Batches give the same outcomes as single calls, including under failure."""

from __future__ import annotations

from pathlib import Path

import pytest

from preflight.control import Stopped
from preflight.errors import Reason
from preflight.events import PluginSpawned
from preflight.interfaces.module import ItemResult
from tests.support.fake_plugin import (
    R1,
    Action,
    after_handshake,
    answer,
    eof,
    frame,
    output,
    read,
    until,
    write,
    write_fake_plugin,
)
from tests.support.loop import in_loop
from tests.support.plugin_harness import PluginHarness
from tests.support.waiting import default_timeout
from tests.wire.integration.helpers import (
    notes,
    run_items,
    run_items_into,
    write_sdk_plugin,
)

BATCH = frame(
    {
        "id": 1,
        "result": {
            "protocol_version": 2,
            "min_protocol_version": 2,
            "name": "demo",
            "version": "0.1.0",
            "capabilities": ["preflight-tui/batch"],
        },
    }
)


THIRD_ITEM_HOOK = """
def check(self, ctx, args, handle):
    return CheckResult(True)

def apply(self, ctx, args, handle):
    note(str(args["n"]))
    if args["n"] == 2:
        {hook}
    return ApplyResult("done")
"""


@in_loop
async def test_crashing_item_affects_no_other(tmp_path: Path) -> None:
    plugin = write_sdk_plugin(
        tmp_path, THIRD_ITEM_HOOK.format(hook="os.kill(os.getpid(), signal.SIGKILL)")
    )
    harness = PluginHarness()
    async with harness.open():
        results = await run_items(harness, plugin, "apply", [{"n": n} for n in range(5)])
        assert [entry.index for entry in results] == [0, 1, 2, 3, 4]
        assert [entry.index for entry in results if entry.failure is not None] == [2]
        assert results[2].failure is not None
        assert results[2].failure.reason is Reason.PLUGIN_CRASHED
    assert notes(plugin) == ["0", "1", "2", "2", "3", "4"]  # finished items are not repeated
    assert len(harness.of(PluginSpawned)) == 3


LATE: list[tuple[bytes, bytes, list[int]]] = [
    (R1, answer(2, message="done"), [0]),
    (BATCH, answer(2, results=[{"index": 0}, {"index": 1, "error": "cancelled"}]), [0]),
    (BATCH, frame({"id": 2, "error": {"code": -32800, "message": "cancelled"}}), []),
]


@pytest.mark.parametrize(("handshake", "late", "completed"), LATE)
@in_loop
async def test_item_finished_before_the_cancel_is_reported(
    tmp_path: Path, handshake: bytes, late: bytes, completed: list[int]
) -> None:
    actions = [read(), write(output("started")), until(b'"cancel"'), write(late), eof()]
    plugin = write_fake_plugin(tmp_path, *after_handshake(*actions, handshake=handshake))
    harness = PluginHarness()
    harness.on_line = lambda _: harness.control.cancel("box/one", by="operator")
    answers: list[ItemResult] = []
    async with harness.open():
        with pytest.raises(Stopped) as caught:
            await run_items_into(answers, harness, plugin, "apply", [{"n": n} for n in range(3)])
    assert [(entry.index, entry.failure) for entry in answers] == [(n, None) for n in completed]
    assert (caught.value.outcome, caught.value.result) == ("answered", None)


@in_loop
async def test_handles_missing_extra_and_duplicate_indexes(tmp_path: Path) -> None:
    responses = [
        {"index": 0, "needs_change": True},
        {"index": 0, "error": "twice"},
        {"index": 7, "needs_change": True},
        {"index": 2, "needs_change": False},
    ]
    progress = frame({"method": "progress", "params": {"id": 2, "results": responses[:2]}})
    plugin = write_fake_plugin(
        tmp_path,
        *after_handshake(
            read(), write(progress + answer(2, results=responses)), eof(), handshake=BATCH
        ),
    )
    harness = PluginHarness()
    async with harness.open():
        results = await run_items(harness, plugin, "check", [{}, {}, {}])
    assert [(entry.index, entry.needs_change) for entry in results] == [
        (0, True),
        (2, False),
        (1, False),
    ]
    assert [entry.failure and entry.failure.reason for entry in results] == [
        None,
        None,
        Reason.PLUGIN_PROTOCOL,
    ]
    assert len(harness.warnings("protocol_violation")) == 1


@in_loop
async def test_batch_error_fails_unreported_items(tmp_path: Path) -> None:
    results = [{"index": 1, "needs_change": False}]
    completed = answer(2, results=results, error="the list is gone")
    plugin = write_fake_plugin(
        tmp_path, *after_handshake(read(), write(completed), eof(), handshake=BATCH)
    )
    harness = PluginHarness()
    async with harness.open():
        reported = await run_items(harness, plugin, "check", [{}, {}, {}])
    failures = {entry.index: entry.failure and entry.failure.message for entry in reported}
    assert failures == {0: "the list is gone", 1: None, 2: "the list is gone"}


@in_loop
async def test_batch_whose_answer_is_too_large_is_done_item_by_item(tmp_path: Path) -> None:
    all_at_once = answer(2, results=[{"index": n, "message": "x" * 3000} for n in range(2)])
    checks = [answer(3, needs_change=False), answer(4, needs_change=True)]
    singles = [action for each in (*checks, answer(5)) for action in (read(), write(each))]
    plugin = write_fake_plugin(
        tmp_path, *after_handshake(read(), write(all_at_once), *singles, eof(), handshake=BATCH)
    )
    async with (harness := PluginHarness(max_message_bytes=4096)).open():
        results = await run_items(harness, plugin, "apply", [{"n": 0}, {"n": 1}])
    assert [entry.failure for entry in results] == [None, None]
    assert [line["method"] for line in plugin.lines[1:]] == [
        "apply_batch",
        "check",
        "check",
        "apply",
    ]


@in_loop
async def test_unsupported_batch_is_tried_only_once(tmp_path: Path) -> None:
    unknown = frame({"id": 2, "error": {"code": -32601, "message": "no such method"}})
    singles: list[Action] = []
    for number in range(3, 7):
        singles += [read(), write(answer(number, needs_change=False))]
    plugin = write_fake_plugin(
        tmp_path, *after_handshake(read(), write(unknown), *singles, eof(), handshake=BATCH)
    )
    harness = PluginHarness()
    async with harness.open():
        for _ in range(2):
            results = await run_items(harness, plugin, "check", [{"n": 0}, {"n": 1}])
            assert all(entry.failure is None for entry in results)
    methods = [line["method"] for line in plugin.lines]
    assert methods == ["initialize", "check_batch", "check", "check", "check", "check"]


@in_loop
async def test_base_protocol_plugin_gets_one_call_per_item(tmp_path: Path) -> None:
    singles = [read(), write(answer(2, needs_change=True)), read(), write(answer(3))]
    plugin = write_fake_plugin(tmp_path, *after_handshake(*singles, eof(), handshake=R1))
    harness = PluginHarness()
    async with harness.open():
        results = await run_items(harness, plugin, "apply", [{"n": 0}, {"n": 1}])
    assert [entry.failure for entry in results] == [None, None]
    assert [line["method"] for line in plugin.lines[1:]] == ["apply", "apply"]


@in_loop
async def test_many_large_items_go_in_several_batches(tmp_path: Path) -> None:
    body = """
    def check(self, ctx, args, handle):
        return CheckResult(False, str(len(args["text"])))

    def apply(self, ctx, args, handle):
        return ApplyResult()

    def check_batch(self, ctx, items, handle, report):
        note(str(len(items)))
        for item in items:
            report(item, self.check(ctx, item.args, handle))
    """
    plugin = write_sdk_plugin(tmp_path, body, options="max_message_bytes=65536")
    harness = PluginHarness()
    async with default_timeout(), harness.open():
        large: dict[str, object] = {"text": "x" * 9000}
        results = await run_items(harness, plugin, "check", [large] * 20)
    assert [entry.message for entry in results] == ["9000"] * 20
    counts = [int(count) for count in notes(plugin)]
    assert sum(counts) == 20
    assert max(counts) <= 5
