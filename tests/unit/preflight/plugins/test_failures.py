"""Plugin error messages state the cause and a fix."""

from __future__ import annotations

import errno
from pathlib import Path

import pytest

from preflight.errors import PluginError, Reason
from preflight.plugins.failures import crash_error, response_error, start_error
from preflight.plugins.pins import spawn_failure
from preflight.plugins.rpc.messages import RpcError

PATH = Path("/p/preflight-plugin-x.py")


def start_failure(exc: Exception, returncode: int | None = None) -> PluginError:
    return start_error(
        exc,
        PATH,
        method="initialize",
        timeout_s=10.04,
        pid=77,
        returncode=returncode,
        noise="3 lines",
        stderr=["one", "two"],
    )


def crash_failure(returncode: int | None, stderr: list[str], *, noise: str = "") -> PluginError:
    return crash_error(
        "x",
        returncode=returncode,
        close_reason="it closed its stdout",
        method="apply",
        elapsed_s=1.26,
        noise=noise,
        stderr=stderr,
    )


@pytest.mark.parametrize(
    ("content", "expected"),
    [
        (b"#!/nowhere/py -x\n", "the interpreter /nowhere/py,"),
        (b"#! /nowhere/py\n", "the interpreter /nowhere/py,"),
        (b"#!/bin/sh\r\n", "carriage return: save it with Unix line endings"),
        (b"#!\n", "an interpreter,"),
        (b"\x7fELF", "a loader for another system"),
    ],
)
def test_missing_interpreter_is_named(tmp_path: Path, content: bytes, expected: str) -> None:
    path = tmp_path / "preflight-plugin-x"
    path.write_bytes(content)
    failure = spawn_failure(FileNotFoundError(), path)
    assert failure.reason is Reason.PLUGIN_START
    assert expected in failure.message


def test_byte_order_mark_before_the_first_line_is_named(tmp_path: Path) -> None:
    path = tmp_path / "preflight-plugin-x"
    path.write_text("\ufeff#!/bin/sh\n", "utf-8")
    failure = spawn_failure(OSError(errno.ENOEXEC, "Exec format error"), path)
    assert "save it without a byte order mark" in failure.message


def test_distinguishes_other_exec_errors(tmp_path: Path) -> None:
    gone = tmp_path / "gone"
    assert "no longer exists" in spawn_failure(FileNotFoundError(), gone).message
    assert "chmod +x" in spawn_failure(PermissionError(), PATH).message
    assert "another platform" in spawn_failure(OSError(errno.ENOEXEC, "x"), PATH).message
    busy = spawn_failure(OSError(errno.ETXTBSY, "Text file busy"), PATH)
    assert "still being written" in busy.message
    other = spawn_failure(OSError(errno.EIO, "Input/output error"), PATH)
    assert "can't be started: Input/output error" in other.message


@pytest.mark.parametrize(
    ("exc", "returncode", "reason", "expected"),
    [
        (
            TimeoutError(),
            None,
            Reason.PLUGIN_INIT_TIMEOUT,
            "did not respond to initialize in 10.0 s",
        ),
        (TimeoutError(), None, Reason.PLUGIN_INIT_TIMEOUT, "process 77"),
        (TimeoutError(), None, Reason.PLUGIN_INIT_TIMEOUT, "flush each response"),
        (TimeoutError(), None, Reason.PLUGIN_INIT_TIMEOUT, "preflight.yml); 3 lines"),
        (RpcError(-32010, "no"), None, Reason.PLUGIN_PROTOCOL, "no (-32010)"),
        (RpcError(-32020, "big"), None, Reason.PLUGIN_MESSAGE_TOO_LARGE, "big"),
        (RpcError(-32700, "bad"), None, Reason.PLUGIN_PROTOCOL, "bad"),
        (RpcError(-1, "no"), None, Reason.PLUGIN_START, "rejected initialize"),
        (EOFError(), 3, Reason.PLUGIN_START, "exited (status 3) before responding to initialize"),
        (EOFError(), 0, Reason.PLUGIN_START, "in Python, end the file with a serve call"),
        (EOFError(), -9, Reason.PLUGIN_START, "killed by SIGKILL before responding to initialize"),
        (
            EOFError(),
            None,
            Reason.PLUGIN_START,
            "closed its stdout before responding to initialize",
        ),
        (
            PluginError(Reason.PLUGIN_NAME_MISMATCH, "other"),
            0,
            Reason.PLUGIN_NAME_MISMATCH,
            "other",
        ),
    ],
)
def test_start_errors(
    exc: Exception, returncode: int | None, reason: Reason, expected: str
) -> None:
    failure = start_failure(exc, returncode)
    assert failure.reason is reason
    assert expected in failure.message
    assert failure.message.endswith("; stderr:\none\ntwo")


def test_leads_with_the_exception_and_its_hint() -> None:
    last = "ModuleNotFoundError: No module named 'preflight_sdk'"
    failure = crash_failure(1, ["hello", "Traceback (most recent call last):", "  File ...", last])
    first, *rest = failure.message.splitlines()
    assert f"after 1.3 s: {last} (its Python ignores PYTHONPATH" in first
    assert first.endswith("; stderr:")
    assert rest == ["hello", "Traceback (most recent call last):", "  File ..."]


@pytest.mark.parametrize(
    ("last", "hint"),
    [
        ("ModuleNotFoundError: No module named 'requests'", "put the module beside the plugin, or"),
        (
            "SyntaxError: future feature annotations is not defined",
            "the Python in the plugin's #! line is too",
        ),
        ("ValueError: wrong", ""),
    ],
)
def test_hints_at_missing_python_dependencies(last: str, hint: str) -> None:
    message = crash_failure(1, ["Traceback (most recent call last):", last]).message
    assert f"{last} ({hint}" in message if hint else f"{last};" in message


def test_leads_with_a_syntax_error() -> None:
    failure = crash_failure(1, ['  File "x", line 3', "    def x(:", "SyntaxError: invalid syntax"])
    assert "after 1.3 s: SyntaxError: invalid syntax; stderr:" in failure.message


@pytest.mark.parametrize("returncode", [9, -11, None])
def test_handled_exception_is_not_the_crash_cause(returncode: int | None) -> None:
    # the first item of a batch raised, the second one ended the process
    lines = ["Traceback (most recent call last):", "  File ...", "ValueError: of the first"]
    failure = crash_failure(returncode, lines)
    first, *rest = failure.message.splitlines()
    assert "ValueError" not in first
    assert rest == lines


def test_crash_message() -> None:
    failure = crash_failure(-11, ["last"], noise="2 lines of noise")
    assert failure.message == (
        "plugin x crashed: killed by SIGSEGV during apply after 1.3 s; "
        "2 lines of noise; stderr: last"
    )
    assert (
        crash_failure(0, []).message
        == "plugin x crashed: exited (status 0) during apply after 1.3 s"
    )
    assert "connection lost (it closed its stdout)" in crash_failure(None, []).message


@pytest.mark.parametrize(
    ("code", "reason"), [(-32020, Reason.PLUGIN_MESSAGE_TOO_LARGE), (-1, Reason.PLUGIN_PROTOCOL)]
)
def test_error_response_keeps_the_plugins_message(code: int, reason: Reason) -> None:
    failure = response_error("x", "check", RpcError(code, "no"))
    assert (failure.reason, failure.message) == (reason, f"plugin x: check failed: no ({code})")
