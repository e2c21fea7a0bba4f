"""A plugin has the safeguards of a built-in module: masking, a second check, and interruptions."""

import json
import re

import pytest

from preflight_sdk import CheckResult
from preflight_sdk.testing import Harness
from tests.support.command import preflight
from tests.support.probe_plugin import events, probe, run, write

PIN = "Wren-4417-k"
STUCK = "CheckResult(True, changes=[Change('volume', '20', '70')])"
SCHEMA = """
    params_schema = {"properties": {
        "pin": {"writeOnly": True},
        "entry": {"format": "password"},
        "doors": {"items": {"$ref": "#/$defs/door"}},
        "level": {"deprecated": True, "description": "write percent\\x1b[2J"},
    }, "$defs": {"door": {"properties": {"code": {"writeOnly": True}}}}}
    config_schema = {"properties": {"master": {"writeOnly": True}}}
"""
# The schema would reject the params, if it validated them.
UNDECLARED = """\
#!/usr/bin/env python3
import json, sys
marks = {"pin": {"writeOnly": True}, "entry": {"format": "password"}, "level": {"deprecated": True}}
schema = {"properties": marks, "required": ["room"]}
for call in map(json.loads, sys.stdin):
    result = {"needs_change": False, "message": str(call.get("params"))}
    if call.get("method") == "initialize":
        result = {"name": "probe", "version": "1", "protocol_version": 2, "params_schema": schema}
    print(json.dumps({"jsonrpc": "2.0", "id": call.get("id"), "result": result}), flush=True)
"""
# Remembers in the process which items it has applied.
SETTINGS = """
    done = set()
    def differs(self, args):
        is_due = args["n"] not in self.done
        return CheckResult(is_due, changes=[Change(f"n{args['n']}", "off", "on")] * is_due)
"""


@pytest.fixture
def folder(tmp_path, monkeypatch):
    monkeypatch.setenv("XDG_CACHE_HOME", str(tmp_path / "cache"))
    project = tmp_path / "project"
    project.mkdir()
    (project / "preflight.yml").write_text("inventory: {hosts: [{name: a, transport: local}]}")
    return project


def task(params, **keys):
    return {"name": "Probe", "module": "probe", "params": params, **keys}


def saving(folder):
    return f"handle.put_file('{folder}/page', args['pin'].encode()) or ApplyResult()"


def traced(folder, *args):
    (folder / "trace").unlink(missing_ok=True)
    return run(folder, "apply", "--trace-wire", "trace", *args)


def assert_nowhere(folder, outcome, *values):
    files = [it for it in folder.rglob("*") if it.is_file() and it.name != "site.yml"]
    texts = {path: path.read_text(errors="replace") for path in files}
    texts["output"] = outcome.out + outcome.err
    assert [(name, it) for name, text in texts.items() for it in values if it in text] == []


def test_secret_params_are_masked_although_the_plugin_starts_late(folder):
    show = "CheckResult(False, str([args, ctx.config]))"
    doors = [{"code": 90817263, "room": "east"}]
    params = {"check": show, "pin": "{{ item }}", "doors": doors, "entry": "x{{ ('k' * 9) }}"}
    first = {"shell": {"script": "echo 1"}, "register": "first"}
    loop = task(params, for_each=[PIN, "Lark-9921-q"], when="first.stdout != ''")
    config = {"probe": {"config": {"master": "Kite-5150-z"}}}
    write(folder, first, loop, declarations=SCHEMA, plugins=config)
    outcome = traced(folder)
    assert outcome.code == 0, outcome.out
    assert "east" in outcome.out
    assert_nowhere(folder, outcome, PIN, "Lark-9921-q", "90817263", "xkkkkkkkkk", "Kite-5150-z")


@pytest.mark.full_except("False")
@pytest.mark.parametrize("is_cached", [False, True, "by 0.17.0"])
def test_a_schema_without_its_capability_only_masks(folder, tmp_path, is_cached):
    write(folder, task({"pin": PIN, "entry": "Lark-9921-q", "level": 1}))
    (folder / "plugins/preflight-plugin-probe").write_text(UNDECLARED)
    if is_cached:
        preflight(folder, "plugin", "list")
    if is_cached == "by 0.17.0":
        (entry,) = tmp_path.rglob("probe-*.json")
        stored = json.loads(entry.read_text())
        del stored["undeclared_schemas"]
        entry.write_text(json.dumps(stored))
    outcome = traced(folder)
    assert (outcome.code, "only to mask" in outcome.out) == (0, True), outcome.out
    assert "from_plugin" not in outcome.out
    assert_nowhere(folder, outcome, PIN, "Lark-9921-q")
    assert preflight(folder, "validate", "--strict", "site.yml").code == 0
    verified = preflight(folder, "plugin", "verify", "probe", "--params", json.dumps({"pin": PIN}))
    assert PIN not in verified.out + verified.err


def test_a_review_needs_the_same_withheld_value_again(folder, tmp_path):
    write(folder, task({"pin": "{{ door }}", "apply": saving(tmp_path)}), declarations=SCHEMA)
    checked = preflight(folder, "check", "site.yml", "-e", f"door={PIN}", "--save", "review.json")
    assert_nowhere(folder, checked, PIN)
    apply = "apply", "--reviewed", "review.json"
    assert "pass -e door=VALUE again" in preflight(folder, *apply, alone=True).err
    assert "takes the playbook" in preflight(folder, *apply, "-e", "room=east").err
    assert preflight(folder, *apply, "-e", "door=another").code == 3
    assert not (tmp_path / "page").exists()
    applied = preflight(folder, *apply, "-e", f"door={PIN}")
    assert (tmp_path / "page").read_text() == PIN
    assert_nowhere(folder, applied, PIN, "door=another")


