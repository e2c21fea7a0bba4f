"""Shell scripts that read and replace files on a POSIX target.

A file is written under a temporary name, flushed to disk and renamed over its destination. Only a
file that is itself a mount point, like ``/etc/hosts`` in a container, is written in place.

While a file is being written, only the account that writes it can read it, since it may hold a
secret. If the disk fills up during a write in place, the file's old content is put back. The next
write to a folder removes the temporary files that a crash left there: after an hour, if they came
from another machine.
"""

from __future__ import annotations

import fnmatch
import re
import secrets
from collections.abc import Iterable
from contextlib import suppress

from preflight.errors import TargetError
from preflight.interfaces.transfers import CHECK_OUTDATED, OutdatedCheckError, current_meter
from preflight.scripting.posix import (
    CHECK_SIZE,
    COMMIT,
    DIE,
    FLUSH,
    REPLACE,
    RESOLVE,
    access_warnings,
    chmod_error,
    compact,
    expect_no_lockout,
    without_errno,
)
from preflight.system.patterns import lazy_pattern
from preflight.targets.posix.lease import CLOCK
from preflight.targets.transfer import Download, Upload

_TEMPORARY_GLOB = ".preflight-*-*-*-*-*.tmp"
_LARGE_BYTES = 1024 * 1024  # a work shell prints this much in the time that a stream needs to start
_REFUSED_CHMOD = lazy_pattern(r"chmod: .*(permitted|denied|supported|implemented)")
_CONTROL = lazy_pattern(rb"[\x00-\x08\x0b\x0c\x0e-\x1f\x7f]")


def temporary_name(pid_scope: str, pid: int) -> str:
    """Return a unique name for a file that is in use as long as process ``pid`` runs.

    ``pid_scope`` is ``machine-boot-namespace``, from the probe.
    """
    return f".preflight-{pid_scope}-{pid}-{secrets.token_hex(6)}.tmp"


def foreign_temporaries(names: Iterable[str], own_name: str) -> list[str]:
    """Return the temporary names that do not belong to the process that owns ``own_name``."""
    owner = own_name.rpartition("-")[0] + "-"
    return [name for name in fnmatch.filter(names, _TEMPORARY_GLOB) if not name.startswith(owner)]


# Removes abandoned temporary files and folders from $folder, by comparing their names with ours,
# $T. A writer on this machine is gone if its pid is, or if the machine has rebooted. Nothing is
# known about one in another container or on a shared disk, so its files must be idle for an hour.
_SWEEP = compact(
    f'for stale in "$folder"/{_TEMPORARY_GLOB}; do'
    + r"""
  [ -e "$stale" ] || continue
  name=${stale##*/} check=idle
  case $name in
    "${T%-*}"-*) continue ;;
    "${T%-*-*}"-*) check=pid ;;
    "${T%-*-*-*}"-*) ;;
    "${T%-*-*-*-*}"-*) check=boot ;;
  esac
  name=${name%-*}
  case $check in
    pid) (LC_ALL=C; kill -0 "${name##*-}") 2>&1 | grep -qi 'no such process' ||
      grep -q '^State:.Z' "/proc/${name##*-}/status" ;;
    idle) recent=$(find "$stale" -mmin -60) && [ -z "$recent" ] ;;
  esac && rm -rf -- "$stale"
done 2>/dev/null
"""
)

# On Linux, the position in the open file says how much has been written, which saves the process of
# wc. count_written must follow the writer within the same redirection, and may find nothing.
_COUNT_WRITTEN = """\
written=
count_written() { read -r _ written </proc/self/fdinfo/1 || written=; } 2>/dev/null
"""
_CHECK_WRITTEN = '[ "$written" = "$S" ] || ' + CHECK_SIZE

_BEGIN_WRITE = (
    "text=${TEXT:-}; unset TEXT\n"
    + RESOLVE
    + _SWEEP
    + r"""
trap '[ ! -e "$temporary" ] || rm -f -- "$temporary"' EXIT
trap 'exit 94' HUP INT TERM
trap : XFSZ
umask 077"""
)

