"""The expensive tests of ``../test_process.py``."""

from __future__ import annotations

import time
from typing import TYPE_CHECKING

import pytest

from tests.support.fake_host import I1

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
