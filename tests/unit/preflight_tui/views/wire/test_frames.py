"""Frame pairing, requests in flight, violations and timelines."""

from __future__ import annotations

from datetime import UTC
from typing import Literal

import pytest

from preflight.events import CancelSent, PluginStopped, PluginWarning, WireFrame
from preflight_tui.views.text.parts import text_of
from preflight_tui.views.wire import wire_text
from preflight_tui.views.wire.frames import Frame, Wire
from preflight_tui.views.wire.wire_text import root_of, timeline


class Session:
    """Sends frames over a wire at intervals of 0.1 s."""

    def __init__(self) -> None:
        self.wire = Wire()
        self.now_s = 0.0

    def ts(self) -> str:
        return f"2026-03-02T12:00:{self.now_s:09.6f}Z"

    def send(
        self,
        direction: Literal["out", "in"],
        kind: str,
        number: int | str | None = None,
        preview: str = "",
        plugin: str = "p",
    ) -> Frame:
        self.now_s += 0.1
        event = WireFrame(
            ts=self.ts(),
            plugin=plugin,
            target="web",
            dir=direction,
            kind=kind,
            id=number,
            bytes=10,
            preview=preview,
        )
        self.wire.frame(event)
        return self.wire.frames[-1]

    def grace(self, number: int) -> None:
        sent = CancelSent(
            plugin="p", target="web", request_id=number, method="apply", grace_ms=2000
        )
        self.wire.cancel_sent(sent)


def test_response_pairs_with_the_peers_request_by_id() -> None:
    session = Session()
    check = session.send("out", "check", 7)
    other = session.send("out", "check", 7, plugin="q")
    op = session.send("in", "run_command", 7)
    op_answer = session.send("out", "result", 7)
    assert [entry.number for entry in session.wire.in_flight] == [check.number, other.number]
    answer = session.send("in", "result", 7)
    assert (op.pair, op_answer.pair) == (op_answer.number, op.number)
    assert (check.pair, answer.pair) == (answer.number, check.number)
    assert session.wire.in_flight == [other]
    assert session.wire.fault_count == 0


def test_unparsable_response_closes_its_request() -> None:
    session = Session()
    apply = session.send("out", "apply", 3)
    answer = session.send("in", "oversize", 3)
    assert (apply.pair, answer.pair) == (answer.number, apply.number)
    assert session.wire.in_flight == []
    assert wire_text.state(session.wire, apply)[0] == "✗ error"
    assert answer.fault == "line exceeds the size limit"


def test_cancel_is_linked_to_its_request() -> None:
    session = Session()
    apply = session.send("out", "apply", 3)
    op = session.send("in", "run_command", "x-1")
    cancel = session.send("out", "cancel", None, '{"method":"cancel","params":{"id":3}}')
    stop = session.send("in", "cancel", None, '{"params": {"id" : "x-1"},"method":"cancel"}')
    assert (apply.cancel, cancel.pair) == (cancel.number, apply.number)
    assert (op.cancel, stop.pair) == (stop.number, op.number)
    nothing = session.send("out", "cancel", None, '{"params":{"id":99}}')
    assert nothing.pair == -1
    assert session.wire.fault_count == 0


def test_response_after_the_grace_period_is_a_violation() -> None:
    for after_s, late in ((1.8, False), (2.5, True)):
        session = Session()
        session.send("out", "apply", 3)
        session.grace(3)
        session.send("out", "cancel", None, '{"params":{"id":3}}')
        session.now_s += after_s
        answer = session.send("in", "error", 3, '{"error":{"code":-32800}}')
        assert ("2.6 s after the cancel, 2.0 s allowed" in answer.fault) is late


@pytest.mark.parametrize(
    ("frames", "fault"),
    [
        ([("in", "invalid", None, "Traceback")], "line is not JSON"),
        (
            [("out", "initialize", 1, ""), ("in", "result", 9, "")],
            "no request has id 9",
        ),
        ([("in", "error", None, '{"error":{"code":-32700}}')], "invalid JSON rejected"),
        ([("in", "error", None, '{"error":{"code":-5}}')], "without a request ID"),
        (
            [("out", "check", 2, ""), ("in", "result", 2, ""), ("in", "result", 2, "")],
            "id 2 was already answered",
        ),
        ([("in", "run_command", 2, "")] * 2, "id 2 is already in flight"),
        (
            [("out", "check", 2, ""), ("in", "error", 2, '{"error":{"code": -32011}}')],
            "check before initialize was answered: refused (-32011)",
        ),
        (
            [("in", "put_file", 2, ""), ("out", "error", 2, '{"error":{"code":-32020}}')],
            "oversized message rejected (-32020)",
        ),
    ],
)
def test_violations_are_reported(
    frames: list[tuple[Literal["out", "in"], str, int | None, str]], fault: str
) -> None:
    session = Session()
    for direction, kind, number, preview in frames:
        session.send(direction, kind, number, preview)
    (violation,) = session.wire.faults
    assert fault in violation.text
    assert violation.number == session.wire.count - 1
    shown = text_of(wire_text.fault_lines(session.wire, zone=UTC)[0])
    assert fault in shown
    assert "p on web" in shown


def test_response_to_an_unrecorded_request_is_not_a_violation() -> None:
    session = Session()
    session.send("in", "result", 4)
    session.send("out", "result", "op-1")
    assert session.wire.fault_count == 0