# The usual decoder is tried directly, which saves cat and the search for one. After a failure, the
# work shell's function searches, and cat says why a write fails.
_DECODE = r"""
true >"$temporary" || exit 95
if ! { printf %s "$text" | base64 -d && count_written; } >>"$temporary" 2>/dev/null ||
  ! [ "${written:-$(wc -c <"$temporary")}" -eq "$S" ]; then
  pf_find_decoder || exit 126
  printf %s "$text" | $pf_decode | cat >"$temporary" || exit 95
"""

# The shell's printf does not say why it failed, so cat repeats the attempt.
WRITE = (
    _BEGIN_WRITE
    + r"""
if [ -z "$text" ] || ! { printf %s "$text" >"$temporary"; } 2>/dev/null; then
  if [ -z "$text" ]; then GZIP= ${Z:-cat}; else printf %s "$text" | cat; fi >"$temporary" || exit 95
"""
    + CHECK_SIZE
    + "fi\n"
    + REPLACE
)
"""Replace a file with ``$TEXT``, or with stdin if that is empty. ``$Z`` may unpack stdin."""

ONLY_WRITTEN = 97
_THEN = f"\ntrap '[ $? = 0 ] || exit {ONLY_WRITTEN}' EXIT\n\n"
WRITE_THEN = WRITE + _THEN
"""Like :data:`WRITE`, before another script. If that fails, the exit code is ``ONLY_WRITTEN``."""

DECODE_THEN = f"{_BEGIN_WRITE}\n{_COUNT_WRITTEN}{_DECODE}{CHECK_SIZE}fi\n{REPLACE}{_THEN}"
"""Like :data:`WRITE_THEN`, for a ``$TEXT`` in base64. It must run in a work shell."""

_SKIP_IF_SAME = r"""
if [ -n "$old" ] && [ "${stat_size:-$(wc -c <"$path")}" -eq "$S" ]; then
  sum=$(sha256sum <"$path" 2>/dev/null || shasum -a 256 <"$path" 2>/dev/null)
  if [ "${sum%% *}" = "$H" ]; then
    if [ -n "$M" ]; then chmod "$M" "$path" || exit 92; fi
    exit "$same"
  fi
fi
"""

PREPARE = (
    RESOLVE
    + _SWEEP
    + "same=0"
    + _SKIP_IF_SAME
    + r"""
umask 077
true >"$temporary" || exit 95
echo created
"""
)
"""Create the empty temporary file and print ``created``, unless the destination already has size
``$S`` and SHA-256 ``$H``.
"""

DISCARD = RESOLVE + 'rm -f -- "$temporary"\n'
"""Remove the file that :data:`PREPARE` created."""

SWEEP = f"folder=$P\n{_SWEEP}"
"""Remove abandoned temporary files from the folder ``$P``."""

MAKE_SCRATCH = (
    "folder=${TMPDIR:-/tmp}\n" + _SWEEP + 'umask 077; : >"$folder/$T" && printf %s "$folder/$T"'
)
"""Create the private file ``$T`` in the system's temporary folder, and print its path."""

DISCARD_SCRATCH = 'rm -f -- "${TMPDIR:-/tmp}/$T"'

_GUARD_TEMPORARY = r"""
trap '[ ! -e "$temporary" ] || rm -f -- "$temporary"' EXIT
trap 'exit 94' HUP INT TERM PIPE
trap : XFSZ
umask 077
"""

_RECEIVE = (
    _GUARD_TEMPORARY
    + r"""[ -f "$temporary" ] || die 'the temporary file was removed'
GZIP= ${Z:-cat} >>"$temporary" || exit 95
"""
    + CHECK_SIZE
)

LATE = 98
_STOP_IF_LATE = CLOCK + f'if pf_is_late "$DEADLINE"; then trap - EXIT; exit {LATE}; fi\n'

STREAM_THEN = RESOLVE + _RECEIVE + _STOP_IF_LATE + REPLACE + _THEN
"""Like :data:`WRITE_THEN`, into the file that :data:`PREPARE` created.

If the data ends after ``$DEADLINE``, it exits with ``LATE``, and leaves that file to
:data:`COMMIT_THEN`.
"""

