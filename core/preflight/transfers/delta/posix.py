"""Build files from ranges with ``dd``, and keep chunk lists in the account's cache folder."""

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

# GNU, uutils and most builds of BusyBox have these flags. BSD and macOS do not.
# Without fullblock, uutils may write only the start of a block to a pipe.
_READ = "dd bs=262144 iflag=skip_bytes,count_bytes,fullblock"
_DD = f"{_READ} oflag=seek_bytes conv=notrunc"

# sudo may have kept another account's HOME, in which nothing must be created.
_STORE = r"""
umask 077
cache=${XDG_CACHE_HOME:-${HOME:-}/.cache}
[ -O "$cache" ] || { [ ! -e "$cache" ] && [ -O "${cache%/*}" ]; } || cache=/var/cache
store=$cache/preflight-tui/chunks
enter_store() { [ ! -L "$store" ] && cd "$store" && [ -O . ]; }
"""

_SURVEY = rf"""{_STORE}
{_DD} if=/dev/null of=/dev/null count=1 2>/dev/null && printf 'dd '
command -v gzip >/dev/null && printf gzip
echo
[ $# = 0 ] || ! enter_store || cat "$@" || :
"""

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

# For each file, this prints a line of numbers, and then the heads and digests of batch after batch.
# A batch is split into temporary files, in memory if possible, so that one process hashes them all.
_BLOCKS = rf"""{SUM}
part() {{ {_READ} if="$old" skip=$((number * size)) count=$1; }}
least() {{ echo $(($1 < $2 ? $1 : $2)); }}
(
work=
if [ $may_split = 1 ] && split /dev/null && head -qc1 /dev/null && cut -c1 /dev/null; then
  trap 'rm -rf "$work"' EXIT
  trap exit HUP INT PIPE TERM
  work=$(mktemp -d /dev/shm/preflight.XXXXXX || mktemp -d)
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
    """A report that breaks off gives the blocks before that place."""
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
