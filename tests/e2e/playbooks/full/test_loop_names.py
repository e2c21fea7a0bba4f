"""The expensive tests of ``../test_loop_names.py``."""

from tests.e2e.playbooks.test_loop_names import apply, says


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
