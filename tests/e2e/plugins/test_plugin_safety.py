"""A plugin has the safeguards of a built-in module: masking, a second check, and interruptions."""

import json
import re
import signal
from collections import Counter

import pytest

from preflight.history.continuation import repetition
from preflight.records.run_folders import read_run
from preflight_sdk import CheckResult
from preflight_sdk.testing import Harness
from tests.support.command import HEADLESS, RunningCommand, environment, preflight
from tests.support.probe_plugin import events, probe, run, write
from tests.support.pty_command import PtyCommand
from tests.support.waiting import wait_until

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


def calls(folder):
    """Return the method and the params of each call in the trace."""
    entries = map(json.loads, (folder / "trace").read_text().splitlines())
    frames = [entry["frame"] for entry in entries if entry.get("dir") == "out"]
    wanted = ("check", "apply", "check_batch", "apply_batch")
    return [(it["method"], it["params"]) for it in frames if it.get("method") in wanted]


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


def test_a_secret_param_is_masked_in_earlier_tasks(folder):
    write(folder, {"debug": {"msg": PIN}}, task({"pin": PIN}), declarations=SCHEMA)
    outcome = traced(folder)
    assert outcome.code == 0, outcome.out
    assert_nowhere(folder, outcome, PIN)


@pytest.mark.parametrize("pin", [PIN, 90817263])
def test_plugin_run_keeps_no_secret_param(folder, pin):
    write(folder, declarations=SCHEMA)
    params = json.dumps({"pin": pin, "room": "east"})
    flags = "--params", params, "-t", "a", "--output", "json"
    outcome = preflight(folder, "plugin", "run", "probe", *flags)
    assert outcome.code == 0, outcome.err
    assert "east" in outcome.out
    assert_nowhere(folder, outcome, str(pin))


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


@pytest.mark.parametrize(
    ("params", "keys"),
    [
        ({"pin": "{{ door }}"}, {}),
        ({"pin": "{{ door | upper }}"}, {"when": "first.stdout != ''"}),
        ({"pin": "{{ item | upper }}{{ first.stdout }}"}, {"for_each": ["{{ door }}"]}),
        ({"doors": "{{ doors }}"}, {}),
        ({}, {}),
    ],
)
def test_a_masked_value_from_the_command_line_is_not_stored(folder, params, keys):
    first = {"shell": {"script": "echo 1"}, "register": "first"}
    plugins = {"probe": {"config": {} if params else {"master": "{{ door }}"}}}
    tasks = first, task({**params, "room": "{{ room }}"}, **keys)
    variables = {"doors": [{"code": "{{ door }}"}]}
    write(folder, *tasks, declarations=SCHEMA, plugins=plugins, vars=variables)
    if "for_each" in keys:  # the item is only a part of the value, so the schema must be cached
        preflight(folder, "plugin", "list")
    outcome = traced(folder, "-e", f"door={PIN}", "-e", "room=east")
    assert outcome.code == 0, outcome.out + outcome.err
    assert_nowhere(folder, outcome, PIN)
    (request,) = folder.rglob("request.json")
    assert json.loads(request.read_text())["overrides"] == ["door", "room=east"]


def test_a_value_is_withheld_until_the_plugin_has_sent_its_schema(folder):
    seen = {"shell": {"script": f"cp {folder}/.preflight/runs/*/request.json {folder}/seen"}}
    late = task({"pin": "{{ door }}"}, when="first.stdout == ''")
    write(folder, {**seen, "register": "first"}, late, declarations=SCHEMA)
    outcome = run(folder, "apply", "-e", f"door={PIN}")
    assert "door" in (folder / "seen").read_text()
    assert_nowhere(folder, outcome, PIN)


def test_a_retry_needs_a_withheld_value_again(folder, tmp_path):
    gate = {"shell": {"script": f"test -e {tmp_path}/go"}}
    write(folder, gate, task({"pin": "{{ door }}", "apply": saving(tmp_path)}), declarations=SCHEMA)
    assert run(folder, "apply", "-e", f"door={PIN}").code == 1
    refused = preflight(folder, "retry", alone=True)
    assert (refused.code, "pass -e door=VALUE again" in refused.err) == (2, True), refused.err
    assert preflight(folder, "retry", "-e", f"door={PIN}").code == 1
    (tmp_path / "go").touch()
    asked = PtyCommand(folder, [HEADLESS, "retry"], environment(folder))
    asked.until("Value of the secret variable door: ")
    asked.type(f"{PIN}\n")
    assert asked.end() == 0, asked.shown
    assert (tmp_path / "page").read_text() == PIN
    assert_nowhere(folder, refused, PIN)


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


def test_only_a_password_that_is_stored_gets_a_warning(folder):
    write(folder, task({"pin": "{{ password }}"}), declarations=SCHEMA)
    preflight(folder, "plugin", "list")
    shown = run(folder, "apply", "-e", f"password={PIN}", "-e", "token=Lark-9921-q").out
    assert ("-e password may" in shown, "-e token may" in shown) == (False, True)


