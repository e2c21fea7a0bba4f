"""The expensive tests of ``../test_process.py``."""

from __future__ import annotations

import json
import subprocess
import sys
import time
from pathlib import Path
from typing import TYPE_CHECKING

import pytest

from tests.support.fake_host import I1
from tests.support.processes import alive
from tests.support.waiting import TIMEOUT_S, wait_until
from tests.wire.sdk.conftest import PLUGINS

if TYPE_CHECKING:
    from tests.support.fake_host import FakeHost
    from tests.wire.sdk.conftest import Spawn


REAL_EXIT = "serving.EXIT_S = REAL_EXIT_S"
STUCK = {
    "sleep": "time.sleep(60)",
    "cpu": "while True: pass",
    "child": "subprocess.run(['sleep', '60'])",
    "signals off": "signal.signal(signal.SIGTERM, signal.SIG_IGN); gate()",
    "swallows all": """
while True:
    try:
        handle.run_command('x')
    except BaseException:
        pass
""",
    "thread": "threading.Thread(target=time.sleep, args=(60,)).start()",
}


@pytest.mark.xdist_group("slow_exits")
def test_end_of_file_ends_the_process_after_2_s_whatever_the_handler_does(spawn: Spawn) -> None:
    # Run in parallel, because each takes 2 s.
    hosts: dict[str, FakeHost] = {}
    for name, body in STUCK.items():
        hosts[name] = spawn(f"print('stuck', file=sys.stderr)\n{body}", top=REAL_EXIT)
        hosts[name].check()
        hosts[name].err.wait_for(b"stuck")
    started = time.monotonic()
    for host in hosts.values():
        host.close_stdin()
    for name, host in hosts.items():
        status = host.wait()
        assert status == 1, name
        assert b"the handler was still running 2 s" in host.err.wait_end(), name
        host.wait_no_leftovers()
    assert 1.5 < time.monotonic() - started < 30


@pytest.mark.xdist_group("slow_exits")
def test_handler_stuck_in_a_write_does_not_outlive_stdin(spawn: Spawn) -> None:
    host = spawn(
        "while True: handle.output('x' * 4096)", top=REAL_EXIT, reads=False, initialize=False
    )
    host.send(I1)
    host.wait_readable()
    host.check()
    host.wait_blocked_in_write()
    host.close_stdin()
    assert host.wait() == 1


def test_host_that_is_killed_leaves_no_plugin(tmp_path: Path, plugin_env: dict[str, str]) -> None:
    plugin = tmp_path / "preflight-plugin-demo"
    plugin.write_text(
        f"import sys\nsys.path.insert(0, {str(PLUGINS)!r})\n"
        "from preflight_sdk import *\nimport os\n"
        "class Demo:\n    name, version = 'demo', '1'\n"
        "    def check(self, ctx, args, handle):\n"
        "        handle.output(str(os.getpid())); ctx.wait(60); return CheckResult(False)\n"
        "    def apply(self, ctx, args, handle): return ApplyResult()\n"
        "serve(Demo)\n",
        encoding="utf-8",
    )
    host = (
        "import signal, subprocess, sys\n"
        "p = subprocess.Popen([sys.executable, sys.argv[1]], stdin=-1, stdout=-1, bufsize=0,"
        " start_new_session=True)\n"
        f"p.stdin.write({I1!r}); p.stdout.readline()\n"
        'p.stdin.write(b\'{"jsonrpc":"2.0","id":2,"method":"check"}\\n\')\n'
        "sys.stdout.buffer.write(p.stdout.readline()); sys.stdout.flush(); signal.pause()\n"
    )
    with subprocess.Popen(
        [sys.executable, "-c", host, str(plugin)], stdout=subprocess.PIPE, env=plugin_env
    ) as process:
        assert process.stdout is not None
        pid = int(json.loads(process.stdout.readline())["params"]["line"])
        assert alive(pid)
        process.kill()
    wait_until(lambda: not alive(pid))


def test_serve_rejects_an_invalid_module(plugin_env: dict[str, str]) -> None:
    script = (
        f"import sys; sys.path.insert(0, {str(PLUGINS)!r})\n"
        "from preflight_sdk import serve\n"
        "class Demo: {}\n"
        "serve(Demo)\n"
    )
    for members, expected in (
        ("version = '1'", "a plugin needs a name"),
        ("name = 'x'", "a plugin needs a version"),
        ("name, version = 'x', '1'", "a plugin needs check(ctx, args, handle)"),
    ):
        completed = subprocess.run(
            [sys.executable, "-c", script.format(members)],
            capture_output=True,
            env=plugin_env,
            stdin=subprocess.DEVNULL,
            timeout=TIMEOUT_S,
            check=False,
        )
        assert completed.returncode == 1
        assert expected in completed.stderr.decode()
