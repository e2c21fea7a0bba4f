"""The expensive tests of ``../test_limits.py``."""

from __future__ import annotations

import json
from typing import TYPE_CHECKING

from tests.support.fake_host import Frame
from tests.wire.sdk.test_limits import MIB

if TYPE_CHECKING:
    from tests.wire.sdk.conftest import Spawn


def test_32_mib_both_ways_at_once(spawn: Spawn) -> None:
    text = "x" * MIB
    host = spawn(
        f"for n in range(32): handle.output('o' * {MIB})\nreturn CheckResult(False, str(len(args)))"
    )
    args = {f"k{n}": text for n in range(32)}
    host.check(2)
    host.send(
        json.dumps(
            {"jsonrpc": "2.0", "id": 3, "method": "check", "params": {"args": args}}
        ).encode()
        + b"\n"
    )
    frames: list[Frame] = host.until_answer(2)
    assert len(frames) == 33
    last = host.until_answer(3)[-1]
    assert last["result"] == {"needs_change": False, "message": "32"}
