"""The expensive tests of ``../test_shared_failures.py``."""

import pytest

from tests.e2e.plugins.test_shared_failures import check


@pytest.mark.parametrize(
    ("call", "error"),
    [("once", "TimeoutError('no answer')"), ("cached", "Odd('no ', 'answer')")],
    ids=["once", "cached"],
)
def test_waiting_targets_fail_with_the_same_message(tmp_path, call, error):
    attempts, errors = check(tmp_path, error, call)
    assert attempts in (2, 3)  # on a busy machine, a third can begin before the second has ended
    assert errors == [errors[0]] * 5
    assert "no answer (line" in errors[0]
    stored = [path for path in tmp_path.glob("home/**/plugin-data/**/*") if path.is_file()]
    assert {path.read_bytes() for path in stored} == {b""}


def test_one_failure_costs_one_target(tmp_path):
    attempts, errors = check(tmp_path, "TimeoutError()", failures=1)
    assert (attempts, len(errors)) == (2, 1)


def test_caught_exception_is_not_shared(tmp_path):
    assert check(tmp_path, "LookupError()") == (5, [])


def test_failure_of_a_target_is_not_shared(tmp_path):
    assert check(tmp_path, "HandleError('disk full')")[0] == 5
