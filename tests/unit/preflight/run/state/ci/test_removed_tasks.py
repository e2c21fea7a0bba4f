"""The run that forgets a removed task says so, once, and so does each check before it."""

import pytest

from preflight.events import Diagnostic
from preflight_tui.views.results.warnings import Warnings
from preflight_tui.views.review.review_text import first_warnings
from tests.support.reviews import ReviewedSite


def write(dest, name=None, content="x"):
    task = {"file": {"dest": "{{ root }}/" + dest, "content": content}}
    return {"name": name or "file", **task}


@pytest.fixture
def apply(tmp_path):
    site = ReviewedSite(tmp_path)

    async def apply(*tasks, **options):
        """Return the warnings."""
        site.playbook(dict(enumerate(tasks)))
        run = await site.run(**options)
        assert run.code == 0
        return [event.summary for event in run.events if isinstance(event, Diagnostic)]

    return apply


async def test_removed_tasks_are_named_once(apply):
    good = write("a", "Good")
    assert await apply(good, write("b", "Bad"), write("c", "Worse")) == []
    (foreseen,) = await apply(good, dry_run=True)
    assert await apply(good, dry_run=True) == [foreseen]
    (warning,) = await apply(good)
    assert warning.startswith("no longer in site.yml: 'Bad', 'Worse'.")
    assert foreseen == warning.replace("this run forgets", "the next apply forgets") != warning
    assert await apply(good, dry_run=True) == []
    assert await apply(good) == []


async def test_review_shows_a_removed_task_and_changes_no_state(tmp_path):
    site = ReviewedSite(tmp_path)
    site.playbook({"Good": write("a", "Good"), "Bad": write("b", "Bad")})
    await site.run()
    site.playbook({"Good": write("a", "Good")})
    states = {path: path.read_bytes() for path in tmp_path.glob(".preflight/state/**/*.json")}
    check, warnings = await site.check(), Warnings()
    for event in check.events:
        warnings.add(event, lambda _: "")
    assert "here: no longer in site.yml: 'Bad'" in str(first_warnings(warnings, 200))
    assert states
    assert states == {path: path.read_bytes() for path in states}


async def test_renamed_and_edited_tasks_are_not_removed(apply):
    await apply(write("a", "Old"), write("b", "Edited"))
    assert await apply(write("a", "New"), write("b", "Edited", content="y")) == []


async def test_renumbered_tasks_are_not_removed(apply):
    await apply(write("a"), write("b"))
    assert await apply(write("a", "Named"), write("b")) == []


async def test_removed_task_is_told_from_the_one_that_takes_its_key(apply):
    await apply(write("a", "Note!"), write("b", "Note?"))
    (warning,) = await apply(write("b", "Note?"))
    assert warning.startswith("no longer in site.yml: 'Note!'.")
