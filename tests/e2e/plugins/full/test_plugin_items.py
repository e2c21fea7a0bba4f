"""The expensive tests of ``../test_plugin_items.py``."""

import json
import random

import pytest

from tests.e2e.plugins.test_plugin_items import START, note_changed_items, project, setting, uses
from tests.support.command import preflight
from tests.support.probe_plugin import events, probe, run, write


@pytest.mark.parametrize(
    ("plugin", "flags"), [("recheck", ()), ("own checks", ("--processes", "2")), ("unbatched", ())]
)
def test_loop_ends_like_separate_tasks(tmp_path, plugin, flags):
    choose, tasks, cases = random.Random(plugin).choice, [], range(24)
    for case in cases:
        retries = choose([0, 0, 1])  # a failure would make such a loop wait
        values, needs = ([0, 1], [""]) if retries else ([0, 1, 1, 2], ["", "", "a", "b"])
        items = [[choose("ab"), choose(values), choose(needs)] for _ in range(choose(range(1, 9)))]
        loop = {"for_each": items, "concurrency": choose([1, 4]), "retries": retries}
        on = "target.name == '{}'".format
        tasks += [setting(tmp_path / f"loop{case}", "{{ item }}", when=on("loop"), **loop)]
        tasks += [setting(tmp_path / f"apart{case}", item, when=on("apart")) for item in items]
    project(tmp_path, *({**task, "ignore_errors": True} for task in tasks), plugin=plugin)
    outcome = run(tmp_path, "apply", *flags)

    def ends(kind, target):
        return [
            (end["status"], end.get("error"), end["status"] == "changed" and end["changes"])
            for end in events(outcome, kind)
            if end["target"] == target and end["status"] != "skipped"
        ]

    assert bool(uses(outcome, "recheck")) == (plugin != "unbatched")
    expected = ends("task_finished", "apart")
    assert {status for status, *_ in expected} == {"ok", "changed", "ignored"}
    assert ends("item_finished", "loop") == expected
    for case in cases:
        assert (tmp_path / f"loop{case}").read_text() == (tmp_path / f"apart{case}").read_text()


@pytest.mark.parametrize("plugin", ["own batches", "older"])
def test_items_that_come_together_leave_the_state_of_separate_tasks(tmp_path, plugin):
    choose, tasks, expected = random.Random(plugin).choice, [], {}
    for case in range(40):
        items = [[choose("ab"), choose([0, 1, 1, 2, 3]), ""] for _ in range(choose(range(1, 9)))]
        items += [[key, choose([0, 1, 3]), ""] for key in "ab"]  # a failed item promises no state
        path = tmp_path / f"loop{case}"
        tasks.append(setting(path, "{{ item }}", for_each=items, ignore_errors=True))
        expected[path] = json.loads(START) | {key: value for key, value, _ in items}
    project(tmp_path, *tasks, plugin=plugin)
    run(tmp_path, "apply", "-t", "loop")
    assert {path: json.loads(path.read_text()) | {"log": ""} for path in expected} == expected


def test_items_whose_turn_never_came_are_not_changed_for_a_handler(tmp_path):
    (tmp_path / "preflight.yml").write_text("{}")
    loop = {"name": "Set", "for_each": [0, 1, 2], "register": "r"}
    note = note_changed_items(on_change="Set")
    hang = "ctx.wait(300) and ctx.raise_if_cancelled()"
    started = probe("CheckResult(False)", name="Start the plugin")
    write(
        tmp_path, started, probe("CheckResult({{ item }} == 1)", hang, timeout="3s", **loop), note
    )
    run(tmp_path)
    write(tmp_path, started, probe("CheckResult(False)", **loop), note)
    assert events(run(tmp_path), "task_finished")[-1]["message"] == "-x-"


def test_timeout_in_a_recheck_batch_keeps_the_finished_items(tmp_path):
    (tmp_path / "preflight.yml").write_text("{}")
    apply = "ctx.wait(300) and ctx.raise_if_cancelled() if {{ item }} == 2 else ApplyResult()"
    started = probe("CheckResult(False)", name="Start the plugin")
    write(tmp_path, started, probe(apply=apply, for_each=[0, 1, 2, 3], timeout="3s"))
    outcome = run(tmp_path)
    statuses = [end["status"] for end in events(outcome, "item_finished")]
    assert statuses == ["changed", "changed", "cancelled", "cancelled"]
    end = events(outcome, "task_finished")[-1]
    assert (end["status"], end["reason"], uses(outcome, "recheck")) == ("failed", "timeout", 1)


