"""The expensive tests of ``../test_debug.py``."""

import base64
import json
import re
import subprocess
import sys

import pytest

from preflight_tui.console import engine_process
from tests.e2e.playbooks.test_debug import site as site
from tests.support.command import environment, preflight
from tests.support.site import sh
from tests.support.waiting import TIMEOUT_S

SECRET = "hunter2-'quoted\"-4711"
APPLY = ["apply", "site.yml", "--secret-var", f"pin={SECRET}"]
MAIN = "from preflight_tui.__main__ import main_headless; main_headless()"
LEAKY_ENGINE = f"""
import logging
from preflight.engine.lifecycle import Engine

async def run(self):
    secret = {SECRET!r}
    logging.getLogger("preflight.leak").warning("%s %r \\x1b[2J", secret, secret.encode())
    logging.getLogger("preflight.leak").warning("%d", secret)
    logging.getLogger("asyncio").error("lost task", exc_info=ValueError(secret))
    raise RuntimeError(secret) from KeyError(secret)

Engine.run = run
{MAIN}
"""


def run_without_leak(site, program, *args):
    result = subprocess.run(
        [sys.executable, "-c", program, *args],
        cwd=site.folder,
        env=environment(site.folder),
        capture_output=True,
        text=True,
        timeout=TIMEOUT_S,
        check=False,
    )
    for form in ("hunter2", base64.b64encode(SECRET.encode()).decode(), "\x1b"):
        assert form not in result.stdout + result.stderr
    return result


def test_logs_events_and_the_tracebacks_of_workers(site):
    site.targets("a", "b")
    result = run_without_leak(site, MAIN, *APPLY, "--debug", "--processes=2", "--output=json")
    assert [json.loads(line) for line in result.stdout.splitlines()][-1]["exit_code"] == 1
    for expected in ("task_started target='a'", "b/leak failed\nTraceback", "******"):
        assert expected in result.stderr
    assert len(set(re.findall(r"DEBUG \[(\d+)\]", result.stderr))) == 3


@pytest.mark.parametrize("flags", [[], ["--debug"]])
def test_careless_log_calls_and_crashes_are_masked(site, flags):
    result = run_without_leak(site, LEAKY_ENGINE, *APPLY, "--output=json", *flags)
    assert result.returncode == 70
    for expected in ("RuntimeError: ******", "ValueError: ******", "invalid log call"):
        assert expected in result.stderr
    assert ("DEBUG" in result.stderr) == bool(flags)


def test_engine_of_a_console_logs_to_its_file(site, monkeypatch):
    site.playbook(sh("true"))
    monkeypatch.chdir(site.folder)
    folder = engine_process.start(["apply", "site.yml", "--debug"], {})
    preflight(site.folder, "attach", str(folder))
    assert "preflight.events: task_finished" in (folder / "engine.log").read_text()
