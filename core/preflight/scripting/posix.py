"""Shell functions shared by modules and transports.

A work shell keeps each long paragraph that it receives, so blank lines decide what is sent only
once. A batch of checks escapes single quotes twice, so the functions for checks use double quotes.
"""

from __future__ import annotations

import re
import shlex
from collections.abc import Iterable, Mapping

from preflight.interfaces.transfers import LockoutError
from preflight.warnings import NamedWarning, Warn


def compact(script: str) -> str:
    """Return one of our scripts without the comment lines and indentation that only readers need.

    It does not parse quotes, so it must not be given a user's text.
    """
    lines = (line.lstrip(" ") for line in script.splitlines(keepends=True))
    return "".join(line for line in lines if not line.startswith("#"))


_HELD_BACK = ("PATH", "HOME", "TMPDIR", "XDG_STATE_HOME")
_HELD_BACK_PREFIXES = ("LD_", "DYLD_")


def hold_back(env: Mapping[str, str] | None) -> tuple[str, dict[str, str]]:
    """Split a command's variables into ``export`` commands, and those that are safe to set early.

    The variables that choose programs, libraries and folders must not reach what we run before and
    after the command. The exports end without a newline, so a script keeps its line numbers.
    """
    exports, others = "", dict[str, str]()
    for name, value in (env or {}).items():
        is_library_setting = name.startswith(_HELD_BACK_PREFIXES) and name.isidentifier()
        if name in _HELD_BACK or is_library_setting:
            exports += f"export {name}={shlex.quote(value)}; "
        else:
            others[name] = value
    return exports, others


SCRIPT_PLACES = '"${TMPDIR:-/tmp}" /run/user/* /dev/shm /var/tmp "${HOME:-/tmp}"'
"""Where a ``#!`` script may be stored while it runs, in order of preference."""
SCRIPT_FOLDER = "preflight-script-"
"""With the operation's id, the name of that script's folder, so that a kill can remove it."""


def join_writes(block_bytes: int) -> str:
    """Return a filter that passes its input on in blocks, since each write becomes a packet.

    The ``dd`` of uutils garbles a pipe without ``fullblock``. Some others refuse that flag.
    """
    return (
        f"{{ dd bs={block_bytes} iflag=fullblock || "
        f"case $? in 1) dd obs={block_bytes} ;; 127) cat ;; *) false ;; esac; }} 2>/dev/null"
    )


# The BSD form of stat has its format attached to -f here and in all other scripts. GNU and BusyBox
# reject that, whereas with a space they would print details of the file system.
STAT = compact(r"""
# Print mode:uid:gid:user:group of $1, following links. Some BusyBox builds lack stat.
stat_of() {
  stat -L -c %a:%u:%g:%U:%G "$1" 2>/dev/null ||
    stat -L -f%Mp%Lp:%u:%g:%Su:%Sg "$1" 2>/dev/null ||
    ls -Lldn "$1" 2>/dev/null | {
      read -r bits _ uid gid _ || exit 1
      mode=0
      for weight in 256 128 64 32 16 8 4 2 1; do
        bits=${bits#?}
        case $bits in [rwxst]*) mode=$((mode + weight)) ;; esac
        case $weight$bits in
          64[sS]*) mode=$((mode + 2048)) ;;
          8[sS]*) mode=$((mode + 1024)) ;;
          1[tT]*) mode=$((mode + 512)) ;;
        esac
      done
      names=$(ls -Lld "$1" | { read -r _ _ user group _; echo "$user:$group"; })
      printf "%o:%s:%s:%s\n" "$mode" "$uid" "$gid" "$names"
    }
}
""")
"""Defines ``stat_of``, whose argument must not start with a hyphen."""

STAT_AND_SIZE = STAT + compact(r"""
# A plain command in $( ) costs one process; a function would cost two.
read_stat() {
  if stat=$(stat -L -c %s:%a:%u:%g:%U:%G "$1" 2>/dev/null); then
    stat_size=${stat%%:*} stat=${stat#*:}
  else
    stat=$(stat_of "$1") stat_size=
  fi
}
""")
"""Defines ``read_stat``, which sets ``$stat`` to ``stat_of``, and ``$stat_size`` if it can."""

