"""The line that explains a crash."""

import pytest

from preflight.errors import ErrorParts
from preflight.plugins.crash_cause import crash_cause, first_line, without_stack


@pytest.mark.parametrize(
    "stderr",
    [
        "starting|>panic: nil map||goroutine 1 [running]:|main.main()|\t/x.go:5 +0x1d",
        "Traceback (most recent call last):|  File x|>cms.Refused: 401|see the log",
        "x.js:1|    ^|>TypeError: a is not a function|    at x.js:1||Node.js v20.1.0",
        "thread 'main' panicked at src/main.rs:2:5:|>no film|note: run with `RUST_BACKTRACE=1`",
        "starting|>cannot open the database|",
    ],
)
def test_headline_is_the_cause(stderr):
    (cause,) = [line[1:] for line in stderr.split("|") if line.startswith(">")]
    assert crash_cause("plugin_crashed", None, stderr.replace(">", "").split("|")) == cause


def test_kill_is_not_blamed_on_an_earlier_error():
    assert crash_cause("plugin_crashed", ErrorParts(signal="SIGKILL"), ["KeyError: 'a'"]) == ""


def test_the_wording_of_an_error_decides_nothing():
    error = "it died of KeyError, and said:\none\ntwo"
    parts = ErrorParts(cause="KeyError: 1", summary="it died of KeyError", stderr="one\ntwo")
    assert first_line(error, parts) == without_stack(error, parts) == parts.summary
    assert crash_cause("plugin_start", parts, ["one", "two"]) == "KeyError: 1"


def test_a_diagnosis_keeps_the_stderr_that_it_explains():
    error = "exited; save it again; stderr:\none\ntwo"
    parts = ErrorParts(cause="save it again", summary="exited; save it again", stderr="one\ntwo")
    assert without_stack(error, parts) == error
