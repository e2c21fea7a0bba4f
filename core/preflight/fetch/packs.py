"""Read many small files from a target in one request, as a *pack*.

A pack is only a shortcut. A file is taken from it if exactly as many bytes arrive as were listed.
Any other file is downloaded alone, such as one that has grown, vanished or cannot be read, or one
in ``/proc``, whose listed size says nothing. That download reports the errors.
"""

from __future__ import annotations

import re
import secrets
import shlex
from collections.abc import Iterable, Iterator, Sequence
from typing import cast

import msgspec

from preflight.errors import TargetError
from preflight.fetch.listing import RemoteFile
from preflight.interfaces.target import Become, ScriptTarget, Target

_MAX_FILE_BYTES = 256 * 1024
_MAX_PACK_BYTES = 2 * 1024 * 1024
_MAX_TOTAL_BYTES = 64 * 1024 * 1024  # of the packs of all targets, which are held in memory
_MAX_FILES = 1000
_MAX_PATH_BYTES = 80 * 1024  # of all paths together, so that the script fits into one request
_SPARE_BYTES = 1024 * 1024  # for files that have grown
_PREFIX_PIECES = 32
_END = "/dev/null"
_TITLE_END = b" <==\n"

# One head prints all files, each below a line with its path. A file may contain such lines itself,
# so every path gets a prefix that no file has: a random series of "/." and "//.".
# The tests keep head from waiting at a named pipe. The list refers to the arguments by number, so
# that eval never reads a file's name.
_POSIX_SCRIPT = r"""
set -- {paths}
prefix={prefix} number=0 list=
for path do
  number=$((number + 1))
  if [ -f "$path" ] && [ -r "$path" ]; then list="$list \"\$prefix\${{$number}}\""; fi
done
eval "LC_ALL=C head -c {max_bytes} $list \$prefix{end}"
"""


class _WindowsReply(msgspec.Struct):
    contents: list[bytes | None]


def split(files: Iterable[RemoteFile], target_count: int) -> Iterator[list[RemoteFile]]:
    """Yield the files in their order, in groups whose small files fit into one pack.

    ``target_count`` is the number of targets that send their packs at the same time.
    """
    max_bytes = min(_MAX_PACK_BYTES, _MAX_TOTAL_BYTES // target_count)
    group: list[RemoteFile] = []
    content_bytes = path_bytes = 0
    for file in files:
        size = file.size if _can_pack(file) else 0
        path_size = len(_encode(shlex.quote(file.path))) + 1
        content_bytes += size
        path_bytes += path_size
        is_full = content_bytes > max_bytes or path_bytes > _MAX_PATH_BYTES
        if group and (is_full or len(group) == _MAX_FILES):
            yield group
            group, content_bytes, path_bytes = [], size, path_size
        group.append(file)
    if group:
        yield group


async def read(
    target: Target, group: Sequence[RemoteFile], become: Become | None
) -> dict[str, bytes]:
    """Return, by path, the content of those small files of a group that have arrived whole."""
    files = [file for file in group if _can_pack(file)]
    if len(files) < 2:
        return {}
    try:
        if target.info.runtime_kind == "windows-powershell":
            contents = await _read_windows(cast("ScriptTarget", target), files)
        else:
            contents = await _read_posix(target, files, become)
    except (TargetError, msgspec.ValidationError):
        return {}
    return {
        file.path: content
        for file, content in zip(files, contents, strict=False)
        if content is not None and len(content) == file.size
    }


def _can_pack(file: RemoteFile) -> bool:
    """A path that contains the end of head's title would be taken for that of another file."""
    return file.size <= _MAX_FILE_BYTES and _TITLE_END not in _encode(file.path)


def _encode(text: str) -> bytes:
    return text.encode("utf-8", "surrogateescape")


async def _read_posix(
    target: Target, files: Sequence[RemoteFile], become: Become | None
) -> list[bytes | None]:
    prefix = "".join(secrets.choice(("/.", "//.")) for _ in range(_PREFIX_PIECES))
    prefix = "/." + prefix  # POSIX leaves it open what a path means that begins with two slashes
    script = _POSIX_SCRIPT.format(
        paths=shlex.join(file.path for file in files),
        prefix=prefix,
        max_bytes=max(file.size for file in files) + 1,
        end=_END,
    )
    expected_bytes = sum(file.size + len(prefix) + len(_encode(file.path)) for file in files)
    result = await target.exec(script, become=become, keep_bytes=expected_bytes + _SPARE_BYTES)
    if result.truncated:
        return []

    # Some versions of head quote an unusual name. Its section then belongs to no file. The last
    # section is left out: it is that of _END, unless the output has ended early.
    sections = re.split(rb"(?:\A|\n)==> ['\"]?" + re.escape(prefix.encode()), result.stdout)[1:-1]
    contents: dict[bytes, bytes] = {}
    for section in sections:
        path, _, content = section.partition(_TITLE_END)
        # After an error, a file without content may be one that could be opened, but not read.
        if content or result.exit_code == 0:
            contents[path] = content
    return [contents.get(_encode(file.path)) for file in files]


async def _read_windows(target: ScriptTarget, files: Sequence[RemoteFile]) -> list[bytes | None]:
    from preflight.transfers.windows.scripted import script

    # One byte more than the listed size shows whether a file has grown.
    limits = [{"name": file.path, "limit": file.size + 1} for file in files]
    params = {"root": "", "files": limits, "follows_links": True}
    reply = await target.call(script("contents-check"), params)
    return msgspec.convert(reply, _WindowsReply).contents
