"""The commands sent to a work shell: its start-up text and each operation.

An operation takes one write and one round trip. Its output is framed by markers with a random token
that only the work shell knows, so output cannot contain one by accident. Scripts are passed in the
environment, because other accounts can read arguments.
"""

from __future__ import annotations

import base64
import hashlib
import re
import secrets
from collections.abc import Iterable, Mapping, Sequence

from preflight.errors import Reason, TargetError
from preflight.scripting.posix import compact
from preflight.targets.posix.background import RELEASE_OUTPUT, WAIT_FOR_READERS
from preflight.targets.posix.kill import MARK
from preflight.targets.posix.lease import CLOCK

MAX_INLINE_BYTES = 64 * 1024
"""The largest file that is sent with its script, in one round trip."""
MAX_SCRIPT_BYTES = 96 * 1024
"""Longer scripts are sent as files: an environment string holds at most 128 KiB."""
MAX_SHORT_SCRIPT_BYTES = 256 * 1024
"""The same for a ``short`` script. It needs no such string, but a shell reads its input slowly."""

_PARAGRAPH_BREAK = re.compile(rb"(\n\n+)")
_STORED_BYTES = range(200, 4096)  # the lengths of the paragraphs that a work shell keeps
_MAX_STORED = 200

RUN = "PREFLIGHT_RUN"
_NAME = re.compile(r"[A-Za-z_][A-Za-z0-9_]*\Z")

# Each script leads its own session. A child of a shell without job control is not a group leader,
# so setsid does not fork and the exit code is the script's.
#
# A script runs in the foreground, because `&` makes it ignore SIGINT and SIGQUIT, which dash and
# BusyBox cannot undo. There is no $! then, so the script's shell reports its own pid: to the work
# shell through a command substitution, and to the controller in the marker P. The control shell
# knows an operation as a child of the work shell, so where a pipeline has put a subshell between
# the two, the marker has the subshell's pid.
#
# Short scripts are our own, and run in the background. pf_end accepts only the pid of a new child.
_BOOT = compact(r"""
if command -v setsid >/dev/null 2>&1; then pf_setsid=setsid
elif command -v perl >/dev/null 2>&1; then pf_setsid='perl -MPOSIX=setsid -e setsid;exec@ARGV'
else pf_setsid=
fi
pf_begin='echo $$; exec >&3 3>&-; pf_run=$PREFLIGHT_RUN; set -- $PREFLIGHT_START'
pf_begin=$pf_begin'; pf_pid=$PPID; [ "$PPID" != "$2" ] || pf_pid=$$'
pf_begin=$pf_begin'; printf "\036%s P %s\n" "$1" "$pf_pid $3"; set --'
pf_begin=$pf_begin'; unset PREFLIGHT_RUN PREFLIGHT_START; export PREFLIGHT_LEADER=$PREFLIGHT_OP:$$:'
pf_run_text=$pf_begin'; eval "$pf_run"'
pf_run_file=$pf_begin'; exec sh "$pf_run"'
pf_last=
pf_printf=
if PATH=/dev/null printf %s '' 2>/dev/null; then pf_printf=' B'; fi
pf_decode=
# Writing to a dead connection raises PIPE. Exiting on it in the middle of a half-received command
# would skip the EXIT trap.
pf_cleanup() { :; }
trap 'trap "" HUP TERM; pf_cleanup 2>/dev/null || { sleep 1; pf_cleanup 2>/dev/null; }' EXIT
trap 'exit 1' HUP TERM
trap : PIPE
# Bash would send itself the SIGINT that has ended a command substitution.
trap : INT
# Arguments: token, deadline. Runs the function pf_request, or keeps it for a later deadline.
pf_start() {
  if pf_is_late "$2"; then
    printf '\036%s L %s\n' "$1" "$pf_now"
  else
    pf_request
    unset -f pf_request
  fi
}
# Runs the function pf_script, which finds stdout and stderr at 3 and 4. This shell has no stderr
# meanwhile, or it would report a script that was killed.
pf_run_script() {
  pf_held=
  {
    pf_group=$(pf_script)
    pf_code=$?
    case $pf_group in '' | 0* | 1 | *[!0-9]*) ;; *) pf_after_script "$1" "$pf_group" ;; esac
  } 3>&1 4>&2 2>/dev/null
  unset -f pf_script
  pf_report_end "$1"
}
pf_end() {
  pf_held=
  case $2 in '' | 0* | 1 | *[!0-9]* | "$pf_last") pf_code=126 ;; *) pf_wait "$@" ;; esac
  pf_report_end "$1"
}
pf_report_end() {
  printf '\036%s E %s\n' "$1" "$pf_code$pf_held"
  printf '\036%s\n' "$1" >&2
}
pf_wait() {
  pf_last=$2
  printf '\036%s P %s\n' "$1" "$2 $pf_now"
  { wait "$2"; pf_code=$?; } 2>/dev/null
}
# A lost connection can make a script fail at its next write, before the control shell has seen it
# running. Such a script is unfinished, so its group is killed. BusyBox's kill rejects --.
pf_after_script() {
  if [ "$pf_code" != 0 ] && kill -0 "-$2" && ! printf '\036%s ?\n' "$1"; then kill -KILL "-$2"; fi
  pf_release_output "$2"
}
# Stdin arrives as base64. Find a working decoder on first use: some BusyBox builds have no base64,
# and older macOS has no -d.
pf_find_decoder() {
  [ -z "$pf_decode" ] || return 0
  for pf_decode in 'base64 -d' 'base64 -D' 'openssl base64 -d' pf_awk; do
    [ "$(echo cGYK | $pf_decode 2>/dev/null)" != pf ] || return 0
  done
  pf_decode=
  echo 'the target has no base64, openssl or awk to decode input; install one' >&2
  return 1
}
pf_awk() {
  printf "$(awk 'BEGIN {
    alphabet = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/"
    for (i = 0; i < 64; i++) value[substr(alphabet, i + 1, 1)] = i
    for (i = 0; i < 256; i++) octal[i] = "\\" int(i / 64) int(i / 8) % 8 i % 8
  }
  { for (at = 1; at < length($0); at += 256) {
      part = substr($0, at, 256)  # BusyBox rescans the whole line for each character
      for (i = 1; i < length(part); i += 4) {
        for (n = j = 0; j < 4; j++) n = n * 64 + value[substr(part, i + j, 1)]
        text = octal[int(n / 65536)]
        if (substr(part, i + 2, 1) != "=") text = text octal[int(n / 256) % 256]
        if (substr(part, i + 3, 1) != "=") text = text octal[n % 256]
        printf "%s", text
      }
  } }')"
}
""")


