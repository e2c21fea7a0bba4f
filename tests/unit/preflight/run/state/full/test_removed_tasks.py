"""The expensive tests of ``../ci/test_removed_tasks.py``."""

import pytest

from preflight.events import Diagnostic
from tests.support.reviews import ReviewedSite
from tests.unit.preflight.run.state.ci.test_removed_tasks import write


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
