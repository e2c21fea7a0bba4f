"""``item`` and ``index`` are built in inside a loop, and the user's variables elsewhere."""

import json

import pytest

from tests.support.command import preflight


def apply(folder, variables, *tasks):
    (folder / "preflight.yml").write_text("")
    (folder / "site.yml").write_text(json.dumps({"vars": variables, "tasks": tasks}))
    outcome = preflight(folder, "apply", "site.yml")
    return outcome.code, outcome.out + outcome.err


def says(text, **keys):
    return {"debug": {"msg": text}, **keys}


def test_variables_are_read_outside_the_scope_of_the_builtin_names(tmp_path):
    code, output = apply(
        tmp_path,
        {"item": "a", "index": "b", "result": "c", "loop": "d"},
        says("<{{ item }}{{ index | lower }}{{ result }}{{ loop }}>"),
        says("<{{ item }}{{ film }}{{ vars.index }}>", for_each=["x"], loop_var="film"),
    )
    assert (code, "<abcd>" in output, "<axb>" in output) == (0, True, True)


def test_loop_wins_over_a_variable(tmp_path):
    code, output = apply(tmp_path, {"index": "b"}, says("<{{ index }}>", for_each=["x"]))
    assert (code, "<0>" in output) == (0, True)


@pytest.mark.parametrize(
    ("variables", "task"),
    [
        ({"items": []}, says("{{ item }}")),
        ({}, says("a", name="{{ index }}", for_each=["x"])),
        ({"path": "/{{ item }}"}, says("{{ path }}", for_each=["x"])),
    ],
)
def test_undefined_name_is_refused_before_the_run(tmp_path, variables, task):
    code, output = apply(tmp_path, variables, task)
    assert code == 2, output
    assert "in the task's name" in output
