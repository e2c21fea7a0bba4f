"""Run the host's calls on the main thread, and send exactly one response to each."""

from __future__ import annotations

from threading import Lock

from preflight_sdk import errors, protocol
from preflight_sdk.codec import Raw, encode
from preflight_sdk.connection import Call, WirePort
from preflight_sdk.context import Context
from preflight_sdk.errors import Cancelled, MessageTooLarge
from preflight_sdk.handle import Handle
from preflight_sdk.handlers import (
    Batch,
    BatchRun,
    Progress,
    attempt,
    describe,
    outcome_of,
    show_traceback,
    validation_of,
    validator_of,
)
from preflight_sdk.protocol import error_frame, notification, result_frame
from preflight_sdk.results import Inventory, RunInfo, strings_in

TYPE_CHECKING = False
if TYPE_CHECKING:
    from collections.abc import Callable, Iterable
    from typing import Protocol

    from preflight_sdk.connection import Ops, Writer
    from preflight_sdk.handlers import Outcome
    from preflight_sdk.protocol import Handshake
    from preflight_sdk.results import ApplyResult, CheckResult

    Args = dict[str, object]

    class Module(Protocol):
        """The interface of a plugin: a class, an instance or a Python module.

        Optional members are ``start(ctx, info)``, called during the handshake; ``configure(ctx,
        config)``, called once after it; the dataclasses ``params`` and ``config``, or the dicts
        ``params_schema`` and ``config_schema``; ``check_batch`` and ``apply_batch``;
        ``validate(ctx, args)``; ``needs_inventory``; ``supports_become``; and
        ``becomes_on_demand``.
        """

        @property
        def name(self) -> str:
            """The part of the file name after ``preflight-plugin-``."""
            ...

        @property
        def version(self) -> str:
            """The plugin's version, in any format."""
            ...

        def check(self, ctx: Context, args: Args, handle: Handle) -> CheckResult:
            """Report whether a change is needed, without changing anything."""
            ...

        def apply(self, ctx: Context, args: Args, handle: Handle) -> ApplyResult:
            """Bring the target into the desired state. Must be idempotent."""
            ...


class Calls:
    """A thread-safe table of in-flight calls."""

    def __init__(self) -> None:
        self._mutex = Lock()
        self._calls: dict[int | str, Call] = {}

    def add(self, call: Call) -> bool:
        """Register a call. Return False if its id is already in flight."""
        with self._mutex:
            return self._calls.setdefault(call.key, call) is call

    def start(self, call: Call) -> bool:
        """Mark a call as started. Return False if it was cancelled while queued."""
        with self._mutex:
            call.started = self._calls.get(call.key) is call
            return call.started

    def finish(self, call: Call) -> bool:
        """Remove a call before responding to it. Return whether it was cancelled."""
        with self._mutex:
            self._calls.pop(call.key, None)
            return call.ctx.is_set

    def cancel(self, key: object) -> Call | None:
        """Cancel a call. If it had not started, return it: the caller must respond."""
        with self._mutex:
            call = self._calls.get(key) if isinstance(key, int | str) else None
            if call is None:
                return None
            call.ctx.cancel()
            if call.started:
                return None
            return self._calls.pop(call.key)

    def cancel_all(self) -> list[Call]:
        """Cancel every call and return the unstarted ones, to which the caller must respond."""
        with self._mutex:
            keys = list(self._calls)
        return [call for key in keys if (call := self.cancel(key)) is not None]


