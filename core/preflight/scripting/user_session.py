"""Let a command reach the bus, sound server and display of the account that it has become.

sudo sets none of their variables. They are looked up for each command, in its own script, because
an earlier task may have started or restarted the session.

sudo also keeps the current folder, even if the account cannot enter it.
"""

from __future__ import annotations

import re
import shlex

from preflight.advice import Advice
from preflight.interfaces.target import Become

# Variables that are set already stay. The display is that of the account's first process whose
# display still exists; a compositor without clients has only its socket.
_ENTER = r"""eval "$(
  exec 2>/dev/null </dev/null
  runtime=${XDG_RUNTIME_DIR:-/run/user/$(id -u)}
  if [ -z "$XDG_RUNTIME_DIR" ] && [ -O "$runtime" ]; then echo "export XDG_RUNTIME_DIR=$runtime"; fi
  if [ -z "$DBUS_SESSION_BUS_ADDRESS" ] && [ -S "$runtime/bus" ]; then
    echo 'export DBUS_SESSION_BUS_ADDRESS="unix:path=$XDG_RUNTIME_DIR/bus"'
  fi
  [ -z "${DISPLAY+set}${WAYLAND_DISPLAY+set}" ] || exit
  has_display() {
    if [ -n "$WAYLAND_DISPLAY" ]; then cd "$runtime" && [ -S "$WAYLAND_DISPLAY" ]; return; fi
    number=${DISPLAY#:}
    [ -r "${XAUTHORITY:-/}" ] && grep -q "/.X11-unix/X${number%.*}\$" /proc/net/unix
  }
  names='DISPLAY|XAUTHORITY|WAYLAND_DISPLAY|SWAYSOCK'
  for file in $(grep -ls DISPLAY= /proc/[0-9]*/environ | sort -t/ -k3n); do
    [ -O "$file" ] || continue
    exports=$(tr '\0\n' '\n ' <"$file" | sed -nE "s/^($names)=([^']*)\$/export \1=\${\1-'\2'}/p")
    if (eval "$exports" && has_display); then printf '%s\n' "$exports"; break; fi
  done
  for name in wayland-0 wayland-1; do
    [ ! -S "$runtime/$name" ] || echo "export WAYLAND_DISPLAY=\${WAYLAND_DISPLAY-$name}"
  done
)"
"""
# The empty folder is read-only, so that writing to a relative path still fails instead of ending up
# where nobody looks. It stays, because a daemon may be using it. Anybody can create that name, so
# the test is repeated once the folder is entered, and can no longer be swapped for a link.
_LEAVE_CLOSED_FOLDER = """\
pf_is_locked() {{ [ -d "$1" ] && [ ! -L "$1" ] && [ -O "$1" ] && [ ! -w "$1" ]; }}
[ -x . ] || for pf_empty in /tmp/{name} /dev/shm/{name} /var/tmp/{name}; do
  [ -e "$pf_empty" ] || mkdir -m 500 "$pf_empty" 2>/dev/null || :
  pf_is_locked "$pf_empty" || continue
  cd "$pf_empty" && pf_is_locked . && break
  echo "$pf_empty was replaced while it was entered" >&2
  exit 126
done
"""
_NO_DISPLAY = re.compile(r"(?i)(can't|cannot|unable to|failed to) (open|connect to) display")
_NO_SERVICES = re.compile(
    r"""Failed\ to\ connect\ to\ (user\ scope\ bus|bus:\ (No\ medium|\$DBUS))
    |pa_context_connect\(\)\ failed | Could\ not\ connect\ to\ PipeWire""",
    re.VERBOSE,
)


def in_session(script: str, become: Become | None, *, has_folder: bool = False) -> str:
    """Return ``script`` with the session's variables, if it becomes an account other than root.

    Unless the script ``has_folder`` of its own, it leaves a folder that the account cannot enter.
    """
    if not (user := _account(become)):
        return script
    leave = _LEAVE_CLOSED_FOLDER.format(name=shlex.quote(f"preflight-empty-{user}"))
    return ("" if has_folder else leave) + _ENTER + script


def session_hint(stderr: str, become: Become | None) -> str:
    """Return advice if a command has failed for lack of a session, or ""."""
    needs_display = _NO_DISPLAY.search(stderr)
    if not needs_display and not _NO_SERVICES.search(stderr):
        return ""
    if not (user := _account(become)):
        return "run it as the desktop's account: become: {user: NAME}" + Advice.EXEC_AS_USER
    if needs_display:
        return f"no desktop of {user} answers: log in as {user}"
    return f"no session of {user} answers: log in as {user}, or run loginctl enable-linger {user}"


def _account(become: Become | None) -> str:
    return "" if become is None or become.user in ("root", "0") else become.user
