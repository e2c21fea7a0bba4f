"""The expensive tests of ``../test_plugin_loop.py``."""

from __future__ import annotations

from pathlib import Path

import pytest

from preflight.plugins.verify.conversation import ConformanceError
from tests.e2e.plugins.test_plugin_loop import RUN, kit_after
from tests.e2e.plugins.test_plugin_loop import note as note
from tests.support.command import environment, preflight
from tests.support.preloaded import HEADLESS
from tests.support.pty_command import PtyCommand

DEBUG = *RUN, "-e", "token=t", "--params", '{"check": "breakpoint()"}'


def test_breakpoint_opens_the_debugger(note: Path, tmp_path: Path) -> None:
    piped = preflight(tmp_path, *DEBUG, stdin="p answer + 1000\nc\n")
    assert (piped.code, "(Pdb) 1042" in piped.err) == (0, True), piped
    left = preflight(tmp_path, *DEBUG, stdin="q\n")
    assert "has no terminal" not in left.out + left.err
    terminal = PtyCommand(tmp_path, [HEADLESS, *DEBUG], environment(tmp_path))
    try:
        terminal.until("(Pdb)")
        terminal.type("p answer + 1000\n")
        terminal.until("1042")
        terminal.type("c\n")
    except BaseException:
        terminal.kill()
        raise
    assert terminal.end() == 0


def test_verify_cancels_work_that_uses_no_handle(note: Path) -> None:
    kit_after(note, "V2-GR-01", params={"apply": "ctx.wait(600)"})
    with pytest.raises(ConformanceError, match="after apply was cancelled with no operation"):
        kit_after(note, "V2-GR-01", params={"apply": "handle.run_command('x'); Event().wait()"})
