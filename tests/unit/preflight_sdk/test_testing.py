"""The test harness for plugin authors."""

from __future__ import annotations

from pathlib import PurePosixPath

import pytest

from preflight_sdk import (
    ApplyResult,
    Cancelled,
    CheckResult,
    Context,
    Handle,
    HandleError,
    RunResult,
    TargetInfo,
)
from preflight_sdk.testing import FakeTarget, Harness

Args = dict[str, object]


class Copy:
    """Copies /a to /b in three ops, and cleans up a lock."""

    name = "copy"
    version = "1"

    def check(self, ctx: Context, args: Args, handle: Handle) -> CheckResult:
        handle.output("looking")
        return CheckResult(not handle.run_command("cmp /a /b").ok, handle.info.family)

    def apply(self, ctx: Context, args: Args, handle: Handle) -> ApplyResult:
        try:
            data = handle.get_file("/a")
            handle.put_file("/b", data)
            handle.run_command("cmp /a /b")
        except Cancelled:
            handle.output("unlocking" if handle.run_cleanup("rm lock") else "still locked")
            raise
        return ApplyResult("copied")


def target() -> FakeTarget:
    fake = FakeTarget({"/a": b"1"})
    fake.on_run("", RunResult(exit_code=1))
    fake.on_run("rm lock", RunResult())
    fake.on_run("cmp", lambda script: RunResult(exit_code=int("/b" not in fake.files)))
    return fake


def test_check_and_apply_act_on_the_target_in_memory() -> None:
    harness = Harness(Copy, target())
    assert harness.check().needs_change
    outcome = harness.apply()
    assert outcome.result == ApplyResult("copied")
    assert [op.method for op in outcome.ops] == ["get_file", "put_file", "run_command"]
    assert harness.target.files["/b"] == b"1"
    assert not harness.check().needs_change
    assert harness.check().lines == ["looking"]


def test_target_info_can_be_chosen() -> None:
    outcome = Harness(Copy, target(), info=TargetInfo(family="bsd")).check()
    assert outcome.result == CheckResult(True, "bsd")


@pytest.mark.parametrize("number", [1, 2, 3])
def test_cancel_at_an_op_ends_the_call_and_the_op_has_no_effect(number: int) -> None:
    harness = Harness(Copy, target(), allow_cleanup=False)
    outcome = harness.apply(cancel_at=number)
    assert outcome.cancelled
    assert outcome.result is None
    assert len(outcome.ops) == number
    assert ("/b" in harness.target.files) is (number == 3)
    assert outcome.lines == ["still locked"]


def test_cancel_after_an_op_leaves_its_effect() -> None:
    harness = Harness(Copy, target(), allow_cleanup=False)
    outcome = harness.apply(cancel_after=2)
    assert outcome.cancelled
    assert len(outcome.ops) == 2
    assert harness.target.files["/b"] == b"1"


def test_cleanup_runs_when_allowed() -> None:
    outcome = Harness(Copy, target(), allow_cleanup=True).apply(cancel_at=1)
    assert outcome.lines == ["unlocking"]
    assert [op.script for op in outcome.ops] == ["", "rm lock"]


def test_kill_prevents_cleanup() -> None:
    outcome = Harness(Copy, target(), allow_cleanup=True).apply(kill_at=2)
    assert outcome.killed
    assert not outcome.cancelled
    assert outcome.result is None
    assert outcome.lines == []
    assert len(outcome.ops) == 2


def test_unscripted_command_is_the_tasks_error() -> None:
    outcome = Harness(Copy).apply()
    assert isinstance(outcome.exception, HandleError)
    assert outcome.error == "/a: no such file"
    outcome = Harness(Copy).check()
    assert "no result is defined for the script 'cmp /a /b'" in outcome.error
    with pytest.raises(AssertionError, match="no check result"):
        _ = outcome.needs_change


def test_rejects_non_json_args() -> None:
    with pytest.raises(TypeError, match="not JSON serializable"):
        Harness(Copy, target()).check({"path": object()})


