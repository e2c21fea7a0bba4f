"""The expensive tests of ``../test_plugin_outcomes.py``."""

import json

import pytest

from tests.e2e.plugins.test_plugin_outcomes import forms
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


@forms
def test_only_an_apply_with_a_change_triggers_handlers_and_registers_it(site, form):
    reader = {"name": "Reader", "when": "result.changed", "shell": {"script": "true"}}
    site.write(reader, register="result", **form)
    assert site.statuses() == ["changed", "changed", "changed"]
    assert site.take_calls() == ["quick", "apply"]
    assert site.statuses() == ["ok", "skipped", "skipped"]
    assert site.exit_code("status", "--exit-code") == 0


@forms
def test_status_and_watch_count_only_predicted_changes(site, form):
    site.write(**form)
    (site / "a-seen").touch()
    assert site.run("check")["Tool"]["cannot_predict"]
    assert "cannot be predicted: a hook runs" in site.outcome.out
    assert site.take_calls() == ["check"]
    assert site.exit_code("status", "--exit-code") == 4  # it has never been applied

    site.run()
    assert site.statuses("check", "--exit-code") == ["changed", "changed"]
    assert site.outcome.code == 4  # as for a command without a guard
    assert site.exit_code("status", "--exit-code") == 0
    assert site.exit_code("watch") == 0

    (site / "a-seen").unlink()
    assert not site.run("check")["Tool"].get("cannot_predict")
    assert site.exit_code("status", "--exit-code") == 4
    assert site.exit_code("watch") == 4


@forms
@pytest.mark.parametrize("is_seen", [True, False])
def test_a_dry_run_says_what_it_cannot_predict(site, form, is_seen):
    site.write(**form)
    if is_seen:
        (site / "a-seen").touch()
    text = preflight(site.folder, "check", "site.yml").out
    summary = text[text.index("Tool  on a") :]
    markdown = preflight(site.folder, "check", "site.yml", "--output", "markdown").out
    for shown in (summary, markdown):
        assert "be predicted: a hook runs" in shown
        assert ("present" in shown) != is_seen


@forms
def test_a_review_binds_the_predicted_changes(site, form):
    site.write(**form)
    (site / "a-seen").touch()
    site.run("check", "--save", "review.json")
    (site / "a-seen").unlink()
    site.run("apply", "--reviewed", "review.json")
    assert site.outcome.code == 3
    assert set(site.take_calls()) == {"check"}

    site.run("check", "--save", "review.json")
    assert site.statuses("apply", "--reviewed", "review.json") == ["changed", "changed"]
    assert "quick" not in site.take_calls()


@forms
def test_a_review_allows_a_further_attempt_with_nothing_left_to_predict(site, form):
    site.write(retries=1, **form)
    (site / "a-fail").touch()
    site.run("check", "--save", "review.json")
    assert site.statuses("apply", "--reviewed", "review.json") == ["changed", "changed"]


def test_a_rollout_reads_each_diff_and_applies_what_no_check_can_see(site):
    site.hosts("a", "b")
    site.write()
    (site / "a-seen").touch()
    (site / "b-seen").touch()
    site.run("apply", "--waves", "1", "--soak", "0")
    assert site.outcome.code == 0
    assert sorted(site.take_calls()) == ["apply"] * 2 + ["check"] * 4
    assert (site / "a-unseen").exists()
    assert (site / "b-unseen").exists()


@forms
@pytest.mark.parametrize("admits", [True, None])
def test_a_change_before_a_failure_triggers_the_handler_in_the_retry(site, form, admits):
    site.write(params={"admits": admits}, **form)
    (site / "a-fail").touch()
    assert site.run()["Tool"]["partly_applied"]
    outcome = preflight(site.folder, "retry", "--output", "json")
    assert [each["status"] for each in events(outcome, "task_finished")] == ["ok", "changed"]


@forms
def test_a_failure_without_a_change_triggers_no_handler(site, form):
    site.write(**form)
    site.run()
    (site / "a-fail-early").touch()
    assert site.run()["Tool"]["changed_nothing"]
    assert site.statuses() == ["ok", "skipped"]


@forms
@pytest.mark.parametrize(("fault", "status"), [("fail", "changed"), ("fail-early", "ok")])
def test_a_further_attempt_reports_the_change_of_the_first(site, form, fault, status):
    site.write(retries=1, **form)
    site.run()
    (site / f"a-{fault}").touch()
    assert site.run()["Tool"]["status"] == status


@pytest.mark.parametrize(
    ("capabilities", "status"), [([], "changed"), (["preflight-tui/outcomes"], "failed")]
)
def test_the_members_count_only_with_the_extension(site, capabilities, status):
    (site / "plugins/preflight-plugin-tool").write_text(f"""\
#!/usr/bin/env python3
import json, sys
for call in map(json.loads, sys.stdin):
    result = dict(needs_change=True, changed="no", message=str(call.get("params")))
    if call.get("method") == "initialize":
        result = dict(name="tool", version="1", protocol_version=2, capabilities={capabilities})
    elif call.get("method") == "check":
        assert ("apply_follows" in call["params"]) == bool({capabilities})
    print(json.dumps(dict(jsonrpc="2.0", id=call.get("id"), result=result)), flush=True)
""")
    site.write()
    result = site.run()["Tool"]
    assert result["status"] == status
    assert ("$.changed" in result.get("error", "")) == bool(capabilities)
