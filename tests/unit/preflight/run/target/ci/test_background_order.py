"""Tasks whose declared changes overlap keep their order, also in the background."""

import pytest

from preflight.engine.lifecycle import Engine
from preflight.engine.preparation import prepare
from preflight.plugins.discovery import PluginSearch
from preflight.project.inventory.loader import find_project
from preflight.records.run_folders import list_runs
from preflight.request import Request
from preflight.status.assessment import assess
from preflight.status.targets import fleet_status
from tests.support.site import Site, sh
from tests.support.waiting import default_timeout

# The gate opens only after the main line has reached "Open", so what depends on it starts late.
GATE = {
    "name": "Gate",
    "background": True,
    "register": "gate",
    **sh("until [ -e open ]; do sleep 0.01; done; echo conf"),
}
OPEN = {"name": "Open", **sh("touch open")}
LATE = {"background": True, "depends_on": ["Gate"]}
TEMPLATE = {"name": "Template", "file": {"dest": "conf", "content": "a=0\nb=0\nc=0\n"}}
LINES = {
    "name": "Lines",
    "for_each": ["a", "b"],
    "file_line": {"path": "conf", "line": "{{ item }}=1", "like": "{{ item }}=*"},
}


@pytest.fixture
def site(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    return Site(tmp_path)


async def apply(site, *tasks):
    site.playbook(*tasks)
    request = Request(playbook=site.folder / "site.yml", folder=site.folder)
    async with default_timeout(), Engine(prepare(request)) as engine:
        await engine.run()


async def uncertain_tasks(site):
    project = find_project(site.folder)
    statuses = fleet_status(site.folder, project.hosts, list_runs(site.folder))
    assessments = await assess(project, statuses, PluginSearch())
    return {each.cause: [*each.tasks] for each in assessments["here"].uncertainties}


async def test_overwritten_task_is_reported_as_in_the_foreground(site):
    await apply(site, TEMPLATE, LINES)
    in_foreground = await uncertain_tasks(site)
    assert in_foreground
    (site.folder / "conf").unlink()
    await apply(site, GATE, TEMPLATE | LATE, LINES | {"background": True}, OPEN)
    assert site.read("conf") == "a=1\nb=1\nc=0\n"
    assert await uncertain_tasks(site) == in_foreground
