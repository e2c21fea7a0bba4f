"""The expensive tests of ``../test_plugin_safety.py``."""

import json
import signal
from collections import Counter

import pytest

from preflight.history.continuation import repetition
from preflight.records.run_folders import read_run
from tests.e2e.plugins.test_plugin_safety import (
    PIN,
    SCHEMA,
    SETTINGS,
    STUCK,
    assert_nowhere,
    saving,
    task,
    traced,
)
from tests.e2e.plugins.test_plugin_safety import folder as folder
from tests.support.command import HEADLESS, RunningCommand, environment, preflight
from tests.support.probe_plugin import events, probe, run, write
from tests.support.pty_command import PtyCommand
from tests.support.waiting import wait_until


def calls(folder):
    """Return the method and the params of each call in the trace."""
    entries = map(json.loads, (folder / "trace").read_text().splitlines())
    frames = [entry["frame"] for entry in entries if entry.get("dir") == "out"]
    wanted = ("check", "apply", "check_batch", "apply_batch")
    return [(it["method"], it["params"]) for it in frames if it.get("method") in wanted]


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
