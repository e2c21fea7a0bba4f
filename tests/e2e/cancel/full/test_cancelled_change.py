"""The expensive tests of ``../test_cancelled_change.py``."""

import pytest

from tests.e2e.cancel.test_cancelled_change import RESTART, WAIT, cancel, slow_hashing
from tests.e2e.cancel.test_cancelled_change import site as site
from tests.support.site import sh

# Runs inside the command, and holds up a step that follows the module's result.
AFTER_APPLY = """
import asyncio, pathlib
from preflight.run.task.journal import TaskJournal

async def wait(journal):
    pathlib.Path("waiting").touch()
    await asyncio.Event().wait()

TaskJournal.note_late_edit = wait
"""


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
