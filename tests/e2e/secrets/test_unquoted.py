"""The warning about a secret in a script without ``quote``."""

import json

import pytest

from tests.support.command import preflight

PROJECT = "inventory: {hosts: [{name: a, transport: local}]}\n"
SECRET = "--secret-var=pw=Tq7$wLm29xKp"
VARS = {
    "login": {"user": "me", "word": "{{ pw }}"},
    "safe": "-p {{ pw | quote }}",
    "field": "{{ (pw | from_json).a }}",
    "safe_field": "{{ field | quote }}",
}


def echo(text, **keys):
    return {"shell": {"script": f"echo {text}"}, **keys}


def run(folder, command, tasks, settings=""):
    (folder / "preflight.yml").write_text(PROJECT + settings)
    (folder / "p.yml").write_text(json.dumps({"targets": "all", "vars": VARS, "tasks": tasks}))
    return preflight(folder, command, "p.yml", SECRET)


@pytest.mark.parametrize(
    ("task", "warns"),
    [
        (echo('"{{ pw }}"'), True),
        (echo("{{ login.word | upper }}"), True),
        (echo("{{ login | to_json }}"), True),
        (echo("{{ pw ~ 'x' | quote }}"), True),
        (echo("{{ first.stdout }} {{ safe }} {{ pw }}"), True),
        (echo("{{ field }}"), True),
        (echo("{{ item }}", for_each=["a", "{{ pw }}"]), True),
        ({"powershell": {"script": "'{{ pw }}'"}}, True),
        ({"powershell": {"script": "1", "check_script": "f {{ pw }}"}}, True),
        ({"uses": "own/say", "with": {"text": "{{ pw }}"}}, True),
        ({"uses": "own/say", "with": {"text": "{{ safe }}"}}, False),
        (echo("{{ login.user }} {{ 1 if pw else 0 }} {{ [pw] | map('quote') | join }}"), False),
        (echo("{{ first.stdout }} {{ safe_field }} {{ pw | quote('powershell') }}"), False),
        (echo("{{ pw }}", when="login.user == 'you'"), False),
        ({"shell": {"script": "{{ pw }}"}}, False),
        ({"shell": {"script": 'echo {{ 1 }} "$A"', "env": {"A": "{{ pw }}"}}}, False),
    ],
)
def test_only_an_unquoted_secret_warns(tmp_path, task, warns):
    action = tmp_path / "actions/own/say/action.yml"
    action.parent.mkdir(parents=True)
    action.write_text(
        json.dumps({"name": "own/say", "inputs": {"text": {}}, "tasks": [echo("{{ text }}")]})
    )
    done = run(tmp_path, "validate", [echo("1", register="first"), task])
    assert done.code == 0, done
    assert (done.out + done.err).count("[unquoted_secret]") == warns


@pytest.mark.parametrize("command", ["check", "apply"])
@pytest.mark.parametrize(("settings", "code"), [("", 0), ("warnings: {unquoted_secret: error}", 2)])
def test_run_goes_on_unless_it_is_an_error(tmp_path, command, settings, code):
    done = run(tmp_path, command, [echo("{{ pw }} >" + str(tmp_path / "ran"))], settings)
    assert done.code == code
    assert "unquoted_secret" in done.out + done.err
    assert "env:" in done.out + done.err
    assert " quote" not in done.out + done.err
    assert (tmp_path / "ran").exists() == (command == "apply" and code == 0)
