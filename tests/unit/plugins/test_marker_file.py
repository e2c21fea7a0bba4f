"""`marker_file` on a target in memory."""

from __future__ import annotations

from pathlib import Path

import pytest

from preflight_sdk import CheckResult, InvalidParams, RunResult, TargetInfo
from preflight_sdk.testing import FakeTarget, Harness, load

PLUGIN = load(Path(__file__).resolve().parents[3] / "plugins" / "preflight-plugin-marker_file")


def harness(files: dict[str, bytes] | None = None) -> Harness:
    return Harness(PLUGIN.MarkerFile, FakeTarget(files))


def test_missing_marker_is_written_once() -> None:
    args: dict[str, object] = {"path": "/etc/it's ours", "content": "é\n"}
    demo = harness()
    assert demo.check(args).needs_change
    assert demo.apply(args).error == ""
    assert demo.target.files == {"/etc/it's ours": "é\n".encode()}
    assert not demo.check(args).needs_change


def test_other_content_needs_change_and_empty_is_the_default() -> None:
    demo = harness({"/m": b"other"})
    assert demo.check({"path": "/m"}).needs_change
    demo.apply({"path": "/m"})
    assert demo.target.files == {"/m": b""}


@pytest.mark.parametrize(
    ("args", "expected"),
    [
        ({}, "path is required"),
        ({"path": 7}, "path must be text, not 7"),
        ({"path": "etc/x"}, "path must be absolute, not 'etc/x'"),
        ({"path": "/x\0"}, "path must be absolute"),
        ({"path": "/x", "content": 7}, "content must be text, not 7"),
        ({"path": "/x", "mode": "0644"}, "unknown params: mode"),
    ],
)
def test_reports_invalid_params(args: dict[str, object], expected: str) -> None:
    for outcome in (harness().check(args), harness().apply(args)):
        assert expected in outcome.error
        assert isinstance(outcome.exception, InvalidParams)
        assert outcome.ops == []


def test_accepts_a_windows_path() -> None:
    target = FakeTarget({"C:\\it's": b""})
    windows = TargetInfo(runtime_kind="windows-powershell")
    outcome = Harness(PLUGIN.MarkerFile, target, info=windows).check({"path": "C:\\it's"})
    assert (outcome.needs_change, outcome.error) == (False, "")


def test_check_reports_a_diff() -> None:
    def changes(files: dict[str, bytes], content: str) -> list[tuple[str, object, object]]:
        result = harness(files).check({"path": "/m", "content": content}).result
        assert isinstance(result, CheckResult)
        return [(change.path, change.before, change.after) for change in result.changes]

    assert changes({}, "new\n") == [("/m", None, "new\n")]
    assert changes({"/m": b"old\n"}, "new\n") == [("/m", "old\n", "new\n")]
    assert changes({"/m": b"\xff"}, "x" * 20_000) == [("/m", "1 bytes, not text", "20000 bytes")]
    assert changes({"/m": b"same"}, "same") == []


def test_batch_matches_single_calls() -> None:
    demo = harness({"/a": b""})
    outcome = demo.check_batch({"path": "/a"}, {"path": "etc"}, {"path": "/b"})
    assert [outcome.results[n].get("needs_change") for n in range(3)] == [False, False, True]
    assert "path must be absolute" in str(outcome.results[1]["error"])


def test_a_closed_folder_is_not_a_missing_file() -> None:
    target = FakeTarget(protected=["/closed"])
    target.on_run("test -", RunResult(exit_code=1))
    demo = Harness(PLUGIN.MarkerFile, target)
    assert "permission denied" in demo.check({"path": "/closed/m"}).error
