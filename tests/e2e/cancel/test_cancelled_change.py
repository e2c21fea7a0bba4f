"""The report of a cancelled task says whether it has changed the machine, or may have."""

import os
import shutil
import signal

import pytest

from tests.support.command import RunningCommand
from tests.support.site import Site, sh
from tests.support.waiting import wait_until

WRITE = {"name": "Write", "id": "write", "file": {"dest": "settings", "content": "new"}}
RESTART = {"name": "Restart", **sh("echo once >>restarts"), "on_change": ["write"]}
WAIT = "touch waiting; exec sleep 600"


@pytest.fixture
def site(tmp_path):
    site = Site(tmp_path)
    site.write("settings", "old")
    site.playbook(WRITE, RESTART)
    return site


def cancel(site, **options):
    """Return the log and the report of an apply that is cancelled once it waits."""
    with RunningCommand(site.folder, ["apply", "site.yml"], **options) as command:
        wait_until((site.folder / "waiting").exists)
        command.send(signal.SIGINT)
        done = command.end()
    assert done.code == 130, done
    log, _, report = (done.out + done.err).partition("! Write was cancelled on here")
    assert report, done
    return log, report


def slow_hashing(site, content):
    """Return variables with which the file's hash never arrives while the file has ``content``."""
    real = shutil.which("sha256sum")
    script = f'#!/bin/sh\n! grep -q {content} settings || {{ {WAIT}; }}\nexec {real} "$@"\n'
    site.write("bin/sha256sum", script).chmod(0o755)
    return {"PATH": f"{site.folder}/bin:{os.environ['PATH']}"}


def test_cancel_during_the_check_claims_no_change(site):
    for text in cancel(site, env=slow_hashing(site, "old")):
        assert "changed the machine" not in text
    assert site.read("settings") == "old"
