"""On generated playbooks, a review changes nothing about the result, and loses nobody's edit."""

import os
from random import Random

import pytest
import yaml

from tests.support.ordinary_playbooks import (
    SOURCES,
    generate_tasks,
    snapshot,
    write_machine,
    write_sources,
)
from tests.support.reviews import ReviewedSite

SEEDS = range(int(os.environ.get("PREFLIGHT_TEST_INPUTS", "20")))
# As long as a stock file, and with a line that the playbooks would replace.
FOREIGN = "volume=X\n"


def machine(folder, name, seed):
    write_machine(folder / name, seed)
    return ReviewedSite(folder, folder / name)


@pytest.fixture(params=SEEDS)
def seed(request, tmp_path):
    playbook = {"vars": {"volume": 8}, "tasks": generate_tasks(request.param)}
    (tmp_path / "site.yml").write_text(yaml.safe_dump(playbook))
    write_sources(tmp_path)
    return request.param


def story(site, *runs):
    tasks = [
        f"{name}: {event.status} {event.reason} {event.message} {event.error} {event.outlook}"
        for run in runs
        for name, event in run.tasks.items()
    ]
    return "\n".join([(site.folder / "site.yml").read_text(), *tasks, str(runs[-1].refusals)])


def fails_only_for_differences(run):
    reasons = {event.reason for event in run.tasks.values() if event.status == "failed"}
    return run.code in (0, 3) and reasons <= {"not-as-reviewed"}


class EditAtRandom:
    """Calls ``edit`` at once, or when a run with this sink has emitted some number of events."""

    def __init__(self, random, edit):
        self._edit = edit
        self._events_left = random.choice([0, random.randint(1, 25)])
        self.is_during_run = self._events_left > 0
        self.is_done = not self.is_during_run
        if self.is_done:
            edit()

    def __call__(self, _event):
        self._events_left -= 1
        if self._events_left == 0:
            self._edit()
            self.is_done = True


@pytest.mark.full_except("1", "2")
async def test_edit_of_a_source_never_reaches_the_target(tmp_path, seed):
    random, site = Random(f"source {seed}"), machine(tmp_path, "reviewed", seed)
    check, source = await site.check(), tmp_path / "files" / random.choice(list(SOURCES))
    edit = EditAtRandom(random, lambda: source.write_text(FOREIGN))
    applied = await site.run(edit, review=check.approve())
    assert fails_only_for_differences(applied), story(site, check, applied)
    assert "volume=X" not in str(snapshot(site.root)), story(site, check, applied)