FOLLOW = compact(r"""
# Resolve the links at the end of $path; fail if the result has no parent directory. Older macOS
# lacks readlink -f.
follow() {
  hops=0
  while [ -L "$path" ] && [ "$hops" -lt 40 ]; do
    hops=$((hops + 1)) next=$(readlink "$path" && echo .)
    next=${next%??}
    case $next in /*) path=$next ;; *) path=${path%/*}/$next ;; esac
  done
  [ ! -L "$path" ] && [ -d "${path%/*}/" ]
}
""")
"""Defines ``follow``, which requires a slash in ``$path``."""

IS_MISSING = compact(r"""
# Succeed if $1 is known not to exist. Otherwise, set $cause to the reason why that is unknown.
is_missing() {
  case $1 in /*) step=$1 ;; *) step=./$1 ;; esac
  while [ ! -d "${step%/*}/" ] && [ "${step%/*}" != "$step" ]; do step=${step%/*}; done
  if [ -r "${step%/*}/" ] && [ -x "${step%/*}/" ]; then
    for listed in "$step"*; do [ "$listed" = "$step*" ] && return; break; done
  fi
  cause=$(LC_ALL=C ls -dL "$1" 2>&1 >/dev/null) && return
  cause=${cause##*: }
  case $cause in "No such file"* | *"Not a directory"* | *[Ss]"ymbolic link"*) return ;; esac
  [ -x "${step%/*}/" ] || cause="${step%/*}: $cause"
  return 1
}
""")
"""Defines ``is_missing``, for a path that has failed ``test -e``.

That test also fails in a folder that the account cannot enter, and on a share that has gone away.
If the nearest folder can be listed and has no entry for the next step of the path, that settles it
without a process. Otherwise, the error of ``ls`` does.
"""

SUM = """
if command -v sha256sum >/dev/null 2>&1; then sum=sha256sum
elif command -v shasum >/dev/null 2>&1; then sum="shasum -a 256"
elif command -v openssl >/dev/null 2>&1; then sum="openssl dgst -sha256 -r"
else sum=
fi
"""
"""Sets ``$sum`` to a command that prints a SHA-256, or to nothing."""

FAST_SUM = """
! openssl dgst -sha256 -r </dev/null >/dev/null 2>&1 || sum='openssl dgst -sha256 -r'
"""
"""Prefers OpenSSL, which starts slowly but uses the processor's SHA instructions."""

_HASH_TOGETHER = """\
set --
for pf_path in {paths}; do [ ! -f "$pf_path" ] || set -- "$@" "$pf_path"; done
[ $# -lt 2 ] || pf_sums=$(sha256sum "$@" 2>/dev/null)
set --
"""

FIND_HASH = """
case "
${pf_sums-}
" in *"
$expected  $p
"*) hash=$expected ;; esac
"""
"""Sets ``$hash`` if :func:`hash_together` found the ``$expected`` one for the file ``$p``."""


def hash_together(paths: Iterable[str]) -> str:
    """Return the lines that hash several files with one process, for :data:`FIND_HASH`."""
    # A name with a newline could pose as the line of another file.
    words = [shlex.quote(path) for path in paths if path.startswith("/") and "\n" not in path]
    return _HASH_TOGETHER.format(paths=" ".join(words)) if len(words) > 1 else ""


# A missing sync, or a file system without fsync, is not an error. A failed write-back is.
#
# The sync of uutils flushes the whole machine unless it gets -d. Others would flush less with -d.
# It is known by its place in Debian and Ubuntu, since sync --version flushes everything on macOS.
FLUSH = r"""
uu_sync=/usr/lib/cargo/bin/coreutils/sync one_file=
[ ! -e $uu_sync ] || [ ! "$(command -v sync)" -ef $uu_sync ] || one_file=-d
flush() {
  case ${1:--f} in -f) ;; *) set -- $one_file "$@" ;; esac
  error=$(LC_ALL=C sync "$@" 2>&1) || case ${error##*: } in
    *space* | *quota* | *output\ error* | *I/O*) printf '%s\n' "$error" >&2; exit 95 ;;
    *) return 1 ;;
  esac
}
"""

