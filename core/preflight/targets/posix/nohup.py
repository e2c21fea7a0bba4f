"""Keep the processes that a script has started with ``nohup``, when the rest of its group goes.

``nohup`` leaves only one trace: the process ignores SIGHUP. Some programs, such as Node, undo even
that, so it also counts if the script has the word ``nohup``. The decision is made for the whole
process group, because a program's children and the rest of its pipeline must stay with it.
A process that holds the script's output is always killed, since nobody reads that output any more.
"""

from __future__ import annotations

import re

from preflight.scripting.posix import compact

FIRST_SIGNAL_CODE = 128
"""From this exit code on, a signal has ended the script, as in a cancel. Nothing is kept then."""

# Arguments: the group, "nohup" if the script has that word, and the link targets of the script's
# stdout and stderr, such as pipe:[123]. Prints nothing if the caller must kill the whole group.
# Otherwise it prints "kept", or "killed" if it has also killed a process. The subshell that only
# waits for a kept process, as in `cd app && nohup ./app >log 2>&1 &`, does not count.
KEEP_NOHUP = compact(r"""
pf_ignores_hup() { grep -qs '^SigIgn:.*[13579bdf]$' "/proc/$1/status"; }
pf_keep_nohup() (
  nohup=$2 holders= parents= result=kept
  for file in $(grep -lsE "\) [^ZX] [0-9]+ $1( -?[0-9]+){20,}\$" /proc/[0-9]*/stat); do
    pid=${file%/stat}
    pid=${pid#/proc/}
    if ls -l "/proc/$pid/fd" | grep -qF -e "$3" -e "$4"; then
      holders="$holders $pid"
    else
      parents="$parents $(sed -n 's/^PPid:[^0-9]*//p' "/proc/$pid/status") "
      if pf_ignores_hup "$pid" && ! pf_ignores_hup $$; then nohup=nohup; fi
    fi
  done
  [ -n "$parents" ] && [ -n "$nohup" ] || exit 0
  for pid in $holders; do
    case $parents in *" $pid "*) ! pf_ignores_hup "$pid" ;; *) false ;; esac || result=killed
    kill -KILL "$pid"
  done
  echo "$result"
) 2>/dev/null
""")


def nohup_word(script: str) -> str:
    """Return the second argument of ``pf_keep_nohup`` for a script."""
    return "nohup" if "nohup" in script and re.search(r"\bnohup\s", script) else ""
