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

# Runs inside the command, and holds up a step that follows the module's result.
AFTER_APPLY = """
import asyncio, pathlib
from preflight.run.task.journal import TaskJournal

async def wait(journal):
    pathlib.Path("waiting").touch()
    await asyncio.Event().wait()

TaskJournal.note_late_edit = wait
"""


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


def expect_one_restart(site):
    assert (site.read("settings"), site.read("restarts")) == ("new", None)
    for _ in range(2):
        site.apply()
        assert site.read("restarts") == "once\n"


def test_cancel_during_a_command_says_that_it_may_have_made_its_change(site):
    script = f"grep -q new settings || {{ printf new >settings; {WAIT}; }}"
    site.playbook({"name": "Write", "id": "write", **sh(script), "changed_when": "1 == 2"}, RESTART)
    for text in cancel(site):
        assert "it may have changed the machine" in text
    expect_one_restart(site)


@pytest.mark.parametrize("moment", ["verification", "after the apply"])
def test_cancel_after_the_write_says_that_it_was_made(site, moment):
    is_early = moment == "verification"
    options = {"env": slow_hashing(site, "new")} if is_early else {"prelude": AFTER_APPLY}
    for text in cancel(site, **options):
        assert "it had already changed the machine" in text
    expect_one_restart(site)


def test_cancel_during_the_check_claims_no_change(site):
    for text in cancel(site, env=slow_hashing(site, "old")):
        assert "changed the machine" not in text
    assert site.read("settings") == "old"
