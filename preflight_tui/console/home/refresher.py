"""The console's end of the one process that refreshes machines for home and the wall.

An order starts the process if there is none, so one that has died is replaced by the next refresh.
See :mod:`preflight.watch.refresh` for the other end.
"""

from __future__ import annotations

import asyncio
import itertools
from collections.abc import Callable, Collection
from contextlib import suppress
from functools import partial

import msgspec
from textual.worker import Worker

from preflight.events import to_json
from preflight.run.sudo.questions import Questions
from preflight.watch.refresh.messages import AppsListed, Cancel, Done, Order, Orders
from preflight_tui.console.engine_process import Child
from preflight_tui.console.home.session import Session

_GATHER_S = 0.05  # orders that are sent together share one reading of the project


class Refresher:
    def __init__(self, home: Session, on_apps: Callable[[AppsListed], None]) -> None:
        self.answers: dict[str, str] = {}
        """The secrets that were typed. Unlike those of the console's jobs, they outlast a run."""
        self.may_ask: set[str] = set()
        """The machines for which a password may be asked."""
        self.new_keys: list[str] = []
        self._home = home
        self._on_apps = on_apps
        self._child: Child | None = None
        self._reader: Worker[None] | None = None
        self._questions: Questions | None = None
        self._numbers = itertools.count()
        self._unsent: dict[int, Order] = {}
        self._asked: set[str] = set()
        self._awaited: dict[int, asyncio.Future[Done]] = {}

    @property
    def has_orders(self) -> bool:
        return bool(self._awaited)

    async def carry_out(self, order: Order) -> Done:
        """Wait until the order's findings are stored. Cancelling withdraws it."""
        number, loop = next(self._numbers), asyncio.get_running_loop()
        if not self._unsent:
            loop.call_later(_GATHER_S, self._send)
        self._unsent[number] = order
        self._awaited[number] = loop.create_future()
        try:
            return await self._awaited[number]
        except asyncio.CancelledError:
            if self._unsent.pop(number, None) is None and self._child:
                self._child.send(to_json(Cancel(number)))
            raise
        finally:
            del self._awaited[number]

    def ask_for_checks(self, names: Collection[str]) -> None:
        """Let the health checks of these machines run, as they are written now."""
        self._asked.update(names)
        asyncio.get_running_loop().call_later(_GATHER_S, self._send)

    def ask_again(self) -> None:
        """Forget that the operator has declined to type a password."""
        if self._questions:
            self._questions.ask_only_for(self.may_ask)

    def close(self) -> None:
        """End the process, and forget the secrets."""
        if self._reader:
            self._reader.cancel()
        self._child = self._reader = None
        for future in self._awaited.values():
            future.cancel()
        self._asked.clear()
        self.answers.clear()

    def _send(self) -> None:
        home = self._home
        if not home.app.is_running or not (self._unsent or self._asked):
            return
        if self._child:
            asked, self._asked = [*self._asked], set()
            orders, self._unsent = self._unsent, {}
            answers = self.answers | home.jobs.answers
            self._child.send(to_json(Orders(orders, home.choices.variables, answers, asked)))
        elif self._reader is None:
            self._reader = home.app.run_worker(self._run_child, group="refresher")

    async def _run_child(self) -> None:
        home, loop = self._home, asyncio.get_running_loop()
        try:
            child = self._child = Child(["facts", "--for-home"], str(home.executable_location))
        except (OSError, ValueError) as exc:
            self._fail_all(f"cannot start the command: {exc}")
            return
        child.new_keys = self.new_keys
        try:
            with home.jobs.sudo.answering(child, may_ask=True) as self._questions:
                self.ask_again()
                self._send()
                receive = partial(loop.call_soon_threadsafe, self._receive)
                with suppress(OSError):  # it has died with orders unread
                    await asyncio.to_thread(child.next_question, receive)
        except asyncio.CancelledError:
            child.send(b"")  # on Windows, an interrupt would kill it in the middle of its runs
            raise
        finally:
            ended = await asyncio.shield(loop.run_in_executor(None, child.wait))
        self._fail_all(ended.output.strip() or f"the command exited with status {ended.code}")

    def _fail_all(self, error: str) -> None:
        self._child = self._reader = None
        self._unsent.clear()
        self._asked.clear()
        for number in self._awaited:
            self._finish(Done(number, error))

    def _receive(self, text: str) -> None:
        if not self._home.app.is_running:  # nothing would end a worker that starts now
            return
        message: AppsListed | Done = msgspec.json.decode(text, type=AppsListed | Done)
        if isinstance(message, Done):
            self._finish(message)
        else:
            self._on_apps(message)

    def _finish(self, done: Done) -> None:
        if (future := self._awaited.get(done.number)) and not future.done():
            future.set_result(done)
