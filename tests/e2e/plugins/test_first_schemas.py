"""A first run refuses bad params before any change, but no run that could succeed."""

import os
import signal

import pytest

from tests.support.command import RunningCommand, gone, preflight
from tests.support.probe_plugin import events, run, write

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


def test_bad_config_is_refused(folder):
    plugins = {"probe": {"config": {"txet": 1}}}
    project(folder, GOOD, declarations=SCHEMA.replace("params", "config"), plugins=plugins)
    outcome = preflight(folder, "apply", "site.yml")
    assert (outcome.code, "plugins.probe.config: at /txet" in outcome.err) == (2, True)


def test_other_commands_start_no_more_than_before(folder):
    project(folder, BAD, health=[GOOD])
    for command in (["validate", "site.yml"], ["plan", "site.yml"], ["status"]):
        outcome = preflight(folder, *command)
        assert outcome.code == 0, outcome
    assert starts(folder) == 0
    outcome = preflight(folder, "health", "site.yml")
    assert (outcome.code, starts(folder)) == (1, 1), outcome  # the check finds a needed change


@pytest.mark.parametrize("earlier", [[], [{"shell": {"cmd": "true"}}]], ids=["file", "command"])
def test_failed_start_refuses_the_apply(folder, earlier):
    project(folder, *earlier, GOOD, declarations="raise SystemExit('no licence')")
    outcome = preflight(folder, "apply", "site.yml")
    assert outcome.code == 2, outcome
    assert "no licence" in outcome.err
    assert "add ignore_warnings: [plugin_cannot_start]" in outcome.err
    assert not (folder / "changed").exists()


def test_start_that_times_out_refuses_nothing(folder):
    with (folder / "preflight.yml").open("a") as config:
        config.write("\nsettings: {init_timeout: 100ms}")
    project(folder, GOOD, declarations="import signal; signal.pause()")
    assert (run(folder).code, (folder / "changed").exists()) == (1, True)


@pytest.mark.parametrize("keys", [{"ignore_errors": True}, {"when": "facts.os.family == 'none'"}])
def test_stage_only_warns_of_a_bundle_that_can_succeed(folder, keys):
    project(folder, BAD | keys)
    staged = preflight(folder, "stage", "site.yml")
    assert (staged.code, "at /txet: unknown" in staged.err) == (0, True), staged
    (bundle,) = folder.rglob("*.zip")
    assert preflight(folder, "apply", "--bundle", str(bundle), "-t", "a").code == 0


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


@pytest.mark.full_except("become-wait")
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


def test_unreadable_pattern_is_a_warning(folder):
    schema = "params_schema = dict(properties=dict(text=dict(pattern='(')))"
    project(folder, GOOD, declarations=schema)
    outcome = run(folder)
    (warning,) = events(outcome, "plugin_warning")
    assert (outcome.code, warning["code"]) == (0, "plugin_bad_schema")
