"""A watchdog shell that kills local scripts if the engine itself is killed.

SIGKILL leaves the engine no time to clean up. Like a cancel, the watchdog signals each script's
group, which works without ``/proc``, and then runs the kill functions for detached processes. It
misses a script that is not yet registered, and processes that the engine's account may not signal.
"""

from __future__ import annotations

import contextlib
import os
import subprocess
from functools import cache

from preflight.system import pipes
from preflight.system.processes import TERM_S
from preflight.targets.posix.kill import MARK, STANDALONE_FUNCTIONS

# Only the engine holds the other end of stdin, so end of file means that it has exited. The loop is
# orphaned to init and needs no reaping. TMOUT would make bash time out the read.
_PROGRAM = f"""{STANDALONE_FUNCTIONS}
unset TMOUT
exec 3<&0
{{
    while read -r action group op; do
        case $action in
        add) set -- "$@" "$group:$op" ;;
        remove) for job; do shift; [ "${{job%:*}}" = "$group" ] || set -- "$@" "$job"; done ;;
        esac
    done
    [ $# -gt 0 ] || exit 0
    for job; do kill -s TERM -- "-${{job%:*}}"; done
    sleep {TERM_S:g}
    for job; do kill -s KILL -- "-${{job%:*}}"; done
    for job; do [ -z "${{job#*:}}" ] || pf_kill "${{job#*:}}" - 0 {round(TERM_S * 100)}; done
}} <&3 3<&- &
"""


def register(group: int, op: str) -> None:
    """Watch a process group and its operation, if any. The first call starts the watchdog."""
    _send(f"add {group} {op}\n")


def unregister(group: int) -> None:
    """Stop watching a process group."""
    _send(f"remove {group}\n")


def start_lock_holder() -> subprocess.Popen[bytes]:
    """Start a process that outlives a killed engine just as long as its scripts may."""
    argv = ["sh", "-c", f"unset TMOUT; read -r _; exec sleep {TERM_S:g}"]
    quiet = subprocess.DEVNULL
    return subprocess.Popen(
        argv, stdin=subprocess.PIPE, stdout=quiet, stderr=quiet, start_new_session=True
    )


def _send(line: str) -> None:
    with contextlib.suppress(OSError):  # scripts still run without the watchdog
        pipes.write(_stdin(), line.encode())


@cache
def _stdin() -> int:
    reader, writer = os.pipe()
    # If another engine's script started this engine, cancelling it must not kill the watchdog.
    env = {name: value for name, value in os.environ.items() if name != MARK}
    with open(reader, "rb") as stdin, open(os.devnull, "wb") as devnull:
        argv = ["sh", "-c", _PROGRAM]
        subprocess.call(
            argv, stdin=stdin, stdout=devnull, stderr=devnull, start_new_session=True, env=env
        )
    pipes.register(writer)
    return writer