# The group bits of a file with an ACL are the ACL's mask, so copying only the mode would give them
# to the whole group. GNU cp copies the ACL and the SELinux label. BusyBox neither copies an ACL nor
# shows it in ls, so there it takes getfacl and setfacl. Without them, the ACL is lost unnoticed.
# The cp of uutils succeeds, but copies an ACL only with all other extended attributes.
ACL = compact(r"""
acl_tool() ( PATH=$PATH:/usr/bin:/bin; exec "$@" ) 2>/dev/null
has_acl() {
  ls -Lldn -- "$@" | grep -q '^.\{10\}+' && return
  case $(acl_tool getfacl -cn -- "$@") in *mask::*) return 0 ;; esac
  return 1
}
copy_acl() {
  cp --attributes-only --preserve=all --no-preserve=ownership,timestamps,xattr -- "$1" "$2" \
    2>/dev/null && case $(cp --version) in *GNU*) has_copied_mode=yes; return 0 ;; esac
  has_acl "$1" "$2" || return 0
  acl=$(acl_tool getfacl -cn -- "$1") &&
    printf '%s\n' "$acl" | acl_tool setfacl --set-file=- -- "$2" && return
  cp --attributes-only --preserve=mode,xattr -- "$1" "$2" 2>/dev/null && return
  [ -n "$acl" ] || [ -z "${3:-}" ] || return 0
  fix=${acl:+remove the ACL}
  echo "$1: its ACL cannot be kept; install getfacl and setfacl, or ${fix:-set mode}" >&2
  return 1
}
""")
"""Defines ``has_acl FILE...``, and ``copy_acl FROM TO [MODE]``, which keeps a visible ACL or fails.

With the task's ``MODE``, it gives up an ACL that ``getfacl`` cannot read, such as that of macOS.
``copy_acl`` sets ``$has_copied_mode`` if ``TO`` is sure to have the read, write and execute bits.
"""

TRY_CHMOD = compact(r"""
try_chmod() {
  chmod "$@" 2>/dev/null || error=$(LC_ALL=C chmod "$@" 2>&1) || case ${error##*: } in
    *permitted* | *denied* | *supported* | *implemented*) ;;
    *) printf '%s\n' "$error" >&2; return 1 ;;
  esac
}
""")
"""Defines ``try_chmod``, for a mode that the task did not ask for.

It also succeeds on a disk that refuses ``chmod``, like a FAT stick or an SMB share.
"""


def mode_for_other_group(mode: int) -> int:
    """Return what a file may keep of ``mode`` while it has another group than the intended one.

    The group and all others get only the rights that both had, so that nobody gains any.
    """
    shared = (mode >> 3) & mode & 0o7
    return (mode & 0o700) | (shared << 3) | shared


_LOCKED_OUT = "locked-out="

