"""The expensive tests of ``../ci/test_edited_sources.py``."""

import pytest

from preflight.engine.lifecycle import Engine
from preflight.engine.preparation import prepare
from preflight.events import ItemFinished, TaskFinished, TaskStarted
from preflight.request import Request
from preflight.status.state_diff import diff_states
from tests.unit.preflight.status.ci.test_assessment import IN_ORDER, NOTE, PAGE
from tests.unit.preflight.status.ci.test_edited_sources import site as site

NEEDS_A_CHECK = ("unchecked", [], {"sources": ["page"]})

# Each task delivers the text in its source to out/page.
TASKS = {
    "file": ({"file": {"dest": "out/page", "src": "in/page"}}, "in/page"),
    "template": ({"file": {"dest": "out/page", "content_template": "in/page"}}, "in/page"),
    "loop": (
        {"for_each": ["a", "page"], "file": {"dest": "out/{{ item }}", "src": "in/{{ item }}"}},
        "in/page",
    ),
    "background": ({"background": True, "file": {"dest": "out/page", "src": "in/page"}}, "in/page"),
    "sync": ({"sync": {"dest": "out", "src": "in"}}, "in/page"),
    "archive": ({"archive": {"dest": "out", "src": "in.tar"}}, "in.tar"),
}


def at_start(action, task="page", phase="check"):
    def sink(event):
        if isinstance(event, TaskStarted) and (event.task, event.phase) == (task, phase):
            action()

    return sink


@pytest.mark.parametrize("dry_run", [False, True], ids=["apply", "check"])
@pytest.mark.parametrize("kind", TASKS)
async def test_a_source_that_was_replaced_and_put_back_needs_a_check(site, kind, dry_run):
    task, source = TASKS[kind]
    site.playbook({"name": "Page", **task})
    if dry_run:
        site.set_source(source, "other")
        await site.apply()
    site.set_source(source, "one")
    await site.run_with(at_start(lambda: site.set_source(source, "other")), dry_run=dry_run)
    site.set_source(source, "one")
    assert site.read("out/page") == "other"
    assert await site.verdict() == NEEDS_A_CHECK
    await site.apply()
    assert (site.read("out/page"), await site.verdict()) == ("one", IN_ORDER)


@pytest.mark.parametrize("swapped", ["content", "folder"])
async def test_a_source_that_is_put_back_before_the_task_ends_needs_a_check(site, swapped):
    site.playbook({"name": "Page", **TASKS["loop"][0], "concurrency": 1})
    site.write("in/page", "one")
    site.write("new/a", "first")
    site.write("new/page", "other")

    def swap():
        if swapped == "folder":  # which leaves the files as they are
            for old, new in [("in", "aside"), ("new", "in"), ("aside", "new")]:
                (site.folder / old).rename(site.folder / new)
        else:
            site.write("in/page", "other" if site.read("in/page") == "one" else "one")

    def after_each_item(event):
        if isinstance(event, ItemFinished):
            swap()

    await site.run_with(after_each_item)
    assert (site.read("in/page"), site.read("out/page")) == ("one", "other")
    assert await site.verdict() == NEEDS_A_CHECK
    (rows,) = (await diff_states(prepare(Request(playbook=site.folder / "site.yml")), {})).values()
    assert [(row.verdict, row.params) for row in rows] == [("changed", ["src"])]


async def test_a_file_that_was_in_a_synced_folder_for_a_while_needs_a_check(site):
    site.playbook(
        {"name": "Page", "for_each": ["out"], "sync": {"dest": "{{ item }}", "src": "in"}}
    )
    add = at_start(lambda: site.write("in/draft", "x"))

    def sink(event):
        add(event)
        if isinstance(event, ItemFinished):
            (site.folder / "in/draft").unlink()

    await site.run_with(sink)
    assert site.read("out/draft") == "x"
    assert await site.verdict() == NEEDS_A_CHECK


async def test_a_folder_that_was_edited_after_an_earlier_task_hashed_it(site):
    names = ("Early", "Page", "Late")
    site.playbook(*({"name": name, "sync": {"dest": name, "src": "in"}} for name in names))

    def sink(event):
        if isinstance(event, TaskFinished) and event.task == "early":
            site.write("in/a", "other")

    await site.run_with(sink)
    assert await site.verdict() == ("unchecked", [], {"sources": ["early", "page"]})
    site.write("in/a", "first")
    assert await site.verdict() == ("unchecked", [], {"sources": ["page", "late"]})


async def test_a_source_that_was_edited_after_its_prefetched_check(site):
    site.playbook(NOTE, PAGE)
    site.write("page.txt", "one")
    await site.apply()

    def sink(event):
        if isinstance(event, TaskFinished) and event.task == "note":
            site.write("page.txt", "other")

    await site.run_with(sink)
    assert site.read("page") == "one"
    assert await site.verdict() == NEEDS_A_CHECK


async def test_a_task_that_finishes_before_a_cancel_needs_a_check_too(site):
    site.playbook({"name": "Page", **TASKS["loop"][0], "concurrency": 1})
    site.write("in/page", "one")
    request = Request(playbook=site.folder / "site.yml", folder=site.folder)
    async with Engine(prepare(request)) as engine:

        def sink(event):
            if isinstance(event, ItemFinished):
                site.write("in/page", "one" if event.index else "other")
                if event.index:
                    engine.control.cancel("here/page", "signal")

        engine.add_sink(sink)
        await engine.run()
    assert site.read("out/page") == "other"
    assert await site.verdict() == NEEDS_A_CHECK
