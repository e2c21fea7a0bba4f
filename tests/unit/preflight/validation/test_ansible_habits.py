"""The warnings about hidden built-in names, ignored ``#!`` lines and joined ``-e`` flags."""

from __future__ import annotations

import json
from pathlib import Path

import pytest

from preflight.engine.preparation import prepare
from preflight.request import Request
from preflight.warnings import Warn, WarningPolicy

HIDDEN = Warn.HIDDEN_BY_BUILTIN
FILE = {"file": {"dest": "/a", "content_template": "a.j2"}}


def say(text: str, **keys: object) -> dict[str, object]:
    return {"debug": {"msg": text}, **keys}


def write(folder: Path, files: dict[str, object]) -> None:
    for name, content in files.items():
        (folder / name).parent.mkdir(parents=True, exist_ok=True)
        (folder / name).write_text(content if isinstance(content, str) else json.dumps(content))


def found(folder: Path, name: Warn, task: object, variables: object, *flags: str) -> list[str]:
    """Return the warnings of one name for a task, where only one of two hosts has ``variables``."""
    hosts = [{"name": "a", "transport": "local"}]
    hosts.append({"name": "b", "transport": "local", "vars": variables})
    write(folder, {"preflight.yml": {"inventory": {"hosts": hosts}}, "p.yml": {"tasks": [task]}})
    prepared = prepare(Request(playbook=folder / "p.yml", overrides=flags))
    visible = prepared.warning_policy.visible(prepared.warnings())
    return [warning.text for warning in visible if warning.name is name]


@pytest.mark.parametrize(
    ("task", "variables"),
    [
        (say("a", when="env != 'prod'"), {"env": "prod"}),
        (say("a", when="env.startswith('p')"), {"env": "prod"}),
        (say("{{ env.replace('p', 'q') }}"), {"env": "prod"}),
        (say("{{ env[:2] }}"), {"env": "prod"}),
        (say("{{ env.get('db') }}"), {"env": {"db": 1}}),
        (say("{{ env[stage] }}"), {"env": {"db": 1}, "stage": "db"}),
        (say("{{ env.db }}"), {"env": "{{ live }}", "live": {"db": 1}}),
        (say("{{ url }}"), {"env": "prod", "url": "{{ host }}", "host": "{{ env }}.example"}),
        (say("{{ index }}", for_each=[1]), {"index": "index.php"}),
        (say("{{ item }}", for_each=[1]), {"item": "vase"}),
        (say("a", for_each="{{ target }}"), {"target": [1]}),
        (say("{{ range }}"), {"range": 5}),
        (say("{{ range.low }}"), {"range": {"low": 5}}),
        (say("{{ secret }}"), {"secret": "a"}),
        (say("{{ none }}"), {"none": "a"}),
        (say("{{ vars.port | d(1) }}"), {"vars": {"port": 2}}),
        (say("{{ preflight }}"), {"preflight": True}),
        (say("{{ preflight.project }}"), {"preflight": {"project": "a"}}),
        ({"assert": {"that": ["env == 'prod'"]}}, {"env": "prod"}),
        ({"debug": {"var": "facts"}}, {"facts": ["a"]}),
        ({"shell": {"cmd": "id"}, "failed_when": "result == 1"}, {"result": 1}),
    ],
)
def test_hidden_variable_is_found(tmp_path: Path, task: object, variables: dict) -> None:
    (warning,) = found(tmp_path, HIDDEN, task, variables)
    assert f"{next(iter(variables))} is " in warning


@pytest.mark.parametrize(
    ("task", "variables"),
    [
        (say("{{ vars.env }} {{ env.HOME }} {{ env.get('A') }} {{ env[vars.env] }}"), {"env": "a"}),
        (say("{{ env }}"), {}),
        (say("env {{ a.env }}"), {"env": "prod", "a": {"env": 1}, "unused": "{{ env }}"}),
        (say("{{ range(vars.range) | list }}"), {"range": 2}),
        (say("{{ vars.index }} {{ item }}", for_each=[1]), {"index": "index.php"}),
        (say("{{ secret }}", for_each=[1], loop_var="secret"), {"secret": 2}),
        (say("{{ port }} {{ vars.port }}"), {"vars": {"port": 2}, "port": 1}),
        (say("{{ preflight.own }}"), {"preflight": {"own": 1}}),
        (say("{{ loop }} {{ result }}"), {"loop": 1, "result": 1}),
        ({"shell": {"cmd": "id"}, "failed_when": "result.rc == 1"}, {"result": 1}),
        (say("{{ env }}", ignore_warnings=["hidden_variable"]), {"env": "prod"}),
    ],
)
def test_correct_task_gets_no_warning(tmp_path: Path, task: object, variables: object) -> None:
    assert found(tmp_path, HIDDEN, task, variables) == []


