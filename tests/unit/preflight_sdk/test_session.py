"""The SDK session responds once per request, for any input and chunking."""

from __future__ import annotations

import json
from collections import Counter
from random import Random
from typing import TYPE_CHECKING, cast

from hypothesis import given, settings
from hypothesis import strategies as st

from preflight_sdk import ApplyResult, CheckResult, Context, Handle
from preflight_sdk.dispatch import Dispatcher
from preflight_sdk.serve import Session

if TYPE_CHECKING:
    from preflight_sdk.connection import Writer

I1 = b'{"jsonrpc":"2.0","id":1,"method":"initialize","params":{"protocol_version":2}}\n'
Args = dict[str, object]


class Demo:
    """A plugin that responds immediately."""

    name = "demo"
    version = "1"

    def check(self, ctx: Context, args: Args, handle: Handle) -> CheckResult:
        handle.output("line")
        return CheckResult(False, str(args.get("text", "")))

    def apply(self, ctx: Context, args: Args, handle: Handle) -> ApplyResult:
        raise ValueError("no")


class Recorder:
    """A fake writer that records frames."""

    def __init__(self) -> None:
        self.limit = 1 << 20
        self.frames: list[dict[str, object]] = []

    def post(self, frame: bytes) -> None:
        self.frames.append(json.loads(frame))

    def send(self, method: str, frame: bytes) -> None:
        self.post(frame)


class ManualSession:
    """A session whose jobs run on demand."""

    def __init__(self, limit: int = 1 << 20, *, ready: bool = True) -> None:
        self.writer = Recorder()
        self.jobs: list[object] = []
        served = Dispatcher(Demo, capabilities=(), limit=limit)
        writer = cast("Writer", self.writer)
        served.writer = writer
        self.session = Session(served, writer, self.jobs.append)
        if ready:
            self.session.feed(I1)
            self.writer.frames.clear()

    def run_one(self) -> None:
        if self.jobs:
            job = self.jobs.pop(0)
            assert callable(job)
            job()

    def run_all(self) -> None:
        while self.jobs:
            self.run_one()

    def answers(self) -> Counter[str]:
        return Counter(json.dumps(f["id"]) for f in self.writer.frames if "method" not in f)


def line(key: object, method: str = "check", **args: object) -> bytes:
    frame = {"jsonrpc": "2.0", "id": key, "method": method, "params": {"args": args}}
    return json.dumps(frame, ensure_ascii=False).encode() + b"\n"


def cancel(key: object) -> bytes:
    return (
        json.dumps({"jsonrpc": "2.0", "method": "cancel", "params": {"id": key}}).encode() + b"\n"
    )


TRANSCRIPT = (
    line(2, text="é€😀")
    + b"\r\n"
    + line("a", "apply")
    + b"nonsense\n"
    + line("", "nope")
    + b'{"jsonrpc":"2.0","id":1.5,"method":"check"}\n'
    + line(3, text="x" * 60)
    + b'{"jsonrpc":"2.0","id":9,"result":{}}\n'
    + cancel(77)
    + line(4, text="last")
)


def replay(cut: int, limit: int = 100) -> list[dict[str, object]]:
    manual = ManualSession(limit)
    manual.session.feed(TRANSCRIPT[:cut])
    manual.session.feed(TRANSCRIPT[cut:])
    manual.run_all()
    return manual.writer.frames


def test_transcript_cut_at_every_byte_gives_the_same_frames() -> None:
    whole = replay(0)
    by_id = {json.dumps(f.get("id")): f for f in whole if "method" not in f}
    codes = {key: cast("Args", f["error"])["code"] for key, f in by_id.items() if "error" in f}
    assert codes == {"null": -32600, '""': -32601, "3": -32020}
    assert cast("Args", by_id["2"]["result"])["message"] == "é€😀"
    for cut in range(1, len(TRANSCRIPT)):
        assert replay(cut) == whole, cut


def test_truncated_stream_leaves_no_call_unanswered() -> None:
    for end in range(len(TRANSCRIPT)):
        manual = ManualSession(100)
        manual.session.feed(TRANSCRIPT[:end])
        manual.session.end()
        manual.run_all()
        answers = manual.answers()
        assert all(count == 1 for key, count in answers.items() if key != "null")
        for key, whole in (("2", line(2, text="é€😀")), ('"a"', line("a", "apply"))):
            assert (key in answers) or whole.rstrip(b"\n") not in TRANSCRIPT[:end]


@given(st.lists(st.tuples(st.sampled_from(["call", "cancel", "run", "stop"]), st.integers(1, 4))))
@settings(max_examples=200)
def test_every_call_is_answered_once_under_any_cancellation(
    steps: list[tuple[str, int]],
) -> None:
    manual = ManualSession()
    requested: Counter[str] = Counter()
    for step, key in steps:
        match step:
            case "call":
                requested[str(key)] += 1
                manual.session.feed(line(key))
            case "cancel":
                manual.session.feed(cancel(key))
            case "run":
                manual.run_one()
            case _:
                manual.session.interrupt()
    manual.run_all()
    assert manual.answers() == requested


@given(st.lists(st.binary(max_size=40)), st.booleans())
@settings(max_examples=300)
def test_survives_arbitrary_bytes(pieces: list[bytes], ready: bool) -> None:
    manual = ManualSession(60, ready=ready)
    for piece in pieces:
        manual.session.feed(piece)
    manual.session.feed(b"\n")
    lines = b"".join(pieces).count(b"\n") + 1
    assert len(manual.writer.frames) <= lines
    manual.writer.frames.clear()
    manual.session.feed(b'{"jsonrpc":"2.0","id":5,"method":"x"}\n')
    assert manual.answers() == {"5": 1}


MEMBERS: dict[str, list[object]] = {
    "jsonrpc": ["2.0", "1.0", None],
    "id": [0, "", "x", 2, -1, None, True, 1.5, [], {}],
    "method": ["check", "apply", "cancel", "initialize", "nope", "", 7, None],
    "params": [None, {}, [], {"args": {}}, {"args": 7}, {"id": 2}, {"id": "x"}],
    "result": [None, {}, 7],
    "error": [None, {}, {"code": 1, "message": "m"}, "x"],
}
RANDOM = Random(1)
FRAMES: list[Args] = [
    {name: RANDOM.choice(MEMBERS[name]) for name in MEMBERS if RANDOM.random() < 0.5}
    for _ in range(1000)
]


@given(st.lists(st.sampled_from(FRAMES), max_size=8))
@settings(max_examples=300)
def test_each_frame_gets_at_most_one_response(frames: list[Args]) -> None:
    manual = ManualSession()
    for frame in frames:
        manual.writer.frames.clear()
        manual.session.feed(json.dumps(frame).encode() + b"\n")
        manual.run_all()
        answers = manual.answers()
        assert answers.total() <= 1
        if frame.get("method") == "check" and "id" in frame:
            assert answers.total() == 1
        if "id" not in frame and "method" in frame:
            assert answers.total() == 0
