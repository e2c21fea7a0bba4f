"""The expensive tests of ``../test_first_schemas.py``."""

import json

import pytest

from tests.e2e.plugins.test_first_schemas import BAD, GOOD, SCHEMA, project, starts
from tests.e2e.plugins.test_first_schemas import folder as folder
from tests.support.command import preflight
from tests.support.probe_plugin import PLUGIN, events, run, write


@pytest.mark.parametrize("command", ["apply", "check"])
@pytest.mark.parametrize("keys", [{}, {"when": "{{ vars.on }}", "for_each": [1, 2]}])
def test_first_run_is_refused_like_the_second(folder, command, keys):
    project(folder, BAD | keys, vars={"on": True})
    first, second = (preflight(folder, command, "site.yml") for _ in range(2))
    assert (first.code, first.err) == (2, second.err)
    assert "/txet: unknown" in first.err
    assert not (folder / "changed").exists()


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


WAIVER = {"ignore_warnings": ["plugin_cannot_start"]}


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


def test_bundle_is_refused_before_any_change(folder):
    project(folder, BAD | {"when": "wanted"}, vars={"wanted": False})
    assert preflight(folder, "stage", "site.yml").code == 0
    (bundle,) = folder.rglob("*.zip")
    outcome = preflight(folder, "apply", "--bundle", str(bundle), "-t", "a", "-e", "wanted=true")
    assert (outcome.code, "/txet: unknown" in outcome.err) == (2, True), outcome
    assert not (folder / "changed").exists()


def test_unicode_pattern_is_enforced(folder):
    rule = r"dict(type='string', pattern=r'^\p{L}+$')"
    schema = f"params_schema = dict(required=['text'], properties=dict(text={rule}))"
    project(folder, {"module": "probe", "params": {"text": "R2"}}, declarations=schema)
    assert "does not match" in preflight(folder, "apply", "site.yml").err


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
