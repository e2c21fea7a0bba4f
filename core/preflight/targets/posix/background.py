"""Decide what happens to the processes that a script leaves in its process group.

A process that holds the script's output is killed, since nobody reads that output any more. All
others keep running. Only descriptors 0 to 9 count: while a redirection applies, ``sh`` keeps a
copy of the old output above them.
"""

from __future__ import annotations

from preflight.scripting.posix import compact

FIRST_SIGNAL_CODE = 128
"""From this exit code on, a signal has ended the script, as in a cancel. Nothing is kept then."""

# The arguments of pf_end_background are the group, and the link targets of the script's stdout and
# stderr, such as pipe:[123]. It prints K if it has killed a program, W if only a shell that was
# waiting for another killed process, and otherwise a hyphen.
#
# A tee passes on what it reads, so its input counts as the script's output too. The tee gets time
# to finish after its writers are gone. The scan is also repeated because a shell may start another
# child just before it is killed. A process that ignores SIGHUP was started with nohup, and so was
# meant to stay, whatever its name. Without /proc, the holders are unknown, so nothing is kept.
END_BACKGROUND = compact(r"""
pf_pids() { grep -lsE "\) [^ZX] $1( -?[0-9]+){20,}\$" /proc/[0-9]*/stat | cut -d/ -f3; }
pf_ignores_hup() { grep -qs '^SigIgn:.*[13579bdf]$' "/proc/$1/status"; }
pf_holds() { ls -ld "/proc/$1/fd/"? | grep -qF "$outputs"; }
pf_is_tee() { grep -qx tee "/proc/$1/comm" && [ -p "/proc/$1/fd/0" ]; }
pf_is_shell() { readlink "/proc/$1/exe" | grep -qE '/((a|ba|da|m?k|z)?sh|busybox)$'; }
pf_loss() {
  if pf_ignores_hup "$1" && ! pf_ignores_hup $$; then echo K; return; fi
  grep -qxE 'sleep|tail' "/proc/$1/comm" && return
  children=$(pf_pids "$1")
  if [ -n "$children" ] && pf_is_shell "$1"; then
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
$3" losses=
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