@pytest.mark.parametrize("code", [-32800, -32601, -32602, -32603, -32000, -32001, -32010, 17])
def test_ordinary_error_response_is_not_a_violation(code: int) -> None:
    session = Session()
    session.send("out", "check", 2)
    session.send("in", "error", 2, f'{{"error":{{"code":{code}}}}}')
    assert session.wire.fault_count == 0


def test_process_exit_loses_open_requests_and_resets_ids() -> None:
    session = Session()
    answered = session.send("out", "initialize", 1)
    session.send("in", "result", 1)
    lost = session.send("out", "check", 2)
    kept = session.send("out", "check", 2, plugin="q")
    session.wire.stopped(
        PluginStopped(ts=session.ts(), plugin="p", target="web", pid=1, how="crashed")
    )
    assert session.wire.in_flight == [kept]
    assert lost.lost_at
    assert not answered.lost_at
    assert "never" in "".join(map(text_of, wire_text.detail(session.wire, lost, zone=UTC)))
    session.send("out", "initialize", 1)
    session.send("in", "result", 1)
    session.send("in", "result", 2)
    assert [entry.text for entry in session.wire.faults] == ["no request has id 2"]


def test_engine_warnings_are_used_only_without_frames() -> None:
    wire = Wire()
    warning = PluginWarning(plugin="p", target="web", kind="stdout_noise", detail="print\x1b[2J")
    wire.warning(warning)
    wire.warning(PluginWarning(plugin="p", target="web", kind="slow_start", detail="5 s"))
    assert [entry.text for entry in wire.faults] == [r"print\x1b[2J"]
    session = Session()
    session.send("out", "check", 1)
    session.wire.warning(warning)
    assert session.wire.fault_count == 0


def test_query_selects_frames() -> None:
    session = Session()
    for plugin in ("p-one", "p-two"):
        session.send("out", "check", 1, plugin=plugin)
        session.send("in", "result", 1, plugin=plugin)

    def matching(text: str) -> list[int]:
        return [entry.number for entry in session.wire.matching(text)]

    assert matching("") == [0, 1, 2, 3]
    assert matching("p-one") == [0, 1]
    assert matching("check to-plugin") == [0, 2]
    assert matching("CHECK !p-one") == [2]
    assert matching("id=1 result web") == [1, 3]


def test_in_flight_bars_grow_logarithmically() -> None:
    session = Session()
    check = session.send("out", "check", 1)
    cells = [
        text_of(wire_text.flight_lines(session.wire, check.at + duration)[0]).count("█")
        for duration in (0.0, 0.3, 1.0, 60.0, 3600.0, 1e9)
    ]
    assert cells == [0, 2, 3, 9, 15, 16]
    assert "1.0 s" in text_of(wire_text.flight_lines(session.wire, check.at + 1)[0])
    session.grace(1)
    cancel = session.send("out", "cancel", None, '{"params":{"id":1}}')
    line = text_of(wire_text.flight_lines(session.wire, cancel.at + 1.5)[0])
    assert "cancelled, 0.5 s left" in line


def test_timeline_shows_operations_cancel_and_response() -> None:
    session = Session()
    apply = session.send("out", "apply", 17)
    output = session.send("in", "output")
    op = session.send("in", "run_command", 12)
    session.now_s += 1.7
    session.grace(17)
    cancel = session.send("out", "cancel", None, '{"params":{"id":17}}')
    session.send("in", "cancel", None, '{"params":{"id":12}}')
    session.send("out", "error", 12, '{"error":{"code":-32800}}')
    answer = session.send("in", "error", 17, '{"error":{"code":-32800}}')
    later = session.send("out", "check", 18)
    for entry in (apply, output, op, cancel, answer):
        assert root_of(session.wire, entry) is apply
    assert root_of(session.wire, later) is later
    lines = list(map(text_of, timeline(session.wire, op, now=0, width=60)))
    assert [line[:15].strip() for line in lines] == [
        "apply 17",
        "run_command 12",
        "cancel",
        "grace",
        "answered",
    ]
    assert "⊘" in lines[0]
    assert lines[0].endswith("2.3 s")
    assert lines[2].index("⇢") == lines[3].index("├") == lines[0].index("⊘")
    assert lines[3].endswith("2.0 s")
    assert "✓ +300 ms" in lines[4]
    assert max(map(len, lines)) <= 60


def test_a_request_in_flight_is_drawn_up_to_now() -> None:
    session = Session()
    check = session.send("out", "check", 1)
    session.send("in", "run_command", 2)
    (first, second) = map(text_of, timeline(session.wire, check, now=check.at + 10, width=50))
    assert first.endswith("10.0 s")
    assert "◔ 10.0 s" in first
    assert "9.9 s" in second
    stray = session.send("out", "cancel", None, '{"params":{"id":99}}')
    assert timeline(session.wire, stray, now=0, width=50) == []


@pytest.mark.parametrize(
    ("width", "columns"), [(120, (8, 12, 7)), (76, (0, 12, 7)), (68, (0, 12, 0)), (40, (0, 6, 0))]
)
def test_plugin_column_has_width_priority(width: int, columns: tuple[int, int, int]) -> None:
    wire = Wire()
    wire.frame(WireFrame(plugin="signage_sync", target="web-003", dir="out", kind="x", bytes=1))
    assert wire_text.allocate_widths(wire, width) == columns
