"""Build the shell script that inspects a path.

:func:`path_script` joins the steps that a module needs. The steps share these shell variables:

==============  =================  ===========================================================
variable        set by             meaning
==============  =================  ===========================================================
``$p``          ``path_script``    the path
``$expected``   ``path_script``    the hash that the file should have, ``any``, or nothing
``$kind``       ``_KIND``          ``file``, ``directory``, ``other`` or ``missing``
``$hash``       each hash step     the file's SHA-256, or nothing while that is unknown
``$stat``       ``path_script``    whether the mode is wanted, until ``_STAT`` stores it here
``$stat_size``  ``_STAT``          the file's size, if ``stat`` has reported it
``$report``     ``add``            the lines ``key=value`` that have not been printed yet
==============  =================  ===========================================================

The output is the report, a NUL byte, and the real path. The content of a small file comes before
the NUL byte, after the line ``content:``. ``state.py`` parses the output.
"""

from __future__ import annotations

import shlex

from preflight.interfaces.module import TaskContext
from preflight.interfaces.target import SHARES_SHELL
from preflight.module_support.params import quote_path
from preflight.module_support.paths.homes import FIND_HEIR, HEIR_NAME
from preflight.module_support.script_output import assign
from preflight.scripting.posix import (
    FAST_SUM,
    FIND_HASH,
    FOLLOW,
    IS_MISSING,
    STAT_AND_SIZE,
    SUM,
    compact,
)

MAX_SHOWN_BYTES = 64 * 1024
"""The size above which a file is not fetched for a diff."""

ANY = "any"
"""Used instead of an expected hash to fetch a small file whatever it contains."""

GUARDED = 3
"""The exit code of a script that refuses to remove a protected path."""

NO_NAME = 4
"""The exit code of a script that cannot find a user or group; stderr names it."""

HIDDEN = 5
"""The exit code of a script that cannot tell whether its path exists."""

# Defines add, which appends a line to the report, and hidden, which gives up. Each write would
# become a network packet, so the report is collected and printed once.
_REPORT = f"""{IS_MISSING}{FOLLOW}\
LC_ALL=C; export LC_ALL
report= hash=
add() {{ report="$report$1
"; }}
hidden() {{ printf "%s\\n" "$1" >&2; exit {HIDDEN}; }}
"""

# Sets $kind, and reports what would prevent creating or replacing $p. Ancestors are reported by
# their number of levels above $p.
_KIND = compact(r"""
# Only a read-only file system or chattr +i stops root from writing.
unwritable() { add "unwritable_parent=$1"; [ "$(id -u)" != 0 ] || add read_only=yes; }
if [ -d "$p" ]; then kind=directory
elif [ -f "$p" ]; then kind=file
elif [ -e "$p" ]; then kind=other
else kind=missing
fi
[ -L "$p" ] && add link=yes
add "kind=$kind"
if [ $kind = missing ]; then
  dir=$p levels=0
  while [ -n "$dir" ] && [ "$dir" != . ] && [ ! -e "$dir" ] && [ ! -L "$dir" ]; do
    dir=${dir%/*} levels=$((levels + 1))
  done
  [ $levels -le 1 ] || add missing_parents=yes
  if [ $levels = 0 ]; then  # a link, which exists even if its destination is hidden
    is_missing "$p" || add unreadable=yes
  elif [ "$dir" = . ] || [ -d "$dir/" ] && [ ! -x "$dir/" ]; then
    hidden "${dir:-/}: Permission denied"
  elif [ $levels != 1 ] || [ ! -d "$dir/" ]; then  # the usual case needs no process
    is_missing "$p" || hidden "$cause"
  fi
  if [ -L "$dir" ] && [ ! -e "$dir" ]; then
    path=$dir
    [ $levels = 0 ] && follow || add "dangling_link=$levels"
  elif [ -n "$dir" ] && [ "$dir" != . ] && [ ! -d "$dir" ]; then
    add "non_directory=$levels"
  else
    [ -w "${dir:-/}" ] || unwritable $levels
    [ ! -g "$dir/" ] || add in_setgid_folder=yes
  fi
else
  dir=${p%/*}
  [ -w "${dir:-/}" ] || unwritable 1
fi
""")
_UMASK = '[ $kind != missing ] || add "umask=$(umask)"'

