"""Run a plugin's streamed command, whose result is cut in the middle if it prints too much."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Mapping

from msgspec.structs import replace

from preflight.events import Stream
from preflight.events.whole_lines import LineTail, as_line
from preflight.interfaces.module import TaskContext
from preflight.interfaces.target import ExecResult

_LAST_LINES = 100
_GAP = b"\n[...]\n"


async def run_streamed(
    script: str,
    ctx: TaskContext,
    keep_bytes: int,
    *,
    stdin: bytes = b"",
    env: Mapping[str, str] | None = None,
) -> ExecResult:
    """Keep the start of each stream and its last lines, which say why a command failed."""
    last = defaultdict[Stream, LineTail](lambda: LineTail(_LAST_LINES))

    def output(stream: Stream, text: str) -> None:
        last[stream].extend([as_line(stream, text)])
        ctx.output(stream, text)

    def with_end(start: bytes, stream: Stream) -> bytes:
        if not result.truncated or len(start) < keep_bytes:
            return start
        # The end has only whole lines, since a part of a secret would not be masked.
        end = "".join(f"{line}\n" for line in last[stream]).encode(errors="replace")
        if len(end) > keep_bytes // 2:
            end = end[-(keep_bytes // 2) :].partition(b"\n")[2]
        room = keep_bytes - len(_GAP) - len(end)
        return start[:room] + _GAP + end

    result = await replace(ctx, output=output).exec(
        script, stdin=stdin, env=env, stream=True, keep_bytes=keep_bytes
    )
    stdout, stderr = with_end(result.stdout, "out"), with_end(result.stderr, "err")
    return replace(result, stdout=stdout, stderr=stderr)
