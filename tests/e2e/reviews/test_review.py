"""Only approved changes are applied."""

import pytest

from preflight.engine.lifecycle import Engine
from preflight.engine.preparation import prepare
from preflight.events import PlanRefused, TaskFinished
from preflight.request import Request
from preflight_tui.views.changes.differences import Differences

PLAYBOOK = """
tasks:
  - file: {dest: "FOLDER/a", content: "one\\n"}
    name: a
  - file: {dest: "FOLDER/b", content: "two\\n"}
    name: b
    id: b
  - name: After b
    depends_on: [b]
    shell: {cmd: touch, args: ["FOLDER/after-b"]}
  - name: Each
    file: {dest: "FOLDER/{{ item }}", content: "x"}
    for_each: [c, d]
  - name: Command
    shell: {cmd: touch, args: ["FOLDER/ran"]}
"""


@pytest.fixture
def site(tmp_path):
    (tmp_path / "preflight.yml").write_text("project: review\n")
    (tmp_path / "out").mkdir()
    path = tmp_path / "site.yml"
    path.write_text(PLAYBOOK.replace("FOLDER", str(tmp_path / "out")))
    return path


async def run(site, **options):
    events = []
    async with Engine(prepare(Request(playbook=site, **options))) as engine:
        engine.add_sink(events.append)
        return await engine.run(), events


async def reviewed(site, untick=""):
    _, events = await run(site, dry_run=True)
    differences = Differences()
    for event in events:
        differences.update(event)
    differences.select((group for group in differences.groups() if group.task != untick), on=True)
    return differences.review("r")


def outcomes(events):
    return {
        event.task: (event.status, event.reason)
        for event in events
        if isinstance(event, TaskFinished)
    }


def refused(events):
    (event,) = (event for event in events if isinstance(event, PlanRefused))
    return [violation.task for violation in event.violations]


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


async def test_unseen_change_is_refused_with_exit_3(site):
    await run(site)
    review = await reviewed(site)
    (site.parent / "out" / "a").unlink()
    code, events = await run(site, review=review)
    assert (code, refused(events)) == (3, ["a"])
