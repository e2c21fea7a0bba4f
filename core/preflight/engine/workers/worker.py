"""The worker process, which runs targets without a record or a console.

It reads messages from stdin and writes to stdout. :func:`main` runs in a fork of the main process,
or as ``python -m preflight.engine.workers.worker``.
"""

from __future__ import annotations

import asyncio
import gc
import logging
import os
import pickle
import signal
import sys
import threading
import traceback
from collections.abc import Callable, Iterator
from contextlib import suppress
from queue import SimpleQueue

from msgspec.structs import replace

from preflight import debug_log
from preflight.control import RunControl
from preflight.engine.workers.messages import (
    Begin,
    Cancel,
    CheckHealth,
    Crash,
    FromWorker,
    HealthDone,
    Hide,
    HideParam,
    InventoryAnswer,
    Notice,
    Plan,
    ReadInventory,
    ReadSecret,
    Ready,
    Reply,
    SecretValue,
    ShowWire,
    Start,
    ToWorker,
    WorkerSetup,
)
from preflight.engine.workers.plans import PlanReader
from preflight.engine.workers.proxies import (
    Caller,
    RemoteOperator,
    RemoteScheduler,
    RemoteState,
    RemoteWaiting,
)
from preflight.engine.workers.stdio import Input, Output, exit_now
from preflight.errors import ConfigError
from preflight.events import Diagnostic, Event
from preflight.events.bus import Bus
from preflight.plugins.trace import WireTrace
from preflight.run.scheduling.limiter import Slot
from preflight.run.sudo.messages import SudoReply
from preflight.run.target.target_run import TargetRun
from preflight.secrets.identities import secret_error
from preflight.system.signals import OTHER_TERMINATION_SIGNALS
from preflight.templating.inventory import Answer, Question

Send = Callable[[FromWorker | Event], None]

_log = logging.getLogger("preflight.engine.workers.worker")  # __name__ is "__main__"