# Reports who could still use the file $p if this account, which is not root, replaced it.
#
# A new file gets its folder's group if the folder is setgid, on BSD, and on a file system without
# owners. If the folder has the file's group, only the file systems that are listed here are
# therefore known to lose that group. On any other, the write itself finds out.
_FORESEE_ACCESS = r"""
loses_group() {
  [ ! -G "$p" ] || return 1
  case " $(id -G) " in *" $gid "*) return 1 ;; esac
  [ "${4:-}" = "$gid" ] || return 0
  [ ! -g "$dir" ] || return 1
  case $(stat -f -c %T "$dir" 2>/dev/null) in
    ext* | xfs | btrfs | f2fs | zfs | tmpfs | overlay* | nfs) return 0 ;;
  esac
  return 1
}
foresee_access() {
  user=${stat#*:*:*:} gid=${stat#*:*:}
  user=${user%:*} gid=${gid%%:*} path=$p
  follow; dir=${path%/*}/
  listing=$(cd "$dir" 2>/dev/null && ls -ldn .)
  case $listing in d????w* | d???????w*) add in_shared_folder=yes ;; esac
  if loses_group $listing; then
    add loses_group=yes
    case $(ls -Lld "$p") in ??????????+*) add has_acl=yes ;; esac
  elif [ ! -O "$p" ] && groups=$(id -G -- "$user" 2>/dev/null); then
    case " $groups " in *" $gid "*) ;; *) add owner_outside_group=yes ;; esac
  fi
}
"""

# Reports the mode and owner if they are asked for, or if the file is to be written.
_STAT = compact(f"""{STAT_AND_SIZE}{_FORESEE_ACCESS}
if [ "$kind" != missing ] && {{ [ -n "$stat" ] || [ "$hash" != "$expected" ]; }}; then
  read_stat "$p"
  add "stat=$stat"
  # The group of our own file matters only if it has other rights than everybody else.
  at_risk= bits=0${{stat%%:*}}
  if [ ! -O "$p" ]; then at_risk=yes
  elif [ $kind = file ] && [ ! -G "$p" ] && [ $((((bits >> 3) ^ bits) & 7)) != 0 ]; then
    [ -n "$expected" ] && [ "$hash" = "$expected" ] || at_risk=yes
  fi
  # Owning / implies root, and testing that starts no process.
  if [ -n "$at_risk" ] && [ ! -O / ] && [ "$(id -u)" != 0 ]; then
    [ -O "$p" ] || add cannot_chmod=yes
    [ $kind != file ] || foresee_access
  fi
fi
""")

# Reports whether a folder above $p keeps other accounts out.
_PRIVATE_FOLDER = compact(r"""
path=$p; follow; dir=${path%/*}
while [ ! -d "$dir/" ] && [ "$dir" != "${dir%/*}" ]; do dir=${dir%/*}; done
dir=$(cd -P "$dir/" 2>/dev/null && pwd) || dir=
while [ -n "$dir" ]; do
  case $(ls -ld "$dir") in d????????[-T]*) add in_private_folder=yes; break ;; esac
  dir=${dir%/*}
done
""")

# Sets $hash, unless it is known already, or any content is wanted.
_HASH = f"""
if [ "$kind" != file ]; then :
elif [ ! -r "$p" ]; then hash=; add unreadable=yes
else{FIND_HASH}\
  [ "$expected" = any ] || [ -n "$hash" ] || [ -z "$sum" ] || hash=$($sum <"$p")
  hash=${{hash%% *}}
  add "sha256=$hash"
fi
"""

# Prints the report, and then a small file that does not have the expected hash.
#
# The shell reads a short file faster than cat starts. Because the shell drops NUL bytes, the text
# counts only if it has the file's size. Only a built-in printf may get the text, because other
# accounts can read a program's arguments.
_CONTENT = compact(r"""
print_short_file() {
  [ "${stat_size:-0}" -gt 0 ] && [ "$stat_size" -le 2048 ] || return
  unset line text; line= text=
  while IFS= read -r line && [ "${#text}" -le "$stat_size" ]; do text="$text$line
"; done <"$p"
  text=$text$line
  [ "${#text}" = "$stat_size" ] && PATH=/dev/null printf %s "$text"
} 2>/dev/null
if [ "$kind" = file ] && [ -r "$p" ] && [ "$hash" != "$expected" ] &&
  [ "${stat_size:-$(wc -c <"$p")}" -le "$max_bytes" ]; then
  printf '%scontent:
' "$report"
  report=
  print_short_file || cat <"$p" || exit 1
fi
""")

# Reports the size and hash of a file that is too large to be printed.
# The report is empty if it has been printed with the content of a small file.
_LARGE_FILE = r"""
if [ "$kind" = file ] && [ -r "$p" ] && [ -n "$report" ]; then
  size=${stat_size:-$(wc -c <"$p")}
  add "size=${size##* }"
  [ -z "$sum" ] || [ "$size" -gt "$max_hashed_bytes" ] || hash=$($sum <"$p")
  add "sha256=${hash%% *}"
fi
"""

# Sets $signature, which changes with the file $p. With timestamps in whole seconds, a file that has
# just been written could change again unnoticed, so it has none.
SIGNATURE = r"""
signature=$({ stat -L -c '%i %s %Y %Z %.9Z' "$p" ||
  stat -L -f'%i %z %m %c %Fc' "$p"; } 2>/dev/null)
case $signature in
  '' | *.*[1-9]*) ;;
  *) ctime=${signature% *}; [ $(($(date +%s) - ${ctime##* })) -gt 2 ] || signature= ;;
esac
"""

