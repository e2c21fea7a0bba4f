"""The expensive tests of ``../test_handshake.py``."""

from __future__ import annotations

import subprocess
import sys
from typing import TYPE_CHECKING

import pytest

from tests.support.fake_host import members
from tests.support.waiting import TIMEOUT_S
from tests.wire.sdk.test_handshake import MARKER, initialize

if TYPE_CHECKING:
    from tests.wire.sdk.conftest import Spawn


@pytest.mark.parametrize(
    "hello",
    [
        {"protocol_version": 2, "min_protocol_version": 2},  # release 1.0.0: a range
        {"protocol_version": 2},  # builds that accept only their own version
        {"protocol_version": 3},
    ],
)
def test_negotiates_with_each_known_host(spawn: Spawn, hello: dict[str, object]) -> None:
    host = spawn("return CheckResult(False, handle.info.family)", initialize=False)
    target = {"family": "windows", "runtime_kind": "windows-powershell"}
    reported = members(host.initialize(initialize(**hello, target=target))["result"])
    assert reported["protocol_version"] == hello["protocol_version"]
    host.check()
    assert host.frame()["result"] == {"needs_change": False, "message": "windows"}


def test_exits_with_0_on_empty_stdin(plugin_env: dict[str, str]) -> None:
    completed = subprocess.run(
        [sys.executable, str(MARKER)],
        stdin=subprocess.DEVNULL,
        capture_output=True,
        env=plugin_env,
        timeout=TIMEOUT_S,
        check=False,
    )
    assert (completed.returncode, completed.stdout, completed.stderr) == (0, b"", b"")
