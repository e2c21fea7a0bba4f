"""Follow the end of a log on a target.

The controller asks for what is new, so nothing keeps running on the target, and a log cannot fill
the line: a reply has at most ``MAX_BYTES``, and what was written beyond that is skipped. A file
that has shrunk, or whose first bytes have changed, was rotated, and is read anew.

After a lost connection, reading resumes where it stopped. A refused login is not repeated, since
that could lock the account.
"""

from __future__ import annotations

import asyncio
import codecs
import shlex
import time
from collections.abc import Awaitable, Callable
from functools import partial
from importlib.resources import files
from pathlib import Path
from typing import cast

import msgspec

from preflight.engine.queries import connect, mask_credentials
from preflight.errors import (
    CommandLostError,
    PreflightError,
    TargetError,
    TargetOfflineError,
    TargetUnreachable,
)
from preflight.fetch.journal import JournalTail
from preflight.fetch.listing import list_files
from preflight.fetch.log_text import MAX_BYTES, LogUpdate, encoding_of
from preflight.interfaces.target import Become, Script, ScriptTarget, Target
from preflight.project.inventory.hosts import Host
from preflight.records.last_seen import LastSeenRecorder
from preflight.text import format_bytes

_GLANCE_BYTES, _GLANCE_WITHIN_S = 4096, 10
_HEAD_BYTES = 64
_REST_S = 2.0
_MAX_RETRY_S = 30.0
_REST_PER_SECOND_OF_READING = 3

_POSIX_SCRIPT = r"""
LC_ALL=C; export LC_ALL
[ -f {path} ] || {{ echo 0 0; exit; }}
size=$(wc -c <{path}) || exit
start=$((size - {max_bytes} > {offset} ? size - {max_bytes} : {offset}))
echo $size $start $(od -An -v -tx1 -N{head_bytes} <{path})
tail -c +$((start + 1)) <{path} | head -c {max_bytes}
"""


class _Piece(msgspec.Struct):
    """A file's ``data`` from ``start`` on, with its size and its first bytes."""

    size: int
    start: int
    head: bytes = b""
    data: bytes = b""


class Tail:
    """The position in one log."""

    def __init__(self, target: Target, path: str, become: Become | None) -> None:
        self._target, self.path, self._become = target, path, become
        self.max_bytes = MAX_BYTES
        self._offset = 0
        self._head = b""
        self._decoder: codecs.IncrementalDecoder | None = None
        self._unfinished_line = ""

    def resume(self, target: Target) -> None:
        """Continue on a new connection."""
        self._target = target

    async def read(self) -> LogUpdate:
        """Return the new lines. An unfinished one waits until the log is quiet."""
        piece = await self._read_piece()
        if piece.size < self._offset or not piece.head.startswith(self._head):
            self._offset, self._head, self._decoder = 0, b"", None
            return LogUpdate(self.path, [], "the file was replaced or emptied")
        skipped = piece.start - self._offset
        if self._decoder is None or skipped or not piece.start:
            self._decoder = codecs.getincrementaldecoder(encoding_of(piece.head))("replace")
            self._unfinished_line = ""
        self._offset, self._head = piece.start + len(piece.data), piece.head
        text = self._unfinished_line + self._decoder.decode(piece.data).removeprefix("\ufeff")
        if skipped:  # it begins within a line
            text = text.partition("\n")[2] or text
        *lines, rest = text.replace("\r\n", "\n").split("\n")
        if rest and (not piece.data or len(rest) >= MAX_BYTES):
            lines, rest = [*lines, rest], ""
        self._unfinished_line = rest
        note = f"{format_bytes(skipped)} left out: fetch the file to read it all" if skipped else ""
        return LogUpdate(self.path, lines, note)

    async def _read_piece(self) -> _Piece:
        limits = {"offset": self._offset, "max_bytes": self.max_bytes, "head_bytes": _HEAD_BYTES}
        try:
            if self._target.info.runtime_kind == "windows-powershell":
                return await self._ask_windows(limits)
            return await self._ask_posix(limits)
        except (ValueError, msgspec.ValidationError) as exc:
            raise TargetError(f"the target sent an invalid part of the log: {exc}") from exc

    async def _ask_windows(self, limits: dict[str, int]) -> _Piece:
        text = (files("preflight.fetch") / "read-end.ps1").read_text(encoding="ascii")
        script, params = Script(name="read-end", text=text), {"path": self.path, **limits}
        reply = await cast("ScriptTarget", self._target).call(script, params)
        return msgspec.convert(reply, _Piece)

    async def _ask_posix(self, limits: dict[str, int]) -> _Piece:
        script = _POSIX_SCRIPT.format(path=shlex.quote(self.path), **limits)
        result = await self._target.exec(script, become=self._become, keep_bytes=2 * MAX_BYTES)
        if result.exit_code:
            raise TargetError(result.error_text.strip().rpartition(": ")[2] or "cannot be read")
        numbers, _, data = result.stdout.partition(b"\n")
        size, start, *head = numbers.decode().split()
        return _Piece(int(size), int(start), bytes.fromhex("".join(head)), data)


