"""A first run refuses bad params before any change, but no run that could succeed."""

import json
import os
import signal

import pytest

from tests.support.command import RunningCommand, gone, preflight
from tests.support.probe_plugin import PLUGIN, events, run, write

SCHEMA = "params_schema = dict(properties=dict(text={}), additionalProperties=False)"
GOOD = {"module": "probe", "params": {"text": "a"}}
BAD = {"module": "probe", "params": {"txet": "a"}}


@pytest.fixture
def folder(tmp_path):
    (tmp_path / "preflight.yml").write_text("inventory: {hosts: [{name: a, transport: local}]}")
    return tmp_path


def project(folder, *tasks, declarations=SCHEMA, **keys):
    """Write a playbook that makes a change before ``tasks``, and a plugin that counts starts."""
    change = {"file": {"dest": str(folder / "changed"), "content": "yes"}}
    counting = f"(f := open('{folder}/starts', 'a')).write('.'); f.close(); {declarations}"
    write(folder, change, *tasks, declarations=counting, **keys)


def starts(folder):
    return len((folder / "starts").read_text()) if (folder / "starts").exists() else 0


@pytest.mark.parametrize("command", ["apply", "check"])
@pytest.mark.parametrize("keys", [{}, {"when": "{{ vars.on }}", "for_each": [1, 2]}])
def test_first_run_is_refused_like_the_second(folder, command, keys):
    project(folder, BAD | keys, vars={"on": True})
    first, second = (preflight(folder, command, "site.yml") for _ in range(2))
    assert (first.code, first.err) == (2, second.err)
    assert "/txet: unknown" in first.err
    assert not (folder / "changed").exists()


def test_bad_config_is_refused(folder):
    plugins = {"probe": {"config": {"txet": 1}}}
    project(folder, GOOD, declarations=SCHEMA.replace("params", "config"), plugins=plugins)
    outcome = preflight(folder, "apply", "site.yml")
    assert (outcome.code, "plugins.probe.config: at /txet" in outcome.err) == (2, True)


def test_only_the_first_run_has_one_more_start(folder):
    project(folder, GOOD, GOOD | {"name": "again"})
    assert (run(folder).code, starts(folder)) == (0, 2)
    assert (run(folder).code, starts(folder)) == (0, 3)


@pytest.mark.parametrize(
    ("keys", "at_task"),
    [
        ({"when": False}, 0),
        ({"when": "{{ facts.os.family == 'none' }}"}, 0),
        ({"tags": ["extra"]}, 0),
        ({"for_each": []}, 0),
        ({"ignore_errors": True}, 1),
    ],
)
def test_plugin_without_a_certain_task_stays_lazy(folder, keys, at_task):
    project(folder, BAD | keys)
    flags = ["--skip-tags", "extra"] if "tags" in keys else []
    assert (run(folder, "apply", *flags).code, starts(folder)) == (0, at_task)


def test_uncertain_task_beside_a_certain_one_refuses_nothing(folder):
    project(folder, GOOD, BAD | {"ignore_errors": True})
    assert run(folder).code == 0


def test_other_commands_start_no_more_than_before(folder):
    project(folder, BAD, health=[GOOD])
    for command in (["validate", "site.yml"], ["plan", "site.yml"], ["status"]):
        outcome = preflight(folder, *command)
        assert outcome.code == 0, outcome
    assert starts(folder) == 0
    outcome = preflight(folder, "health", "site.yml")
    assert (outcome.code, starts(folder)) == (1, 1), outcome  # the check finds a needed change


WAIVER = {"ignore_warnings": ["plugin_cannot_start"]}


@pytest.mark.parametrize("earlier", [[], [{"shell": {"cmd": "true"}}]], ids=["file", "command"])
def test_failed_start_refuses_the_apply(folder, earlier):
    project(folder, *earlier, GOOD, declarations="raise SystemExit('no licence')")
    outcome = preflight(folder, "apply", "site.yml")
    assert outcome.code == 2, outcome
    assert "no licence" in outcome.err
    assert "add ignore_warnings: [plugin_cannot_start]" in outcome.err
    assert not (folder / "changed").exists()


