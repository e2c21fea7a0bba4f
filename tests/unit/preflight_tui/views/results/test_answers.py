"""The exact comparison of a command's answers, and their wording."""

from __future__ import annotations

import io
import tracemalloc

import pytest
from markdown_it import MarkdownIt

from preflight.errors import ErrorParts
from preflight.events import Line, LinePart, TaskOutput, decode
from preflight_tui.command.shared.formats.event_text import TextView
from preflight_tui.command.shared.formats.review import markdown_sink
from preflight_tui.demo.scene import Scene
from preflight_tui.views.results.answers import Answers
from screenshots.fleet_answers import command_scene, fleet_answers

Output = list[str | Line]


def run_of(outputs: dict[str, Output], codes: dict[str, int] | None = None) -> Scene:
    """Record a command that prints each line in an event of its own."""
    scene = command_scene("ask", list(outputs))
    for target, lines in outputs.items():
        scene.contact(target)
        scene.begin(target, 0, "apply")
        for line in lines:
            batch = [Line("out", line) if isinstance(line, str) else line]
            scene.emit(TaskOutput(target=target, task="t01", lines=batch))
        if code := (codes or {}).get(target):
            parts = ErrorParts(exit_code=code)
            scene.end(target, 0, "failed", error="no", error_parts=parts, has_facts=True)
        else:
            scene.end(target, 0, "changed")
        scene.close(target, "failed" if code else "ok")
    scene.finish()
    return scene


def feed(sink, scene: Scene):
    for line in scene.lines:
        sink(decode(line))
    return sink


def groups(scene: Scene) -> list[list[str]]:
    return [answer.machines for answer in feed(Answers(), scene).all()]


def log(scene: Scene, **options) -> list[str]:
    lines: list[str] = []
    feed(TextView(lines.append, **options), scene)
    return lines


def blocks(scene: Scene) -> list[str]:
    """Return the first section of the log's report."""
    lines = log(scene, verbose=True)
    start = lines.index("") + 1
    return lines[start : lines.index("", start)]


def test_the_rare_answers_come_last():
    assert blocks(fleet_answers()) == [
        "194 machines: player 1.4.2",
        "kiosk-017, kiosk-083, kiosk-142: player 1.3.9",
        "kiosk-051, kiosk-190 (exit code 127): stderr: sh: 1: player: not found",
    ]


def test_only_the_full_log_calls_a_command_changed():
    scene = run_of({"a": ["1"], "b": ["1"]})
    assert not [line for line in log(scene, verbose=True) if "ask changed" in line]
    assert sum("ask changed" in line for line in log(scene, verbose=True, full_report=True)) == 2


@pytest.mark.parametrize(
    ("first", "second"),
    [
        (["12:00:01"], ["12:00:02"]),
        (["I am a"], ["I am b"]),
        (["x"], ["x", ""]),
        ([], [""]),
        (["x", "y"], ["xy"]),
        (["x"], [Line("err", "x")]),
        (["x" * 20_000 + "a"], ["x" * 20_000 + "b"]),
    ],
)
def test_any_difference_makes_another_answer(first, second):
    assert groups(run_of({"a": first, "b": second})) == [["a"], ["b"]]


def test_the_exit_code_belongs_to_the_answer():
    scene = run_of({name: ["x"] for name in "abcd"}, {"b": 1, "c": 2, "d": 1})
    assert blocks(scene) == ["b, d (exit code 1): x", "a: x", "c (exit code 2): x"]


def test_timing_makes_no_difference():
    warning = Line("err", "old")
    in_parts = [Line("out", "1.", LinePart(7)), warning, Line("out", "4", LinePart(7))]
    scene = run_of({"a": ["1.4", warning], "b": [warning, "1.4"], "c": in_parts})
    assert blocks(scene) == ["a, b, c:", "    | 1.4", "    | stderr: old"]


@pytest.mark.parametrize(
    ("other", "shown"), [("1.4 ", "'1.4 '"), ("\x1b[31m1.4", r"'\x1b[31m1.4'")]
)
def test_answers_that_look_equal_are_quoted(other, shown):
    scene = run_of({"a": ["1.4"], "b": [other], "c": ["2"]})
    assert blocks(scene) == ["a: '1.4'", f"b: {shown}", "c: 2"]


