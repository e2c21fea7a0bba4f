"""The expensive tests of ``../test_review_rules.py``."""

from pathlib import PurePosixPath
from random import Random

from tests.e2e.routes.test_review_rules import (
    FOREIGN,
    EditAtRandom,
    fails_only_for_differences,
    machine,
    story,
)
from tests.e2e.routes.test_review_rules import seed as seed
from tests.support.ordinary_playbooks import FILES, FOLDERS, TEXTS, generate_tasks, snapshot

EDITED = (*FILES, "media/old.mp4", *(f"{folder}/notes.txt" for folder in FOLDERS))


async def test_unchanged_review_gives_the_result_of_a_plain_apply(tmp_path, seed):
    plain = machine(tmp_path, "plain", seed)
    expected = await plain.run()
    site = machine(tmp_path, "reviewed", seed)
    check = await site.check()
    applied = await site.run(review=check.approve())
    assert (check.code, applied.code) == (0, 0), story(site, check, applied)
    assert applied.outcomes == expected.outcomes, story(site, check, applied)
    assert snapshot(site.root) == snapshot(plain.root), story(site, check, applied)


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


async def test_edit_of_the_target_is_never_lost(tmp_path, seed):
    random, site = Random(f"edit {seed}"), machine(tmp_path, "reviewed", seed)
    check, name = await site.check(), random.choice(EDITED)
    edit = EditAtRandom(random, lambda: site.write(name, FOREIGN))
    applied = await site.run(edit, review=check.approve())
    assert fails_only_for_differences(applied), story(site, check, applied)
    is_unknown = edit.is_during_run and shown_as_unknown(name, check, seed)
    if edit.is_done and not (is_unknown or is_in_removed_folder(name, seed)):
        assert site.read(name) == FOREIGN, f"{name}\n{story(site, check, applied)}"