class Dispatcher:
    """Runs calls on a validated plugin module."""

    def __init__(
        self, module: Module | type[Module], *, capabilities: Iterable[str], limit: int
    ) -> None:
        self.module: Module = module() if isinstance(module, type) else module
        self.name = _attribute(self.module, "name")
        self.version = _attribute(self.module, "version")
        for method in ("check", "apply"):
            if not callable(getattr(self.module, method, None)):
                raise TypeError(f"a plugin needs {method}(ctx, args, handle)")
        self._sources = {name: _schema_source(self.module, name) for name in ("params", "config")}
        self.start: Callable[..., object] | None = getattr(self.module, "start", None)
        become = [protocol.BECOME] if getattr(self.module, "supports_become", False) else []
        if getattr(self.module, "needs_inventory", False):
            capabilities = (*capabilities, protocol.INVENTORY)
        if validator_of(self.module) is not None:
            capabilities = (*capabilities, protocol.VALIDATE)
        self.capabilities = tuple(dict.fromkeys((*protocol.EXTENSIONS, *become, *capabilities)))
        self.limit = limit
        self.opening = False
        self.writer: Writer | None = None
        self._run_info = RunInfo()
        self._config: Args = {}

    def run_start(self, agreement: Handshake) -> str:
        """Call the plugin's ``start`` hook. Return its error, or an empty string."""
        assert self.start is not None
        try:
            ctx = Context(agreement.version, agreement.capabilities, plugin=self.name)
            self.start(ctx, agreement.info)
        except (Exception, SystemExit, Cancelled) as exc:
            show_traceback()
            return f"start failed: {describe(exc)}"
        return ""

    def schemas(self, agreement: Handshake) -> dict[str, object]:
        """Return the schemas for the ``initialize`` response, if the host supports them.

        Raises TypeError if a dataclass cannot be converted to a schema.
        """
        if protocol.PARAMS_SCHEMA not in agreement.capabilities:
            return {}
        return {
            f"{name}_schema": Raw(
                encode(source if isinstance(source, dict) else _derive_schema(source))
            )
            for name, source in self._sources.items()
            if source is not None
        }

    def run(self, call: Call, agreement: Handshake, calls: Calls, ops: Ops) -> None:
        """Run a call on the main thread and send its response."""
        if not calls.start(call):
            return
        assert self.writer is not None
        call.ctx.run, call.ctx.config, call.ctx.plugin = self._run_info, self._config, self.name
        try:
            outcome = self._outcome(call, agreement, ops)
        except Cancelled:
            outcome = errors.CANCELLED, ""
        except Exception as exc:  # an SDK bug fails this call but not the session
            show_traceback()
            outcome = errors.INTERNAL_ERROR, f"preflight_sdk failed: {describe(exc)}"
        cancelled = calls.finish(call)
        call.ctx.cancel()  # a leftover handler thread must not block the next operation
        if cancelled:
            self._report_finished_items(call, outcome)
            frame = error_frame(call.id_text, errors.CANCELLED, _cancelled_text(call, outcome))
        elif isinstance(outcome, dict):
            frame = result_frame(call.id_text, outcome)
        else:
            frame = error_frame(call.id_text, outcome[0], outcome[1])
        try:
            self.writer.send(f"{call.method} result", frame)
        except MessageTooLarge as exc:
            self.writer.send("error", error_frame(call.id_text, errors.TOO_LARGE, str(exc)))

    def _outcome(self, call: Call, agreement: Handshake, ops: Ops) -> Outcome:
        try:
            params = _object(call.take_params(), "params")
            if call.ctx.has_capability(protocol.BECOME):
                call.ctx.become = str(_object(params.get("become"), "become").get("user") or "")
            if call.ctx.has_capability(protocol.OUTCOMES):
                call.ctx.apply_follows = params.get("apply_follows") is True
            if call.ctx.has_capability(protocol.INVENTORY):
                inventory = _object(params.get("inventory"), "inventory")
                call.ctx.inventory = Inventory.from_wire(inventory)
            call.ctx.allowed = frozenset(strings_in(params.get("allowed")))
            if call.method == "validate":
                return self._validate(call.ctx, params)
            if call.method == "configure":
                return self._configure(call, params)
            if call.method in protocol.OPTIONAL_METHODS:
                return self._run_batch(call, params, agreement, ops)
            args = _object(params.get("args"), "args")
            call.ctx.interrupted = params.get("interrupted") is True
        except ValueError as exc:
            return errors.INVALID_PARAMS, str(exc)
        assert self.writer is not None
        handle = Handle(WirePort(ops, self.writer, call), call.ctx, agreement.info)
        handler = getattr(self.module, call.method)
        diff = call.ctx.has_capability(protocol.DIFF)
        try:
            return outcome_of(
                call.method, call.ctx, lambda: handler(call.ctx, args, handle), diff=diff
            )
        finally:
            handle.end()

    def _validate(self, ctx: Context, params: Args) -> Outcome:
        ctx.config = _object(params.get("config"), "config")
        ctx.unknown_params = frozenset(strings_in(params.get("unknown_params")))
        args = _object(params.get("args"), "args")
        result, error = attempt(ctx, lambda: validation_of(self.module, ctx, args).to_wire())
        return {"error": error} if error is not None else _object(result, "the result")

    def _configure(self, call: Call, params: Args) -> Outcome:
        """Store the run data and config, unless the plugin's ``configure`` hook rejects them."""
        ctx = call.ctx
        ctx.run = RunInfo.from_wire(_object(params.get("run"), "run"))
        ctx.config = _object(params.get("config"), "config")
        hook: Callable[..., object] | None = getattr(self.module, "configure", None)
        if hook is not None:
            _, error = attempt(ctx, lambda: hook(ctx, ctx.config))
            if error is not None:
                return {"error": error}
        self._run_info, self._config = ctx.run, ctx.config
        return {}

    def _run_batch(self, call: Call, params: Args, agreement: Handshake, ops: Ops) -> Outcome:
        assert self.writer is not None
        request = Batch(params)
        method = call.method.removesuffix("_batch")
        reporter = Progress(call.id_text, self.writer, gather=method == "check")
        port = WirePort(ops, self.writer, call)
        diff = call.ctx.has_capability(protocol.DIFF)

        def open_handle(ctx: Context, index: int | None) -> Handle:
            return Handle(port, ctx, agreement.info, index)

        def open_check_handle(ctx: Context, index: int | None) -> Handle:
            return Handle(port, ctx, agreement.info, index, is_recheck=True)

        error = None  # of the batch as a whole; a recheck reports every error with its item
        wants_recheck = method == "apply" and params.get("recheck") is True
        if wants_recheck and call.ctx.has_capability(protocol.RECHECK):
            from preflight_sdk.recheck import RecheckRun  # most processes never need it

            recheck = RecheckRun(self.module, call.ctx, diff=diff, report=reporter.add)
            recheck.run(request, {"check": open_check_handle, "apply": open_handle})
        else:
            batch = BatchRun(
                self.module,
                method,
                call.ctx,
                diff=diff,
                report=reporter.add,
                open_check_handle=open_check_handle,
            )
            error = batch.run(request, open_handle)
        rest: dict[str, object] = {"results": reporter.rest()}
        return {**rest, "error": error} if error else rest

    def _report_finished_items(self, call: Call, outcome: Outcome) -> None:
        """Report the items that finished before their batch was cancelled."""
        results = outcome.get("results") if isinstance(outcome, dict) else None
        if results:
            assert self.writer is not None
            params = {"id": Raw(call.id_text.encode()), "results": results}
            self.writer.send("progress", notification("progress", params))


