"""Identify a .deb or .rpm file with the target's own tools, without uploading it.

For a package in ``src``, a check uploads only the start of the file, which names the package and
its version.
"""

from __future__ import annotations

import asyncio
import re
import struct
from pathlib import Path

from preflight.errors import ModuleError
from preflight.interfaces.module import TaskContext
from preflight.module_support.params import invalid, quote_path, source_file
from preflight.module_support.script_output import NEED, error_summary, expect
from preflight.system import packed

_DEB_MAGIC, _RPM_MAGIC = b"!<arch>\n", b"\xed\xab\xee\xdb"
_AR_HEADER_BYTES, _RPM_LEAD_BYTES = 60, 96
# apt plans with a .deb only if it has this member.
_EMPTY_PAYLOAD = b"%-16s%-12d%-6d%-6d%-8d%-10d`\n" % (b"data.tar", 0, 0, 0, 644, 0)
_MAX_HEADER_BYTES = 64 * 1024 * 1024
# "dpkg-deb --field" would unpack the metadata to a temporary folder.
_IDENTIFY = r"""
if command -v apt-get >/dev/null 2>&1; then
  dpkg-deb --ctrl-tarfile - | tar -xOf - --no-anchored control 2>/dev/null
else
  need rpm
  rpm -qp --nosignature --nodigest \
    --qf 'Package: %{NAME}\nVersion: %{EPOCHNUM}:%{VERSION}-%{RELEASE}.%{ARCH}\n' -
fi
"""


async def identify(file: str, header: bytes, ctx: TaskContext) -> tuple[str, str]:
    """Return a package's name and version. Without a ``header``, the file is on the target."""
    if header:
        result = await ctx.exec(NEED + _IDENTIFY, stdin=header)
    else:
        result = await ctx.exec(f"{NEED}({_IDENTIFY}) <{quote_path(file)}")
    error = f"cannot read {file} as a package for this target"
    expect(result, error)
    name = re.search(r"(?im)^Package:\s*(\w[\w+.-]*)\s*$", result.text)
    version = re.search(r"(?im)^Version:\s*(?:0:)?(\S+)", result.text)
    if name is None or version is None:
        raise ModuleError(f"{error}: {error_summary(result)}")
    return name[1], version[1]


async def header_of(src: str, ctx: TaskContext) -> bytes:
    """Return the part of a package file on the controller that precedes its payload."""
    with source_file("src", src, ctx) as path:
        return await asyncio.to_thread(read_header, path)


def read_header(path: Path) -> bytes:
    try:
        with packed.open_file(path) as file:
            magic, end = file.read(len(_DEB_MAGIC)), 0
            if magic == _DEB_MAGIC:
                end = len(magic)
                for _member in ("debian-binary", "control.tar"):
                    file.seek(end)
                    size = int(file.read(_AR_HEADER_BYTES)[48:58])
                    end += _AR_HEADER_BYTES + size + size % 2
            elif magic.startswith(_RPM_MAGIC):
                end = _RPM_LEAD_BYTES
                for _section in ("signature", "header"):
                    file.seek(end + -end % 8)
                    count, size = struct.unpack(">8xII", file.read(16))
                    end = file.tell() + 16 * count + size
            if 0 < end <= _MAX_HEADER_BYTES:
                file.seek(0)
                return file.read(end) + (_EMPTY_PAYLOAD if magic == _DEB_MAGIC else b"")
    except (ValueError, struct.error):
        pass
    raise invalid(f"src {path} is not a .deb or .rpm file, or is damaged")