# Gives the new file $2 the owner, group and ACL of the file $1, whose stat_of is $old. Sets $mode
# to $M or the old mode, for chmod, and $lost to the names that were not kept.
#
# An ACL brings the old mode with it. If that allows more than $mode, it first passes through an
# empty file and is narrowed there, so that nobody can open the new content in the meantime.
#
# chown clears setuid and setgid, so it runs before chmod. If it fails, those bits are dropped, and
# if the group is lost too, the mode is reduced as in mode_for_other_group.
#
# guard_access follows keep_access, before the rename. With $GUARD, it exits if the mode $2 would
# lock an account out of the file $1. $3 is set if the task states the mode, and $4 if it states the
# group. It is the shell's form of locks_out_owner and locks_out_group.
KEEP_ACCESS = compact(
    ACL
    + TRY_CHMOD
    + r"""
keep_access() {
  mode=${old%%:*} owner=${old#*:} lost=
  owner=${owner%:*:*}
  # If both files have this account's user and group, chown would change nothing.
  if [ -O "$1" ] && [ -G "$1" ] && [ -O "$2" ] && [ -G "$2" ]; then :
  elif ! chown "$owner" "$2" 2>/dev/null; then
    chgrp "${owner#*:}" "$2" 2>/dev/null
    new_owner=$(stat_of "$2")
    new_owner=${new_owner#*:}
    new_owner=${new_owner%:*:*}
    [ "$new_owner" = "$owner" ] || lost=${old#*:*:*:}
    case $lost in UNKNOWN:*) lost=$owner ;; esac
    case $mode in ????) mode=${mode#?} ;; esac
    if [ "${new_owner#*:}" != "${owner#*:}" ]; then
      shared=$(((0$mode >> 3) & 0$mode & 7))
      mode=$((0$mode >> 6))$shared$shared
    fi
  fi
  mode=${M:-$mode} model=${2%.tmp}0.tmp
  if [ $((0${old%%:*} & ~0$mode)) = 0 ]; then copy_acl "$1" "$2" "$M"; return; fi
  (
    trap 'rm -f -- "$model"' EXIT
    rm -f -- "$model" && (set -C; : >"$model") && copy_acl "$1" "$model" "$M" &&
      try_chmod "$mode" "$model" && copy_acl "$model" "$2" "$M"
  )
}
guard_access() {
  [ -n "$lost" ] && [ -n "${GUARD:-}" ] || return 0
  case $(ls -ld "${1%/*}/") in d????w* | d???????w*) needed=5 ;; *) needed=7 ;; esac
  had=0${old%%:*} gets=$(((0$2 >> 3) | 0$2))
  if [ -z "${4:-}" ] && groups=$(id -G -- "${lost%:*}" 2>/dev/null); then
    case " $groups " in *" ${new_owner#*:} "*) ;; *) gets=0$2 ;; esac
  fi
  case ${owner%:*} in
    0 | "${new_owner%:*}") ;;
    *) [ $(((had >> 6) & needed & 6 & ~gets)) = 0 ] || locked_out "owner ${lost%:*}" ;;
  esac
  [ -z "$3${4:-}" ] && [ "${new_owner#*:}" != "${owner#*:}" ] || return 0
  [ "${owner#*:}" = 0 ] && ! has_acl "$1" || had=$(((had >> 3) | had))
  case $lost in *:UNKNOWN) lost=$owner ;; esac
  [ $((had & needed & ~0$2)) = 0 ] || locked_out "group ${lost#*:}"
}
"""
    + f'locked_out() {{ echo "{_LOCKED_OUT}$1" >&2; exit 90; }}\n'
)

DIE = r"""
die() { printf '%s\n' "$1" >&2; exit 90; }"""

# Variables: $P the path, $M the mode or empty, $T the temporary name, $S the size in bytes.
# A symbolic link is followed, and an existing file keeps its mode and owner.
RESOLVE = compact(
    STAT_AND_SIZE
    + FOLLOW
    + DIE
    + r"""
umask 022
case $P in /*) path=$P ;; *) path=./$P ;; esac
if [ -L "$path" ]; then follow || die 'is a broken symbolic link'; fi
if [ -d "$path" ]; then die 'Is a directory'; fi
old=
if [ -e "$path" ]; then
  [ -f "$path" ] || die 'is not a regular file'
  read_stat "$path"
  old=$stat
  [ -n "$old" ] || die 'failed to read its mode and owner'
fi
folder=${path%/*}
[ -d "${folder:-/}" ] || mkdir -p -- "${folder:-/}" || exit 91
temporary=${folder:-}/$T
"""
)

# A pipe ends the same way whether its writer finished or failed, so check the size.
CHECK_SIZE = """\
[ "$(wc -c <"$temporary")" -eq "$S" ] || die 'the transfer is incomplete'
"""

OWNER_ERROR = "it belongs to another account, and only root can keep that owner"
_LOST_OWNER = "lost-owner="


def without_errno(stderr: str) -> str:
    """Remove the number with which uutils ends a message, so that it reads like GNU's."""
    return re.sub(r"(?m) \(os error \d+\)$", "", stderr)


def chmod_error(reason: str) -> str:
    """Return the cause of a failed write whose ``mode`` could not be set."""
    return f"chmod failed: {reason}; on a disk without modes, such as FAT or SMB, leave out mode"


def owner_warning(path: str, owner: str) -> NamedWarning:
    """Return the warning for a file that was replaced without its ``owner``."""
    problem = f"{path} belonged to {owner}, and only root could have kept that owner"
    return Warn.OWNER_NOT_KEPT.saying(
        f"{problem}: set become and owner to give it back", is_advisory=True
    )


