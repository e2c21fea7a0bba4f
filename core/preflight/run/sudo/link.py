"""Carry the messages about sudo between an engine and its console.

The console opens a connection of its own to the run's socket, and sends ``{"do":"sudo"}``. So it
can answer whichever screen is open, and also for a run that it does not display.
"""

from __future__ import annotations

import asyncio
from collections.abc import Iterable
from contextlib import suppress
from pathlib import Path

import msgspec

from preflight.events import to_json
from preflight.run.link.protocol import SOCKET_NAME, LinkRequest
from preflight.run.sudo.logins import LoginPasswords
from preflight.run.sudo.messages import (
    OnReply,
    Operator,
    SudoAnswer,
    SudoNeed,
    SudoReply,
    SudoResult,
)
from preflight.run.sudo.questions import Keyring
from preflight.system import sockets

_CONSOLE_START_S = 30.0


class Consoles:
    """The ``Operator`` of an engine that a console has started. The oldest console is asked.

    The run goes on when the last console has left. Its machines then get the answers that have
    worked so far.

    ``with_login`` are the targets whose login password the console has. Only these look it up
    there, so a console that is starting or suspended holds up no login by key.
    """

    def __init__(self, with_login: Iterable[str] = ()) -> None:
        self._with_login = set(with_login)
        self._consoles: list[asyncio.StreamWriter] = []
        self._waiting: dict[str, tuple[SudoNeed, OnReply]] = {}
        self._trying: dict[str, tuple[SudoNeed, SudoAnswer]] = {}
        self._keyring = Keyring()
        self._logins = LoginPasswords({})
        self._is_closed = False
        self._is_expected = True  # the first console is still starting
        self._timer = asyncio.get_running_loop().call_later(_CONSOLE_START_S, self._stop_expecting)

    def need(self, need: SudoNeed, on_reply: OnReply) -> None:
        self._waiting[need.target] = need, on_reply
        if need.is_lookup and need.target not in self._with_login:
            self._reply(SudoReply(need.target))
        elif self._consoles:
            _send(self._consoles[0], need)
        elif not self._is_expected:
            known = self._logins if need.is_login else self._keyring
            self._reply(SudoReply(need.target, known.answer_for(need)))

    def result(self, result: SudoResult) -> None:
        self._waiting.pop(result.target, None)
        tried = self._trying.pop(result.target, None)
        if tried is not None and result.accepted is not None:
            need, answer = tried
            if need.is_login:
                self._with_login.add(need.target)
                self._logins.record(need, answer, accepted=result.accepted)
            else:
                self._keyring.record(result.target, answer, accepted=result.accepted)
        if self._consoles:
            _send(self._consoles[0], result)

    async def close(self) -> None:
        self._is_closed = True
        self._timer.cancel()
        for console in self._consoles:
            console.close()

    async def serve(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        """Take a console's replies until it leaves, or the run ends."""
        if self._is_closed:
            return
        self._consoles.append(writer)
        try:
            if len(self._consoles) == 1:
                self._stop_expecting()
            with suppress(ValueError, msgspec.DecodeError):  # the former if a line is too long
                while line := await reader.readline():
                    self._reply(msgspec.json.decode(line, type=SudoReply))
        finally:
            was_asked = self._consoles[0] is writer
            self._consoles.remove(writer)
            if was_asked:
                self._repeat_needs()

    def _stop_expecting(self) -> None:
        self._timer.cancel()
        self._is_expected = False
        self._repeat_needs()

    def _repeat_needs(self) -> None:
        for need, on_reply in list(self._waiting.values()):
            self.need(need, on_reply)

    def _reply(self, reply: SudoReply) -> None:
        if reply.target in self._waiting:
            need, on_reply = self._waiting.pop(reply.target)
            if reply.answer is not None:
                self._trying[reply.target] = need, reply.answer
            on_reply(reply)


async def answer_run(folder: Path, operator: Operator) -> None:
    """Let ``operator`` answer the run in ``folder`` until it ends, or turns out not to ask."""
    try:
        reader, writer = await sockets.connect(folder / SOCKET_NAME)
    except OSError:
        return
    try:
        _send(writer, LinkRequest(do="sudo"))
        with suppress(OSError, msgspec.DecodeError):
            while line := await reader.readline():
                deliver(line, operator, lambda reply: _send(writer, reply))
    finally:
        writer.close()  # first, so that another console may still be asked
        await operator.close()


def deliver(line: bytes, operator: Operator, on_reply: OnReply) -> None:
    """Pass a target's message on to ``operator``. Raises :class:`msgspec.DecodeError`."""
    message: SudoNeed | SudoResult = msgspec.json.decode(line, type=SudoNeed | SudoResult)
    if isinstance(message, SudoNeed):
        operator.need(message, on_reply)
    else:
        operator.result(message)


def _send(writer: asyncio.StreamWriter, message: msgspec.Struct) -> None:
    if not writer.is_closing():
        writer.write(to_json(message) + b"\n")