def new_token() -> str:
    """Return 96 random bits as hex, which no output contains by accident."""
    return secrets.token_hex(12)


def quote(data: bytes) -> bytes:
    """Quote ``data`` for ``sh``. Raises :class:`TargetError` if it contains a NUL."""
    if b"\0" in data:
        raise TargetError("a script or variable cannot contain a NUL byte", Reason.INVALID_PARAMS)
    return b"'" + data.replace(b"'", b"'\\''") + b"'"


def boot_text(token: str, script: str = "") -> bytes:
    """Return the input that turns a new ``sh`` into a work shell and runs ``script``.

    Stdout carries login messages, the marker ``S clock``, the output of ``script``, and ``W pid``,
    followed by ``B`` if ``printf`` is built in. Stderr carries an empty marker.

    The work shell itself runs ``script``, which must neither exit nor change its environment.
    """
    run = f"{{ {script}\n}} </dev/null 2>/dev/null\n" if script else ""
    begin = f"pf_read_clock; printf '\\036{token} S %s\\n' \"$pf_now\"\n"
    ready = f"printf '\\036{token} W %s\\n' \"$$$pf_printf\"; printf '\\036{token}\\n' >&2\n"
    return (CLOCK + WAIT_FOR_READERS + RELEASE_OUTPUT + _BOOT + begin + run + ready).encode()


def cleanup_text(paths: Iterable[str]) -> bytes:
    """Return a command that makes the shell remove ``paths`` when it exits."""
    names = b" ".join(quote(path.encode("utf-8", "surrogateescape")) for path in paths)
    # They are usually gone by then, and testing that starts no process.
    remove = b'for pf_left; do [ -e "$pf_left" ] || continue; rm -rf -- "$@"; return; done'
    return b"pf_cleanup() { set -- " + names + b"; " + remove + b"; }\n"