@pytest.mark.parametrize(
    ("text", "count"),
    [
        ("index {{ index }};", 1),
        ("{% for a in [1] %}{{ loop }}{% endfor %}", 1),
        ("{% set env = env | default('a') %}", 1),
        ("{% for env in [1] %}{% endfor %}{{ env }}", 1),
        ("{{ loop }}{% for a in [1] %}{{ loop.index }}{{ loop.cycle(1, 2) }}{% endfor %}", 0),
        ("{{ env.HOME }}{% for env, index in [[1, 2]] %}{{ env }}{{ index }}{% endfor %}", 0),
        ("{% set env = vars.env %}{{ env }}", 0),
        (
            "{% macro m(env) %}{{ env }}{% endmacro %}{% with index = 1 %}{{ index }}{% endwith %}",
            0,
        ),
    ],
)
def test_template_file(tmp_path: Path, text: str, count: int) -> None:
    write(tmp_path, {"a.j2": text})
    variables = {"env": "prod", "index": "index.php", "loop": True}
    assert len(found(tmp_path, HIDDEN, {**FILE, "for_each": [1]}, variables)) == count


def test_template_file_of_one_host(tmp_path: Path) -> None:
    write(tmp_path, {"a.j2": "", "b.j2": "{{ env }}"})
    task = {"file": {"dest": "/a", "content_template": "{{ target.name }}.j2"}}
    assert found(tmp_path, HIDDEN, task, {"env": "prod"})[0].startswith("in b.j2, env is")


@pytest.mark.parametrize(
    "files",
    [
        {"actions/r/action.yml": {"inputs": {"env": {"default": 1}}, "tasks": [say("{{ env }}")]}},
        {"roles/r/action.yml": {"tasks": [say("{{ env }}")]}, "roles/r/vars/main.yml": {"env": 1}},
        {
            "roles/r/action.yml": {"tasks": [say("{{ url }}")]},
            "roles/r/defaults/main.yml": {"env": 1, "url": "{{ env }}"},
        },
    ],
)
def test_inputs_and_roles_define_variables_too(tmp_path: Path, files: dict[str, object]) -> None:
    write(tmp_path, files)
    assert len(found(tmp_path, HIDDEN, {"uses": "r"}, {})) == 1


def test_variable_of_a_host_sees_a_role_but_no_inputs(tmp_path: Path) -> None:
    action = {"inputs": {"target": {"default": {"name": 1}}}, "tasks": [say("{{ url | d }}")]}
    write(tmp_path, {"roles/r/action.yml": action, "roles/r/defaults/main.yml": {"env": 1}})
    (warning,) = found(tmp_path, HIDDEN, {"uses": "r"}, {"url": "{{ env }}{{ target.name }}"})
    assert warning.startswith("in the variable url, env is")


def test_only_the_users_part_of_a_builtin_action_counts(tmp_path: Path) -> None:
    variables = dict.fromkeys(("env", "item", "index", "result", "loop", "none", "target"), "a")
    task = {"uses": "preflight/linux-kiosk", "with": {"url": "https://example.org/"}}
    assert found(tmp_path, HIDDEN, task, variables) == []
    task["with"] = {"url": "https://example.org/{{ env }}"}
    assert len(found(tmp_path, HIDDEN, task, variables)) == 1


def test_settings_for_hidden_variable_apply() -> None:
    assert WarningPolicy({"hidden_variable": "error"}).is_error(HIDDEN)
    assert WarningPolicy({"hidden_variable": "ignore"}).is_ignored(HIDDEN)
    assert WarningPolicy({"hidden_variable": "ignore", HIDDEN: "error"}).is_error(HIDDEN)
    assert WarningPolicy({HIDDEN: "error"}).ignoring(["hidden_variable"]).is_ignored(HIDDEN)
    assert not WarningPolicy({HIDDEN: "ignore"}).is_ignored("hidden_variable")


@pytest.mark.parametrize(
    ("flag", "count"),
    [
        ("port=9090 workers=hunter2", 1),
        ("port=9090 other=1 optional=hunter2", 1),
        ("port=9090 db.name=hunter2", 1),
        ("options=-a quiet=1", 0),
        ("options=-a --workers=1", 0),
        ("options='a workers=1'", 0),
        ("options={{ dict(a=1, workers=1) }}", 0),
    ],
)
def test_joined_overrides(tmp_path: Path, flag: str, count: int) -> None:
    task, variables = say("{{ optional | d(1) }} quiet"), {"workers": 2, "db": {"name": "a"}}
    warnings = found(tmp_path, Warn.JOINED_OVERRIDES, task, variables, flag)
    assert len(warnings) == count
    assert "hunter2" not in "".join(warnings)