def _needed_rights(*, in_shared_folder: bool) -> int:
    """In a shared folder, an account need not write to a file, because it can replace it."""
    return 0o5 if in_shared_folder else 0o7


def locks_out_owner(
    owner: str, old_mode: int, new_mode: int, *, in_group: bool, in_shared_folder: bool
) -> bool:
    """Return whether ``owner`` can no longer read or write a file that passes to another account.

    ``in_group`` says whether ``owner`` is in the new file's group. That is assumed of an ID without
    an account, such as a container's.
    """
    had = old_mode >> 6 & 0o6 & _needed_rights(in_shared_folder=in_shared_folder)
    gets = new_mode >> 3 | new_mode if in_group else new_mode
    return owner not in ("root", "0") and bool(had & ~gets)


def locks_out_group(gid: str, mode: int, *, has_acl: bool, in_shared_folder: bool) -> bool:
    """Return whether an account loses access to a file with ``mode`` that loses its group.

    Root's group has no member to lock out, but an ACL's accounts depend on the group's rights too.
    """
    had = mode >> 3 | mode if gid != "0" or has_acl else mode
    needed = _needed_rights(in_shared_folder=in_shared_folder)
    return bool(had & needed & ~mode_for_other_group(mode))


def lost_group_warning(path: str, group: str) -> NamedWarning:
    """Return the refusal to replace a file if accounts would lose access along with its group."""
    return Warn.OWNER_NOT_KEPT.saying(
        f"{path} belongs to the group {group}, and only root or a member could keep that group "
        "when it is replaced, so other accounts would lose access: set become: true, or set the "
        "group that the new file should have"
    )


def foreign_file_warning(path: str, owner: str, *, loses_access: bool) -> NamedWarning:
    """Return the warning for a file that is about to be replaced without its ``owner``."""
    problem = f"{path} belongs to {owner}, and only root could keep that owner when it is replaced"
    effect = f", so {owner} would lose access" if loses_access else ""
    text = f"{problem}{effect}: set become: true"
    return Warn.OWNER_NOT_KEPT.saying(text, is_advisory=not loses_access)


def expect_no_lockout(path: str, stderr: bytes) -> None:
    """Raise :class:`LockoutError` if ``guard_access`` has stopped a script."""
    text = stderr.decode("utf-8", "replace")
    if found := re.search(f"(?m)^{_LOCKED_OUT}owner (.+)", text):
        raise LockoutError(foreign_file_warning(path, found[1], loses_access=True))
    if found := re.search(f"(?m)^{_LOCKED_OUT}group (.+)", text):
        raise LockoutError(lost_group_warning(path, found[1]))


def access_warnings(path: str, stderr: bytes) -> list[NamedWarning]:
    """Return the warnings in the error output of a script that has replaced files at ``path``."""
    _, has_lost_owner, rest = stderr.decode("utf-8", "replace").partition(_LOST_OWNER)
    return [owner_warning(path, rest.partition("\n")[0])] if has_lost_owner else []


# Capturing a tool's errors takes a full fork, which costs half as much as the tool. So sync and mv
# are repeated for their message if they fail. Only a failed write-back does not fail again.
_STORE = """store() { LC_ALL=C sync $one_file "$1" || { ! flush "$1" || exit 95; }; }\n"""

# A mount point can only be written in place. If that fails, its old content is put back.
_OVERWRITE = r"""
overwrite() (
  backup=${temporary%.tmp}0.tmp
  trap 'rm -f -- "$backup" "$temporary"' EXIT
  umask 077
  cat <"$path" >"$backup" || exit
  cat <"$temporary" >"$path" && exit
  cat <"$backup" >"$path" || die 'the write failed, and left this mount point incomplete'
  exit 1
)
"""

