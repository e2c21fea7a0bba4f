"""The POSIX target's part of an update: describe the old files, and build new ones from them.

A new file often shares most of its bytes with an old one on the target, and only the rest should
be sent. rsync does that with a program at both ends, but a target need not have it, and a shell
loop over bytes is far too slow. So the controller does all the comparing (see ``__init__.py``), and
the target only reads, hashes and copies ranges. Each step is a method that runs one script:

1. ``survey`` asks whether ``gzip`` and a suitable ``dd`` are there. It also fetches the old files'
   *chunk lists*: the lengths and hashes of their pieces, which an earlier upload has stored.
2. ``blocks`` describes an old file that has no list. It divides the file into equal blocks, and
   reports the *head* (the first bytes) and the *digest* (a shortened SHA-256) of each. The
   controller first asks for a few heads alone, to see whether the files are alike at all.
3. ``patch`` builds the new files in the staging folder, with one ``dd`` for each range. A range
   comes from an old file or from the *payload*, an uploaded file with the bytes that are new.
4. ``store`` saves the new files' chunk lists in the account's cache folder, for the next update.

Step 2 is the hard one. The obvious ``dd | sha256sum`` starts processes for every block, so it can
afford only large blocks, which miss most of what two releases of a program share.
Instead, ``split`` cuts a *batch* of small blocks into temporary files, in memory if possible, and
one process hashes them all. The obvious way, with *coarse* blocks, remains for a target that lacks
the tools or a temporary folder, and for a check, which must not write.

Old files are only read. The caller verifies each built file, and sends it whole if it is wrong or
a script has failed. The scripts are sent as they stand, so their comments are outside the strings.
"""

from __future__ import annotations

import io
from collections.abc import Mapping, Sequence
from shlex import quote

from preflight.errors import ModuleError
from preflight.interfaces.module import TaskContext
from preflight.module_support.script_output import expect
from preflight.scripting.posix import FAST_SUM, SUM, join_writes
from preflight.transfers.delta.patcher import (
    BLOCK_BYTES,
    DIGEST_CHARS,
    HEAD_BYTES,
    STORE_BYTES,
    Blocks,
    Step,
    Survey,
)
from preflight.transfers.posix import PROLOGUE

# With these flags, positions and counts are bytes, while dd still copies in large blocks.
# GNU, uutils and most builds of BusyBox have these flags. BSD and macOS do not.
# Without fullblock, uutils may write only the start of a block to a pipe.
_READ = "dd bs=262144 iflag=skip_bytes,count_bytes,fullblock"
_DD = f"{_READ} oflag=seek_bytes conv=notrunc"

# Sets $store to the folder of the chunk lists. sudo may have kept another account's HOME, in which
# nothing must be created. So we must own (-O) the cache folder, or its parent if it does not exist
# yet. enter_store refuses a link, and another account's folder.
_STORE = r"""
umask 077
cache=${XDG_CACHE_HOME:-${HOME:-}/.cache}
[ -O "$cache" ] || { [ ! -e "$cache" ] && [ -O "${cache%/*}" ]; } || cache=/var/cache
store=$cache/preflight-tui/chunks
enter_store() { [ ! -L "$store" ] && cd "$store" && [ -O . ]; }
"""

# Prints a line with the usable tools, and then those of the lists in "$@" that exist.
_SURVEY = rf"""{_STORE}
{_DD} if=/dev/null of=/dev/null count=1 2>/dev/null && printf 'dd '
command -v gzip >/dev/null && printf gzip
echo
[ $# = 0 ] || ! enter_store || cat "$@" || :
"""

# Unpacks the lists from stdin, dated now (-m). Then it goes from the newest list to the oldest,
# takes the size of each in whole disk blocks from $room, and removes those that no longer fit.
_SAVE = r"""
mkdir -p "$store" && enter_store && tar -xmof - || exit
LC_ALL=C ls -lnt | while read -r _ _ _ _ size rest; do
  room=$((room - (${size:-0} + block - 1) / block * block))
  [ $room -ge 0 ] || rm -f "./${rest##* }"
done
"""

COARSE_BLOCK_BYTES = 128 * 1024
"""The least size of a block on a target without ``split``, where each costs three processes."""

_MAX_COARSE_BLOCKS = 1024
_BATCH_BLOCKS = 512  # split has 676 names
_BATCH_BYTES = 16 * 1024 * 1024

