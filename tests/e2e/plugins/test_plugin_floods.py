"""Memory stays bounded when a plugin floods the engine, and the next task still works."""

from __future__ import annotations

import json
import subprocess
import sys
from pathlib import Path

import pytest

from tests.support.command import HEADLESS, environment

_PLUGIN = """\
#!{python} -IS
import os, sys
def put(data):
    view = memoryview(data)
    while view:
        view = view[os.write(1, view):]
def line():
    return sys.stdin.buffer.readline()
def record_engine_peak(name):
    with open("/proc/%d/status" % os.getppid()) as status, open(name, "w") as file:
        file.write(next(row.split()[1] for row in status if row[:5] == "VmHWM"))
line()
put(b'{{"jsonrpc":"2.0","id":1,"result":{{"protocol_version":2,"name":"loud"}}}}\\n')
line()
record_engine_peak({folder!r} + "/before")
{flood}
put(b'{{"jsonrpc":"2.0","id":2,"result":{{"needs_change":false}}}}\\n')
line()
record_engine_peak({folder!r} + "/after")
put(b'{{"jsonrpc":"2.0","id":3,"result":{{"needs_change":false}}}}\\n')
line()
"""
_FLOODS = {
    "one line of a quarter of a gigabyte": """
put(b'{"jsonrpc":"2.0","id":2,"result":{"needs_change":false,"message":"')
for _ in range(256):
    put(b"x" * (1 << 20))
put(b'"}}\\n')
""",
    "an endless line of noise": """
for _ in range(256):
    put(b"x" * (1 << 20))
put(b"\\n")
""",
    "many notifications": """
for _ in range(100):
    put(b'{"jsonrpc":"2.0","method":"x/made_up","params":{"a":[1,2,3]}}\\n' * 1000)
""",
    "many lines of noise": """
for _ in range(40):
    put(b"Loading model...\\n" * 1000)
""",
    "many duplicate responses": """
for _ in range(100):
    put(b'{"jsonrpc":"2.0","id":1,"result":{}}\\n' * 1000)
""",
    "one line of 64 MiB on stderr": """
for _ in range(64):
    os.write(2, b"e" * (1 << 20))
""",
}
_TOO_LARGE = ("one line of a quarter of a gigabyte", "an endless line of noise")


def apply(folder: Path, flood: str) -> tuple[list[dict[str, object]], float]:
    """Run two tasks; return the events and the growth of the engine's peak memory in MiB."""
    plugin = folder / "plugins" / "preflight-plugin-loud"
    plugin.parent.mkdir()
    plugin.write_text(_PLUGIN.format(python=sys.executable, flood=flood, folder=str(folder)))
    plugin.chmod(0o755)
    tasks = [{"name": name, "module": "loud", "ignore_errors": True} for name in ("one", "two")]
    (folder / "site.yml").write_text(json.dumps({"tasks": tasks}))
    # Not a pipe: the engine would buffer up to 32 MiB whenever this process reads too slowly.
    output = folder / "output.ndjson"
    with output.open("wb") as stdout:
        # A fresh process, because a forked one has spare memory that hides growth.
        result = subprocess.run(
            [HEADLESS, "apply", "site.yml", "--output", "json"],
            cwd=folder,
            env=environment(folder),
            stdin=subprocess.DEVNULL,
            stdout=stdout,
            stderr=subprocess.PIPE,
            check=False,
            timeout=120,
        )
    assert result.returncode == 0, result.stderr
    before, after = (int((folder / name).read_text()) for name in ("before", "after"))
    return [json.loads(line) for line in output.read_bytes().splitlines()], (after - before) / 1024


@pytest.mark.full_except("one line of a quarter of a gigabyte")
@pytest.mark.parametrize("flood", _FLOODS)
def test_flood_uses_bounded_memory_and_the_next_task_works(tmp_path: Path, flood: str) -> None:
    events, grown_mib = apply(tmp_path, _FLOODS[flood])
    finished = [event for event in events if event["type"] == "task_finished"]
    # An oversized line is assumed to be the pending response, since no other will follow.
    too_large = flood in _TOO_LARGE
    assert finished[0].get("reason", "") == ("plugin_message_too_large" if too_large else "")
    assert (finished[1]["status"], finished[1].get("reason", "")) == ("ok", "")
    assert len([event for event in events if event["type"] == "plugin_spawned"]) == 1
    # A message can be 64 MiB and may be copied once.
    assert grown_mib < (150 if too_large else 12)
