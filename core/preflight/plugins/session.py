"""Open, call and close a session with one plugin process.

The process outlives its calls. A cancelled call gets a grace period, and the process is killed only
if it ignores that. See docs/plugins/protocol.md.
"""

from __future__ import annotations

import asyncio
import time
from collections.abc import Callable, Mapping
from functools import partial

import msgspec

from preflight.errors import PluginError, Reason
from preflight.events import TargetInfo
from preflight.interfaces.module import TaskContext
from preflight.interfaces.target import NO_SHELL, STOP_TIMEOUT_S, Become
from preflight.plugins import timeouts
from preflight.plugins.cancellation import cancel_call
from preflight.plugins.connection import PluginConnection
from preflight.plugins.crash_cause import quote_stderr
from preflight.plugins.descriptors import become_refusal
from preflight.plugins.exec_errors import BUSY_RETRY_DELAYS_S, is_busy
from preflight.plugins.extensions import (
    BATCH,
    BECOME,
    DEVICE,
    HOST_CAPABILITIES,
    INVENTORY,
    OUTCOMES,
    PARAMS_SCHEMA,
    RUN_DATA,
    VALIDATE,
)
from preflight.plugins.failures import crash_error, response_error
from preflight.plugins.handshake import OnHandshake, perform_handshake
from preflight.plugins.launch import InventoryData, RunData
from preflight.plugins.protocol import (
    HOST_VERSIONS,
    LATER_VERSIONS,
    BatchResult,
    Handshake,
    Response,
    needs_later_version,
)
from preflight.plugins.rpc.messages import METHOD_NOT_FOUND, RpcError, decode
from preflight.plugins.rpc.peer import ConnectionClosedError
from preflight.plugins.rpc.state import MessageTooLargeError
from preflight.system.cancellation import run_shielded
from preflight.warnings import Warn


class BatchUnsupportedError(Exception):
    """The plugin advertised batches but rejected one, so items must be sent singly."""