def _object(value: object, name: str) -> dict[str, object]:
    """Return a JSON object member, or ``{}`` if missing. Raises ValueError for other types."""
    if value is None:
        return {}
    if not isinstance(value, dict):
        raise ValueError(f"{name} is not an object")
    return value  # pyright: ignore[reportUnknownVariableType]


def _derive_schema(source: type) -> dict[str, object]:
    from preflight_sdk import params  # imports dataclasses, which slows startup

    return params.schema_of(source)


def _schema_source(module: object, name: str) -> dict[str, object] | type | None:
    """Return the plugin's explicit schema, or the dataclass to derive it from.

    Raises TypeError if either has the wrong type.
    """
    schema = getattr(module, f"{name}_schema", None)
    if schema is not None and not isinstance(schema, dict):
        raise TypeError(f"{name}_schema must be a dict that holds a JSON Schema")
    kind = getattr(module, name, None)
    if schema is not None or not isinstance(kind, type):
        return schema  # pyright: ignore[reportUnknownVariableType]
    if not hasattr(kind, "__dataclass_fields__"):
        raise TypeError(f"{name} must be a dataclass; otherwise define {name}_schema")
    return kind


def _cancelled_text(call: Call, outcome: Outcome) -> str:
    if isinstance(outcome, tuple) or "results" in outcome:
        return f"{call.method} was cancelled"
    error = outcome.get("error")
    if error:
        return f"{call.method} was cancelled, and then failed: {error}"
    return f"{call.method} was cancelled, but ran to completion"


def _attribute(module: object, name: str) -> str:
    value = getattr(module, name, None)
    if not isinstance(value, str) or not value:
        raise TypeError(f"a plugin needs a {name}: a non-empty string")
    return value
