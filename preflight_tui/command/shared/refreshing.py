"""The process that refreshes machines for a console, until their channel closes.

Orders and the replies about passwords arrive as lines of JSON. The system closes the channel
however the console ends, so this process cannot outlive it. An empty line ends it too.
"""

from __future__ import annotations

import asyncio
import gc
import threading
from argparse import Namespace
from collections import defaultdict
from contextlib import suppress
from functools import partial
from typing import TypeAlias

import msgspec

from preflight.events import to_json
from preflight.plugins.discovery import PluginSearch
from preflight.run.sudo.messages import OnReply, SudoNeed, SudoReply, SudoResult
from preflight.watch.refresh.messages import Cancel, Orders
from preflight.watch.refresh.visits import Visits
from preflight_tui.command.shared.credentials.prompts import launcher_channel, notify_launcher

_COLLECT_AFTER_ORDERS = 50

_Message: TypeAlias = Orders | Cancel | SudoReply
_Needs: TypeAlias = defaultdict[str, dict["_Operator", tuple[SudoNeed, OnReply]]]


class _Operator:
    """Asks the console for one visit.

    The console takes one need of a machine at a time, but its picture and its health are separate
    visits. So ``needs`` has a queue for each machine, of which only the first was sent.
    """

    def __init__(self, fd: int, needs: _Needs) -> None:
        self._fd = fd
        self._needs = needs

    def need(self, need: SudoNeed, on_reply: OnReply) -> None:
        queue = self._needs[need.target]
        queue[self] = need, on_reply
        if next(iter(queue)) is self:
            self._send(need)

    def result(self, result: SudoResult) -> None:
        queue = self._needs[result.target]
        was_sent = next(iter(queue), None) is self
        queue.pop(self, None)
        if was_sent:
            self._send(result)
            if queue:
                self._send(next(iter(queue.values()))[0])

    async def close(self) -> None:
        """The visit may go on after one of its runs."""

    def _send(self, message: SudoNeed | SudoResult) -> None:
        with suppress(OSError):  # the reader finds the channel closed too
            launcher_channel(self._fd).sendall(b"$" + to_json(message) + b"\n")


async def serve_console(args: Namespace) -> None:
    gc.freeze()
    fd: int = args.engine_ready_fd
    loop, lines = asyncio.get_running_loop(), asyncio.Queue[bytes]()
    needs: _Needs = defaultdict(dict)

    def read() -> None:
        """Run in a thread, since the event loop cannot wait for a pipe on Windows."""
        rest = b""
        with suppress(RuntimeError):  # the loop has closed
            with suppress(OSError):
                while chunk := launcher_channel(fd).recv(65536):
                    *whole, rest = (rest + chunk).split(b"\n")
                    for line in whole:
                        loop.call_soon_threadsafe(lines.put_nowait, line)
            loop.call_soon_threadsafe(lines.put_nowait, b"")

    def send(message: msgspec.Struct) -> None:
        notify_launcher(fd, to_json(message).decode())

    threading.Thread(target=read, daemon=True).start()
    plugins = PluginSearch(beside=args.executable_location)
    visits = Visits(plugins, send, partial(_Operator, fd, needs))
    uncollected = 0
    try:
        while line := await lines.get():
            message: _Message = msgspec.json.decode(line, type=_Message)
            if isinstance(message, Orders):
                if uncollected >= _COLLECT_AFTER_ORDERS:
                    gc.collect()  # each run leaves cycles, which Python itself collects late
                    uncollected = 0
                uncollected += len(message.orders)
                await visits.begin(message)
            elif isinstance(message, Cancel):
                visits.cancel(message.number)
            elif queue := needs[message.target]:
                _need, on_reply = next(iter(queue.values()))
                on_reply(message)
    finally:
        await visits.close()
