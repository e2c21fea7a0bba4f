"""Store a task's script in a private file on a POSIX target, for as long as it is needed."""

from __future__ import annotations

import shlex

from preflight.scripting.posix import SCRIPT_FOLDER, SCRIPT_PLACES

NO_PLACE = "preflight: no place for the script"
"""The last line on stderr if no folder can hold the script."""

# The script is stored in a private folder, in the first place that can hold and execute it. If no
# place can execute it, the program still reads it, and only `exec "$0"` fails. BusyBox's `test -x`
# knows nothing of noexec, so the test is to run the file while it is still empty. The owner of a
# runtime or home folder could swap the script, so those of other accounts are skipped. Where printf
# is not built in, its arguments would show the script to other accounts.
#
# The program runs in the foreground, because `&` would make it ignore SIGINT and SIGQUIT. The traps
# therefore wait for its end. If that takes a SIGKILL, the kill functions remove the folder.
# The program's own exit code counts after a signal, since `kill 0` reaches this shell too.
_RUN = """\
pf_source={source}
pf_print() {{
  if PATH=/dev/null printf %s '' 2>/dev/null; then printf %s "$pf_source"; else cat <<END
$pf_source
END
  fi
}}
pf_store() {{
  pf_folder=$1/{folder}$PREFLIGHT_OP
  mkdir -m 700 "$pf_folder" || {{ pf_folder=; return 1; }}
  pf_file=$pf_folder/script
  if true >"$pf_file" && {{ chmod 700 "$pf_file" && "$pf_file" || [ "$2" = readable ]; }}; then
    pf_print >"$pf_file" && return
  fi
  rm -rf "$pf_folder"
  pf_folder=
  return 1
}}
pf_folder=
trap '[ -z "$pf_folder" ] || rm -rf "$pf_folder"' EXIT
trap 'exit 143' TERM HUP INT
for pf_need in executable readable; do
  for pf_place in {places}; do
    case $pf_place in
      "${{TMPDIR:-/tmp}}" | /dev/shm | /var/tmp) ;;
      *) [ -O "$pf_place" ] || continue ;;
    esac
    case $pf_place in /*) ;; *) pf_place=$PWD/$pf_place ;; esac
    pf_store "$pf_place" $pf_need 2>/dev/null && break 2
  done
done
pf_was_signalled=
trap 'pf_was_signalled=yes' TERM HUP
trap : INT QUIT
{{ (exec 2>&9 9>&-
if [ -z "$pf_folder" ]; then
{otherwise}
fi
{start}
); pf_code=$?; }} 9>&2 2>/dev/null
[ -z "$pf_folder" ] || [ $pf_code != 0 ] || for pf_left in "$pf_folder"/* "$pf_folder"/.[!.]*; do
  [ -e "$pf_left" ] && [ "$pf_left" != "$pf_file" ] || continue
  printf '\\n%s %s\\n' "preflight-warning: ${{pf_left##*/}} is deleted with the script's" \\
    'temporary folder: to keep such a file, write it to working_dir, and not next to $0' >&2
  break
done
{keep}
exit $pf_code
"""

# What the script has left running may not have opened the file yet, as in `nohup "$0" worker &`.
# Such a process has the file's path in its environment, or after sudo in its arguments. Both are
# empty in the middle of an exec, so any process in that state counts too: its stat file shows
# memory, but no code. The second round finds what has changed its state during the first.
_IS_IN_USE = rf"""
pf_is_in_use() {{
  for pf_round in 1 2; do
    grep -qsF "{SCRIPT_FOLDER}$PREFLIGHT_OP/script" /proc/[0-9]*/environ /proc/[0-9]*/cmdline ||
      grep -qsE '\) [RD]( [^ ]+){{19}} [1-9][0-9]* [0-9]+ [0-9]+ 0 ' /proc/[0-9]*/stat && return
  done
  return 1
}}
"""

# A detached shell removes the folder $1 once the file is unused, after a day, or at a shutdown.
_REMOVE_LATER = rf"""{_IS_IN_USE}
cd /
{{
  trap 'rm -rf "$1"' EXIT
  trap exit TERM HUP
  pause=1 waited=0
  while sleep $pause && [ $((waited += pause)) -lt 86400 ] && pf_is_in_use; do
    [ $pause -ge 60 ] || pause=$((pause + 1))
  done
}} &
"""

_KEEP_WHILE_IN_USE = f"""{_IS_IN_USE}
if [ -n "$pf_folder" ] && [ -z "$pf_was_signalled" ] && pf_is_in_use; then
  setsid sh -c {shlex.quote(_REMOVE_LATER)} sh "$pf_folder" </dev/null >/dev/null 2>&1 && pf_folder=
fi
"""


def run_from_file(script: str, start: str, *, may_reopen: bool, otherwise: str = "") -> str:
    """Return the ``sh`` commands that store ``script`` in ``$pf_file``, and then run ``start``.

    If the script ``may_reopen`` its file, the file outlives the processes that it leaves running.
    If no folder can hold the file, the commands in ``otherwise`` run, or the script fails.
    """
    return _RUN.format(
        source=shlex.quote(script),
        folder=SCRIPT_FOLDER,
        places=SCRIPT_PLACES,
        otherwise=otherwise or f"echo '{NO_PLACE}' >&2; exit 126",
        start=('export PREFLIGHT_SCRIPT="$pf_file"\n' if may_reopen else "") + start,
        keep=_KEEP_WHILE_IN_USE if may_reopen else "",
    )
