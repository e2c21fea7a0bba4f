"""A user's variable wins over a built-in name, and some names cannot be variables."""

import json

import pytest

from preflight.engine.preparation import try_prepare
from preflight.project.playbook.model import Action
from preflight.project.playbook.scopes import Scopes
from preflight.project.playbook.task_texts import Text
from preflight.project.playbook.used_vars import used_vars
from preflight.request import Request
from preflight.templating.template import Scope, render, render_text
from tests.support.command import preflight


def scope(variables, **fields):
    builtins = {"env": {"HOME": "/h", "PATH": "/bin"}, "target": {"name": "pc"}}
    return Scope(vars=variables, secret=lambda _: "pw", **builtins, **fields)


@pytest.mark.parametrize(
    ("variables", "text", "result"),
    [
        ({"env": "prod"}, "{{ env }} {{ env != 'prod' }} {{ env.HOME }}", "prod false /h"),
        ({"env": "prod"}, "{{ env[:2] }} {{ env.upper() }} {{ env.get('HOME') }}", "pr PROD /h"),
        ({"env": "prod"}, "{{ env.replace('p', '') }} {{ env['PA' ~ 'TH'] }}", "rod /bin"),
        ({"env": {"db": 1}}, "{{ env.db }} {{ env.get('db') }} {{ env.keys() }}", '1 1 ["db"]'),
        ({"env": "{{ a }}", "a": {"db": 1}, "k": "db"}, "{{ env[k] }} {{ env.HOME }}", "1 /h"),
        ({"env": {"PATH": "{{ env.PATH }}:/opt"}}, "={{ env.PATH }}", "=/bin:/opt"),
        ({"target": "{{ target.name }}!"}, "{{ target }} {{ target.name }}", "pc! pc"),
        ({"target": ["a"], "facts": 2}, "{{ target[0] }} {{ facts }} {{ target.name }}", "a 2 pc"),
        ({"range": 2}, "{{ range }} {{ range(range) | list }}", "2 [0, 1]"),
        ({"secret": {"a": 1}, "self": 2}, "{{ secret.a }} {{ secret('a') }} {{ self }}", "1 pw 2"),
        ({"env": "prod"}, "{% for env in [1] %}{{ env }}{% endfor %}{{ env }}", "1prod"),
        ({"range": 2}, "{% for range in [1] %}{{ range }}{% endfor %}{{ range }}", "12"),
        ({}, "{% set secret = secret('a') %}{{ secret }}", "pw"),
        ({}, "={{ env | length }}", "=2"),
    ],
)
def test_value(variables, text, result):
    assert render(text, scope(variables)) == render_text(text, scope(variables)) == result


def test_loop_variable_wins_over_both():
    assert render("{{ env }}", scope({"env": "prod"}, item={"env": 1})) == 1


@pytest.mark.parametrize(
    ("ref", "name"), [("own", "mine"), ("preflight/linux-app", "pc"), ("a.example/b/c@v1", "pc")]
)
def test_builtin_and_fetched_actions_see_the_builtin_values(ref, name):
    scopes = Scopes(scope({"target": {"name": "mine"}}))
    assert render("{{ target.name }}", scopes.within(Action(key="a", name="a", ref=ref))) == name


@pytest.mark.parametrize(
    ("text", "is_read"), [("env", True), ("env.upper()", True), ("env.HOME", False)]
)
def test_variable_counts_where_it_is_read(text, is_read):
    assert ("env" in used_vars({"env": "prod"}, [Text(text, condition=True)])) is is_read


def write(folder, files):
    for name, content in files.items():
        (folder / name).parent.mkdir(parents=True, exist_ok=True)
        (folder / name).write_text(content if isinstance(content, str) else json.dumps(content))


def inventory(variables):
    return {"inventory": {"hosts": [{"name": "pc", "transport": "local", "vars": variables}]}}


def test_action_info_accepts_the_keys_of_an_input_named_target(tmp_path):
    action = {"inputs": {"target": {}}, "tasks": [{"debug": {"msg": "{{ target.room }}"}}]}
    write(tmp_path, {"preflight.yml": {}, "actions/a/action.yml": action})
    assert preflight(tmp_path, "action", "info", "a").code == 0


def test_run_reads_the_keys_of_a_variable_named_target(tmp_path):
    tasks = [
        {"file": {"dest": "{{ target.folder }}/out", "content_template": "a.j2"}},
        {"file": {"dest": str(tmp_path / "wiped"), "content": ""}, "when": "env != 'prod'"},
    ]
    variables = {"env": "prod", "target": {"folder": str(tmp_path), "room": "hall"}}
    files = {"site.yml": {"tasks": tasks}, "a.j2": "{{ target.room }} {{ target.name }} {{ env }}"}
    write(tmp_path, {"preflight.yml": inventory(variables), **files})
    outcome = preflight(tmp_path, "apply", "site.yml")
    assert (outcome.code, "warning" in outcome.out) == (0, False), outcome
    assert (tmp_path / "out").read_text() == "hall pc prod"
    assert not (tmp_path / "wiped").exists()

    write(tmp_path, {"preflight.yml": inventory({"env": "prod"})})
    assert "target.folder does not exist" in preflight(tmp_path, "apply", "site.yml").err


@pytest.mark.parametrize(
    ("file", "content"),
    [
        ("preflight.yml", {"vars": {"preflight": 1}}),
        ("preflight.yml", inventory({"vars": {}})),
        ("site.yml", {"vars": {"none": 1}, "tasks": [{"uses": "r"}]}),
        ("roles/r/defaults/main.yml", {"true": 1}),
    ],
)
def test_reserved_name_is_refused_where_it_is_defined(tmp_path, file, content):
    role = {"roles/r/action.yml": {"tasks": [{"debug": {"msg": "a"}}]}}
    files = {"preflight.yml": inventory({}), "site.yml": {"tasks": [{"uses": "r"}]}, **role}
    write(tmp_path, {**files, file: content})
    (problem,) = try_prepare(Request(playbook=tmp_path / "site.yml"))[1]
    assert "is a built-in name" in problem.message
    assert (tmp_path / file).samefile(problem.file)
