"""A display that does not answer: a stopped X server, and a call that hangs in Wine."""

import json
import os
import signal
import subprocess
from pathlib import Path

import pytest

from preflight.engine.lifecycle import Engine
from preflight.engine.preparation import prepare
from preflight.modules import capture
from preflight.records.run_folders import list_runs
from preflight.request import Request
from tests.support.site import Site
from tests.support.x11 import XVFB

pytestmark = pytest.mark.xdist_group("frozen-display")

DISPLAY = ":167"


@pytest.fixture(autouse=True)
def short_limit(monkeypatch):
    monkeypatch.setattr(capture, "ANSWER_WITHIN_S", 1)


@pytest.fixture
def frozen(tmp_path, monkeypatch):
    """Stop an X server. Yield the file that lists the process ID of each xwd."""
    pids = tmp_path / "pids"
    pids.touch()
    (tmp_path / "xwd").write_text(f'#!/bin/sh\necho $$ >>{pids}\nexec /usr/bin/xwd "$@"')
    (tmp_path / "xwd").chmod(0o755)
    monkeypatch.setenv("PATH", str(tmp_path), prepend=os.pathsep)
    command = [*XVFB.split(), DISPLAY, "-displayfd", "1"]
    with subprocess.Popen(command, stdout=subprocess.PIPE) as server:
        try:
            assert server.stdout.readline()
            server.send_signal(signal.SIGSTOP)
            yield pids
            (pid,) = pids.read_text().split()  # nothing has tried twice
            assert not Path(f"/proc/{pid}/exe").exists()
        finally:
            server.send_signal(signal.SIGCONT)
            server.terminate()


@pytest.mark.full_except("retries")
@pytest.mark.parametrize(
    ("section", "keys", "expected"),
    [
        ("health", {"retries": 3}, "did not answer within 1 s"),
        ("health", {"timeout": "4s"}, "no result in 4 s"),
        ("tasks", {"timeout": "4s"}, "exceeded its timeout of 4 s"),
    ],
    ids=["retries", "check", "task"],
)
async def test_a_stopped_x_server_is_given_up(frozen, tmp_path, section, keys, expected):
    task = {"screen": {"display": DISPLAY}, **keys}
    Site(tmp_path).write("site.yml", json.dumps({section: [task]}))
    async with Engine(prepare(Request(playbook=tmp_path / "site.yml", folder=tmp_path))) as engine:
        await engine.run()
    record = list_runs(tmp_path)[0].record.read_text()
    assert expected in record
    assert ('"is_display_down":true' in record) == ("timeout" not in keys)
    assert ('"verdict":"unknown"' in record) == (section == "health")
