"""Operations on single files on Windows targets."""

from __future__ import annotations

from collections.abc import Sequence

import msgspec

from preflight.interfaces.target import ExecResult
from preflight.modules.support.inspection import PathState
from preflight.modules.support.target_files import TargetFiles
from preflight.modules.support.transfer.http import Request, Response
from preflight.modules.windows.file import inspect_file
from preflight.modules.windows.programs import run_program
from preflight.modules.windows.scripted import script


class WindowsFiles(TargetFiles):
    """Implements the operations with PowerShell."""

    async def inspect(
        self, path: str, sha256: str, known: tuple[str, str] | None, _guard: str, /
    ) -> PathState:
        """Inspect a path."""
        return await inspect_file(path, sha256, self._ctx, known)

    async def run(self, argv: Sequence[str]) -> ExecResult:
        """Run a program in its own process."""
        return await run_program(argv[0], argv[1:], self._ctx)

    async def send(self, request: Request) -> Response:
        """Send one HTTP request with .NET."""
        params = request._asdict()
        params["headers"] = [f"{name}:{value}" for name, value in request.headers.items()]
        return msgspec.convert(await self._ctx.call(script("http-get"), params), Response)
