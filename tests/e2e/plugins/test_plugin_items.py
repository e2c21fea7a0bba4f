"""A plugin's loop ends as the same items do in separate tasks, and its params get their types."""

import json

import pytest

from tests.support.command import preflight
from tests.support.probe_plugin import events, probe, run, write

# An item sets a key, and may need another to be set. Each apply leaves a trace in the file.
SETTING = """\
#!/usr/bin/env python3
import json
from preflight_sdk import *
class Setting:
    name, version = "probe", "1"
    def check(self, ctx, args, handle):
        found = json.loads(handle.get_file(args["path"]))
        key, value, needs = args["item"]
        if needs and not found[needs]:
            return CheckResult(False, error=f"needs {needs}")
        changes = [Change(key, str(found[key]), str(value))] if found[key] != value else []
        return CheckResult(bool(changes), changes=changes, data={f"was {found[key]}": True})
    def apply(self, ctx, args, handle):
        found = json.loads(handle.get_file(args["path"]))
        key, value, _ = args["item"]
        found |= {key: value, "log": found["log"] + key}
        handle.put_file(args["path"], json.dumps(found).encode())
        return ApplyResult(error="half done" if value == 2 else "")
serve(Setting)
"""
START = json.dumps({"a": 1, "b": 0, "log": ""})


# The ways in which later items are checked again.
PLUGINS = {
    "recheck": SETTING,
    "own checks": SETTING.replace(
        "serve(",
        """\
    def check_batch(self, ctx, items, handle, report):
        for item in reversed(items):
            report(item, self.check(ctx, item.args, handle))
serve(""",
    ),
    "own batches": SETTING.replace(
        "serve(",
        """\
    def apply_batch(self, ctx, items, handle, report):
        for item in items:
            report(item, self.apply(ctx, item.args, handle))
serve(""",
    ),
    "older": SETTING.replace(
        "serve(",
        """\
from preflight_sdk import protocol
protocol.EXTENSIONS = [name for name in protocol.EXTENSIONS if name != protocol.RECHECK]
serve(""",
    ),
    "unbatched": SETTING.replace(
        "serve(",
        """\
from preflight_sdk import protocol
protocol.EXTENSIONS = [name for name in protocol.EXTENSIONS if name != protocol.BATCH]
serve(""",
    ),
}


def project(folder, *tasks, plugin="recheck"):
    hosts = [{"name": name, "transport": "local"} for name in ("loop", "apart")]
    (folder / "preflight.yml").write_text(json.dumps({"inventory": {"hosts": hosts}}))
    write(folder, *tasks)
    (folder / "plugins/preflight-plugin-probe").write_text(PLUGINS[plugin])


def uses(outcome, capability):
    name = f"preflight-tui/{capability}"
    return sum(usage["used"].get(name, 0) for usage in events(outcome, "plugin_usage"))


def setting(path, item, **keys):
    path.write_text(START)
    return {"module": "probe", "params": {"path": str(path), "item": item}, **keys}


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


def note_changed_items(**keys):
    changed = "".join(f"{{{{ 'x' if r.results[{n}].changed else '-' }}}}" for n in range(3))
    return {"name": "Note", "debug": {"msg": changed}, **keys}


@pytest.mark.parametrize("is_edited", [False, True])
def test_retry_registers_the_items_that_the_failed_run_changed(tmp_path, is_edited):
    items = [["a", 0, ""], ["a", 0, "b"], ["a", 0, ""]]
    loop = setting(tmp_path / "f", "{{ item }}", for_each=items, register="r", name="Set")
    project(tmp_path, loop, note_changed_items())
    run(tmp_path, "apply", "-t", "loop")
    (tmp_path / "f").write_text(json.dumps({"a": 0, "b": 1}))
    if is_edited:
        items.insert(0, ["b", 1, ""])
        project(tmp_path, loop, note_changed_items())
    retried = preflight(tmp_path, "retry", "--output", "json")
    assert events(retried, "task_finished")[-1]["message"] == ("---" if is_edited else "x--")
    assert ("no work is left undone" in retried.out) == is_edited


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


@pytest.mark.parametrize(
    ("bug", "cause", "warning"),
    [
        ("{}['typo']", "KeyError: 'typo'", "from_plugin"),
        ("__import__('os')._exit(9)", "9", "plugin_protocol_violation"),
    ],
)
@pytest.mark.parametrize(
    ("applied", "statuses"),
    [(1, ["changed"] * 4), (3, ["changed", "failed", "changed", "changed"])],
)
def test_items_of_an_interrupted_batch_are_checked_before_they_are_applied(
    tmp_path, bug, cause, warning, applied, statuses
):
    (tmp_path / "preflight.yml").write_text("{}")
    (ledger := tmp_path / "ledger").touch()
    own = f"""def apply_batch(self, ctx, items, handle, report):
        results = [self.apply(ctx, item.args, handle) for item in items[:{applied}]]
        report(items[0], results[0])
        {bug}"""
    check = f"CheckResult('{{{{ item }}}}' not in open('{ledger}').read())"
    apply = f"handle.run_command('printf {{{{ item }}}} >>{ledger}') and ApplyResult()"
    write(tmp_path, probe(check, apply, for_each=[*"abcd"]), declarations=own)
    outcome = run(tmp_path)
    assert ledger.read_text() == "abcd"
    assert [end["status"] for end in events(outcome, "item_finished")] == statuses
    assert outcome.code == ("failed" in statuses)
    assert warning in [each.get("code") for each in events(outcome, "diagnostic")]
    assert cause in json.dumps([each["lines"] for each in events(outcome, "task_output")])


def test_failed_item_is_retried_before_the_next_one_runs(tmp_path):
    (tmp_path / "preflight.yml").write_text("{}")
    apply = (
        "self.log.append({{ item }}) or "
        "ApplyResult(str(self.log), error='busy' * (self.log == [0, 1, 2]))"
    )
    write(tmp_path, probe(apply=apply, for_each=[*range(40)], retries=1), declarations="log = []")
    outcome = run(tmp_path)
    ends = events(outcome, "item_finished")
    assert [end["status"] for end in ends] == ["changed"] * 40
    assert (ends[4]["message"], uses(outcome, "batch")) == ("[0, 1, 2, 2, 3, 4]", 6)


def test_cached_schema_is_refreshed_before_it_refuses(tmp_path):
    (tmp_path / "preflight.yml").write_text("{}")
    (rooms := tmp_path / "rooms").write_text("Lobby")
    schema = f"params_schema = dict(properties=dict(room=dict(enum=[open('{rooms}').read()])))"
    write(tmp_path, {"module": "probe", "params": {"room": 101}}, declarations=schema)
    preflight(tmp_path, "plugin", "list")
    assert "is not one of ['Lobby']" in str(preflight(tmp_path, "validate", "site.yml"))
    rooms.write_text("101")
    assert events(run(tmp_path), "task_finished")[0]["status"] == "changed"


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