@pytest.mark.parametrize(
    ("lines", "reason"),
    [
        (["key ******"], "secrets are masked"),
        (["\ufffd"], "some bytes are not UTF-8"),
        (["10 %\rdone"], "lines were overwritten"),
        (
            [Line("out", "10 %", LinePart(1)), Line("out", "done", LinePart(1, redraws=True))],
            "lines were overwritten",
        ),
    ],
)
def test_a_block_says_what_was_not_compared(lines, reason):
    assert blocks(run_of({"a": lines, "b": lines}))[1:] == [f"    not fully compared: {reason}"]


def test_dropped_lines_are_not_taken_for_an_equal_answer():
    scene = run_of({"a": ["same"], "b": ["same", "lost"]})
    scene.lines = [line for line in scene.lines if b"lost" not in line]
    assert blocks(scene) == ["a, b: same", "    not fully compared: lines were dropped"]


def test_a_stopped_command_has_only_a_partial_answer():
    scene = command_scene("ask", ["a", "b"])
    for target in "ab":
        scene.contact(target)
        scene.begin(target, 0, "apply")
    scene.output("a", 0, "half")
    for target in "ab":
        scene.end(target, 0, "cancelled")
        scene.close(target, "cancelled")
    scene.finish("cancelled")
    caveat = "    not fully compared: the command did not finish"
    assert blocks(scene) == ["a (cancelled): half", caveat]


def test_a_long_log_is_printed_once_and_then_only_where_it_differs():
    usual = [f"entry {number}" for number in range(1, 2001)]
    early, late = [*usual[:6], "odd", *usual[7:]], [*usual[:-1], "odd"]
    scene = run_of({"a": usual, "b": usual, "c": early, "d": late, "e": usual[:9]})
    assert blocks(scene) == [
        "a, b: (2000 lines) line 7: entry 7",
        "c: (2000 lines) line 7: odd",
        "d: (2000 lines, which differ in line 830 or later)",
        "e: (9 lines, without a line 10)",
    ]


def test_a_long_line_is_shown_from_near_its_difference():
    scene = run_of({"a": ["x" * 2000 + "old"], "b": ["x" * 2000 + "new"]})
    assert blocks(scene)[1] == f"b: (1 line) line 1: …{'x' * 30}new"


def test_quiet_prints_whole_answers_and_says_where_a_huge_one_is():
    lines = [f"entry {number}" for number in range(20)]
    assert log(run_of({"a": lines}), quiet=True)[:-1] == ["a:", *(f"    | {x}" for x in lines)]
    assert log(run_of({"a": lines * 100}), quiet=True)[:-1] == [
        "a: (2000 lines) line 1: entry 0",
        "Details: preflight replay 5e2b -v",
    ]


def test_every_machine_outside_the_largest_group_is_named():
    outputs = {f"k{number:02}": ["new" if number > 6 else "old"] for number in range(1, 20)}
    names = "    on k01, k02, k03, k04, k05, k06"
    assert blocks(run_of(outputs)) == ["13 machines: new", "6 machines: old", names]


HOSTILE = ["\x1b]0;title\x07\x1b[2J[bold]x[/]", "```", "<img src=x> [a](b)", "b: fake"]


def test_output_stays_text_in_the_report():
    lines = blocks(run_of({"a": HOSTILE, "b": ["real"]}))
    assert lines == ["a:", "    | [bold]x[/]", *(f"    | {x}" for x in HOSTILE[1:]), "b: real"]


def test_output_stays_text_in_markdown():
    out = io.StringIO()
    feed(markdown_sink(out), run_of({"a": HOSTILE, "b": ["real"], "c": ["real"]}))
    fences = [each.content for each in MarkdownIt().parse(out.getvalue()) if each.type == "fence"]
    assert fences == ["real\n", "\n".join(["[bold]x[/]", *HOSTILE[1:], ""])]
    assert "**2 machines**: b, c" in out.getvalue()


def test_memory_does_not_grow_with_the_output():
    events = [decode(line) for line in run_of({"a": ["x" * 5000] * 400}).lines]
    answers = Answers()
    tracemalloc.start()
    for event in events:
        answers(event)
    peak = tracemalloc.get_traced_memory()[1]
    tracemalloc.stop()
    assert (answers.count, peak < 200_000) == (1, True)
