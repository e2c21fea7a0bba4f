"""Shutdown of an SDK plugin, and its resilience to bad handlers and slow hosts."""

from __future__ import annotations

import json
import os
import signal
import subprocess
import sys
from typing import TYPE_CHECKING

import pytest

from tests.support.fake_host import I1, X2
from tests.support.waiting import TIMEOUT_S
from tests.wire.sdk.conftest import PLUGINS
from tests.wire.sdk.test_handshake import error_of

if TYPE_CHECKING:
    from pathlib import Path

    from tests.wire.sdk.conftest import Spawn


def test_one_megabyte_on_stderr_blocks_nothing(spawn: Spawn) -> None:
    host = spawn("sys.stderr.write('e' * 1_000_000)")
    host.check()
    assert "result" in host.frame()


def test_end_of_file_ends_an_idle_plugin_with_0(spawn: Spawn) -> None:
    host = spawn()
    host.close_stdin()
    assert host.wait() == 0
    assert host.err.wait_end() == b""


def test_eof_cancels_running_and_queued_calls(spawn: Spawn) -> None:
    host = spawn("print('running', file=sys.stderr); handle.run_command('sleep 30')")
    host.check(2)
    op = host.frame()
    host.check(3)
    host.fence()
    host.close_stdin()
    frames = [json.loads(line) for line in host.out.wait_end().splitlines()[-3:]]
    assert {"jsonrpc": "2.0", "method": "cancel", "params": {"id": op["id"]}} in frames
    answers = {frame["id"]: frame["error"]["code"] for frame in frames if "error" in frame}
    assert answers == {2: -32800, 3: -32800}
    assert host.wait() == 0


def test_exits_when_the_host_closes_stdout(spawn: Spawn) -> None:
    host = spawn("while True: handle.output('x' * 1000)", reads=False, initialize=False)
    host.send(I1)
    assert host.process.stdout is not None
    os.read(host.process.stdout.fileno(), 1000)
    host.check()
    os.read(host.process.stdout.fileno(), 1000)
    host.close_stdout()
    assert host.wait() == 0


def test_slow_host_blocks_the_handler_and_its_cancel_is_still_obeyed(spawn: Spawn) -> None:
    body = """
    for n in range(100_000):
        handle.output(f"{n} " + "x" * 100)
        if n == 100: print("going", file=sys.stderr)
    """
    host = spawn(body, reads=False, initialize=False)
    host.send(I1)
    host.wait_readable()
    host.check()
    host.err.wait_for(b"going")
    host.wait_blocked_in_write()
    before = host.rss_kib()
    host.send(X2 + b'{"method":"x"}\n')
    host.err.wait_for(b"protocol violation")  # so the cancel before it has been read
    host.process.send_signal(signal.SIGTERM)
    host.out.start()
    frames = host.until_answer(2)
    assert error_of(frames[-1])[0] == -32800
    lines = [str(f["params"]).split()[1].lstrip("'") for f in frames[1:-1]]
    assert lines == [str(n) for n in range(len(lines))]
    assert 100 < len(lines) < 10_000
    assert host.rss_kib() - before < 4096


def test_reader_does_not_block_on_a_full_output_pipe(spawn: Spawn) -> None:
    # The responses to 5,000 bad requests fill the pipe, but EOF is still detected.
    host = spawn(reads=False, initialize=False)
    host.send(b'{"jsonrpc":"2.0","id":7,"method":"nope"}\n' * 5_000)
    host.close_stdin()
    host.out.start()
    everything = host.out.wait_end()
    assert everything.count(b"-32011") > 100
    assert host.wait() == 0


def test_reports_an_old_python(plugin_env: dict[str, str]) -> None:
    script = "import sys; sys.version_info = (3, 9, 18); import preflight_sdk"
    completed = subprocess.run(
        [sys.executable, "-c", script],
        env={**plugin_env, "PYTHONPATH": str(PLUGINS)},
        capture_output=True,
        text=True,
        check=False,
    )
    last = completed.stderr.splitlines()[-1]
    assert last.startswith("ImportError: preflight_sdk needs Python 3.11 or newer; ")
    assert last.endswith(" is 3.9.18")


def test_python_module_can_be_served_and_started_without_stderr(
    tmp_path: Path, plugin_env: dict[str, str]
) -> None:
    script = (
        f"import sys; sys.path.insert(0, {str(PLUGINS)!r})\n"
        "from preflight_sdk import *\n"
        "name, version = 'x', '1'\n"
        "def check(ctx, args, handle):\n    print('noise'); return CheckResult(True)\n"
        "def apply(ctx, args, handle): return ApplyResult()\n"
        "serve(sys.modules[__name__])\n"
    )
    path = tmp_path / "p"
    path.write_text(script, encoding="utf-8")
    completed = subprocess.run(
        ["sh", "-c", 'exec "$0" "$1" 2>&-', sys.executable, str(path)],
        input=I1,
        capture_output=True,
        env=plugin_env,
        timeout=TIMEOUT_S,
        check=False,
    )
    assert completed.returncode == 0
    assert [json.loads(line)["id"] for line in completed.stdout.splitlines()] == [1]


@pytest.mark.parametrize(
    ("body", "error"),
    [
        ("raise OSError('disk full')", "OSError: disk full"),
        ("sys.exit(3)", "the handler called sys.exit(3)"),
        ("1 / 0", "ZeroDivisionError: division by zero"),
        ("raise BaseException('odd')", "BaseException: odd"),
    ],
)
def test_handler_that_raises_fails_its_task_and_not_the_session(
    spawn: Spawn, tmp_path: Path, body: str, error: str
) -> None:
    host = spawn(body, body)
    (plugin,) = tmp_path.glob("**/preflight-plugin-*")
    lines = [n for n, line in enumerate(plugin.read_text().splitlines(), 1) if body in line]
    first, second = ("", "") if "exit" in body else (f" (line {n} of the plugin)" for n in lines)
    host.check()
    assert host.frame()["result"] == {"needs_change": False, "error": error + first}
    host.request(3, "apply")
    assert host.frame()["result"] == {"error": error + second}
    host.err.wait_for(b"Traceback")


def test_wrong_return_type_is_an_internal_error(spawn: Spawn) -> None:
    host = spawn("return True", "return CheckResult(True)")
    host.check()
    assert error_of(host.frame()) == (-32603, "check returned bool, not CheckResult")
    host.request(3, "apply")
    assert error_of(host.frame()) == (-32603, "apply returned CheckResult, not ApplyResult")
