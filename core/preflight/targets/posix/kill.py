"""Shell scripts that find and kill all processes of an operation on a POSIX target.

An *operation* is one script that we run on a target, and its *leader* is the process that runs it.
After a cancel or a lost connection, the leader and all that it has started must end, and nothing
else. We have no program on the target, so this is done with ``sh`` and ``/proc``.

The obvious ways miss processes:

- Closing the SSH channel stops only those that write to it.
- A signal to the leader's process group misses those that have left it, as daemons do.
- Following the leader's children misses orphans, which get a new parent.

So the leader gets the operation's random id in its environment, which even a daemon inherits. A
process with that id is *marked*. ``pf_kill``, in ``KILL_FUNCTIONS``, takes these steps:

1. List the processes that are no older than the operation (``pf_snapshot``).
2. Choose the *members*: the leader, its group and the marked processes. Add each member's children,
   and its group if it leads one. Repeat that until no more are found (``pf_find``).
3. Send them SIGTERM, and wait until they have ended or the grace period is over.
4. Search again, since they may have started others, and send SIGKILL. Do this up to three times.
5. Remove the file of a ``#!`` script, whose launcher could not do that if it got SIGKILL.
6. Report the last signal that was needed, and the members that have survived.

This may run as root, where a wrong signal can stop the machine. So it signals single pids, never
a group, and never pid 1 or 2, the control shell or its ancestors. A pid can be reused, so a process
is known by its pid and start time, and ``pf_send`` reads the time again before each signal.
An orphan that has both left the group and cleared its environment is not found.

Over SSH, the *work shell* that runs an operation is busy waiting for it. So a second one, the
*control shell*, runs ``_CONTROL_LOOP`` and does the killing:

    controller's requests and heartbeats ──┐
                                           ├──→ pf_serve ──→ pf_kill
    a tick at each heartbeat's interval ───┘

A lost connection may leave the input open, so ``pf_serve`` also counts the ticks since the last
heartbeat. Once the controller is gone, it kills all running operations. :func:`control_program`
lists the requests. The local target needs no control shell, and uses ``STANDALONE_FUNCTIONS``.

Plain ``sh`` has no arrays or local variables. Functions therefore leave their results in global
variables. A list is a string like `` 12 34 ``, which ``case`` searches, and ``IFS=:`` with
``set --`` splits a record into ``$1``, ``$2`` and so on. See also docs/internals/adr/0006.
"""

from __future__ import annotations

import secrets
from collections.abc import Awaitable, Callable, Sequence

import msgspec

from preflight.control import current_kill_event
from preflight.scripting.posix import SCRIPT_FOLDER, SCRIPT_PLACES, compact
from preflight.system.cancellation import wait_unless
from preflight.system.processes import TERM_S

MARK = "PREFLIGHT_OP"
"""The environment variable through which processes inherit their operation's id."""
LEADER_MARK = "PREFLIGHT_LEADER"
"""A command exports ``id:pid:`` in this variable, so that its daemons can be told from itself."""

_REMOVE_SCRIPT = f"""
pf_remove_script() {{
  pf_is_op "$1" || return 0
  set +f
  for pf_place in {SCRIPT_PLACES}; do
    pf_file=$pf_place/{SCRIPT_FOLDER}$1
    if [ -O "$pf_file" ]; then rm -rf -- "$pf_file"; fi
  done
  set -f
}}
"""

