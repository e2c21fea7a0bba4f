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
