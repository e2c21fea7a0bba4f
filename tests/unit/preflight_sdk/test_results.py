"""The SDK's value types."""

from __future__ import annotations

from preflight_sdk import ApplyResult, CheckResult, RunResult, TargetInfo


def test_empty_members_are_left_out_of_the_wire_form() -> None:
    assert CheckResult(True).to_wire() == {"needs_change": True}
    assert ApplyResult().to_wire() == {}
    assert CheckResult(False, "m", error="e").to_wire() == {
        "needs_change": False,
        "message": "m",
        "error": "e",
    }
    assert ApplyResult("m", error="e").to_wire() == {"message": "m", "error": "e"}


def test_target_info_has_its_types_whatever_the_host_sent() -> None:
    info = TargetInfo.from_wire(
        {"family": "linux", "arch": None, "init": 7, "port": "x", "other": "x"}
    )
    assert info == TargetInfo(family="linux")
    texts = set(info.__slots__) - {"port"}
    assert (len(texts), info.port) == (9, 0)
    assert all(isinstance(getattr(info, name), str) for name in texts)


def test_equality_and_repr() -> None:
    assert RunResult("out") == RunResult("out")
    assert RunResult("out") != RunResult("other")
    assert CheckResult(True) != ApplyResult()
    assert len({RunResult("a"), RunResult("a")}) == 1
    assert repr(ApplyResult("m")) == "ApplyResult(error='', message='m')"
    assert RunResult().ok
    assert not RunResult(exit_code=1).ok


def test_command_result_is_true_only_on_success():
    assert RunResult()
    assert not RunResult("output", exit_code=1)
