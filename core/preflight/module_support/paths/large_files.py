"""Download a large file once for all the items of a loop that edit it.

Every item still inspects the file, and that inspection reports the file's SHA-256. The item uses
the loop's copy only if the copy has that hash, so it never sees outdated content, whoever has
changed the file. On a target without a hashing tool, each item downloads the file.
"""

from __future__ import annotations

import asyncio
import hashlib
from typing import cast

from preflight.interfaces.module import TaskContext
from preflight.module_support.paths.inspection import PathState


class LargeFile:
    """The content that a loop has last read from one path, or written to it."""

    def __init__(self) -> None:
        self._content: bytes = b""
        self._sha256 = ""
        self._downloading = asyncio.Lock()  # the checks of a batch all ask at once

    @classmethod
    def of(cls, file: PathState, ctx: TaskContext) -> LargeFile:
        files = cast("dict[str, LargeFile]", ctx.loop_notes.setdefault(__name__, {}))
        return files.setdefault(file.real_path, cls())

    async def read(self, file: PathState, ctx: TaskContext, *, limit_bytes: int) -> bytes:
        """Return the content of the inspected ``file``."""
        async with self._downloading:
            if not file.sha256 or file.sha256 != self._sha256:
                self.keep(await ctx.get_file(file.real_path, limit_bytes=limit_bytes))
            return self._content

    def keep(self, content: bytes) -> None:
        if content != self._content:  # equal downloads share their memory
            self._content = content
            self._sha256 = hashlib.sha256(content).hexdigest()