# Divides each file in "$@" into $wanted blocks, or into coarse ones. For each file, it prints:
#
#   SIZE COUNT BATCH   a line: the bytes in a block, the blocks in the file, and those in a batch
#   then, for each batch:
#     its heads        HEAD_BYTES raw bytes each, with nothing between them
#     its digests      a line each, if $with_digests is 1
#
# $work is the folder for split, which names its files xaa, xab and so on. Without that folder, a
# batch is one block. "part N" prints N bytes of the file $old, from the start of block $number.
# The trial of split names that folder too, because uutils writes xaa even for an empty input.
_BLOCKS = rf"""{SUM}
part() {{ {_READ} if="$old" skip=$((number * size)) count=$1; }}
least() {{ echo $(($1 < $2 ? $1 : $2)); }}
(
work=
if [ $may_split = 1 ] && head -qc1 /dev/null && cut -c1 /dev/null; then
  trap 'rm -rf "$work"' EXIT
  trap exit HUP INT PIPE TERM
  work=$(mktemp -d /dev/shm/preflight.XXXXXX || mktemp -d)
  [ "$work" ] && split /dev/null "$work/x" || {{ rm -rf "$work"; work=; }}
fi
for old; do
  [ -f "$old" ] && [ -r "$old" ] && length=$(stat -L -c %s "$old") || length=0
  count=$wanted batch=1 number=0
  if [ "$work" ]; then
    batch=$(least $(({_BATCH_BYTES} / (length / count + 1) + 1)) {_BATCH_BLOCKS})
  elif [ $with_digests = 1 ]; then
    count=$(least $((length / coarse + 1)) {_MAX_COARSE_BLOCKS})
  fi
  size=$((length / count))
  [ $size -ge {HEAD_BYTES} ] || count=0
  echo $size $count $batch
  if [ $with_digests = 1 ] && [ $((batch * size)) -gt 1000000 ]; then{FAST_SUM}fi
  while [ $number -lt $count ]; do
    if [ "$work" ]; then
      part $(($(least $batch $((count - number))) * size)) | (
        cd "$work" && split -b $size && head -qc{HEAD_BYTES} x?? &&
          $sum x?? | cut -c1-{DIGEST_CHARS} && rm -f x??
      ) || exit
    else
      part {HEAD_BYTES}
      [ $with_digests = 0 ] || part $size | $sum
    fi
    number=$((number + batch))
  done
done
) 2>/dev/null | {join_writes(16384)}
"""

# copy SOURCE START SIZE DEST OFFSET. It writes at a position and never truncates, so a script that
# outlives its connection cannot cut off what the next attempt has written.
_PATCH = rf"""
umask 077
copy() {{ [ -f "$1" ] && {_DD} if="$1" skip=$2 count=$3 of=$4 seek=$5 2>/dev/null || exit; }}
"""


class PosixPatcher:
    """Implements :class:`Patcher` with ``sh``."""

    def __init__(self, ctx: TaskContext) -> None:
        self._ctx = ctx

    async def survey(self, names: Sequence[str]) -> Survey:
        script = f"set -- {' '.join(map(quote, names))}{_SURVEY}"
        result = await self._ctx.exec(script, keep_bytes=STORE_BYTES)
        tools, _, lists = result.stdout.partition(b"\n")
        return Survey(b"dd" in tools, b"gzip" in tools, lists)

    async def blocks(
        self, paths: Sequence[str], count: int, *, with_digests: bool, read_only: bool = False
    ) -> list[Blocks]:
        variables = f"wanted={count} coarse={COARSE_BLOCK_BYTES} with_digests={with_digests:d}"
        variables += f" may_split={with_digests and not read_only:d}"
        script = f"{variables}; set -- {' '.join(map(quote, paths))}{_BLOCKS}"
        output = io.BytesIO((await self._ctx.exec(script, keep_bytes=STORE_BYTES)).stdout)
        try:
            return [_parse_blocks(output, with_digests=with_digests) for _ in paths]
        except ValueError as exc:
            raise ModuleError("the report on the old files is incomplete") from exc

    async def patch(self, staging: str, payload: str, steps: Sequence[Step]) -> None:
        lines = [f"enter {quote(staging)}; new={payload.removesuffix('.gz')}"]
        if payload.endswith(".gz"):
            # Unlike >, 1<> does not truncate a file that another attempt may be reading.
            lines.append("gzip -dc <$new.gz 1<>$new || exit")
        old = ""
        for step in steps:
            if step.old and step.old != old:
                old = step.old
                lines.append(f"old={quote(old)}")
            source = '"$old"' if step.old else "$new"
            lines.append(f"copy {source} {step.start} {step.size} {step.name} {step.offset}")
        if payload:
            lines.append("rm -f $new $new.gz")
        result = await self._ctx.exec(PROLOGUE + _PATCH + "\n".join(lines))
        expect(result, f"cannot build the files in {staging}")

    async def store(self, lists: Mapping[str, bytes]) -> None:
        import tarfile  # most runs store nothing

        buffer = io.BytesIO()
        with tarfile.open(fileobj=buffer, mode="w", format=tarfile.GNU_FORMAT) as archive:
            for name, data in lists.items():
                member = tarfile.TarInfo(name)
                member.size, member.mode = len(data), 0o600
                archive.addfile(member, io.BytesIO(data))
        script = f"room={STORE_BYTES} block={BLOCK_BYTES}{_STORE}{_SAVE}"
        result = await self._ctx.exec(script, stdin=buffer.getvalue())
        expect(result, "cannot store the chunk lists")


def _parse_blocks(output: io.BytesIO, *, with_digests: bool) -> Blocks:
    """Read one file's report from ``_BLOCKS``. If it breaks off, return the blocks so far."""
    size, count, batch = map(int, output.readline().split())
    blocks = Blocks(size)
    for first in range(0, count, batch):
        heads = [output.read(HEAD_BYTES) for _ in range(min(batch, count - first))]
        if len(heads[-1]) < HEAD_BYTES:
            break
        blocks.heads += heads
        if with_digests:
            blocks.digests += [output.readline()[:DIGEST_CHARS].decode() for _ in heads]
    return blocks
