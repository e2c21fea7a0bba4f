"""The expensive tests of ``../test_secret_mistakes.py``."""

import json

from tests.e2e.secrets.test_secret_mistakes import PIN, stored
from tests.e2e.secrets.test_secret_mistakes import project as project
from tests.support.command import preflight


def test_empty_value_is_stored_when_new_or_allowed(project):
    assert preflight(project, "secret", "encrypt", "new", "--from-stdin").code == 0
    assert preflight(project, "secret", "encrypt", "db", "--from-stdin", "--allow-empty").code == 0
    assert stored(project) == ""


def test_converted_secrets_are_masked(project):
    expressions = [
        "secret('line')[1:] | trim",
        "secret('db') | upper",
        "secret('db') | lower",
        "secret('db') | tojson",
    ]
    tasks = [{"shell": {"cmd": "echo", "args": [f"<{{{{ {text} }}}}>"]}} for text in expressions]
    tasks += [
        {"shell": {"cmd": "echo", "args": ["{{ secret('pin') | int }}"]}},
        {"shell": {"cmd": "true", "env": "{{ {'X' ~ secret('pin'): 'x'} }}"}},
        {"for_each": ["x" * 72 + "{{ secret('db') }}"], "shell": {"cmd": "true"}},
        {"for_each": "{{ 'x' * 72 ~ secret('db') }}", "shell": {"cmd": "true"}},
        {"file": {"dest": "x", "content": "x", "mode": "secret:db"}},
    ]
    tasks = [{**task, "ignore_errors": True} for task in tasks]
    (project / "site.yml").write_text(json.dumps({"tasks": tasks}))
    result = preflight(project, "apply", "site.yml", "--output", "json")
    assert result.code == 0, result.err
    assert result.out.count("******") >= len(tasks)
    assert [
        line for line in result.out.lower().splitlines() if "c4nary" in line or PIN in line
    ] == []