KILL_FUNCTIONS = compact(_REMOVE_SCRIPT) + compact(r"""
pf_mark=PREFLIGHT_OP
pf_newline='
'
pf_proc=/proc
# The pids that are never signalled: init, and the parent of the kernel's threads.
pf_protected=' 1 2 '
pf_min_start=0
# The work shell's pid and start time. All start times are clock ticks since the boot.
pf_shell=
pf_shell_start=

# Accepts a pid or group above 1. Group 0 holds a container's pid 1, and so leads to everything.
pf_above_1() {
  case $1 in '' | 0* | 1 | *[!0-9]*) return 1 ;; esac
  [ "${#1}" -le 10 ]
}

# Parses a stat file after its last ')', which a process name cannot forge. The loop is six times as
# fast in dash as ${1##...}.
pf_fields() {
  pf_tail=$1
  while :; do
    case $pf_tail in *') '*) pf_tail=${pf_tail#*') '} ;; *) break ;; esac
  done
  [ "$pf_tail" != "$1" ] || return 1
  set -- $pf_tail
  [ $# -ge 20 ] || return 1
  pf_state=$1 pf_ppid=$2 pf_pgrp=$3 pf_start=${20}
  case $pf_ppid$pf_pgrp$pf_start in *[!0-9]*) return 1 ;; esac
}

# Sets pf_state, pf_ppid, pf_pgrp and pf_start for pid $1, or fails if it is gone.
pf_stat() {
  pf_above_1 "$1" || return 1
  pf_text=
  {
    while IFS= read -r pf_part || [ -n "$pf_part" ]; do
      pf_text="$pf_text $pf_part"
    done <"$pf_proc/$1/stat"
  } 2>/dev/null
  pf_fields "$pf_text"
}

# Sets pf_rows to " pid:ppid:group:start:state" for each process started at $1 or later.
pf_snapshot() {
  pf_oldest=$1 pf_rows=
  set +f
  pf_all=$(cat "$pf_proc"/[0-9]*/stat 2>/dev/null)
  set -f
  IFS=$pf_newline
  set -- $pf_all
  IFS=' '
  for pf_row do
    pf_pid=${pf_row%% *}
    pf_above_1 "$pf_pid" && pf_fields "$pf_row" || continue
    [ "$pf_start" -ge "$pf_oldest" ] || continue
    case $pf_protected in *" $pf_pid "*) continue ;; esac
    case $pf_state in Z | X) continue ;; esac
    pf_rows="$pf_rows $pf_pid:$pf_ppid:$pf_pgrp:$pf_start:$pf_state"
  done
}

# Accepts an operation id of 16 hex digits; a shorter one would match others as a prefix.
pf_is_op() {
  case $1 in *[!0-9a-f]*) return 1 ;; esac
  [ "${#1}" -eq 16 ]
}

# Sets pf_marked to the pids in pf_rows whose environment has operation id $1.
pf_find_marked() {
  pf_marked=' '
  pf_is_op "$1" || return 0
  pf_files=
  for pf_row in $pf_rows; do pf_files="$pf_files $pf_proc/${pf_row%%:*}/environ"; done
  [ -n "$pf_files" ] || return
  for pf_file in $(grep -l -F -e "$pf_mark=$1" $pf_files 2>/dev/null | tr '\n' ' '); do
    pf_file=${pf_file%/environ}
    pf_marked="$pf_marked${pf_file##*/} "
  done
}

# Arguments: op, leader or -, earliest start, known " pid pid ". Sets pf_members to
# " pid:start:group" for each process of the operation.
pf_find() {
  pf_leader=- pf_set=$4 pf_members=
  if pf_above_1 "$2"; then pf_leader=$2; fi
  pf_snapshot "$3"
  pf_find_marked "$1"
  pf_changed=yes
  while [ -n "$pf_changed" ]; do
    pf_changed=
    for pf_row in $pf_rows; do
      IFS=:
      set -- $pf_row
      IFS=' '
      case $pf_members in *" $1:"*) continue ;; esac
      pf_related "$1" "$2" "$3" && pf_stat "$1" || continue
      [ "$pf_start" = "$4" ] && pf_related "$1" "$pf_ppid" "$pf_pgrp" || continue
      pf_set="$pf_set$1 "
      pf_members="$pf_members $1:$4:$pf_pgrp"
      pf_changed=yes
    done
  done
}

# Arguments: pid, ppid, group. Tests whether the process belongs to the operation. Called twice,
# because a process name with a newline can forge a snapshot row, but not what pf_stat reads.
pf_related() {
  case "$pf_set$pf_marked" in *" $1 "*) return 0 ;; esac
  if [ "$1" = "$pf_leader" ] || [ "$3" = "$pf_leader" ]; then return 0; fi
  if pf_above_1 "$2"; then case $pf_set in *" $2 "*) return 0 ;; esac; fi
  if pf_above_1 "$3"; then case $pf_set in *" $3 "*) return 0 ;; esac; fi
  return 1
}

# Arguments: signal, "pid:start:group". Verifies the process again, then signals it.
pf_send() {
  pf_name=$1
  IFS=:
  set -- $2
  IFS=' '
  pf_stat "$1" || return 0
  [ "$pf_start" = "$2" ] && [ "$pf_pgrp" = "$3" ] && [ "$pf_start" -ge "$pf_min_start" ] || return 0
  case $pf_protected in *" $1 "*) return 0 ;; esac
  kill -s "$pf_name" "$1" 2>/dev/null
}

# Sets pf_survivors to the processes in pf_members that are still running, excluding zombies.
pf_alive() {
  pf_survivors=
  for pf_row in $pf_members; do
    pf_pid=${pf_row%%:*} pf_rest=${pf_row#*:}
    pf_stat "$pf_pid" && [ "$pf_start" = "${pf_rest%%:*}" ] || continue
    case $pf_state in Z | X) continue ;; esac
    pf_survivors="$pf_survivors $pf_pid"
  done
  [ -n "$pf_survivors" ]
}

# Waits up to $1 hundredths of a second for the processes in pf_members to exit.
pf_wait() {
  pf_budget=$1 pf_delay=1
  while pf_alive; do
    [ "$pf_budget" -gt 0 ] || return 1
    if sleep "0.0$pf_delay" 2>/dev/null; then
      pf_budget=$((pf_budget - pf_delay))
    else
      # This sleep accepts only whole seconds.
      sleep 1
      pf_budget=$((pf_budget - 100))
    fi
    if [ "$pf_delay" -lt 5 ]; then pf_delay=$((pf_delay + 1)); fi
  done
}

pf_shell_alive() { pf_stat "$pf_shell" && [ "$pf_start" = "$pf_shell_start" ]; }

# Tests whether $1 leads operation $2, and sets pf_since to its start time. A leader has the
# operation's id, or is a child of the work shell that is younger than this shell.
pf_is_leader() {
  pf_stat "$1" || return 1
  case $pf_protected in *" $1 "*) return 1 ;; esac
  pf_since=$pf_start pf_parent=$pf_ppid
  if [ "$pf_parent" = "$pf_shell" ] && [ "$pf_since" -ge "$pf_own_start" ] && pf_shell_alive; then
    return 0
  fi
  pf_is_op "$2" && grep -q -F -e "$pf_mark=$2" "$pf_proc/$1/environ" 2>/dev/null
}

# Sets pf_since to the start time of the oldest process with operation id $1, or to pf_own_start.
pf_oldest_marked() {
  pf_since=$pf_own_start
  pf_snapshot 0
  pf_find_marked "$1"
  for pf_row in $pf_rows; do
    IFS=:
    set -- $pf_row
    IFS=' '
    case $pf_marked in *" $1 "*) if [ "$4" -lt "$pf_since" ]; then pf_since=$4; fi ;; esac
  done
}

# Arguments: op, leader or -, earliest start, grace in hundredths of a second. Sends TERM, waits,
# sends KILL, and reports the survivors.
pf_kill() {
  pf_op=$1 pf_op_leader=$2 pf_min_start=$3 pf_signal=none pf_known=' ' pf_survivors=
  pf_find "$pf_op" "$pf_op_leader" "$pf_min_start" ' '
  if [ -n "$pf_members" ] && [ "$4" -gt 0 ]; then
    pf_signal=SIGTERM
    for pf_row in $pf_members; do pf_send TERM "$pf_row"; done
    pf_wait "$4"
  fi
  for pf_round in 1 2 3; do
    # A survivor stays a member, even if the parent through which it was found has ended.
    pf_alive
    pf_known="$pf_survivors "
    pf_find "$pf_op" "$pf_op_leader" "$pf_min_start" "$pf_known"
    [ -n "$pf_members" ] || break
    pf_signal=SIGKILL
    for pf_row in $pf_members; do pf_send KILL "$pf_row"; done
    pf_wait 55
  done
  pf_remove_script "$pf_op"
  pf_alive
  pf_reply D "$pf_op" "$pf_signal$pf_survivors"
}
""")


