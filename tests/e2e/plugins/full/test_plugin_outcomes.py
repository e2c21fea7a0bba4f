"""The expensive tests of ``../test_plugin_outcomes.py``."""

import json

from tests.e2e.plugins.test_plugin_outcomes import site as site
from tests.support.command import preflight
from tests.support.probe_plugin import events, probe, write


def test_a_review_covers_the_tasks_that_depend_on_an_open_outcome(site):
    reader = {"name": "Reader", "when": "not result.changed", "shell": {"script": "true"}}
    site.write(reader, register="result")
    site.run()
    site.run("check", "--save", "review.json")
    assert site.statuses("apply", "--reviewed", "review.json") == ["ok", "skipped", "changed"]
    assert site.outcome.code == 0


def test_an_apply_without_a_change_drops_the_diff_of_its_check(site):
    check = "CheckResult(True, changes=[Change('volume', '20', '70')])"
    write(site.folder, probe(check, "ApplyResult(changed=False, settles_later=True)", name="Tool"))
    result = site.run()["Tool"]
    assert (result["status"], result.get("changes")) == ("ok", None)


def test_exec_reports_whether_the_module_changed_anything(site):
    params = json.dumps({"path": f"{site.folder}/"})
    command = ("exec", "-t", "a", "--output", "json", "--module", "tool", "--params", params)
    for flags, status in [((), "changed"), (["--apply"], "changed"), (["--apply"], "ok")]:
        result = events(preflight(site.folder, *command, *flags), "task_finished")[0]
        assert result["status"] == status
        assert (site / "unseen").exists() == bool(flags)
