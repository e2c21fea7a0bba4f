"""A review covers several ``file_line`` tasks or loop items on one file."""

import pytest

from preflight.events import TaskFinished
from tests.support.reviews import ReviewedSite


def anchored(*pairs):
    """Return a loop that adds each line after its anchor."""
    params = {"path": "{{ vars.root }}/conf", "line": "{{ item[0] }}", "after": "{{ item[1] }}"}
    return {"for_each": pairs, "file_line": params}


@pytest.fixture
def site(tmp_path):
    site = ReviewedSite(tmp_path)
    site.write("conf", "a=1\n")
    return site


async def test_drift_after_the_rehearsal_fails_a_loop_whose_item_waits(site):
    def drift(event):
        if isinstance(event, TaskFinished) and event.name == "first":
            site.write("conf", "a=1\nb=1\n")

    site.write("other", "o=1\n")  # after a change, the whole loop would wait and accept any diff
    first = {"file_line": {"path": "{{ vars.root }}/other", "line": "o=1"}}
    site.playbook({"first": first, "loop": anchored(("x=1", "a=1"), ("y=1", "x=1"))})
    run = await site.run(drift, review=(await site.check()).approve())
    assert run.outcomes == {"first": "ok", "loop": "not-as-reviewed"}
    assert site.read("conf") == "a=1\nb=1\n"
