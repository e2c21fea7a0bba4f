"""On generated playbooks, a review changes nothing about the result, and loses nobody's edit."""

import os
from pathlib import PurePosixPath
from random import Random

import pytest
import yaml

from tests.support.ordinary_playbooks import (
    FILES,
    FOLDERS,
    SOURCES,
    TEXTS,
    generate_tasks,
    snapshot,
    write_machine,
    write_sources,
)
from tests.support.reviews import ReviewedSite

SEEDS = range(int(os.environ.get("PREFLIGHT_TEST_INPUTS", "20")))
EDITED = (*FILES, "media/old.mp4", *(f"{folder}/notes.txt" for folder in FOLDERS))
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


@pytest.mark.full_except("1")
async def test_unchanged_review_gives_the_result_of_a_plain_apply(tmp_path, seed):
    plain = machine(tmp_path, "plain", seed)
    expected = await plain.run()
    site = machine(tmp_path, "reviewed", seed)
    check = await site.check()
    applied = await site.run(review=check.approve())
    assert (check.code, applied.code) == (0, 0), story(site, check, applied)
    assert applied.outcomes == expected.outcomes, story(site, check, applied)
    assert snapshot(site.root) == snapshot(plain.root), story(site, check, applied)


@pytest.mark.full_except("0", "1", "2")
async def test_edited_target_is_untouched_or_gets_the_result_of_a_plain_apply(tmp_path, seed):
    random = Random(f"all or nothing {seed}")
    name, text = random.choice(EDITED), random.choice([FOREIGN, None, *TEXTS])

    def edit(site):
        if text is None:
            (site.root / name).unlink(missing_ok=True)
        else:
            site.write(name, text)

    site = machine(tmp_path, "reviewed", seed)
    check = await site.check()
    edit(site)
    expected = snapshot(site.root)
    applied = await site.run(review=check.approve())
    if applied.code != 3:
        plain = machine(tmp_path, "plain", seed)
        edit(plain)
        assert (applied.code, (await plain.run()).code) == (0, 0), story(site, check, applied)
        expected = snapshot(plain.root)
    assert snapshot(site.root) == expected, story(site, check, applied)


def fails_only_for_differences(run):
    reasons = {event.reason for event in run.tasks.values() if event.status == "failed"}
    return run.code in (0, 3) and reasons <= {"not-as-reviewed"}


def shown_as_unknown(name, check, seed):
    """Return whether a task that manages the path was shown as waiting for another."""
    for task in generate_tasks(seed):
        outlook = check.tasks[task["name"]].outlook
        if outlook is None or not outlook.waits_for:
            continue
        (params,) = (value for value in task.values() if isinstance(value, dict))
        path = params.get("dest") or params.get("path") or params.get("creates") or "nothing"
        for item in task.get("for_each", [""]):
            managed = path.replace("{{ root }}/", "").replace("{{ item }}", item)
            if PurePosixPath(name).is_relative_to(managed):
                return True
    return False


def is_in_removed_folder(name, seed):
    folders = [task["directory"] for task in generate_tasks(seed) if "directory" in task]
    removed = [folder["path"] for folder in folders if folder.get("ensure") == "absent"]
    return any(PurePosixPath("{{ root }}", name).is_relative_to(path) for path in removed)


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


@pytest.mark.full_except("0", "12", "1", "2")
async def test_edit_of_the_target_is_never_lost(tmp_path, seed):
    random, site = Random(f"edit {seed}"), machine(tmp_path, "reviewed", seed)
    check, name = await site.check(), random.choice(EDITED)
    edit = EditAtRandom(random, lambda: site.write(name, FOREIGN))
    applied = await site.run(edit, review=check.approve())
    assert fails_only_for_differences(applied), story(site, check, applied)
    is_unknown = edit.is_during_run and shown_as_unknown(name, check, seed)
    if edit.is_done and not (is_unknown or is_in_removed_folder(name, seed)):
        assert site.read(name) == FOREIGN, f"{name}\n{story(site, check, applied)}"


@pytest.mark.full_except("1", "2")
async def test_edit_of_a_source_never_reaches_the_target(tmp_path, seed):
    random, site = Random(f"source {seed}"), machine(tmp_path, "reviewed", seed)
    check, source = await site.check(), tmp_path / "files" / random.choice(list(SOURCES))
    edit = EditAtRandom(random, lambda: source.write_text(FOREIGN))
    applied = await site.run(edit, review=check.approve())
    assert fails_only_for_differences(applied), story(site, check, applied)
    assert "volume=X" not in str(snapshot(site.root)), story(site, check, applied)
