"""A secret is masked however it is split into chunks."""

from __future__ import annotations

import base64
import json
import random
import re
import shlex
from collections.abc import Callable
from urllib.parse import quote

import pytest

from preflight.events import (
    Event,
    Line,
    PluginStderr,
    TaskFinished,
    TaskOutput,
)
from preflight.events.bus import Bus
from preflight.events.masking import MASK, Secrets, StreamMasker
from preflight.run.task.output import TaskOutputBuffer
from tests.support.events import Recorder
from tests.support.waiting import yield_to_loop

ENCODINGS: dict[str, Callable[[str], str]] = {
    "plain": str,
    "quoted": shlex.quote,
    "JSON": json.dumps,
    "URL": lambda secret: quote(secret, safe=""),
    "base64": lambda secret: base64.b64encode(secret.encode()).decode(),
    "UTF-16": lambda secret: base64.b64encode(secret.encode("utf-16-le")).decode(),
}
LETTERS = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789 '\"$\\%/+=&äß秘"
FILLER = "·"  # occurs in no secret or encoding


def windows(text: str, size: int = 4) -> set[str]:
    return {text[start : start + size] for start in range(len(text) - size + 1)}


def pieces(text: str, rng: random.Random, max_size: int) -> list[str]:
    """Split a text at random positions."""
    cut: list[str] = []
    while text:
        size = rng.randint(1, max_size)
        cut.append(text[:size])
        text = text[size:]
    return cut


def output(lines: list[Line]) -> TaskOutput:
    return TaskOutput(target="box", task="t", lines=lines)


def texts(events: list[Event]) -> dict[str, str]:
    """Return the joined output of each stream."""
    shown: dict[str, str] = {}
    for event in events:
        if isinstance(event, TaskOutput):
            for line in event.lines:
                name = f"{line.stream} {event.item}"
                shown[name] = shown.get(name, "") + line.text
        elif isinstance(event, PluginStderr):
            shown["stderr"] = shown.get("stderr", "") + "".join(event.lines)
        elif isinstance(event, TaskFinished):
            shown["tail"] = "".join(event.output_tail)
            shown["error"] = event.error
    return shown


def merge_masks(masked: str) -> str:
    """Collapse adjacent masks into one."""
    return re.sub(rf"({re.escape(MASK)})+", MASK, masked)


def test_chunked_masking_equals_whole_text_masking() -> None:
    for seed in range(40):
        rng = random.Random(seed)
        secrets = ["".join(rng.choices("abc1-", k=rng.choice([4, 9, 30]))) for _ in range(3)]
        bus, whole = Bus("r"), Secrets()
        for secret in secrets:
            bus.hide(secret)
            whole.add(secret)
        words = [*secrets, *(secret[: rng.randint(1, 7)] for secret in secrets), "and", " "]
        text = FILLER.join(rng.choices(words, k=20))
        shown, waiting = list[Line](), list[Line]()
        for piece in pieces(text, rng, rng.choice([1, 3, 9, 50])):
            waiting.append(Line("out", piece))
            if rng.random() < 0.5:
                ready, waiting = bus.emit_lines(output(waiting), "soon")
                shown += ready
        shown += bus.emit_lines(output(waiting), "no")[0]
        assert merge_masks("".join(line.text for line in shown)) == merge_masks(whole.mask(text)), (
            seed
        )


