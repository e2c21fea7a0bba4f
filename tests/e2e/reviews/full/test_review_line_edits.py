"""The expensive tests of ``../test_review_line_edits.py``."""

import pytest

from tests.e2e.reviews.test_review_line_edits import anchored
from tests.e2e.reviews.test_review_line_edits import site as site
from tests.support.site import Site, sh


def edit(**params):
    return {"file_line": {"path": "conf", **params}}


def apply_reviewed(folder, content, *tasks):
    """Review and apply the tasks, and return the resulting content."""
    site = Site(folder)
    if content is not None:
        site.write("conf", content)
    site.playbook(*({"name": f"task {index}", **task} for index, task in enumerate(tasks)))
    site.run("check", "site.yml", "--save", "seen.json")
    site.run("apply", "--reviewed", "seen.json")
    return site.read("conf")


@pytest.mark.parametrize("content", [None, "a=1\nb=1", "a=1\npassword=x\nb=1\n"])
def test_unchanged_playbook_applies(tmp_path, content):
    loop = edit(line="{{ item }}")
    result = apply_reviewed(
        tmp_path,
        content,
        edit(line="a=2", like="a=*"),
        edit(line="b=2", like="b=*"),
        loop | {"for_each": ["c", "d"]},
        loop | {"for_each": ["e", "f"]},
    )
    assert result.replace("password=x\n", "") == "a=2\nb=2\nc\nd\ne\nf\n"


def test_edit_of_a_line_that_an_earlier_edit_adds(tmp_path):
    tasks = edit(line="b=1"), edit(regex="=1", replace="=2")
    assert apply_reviewed(tmp_path, "a=1\n", *tasks) == "a=2\nb=2\n"


def test_command_between_two_edits(tmp_path):
    tasks = edit(line="b"), sh("echo other >>conf"), edit(line="c")
    assert apply_reviewed(tmp_path, "a\n", *tasks) == "a\nb\nother\nc\n"


async def test_item_follows_a_line_that_an_earlier_item_adds(site):
    site.playbook({"loop": anchored(("x=1", "a=1"), ("y=1", "x=1"), ("z=1", "a=1"))})
    review = (await site.check()).approve()
    assert (await site.run(review=review)).outcomes == {"loop": "changed"}
    assert site.read("conf") == "a=1\nz=1\nx=1\ny=1\n"
    assert (await site.run(review=review)).outcomes == {"loop": "ok"}


async def test_item_with_a_missing_anchor_names_it(site):
    site.playbook({"loop": anchored(("x=1", "a=1"), ("y=1", "nosuch"))})
    run = await site.run(review=(await site.check()).approve())
    assert run.outcomes == {"loop": "failed"}
    assert "has no line matching 'nosuch'" in run.tasks["loop"].error
    assert site.read("conf") == "a=1\nx=1\n"


@pytest.mark.parametrize("drifted", ["a=1\nb=1\n", "a=1\nx=1\n", "b=1\n"])
async def test_drift_is_refused_although_an_item_waits(site, drifted):
    site.playbook({"loop": anchored(("x=1", "a=1"), ("y=1", "x=1"))})
    review = (await site.check()).approve()
    site.write("conf", drifted)
    assert list((await site.run(review=review)).refusals) == ["loop"]
    assert site.read("conf") == drifted


async def test_edit_waits_for_a_loop_whose_item_waits(site):
    later = {"file_line": {"path": "{{ vars.root }}/conf", "regex": "=1", "replace": "=2"}}
    site.playbook({"loop": anchored(("x=1", "a=1"), ("y=1", "x=1")), "later": later})
    check = await site.check()
    assert check.tasks["later"].outlook.waits_for == ["loop"]
    assert (await site.run(review=check.approve())).code == 0
    assert site.read("conf") == "a=2\nx=2\ny=2\n"