def test_a_later_apply_may_have_had_another_withheld_value(folder):
    write(folder, task({"pin": "{{ door }}"}), declarations=SCHEMA)
    run(folder, "apply", "-e", f"door={PIN}", "--run-id", "first")
    run(folder, "apply", "-e", "door=another", "--run-id", "second")
    assert repetition(read_run(folder / ".preflight/runs/first")).newer_run == "second"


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


def test_an_apply_without_effect_is_retried(folder):
    check = f"{STUCK} if len(self.done) < 2 else CheckResult(False)"
    apply = "self.done.add(len(self.done)) or ApplyResult()"
    write(folder, probe(check, apply, retries=1), declarations=SETTINGS)
    assert run(folder).code == 0


def test_the_second_check_costs_one_call_for_a_changed_task_and_none_otherwise(folder):
    setting = {"n": "{{ item }}", "check": "self.differs(args)"}
    setting["apply"] = "self.done.add(args['n']) or ApplyResult()"
    unchanged = probe("CheckResult(False)")
    loop = task(setting, for_each=list(range(1000)))
    write(folder, unchanged, loop, {**loop, "name": "Again"}, declarations=SETTINGS)
    assert traced(folder).code == 0
    with_second_check = [method for method, _ in calls(folder)]
    assert traced(folder, "--ignore-warning", "plugin_apply_without_effect").code == 0
    without = [method for method, _ in calls(folder)]
    assert without == ["check", "check_batch", "apply_batch", "apply_batch", "check_batch"]
    assert Counter(with_second_check) - Counter(without) == {"check_batch": 1}


def test_the_next_run_is_told_of_a_failed_apply_until_it_has_succeeded(folder, tmp_path):
    flag = tmp_path / "broken"
    check = "CheckResult(True, changes=[Change('page', 'old', str(ctx.interrupted))])"
    apply = f"ApplyResult(error='no' * __import__('os').path.exists('{flag}'))"
    write(folder, probe(check, apply))
    flag.touch()
    assert traced(folder).code == 1
    assert [params.get("interrupted") for _, params in calls(folder)] == [None, None]
    flag.unlink()
    assert traced(folder).code == 0
    assert [params.get("interrupted") for _, params in calls(folder)] == [True, True, None]
    traced(folder)
    assert not any("interrupted" in params for _, params in calls(folder))


def plugin_run(*flags, **params):
    params = {"check": "CheckResult(True, str(ctx.interrupted))", **params}
    return ["plugin", "run", "probe", "-t", "a", "--params", json.dumps(params), *flags]


def is_interrupted(folder, *flags, **params):
    """Return what a ``plugin run`` without ``--apply`` tells the plugin."""
    outcome = preflight(folder, *plugin_run("--output", "json", *flags, **params))
    return {"True": True, "False": False}[events(outcome, "task_finished")[0]["message"]]


@pytest.mark.parametrize("number", [signal.SIGINT, signal.SIGKILL])
def test_a_repeated_plugin_run_makes_up_for_the_reload(folder, number):
    page, reloaded = folder / "page", folder / "reloaded"
    params = {
        "check": "CheckResult(ctx.interrupted or not Path('page').exists())",
        "apply": "Path('page').touch() or (not ctx.interrupted and ctx.wait(600) and 1 / 0)"
        " or Path('reloaded').touch() or ApplyResult()",
    }
    write(folder, declarations="global Path; from pathlib import Path")
    args = plugin_run("--apply", **params)
    with RunningCommand(folder, args) as command:
        wait_until(page.exists)
        command.send(number)
        assert command.finish() != 0
    assert not reloaded.exists()
    for status in ("changed", "ok"):
        outcome = preflight(folder, *args, "--output", "json")
        assert events(outcome, "task_finished")[0]["status"] == status
    assert reloaded.exists()


def test_a_failed_plugin_run_concerns_only_its_own_repetition(folder):
    params = {"pin": PIN, "apply": "ApplyResult(error='no' * (not ctx.interrupted))"}
    write(folder, probe("CheckResult(False)"), declarations=SCHEMA)
    assert run(folder).code == 0

    def status():
        outcome = preflight(folder, "status", "--output", "json")
        stored = {it: it.read_bytes() for it in (folder / ".preflight/state").rglob("*.json")}
        return outcome.code, "commands" in outcome.out, stored

    before = status()
    failed = preflight(folder, *plugin_run("--apply", **params))
    assert failed.code == 1
    assert status() == before
    assert_nowhere(folder, failed, PIN)
    assert not is_interrupted(folder, **params | {"pin": "another"})
    assert not is_interrupted(folder, "--config", '{"master": "another"}', **params)
    assert preflight(folder, *plugin_run("--apply")).code == 0
    assert is_interrupted(folder, **params)
    assert preflight(folder, *plugin_run("--apply", **params)).code == 0
    assert not is_interrupted(folder, **params)
    assert not list((folder / ".preflight/commands").rglob("*.json"))


