"""A stand-in engine for the console benchmark that serves a scene over a real link.

``python -m tests.bench.console_engine FOLDER SCENE`` serves all but the scene's last event. Each
stdin line ``LINES RATE`` emits that many output lines at that rate per second. ``0 0`` emits the
last event.
"""

from __future__ import annotations

import asyncio
import sys
import time
from pathlib import Path

from preflight.control import RunControl
from preflight.events import Line, TaskOutput, encode
from preflight.events.bus import Bus
from preflight.records.run_folders import RECORD_NAME
from preflight.run.link.server import LinkServer
from preflight_tui.demo.scenes import SCENES

TARGET, TASK = "web-001", "t13"  # the running task in the scene's first row
TEXT = "the quick brown fox jumps over the lazy dog, then does it again, and once more"
TS = "2026-03-02T12:06:00.000000Z"
BATCH = 250
_TICK_S = 0.05


def flood(lines: int) -> list[bytes]:
    """Return events that carry ``lines`` lines of output."""
    batch = [Line("out", f"{number:07} {TEXT}") for number in range(BATCH)]
    event = encode(TaskOutput(target=TARGET, task=TASK, lines=batch, ts=TS)).rstrip(b"\n")
    return [event] * (lines // BATCH)


async def main(folder: Path, scene: str) -> None:
    """Serve until stdin ends."""
    record = folder / RECORD_NAME
    *before, last = SCENES[scene]().lines
    record.write_bytes(b"\n".join(before) + b"\n")
    reader = asyncio.StreamReader()
    loop = asyncio.get_running_loop()
    await loop.connect_read_pipe(lambda: asyncio.StreamReaderProtocol(reader), sys.stdin)
    async with LinkServer(folder, record, RunControl(Bus("bench"))) as server:
        print("ready", flush=True)
        with record.open("ab", buffering=0) as file:
            while command := await reader.readline():
                lines, rate = map(int, command.split())
                if not lines:
                    file.write(last + b"\n")
                    server.wake()
                    continue
                began, written = time.monotonic(), 0
                while written < lines:
                    due = min(lines, int((time.monotonic() - began) * rate))
                    events = flood(due - written)
                    if events:
                        file.write(b"\n".join(events) + b"\n")
                        written += len(events) * BATCH
                        server.wake()
                    await asyncio.sleep(_TICK_S)
                    if due == lines and not events:
                        break


if __name__ == "__main__":
    asyncio.run(main(Path(sys.argv[1]), sys.argv[2]))