@pytest.mark.parametrize(
    ("cause", "handler", "code"),
    [
        ({}, {}, 2),
        ({"when": False}, {}, 0),
        ({}, {"when": False}, 0),
        ({}, {"ignore_errors": True}, 0),
    ],
)
def test_failed_start_of_a_handler_refuses_the_apply_if_it_would_fail(folder, cause, handler, code):
    edit = {"id": "edit", "file": {"dest": str(folder / "edited"), "content": "yes"}}
    reaction = GOOD | {"on_change": ["edit"]}
    project(folder, edit | cause, reaction | handler, declarations="raise SystemExit(3)")
    outcome = preflight(folder, "apply", "site.yml")
    assert (outcome.code, (folder / "changed").exists()) == (code, code == 0), outcome
    assert ("[plugin_cannot_start]" in outcome.err) == (code == 2)


def test_cached_plugin_that_failed_its_last_start_is_tried_again(folder):
    project(folder, GOOD, declarations=f"open('{folder}/library')")
    (folder / "library").touch()
    assert preflight(folder, "plugin", "list").code == 0
    (folder / "library").unlink()
    preflight(folder, "plugin", "list")
    assert (run(folder).code, (folder / "changed").exists()) == (2, False)
    (folder / "library").touch()
    assert run(folder).code == 0


@pytest.mark.parametrize(("command", "keys"), [("check", {}), ("apply", WAIVER)])
def test_failed_start_is_left_to_the_task(folder, command, keys):
    project(folder, GOOD | keys, declarations="raise SystemExit(3)")
    outcome = run(folder, command)
    assert (outcome.code, events(outcome, "task_finished")[1]["status"]) == (1, "failed")


def test_start_that_times_out_refuses_nothing(folder):
    with (folder / "preflight.yml").open("a") as config:
        config.write("\nsettings: {init_timeout: 100ms}")
    project(folder, GOOD, declarations="import signal; signal.pause()")
    assert (run(folder).code, (folder / "changed").exists()) == (1, True)


def test_earlier_task_may_repair_the_start(folder):
    project(folder, GOOD | WAIVER, GOOD | {"name": "b"}, declarations=f"open('{folder}/changed')")
    assert run(folder).code == 0


@pytest.mark.parametrize("module", ["file", "shell"])
def test_earlier_task_may_rebuild_the_plugin(folder, module):
    (folder / "new").write_text(PLUGIN)
    plugin = str(folder / "plugins/preflight-plugin-probe")
    params = {
        "file": {"dest": plugin, "src": "new", "mode": "0755"},
        "shell": {"cmd": "cp", "args": [str(folder / "new"), plugin]},
    }
    project(folder, {module: params[module]}, BAD)
    outcome = run(folder)
    # A command may leave the plugin as it is, so the old plugin is tested, but not its schema.
    assert (outcome.code, starts(folder)) == (0, int(module == "shell")), outcome


@pytest.mark.parametrize("wrong", ["params", "config", "one host"])
def test_stage_refuses_what_the_bundle_would(folder, wrong):
    if wrong == "params":
        project(folder, BAD)
    elif wrong == "config":
        plugins = {"probe": {"config": {"txet": 1}}}
        project(folder, GOOD, declarations=SCHEMA.replace("params", "config"), plugins=plugins)
    else:
        hosts = [{"name": name, "transport": "local", "vars": {"v": name}} for name in "ab"]
        (folder / "preflight.yml").write_text(json.dumps({"inventory": {"hosts": hosts}}))
        task = {"module": "probe", "params": {"txet": "{{ v }}"}}
        project(
            folder, task, declarations="params_schema = dict(properties=dict(txet={'enum': ['a']}))"
        )
    outcome = preflight(folder, "stage", "site.yml")
    assert (outcome.code, "at /txet" in outcome.err) == (2, True), outcome
    assert not list(folder.rglob("*.zip"))


@pytest.mark.parametrize("keys", [{"ignore_errors": True}, {"when": "facts.os.family == 'none'"}])
def test_stage_only_warns_of_a_bundle_that_can_succeed(folder, keys):
    project(folder, BAD | keys)
    staged = preflight(folder, "stage", "site.yml")
    assert (staged.code, "at /txet: unknown" in staged.err) == (0, True), staged
    (bundle,) = folder.rglob("*.zip")
    assert preflight(folder, "apply", "--bundle", str(bundle), "-t", "a").code == 0


def test_bundle_is_refused_before_any_change(folder):
    project(folder, BAD | {"when": "wanted"}, vars={"wanted": False})
    assert preflight(folder, "stage", "site.yml").code == 0
    (bundle,) = folder.rglob("*.zip")
    outcome = preflight(folder, "apply", "--bundle", str(bundle), "-t", "a", "-e", "wanted=true")
    assert (outcome.code, "/txet: unknown" in outcome.err) == (2, True), outcome
    assert not (folder / "changed").exists()