# Renames $temporary over $path. If the owner cannot be kept, another account's private file is
# refused, and so is what guard_access forbids. Any other new owner is reported.
REPLACE = compact(
    FLUSH
    + _STORE
    + _OVERWRITE
    + KEEP_ACCESS
    + f"foreign='{OWNER_ERROR}' lost= has_copied_mode="
    + r"""
store "$temporary"
if [ -n "$M" ]; then mode=$M chmod=chmod; else mode=644 chmod=try_chmod; fi
if [ -n "$old" ]; then
  keep_access "$path" "$temporary" || exit 92
  [ -z "$lost" ] || [ "${new_owner%:*}" = "${owner%:*}" ] || [ -r "$path" ] || die "$foreign"
  guard_access "$path" "$mode" "$M"
fi
# Without $M, a lost owner and special bits, the mode that cp has copied is the final one.
if [ -z "$has_copied_mode" ] || [ -n "$M$lost" ] || [ "${#mode}" -gt 3 ]; then
  $chmod "$mode" "$temporary" || exit 92
fi
if ! mv -f -- "$temporary" "$path" 2>/dev/null &&
  ! error=$(LC_ALL=C mv -f -- "$temporary" "$path" 2>&1); then
  case $error in
    *busy*)  # written in place, the file keeps its owner
      [ -z "$lost" ] || mode=${M:-${old%%:*}} lost=
      overwrite && $chmod "$mode" "$path" || exit 93
      flush "$path" ;;
    *) printf '%s\n' "$error" >&2; exit 93 ;;
  esac
fi
store "$folder/"
"""
    + f'[ -z "$lost" ] || echo "{_LOST_OWNER}$lost" >&2\n'
)


COMMIT = (
    RESOLVE
    + r"""
trap 'rm -f -- "$temporary"' EXIT
"""
    + CHECK_SIZE
    + REPLACE
)
"""Rename the temporary file over the destination."""


# A daemon has inherited the pid of its command, and is neither that process nor in its group.
# Retries, because a lost connection's control shell needs up to a second to kill the operation.
_FIND_OPERATION = """
leader=PREFLIGHT_LEADER=$op
is_daemon() {
  status=$(cat "/proc/$pid/stat") && set -- ${status##*) }
  grep -q -F -e "$leader:$pid:" -e "$leader:$3:" "$file" && return 1
  grep -q -F -e "$leader:" "$file"
} 2>/dev/null
for attempt in 1 2 3 4 5; do
  pids=
  for file in $(grep -l -F -e "PREFLIGHT_OP=$op" /proc/[0-9]*/environ 2>/dev/null); do
    pid=${file#/proc/}
    pid=${pid%/environ}
    is_daemon || pids="$pids $pid"
  done
  [ -n "$pids" ] || break
  sleep 0.5 2>/dev/null || sleep 1
done
echo $pids
[ -r /proc/self/environ ] && echo searched
"""


def find_operation(operation_id: str) -> str:
    """Return a script that prints the pids of an operation, then ``searched`` if it could look.

    The daemons that the operation has started are left out.
    """
    return f"op={shlex.quote(operation_id)}{_FIND_OPERATION}"


MOUNT_TABLE = "/proc/self/mounts"

# mounts_in FOLDER FORMAT prints each mount point at or below a real path, without that prefix.
# Device numbers cannot tell: a bind mount may have its parent's, and a Btrfs subvolume has its own.
# Linux writes a space as \040, which printf needs as \0040. Other systems have only the command.
MOUNTS_IN = rf"""
mount_if_in() {{ case $3/ in "$1"/*) printf "$2" "${{3#"$1"}}" ;; esac; }}
mounts_in() {{
  if [ -r {MOUNT_TABLE} ]; then
    while read -r _ point _; do
      case $point in *\\*)
        point=$(printf %b. "$(printf '%s\n' "$point" | sed 's/\\/&0/g')"); point=${{point%.}} ;;
      esac
      mount_if_in "$1" "$2" "$point"
    done <{MOUNT_TABLE}
  else
    {{ /sbin/mount || mount; }} 2>/dev/null | while read -r point; do
      point=${{point#* on }}; point=${{point% (*}}
      mount_if_in "$1" "$2" "${{point% type *}}"
    done
  fi
}}
"""


def mount_refusal(point: str) -> str:
    """Return the error message for a task that would delete at or below a mount point."""
    return f"{point} is a mount point, and preflight never deletes across one: unmount it"
