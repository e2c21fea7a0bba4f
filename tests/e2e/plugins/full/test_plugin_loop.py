"""The expensive tests of ``../test_plugin_loop.py``."""

from __future__ import annotations

import json
import subprocess
import sys
import sysconfig
from pathlib import Path

import pytest

from preflight.plugins.verify.conversation import ConformanceError
from tests.e2e.plugins.test_plugin_loop import RUN, kit_after
from tests.e2e.plugins.test_plugin_loop import note as note
from tests.support.command import environment, preflight
from tests.support.preloaded import HEADLESS
from tests.support.pty_command import PtyCommand
from tests.support.wheels import write_plugin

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


def test_run_changes_something_only_with_apply(note: Path, tmp_path: Path) -> None:
    params = json.dumps({"apply": f"handle.put_file('{tmp_path}/made', b'')"})
    checked = preflight(tmp_path, *RUN, "--params", params, "-e", "token=abc")
    assert (checked.code, "token abc" in checked.out) == (0, True), checked
    assert not (tmp_path / "made").exists()
    by_path = [str(note) if argument == "note" else argument for argument in RUN]
    assert preflight(tmp_path, *by_path, "--params", params, "-e", "token=t", "--apply").code == 0
    assert (tmp_path / "made").exists()


def test_scaffold_test_runs_on_a_python_without_the_sdk(tmp_path: Path) -> None:
    assert preflight(tmp_path, "plugin", "new", "one").code == 0
    # Without `site`, this Python has pytest but not the editable installation of preflight.
    program = (
        f"import sys, importlib.util; sys.path.append({sysconfig.get_path('purelib')!r})\n"
        "assert not importlib.util.find_spec('preflight_sdk')\n"
        "import pytest; sys.exit(pytest.main(['-q', 'plugins']))"
    )
    env = environment(tmp_path, PYTEST_DISABLE_PLUGIN_AUTOLOAD="1", PATH=str(Path(HEADLESS).parent))
    argv = [sys.executable, "-S", "-c", program]
    tested = subprocess.run(argv, cwd=tmp_path, env=env, capture_output=True, text=True)
    assert tested.returncode == 0, tested.stdout + tested.stderr


def test_barrier_stops_only_the_plugins_that_are_done(tmp_path: Path) -> None:
    (tmp_path / "preflight.yml").write_text("{}\n")
    for name in ("done", "again"):
        write_plugin(tmp_path / "plugins", name, "''")
    tasks = [{"module": "done"}, {"module": "again"}, {"module": "again", "barrier": True}]
    (tmp_path / "site.yml").write_text(json.dumps({"tasks": tasks}))
    outcome = preflight(tmp_path, "apply", "site.yml", "--output", "json")
    steps = [
        f"{event['type']} {event.get('plugin', '')}".strip()
        for event in map(json.loads, outcome.out.splitlines())
        if event["type"] in ("plugin_spawned", "plugin_stopped", "task_finished")
    ]
    assert steps == [
        *("plugin_spawned done", "task_finished", "plugin_spawned again", "task_finished"),
        *("plugin_stopped done", "task_finished", "plugin_stopped again"),
    ]
