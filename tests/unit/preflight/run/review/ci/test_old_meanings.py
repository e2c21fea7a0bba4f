"""A review from before 0.17.0 does not approve a task whose meaning has changed."""

import pytest
from msgspec.structs import replace

from preflight.plan.review_formats import VERSION
from preflight.templating import parser, renderer
from tests.support.reviews import ReviewedSite

FIRST = {"register": "it", "shell": {"script": "touch {{ root }}/first"}}
BASH = "#!/bin/bash\ntrue"


def as_format_10(review):
    tasks = review.approved["here"].items()
    approved = {key: text.replace(f".v{VERSION}", ".v10") for key, text in tasks}
    return replace(review, approved={"here": approved}, version=10)


def says(text):
    return {"shell": {"cmd": "echo", "args": ["{{ it.rc }}", text]}}


@pytest.mark.parametrize(
    ("task", "cause"),
    [
        ({"shell": {"script": BASH}}, "#! line"),
        ({"shell": {"script": "{{ item }}"}, "for_each": ["true", BASH]}, "#! line"),
        ({"shell": {"script": "true"}, "tags": ["never", "all-of-it"]}, "the tag never"),
        ({"powershell": {"script": "1"}}, "without stop_on_error"),
        (says("{% if it.rc %}a{% endif %}"), "renders differently"),
        (says("{{ stage }}"), "renders differently"),
        (says("date +{%Y}"), None),
        ({"powershell": {"script": "1", "stop_on_error": False}}, None),
    ],
)
async def test_old_review_of_a_task(tmp_path, monkeypatch, task, cause):
    site = ReviewedSite(tmp_path)
    site.write("pwsh", "#!/bin/sh\n").chmod(0o755)  # only its presence matters here
    monkeypatch.setenv("PATH", str(site.root), prepend=":")
    tasks = {"first": FIRST, "second": task}
    tasks = {name: {"tags": ["all-of-it"], **each} for name, each in tasks.items()}
    site.playbook(tasks, vars={"stage": "{% if true %}a{% endif %}"})
    review = (await site.check(tags=["all-of-it"])).approve()

    applied = await site.run(review=as_format_10(review), tags=["all-of-it"])
    if cause is None:
        assert applied.code == 0
        return
    assert cause in applied.refusals["second"]
    assert applied.refusals["second"].endswith("save the review again")
    assert site.read("first") is None
    assert (await site.run(review=review, tags=["all-of-it"])).code == 0


async def test_old_review_of_a_task_that_never_now_leaves_out(tmp_path):
    site = ReviewedSite(tmp_path)
    site.playbook({"first": FIRST, "reset": {"shell": {"cmd": "true"}, "tags": ["never"]}})
    review = as_format_10((await site.check(tags=["all", "never"])).approve())
    assert "the tag never" in (await site.run(review=review)).refusals["reset"]


async def test_old_review_of_a_health_check(tmp_path):
    site = ReviewedSite(tmp_path)
    site.playbook({"first": FIRST}, health=[{"shell": {"script": BASH}, "read_only": True}])
    review = (await site.check()).approve()
    assert ((await site.run(review=as_format_10(review))).code, site.read("first")) == (3, None)
    assert (await site.run(review=review)).code == 0


async def test_old_review_of_params_whose_tags_were_text(tmp_path, monkeypatch):
    site = ReviewedSite(tmp_path)
    content = "{% if true %}once text{% endif %}"
    site.playbook({"page": {"file": {"dest": "{{ root }}/page", "content": content}}})
    with monkeypatch.context() as earlier_release:
        earlier_release.setattr(parser, "has_tags", lambda _: False)
        review = as_format_10((await site.check()).approve())
    renderer.compile_text.cache_clear()
    renderer._compile_string.cache_clear()
    refusal = (await site.run(review=review)).refusals["page"]
    assert "an earlier release of preflight saved the review" in refusal
    assert refusal.endswith("save the review again")
    assert site.read("page") is None
