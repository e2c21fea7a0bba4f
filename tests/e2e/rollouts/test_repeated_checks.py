"""What a rollout checks only once, and what it must check again.

A health check runs between the first check and the turn, so the tests edit the machine from there.
"""

import pytest
from msgspec.structs import replace

from preflight.notes.keeper import NoteKeeper
from preflight.notes.storage import Run
from preflight.run.target import target_run
from preflight_tui.command.main import run
from tests.support.site import Site, sh

CHANGE = {"file": {"dest": "{{ target.name }}", "content": "new"}}
ROLLOUT = {"waves": [1, "rest"], "soak": 0}
COUNT = sh("printf x >>checks-{{ target.name }}")


@pytest.fixture
def site(tmp_path):
    site = Site(tmp_path)
    site.targets("a")
    site.write("setting", "right")
    return site


@pytest.fixture
def apply_here(site, monkeypatch):
    """Return a function that applies in the process of the tests, and returns the exit code."""
    monkeypatch.setattr("gc.freeze", lambda: None)
    monkeypatch.setattr("gc.set_threshold", lambda _: None)
    monkeypatch.chdir(site.folder)
    return lambda: run(["apply", "site.yml", "--no-ui"])


def test_the_second_login_notices_another_run(site, apply_here, monkeypatch, capfd):
    check_health = target_run.TargetRun.check_health

    async def after_other_run(target, **options):
        def add_run(note):
            return replace(note, runs=(*note.runs, Run("other-run", note.runs[-1].started_at)))

        colleague = NoteKeeper(target._context.notes)
        async with colleague.attach(target._context.make_target(target._plan.host)) as machine:
            colleague.open(machine)
            assert await colleague.store(add_run)
        return await check_health(target, **options)

    monkeypatch.setattr(target_run.TargetRun, "check_health", after_other_run)
    site.playbook(CHANGE, health=[COUNT], rollout=ROLLOUT)
    assert apply_here() == 1
    assert "another run (other-run) has changed a" in capfd.readouterr().out