NO_HEAD = 99
_TAKE = rf"""
true >"$temporary" || exit 95
{_COUNT_WRITTEN}pf_ready
{{
  if [ -z "$Z" ]; then head -c "$N"; else head -c "$N" | GZIP= $Z; fi && count_written
}} >>"$temporary" || {{
  head -c 1 </dev/null >/dev/null 2>&1 && exit 95
  exit {NO_HEAD}
}}
exec </dev/null
"""

TAKE_THEN = (
    RESOLVE
    + _SWEEP
    + f"\nsame={ONLY_WRITTEN}"
    + _SKIP_IF_SAME
    + _GUARD_TEMPORARY
    + _TAKE
    + _CHECK_WRITTEN
    + _STOP_IF_LATE
    + "\n"
    + REPLACE
    + _THEN
)
"""Like :data:`PREPARE` and :data:`STREAM_THEN` in one, for ``$N`` bytes of a work shell's input.

It exits with ``NO_HEAD`` if the target has no ``head`` that counts bytes.
"""

TAKEN = (0, ONLY_WRITTEN, LATE, CHECK_OUTDATED)
"""The exit codes with which :data:`TAKE_THEN` has read all the data that it asked for."""

COMMIT_THEN = COMMIT + _THEN
"""Like :data:`WRITE_THEN`, for a temporary file that is already complete."""

FILL_SCRATCH = DIE + "\ntemporary=$P Z=" + _RECEIVE + "trap - EXIT\n"
"""Write ``$S`` bytes of stdin to the file ``$P``, which :data:`MAKE_SCRATCH` created."""

REMOVE = """
rm -rf -- "$P" 2>/dev/null || { sleep 1; rm -rf -- "$P"; }
"""
"""Remove a file or folder, with one retry in case a dying process still writes into it."""

_RESOLVE_FOLDER = r"""
if [ -e "$P" ] || [ -L "$P" ]; then echo 'already exists' >&2; exit 90; fi
case $P in /*) folder=$P ;; *) folder=./$P ;; esac
folder=${folder%/*}
"""

MAKE_FOLDER = (
    _RESOLVE_FOLDER
    + _SWEEP
    + r"""
mkdir -p -- "$folder/$T" && cd -- "$folder/$T" || exit 91
command -v tar >/dev/null && xargs -0 mkdir -p -- 2>/dev/null && echo tar
exit 0
"""
)
"""Create the temporary folder ``$T`` beside ``$P``, and print ``tar`` if archives can be used.

It also creates the NUL-terminated subfolders on stdin, because concurrent tars would race to do so.
"""

COMMIT_FOLDER = (
    _RESOLVE_FOLDER
    + FLUSH
    + r"""
flush -f "$folder/$T" || flush
mv -- "$folder/$T" "$P" || exit 93
flush "$folder/" || :
"""
)
"""Flush the temporary folder's file system, and rename the folder to ``$P``."""

_CHECK_READ = (
    DIE
    + r"""
[ -d "$P" ] && die 'Is a directory'
size=0
if [ -e "$P" ]; then
  [ -f "$P" ] || die 'is not a regular file'
  size=$(stat -L -c %s -- "$P" 2>/dev/null || stat -L -f%z -- "$P" 2>/dev/null || wc -c <"$P")
  size=$((size))
fi
[ -z "$L" ] || [ "$size" -le "$L" ] || die "has $size bytes, more than the $L that may be read"
"""
)

# The position in the open file says how many bytes must have arrived. The file's size does not,
# because a log may grow, or be emptied or replaced, while it is read.
_OPEN = r"""
exec 3<"$P"
tell() { read -r label position </proc/self/fdinfo/3 && [ "$label" = pos: ] || position=0; }
"""
_PRINT = _OPEN + 'cat <&3 || exit\ntell 2>/dev/null\necho "position=$position" >&2\n'
_POSITION = lazy_pattern(rb"^position=(\d+)$", re.MULTILINE)

