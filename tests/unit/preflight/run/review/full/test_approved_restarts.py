"""The expensive tests of ``../ci/test_approved_restarts.py``."""

import json
import os
import shutil
from functools import partial
from pathlib import Path

import pytest

from tests.unit.preflight.run.review.ci.test_approved_restarts import (
    PLAIN,
    fail_to_restart,
    page,
    restart,
    run,
)
from tests.unit.preflight.run.review.ci.test_approved_restarts import site as site


def forget(site):
    shutil.rmtree(site.folder / ".preflight")


LOOP = {
    "page": page("{{ item }}", for_each=["a", "b"]),
    "restart": restart("{{ item.item }}", for_each="{{ it.results }}", when="item.changed"),
}


@pytest.mark.parametrize(
    "tasks",
    [PLAIN, LOOP, {"stop": run("true"), **PLAIN}, PLAIN | {"restart": restart(when="it.changed")}],
)
async def test_fresh_checkout_restarts_once(site, tasks):
    site.write("a", "new")
    site.playbook(tasks)
    review = (await site.check()).approve()
    await fail_to_restart(site, review=review)
    forget(site)
    code_of_repeat = 1 if "stop" in tasks else 0  # its command must not run twice
    for code in (0, code_of_repeat):
        assert ((await site.run(review=review)).code, site.read("log")) == (code, "b")
    forget(site)
    assert ((await site.run(review=review)).code, site.read("log")) == (0, "b")


async def test_failed_restart_outlasts_checks_and_other_tags_in_fresh_checkouts(site):
    site.playbook(PLAIN | {"film": run("true", tags=["films"])})
    await fail_to_restart(site)
    for job, log in [(site.check, None), (partial(site.run, tags=["films"]), None)] + [
        (site.run, "b")
    ] * 2:
        forget(site)
        await job()
        assert site.read("log") == log


@pytest.mark.parametrize("is_due_again", [False, True])
async def test_restart_by_another_controller_settles_only_what_was_noted(
    site, monkeypatch, is_due_again
):
    site.playbook(PLAIN)
    await fail_to_restart(site)
    records = (site.folder / ".preflight").rename(site.folder / "records")
    await site.run()
    forget(site)
    records.rename(site.folder / ".preflight")
    if is_due_again:
        site.write("page", "old")
        with monkeypatch.context() as patch:
            patch.setenv("XDG_STATE_HOME", "/dev/null")  # the target can keep no note
            await fail_to_restart(site)
    assert ((await site.run()).code, site.read("log")) == (0, "bb" if is_due_again else "b")


async def test_restart_that_fails_in_another_checkout_is_not_noted_as_done(site):
    site.playbook(PLAIN)
    await fail_to_restart(site)
    records = (site.folder / ".preflight").rename(site.folder / "records")
    await fail_to_restart(site)
    forget(site)
    records.rename(site.folder / ".preflight")
    notes = Path(os.environ["XDG_STATE_HOME"], "preflight-tui/notes")
    others = ("change-", "journal-", "lock-")
    (note,) = (path for path in notes.iterdir() if not path.name.startswith(others))
    assert json.loads(note.read_text())["done"] == []
    assert ((await site.run()).code, site.read("log")) == (0, "b")


async def test_only_an_apply_with_handlers_leaves_a_note_and_needs_none(site, monkeypatch):
    folder = site.folder / "notes"
    monkeypatch.setenv("XDG_STATE_HOME", str(folder))
    site.playbook({"other": page("other")})
    await site.run()
    site.playbook(PLAIN)
    await site.check()
    kinds = sorted(path.name.partition("-")[0] for path in folder.rglob("*.json"))
    assert kinds == ["change", "lock"]
    shutil.rmtree(folder)
    folder.write_text("not a folder")
    assert ((await site.run()).code, site.read("log")) == (0, "b")


async def test_restart_that_was_due_in_the_check_runs_in_another_checkout(site):
    site.playbook(PLAIN)
    await fail_to_restart(site)
    review = (await site.check()).approve()
    forget(site)
    assert ((await site.run(review=review)).code, site.read("log")) == (0, "b")


@pytest.mark.parametrize("name", ["page", "restart"])
async def test_nothing_unticked_causes_a_restart(site, name):
    site.playbook(PLAIN)
    review = (await site.check()).approve(untick=[name])
    site.write("page", "new")
    assert ((await site.run(review=review)).code, site.read("log")) == (0, None)


async def test_command_that_reports_no_change_causes_no_restart(site):
    site.playbook(PLAIN | {"page": run("true", changed_when="1 == 2")})
    review = (await site.check()).approve()
    assert ((await site.run(review=review)).code, site.read("log")) == (0, None)


async def test_rollout_does_not_take_the_target_for_up_to_date(site):
    site.playbook(PLAIN, rollout={"waves": [1, "rest"], "soak": "0s"})
    review = (await site.check()).approve()
    site.write("page", "new")
    assert ((await site.run(review=review)).code, site.read("log")) == (0, "b")


@pytest.mark.parametrize("is_needed", [True, False])
async def test_cause_that_was_approved_only_if_needed(site, is_needed):
    site.write("page", "new")
    install = run("touch made; echo old >page" if is_needed else "touch made")
    install["shell"]["creates"] = "{{ root }}/made"
    site.playbook({"install": install, **PLAIN})
    review = (await site.check()).approve()
    if is_needed:
        await fail_to_restart(site, review=review)
        forget(site)
    for _ in range(2):
        assert (await site.run(review=review)).code == 0
        assert site.read("log") == ("b" if is_needed else None)
