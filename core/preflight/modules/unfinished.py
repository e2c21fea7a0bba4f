"""Mark a ``creates`` path on a POSIX target as unfinished while its command makes it.

The mark is a path note, which every checkout finds. While the command runs, the mark names its
process, so that another run does not start the command a second time. A failure keeps the mark
only if the path exists, because otherwise nothing is half made.
"""

from __future__ import annotations

import secrets
from collections.abc import Mapping

from msgspec.structs import replace

from preflight.events import Stream
from preflight.events.whole_lines import edited
from preflight.interfaces.module import TaskContext
from preflight.interfaces.target import ExecResult
from preflight.module_support.params import quote_path
from preflight.notes.paths import note_script

# Process IDs start again at each boot.
_FUNCTIONS = """\
pf_boot=; { read -r pf_boot </proc/sys/kernel/random/boot_id || :; } 2>/dev/null
pf_exists() { [ -e "$pf_path" ] || [ -L "$pf_path" ]; }
pf_is_running() { [ "${pf_text#*:}" = "$pf_boot" ] && kill -0 "${pf_text%%:*}" 2>/dev/null; }
pf_is_unfinished() { pf_read && ! pf_is_running; }
pf_begin() { pf_write "$$:$pf_boot"; }
pf_failed() { if pf_exists; then pf_write failed; else pf_remove; fi; }
pf_done() { pf_remove; }
"""


def mark_functions(path: str) -> str:
    """Return the shell functions that read and write the mark of ``path``."""
    return f"{note_script('unfinished', path)}pf_path={quote_path(path)}\n{_FUNCTIONS}"


async def exec_marked(
    script: str, path: str, ctx: TaskContext, *, stdin: bytes, env: Mapping[str, str], ends: bool
) -> ExecResult:
    """Mark ``path`` and run a command in one round trip, which also ``ends`` the mark if asked.

    ``env`` must be what ``hold_back`` leaves, or the check would not find the mark.
    """
    marker = f"preflight-not-created-{secrets.token_hex(8)}"
    signalled = "-signalled"

    def output(name: Stream, line: str) -> None:
        text, at_marker, suffix = line.partition(marker)
        if at_marker and suffix != signalled:
            ctx.pipeline.on_still_pending()
        if text or not at_marker:
            ctx.output(name, edited(line, text))

    if not ends:
        whole = f"{mark_functions(path)}pf_begin\n{script}"
        return await ctx.exec(whole, stdin=stdin, env=env, stream=True)
    # The outer shell has no stderr while it waits, or it would report a command that was killed.
    # Its trap runs only when the command has ended, so a cancel waits for the command's cleanup.
    # It cannot tell a cancel from the command's `kill 0`, so after a signal, we end the mark.
    whole = f"""{mark_functions(path)}\
trap 'pf_failed; exit 143' TERM
trap : INT QUIT
pf_begin
pf_got_term=
trap 'pf_got_term=yes' TERM
{{ (exec 2>&9 9>&-
{script}
); pf_code=$?; }} 9>&2 2>/dev/null
if [ $pf_code != 0 ]; then pf_failed; exit $pf_code; fi
if [ -n "$pf_got_term" ]; then pf_failed; echo {marker}{signalled} >&2; exit 0; fi
pf_done
pf_exists || echo {marker} >&2
"""
    result = await replace(ctx, output=output).exec(whole, stdin=stdin, env=env, stream=True)
    stderr, was_signalled, rest = result.stderr.partition(f"{marker}{signalled}\n".encode())
    if was_signalled:
        end = f"{mark_functions(path)}pf_done\npf_exists"
        if (await ctx.exec(end, short=True, is_change=True)).exit_code:
            ctx.pipeline.on_still_pending()
    return replace(result, stderr=(stderr + rest).replace(f"{marker}\n".encode(), b""))