class Worker:
    """Runs the targets that the main process assigns to it."""

    def __init__(self, setup: WorkerSetup, send: Send) -> None:
        self._send = send
        self._strict = setup.config.settings.fail_fast
        self._bus = bus = Bus(setup.config.run.id)
        bus.add_sink(self._send_event)
        bus.on_hidden_param = lambda value: send(HideParam(value=value))
        self._is_serving = False
        for secret in setup.secrets:
            bus.hide(secret)
        setup.config.vault.mask_with(self._hide)
        self._secret_values = SimpleQueue[SecretValue]()
        self._inventory_answers = SimpleQueue[InventoryAnswer]()
        self._question_lock = threading.Lock()
        self._control = RunControl(bus)
        self._trace = WireTrace(None, emit=bus.emit, mask=bus.mask)
        self._main = Caller(send)
        state = RemoteState(setup.config.tracked_tasks, self._main)
        context = setup.config.create_context(bus, self._control, self._trace, self._hide, state)
        context.sudo.operator = self._operator = RemoteOperator(send)
        self._notices = context.shown_notices
        waiting = RemoteWaiting(self._main) if context.may_wait else None
        self._context = replace(context, waiting=waiting)
        self._plans = PlanReader(self._read_inventory)
        self._runs: dict[str, TargetRun] = {}

    async def serve(self, incoming: Iterator[ToWorker]) -> None:
        """Handle messages from the main process until this process exits."""
        messages: asyncio.Queue[ToWorker] = asyncio.Queue()
        loop = asyncio.get_running_loop()

        def listen() -> None:
            for message in incoming:
                if isinstance(message, SecretValue):
                    self._secret_values.put(message)
                elif isinstance(message, InventoryAnswer):
                    self._inventory_answers.put(message)
                else:
                    loop.call_soon_threadsafe(messages.put_nowait, message)
            exit_now()

        # A thread hears the main process, and its exit, even while the event loop is busy.
        threading.Thread(target=listen, daemon=True).start()
        self._is_serving = True
        self._send(Ready())
        async with asyncio.TaskGroup() as group:
            while True:
                match await messages.get():
                    case Plan() as plan:
                        self._add_target(plan)
                    case Begin(target=target):
                        group.create_task(self._run_target(target), name=target)
                    case CheckHealth() as check:
                        group.create_task(self._check_health(check), name=check.target)
                    case Cancel(path=path, by=by, kill=kill):
                        self._control.cancel(path, by, kill=kill)
                    case Reply() as reply:
                        self._main.resolve(reply)
                    case SudoReply() as reply:
                        self._operator.resolve(reply)
                    case ShowWire():
                        self._trace.enable()
                    case Hide(secret=secret):
                        self._bus.hide(secret)
                    case Start() | SecretValue() | InventoryAnswer():
                        pass  # read by main() and listen()

    def read_secret(self, name: str) -> bytes:
        """Get a secret from the main process. This blocks, as a prompt does there."""
        with self._question_lock:
            self._send(ReadSecret(name=name))
            answer = self._secret_values.get()
        if answer.is_config_error:
            raise ConfigError(answer.error)
        if answer.error:
            raise secret_error(answer.error)
        return answer.value

    def _read_inventory(self, question: Question) -> Answer:
        """Get an answer from the main process. This blocks, since a template is waiting."""
        with self._question_lock:
            self._send(ReadInventory(question=question))
            return pickle.loads(self._inventory_answers.get().pickled)

    def _add_target(self, message: Plan) -> None:
        for secret in message.secrets:
            self._bus.hide(secret)
            debug_log.hide(secret)
        plan = self._plans.plan(message)
        self._runs[plan.host.name] = TargetRun(plan, self._context)

    def _hide(self, secret: str) -> None:
        self._bus.hide(secret)
        if self._is_serving:  # every process knows the secrets of the setup
            self._send(Hide(secret=secret))

    def _send_event(self, event: Event) -> None:
        if isinstance(event, Diagnostic) and (not event.target or event.summary in self._notices):
            self._send(Notice(event=event))
        else:
            self._send(event)

    async def _run_target(self, target: str) -> None:
        _log.debug("starting target %s", target)
        scheduler = RemoteScheduler(target, self._main)
        try:
            async with Slot(scheduler, scheduler, strict=self._strict) as slot:
                await self._runs[target].run(slot, scheduler, scheduler)
        except Exception as exc:  # an internal error must not stop the other targets
            self._report_crash(target, exc)

    async def _check_health(self, check: CheckHealth) -> None:
        target = check.target
        try:
            await self._runs[target].check_health(
                retries_connection=check.retries_connection,
                ends_soak=check.ends_soak,
                is_repeat=check.is_repeat,
            )
        except Exception as exc:  # as above
            self._report_crash(target, exc)
        else:
            self._send(HealthDone(target=target))

    def _report_crash(self, target: str, exc: Exception) -> None:
        error = f"{type(exc).__name__}: {exc}"
        self._send(Crash(target=target, error=error, detail=traceback.format_exc()))


def main(idle_timeout_s: float = 0) -> None:
    """Run the worker until its stdin closes. Only a cluster's worker has an ``idle_timeout_s``."""
    output = Output(os.dup(1))
    os.dup2(2, 1)  # keep stray prints out of the protocol
    stdin = Input(os.fdopen(0, "rb", closefd=False))
    threading.Thread(target=output.send_heartbeats, daemon=True).start()
    is_local = not idle_timeout_s
    if is_local:
        _join_parent_job()
    else:
        threading.Thread(target=stdin.exit_when_silent, args=(idle_timeout_s,), daemon=True).start()
    incoming = stdin.messages()
    start = next(incoming, None)
    if not isinstance(start, Start):
        return  # the parent exited, or is not an engine
    setup: WorkerSetup = pickle.loads(start.setup)
    debug_log.configure(debug=setup.debug)
    os.chdir(setup.folder)
    worker = Worker(setup, output.send)
    setup.config.vault.read_with(worker.read_secret)
    gc.freeze()
    gc.set_threshold(50_000)  # most objects of a task then die before a collection scans them
    asyncio.run(worker.serve(incoming))


def _join_parent_job() -> None:
    """Stop with the main process on Ctrl-Z, and leave termination signals to it.

    A terminal or systemd signals every process of a job, and the main process turns that into a
    cancel. The handlers do nothing. Tasks would inherit a signal that is ignored instead.
    """
    for number in (signal.SIGINT, signal.SIGTERM, *OTHER_TERMINATION_SIGNALS):
        if signal.getsignal(number) is not signal.SIG_IGN:
            signal.signal(number, lambda _number, _frame: None)
    if sys.platform != "win32":
        with suppress(OSError):  # the parent has exited
            os.setpgid(0, os.getpgid(os.getppid()))


if __name__ == "__main__":
    main(*map(float, sys.argv[1:]))