def project_that_starts_its_plugin(folder, reason, declarations):
    """Write a playbook whose plugin must start before the first task, for one of four reasons."""
    uncertain = GOOD | {"ignore_errors": True}
    if reason == "schema":
        project(folder, GOOD, declarations=declarations)
    elif reason == "become":
        project(folder, uncertain | {"become": True}, declarations=declarations)
    elif reason == "config":
        plugins = {"probe": {"config": {"file": "site.yml"}}}
        project(folder, uncertain, declarations=declarations, plugins=plugins)
    else:  # the cached schema refuses the task, so it is refreshed
        first_start = f"os.path.exists('{folder}/cached')"
        body = f"\n    import os\n    if {first_start}: {declarations}\n    else: {SCHEMA}"
        project(folder, BAD, declarations=f"pass{body}")
        assert preflight(folder, "plugin", "info", "probe").code == 0
        (folder / "cached").touch()


@pytest.mark.parametrize("if_busy", ["go", "wait", "leave"])
@pytest.mark.parametrize("reason", ["schema", "become", "config", "stale schema"])
def test_targets_are_claimed_before_a_plugin_starts(folder, reason, if_busy):
    gate = folder / "gate"
    os.mkfifo(gate)
    wait_once = f"import os; os.path.exists('{gate}') and open('{gate}').read()"
    project_that_starts_its_plugin(folder, reason, wait_once)
    (folder / "timer.yml").write_text("tasks: [{debug: {msg: hello}}]")
    with RunningCommand(folder, ["apply", "site.yml", "--if-busy", if_busy]) as first:
        with gate.open("w"):  # this returns once the plugin is starting
            gate.unlink()
            second = preflight(folder, "apply", "timer.yml", "--if-busy", "leave")
        assert first.finish() == 0
    assert (second.code, "is also using a" in second.err) == (2, True), second


@pytest.mark.parametrize("task", [BAD, GOOD | {"become": True}], ids=["params", "become"])
def test_refused_run_leaves_no_record_and_no_claim(folder, task):
    project(folder, task)
    assert preflight(folder, "apply", "site.yml").code == 2
    assert not list(folder.glob(".preflight/runs/*/"))
    assert not (folder / "changed").exists()


@pytest.mark.parametrize("reason", ["schema", "become"])
@pytest.mark.parametrize("number", [signal.SIGINT, signal.SIGTERM])
def test_cancel_ends_the_start(folder, number, reason):
    pipe = folder / "pid"
    os.mkfifo(pipe)
    hang = f"import os, pathlib, signal; pathlib.Path('{pipe}').write_text(str(os.getpid()))"
    project_that_starts_its_plugin(folder, reason, f"{hang}; signal.pause()")
    with RunningCommand(folder, ["apply", "site.yml"]) as command:
        pid = int(pipe.read_text())
        command.send(number)
        assert command.finish() == 130
    assert gone([pid])
    assert not list(folder.glob(".preflight/runs/*/"))
    assert not (folder / "changed").exists()


def test_unicode_pattern_is_enforced(folder):
    rule = r"dict(type='string', pattern=r'^\p{L}+$')"
    schema = f"params_schema = dict(required=['text'], properties=dict(text={rule}))"
    project(folder, {"module": "probe", "params": {"text": "R2"}}, declarations=schema)
    assert "does not match" in preflight(folder, "apply", "site.yml").err


def test_unreadable_pattern_is_a_warning(folder):
    schema = "params_schema = dict(properties=dict(text=dict(pattern='(')))"
    project(folder, GOOD, declarations=schema)
    outcome = run(folder)
    (warning,) = events(outcome, "plugin_warning")
    assert (outcome.code, warning["code"]) == (0, "plugin_bad_schema")


def test_unicode_pattern_works_in_the_sdk_and_passes_verify(folder):
    declarations = r"""
    import dataclasses as d
    params = d.make_dataclass("P", [("text", str, d.field(metadata={"pattern": r"^\p{L}+$"}))])"""
    loading = "__import__('preflight_sdk.params').params.load(self.params, args) and "
    write(folder, {"module": "probe", "params": {"text": "Zoë"}}, declarations=declarations)
    plugin = folder / "plugins/preflight-plugin-probe"
    plugin.write_text(plugin.read_text().replace("return eval", f"return {loading}eval"))
    assert run(folder).code == 0
    outcome = preflight(folder, "plugin", "verify", "probe")
    assert outcome.code == 0, outcome