def test_plugin_run_keeps_no_masked_value_of_a_variable(folder):
    write(folder, declarations=SCHEMA)
    flags = "--params", json.dumps({"pin": "{{ door }}"}), "-t", "a", "-e", f"door={PIN}"
    outcome = preflight(folder, "plugin", "run", "probe", *flags)
    assert outcome.code == 0, outcome.err
    assert_nowhere(folder, outcome, PIN)


def test_params_are_not_recorded_if_the_plugin_has_never_started(folder):
    write(folder, task({"pin": PIN}), declarations="raise SystemExit(3)")
    outcome = run(folder)
    assert outcome.code == 1
    assert_nowhere(folder, outcome, PIN)


def test_masking_triggers_no_other_guard_and_leaves_a_review_valid(folder, tmp_path):
    write(folder, task({"pin": PIN, "apply": saving(tmp_path)}), declarations=SCHEMA)
    checked = preflight(folder, "check", "site.yml", "--save", "review.json")
    assert_nowhere(folder, checked, PIN)
    for key in (folder / ".preflight").rglob("*key"):  # as in another checkout
        key.unlink()
    applied = preflight(folder, "apply", "--reviewed", "review.json", "--output", "json")
    assert applied.code == 0, applied.out
    assert (tmp_path / "page").read_text() == PIN
    assert "readable_secret" not in applied.out
    validated = preflight(folder, "validate", "site.yml")
    assert re.findall(r"\[(\w+)\]", validated.out + validated.err) == ["plaintext_password"]


@pytest.mark.parametrize("param", ["entry", "pin"])
def test_a_plain_password_is_reported_and_not_staged(folder, param):
    write(folder, task({param: "{{ door }}"}), declarations=SCHEMA, vars={"door": PIN})
    staged = preflight(folder, "stage", "site.yml")
    assert (staged.code, "plaintext_password" in staged.err) == (2, True), staged.err
    preflight(folder, "plugin", "list")
    validated = preflight(folder, "validate", "site.yml")
    assert f"{param} is a plain-text password" in validated.out + validated.err


def test_a_deprecated_param_warns_once_for_each_task(folder):
    write(folder, task({"level": "{{ item }}"}, for_each=[1, 2]), probe(), declarations=SCHEMA)
    outcome = run(folder)
    warnings = [it for it in events(outcome, "diagnostic") if it.get("code") == "from_plugin"]
    (text,) = (it["summary"] for it in warnings)
    assert outcome.code == 0
    assert "level is deprecated (write percent" in text
    assert "\x1b" not in text
    info = preflight(folder, "plugin", "info", "probe").out
    assert "deprecated" in next(line for line in info.splitlines() if line.startswith("level"))
    assert "deprecationMessage" in preflight(folder, "schema", "playbook", "--plugins").out


def test_only_an_apply_that_certainly_has_no_effect_fails(folder):
    noisy = "(handle.output('second') or 1 / 0) if self.__dict__.pop('on', 0) else " + STUCK
    tasks = {
        "stuck": probe(STUCK),
        "stuck loop": probe(STUCK + " # {{ item }}", for_each=[1, 2]),
        "cue": probe(),
        "settles": probe(STUCK, "ApplyResult(settles_later=True)"),
        "restart": probe(STUCK, "ApplyResult(needs_restart=True)"),
        "waived": probe(STUCK, ignore_warnings=["plugin_apply_without_effect"]),
        "check fails": probe(noisy, "setattr(self, 'on', 1) or ApplyResult()"),
        "one works": task(
            {"n": "{{ item }}", "check": "self.differs(args)"}
            | {"apply": "self.done.add(args['n'] if int(args['n']) == 2 else 0) or ApplyResult()"},
            for_each=[1, 2],
        ),
    }
    named = [{**each, "name": name, "ignore_errors": True} for name, each in tasks.items()]
    write(folder, *named, declarations=SETTINGS)
    outcome = run(folder)
    finished = {it["name"]: it for it in events(outcome, "task_finished")}
    failed = {name: it["error"] for name, it in finished.items() if it["status"] != "changed"}
    assert list(failed) == ["stuck", "stuck loop"]
    assert all("plugin_apply_without_effect" in it and "volume" in it for it in failed.values())
    assert "second" not in json.dumps(events(outcome, "task_output"))


def test_the_harness_can_say_that_an_apply_was_interrupted():
    class Page:
        name, version = "page", "1"

        def check(self, ctx, args, handle):
            return CheckResult(ctx.interrupted)

    harness = Harness(Page)
    assert not harness.check().needs_change
    assert harness.check(interrupted=True).needs_change
    results = harness.check_batch({}, {}, interrupted=[1]).results
    assert [results[index]["needs_change"] for index in (0, 1)] == [False, True]


def test_a_timeout_in_the_second_check_leaves_the_task_changed(folder):
    check = f"ctx.wait(60 * len(self.done)) or {STUCK}"
    apply = "self.done.add(1) or ApplyResult()"
    write(
        folder,
        probe("CheckResult(False)"),
        probe(check, apply, timeout="3s"),
        declarations=SETTINGS,
    )
    assert [it["status"] for it in events(run(folder), "task_finished")] == ["ok", "changed"]


def test_plugin_run_keeps_no_secret_under_a_misspelled_name(folder):
    write(folder, declarations=SCHEMA + "    params_schema['additionalProperties'] = False")
    flags = "--params", json.dumps({"pni": PIN}), "-t", "a"
    outcome = preflight(folder, "plugin", "run", "probe", *flags)
    assert (outcome.code != 0, "pni" in outcome.out + outcome.err) == (True, True)
    assert_nowhere(folder, outcome, PIN)