async def follow(
    project: Path, host: Host, path: str, send: Callable[[LogUpdate], None], *, as_root: bool
) -> None:
    """Follow the newest file that ``path`` matches, until cancelled or until ``send`` raises."""
    await _follow(project, host, partial(_newest, path=path, as_root=as_root), send)


async def follow_journal(
    project: Path, host: Host, unit: str, user: str, send: Callable[[LogUpdate], None]
) -> None:
    """Like :func:`follow`, for the journal of a service, which is read as root."""

    async def open_journal(target: Target) -> JournalTail:
        if target.info.family == "windows":
            raise TargetError("a Windows service has no journal: read its log file instead")
        return JournalTail(target, unit, user)

    await _follow(project, host, open_journal, send)


async def _follow(
    project: Path,
    host: Host,
    open_log: Callable[[Target], Awaitable[Tail | JournalTail]],
    send: Callable[[LogUpdate], None],
) -> None:
    last_seen = LastSeenRecorder(project)
    tail: Tail | JournalTail | None = None
    retry_s = _REST_S
    while True:
        is_logged_in = False
        try:
            async with connect(host, last_seen, asyncio.timeout(None)) as target:
                is_logged_in = True
                tail = tail or await open_log(target)
                tail.resume(target)
                while True:
                    await _send_and_rest(tail, host, send)
                    retry_s = _REST_S
        except PreflightError as exc:
            lost = (TargetUnreachable, CommandLostError) if is_logged_in else TargetOfflineError
            if tail is None or not isinstance(exc, lost):
                raise PreflightError(exc.reason, mask_credentials(exc.message, host)) from exc
        finally:
            last_seen.save()
        send(LogUpdate(tail.path, [], is_connected=False))
        await asyncio.sleep(retry_s)
        retry_s = min(2 * retry_s, _MAX_RETRY_S)


async def last_lines(target: Target, path: str) -> list[str]:
    """Return the end of an app's log, or nothing if it cannot be read at once."""
    try:
        async with asyncio.timeout(_GLANCE_WITHIN_S):
            tail = await _newest(target, path, as_root=True)
            tail.max_bytes = _GLANCE_BYTES
            return (await tail.read()).lines
    except (PreflightError, TimeoutError):
        return []


async def _newest(target: Target, path: str, *, as_root: bool) -> Tail:
    become = Become() if as_root and target.info.family != "windows" else None
    listing = await list_files(target, path, become)
    found, errors = [*listing.files, *listing.sparse], listing.errors
    if not found:
        raise TargetError(errors[0] if errors else "the folder has no files")
    return Tail(target, max(found, key=lambda file: file.modified).path, become)


async def _send_and_rest(
    tail: Tail | JournalTail, host: Host, send: Callable[[LogUpdate], None]
) -> None:
    began = time.monotonic()
    update = await tail.read()
    if update.lines:
        masked = mask_credentials("\n".join(update.lines), host)
        update = update._replace(lines=masked.split("\n"))
    send(update)
    await asyncio.sleep(max(_REST_S, (time.monotonic() - began) * _REST_PER_SECOND_OF_READING))
