"""A plugin that learns its outcome only in its apply is reported as truthfully as a module."""

import json

import pytest

from preflight_sdk import ApplyResult, CheckResult
from preflight_sdk.testing import Harness
from tests.support.command import preflight
from tests.support.probe_plugin import events, probe, write

# The file "seen" is visible to a check, and the file "unseen" only to an apply. An apply fails once
# after its changes if the file "fail" exists, and before them if the file "fail-early" does.
TOOL = """\
#!/usr/bin/env python3
from pathlib import Path
from preflight_sdk import *

def is_missing(handle, path):
    return not handle.run_command(f"test -e '{path}'")

def log(line):
    with open("calls", "a") as file:
        print(line, file=file)

class Tool:
    name, version = "tool", "1"
    def check(self, ctx, args, handle):
        log("quick" if ctx.apply_follows else "check")
        if ctx.apply_follows:
            return CheckResult(cannot_predict=True)
        is_due = is_missing(handle, args["path"] + "seen")
        changes = [Change("seen", None, "present")] * is_due
        return CheckResult(message="a hook runs", changes=changes, cannot_predict=True)
    def apply(self, ctx, args, handle):
        log("apply")
        if handle.run_command(f"rm '{args['path']}fail-early'"):
            return ApplyResult(error="too early", changed=False)
        paths = [args["path"] + name for name in ("seen", "unseen")]
        missing = [path for path in paths if is_missing(handle, path)]
        for path in missing:
            handle.put_file(path, b"")
        if handle.run_command(f"rm '{args['path']}fail'"):
            return ApplyResult(error="too late", changed=args.get("admits"))
        return ApplyResult(f"{len(missing)} made", changed=bool(missing), settles_later=True)

serve(Tool)
"""
forms = pytest.mark.parametrize("form", [{}, {"for_each": [1]}], ids=["single", "loop"])


class Site:
    """A project whose task "Tool" triggers the task "Restart" on local targets."""

    def __init__(self, folder):
        self.folder = folder
        (folder / "plugins").mkdir(parents=True)
        self.hosts("a")
        plugin = folder / "plugins/preflight-plugin-tool"
        plugin.write_text(TOOL)
        plugin.chmod(0o755)

    def hosts(self, *names):
        hosts = [{"name": name, "transport": "local"} for name in names]
        (self.folder / "preflight.yml").write_text(json.dumps({"inventory": {"hosts": hosts}}))

    def write(self, *others, params=None, **keys):
        path = f"{self.folder}/{{{{ target.name }}}}-"
        tool = {"name": "Tool", "id": "tool", "module": "tool", **keys}
        tool["params"] = {"path": path, **(params or {})}
        restart = {"name": "Restart", "on_change": ["tool"], "shell": {"script": "true"}}
        (self.folder / "site.yml").write_text(json.dumps({"tasks": [tool, restart, *others]}))

    def run(self, command="apply", *args):
        """Return each task's result by its name."""
        playbook = [] if "--reviewed" in args else ["site.yml"]
        self.outcome = preflight(self.folder, command, *playbook, "--output", "json", *args)
        return {each["name"]: each for each in events(self.outcome, "task_finished")}

    def statuses(self, command="apply", *args):
        return [each["status"] for each in self.run(command, *args).values()]

    def take_calls(self):
        calls = (self.folder / "calls").read_text().split()
        (self.folder / "calls").unlink()
        return calls

    def exit_code(self, *args):
        return preflight(self.folder, *args).code

    def __truediv__(self, name):
        return self.folder / name


@pytest.fixture
def site(tmp_path, monkeypatch):
    monkeypatch.setenv("XDG_CACHE_HOME", str(tmp_path / "cache"))
    return Site(tmp_path / "project")


@forms
def test_only_an_apply_with_a_change_triggers_handlers_and_registers_it(site, form):
    reader = {"name": "Reader", "when": "result.changed", "shell": {"script": "true"}}
    site.write(reader, register="result", **form)
    assert site.statuses() == ["changed", "changed", "changed"]
    assert site.take_calls() == ["quick", "apply"]
    assert site.statuses() == ["ok", "skipped", "skipped"]
    assert site.exit_code("status", "--exit-code") == 0


@pytest.mark.full_for("loop")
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


@pytest.mark.full_for("True-single", "True-loop", "False-loop")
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


@pytest.mark.full_for("loop")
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


@pytest.mark.full_for("loop")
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


@pytest.mark.full_for("True-single", "None-loop")
@forms
@pytest.mark.parametrize("admits", [True, None])
def test_a_change_before_a_failure_triggers_the_handler_in_the_retry(site, form, admits):
    site.write(params={"admits": admits}, **form)
    (site / "a-fail").touch()
    assert site.run()["Tool"]["partly_applied"]
    outcome = preflight(site.folder, "retry", "--output", "json")
    assert [each["status"] for each in events(outcome, "task_finished")] == ["ok", "changed"]


@pytest.mark.full_for("loop")
@forms
def test_a_failure_without_a_change_triggers_no_handler(site, form):
    site.write(**form)
    site.run()
    (site / "a-fail-early").touch()
    assert site.run()["Tool"]["changed_nothing"]
    assert site.statuses() == ["ok", "skipped"]


@pytest.mark.full_for(status="ok")
@forms
@pytest.mark.parametrize(("fault", "status"), [("fail", "changed"), ("fail-early", "ok")])
def test_a_further_attempt_reports_the_change_of_the_first(site, form, fault, status):
    site.write(retries=1, **form)
    site.run()
    (site / f"a-{fault}").touch()
    assert site.run()["Tool"]["status"] == status


@pytest.mark.full_for("loop")
@forms
def test_a_skipped_task_is_up_to_date_and_is_no_pending_handler(site, form):
    check = "CheckResult(ctx.apply_follows, 'not here', skipped=not ctx.apply_follows)"
    skipped = probe(check, "ApplyResult('not here', skipped=True)", **form)
    site.write({**skipped, "name": "Task"}, {**skipped, "name": "Handler", "on_change": ["tool"]})
    write(site.folder, *json.loads((site / "site.yml").read_text())["tasks"])
    for command in ("apply", "check"):
        results = site.run(command)
        assert [results[name]["reason"] for name in ("Task", "Handler")] == ["not-applicable"] * 2
        assert "not here" in site.outcome.out
        assert site.exit_code("status", "--exit-code") == 0
    assert site.run()["Handler"]["reason"] == "nothing-changed"


def test_a_health_check_that_cannot_predict_is_no_finding(site):
    check = "CheckResult(not ctx.apply_follows, cannot_predict=not ctx.apply_follows)"
    write(site.folder, probe(name="Tool"), health=[probe(check, name="Works", timeout="1s")])
    outcome = preflight(site.folder, "health", "site.yml", "--output", "json")
    assert '"unknown"' in outcome.out
    assert '"unhealthy"' not in outcome.out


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


def test_the_harness_passes_on_apply_follows():
    class Tool:
        name, version = "tool", "1"

        def check(self, ctx, args, handle):
            return CheckResult(False, cannot_predict=ctx.apply_follows)

        def apply(self, ctx, args, handle):
            return ApplyResult(changed=False)

    harness = Harness(Tool)
    assert not harness.check().needs_change
    assert harness.check(apply_follows=True).needs_change
    assert harness.check_batch({}, apply_follows=True).results[0]["cannot_predict"]
    assert harness.apply_batch({}).results[0]["changed"] is False
    with pytest.raises(TypeError, match="missing needs_change"):
        CheckResult(message="forgotten")
