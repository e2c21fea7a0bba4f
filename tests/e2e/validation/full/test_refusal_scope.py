"""The expensive tests of ``../test_refusal_scope.py``."""

import pytest

from tests.e2e.validation.test_refusal_scope import _BAD_PARAMS, _GOOD_TASK, _write, _written
from tests.e2e.validation.test_refusal_scope import lobby_mistake as lobby_mistake
from tests.support.command import preflight


@pytest.mark.parametrize(
    ("name", "bad_task", "more_files"),
    [
        ("lost_backslashes", f"  - {{name: bad, file: {_BAD_PARAMS}}}\n", {}),
        ("misread_value", "  - file:\n      dest: bad.txt\n      content: #ff0000\n", {}),
        (
            "lost_backslashes",
            "  - uses: own\n",
            {"actions/own/action.yml": f"tasks:\n  - file: {_BAD_PARAMS}\n"},
        ),
        (
            "vars_file_ignored",
            "  - uses: own\n",
            {
                "actions/own/action.yml": "tasks:\n  - file: {dest: bad.txt, content: x}\n",
                "actions/own/defaults/main.yml": "[not, a, map]\n",
            },
        ),
    ],
    ids=["task", "value in a task", "task of an action", "variables of an action"],
)
def test_mistake_in_a_task_stops_only_a_run_with_that_task(tmp_path, name, bad_task, more_files):
    _write(tmp_path, {"site.yml": f"tasks:\n{_GOOD_TASK}{bad_task}", **more_files})
    refused = preflight(tmp_path, "apply", "site.yml")
    assert (refused.code, _written(tmp_path)) == (2, []), refused
    assert f"To allow this, pass --ignore-warning {name}" in " ".join(refused.err.split())
    assert preflight(tmp_path, "validate", "site.yml", "--tags", "good").code == 2

    narrowed = preflight(tmp_path, "apply", "site.yml", "--tags", "good")
    assert (narrowed.code, _written(tmp_path)) == (0, ["pc1", "pc2"]), narrowed


def test_same_mistake_in_an_excluded_task_does_not_hide_that_of_a_selected_task(tmp_path):
    tasks = [f"  - {{name: {tag}, file: {_BAD_PARAMS}, tags: [{tag}]}}\n" for tag in "ab"]
    _write(tmp_path, {"site.yml": "tasks:\n" + "".join(tasks)})
    refused = preflight(tmp_path, "apply", "site.yml", "--tags", "b")
    assert (refused.code, _written(tmp_path)) == (2, []), refused


def test_mistake_of_a_host_stops_only_a_run_on_that_host(lobby_mistake):
    refused = preflight(lobby_mistake, "apply", "site.yml")
    assert (refused.code, _written(lobby_mistake)) == (2, []), refused
    assert preflight(lobby_mistake, "validate", "site.yml", "-t", "pc2").code == 2

    narrowed = preflight(lobby_mistake, "apply", "site.yml", "-t", "pc2")
    assert (narrowed.code, _written(lobby_mistake)) == (0, ["pc2"]), narrowed
    assert "[vars_file_ignored]" in narrowed.out + narrowed.err


@pytest.mark.parametrize(
    "command",
    [
        ("exec", "-t", "pc1", "--", "true"),
        ("health", "site.yml"),
        ("fetch", "-t", "pc1", "/etc/passwd"),
        ("doctor", "-t", "pc1"),
    ],
    ids=lambda command: command[0],
)
def test_mistake_in_the_variables_does_not_stop_an_investigation(lobby_mistake, command):
    outcome = preflight(lobby_mistake, *command)
    assert outcome.code == 0, outcome


def test_variable_with_a_reserved_name_stops_an_apply_but_not_a_command(tmp_path):
    files = {"site.yml": f"tasks:\n{_GOOD_TASK}", "host_vars/pc1.yml": "preflight: 1\n"}
    _write(tmp_path, files)
    assert "'preflight' is a built-in name" in preflight(tmp_path, "apply", "site.yml").err
    assert _written(tmp_path) == []
    outcome = preflight(tmp_path, "exec", "-t", "pc1", "--", "true")
    assert outcome.code == 0, outcome