def test_put_file_accepts_paths_and_rejects_text() -> None:
    class Paths(Copy):
        def apply(self, ctx: Context, args: Args, handle: Handle) -> ApplyResult:
            handle.put_file(PurePosixPath("/b"), handle.get_file(PurePosixPath("/a")))
            handle.put_file("/b", "text")  # type: ignore[arg-type]  # as untyped authors do
            return ApplyResult()

    outcome = Harness(Paths, target()).apply()
    assert [op.path for op in outcome.ops] == ["/a", "/b"]
    assert "takes bytes, not text: pass text.encode()" in outcome.error


@pytest.mark.parametrize(
    ("method", "value", "expected"),
    [
        ("run_command", ["ls", "-l"], "run_command takes text, not list: use shlex"),
        ("output", b"x", "output takes text, not bytes"),
        ("output", 3, "output takes text, not int"),
    ],
)
def test_non_text_argument_names_its_type(method: str, value: object, expected: str) -> None:
    class Misuse(Copy):
        def apply(self, ctx: Context, args: Args, handle: Handle) -> ApplyResult:
            getattr(handle, method)(value)
            return ApplyResult()

    outcome = Harness(Misuse, target()).apply()
    assert expected in outcome.error
    assert outcome.ops == []


class Mirror:
    name, version, supports_become = "mirror", "1", True

    def check(self, ctx, args, handle):
        return CheckResult(bool(handle.compare("/srv", args["source"], delete=True)))

    def apply(self, ctx, args, handle):
        changes = handle.copy("/srv", args["source"], mode=0o640, delete=True)
        handle.progress(len(changes), 2, "files")
        return ApplyResult(data={"by": ctx.become})


@pytest.mark.parametrize("mode", [600, 644, 755, 777])
def test_copy_refuses_a_decimal_mode(tmp_path, mode):
    class Decimal(Mirror):
        def apply(self, ctx, args, handle):
            handle.copy("/srv", tmp_path, mode=mode)
            return ApplyResult()

    outcome = Harness(Decimal, FakeTarget()).apply({})
    assert f'pass "0{mode}" or 0o{mode}' in outcome.error
    assert outcome.ops == []


def test_cached_takes_a_number_as_its_key(tmp_path, monkeypatch):
    monkeypatch.setenv("XDG_CACHE_HOME", str(tmp_path))

    class Versioned(Mirror):
        def apply(self, ctx, args, handle):
            return ApplyResult(ctx.cached(42, lambda path: path.write_text("film")).read_text())

    assert Harness(Versioned, FakeTarget()).apply({}).result.message == "film"


def test_harness_has_become_copies_and_progress(tmp_path):
    (tmp_path / "film").write_bytes(b"new")
    args, target = {"source": str(tmp_path)}, FakeTarget({"/srv/old": b""}, protected=["/srv"])
    assert "denied" in Harness(Mirror, target).check(args).error
    harness = Harness(Mirror, target, become="root")
    assert harness.check(args).needs_change
    outcome = harness.apply(args)
    assert (outcome.result.data, outcome.progress) == ({"by": "root"}, [(2, 2, "files")])
    assert outcome.ops[0].options == {"mode": "0640", "delete": True}
    assert target.files == {"/srv/film": b"new"}
    assert not harness.check(args).needs_change


@pytest.mark.parametrize(
    ("result", "error"),
    [
        (RunResult("fine"), ""),
        (RunResult(exit_code=1), "the command ended with exit code 1"),
        (RunResult("no licence\n", "", 2), "no licence (the command ended with exit code 2)"),
        (RunResult("noise", "no disk\n", 3), "no disk (the command ended with exit code 3)"),
    ],
)
def test_checked_command_fails_the_task(result, error):
    class Checked:
        name, version = "checked", "1"

        def check(self, ctx, args, handle):
            return CheckResult(not handle.run_command("tool", check=True).ok)

        apply = check

    target = FakeTarget()
    target.on_run("tool", result)
    assert Harness(Checked, target).check({}).error == error


def test_stream_falls_back_to_output_on_an_older_host() -> None:
    class Loud:
        def apply(self, ctx, args, handle):
            handle.run_command("x", stream=True, check=True)

    target = FakeTarget()
    target.on_run("x", RunResult("one\ntwo\n", "three\n", 1))
    assert Harness(Loud, target).apply().lines == ["one", "two", "three"]