READ = _CHECK_READ + _PRINT
"""Print a file. Fail if it exceeds ``$L`` bytes, unless that is empty."""

LARGE = 96
READ_UNLESS_LARGE = (
    _CHECK_READ
    + f'if [ "$size" -gt {_LARGE_BYTES} ] && command -v dd >/dev/null; then exit {LARGE}; fi\n'
    + _PRINT
)
"""Like :data:`READ`, but exit with ``LARGE`` if :data:`READ_BLOCKS` would be faster."""

READ_BLOCKS = (
    _CHECK_READ
    + _OPEN
    + r"""
whole=iflag=fullblock
dd $whole </dev/null >/dev/null 2>&1 || whole=
while tell 2>/dev/null; printf '\036%s %s\n' "$TOKEN" "$position" && read -r size; do
  dd bs="$size" count=1 $whole <&3 2>/dev/null || die 'Input/output error'
done
"""
)
"""For each size on stdin, print the file's next block, which is empty at the end of the file.

A marker with ``$TOKEN`` and the position in the file comes first, and after each block. Without
``fullblock``, the ``dd`` of uutils may print only the start of a block.
"""


def write_variables(upload: Upload, mode: int | None, temporary: str) -> dict[str, str]:
    """Return the variables of the scripts that replace a file."""
    octal = "" if mode is None else f"{mode:04o}"
    return {
        "P": upload.path,
        "M": octal,
        "T": temporary,
        "S": str(upload.size),
        "TEXT": "",
        "Z": "",
        "GUARD": "1" if current_meter().guards_owner else "",
    }


def plain_text(content: bytes) -> str:
    """Return ``content`` if every shell can hold it in a variable, or else ``""``."""
    with suppress(UnicodeDecodeError):
        return "" if _CONTROL.search(content) else content.decode()
    return ""


def read_variables(path: str, limit_bytes: int | None) -> dict[str, str]:
    limit = "" if limit_bytes is None else str(limit_bytes)
    return {"P": path, "L": limit}


def check_exit(code: int | None, stderr: bytes, verb: str, path: str) -> None:
    """Raise :class:`TargetError` if a file script failed, and pass on its warnings."""
    if code == CHECK_OUTDATED and current_meter().precondition:
        raise OutdatedCheckError
    if code != 0:
        expect_no_lockout(path, stderr)
        # The reason comes last, as in "cat: /x: No such file or directory".
        lines = without_errno(stderr.decode("utf-8", "replace")).strip().splitlines()
        reason = lines[-1].rpartition(": ")[2] if lines else f"exit code {code}"
        if code is None:
            reason = "the transfer was aborted"
        elif lines and _REFUSED_CHMOD.fullmatch(lines[-1]):
            reason = chmod_error(reason)
        raise TargetError(f"can't {verb} {path!r}: {reason}")
    current_meter().warnings += access_warnings(path, stderr)


def check_read(code: int | None, stderr: bytes, download: Download) -> None:
    """Raise :class:`TargetError` unless all that :data:`READ` has read is in ``download``."""
    check_exit(code, stderr, "read", download.path)
    if download.error is not None:
        raise download.error
    if position := _POSITION.search(stderr):
        check_received(download.path, download.size, int(position[1]))


def check_received(path: str, received_bytes: int, read_bytes: int) -> None:
    """Raise :class:`TargetError` if less of a file has arrived than the target has read."""
    if received_bytes < read_bytes:
        raise TargetError(
            f"can't read {path!r}: the target read {read_bytes} bytes, but only {received_bytes} "
            "arrived: update its coreutils, whose dd or cat loses data"
        )


def check_stream_exit(code: int | None, stderr: bytes, folder: str) -> None:
    """Raise :class:`TargetError` if ``tar`` or ``dd`` failed. Both print the cause first."""
    if code != 0:
        reason = stderr.decode("utf-8", "replace").strip().partition("\n")[0]
        raise TargetError(f"can't write to {folder!r}: {reason or 'the transfer was aborted'}")