def operation_text(
    token: str,
    op: str,
    script: str,
    *,
    env: Mapping[str, str] | None = None,
    stdin: bytes = b"",
    stdin_file: str = "",
    script_file: str = "",
    short: bool = False,
    codes_after_data: Sequence[int] = (),
    stored: dict[bytes, bytes] | None = None,
    deadline: str = "",
    has_follower: bool = False,
    is_follower: bool = False,
) -> bytes:
    """Return one complete command, including stdin, that runs ``script`` in a work shell.

    Stdout carries the marker ``P pid clock``, the output, and ``E code``, followed by ``H`` if a
    process still holds the output; stderr ends with an empty marker. The marker ``?`` only tests
    the connection. A ``short`` script runs in a subshell without its own process group, which
    halves the cost. Raises :class:`TargetError` for an invalid variable.

    If the command arrives after ``deadline``, the shell only prints the marker ``L clock``. It can
    then be started with :func:`start_text`.

    With ``codes_after_data``, a short script shares the shell's own input. It calls ``pf_ready`` to
    print the marker ``R``, and only then may raw data follow: earlier, the shell could read ahead
    into it. These exit codes promise that no data is left unread. After any other, the shell exits,
    so that it never takes the rest for commands.

    With ``stored``, the shell keeps the paragraphs of short scripts, so that each is sent once.
    It maps their hashes to their variables, and the returned command must then be sent.

    A command that ``is_follower`` does not start yet. The next one, which ``has_follower``, starts
    it after its own end, if it has succeeded and nothing holds its output.
    """
    variables = [assignment(MARK, op)]
    variables += [assignment(name, value) for name, value in (env or {}).items()]
    definitions = b""
    is_short = short and not script_file
    if is_short:
        source = quote(script.encode("utf-8", "surrogateescape"))
        if stored is not None:
            definitions, source = _store_paragraphs(source, stored)
        ready = f"pf_ready() {{ printf '\\036{token} R\\n'; }}; " if codes_after_data else ""
        text = f"( {ready}export ".encode() + b" ".join(variables) + b"; eval " + source + b")"
    else:
        variables.append(assignment(RUN, script_file or script))
        variables.append(f'PREFLIGHT_START="{token} $$ $pf_now"'.encode())
        body = "$pf_run_file" if script_file else "$pf_run_text"
        text = b" ".join(variables) + f' exec $pf_setsid sh -c "{body}" 2>&4 4>&-'.encode()
    is_piped = bool(stdin) and not stdin_file and not codes_after_data
    if is_piped:
        # Raw data after the command would be consumed as script text. A here-document needs a
        # temporary file in bash, which silently drops it on a full disk.
        encoded = quote(base64.encodebytes(stdin).rstrip(b"\n"))
        text = b"echo " + encoded + b" | $pf_decode | " + text
    elif not codes_after_data:
        text += b" <" + quote((stdin_file or "/dev/null").encode("utf-8", "surrogateescape"))
    if codes_after_data:
        # A background command gets /dev/null as its input before its own redirections apply.
        codes = "|".join(map(str, codes_after_data))
        end = f"pf_end {token} $!; case $pf_code in {codes}) ;; *) exit 1 ;; esac"
        text = b"{ " + text + f" <&3 3<&- & }} 3<&0; {end}".encode()
    elif is_short:
        text += f" & pf_end {token} $!".encode()
    else:
        # During a cancel, the subshell of a pipeline must wait for the script's own clean-up.
        trap = b"trap : TERM; " if is_piped else b""
        text = b"pf_script() { " + trap + text + f"; }}; pf_run_script {token}".encode()
    if is_piped:
        text = b"if pf_find_decoder; then " + text + f"; else pf_end {token} ''; fi".encode()
    if is_follower:
        return definitions + b"pf_follower() { " + text + b"; }\n"
    if has_follower:
        text += b'; [ "$pf_code$pf_held" != 0 ] || pf_follower'
    if not deadline:
        return definitions + text + b"\n"
    return definitions + b"pf_request() { " + text + b"; }\n" + start_text(token, deadline)


def start_text(token: str, deadline: str) -> bytes:
    """Return the command that starts the latest operation, unless it arrives after ``deadline``."""
    return f"pf_start {token} {deadline}\n".encode()


def _store_paragraphs(quoted: bytes, stored: dict[bytes, bytes]) -> tuple[bytes, bytes]:
    """Return the assignments of new paragraphs, and a word equal to ``quoted`` that uses them."""
    definitions, pieces = b"", _PARAGRAPH_BREAK.split(quoted[1:-1])
    for index, paragraph in enumerate(pieces):
        if len(paragraph) not in _STORED_BYTES:
            continue
        key = hashlib.sha256(paragraph).digest()
        if key not in stored and len(stored) < _MAX_STORED:
            stored[key] = b"pf_p%d" % len(stored)
            definitions += b"%s='%s'\n" % (stored[key], paragraph)
        if key in stored:
            pieces[index] = b"'\"$%s\"'" % stored[key]
    return definitions, b"'" + b"".join(pieces) + b"'"


def assignment(name: str, value: str) -> bytes:
    """Return ``NAME='value'``."""
    if not _NAME.match(name):
        raise TargetError(f"{name!r} is not a valid variable name", Reason.INVALID_PARAMS)
    return name.encode() + b"=" + quote(value.encode("utf-8", "surrogateescape"))
