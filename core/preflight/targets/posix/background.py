"""Decide what happens to the processes that a script leaves in its process group.

A process that holds the script's output is killed, unless it is about to finish. All
others keep running. Only descriptors 0 to 9 count: while a redirection applies, ``sh`` keeps a
copy of the old output above them.
"""

from __future__ import annotations

from preflight.scripting.posix import compact

FIRST_SIGNAL_CODE = 128
"""From this exit code on, a signal has ended the script, as in a cancel. Nothing is kept then."""
FINISH_S = 10
"""How long a process whose input has ended may take to finish."""

# The arguments of pf_end_background are the group, and the link targets of the script's stdout,
# stderr and, if known, stdin, such as pipe:[123]. It prints K if it has killed a program, W if only
# a shell that was waiting for another killed process, and otherwise a hyphen.
#
# A process that reads a pipe without writers, as in `tee >(gzip >log.gz)`, is probably finishing
# its work, and so gets FINISH_S first. A shell with a pipe as its input is never just a watchdog.
#
# A tee passes on what it reads, so its input counts as the script's output too. The tee gets time
# to finish after its writers are gone. The scan is also repeated because a shell may start another
# child just before it is killed. A process that ignores SIGHUP was started with nohup, and so was
# meant to stay, whatever its name. Without /proc, the holders are unknown, so nothing is kept.
END_BACKGROUND = f"pf_finish_s={FINISH_S}" + compact(r"""
pf_pids() { grep -lsE "\) [^ZX] $1( -?[0-9]+){20,}\$" /proc/[0-9]*/stat | cut -d/ -f3; }
pf_ignores_hup() { grep -qs '^SigIgn:.*[13579bdf]$' "/proc/$1/status"; }
pf_holds() { ls -ld "/proc/$1/fd/"? | grep -qF "$outputs"; }
pf_is_tee() { grep -qx tee "/proc/$1/comm" && [ -p "/proc/$1/fd/0" ]; }
pf_is_shell() { readlink "/proc/$1/exe" | grep -qE '/((a|ba|da|m?k|z)?sh|busybox)$'; }
pf_reads_pipe() {
  [ -p "/proc/$1/fd/0" ] && input=$(readlink "/proc/$1/fd/0") && [ "$input" != "$own_input" ]
}
pf_is_finishing() {
  for pid in $(pf_pids "[0-9]+ $1"); do
    pf_reads_pipe "$pid" && pf_holds "$pid" || continue
    ls -l /proc/[0-9]*/fd/ | grep '^l.w' | grep -qF "$input" || return 0
  done
  return 1
}
pf_uptime() { IFS=. read -r now _ </proc/uptime; }
pf_loss() {
  if pf_ignores_hup "$1" && ! pf_ignores_hup $$; then echo K; return; fi
  grep -qxE 'sleep|tail' "/proc/$1/comm" && return
  children=$(pf_pids "$1")
  if [ -n "$children" ] && pf_is_shell "$1" && ! pf_reads_pipe "$1"; then
    for child in $children; do pf_is_tee "$child" || ! pf_holds "$child" || echo W; done
  elif pf_holds "$1"; then echo K
  fi
}
pf_end_background() (
  if [ ! -r /proc/self/stat ]; then
    ps -A -o pgid= -o comm= | grep "^ *$1 " | grep -qvE '[ /](sleep|tail|(ba|z)?sh|<defunct>)$' ||
      { kill -KILL "-$1"; echo W; }
    exit
  fi
  outputs="$2
$3" own_input=${4-} losses=
  pf_uptime && limit=$((now + pf_finish_s))
  while pf_uptime && [ "$now" -le "$limit" ] && pf_is_finishing "$1"; do sleep 0.1 || sleep 1; done
  for round in 1 2 3 4 5 6 7 8 9; do
    holders= tees= members=$(pf_pids "[0-9]+ $1")
    for pid in $members; do
      pf_is_tee "$pid" && pf_holds "$pid" && input=$(readlink "/proc/$pid/fd/0") || continue
      tees="$tees $pid" outputs="$outputs
$input"
    done
    for pid in $members; do
      pf_holds "$pid" && ! pf_is_tee "$pid" || continue
      holders="$holders $pid" losses=$losses$(pf_loss "$pid")
    done
    [ -n "$holders$tees" ] || break
    kill -KILL $holders || sleep 0.3
  done
  kill -KILL $tees && losses=W$losses
  case $losses in *K*) echo K ;; *W*) echo W ;; *) echo - ;; esac
) 2>/dev/null
""")
"""Defines ``pf_end_background``. If it prints nothing, the caller must kill the whole group."""
