"""Shell functions for the processes that a finished command has left running.

Those processes are never killed. They matter only while they hold the command's output: the task
may have to wait for the last of that output, and what they write later must be discarded.
"""

from __future__ import annotations

from preflight.scripting.posix import compact

FINISH_S = 10
"""How long a task waits for a process whose input has ended."""

# A process that holds the output and reads a pipe without writers, as in `tee >(gzip >log.gz)`, is
# finishing the command's work. The arguments of pf_wait_for_readers are the command's group, and
# the link targets of its stdout, stderr and, if known, stdin, such as pipe:[123]. Only descriptors
# 0 to 9 count, because sh keeps a copy of the old output above them while a redirection applies.
WAIT_FOR_READERS = f"pf_finish_s={FINISH_S}" + compact(r"""
pf_is_finishing() {
  for file in $(grep -lsE "\) [^ZX] [0-9]+ $1( -?[0-9]+){20,}\$" /proc/[0-9]*/stat); do
    fds=${file%stat}fd
    [ -p "$fds/0" ] && input=$(readlink "$fds/0") && [ "$input" != "${4-}" ] || continue
    ls -ld "$fds/"? | grep -qF -e "$2" -e "$3" || continue
    ls -l /proc/[0-9]*/fd/ | grep '^l.w' | grep -qF "$input" || return 0
  done
  return 1
}
pf_uptime() { IFS=. read -r now _ </proc/uptime; }
pf_wait_for_readers() (
  pf_uptime && limit=$((now + pf_finish_s))
  while pf_uptime && [ "$now" -le "$limit" ] && pf_is_finishing "$@"; do sleep 0.1 || sleep 1; done
) 2>/dev/null
""")
"""Defines ``pf_wait_for_readers``, which does nothing without ``/proc``."""

# All commands of a work shell share its output, which these functions find at descriptors 3 and 4.
#
# pf_is_output_held runs after every command, so it uses only built-in commands. It looks at the
# pids that were given out since the command's own pid $1, which also finds a daemon that has left
# the group. It then reads the newest pid again, since a daemon may fork and exit in the meantime.
# If the descriptors of a process are hidden, as after sudo, it counts if it is in the command's
# session. Without /proc, or if the pids have wrapped around, any process in the group counts.
# The kernel skips pids that are in use, so the range may also contain this shell, or the SSH server
# that reads its output. Neither counts. The flags of a descriptor that only reads end in 0.
#
# Opening a pipe through /proc gives a new reading end, which prevents SIGPIPE after the SSH server
# has closed its own. pf_discard_output must not read the end of the command's output, so it first
# waits for the end of the shell's input. Each cat exits together with the last writer of its pipe.
RELEASE_OUTPUT = compact(r"""
pf_only_reads() {
  { read -r _ && read -r _ pf_flags; } <"${1%/*}info/${1##*/}" && [ -z "${pf_flags##*0}" ]
}
pf_may_hold_output() {
  [ -e "/proc/$2" ] && [ "$2" != $$ ] || return 1
  # A new process may move its descriptors during the first round, or hide them by starting sudo.
  for pf_round in 1 2; do
    for pf_fd in "/proc/$2/fd/"*; do
      [ "$pf_fd" -ef /proc/$$/fd/3 ] || [ "$pf_fd" -ef /proc/$$/fd/4 ] || continue
      pf_only_reads "$pf_fd" || return 0
    done
  done
  [ ! -e "/proc/$2/cwd" ] && read -r pf_stat <"/proc/$2/stat" || return 1
  set -- "$1" ${pf_stat##*) }
  [ "$2" != Z ] && [ "$5" = "$1" ]
}
pf_is_output_held() {
  pf_seen=$1 pf_newest=
  while read -r _ _ _ _ pf_newest </proc/loadavg && [ "$pf_seen" -lt "$pf_newest" ]; do
    while [ "$pf_seen" -lt "$pf_newest" ]; do
      pf_seen=$((pf_seen + 1))
      if pf_may_hold_output "$1" "$pf_seen"; then return 0; fi
    done
  done
  [ "$pf_seen" != "$pf_newest" ] && kill -0 "-$1"
}
pf_discard_output() (
  [ -p /proc/$$/fd/3 ] && [ -p /proc/$$/fd/4 ] && cd / || exit
  exec 5</proc/$$/fd/3 6</proc/$$/fd/4 7<&0 >/dev/null 3>&- 4>&-
  $pf_setsid sh -c 'cat <&7; cat <&5 & exec cat <&6' &
)
pf_release_output() {
  for pf_delay in 02 05 1 1 2; do
    pf_is_output_held "$1" || return 0
    sleep "0.$pf_delay" || { sleep 1; break; }
  done
  pf_wait_for_readers "$1" "$(readlink /proc/$$/fd/3)" "$(readlink /proc/$$/fd/4)"
  pf_is_output_held "$1" || return 0
  pf_discard_output
  pf_held=' H'
}
""")
"""Defines ``pf_release_output PID`` for a work shell, which needs :data:`WAIT_FOR_READERS`.

It gives the command's last output half a second to arrive. If a process still holds the output
then, it sets ``$pf_held``, and the shell must get no further input.
"""

SHARE_OUTPUT = "[ -p /proc/$$/fd/1 ] && [ -p /proc/$$/fd/2 ] && (chmod a+r /proc/$$/fd/[12] 2>&-)"
"""Run before sudo, this lets ``pf_discard_output`` open the login's pipes as another account.

No third account gains access, because only a pipe's holders have a path to it.
"""