@pytest.mark.parametrize("seed", range(25))
def test_no_part_of_a_secret_leaks_with_any_chunking(seed: int) -> None:
    rng = random.Random(seed)
    secret = "".join(rng.choices(LETTERS, k=rng.choice([4, 5, 7, 8, 9, 12, 30, 90, 150])))
    others = ["".join(rng.choices(LETTERS, k=12)) for _ in range(3)]
    # The base64 of a short secret is too short to be masked.
    written = ENCODINGS[rng.choice(list(ENCODINGS)[: 6 if len(secret) > 6 else 4])](secret)
    bus, seen = Bus("r"), list[Event]()
    bus.add_sink(seen.append)
    for item in (secret, *others):
        bus.hide(item)
    text = FILLER * 3 + written + FILLER * rng.choice([0, 3])
    cut, last = pieces(text, rng, rng.choice([1, 3, 9, 50])), list[str]()
    while cut:
        size = rng.randint(1, 4)
        batch, cut = cut[:size], cut[size:]
        last += batch
        lines = [Line("out", item) for item in batch]
        for _ in range(rng.randint(0, 2)):  # interleave another stream
            lines.insert(rng.randint(0, len(lines)), Line("err", FILLER))
        bus.emit_lines(output(lines), "later")
        bus.emit(PluginStderr(target="box", task="t", plugin="p", lines=batch))
    end = TaskFinished(target="box", task="t", status="failed", output_tail=last[-20:])
    bus.emit(end)
    known = windows(written[1:-1] if written[:1] in "'\"" else written)
    for name, shown in texts(seen).items():
        assert not known & windows(shown.replace(MASK, "\0")), (name, secret, shown)


async def test_line_ending_in_a_secret_prefix_is_held_back(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    monkeypatch.setattr("preflight.run.task.output._WAIT_S", 1000)
    bus = Bus("r")
    seen = Recorder(bus)
    bus.hide("museum-2024")
    output = TaskOutputBuffer("one", "t", bus.emit_lines)
    output.add("out", "first")
    output.add("out", "to the museum")
    await yield_to_loop(2)
    output.add("out", "and home")
    output.add("err", "from the muse")
    output.end()
    lines = [line.text for event in seen.of(TaskOutput) for line in event.lines]
    assert lines == ["first", "to the museum", "and home", "from the muse"]


async def test_held_line_is_masked_after_the_timeout() -> None:
    bus = Bus("r")
    seen = Recorder(bus)
    bus.hide("museum-2024")
    output = TaskOutputBuffer("one", "t", bus.emit_lines)
    output.add("out", "before")
    output.add("out", "it is muse")
    output.add("err", "after")
    await seen.wait_for(TaskOutput, lambda event: event.lines[-1].text == "after")
    output.add("out", "um-2024!")
    output.end()
    lines = [line.text for event in seen.of(TaskOutput) for line in event.lines]
    assert lines == ["before", f"it is {MASK}", "after", f"{MASK}!"]


async def test_held_lines_are_bounded() -> None:
    bus = Bus("r")
    seen = Recorder(bus)
    bus.hide("museum-2024")
    output = TaskOutputBuffer("one", "t", bus.emit_lines)
    for _ in range(1200):
        output.add("out", "muse")
    assert sum(len(event.lines) for event in seen.of(TaskOutput)) >= 900
    output.end()
    assert sum(len(event.lines) for event in seen.of(TaskOutput)) == 1200


def test_the_end_of_a_task_ends_its_streams() -> None:
    bus, seen = Bus("r"), list[Event]()
    bus.add_sink(seen.append)
    bus.hide("hunter2-long")
    bus.emit(TaskOutput(target="a", task="b", lines=[Line("out", "hunter2")]))
    bus.emit(TaskFinished(target="a", task="b", status="ok"))
    bus.emit(TaskOutput(target="a", task="b", lines=[Line("out", "-long")]))
    assert isinstance(seen[2], TaskOutput)
    assert seen[2].lines == [Line("out", "-long")]


@pytest.mark.parametrize(
    ("options", "shown"),
    [
        ({}, MASK),
        ({"ended": True}, "muse"),
        ({"after": ["d"]}, "muse"),
        ({"after": ["um"]}, MASK),
    ],
)
def test_the_start_of_a_secret_is_masked_while_the_rest_may_follow(options, shown) -> None:
    masker = StreamMasker(Secrets(["museum-2024"]))
    assert masker.mask(["muse"], "task", "out", **options) == [shown]
