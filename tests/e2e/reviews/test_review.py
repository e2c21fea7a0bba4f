"""Only approved changes are applied."""

import pytest

from preflight.engine.lifecycle import Engine
from preflight.engine.preparation import prepare
from preflight.events import PlanRefused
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


def refused(events):
    (event,) = (event for event in events if isinstance(event, PlanRefused))
    return [violation.task for violation in event.violations]


async def test_unseen_change_is_refused_with_exit_3(site):
    await run(site)
    review = await reviewed(site)
    (site.parent / "out" / "a").unlink()
    code, events = await run(site, review=review)
    assert (code, refused(events)) == (3, ["a"])