HEARTBEAT_S = 10.0
"""Seconds between the controller's heartbeats."""
MISSED_BEATS = 4
"""The controller is considered gone after this many missed heartbeats."""

_CONTROL_LOOP = compact(r"""
set -f
unset TMOUT  # bash would time out a read, which looks like a lost connection
LC_ALL=C
export LC_ALL
IFS=' '
trap '' HUP INT TERM PIPE

pf_reply() { printf '\036%s %s\n' "$pf_token" "$*"; }

# Protect this shell and its ancestors, such as sshd.
pf_stat $$ || { pf_reply N; exit 0; }
pf_own_start=$pf_start
pf_protected=" 1 2 $$ "
pf_ancestor=$PPID
while pf_stat "$pf_ancestor"; do
  pf_protected="$pf_protected$pf_ancestor "
  pf_ancestor=$pf_ppid
done

# Serves the controller's requests. pf_ops lists registered operations as " op:leader:start".
# Three verbs come from the end of this script: C is the start, T is a tick, and Z the end of the
# controller's input.
pf_serve() {
  { IFS=' ' read -r pf_self pf_rest; } </proc/self/stat && pf_protected="$pf_protected$pf_self "
  pf_ops= pf_missed=0 pf_quit=
  while IFS=' ' read -r pf_verb pf_arg1 pf_arg2 pf_arg3; do
    case $pf_verb in
      C) pf_reply C "$pf_self" ;;
      H) pf_missed=0 ;;
      T)
        pf_missed=$((pf_missed + 1))
        [ "$pf_missed" -lt "$pf_limit" ] || break
        ;;
      W) if pf_stat "$pf_arg1"; then pf_shell=$pf_arg1 pf_shell_start=$pf_start; fi ;;
      R) pf_is_leader "$pf_arg2" "$pf_arg1" && pf_ops="$pf_ops $pf_arg1:$pf_arg2:$pf_since" ;;
      E) pf_unregister "$pf_arg1" ;;
      K)
        pf_above_1 "$pf_arg3" || pf_arg3=0
        # In the background, so that heartbeats and a forced kill are read during the grace period.
        {
          pf_above_1 "$pf_arg2" || pf_hang_up
          pf_resolve "$pf_arg1" "$pf_arg2"
          pf_kill "$pf_arg1" "$pf_arg2" "$pf_since" "$pf_arg3"
        } </dev/null &
        ;;
      Q) pf_quit=yes; break ;;
      Z) break ;;
    esac
  done
  if [ -z "$pf_quit" ]; then pf_kill_all; fi
}

pf_unregister() {
  pf_kept=
  for pf_row in $pf_ops; do
    case $pf_row in "$1":*) ;; *) pf_kept="$pf_kept $pf_row" ;; esac
  done
  pf_ops=$pf_kept
}

# An operation without a known leader may still be queued in the work shell's input. Make the shell
# exit before it runs anything else; whatever it has started by then can be found.
pf_hang_up() {
  pf_shell_alive || return 0
  kill -s HUP "$pf_shell"
  sleep 0.05 2>/dev/null
}

# Sets pf_since and pf_arg2 for operation $1 from its registration, its leader $2 or its marker.
pf_resolve() {
  for pf_row in $pf_ops; do
    case $pf_row in "$1:$2":*) pf_since=${pf_row##*:}; return ;; esac
  done
  if ! pf_is_leader "$2" "$1"; then pf_arg2=- && pf_oldest_marked "$1"; fi
}

# The controller is gone: kills the registered operations that are still running, and the work
# shell's children. One that has finished keeps its daemons, even if its result was never received.
pf_kill_all() {
  for pf_entry in $pf_ops; do
    pf_members=${pf_entry#*:}
    pf_alive || pf_unregister "${pf_entry%%:*}"
  done
  if pf_shell_alive; then
    pf_snapshot "$pf_own_start"
    for pf_row in $pf_rows; do
      IFS=:
      set -- $pf_row
      IFS=' '
      [ "$2" = "$pf_shell" ] || continue
      case "$pf_ops " in *":$1:$4 "*) continue ;; esac
      # A subshell does not show the mark, but its children do.
      pf_files=$pf_proc/$1/environ
      for pf_child in $pf_rows; do
        case ${pf_child#*:} in "$1":*) pf_files="$pf_files $pf_proc/${pf_child%%:*}/environ" ;; esac
      done
      pf_arg1=$(grep -a -h -o -e "$pf_mark=[0-9a-f]*" $pf_files 2>/dev/null)
      pf_arg1=${pf_arg1%%"$pf_newline"*}
      pf_ops="$pf_ops ${pf_arg1#*=}:$1:$4"
    done
  fi
  for pf_row in $pf_ops; do
    IFS=:
    set -- $pf_row
    IFS=' '
    pf_kill "${1:--}" "$2" "$3" 100 </dev/null &
  done
  wait
}

# Plain sh has no read timeout, so one subshell forwards the controller's lines and another ticks.
# USR1 stops the ticker, because a login file may have made TERM impossible to trap.
{
  (
    trap 'if [ -n "$pf_sleep" ]; then kill -s KILL "$pf_sleep"; fi; exit 0' USR1
    while :; do
      sleep "$pf_interval" &
      pf_sleep=$!
      wait "$pf_sleep"
      pf_sleep=
      echo T || exit 0
    done
  ) </dev/null 2>/dev/null &
  pf_ticker=$!
  echo C
  while IFS= read -r pf_line; do printf '%s\n' "$pf_line" || break; done
  kill -s USR1 "$pf_ticker"
  wait "$pf_ticker"
  echo Z
} 2>/dev/null | pf_serve 2>/dev/null
exit 0
""")