# Sets $hash if the file still has the signature that it had when it was last read. Otherwise,
# a file of more than 4 MiB (8192 blocks) is worth the start of the faster tool.
_KNOWN_HASH = f"""{SIGNATURE}add "signature=$signature"
[ -z "$signature" ] || [ "$signature" != "$1" ] || hash=$2
if [ -z "$hash" ] && [ -n "$(find -L "$p" -size +8192 2>/dev/null)" ]; then{FAST_SUM}fi
"""

# Reports the unfinished transfers next to $p that this account could remove.
_STAGING_FOLDERS = r"""
path=$p; follow; names=
for dir in "${path%/*}"/.preflight-partial-*; do
  [ ! -d "$dir" ] || [ ! -w "$dir" ] || [ ! -w "${path%/*}/" ] || names="$names/${dir##*/}"
done
add "staging_folders=${names#/}"
"""

# Asks the nearest folder that exists, and only if the file is to be written.
_FREE_SPACE = r"""
if [ "$hash" != "$expected" ]; then
  path=$p; follow; dir=$path
  while [ -n "$dir" ] && [ "$dir" != . ] && [ ! -d "$dir" ]; do dir=${dir%/*}; done
  add "free_kib=$(df -Pk "$dir/" 2>/dev/null |
    { read -r _; read -r _ all _ free _ && [ "$all" -gt 0 ] && echo "$free"; } 2>/dev/null)"
fi
"""

# This comes last because it changes the working directory. Two slashes follow the last folder that
# exists.
_REAL_PATH = (
    FIND_HEIR
    + r"""
path=$p; follow; dir=$path
while [ -n "$dir" ] && [ "$dir" != . ] && [ ! -d "$dir" ]; do dir=${dir%/*}; done
if cd -P "$dir/" 2>/dev/null; then
  path=$PWD/${path#"$dir"}
  [ $kind != missing ] || { find_heir; add "heir=$heir"; }
fi
"""
    + f'[ $kind != missing ] || [ -z "$heir" ] || add "heir_name={HEIR_NAME}"'
    + r"""
printf "%s\000%s" "$report" "$path"
"""
)


def path_script(
    path: str,
    ctx: TaskContext,
    *,
    sha256: str | None = None,
    stat: bool = True,
    guard: str = "",
    known: tuple[str, str] | None = None,
    staging_folders: bool = False,
    free_space: bool = False,
    private_folder: bool = False,
    new_folder_mode: bool = False,
    isolated: bool = False,
    after_hash: str = "",
    max_hashed_bytes: int = 0,
) -> str:
    """Return the script that inspects ``path``, and its content if ``sha256`` is expected.

    Without ``stat``, the mode and owner are read only if the content differs, which saves a process
    on the target. ``guard`` runs first, and may exit with ``GUARDED`` or ``NO_NAME``; set
    ``isolated`` if it reads the working directory. ``known`` is a remembered signature and digest.
    ``after_hash`` can read ``$kind`` and ``$hash``, and ``add`` to the report. With ``ANY`` and
    ``max_hashed_bytes``, a file that is too large to be shown is reported with its size, and up to
    that size with its hash.
    """
    variables = assign(expected=sha256, max_bytes=MAX_SHOWN_BYTES, stat=stat)
    header = SHARES_SHELL if path.startswith("/") and not isolated else ""
    steps = [header + guard, f"p={quote_path(path)} {variables}", _REPORT]
    if sha256 or known is not None:
        steps.append(SUM)
    if known is not None:
        steps.append(f'set -- {shlex.join(known)}\nif [ -f "$p" ]; then{_KNOWN_HASH}fi')

    # Look at the path's surroundings, and at its kind.
    if staging_folders:
        steps.append(_STAGING_FOLDERS)
    if ctx.unapplied:  # an earlier task of this dry run may grant the missing access
        steps.append("add assume_access=yes")
    if private_folder:
        steps.append(_PRIVATE_FOLDER)
    steps.append(_KIND)
    if new_folder_mode:
        steps.append(_UMASK)

    # Look at its content and permissions.
    if sha256:
        steps += [_HASH + after_hash, _STAT, _CONTENT]
        if max_hashed_bytes:
            steps.append(f"max_hashed_bytes={max_hashed_bytes}{_LARGE_FILE}")
    else:
        if after_hash:
            steps.append(after_hash)
        if stat:
            steps.append(_STAT)

    if free_space:
        steps.append(_FREE_SPACE)
    steps.append(_REAL_PATH)
    return "\n".join(steps)


def digest_script(path: str) -> str:
    """Return a script that prints a file's SHA-256 first, and starts no process but the tool."""
    return f'{SUM}\n[ -n "$sum" ] && exec $sum <{quote_path(path)}'