class Session:
    """A session with one plugin process for one target."""

    def __init__(
        self, connection: PluginConnection, handshake: Handshake, config: Mapping[str, object]
    ) -> None:
        self.connection = connection
        self.handshake = handshake
        self.supports_batches = handshake.has(BATCH)
        self._config = config
        self._authorized: set[Become] = set()
        self._inventory: InventoryData | None = None

    async def authorize(self, ctx: TaskContext) -> None:
        """Raise unless the call can have the task's ``become``.

        The first elevation happens here, so that its failure keeps its reason, and no plugin can
        mistake it for the state of the target. A plugin with ``becomes_on_demand`` may not
        need any elevation.
        """
        if ctx.become is None or ctx.become in self._authorized:
            return
        if not self.handshake.has(BECOME):
            raise PluginError(Reason.PLUGIN_BECOME, become_refusal(self.handshake.name))
        if ctx.target.info.runtime_kind == NO_SHELL:
            problem = f"a device has no account to become ({Reason.PLUGIN_BECOME})"
            raise PluginError(Reason.PLUGIN_BECOME, f"{problem}: set 'become: false' on this task")
        has_shell = ctx.target.info.runtime_kind in ("posix-shell", "windows-powershell")
        if has_shell and not self.handshake.becomes_on_demand:
            await ctx.exec("exit 0")
        self._authorized.add(ctx.become)

    async def share_inventory(self, inventory: InventoryData, ctx: TaskContext) -> None:
        """Send ``inventory`` with every later call, if the plugin has asked for it."""
        if self._inventory is not None or not self.handshake.has(INVENTORY):
            return
        if not inventory.login and ctx.target.info.runtime_kind != NO_SHELL:
            # ssh_config or the controller's own account has chosen the login.
            is_posix = ctx.target.info.runtime_kind == "posix-shell"
            as_login = msgspec.structs.replace(ctx, become=None)
            answer = await as_login.exec("id -un" if is_posix else "$env:USERNAME", short=True)
            login = answer.text.strip() if answer.exit_code == 0 else ""
            inventory = msgspec.structs.replace(inventory, login=login)
        self._inventory = inventory

    async def call(self, method: str, args: Mapping[str, object], ctx: TaskContext) -> msgspec.Raw:
        """Call ``check`` or ``apply`` for one task; see :meth:`request`."""
        params: dict[str, object] = {"args": self.call_args(args)}
        if ctx.after_failure:
            params["interrupted"] = True
        return await self.request(method, msgspec.json.encode(params), ctx)

    def call_args(self, args: Mapping[str, object]) -> dict[str, object]:
        """Return the args to send, merged over the config if the plugin lacks ``configure``.

        Variables, facts and other tasks' params are never sent.
        """
        return {**args} if self.handshake.has(RUN_DATA) else {**self._config, **args}

    async def request(
        self,
        method: str,
        params: bytes,
        ctx: TaskContext,
        on_results: Callable[[list[BatchResult]], None] | None = None,
        *,
        is_recheck: bool = False,
    ) -> msgspec.Raw:
        """Send a task's request and return its raw result. Requests must not overlap.

        ``on_results`` receives batch items as they finish. Raises :class:`PluginError`. If
        cancelled, the plugin has ``cancel_grace`` to respond before it and its commands are killed.
        Nothing is still running when ``CancelledError`` propagates.
        """
        start = time.monotonic()
        if ctx.become is not None:  # the password stays here
            account = msgspec.json.encode({"user": ctx.become.user})
            params = b'{"become":%b,%b' % (account, params[1:])
        has_checks = method.startswith("check") or is_recheck
        if has_checks and ctx.apply_follows and self.handshake.has(OUTCOMES):
            params = b'{"apply_follows":true,%b' % params[1:]
        if self.handshake.has(VALIDATE) and (allowed := _allowed_warnings(ctx)):
            params = b'{"allowed":%b,%b' % (msgspec.json.encode(allowed), params[1:])
        if self._inventory is not None:
            params = b'{"inventory":%b,%b' % (msgspec.json.encode(self._inventory), params[1:])
        self._count_uses(method, ctx)
        self.connection.bind(ctx, on_results)
        forwards = self.connection.ops.forwards
        forwards.begin_call(method, partial(_warn_of_lost_data, ctx), is_recheck=is_recheck)
        try:
            response = await self._await_response(method, params, ctx)
            await self._wait_for_operations(method)
            if forwards.is_open:
                await forwards.close_all(is_aborted=_has_error(response))
            return response
        except RpcError as exc:
            if exc.code == METHOD_NOT_FOUND and method.endswith("_batch"):
                self.supports_batches = False
                raise BatchUnsupportedError from exc
            self.connection.record_failure(ctx)
            name = self.connection.plugin.name
            raise response_error(name, method, exc, forwards.cause()) from exc
        except MessageTooLargeError as exc:
            message = f"{exc}: use smaller params, or raise max_message_bytes on both sides"
            raise PluginError(Reason.PLUGIN_MESSAGE_TOO_LARGE, message) from exc
        except ConnectionClosedError as exc:
            raise await self._crashed(method, time.monotonic() - start, str(exc)) from exc
        finally:
            self.connection.bind(None)
            forwards.end_call()
            if self.connection.ops.running:
                await run_shielded(self.connection.ops.cancel_all(), within_s=STOP_TIMEOUT_S)

    def _count_uses(self, method: str, ctx: TaskContext) -> None:
        uses = {
            BATCH: method.endswith("_batch"),
            BECOME: ctx.become is not None,
            DEVICE: self.handshake.has(DEVICE),
            INVENTORY: self._inventory is not None,
            PARAMS_SCHEMA: self.handshake.params_schema is not None,
        }
        for capability, is_used in uses.items():
            if is_used:
                self.connection.activity.count(capability)

    async def _wait_for_operations(self, method: str) -> None:
        """Wait for operations that the plugin left running when it responded."""
        if unfinished := self.connection.ops.awaited:
            names = ", ".join(unfinished[:3])
            self.connection.warnings.warn(f"{method} returned without waiting for its {names}")
            await self.connection.ops.wait()

    async def close(self) -> None:
        """Close stdin, then send SIGTERM after 2 s and SIGKILL after 1 s more.

        Takes at most five seconds. Call via ``run_shielded``.
        """
        crashed = not self.connection.usable
        self.connection.close_stdin()
        exited = await self.connection.process.wait_exit(timeouts.CLOSE_S)
        if crashed:
            await self.connection.stop("crashed")
        else:
            await self.connection.stop("closed" if exited else "killed")

    async def _await_response(self, method: str, params: bytes, ctx: TaskContext) -> msgspec.Raw:
        call = self.connection.peer.start(method, params)
        self.connection.ops.call_id = call.id
        try:
            await asyncio.wait([call.response])  # unlike a plain await, does not cancel the future
        except asyncio.CancelledError:
            timeout = self.connection.settings.cancel_grace + STOP_TIMEOUT_S
            await run_shielded(cancel_call(self.connection, call, ctx), within_s=timeout)
            # A plugin whose worker thread has died may still answer the cancel of a timeout.
            by_timeout = ctx.scope.request and ctx.scope.request.by == "timeout"
            if by_timeout or ctx.scope.outcome == "killed":
                stderr = quote_stderr(self.connection.tail.excerpt_since_mark)
                ctx.scope.detail = self.connection.ops.forwards.cause() + stderr
            raise
        return call.response.result()

    async def _crashed(self, method: str, elapsed_s: float, close_reason: str) -> PluginError:
        connection = self.connection
        exited = await connection.process.wait_exit(timeouts.EXIT_S)
        await run_shielded(
            connection.stop("crashed" if exited else "killed"), within_s=timeouts.SHUTDOWN_S
        )
        return crash_error(
            connection.plugin.name,
            returncode=connection.process.returncode if exited else None,
            close_reason=close_reason,
            method=method,
            elapsed_s=elapsed_s,
            noise=(connection.warnings.noise + connection.ops.forwards.cause()).removeprefix("; "),
            stderr=connection.tail.excerpt_since_mark,
        )


