"""The expensive tests of ``../ci/test_incomplete_applies.py``."""

import os
import random

import pytest

from tests.unit.preflight.status.ci.test_assessment import FINE, IN_ORDER, NOTE
from tests.unit.preflight.status.ci.test_incomplete_applies import site as site


async def test_a_changed_item_does_not_hide_an_ignored_one(site):
    files = {"dest": "{{ item }}", "content": "a"}
    loop = {"name": "Loop", "for_each": ["note", "page.txt/x"], "ignore_errors": True}
    site.playbook(loop | {"file": files})
    await site.apply()
    assert [each.tasks for each in (await site.status()).assessment.ignored] == [{"loop": "Loop"}]


async def test_a_killed_apply_voids_the_evidence_until_the_task_is_checked(site):
    site.playbook(NOTE, FINE | {"tags": ["other"]})
    await site.apply()
    await site.apply(overrides=["text=b"])
    site.kill_before("task_started")
    await site.check(tags=["other"])
    assert await site.verdict() == ("unchecked", [], {"unverified": ["note"]})
    await site.apply()
    assert await site.verdict() == IN_ORDER


async def test_a_killed_apply_voids_the_evidence_of_other_playbooks(site, monkeypatch):
    site.other(FINE)
    await site.apply()
    await site.apply("other.yml")
    site.kill_before("task_started")
    assert await site.verdict() == ("failed", [], {"died": ["fine"], "unverified": ["note"]})
    for module in ("assessment", "targets"):
        monkeypatch.setattr(f"preflight.status.{module}.is_listening", lambda _: True)
    assert await site.verdict() == ("running", [], {"running": ["fine"]})


@pytest.mark.parametrize("seed", range(int(os.environ.get("PREFLIGHT_TEST_INPUTS", 4))))
async def test_in_a_generated_history_nothing_pending_means_that_the_files_are_right(site, seed):
    """The applies have items that fail, and may lose their records, as in a power cut."""
    pick = random.Random(seed).choice
    files = {"dest": "{{ item }}", "content": "{{ vars.text }}"}
    loop = {"name": "Loop", "ignore_errors": True, "file": files}
    site.other(FINE, NOTE | {"when": "vars.text == 'b'"}, vars={"text": "a"})
    for _ in range(3):
        names = pick([["note"], ["note", "page"], ["note", "page.txt/x"]])
        site.playbook(loop | {"for_each": names}, FINE | {"tags": ["other"]})
        await site.apply()
        if killed := pick(["", "site.yml", "other.yml"]):
            await site.apply(killed, overrides=["text=b"])
            site.kill_before("task_started")
            await site.check(killed, tags=["other"] if killed == "site.yml" else [])
        paths = [site.folder / name for name in names]
        is_right = all(path.is_file() and path.read_text() == "a" for path in paths)
        status = await site.status()
        assert (status.pending == 0 and not status.assessment.ignored) == is_right
