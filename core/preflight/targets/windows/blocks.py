"""Decide which failures of a session may be an antivirus block, and name those that are.

Defender's log is read only after such a failure, and without PowerShell, which may be blocked.
"""

from __future__ import annotations

import asyncio
from functools import partial

from preflight.errors import PreflightError, Reason
from preflight.interfaces.target import ExecResult
from preflight.scripting.antivirus import BlockedError, find_detection, mentions_block
from preflight.targets.windows.link import LinkListener, OpenLink, ProcessFailure
from preflight.targets.windows.session import discard

_DENIED_CODES = (5, 225, 226)  # access denied, virus infected, virus deleted
_FIRST_CRASH_CODE = 0x80000000
_MAX_LOG_BYTES = 1024 * 1024


async def explain_error(error: PreflightError, open_link: OpenLink, started: float) -> None:
    """Raise :class:`BlockedError` if antivirus software caused ``error``."""
    is_stated = mentions_block(error.message)
    if not (is_stated or isinstance(error, ProcessFailure)):
        return
    detection = await find_detection(partial(_run, open_link), started)
    if not (is_stated or detection):
        return
    if error.reason is Reason.UNKNOWN_OUTCOME:
        event = "ended PowerShell, so the outcome is unknown"
        raise BlockedError(event, detection, error.reason) from error
    event = "blocked a script or file" if is_stated else "blocked PowerShell"
    raise BlockedError(event, detection) from error


async def explain_result(result: ExecResult, open_link: OpenLink, started: float) -> None:
    """Raise :class:`BlockedError` if antivirus software blocked or ended a script's process."""
    code = result.exit_code
    # PowerShell reports a script that it refuses, and then exits with 0.
    if (code or not result.stdout) and mentions_block(result.error_text):
        detection = await find_detection(partial(_run, open_link), started)
        raise BlockedError("blocked a script or file", detection)
    is_silent = not (result.stdout or result.stderr)
    is_abrupt = is_silent and (code in _DENIED_CODES or code >= _FIRST_CRASH_CODE)
    if is_abrupt and (detection := await find_detection(partial(_run, open_link), started)):
        raise BlockedError(f"ended the script with exit code {code}", detection)


async def _run(open_link: OpenLink, command: str) -> bytes:
    output, ended = bytearray(), asyncio.Event()

    def keep(data: bytes) -> None:
        output.extend(data[: _MAX_LOG_BYTES - len(output)])

    listener = LinkListener(keep, discard, lambda: None, lambda _error: ended.set())
    link = await open_link(command, listener)
    try:
        await ended.wait()
    finally:
        await link.close()
    return bytes(output)
