"""The expensive tests of ``../test_status_evidence.py``."""

from msgspec.structs import replace

from preflight.history.past_runs import project_runs
from preflight.plugins.discovery import PluginSearch
from preflight.project.inventory.hosts import Host
from preflight.status.assessment_process import assess_in_child
from preflight.status.targets import fleet_status, pending_changes
from tests.e2e.status.test_status_evidence import CONFIG, VARIABLES, verdict
from tests.e2e.status.test_status_evidence import site as site


def test_overrides_are_no_evidence_for_the_plain_playbook(site):
    site.write("config", "9")
    site.run("check", "site.yml")
    site.run("check", "site.yml", "-e", "a=9")
    assert verdict(site) == (3, {})
    site.apply()
    site.apply("-e", "a=9")
    assert verdict(site) == (None, {"variables": ["config"]})


async def test_the_console_gets_the_diffs_of_pending_tasks(site):
    site.playbook(CONFIG, vars=VARIABLES)
    site.write("config", "old")
    site.run("check", "site.yml")
    assessments = await assess_in_child(site.folder, PluginSearch(beside=site.folder))
    (here,) = fleet_status(site.folder, [Host(name="here")], project_runs(site.folder))
    here = replace(here, assessment=assessments["here"])
    ((task, (change,)),) = pending_changes(site.folder, here).items()
    assert (task.name, change.before, change.after) == ("Config", "old", "1")
