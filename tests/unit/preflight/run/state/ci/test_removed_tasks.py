"""The run that forgets a removed task says so, once, and so does each check before it."""

from preflight_tui.views.results.warnings import Warnings
from preflight_tui.views.review.review_text import first_warnings
from tests.support.reviews import ReviewedSite


def write(dest, name=None, content="x"):
    task = {"file": {"dest": "{{ root }}/" + dest, "content": content}}
    return {"name": name or "file", **task}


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
