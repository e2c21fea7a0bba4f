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