def _allowed_warnings(ctx: TaskContext) -> list[str]:
    """Return the names of the warnings that the user has overruled for a task."""
    levels = ctx.run.warning_gate.policy.levels
    return sorted({*ctx.ignored_warnings, *(name for name in levels if levels[name] != "error")})


def _warn_of_lost_data(ctx: TaskContext, index: int | None, text: str) -> None:
    item_ctx = ctx if index is None else ctx.for_item(index)
    item_ctx.warn(Warn.PLUGIN_DATA_UNDELIVERED.saying(text))


def _has_error(response: msgspec.Raw) -> bool:
    try:
        return bool(decode(response, Response).error)
    except ValueError:  # the caller reports it
        return True


async def open_session(
    connect: Callable[[], PluginConnection],
    info: TargetInfo,
    *,
    config: Mapping[str, object],
    capabilities: tuple[str, ...] = HOST_CAPABILITIES,
    run: RunData | None = None,
    on_handshake: OnHandshake = lambda handshake, config: config,
) -> Session:
    """Start and initialize a plugin, retrying once if it requires the later protocol version.

    Raises :class:`PluginError`.
    """

    async def attempt(versions: tuple[int, int]) -> Session:
        connection = await _connect_with_retries(connect)
        handshake, typed_config = await perform_handshake(
            connection,
            info,
            versions,
            capabilities,
            run=run,
            config=config,
            on_handshake=on_handshake,
        )
        return Session(connection, handshake, typed_config)

    try:
        return await attempt(HOST_VERSIONS)
    except PluginError as first_error:
        if not needs_later_version(first_error.__cause__):
            raise
        try:
            return await attempt(LATER_VERSIONS)
        except PluginError as exc:
            raise first_error if needs_later_version(exc.__cause__) else exc from None


async def _connect_with_retries(connect: Callable[[], PluginConnection]) -> PluginConnection:
    """Start a process, retrying for two seconds while its file is open for writing."""
    for delay_s in BUSY_RETRY_DELAYS_S:
        try:
            return connect()
        except PluginError as exc:
            if not is_busy(exc.__cause__):
                raise
        await asyncio.sleep(delay_s)
    return connect()
