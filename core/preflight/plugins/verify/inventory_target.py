"""A target of the inventory for the conformance kit: a device, or a machine with a shell.

The kit is synchronous, so the connection lives in an event loop on a thread of its own.
"""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Generator, Mapping
from concurrent.futures import Future
from contextlib import contextmanager
from pathlib import Path
from threading import Thread
from typing import TypeVar

import msgspec

from preflight.control import RunControl
from preflight.errors import ConfigError, PreflightError
from preflight.events import TargetInfo
from preflight.events.bus import Bus
from preflight.interfaces.module import TaskContext
from preflight.interfaces.review_gate import NO_REVIEW
from preflight.interfaces.target import NO_SHELL, Become, Device, Target
from preflight.interfaces.transfers import CONNECTION_LOST
from preflight.plugins.accounts import CONNECTION_LOST_KIND, account_for, reconnect
from preflight.plugins.extensions import AccountParams
from preflight.plugins.files import failure_kind
from preflight.plugins.protocol import DeviceInfo
from preflight.plugins.verify.forwarding import KitForwards
from preflight.plugins.verify.targets import (
    SCRIPT_TIMEOUT_S,
    KitTarget,
    LocalTarget,
    OperationError,
    command_result,
)
from preflight.project.playbook.ad_hoc import NO_USER_ON_WINDOWS
from preflight.scripting.posix import hold_back
from preflight.scripting.user_session import in_session

T = TypeVar("T")


@contextmanager
def connected(
    target: Target, reset_script: str, snapshot_script: str, become: Become | None = None
) -> Generator[KitTarget]:
    """Connect for the duration of the block. Raises :class:`PreflightError`.

    With ``become``, the plugin's operations and the two scripts run as that account.
    """
    ready, finished = Future[KitTarget](), Future[None]()

    async def stay_connected() -> None:
        try:
            async with target:
                if isinstance(target, Device):
                    ready.set_result(_Device(target, reset_script, snapshot_script))
                else:
                    machine = _Machine(target, reset_script, snapshot_script, become)
                    await machine.authorize()
                    ready.set_result(machine)
                await asyncio.wrap_future(finished)
        except Exception as exc:
            if not ready.done():
                ready.set_exception(exc)

    thread = Thread(target=lambda: asyncio.run(stay_connected()), daemon=True)
    thread.start()
    try:
        yield ready.result()
    finally:
        finished.set_result(None)
        if ready.done():  # an interrupt does not wait for a slow login
            thread.join()


class _Device(LocalTarget):
    """The plugin connects by itself. The two scripts run on the controller."""

    def __init__(self, device: Device, reset_script: str, snapshot_script: str) -> None:
        super().__init__(reset_script, snapshot_script)
        address, port = device.endpoint
        self.info: TargetInfo = DeviceInfo(runtime_kind=NO_SHELL, address=address, port=port)

    def perform(self, method: str, params: Mapping[str, object]) -> dict[str, object]:
        raise OperationError(f"{method}: the target is a device without a shell (transport: none)")


class _Machine(LocalTarget):
    """Operations and the two scripts go through the target's transport."""

    def __init__(
        self, target: Target, reset_script: str, snapshot_script: str, become: Become | None
    ) -> None:
        super().__init__(reset_script, snapshot_script)
        self.info = target.info
        self._loop = asyncio.get_running_loop()
        self.forwards = KitForwards(target, self._loop)
        bus = Bus()
        self._ctx = TaskContext(
            target=target,
            task="verify",
            scope=RunControl(bus).scope(target.name),
            emit=bus.emit,
            output=lambda stream, line: None,
            review=NO_REVIEW,
            folder=Path(),
            become=become,
        )

    async def authorize(self) -> None:
        """Try ``become`` once, so that a refusal by sudo is not blamed on the plugin."""
        become = self._ctx.become
        if become is None:
            return
        if become.user != "root" and self.info.runtime_kind != "posix-shell":
            raise ConfigError(NO_USER_ON_WINDOWS)
        await self._ctx.exec("exit 0")

    def perform(self, method: str, params: Mapping[str, object]) -> dict[str, object]:
        """Perform an operation as the account that it asks for."""
        if method == "reconnect":
            self._wait(reconnect(self._ctx))
            return {}
        of_task = self._ctx
        try:
            given = {name: value for name, value in params.items() if value is not None}
            asked = msgspec.convert(given, AccountParams)
            become = account_for(asked, of_task.become, self.info.runtime_kind)
        except (PreflightError, ValueError) as exc:
            raise OperationError(f"{method}: {exc}") from exc
        self._ctx = msgspec.structs.replace(of_task, become=become)
        try:
            return super().perform(method, params)
        finally:
            self._ctx = of_task

    def _run(
        self, script: str, stdin: bytes = b"", env: Mapping[str, str] | None = None
    ) -> dict[str, object]:
        if self._ctx.become is not None and self.info.runtime_kind == "posix-shell":
            exports, env = hold_back(env)
            script = in_session(exports + script, self._ctx.become)
        result = self._wait(self._ctx.exec(script, stdin=stdin, env=env))
        return command_result(result.text, result.error_text, result.exit_code)

    def _read(self, path: str) -> bytes:
        return self._transfer(self._ctx.get_file(path), path, write=False)

    def _write(self, path: str, data: bytes) -> None:
        self._transfer(self._ctx.put_file(path, data), path, write=True)

    def _transfer(self, work: Awaitable[T], path: str, *, write: bool) -> T:
        try:
            return self._wait(work)
        except OperationError as exc:
            exc.kind = exc.kind or self._wait(failure_kind(path, self._ctx, write=write))
            raise

    def _wait(self, work: Awaitable[T]) -> T:
        limited = asyncio.wait_for(work, SCRIPT_TIMEOUT_S)
        try:
            return asyncio.run_coroutine_threadsafe(limited, self._loop).result()
        except PreflightError as exc:
            kind = CONNECTION_LOST_KIND if exc.reason in CONNECTION_LOST else ""
            raise OperationError(exc.message, kind) from exc
        except TimeoutError as exc:
            raise OperationError(f"the operation took longer than {SCRIPT_TIMEOUT_S:g} s") from exc