def test_a_one_off_task_of_a_built_in_module_distrusts_its_half_made_path(folder):
    shell = {"script": "mkdir -p out && cp input out/", "creates": str(folder / "out")}
    commands = folder / ".preflight/commands"
    commands.mkdir(parents=True)
    for name in ("first", "second"):
        (commands / f"{name}.yml").write_text(json.dumps({"tasks": [{"shell": shell}]}))
    assert preflight(folder, "apply", str(commands / "first.yml")).code == 1
    assert len(list(commands.rglob("*.json"))) == 1
    (folder / "input").touch()
    assert preflight(folder, "apply", str(commands / "second.yml")).code == 0
    assert (folder / "out/input").exists()
    assert not list(commands.rglob("*.json"))


def test_only_the_failed_item_of_a_loop_is_interrupted(folder):
    fails = "'{{ item }}' == 'b' and not ctx.interrupted"
    apply = f"ApplyResult(str(ctx.interrupted), error='no' * ({fails}))"
    write(folder, probe(apply=apply, for_each=["a", "b", "c"]))
    assert run(folder).code == 1
    write(folder, probe(apply=apply, for_each=["b", "a", "c"]))
    outcome = run(folder)
    assert [it["message"] for it in events(outcome, "item_finished")] == ["True", "False", "False"]


def test_the_retry_of_a_loop_item_is_interrupted(folder):
    apply = "ApplyResult(error='no' * (not ctx.interrupted)) # {{ item }}"
    write(folder, probe(apply=apply, for_each=["a"], retries=1))
    assert run(folder).code == 0


def test_a_plugin_still_applies_if_its_mark_cannot_be_saved(folder):
    write(folder, probe())
    (folder / ".preflight").mkdir()
    (folder / ".preflight/state").write_text("not a folder")
    assert [it["status"] for it in events(run(folder), "task_finished")] == ["changed"]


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


def test_the_flag_follows_a_renamed_task_until_it_has_succeeded(folder):
    params = {"apply": "ApplyResult(error='no' * (not ctx.interrupted))"}
    write(folder, task(params))
    assert run(folder).code == 1
    other = task({}, name="Other")
    write(folder, other, task(params, name="Skipped", when="1 == 2"))
    assert run(folder).code == 0
    write(folder, other, task(params, name="Renamed"))
    assert traced(folder).code == 0
    assert [params.get("interrupted") for _, params in calls(folder)] == [None, None, True, True]
    assert run(folder).code == 1


def test_plugin_run_keeps_no_secret_under_a_misspelled_name(folder):
    write(folder, declarations=SCHEMA + "    params_schema['additionalProperties'] = False")
    flags = "--params", json.dumps({"pni": PIN}), "-t", "a"
    outcome = preflight(folder, "plugin", "run", "probe", *flags)
    assert (outcome.code != 0, "pni" in outcome.out + outcome.err) == (True, True)
    assert_nowhere(folder, outcome, PIN)


@pytest.mark.parametrize("kind", ["diff", "loop", "no diff"])
def test_the_advice_finishes_a_reviewed_apply_that_stopped_midway(folder, tmp_path, kind):
    declarations = f"""
    def look(self, ctx, handle, name):
        is_new = handle.get_optional_file("{tmp_path}/" + name) is None
        changes = [Change(name, None, "new")] * (is_new and {kind != "no diff"})
        return CheckResult(is_new or ctx.interrupted, changes=changes)
    def make(self, handle, name):
        handle.put_file("{tmp_path}/" + name, b"new")
        handle.run_command("cd {tmp_path} && test -e go && touch reloaded", check=True)
        return ApplyResult()
"""
    name, keys = ("{{ item }}", {"for_each": ["page"]}) if kind == "loop" else ("page", {})
    steps = f"self.look(ctx, handle, '{name}')", f"self.make(handle, '{name}')"
    write(folder, probe(*steps, **keys), declarations=declarations)
    save, apply = ("check", "site.yml", "--save", "seen"), ("apply", "--reviewed", "seen")
    preflight(folder, *save)
    failed = preflight(folder, *apply)
    assert failed.code == 1
    (tmp_path / "go").touch()
    if kind == "no diff":
        assert "preflight retry" in failed.out
        assert preflight(folder, "retry").code == 0
    else:
        assert "retry refuses it: save a new review" in failed.out
        refused = preflight(folder, "retry")
        assert refused.code == 3
        assert kind == "loop" or "in the middle of this task" in refused.out
        assert "Next: preflight check site.yml --save" in refused.out
        assert [preflight(folder, *words).code for words in (save, apply)] == [0, 0]
    assert (tmp_path / "reloaded").exists()