def test_reviewed_loop_ends_with_its_last_item_and_registers_the_latest_check(tmp_path):
    items = [["a", 0, ""], ["a", 1, ""]]
    show = {"debug": {"msg": "{{ outlet.results[1].data | tojson }}"}}
    project(
        tmp_path, setting(tmp_path / "f", "{{ item }}", for_each=items, register="outlet"), show
    )
    checked = run(tmp_path, "check", "-t", "loop", "--save", "review")
    assert events(checked, "item_finished")[1]["message"] == "unless an earlier item changes that"
    applied = preflight(tmp_path, "apply", "--reviewed", "review", "--output", "json")
    assert json.loads((tmp_path / "f").read_text()) == {"a": 1, "b": 0, "log": "aa"}, applied
    assert json.loads(events(applied, "task_finished")[1]["message"]) == {"was 0": True}


@pytest.mark.parametrize(("needs_change", "calls"), [(False, 1), (True, 3)])
def test_calls_do_not_grow_with_the_items(tmp_path, needs_change, calls):
    (tmp_path / "preflight.yml").write_text("{}")
    write(tmp_path, probe(f"CheckResult({needs_change})", for_each=list(range(50)), retries=2))
    assert uses(run(tmp_path), "batch") == calls


def test_overrides_fit_typed_params_and_config(tmp_path):
    (tmp_path / "preflight.yml").write_text("{}")
    schema = {"properties": {"n": {"type": "integer", "maximum": 50}, "on": {"type": "boolean"}}}
    task = probe("CheckResult(args['n'] == 33 and ctx.config['on'] is False)")
    task["params"]["n"] = "{{ n }}"
    write(
        tmp_path,
        *(task, {**task, "for_each": [1, 2]}),
        declarations=f"params_schema = config_schema = {schema}",
        plugins={"probe": {"config": {"on": "{{ power }}"}}},
    )
    outcome = run(tmp_path, "apply", "-e", "n=33", "-e", "power=false")
    assert [end["status"] for end in events(outcome, "task_finished")] == ["changed"] * 2
    assert "maximum of 50" in run(tmp_path, "apply", "-e", "n=51", "-e", "power=false").out


def test_own_apply_batch_gets_its_items_together_and_registers_their_results(tmp_path):
    (tmp_path / "preflight.yml").write_text("{}")
    own = """def apply_batch(self, ctx, items, handle, report):
        for item in items:
            report(item, ApplyResult(data={"among": [each.index for each in items]}))"""
    check = "CheckResult({{ item }} != 1, data={'among': []})"
    loop = probe(check, for_each=[0, 1, 2], register="r", retries=1)
    write(tmp_path, loop, {"debug": {"msg": "{{ r.results[2].data | tojson }}"}}, declarations=own)
    outcome = run(tmp_path)
    assert json.loads(events(outcome, "task_finished")[1]["message"]) == {"among": [0, 2]}


def test_exception_waits_only_for_a_change_that_may_cure_it(tmp_path):
    (tmp_path / "preflight.yml").write_text("{}")
    for name in ("pending", "other"):
        (tmp_path / name).write_text("broken")
    statuses = {
        "args['typo']": "failed",
        f"int(handle.get_file('{tmp_path}/other'))": "failed",
        "[handle.run_command('false'), typo]": "failed",
        f"int(handle.get_file('{tmp_path}/pending'))": "ignored",
        f"int(handle.get_optional_file('{tmp_path}/missing'))": "ignored",
        "int(handle.run_command('false').stdout)": "ignored",
        "CheckResult(False, error='not installed')": "ignored",
    }
    pending = probe(f"CheckResult(True, changes=[Change('{tmp_path}/pending', 'broken', '1')])")
    write(tmp_path, pending, probe("{{ item }}", for_each=list(statuses)))
    ends = events(run(tmp_path, "check"), "item_finished")
    assert [end["status"] for end in ends] == list(statuses.values())


def test_failure_after_long_output_quotes_its_last_line(tmp_path):
    (tmp_path / "preflight.yml").write_text("{}")
    script = "seq -f %0999g 1200; echo no space left; exit 3"
    write(tmp_path, probe(f"handle.run_command('{script}', stream=True, check=True)"))
    assert events(run(tmp_path), "task_finished")[0]["error"].startswith("no space left (")