def control_program(token: str, *, heartbeat_s: float = HEARTBEAT_S) -> str:
    """Return the control shell's script, which kills operations on request or on a disconnect.

    Requests are lines on stdin:

    - ``W pid`` names the work shell.
    - ``R op leader`` registers an operation, and ``E op`` unregisters it.
    - ``K op leader grace`` kills one after ``grace`` hundredths of a second. With the leader
      ``-``, it also keeps the operation from starting.
    - ``H`` is a heartbeat, and ``Q`` quits. End of file without ``Q``, or ``MISSED_BEATS`` missed
      heartbeats, kills every running operation.

    Replies are markers on stdout: ``C pid`` when ready, ``N`` if there is no ``/proc``, and
    ``D op signal survivor...`` for each killed operation. The process ``pid`` ends once the
    controller is gone and its operations have been killed, even if the connection seems open.
    """
    settings = f"pf_token={token} pf_interval={heartbeat_s:g} pf_limit={MISSED_BEATS}"
    return f"{KILL_FUNCTIONS}{settings}{_CONTROL_LOOP}"


STANDALONE_FUNCTIONS = (
    KILL_FUNCTIONS + """set -f; IFS=' '; export LC_ALL=C; pf_reply() { echo "$3"; }\n"""
)
"""The kill functions for use outside a control shell. ``pf_kill`` prints ``signal survivor...``."""


def new_operation_id() -> str:
    """Return a random id in the format that the kill functions require."""
    return secrets.token_hex(8)


async def kill_with_grace(kill: Callable[[int], Awaitable[None]]) -> None:
    """Call ``kill`` with the grace period, in hundredths of a second.

    A forced kill skips or interrupts that call, and calls ``kill(0)`` instead.
    """

    async def kill_gracefully() -> bool:
        await kill(round(TERM_S * 100))
        return True

    if not await wait_unless(current_kill_event(), kill_gracefully()):
        await kill(0)


class KillResult(msgspec.Struct, frozen=True):
    """The last signal that was needed, or ``none``, and the pids that were still alive."""

    how: str = "none"
    survivors: list[int] = []

    @classmethod
    def parse(cls, fields: Sequence[str]) -> KillResult:
        how, *pids = fields or ["none"]
        return cls(how, [int(pid) for pid in pids if pid.isdigit()])


def strongest_signal(first: str, second: str) -> str:
    """Return the more forceful of two outcomes, or the first if neither is a signal."""
    return max(first, second, key=lambda how: {"SIGTERM": 1, "SIGKILL": 2}.get(how, 0))
