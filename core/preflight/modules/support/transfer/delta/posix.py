"""Build files from ranges with ``dd``, and keep chunk lists in the account's cache folder."""

from __future__ import annotations

import io
from collections.abc import Mapping, Sequence
from shlex import quote

from preflight.errors import ModuleError
from preflight.interfaces.module import TaskContext
from preflight.modules.support.script_output import expect
from preflight.modules.support.transfer.delta.patcher import (
    BLOCK_BYTES,
    HEAD_BYTES,
    STORE_BYTES,
    Blocks,
    Step,
    Survey,
)
from preflight.modules.support.transfer.posix import PROLOGUE
from preflight.scripting.posix import FAST_SUM, SUM

# GNU and most builds of BusyBox have these flags. BSD and macOS do not.
_READ = "dd bs=262144 iflag=skip_bytes,count_bytes"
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

# The last dd joins the output, since each write would become a network packet.
_BLOCKS = rf"""{SUM}
part() {{ {_READ} if="$old" skip=$((number * size)) count=$1; }}
for old; do
  [ -f "$old" ] && [ -r "$old" ] && size=$(stat -L -c %s "$old") || size=0
  size=$((size / count)) number=0
  echo $size
  if [ $with_digests = 1 ] && [ $size -gt 1000000 ]; then{FAST_SUM}fi
  while [ $size -ge {HEAD_BYTES} ] && [ $number -lt $count ]; do
    part {HEAD_BYTES}
    [ $with_digests = 0 ] || part $size | $sum
    number=$((number + 1))
  done
done 2>/dev/null | dd obs=16384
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

    async def blocks(self, paths: Sequence[str], count: int, *, with_digests: bool) -> list[Blocks]:
        variables = f"count={count} with_digests={with_digests:d}"
        script = f"{variables}; set -- {' '.join(map(quote, paths))}{_BLOCKS}"
        output = io.BytesIO((await self._ctx.exec(script, keep_bytes=STORE_BYTES)).stdout)
        try:
            return [_parse_blocks(output, count, with_digests=with_digests) for _ in paths]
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


def _parse_blocks(output: io.BytesIO, count: int, *, with_digests: bool) -> Blocks:
    blocks = Blocks(int(output.readline()))
    for _ in range(count if blocks.size >= HEAD_BYTES else 0):
        blocks.heads.append(output.read(HEAD_BYTES))
        if with_digests:
            blocks.digests.append(output.readline()[:64].decode())
    return blocks
