"""The steps of a built-in action in a replay and in the live lines."""

import io
import sys
from argparse import Namespace
from datetime import datetime

import pytest

from preflight.events import decode
from preflight_tui.command.shared.formats.event_output import print_record
from preflight_tui.command.shared.formats.terminal_text import TerminalView
from preflight_tui.views.text.parts import text_of
from tests.support.tree import tree


@pytest.mark.parametrize(("is_terminal", "verbose"), [(True, False), (True, True), (False, False)])
def test_replay_folds_steps_only_on_a_terminal(is_terminal, verbose, capsys, monkeypatch):
    scene = tree("a", uses="preflight/linux-app")
    for task, status in enumerate(["ok", "ok", "changed", "failed"]):
        scene.begin("a", task)
        scene.output("a", task, f"output {task}")
        scene.end("a", task, status, output_tail=[f"output {task}"])
    monkeypatch.setattr(sys.stdout, "isatty", lambda: is_terminal)
    monkeypatch.setenv("TERM", "xterm")
    monkeypatch.delenv("CI", raising=False)
    print_record(scene.lines, Namespace(output="text", color="never", verbose=verbose, debug=False))
    text, is_folded = capsys.readouterr().out, is_terminal and not verbose
    assert ("Kiosk of a: 1 changed, 1 ok" in text) == is_folded
    for detail in ("folder a", "copy a", "output 1", "output 2"):
        assert (detail in text) != is_folded
    for kept in ("output 0", "start a FAILED", "output 3"):
        assert text.count(kept) == 1


@pytest.mark.parametrize(("phase", "news"), [("check", "copy a"), ("apply", "copy a: 1001")])
async def test_the_live_line_names_the_step(phase, news, monkeypatch):
    scene = tree("a", uses="preflight/linux-app")
    scene.begin("a", 2, phase)
    scene.output("a", 2, "1001")
    view = TerminalView(io.StringIO(), colour=False, fail_lines=None, invocation=None)
    for line in scene.lines:
        view(decode(line))
    view.live.stop()
    last_event = datetime.fromisoformat(decode(scene.lines[-1]).ts)
    monkeypatch.setattr("time.time", last_event.timestamp)
    assert text_of(view._live_lines(80)[1]).endswith(f"2/3 Kiosk of a  a  {news}")
