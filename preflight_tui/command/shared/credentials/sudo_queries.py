"""Let a command that starts no run, such as ``fetch``, ask for a sudo password.

Without a run there is no socket for a console to connect to. So a console's command sends each
message as a line that begins with ``$`` over its ready channel, and gets the replies back there.
"""

from __future__ import annotations

import asyncio
import threading
from argparse import Namespace
from collections.abc import Coroutine
from contextlib import suppress
from typing import TypeVar

import msgspec

from preflight.engine.queries import asking_for_sudo
from preflight.events import to_json
from preflight.run.sudo.messages import Nobody, OnReply, Operator, SudoNeed, SudoReply, SudoResult
from preflight.run.sudo.questions import Keyring, Questions
from preflight_tui.command.shared.credentials.prompts import launcher_channel
from preflight_tui.command.shared.credentials.sudo_prompt import TerminalPrompt, has_terminal

T = TypeVar("T")


async def with_sudo_questions(
    args: Namespace, work: Coroutine[object, object, T], prompt: TerminalPrompt | None = None
) -> T:
    """Await ``work``, whose targets may ask the console or the terminal."""
    operator: Operator = Nobody()
    if args.engine_ready_fd >= 0:
        operator = _Launcher(args.engine_ready_fd)
    elif has_terminal():
        operator = Questions(Keyring(), prompt or TerminalPrompt())
    try:
        with asking_for_sudo(operator):
            return await work
    finally:
        await operator.close()


class _Launcher:
    """The ``Operator`` of a command that a console has started."""

    def __init__(self, fd: int) -> None:
        self._channel = launcher_channel(fd)
        self._loop = asyncio.get_running_loop()
        self._waiting: dict[str, OnReply] = {}
        self._reader: threading.Thread | None = None
        self._is_gone = False

    def need(self, need: SudoNeed, on_reply: OnReply) -> None:
        self._waiting[need.target] = on_reply
        if self._reader is None:
            self._reader = threading.Thread(target=self._read_replies, daemon=True)
            self._reader.start()
        if self._is_gone or not self._send(need):
            self._give_up()

    def result(self, result: SudoResult) -> None:
        self._waiting.pop(result.target, None)
        self._send(result)

    async def close(self) -> None:
        self._give_up()

    def _send(self, message: SudoNeed | SudoResult) -> bool:
        try:
            self._channel.sendall(b"$" + to_json(message) + b"\n")
        except OSError:
            return False
        return True

    def _read_replies(self) -> None:
        """Run in a thread, since the event loop cannot wait for a pipe on Windows."""
        rest = b""
        with suppress(RuntimeError):  # the loop has closed
            with suppress(OSError):
                while chunk := self._channel.recv(65536):
                    *lines, rest = (rest + chunk).split(b"\n")
                    for line in lines:
                        reply = msgspec.json.decode(line, type=SudoReply)
                        self._loop.call_soon_threadsafe(self._reply, reply)
            self._loop.call_soon_threadsafe(self._give_up)

    def _reply(self, reply: SudoReply) -> None:
        if on_reply := self._waiting.pop(reply.target, None):
            on_reply(reply)

    def _give_up(self) -> None:
        self._is_gone = True
        for target in list(self._waiting):
            self._reply(SudoReply(target))
