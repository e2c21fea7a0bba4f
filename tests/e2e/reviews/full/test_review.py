"""The expensive tests of ``../test_review.py``."""

from preflight.events import TaskFinished
from tests.e2e.reviews.test_review import refused, reviewed, run
from tests.e2e.reviews.test_review import site as site


def outcomes(events):
    return {
        event.task: (event.status, event.reason)
        for event in events
        if isinstance(event, TaskFinished)
    }


def written(site):
    return sorted(path.name for path in (site.parent / "out").iterdir())


async def test_approved_changes_are_applied(site):
    review = await reviewed(site)
    code, events = await run(site, review=review)
    assert code == 0
    assert {status for status, _ in outcomes(events).values()} == {"changed"}
    assert written(site) == ["a", "after-b", "b", "c", "d", "ran"]


async def test_unticked_task_and_its_dependents_are_skipped_with_exit_0(site):
    review = await reviewed(site, untick="b")
    code, events = await run(site, review=review)
    assert code == 0
    assert outcomes(events)["b"] == ("skipped", "not-approved")
    assert outcomes(events)["after-b"] == ("skipped", "not-approved")
    assert written(site) == ["a", "c", "d", "ran"]


async def test_drifted_files_are_preserved_and_no_task_runs(site):
    review = await reviewed(site)
    out = site.parent / "out"
    (out / "a").write_text("somebody was here\n")
    (out / "d").write_text("and here")
    code, events = await run(site, review=review)
    assert code == 3
    assert refused(events) == ["a", "each"]
    assert (out / "a").read_text() == "somebody was here\n"
    assert written(site) == ["a", "d"]


async def test_edited_command_is_not_run(site):
    review = await reviewed(site)
    site.write_text(site.read_text().replace("/ran", "/other"))
    code, events = await run(site, review=review)
    assert code == 3
    assert (refused(events), written(site)) == (["command"], [])
