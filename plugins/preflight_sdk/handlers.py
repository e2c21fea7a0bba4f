"""Call a plugin's handlers, singly or for a batch, and convert what they return or raise."""

from __future__ import annotations

from os import environ
from os.path import isabs
from queue import Empty, SimpleQueue
from threading import Lock, Thread
from time import sleep

from preflight_sdk import errors
from preflight_sdk.codec import Raw, encode
from preflight_sdk.errors import Cancelled, HandleError, InvalidParams, MessageTooLarge, too_large
from preflight_sdk.protocol import OUTCOMES, notification
from preflight_sdk.protocol import RESULTS as DETAILS
from preflight_sdk.results import ApplyResult, CheckResult, Item, ValidateResult, outcome_members

TYPE_CHECKING = False
if TYPE_CHECKING:
    from collections.abc import Callable

    from preflight_sdk.connection import Writer
    from preflight_sdk.context import Context
    from preflight_sdk.handle import Handle

    Outcome = dict[str, object] | tuple[int, str]
    """A result object, or an error's code and message."""

    OpenHandle = Callable[[Context, int | None], Handle]
    Report = Callable[[dict[str, object]], None]

RESULTS: dict[str, type[CheckResult] | type[ApplyResult]] = {
    "check": CheckResult,
    "apply": ApplyResult,
}

MAX_THREADS = 64

GATHER_S = 0.05
"""Seconds for which check results are buffered, short enough to look immediate."""

_MAX_BYTES = 1 << 20  # per notification; the host warns at 80% of its limit
_ENVELOPE_BYTES = 1024


def attempt(ctx: Context, work: Callable[[], object]) -> tuple[object, str | None]:
    """Call plugin code and return ``(result, None)`` or ``(None, error)``.

    Cancelled propagates only if the call really was cancelled.
    """
    try:
        return work(), None
    except Cancelled as exc:
        if ctx.is_set:
            raise
        return None, f"Cancelled was raised without a cancel request: {exc}"
    except KeyboardInterrupt:  # let Ctrl-C end the process
        raise
    except BaseException as exc:  # every call must get a response
        if not (ctx.is_set or isinstance(exc, HandleError)):  # those concern only this target
            for failures in vars(exc).pop("_preflight_failures", ()):  # see cache._create
                failures.publish(exc, describe(exc))
        if not isinstance(exc, HandleError | InvalidParams):
            show_traceback()
        return None, describe(exc)


def outcome_of(
    method: str, ctx: Context, work: Callable[[], object], *, diff: bool = False
) -> Outcome:
    """Run ``check`` or ``apply``. An exception becomes a result with an ``error``.

    Cancelled propagates only if the call really was cancelled.
    """
    cause: dict[str, object] = {}

    def work_and_explain() -> object:
        try:
            return work()
        except BaseException as exc:
            if method == "check" and ctx.has_capability(DETAILS):
                cause.update(_cause_of(exc, ctx))
            raise

    result, error = attempt(ctx, work_and_explain)
    if error is not None:
        return {**failed(method, error), **cause}
    return wire_of(method, result, ctx, diff=diff)


def validator_of(module: object) -> Callable[..., object] | None:
    """Return a plugin's ``validate(ctx, args)``. A helper of that name has other parameters."""
    method: Callable[..., object] | None = getattr(module, "validate", None)
    if not callable(method):
        return None
    from inspect import signature  # slows startup, and few plugins need it

    names = [name.lstrip("_") for name in signature(method).parameters]
    return method if len(names) == 2 and names[0] == "ctx" else None


def validation_of(module: object, ctx: Context, args: dict[str, object]) -> ValidateResult:
    """Call ``validate``. It may also return None, or raise InvalidParams for one error."""
    validate = validator_of(module)
    if validate is None:
        raise TypeError("the plugin has no method validate(ctx, args)")
    try:
        result = validate(ctx, args)
    except InvalidParams as exc:
        return ValidateResult(errors=[str(exc)])
    if result is not None and not isinstance(result, ValidateResult):
        raise TypeError(f"validate returned {type(result).__name__}, not ValidateResult")
    return result or ValidateResult()


def _cause_of(exc: BaseException, ctx: Context) -> dict[str, object]:
    """Say which changes could cure a check's exception, so that a dry run does not hide a bug."""
    if isinstance(exc, InvalidParams | NameError | ImportError):
        return {"error_depends_on": []}
    if isinstance(exc, HandleError | OSError) or ctx.saw_failure:
        return {}  # any earlier task may supply what is missing
    return {"error_depends_on": sorted(ctx.files_read)}


def wire_of(method: str, result: object, ctx: Context, *, diff: bool) -> Outcome:
    """Return a handler's result in wire form, or an error if it has the wrong type."""
    expected = RESULTS[method]
    if not isinstance(result, expected):
        kind = type(result).__name__
        return errors.INTERNAL_ERROR, f"{method} returned {kind}, not {expected.__name__}"
    outcome = outcome_members(result) if ctx.has_capability(OUTCOMES) else {}
    if not ctx.has_capability(DETAILS):
        return {**result.to_wire(diff=diff), **outcome}
    wire = {**result.to_wire(diff=diff, details=True), **outcome}
    try:
        encode(wire.get("data"))
    except (TypeError, ValueError, RecursionError) as exc:
        return failed(method, f"the data of {method} is not JSON: {exc}")
    return wire


def failed(method: str, error: str) -> dict[str, object]:
    """Return the result of a failed handler, in the same form as the Go SDK."""
    if method == "check":
        return CheckResult(False, error=error).to_wire()
    return ApplyResult(error=error).to_wire()


def describe(exc: BaseException) -> str:
    """Format an exception for the operator."""
    if message := vars(exc).get("_preflight_message"):  # from the process that did the shared work
        return str(message)
    if isinstance(exc, HandleError | InvalidParams):
        return str(exc)
    if isinstance(exc, SystemExit):
        return f"the handler called sys.exit({exc.code!r})"
    if type(exc).__module__ == "bdb":  # BdbQuit; importing bdb would slow every start
        if "PREFLIGHT_DEBUGGER_IN" in environ:
            return f"the debugger was quit{_source_location(exc)}"
        return (
            f"breakpoint() has no terminal here{_source_location(exc)}: "
            "remove it, or debug with preflight plugin run NAME"
        )
    text = f"{type(exc).__name__}: {exc}{_source_location(exc)}"
    if isinstance(exc, FileNotFoundError) and "." in str(exc.filename) and not isabs(exc.filename):
        return (
            f'{text}\nfor a file beside the playbook, give its param the format "controller-path"'
        )
    return text


def _source_location(exc: BaseException) -> str:
    """Describe the plugin line that raised, since not every host shows the traceback."""
    line = 0
    entry = exc.__traceback__
    while entry is not None:
        if entry.tb_frame.f_globals.get("__name__") == "__main__":
            line = entry.tb_lineno
        entry = entry.tb_next
    return f" (line {line} of the plugin)" if line else ""


def show_traceback() -> None:
    """Print the current exception to stderr, which the host shows to the operator."""
    import sys
    import traceback

    kind, exc, whole = sys.exc_info()
    entry = whole  # begin at the plugin's own code, if the exception passed through it
    while entry and entry.tb_frame.f_globals.get("__name__", "").startswith("preflight_sdk."):
        entry = entry.tb_next
    traceback.print_exception(kind, exc, entry or whole)


class Batch:
    """A parsed batch request. Raises ValueError if the request is malformed."""

    def __init__(self, params: dict[str, object]) -> None:
        common = params.get("common")
        items = params.get("items")
        concurrency = params.get("concurrency")
        if not (common is None or isinstance(common, dict)):
            raise ValueError("common is not an object")
        if not isinstance(items, list):
            raise ValueError("items is not an array")
        self._common: dict[str, object] = common or {}
        self.concurrency = max(1, concurrency) if type(concurrency) is int else 1
        self.stop_on_error = params.get("stop_on_error") is True
        self.own: dict[int, dict[str, object]] = {}
        """The item-specific args, by index."""
        self.interrupted: set[int] = set()
        self.unusable: list[int] = []
        for item in items:  # pyright: ignore[reportUnknownVariableType]
            self._read(item)  # pyright: ignore[reportUnknownArgumentType]
        try:
            _copy_dict(self._common)
        except RecursionError:
            raise ValueError("common is nested too deeply") from None

    @property
    def indexes(self) -> list[int]:
        return [*self.unusable, *self.own]

    def item(self, index: int) -> Item:
        """Return an item with its args merged over a fresh copy of the common args."""
        args = {**_copy_dict(self._common), **self.own[index]}
        return Item(index, args, interrupted=index in self.interrupted)

    def _read(self, item: object) -> None:
        members: dict[str, object] = item if isinstance(item, dict) else {}  # pyright: ignore[reportUnknownVariableType]
        index, args = members.get("index"), members.get("args")
        if type(index) is not int:
            raise ValueError("an item has no index")
        if index in self.own or index in self.unusable:
            raise ValueError(f"index {index} is duplicated")
        if members.get("interrupted") is True:
            self.interrupted.add(index)
        if args is None or isinstance(args, dict):
            self.own[index] = args or {}
        else:
            self.unusable.append(index)


class BatchRun:
    """The execution of one batch. ``open_check_handle`` serves the checks within an apply."""

    def __init__(
        self,
        module: object,
        method: str,
        ctx: Context,
        *,
        diff: bool,
        report: Report,
        open_check_handle: OpenHandle | None = None,
    ) -> None:
        self._open_check_handle = open_check_handle
        self._module = module
        self._method = method
        self._ctx = ctx
        self._diff = diff
        self._report = report

    def run(self, batch: Batch, open_handle: OpenHandle, only: list[int] | None = None) -> str:
        """Run the batch, or ``only`` some items. Return the error that failed them all, if any.

        On cancellation, return early without reporting the unfinished items.
        """
        usable: list[int] = []
        for index in only or batch.indexes:
            if index in batch.own:
                usable.append(index)
            else:
                self._report({"index": index, **failed(self._method, "args is not an object")})
        handler = getattr(self._module, f"{self._method}_batch", None)
        try:
            if callable(handler):
                return self._run_batch_handler(handler, batch, usable, open_handle)
            self._run_each(batch, usable, open_handle)
        except Cancelled:
            pass
        return ""

    def _run_batch_handler(
        self,
        handler: Callable[..., object],
        batch: Batch,
        indexes: list[int],
        open_handle: OpenHandle,
    ) -> str:
        """Call the plugin's batch handler. If it raises, run the remaining items one by one."""
        items = [batch.item(index) for index in indexes]
        self._ctx.interrupted = any(item.interrupted for item in items)
        handle = open_handle(self._ctx, None)
        unreported = set(indexes)
        mutex = Lock()
        target_failed = False

        def report(item: Item, result: CheckResult | ApplyResult) -> None:
            wire = wire_of(self._method, result, self._ctx, diff=self._diff)
            if isinstance(wire, tuple):
                raise TypeError(wire[1])
            with mutex:
                if item.index not in unreported:
                    raise ValueError(
                        f"item {item.index} was already reported or is not in the batch"
                    )
                unreported.remove(item.index)
            self._report({"index": item.index, **wire})

        def work() -> None:
            nonlocal target_failed
            try:
                handler(self._ctx, items, handle, report)
            except HandleError as exc:  # a retry would wait and fail again for every item
                target_failed = not isinstance(exc, MessageTooLarge)
                raise

        try:
            _, error = attempt(self._ctx, work)
        finally:
            handle.end()
        if error is None or target_failed:
            return error or ""
        remaining = [index for index in indexes if index in unreported]
        if self._method == "apply":
            self._finish_interrupted_apply(batch, remaining, error, open_handle)
        else:
            self._run_each(batch, remaining, open_handle)
        return ""

    def _finish_interrupted_apply(
        self, batch: Batch, indexes: list[int], error: str, open_handle: OpenHandle
    ) -> None:
        """Apply the items that ``apply_batch`` left without a result, unless it has applied them.

        All of them needed a change before the batch, so one that needs none now counts as changed.
        The first may be only half done although its check passes, so it fails.
        """
        if self._ctx.is_set:
            return
        batch.interrupted.update(indexes)
        problem = f"apply_batch raised an exception: {error}"
        handle = open_handle(self._ctx, None)
        handle.output(problem)
        handle.end()
        for index in indexes:
            if self._ctx.is_set:
                return
            is_first = index == indexes[0]
            check = self._run_item("check", batch, index, self._open_check_handle or open_handle)
            if check.get("error"):
                result = failed("apply", str(check["error"]))
            elif not check.get("needs_change"):
                result = failed("apply", problem) if is_first else {}
            elif self._ctx.is_set:
                return
            else:
                result = self._run_item("apply", batch, index, open_handle)
                for name in ("changed", "skipped"):  # the batch may have made the change
                    result.pop(name, None)
            if is_first and self._ctx.has_capability(DETAILS):
                own = result.get("warnings")
                result["warnings"] = [problem, *own] if isinstance(own, list) else [problem]
            self._report_unless_cancelled(index, result)

    def _run_each(self, batch: Batch, pending: list[int], open_handle: OpenHandle) -> None:
        """Run the items on up to ``concurrency`` threads, including this one."""
        max_threads = getattr(self._module, "max_concurrency", MAX_THREADS)
        count = min(batch.concurrency, len(pending), MAX_THREADS, max(1, max_threads))
        indexes: SimpleQueue[int] = SimpleQueue()
        for index in pending:
            indexes.put(index)
        if count <= 1:
            self._work(batch, indexes, open_handle)
            return
        ended: SimpleQueue[BaseException | None] = SimpleQueue()

        def work() -> None:
            try:
                self._work(batch, indexes, open_handle)
                ended.put(None)
            except BaseException as exc:  # re-raised on the main thread
                ended.put(exc)

        for _ in range(count - 1):
            Thread(target=work, daemon=True).start()
        work()
        failures = [ended.get() for _ in range(count)]
        for failure in failures:
            if failure is not None:
                raise failure

    def _work(self, batch: Batch, indexes: SimpleQueue[int], open_handle: OpenHandle) -> None:
        while not self._ctx.is_set:
            try:
                index = indexes.get_nowait()
            except Empty:
                return
            result = self._run_item(self._method, batch, index, open_handle)
            self._report_unless_cancelled(index, result)

    def _report_unless_cancelled(self, index: int, result: dict[str, object]) -> None:
        """Report a result, except for an error that the cancellation may have caused."""
        if not (self._ctx.is_set and result.get("error")):
            self._report({"index": index, **result})

    def _run_item(
        self, method: str, batch: Batch, index: int, open_handle: OpenHandle
    ) -> dict[str, object]:
        handler, args = getattr(self._module, method), batch.item(index).args
        ctx = self._ctx.child()
        ctx.interrupted = index in batch.interrupted
        handle = open_handle(ctx, index)
        try:
            outcome = outcome_of(method, ctx, lambda: handler(ctx, args, handle), diff=self._diff)
        finally:
            handle.end()
            ctx.end()
        return failed(method, outcome[1]) if isinstance(outcome, tuple) else outcome


def _copy_dict(value: dict[str, object]) -> dict[str, object]:
    """Return a deep copy, so that one item cannot modify another item's args."""
    return {name: _copy(member) for name, member in value.items()}


def _copy(value: object) -> object:
    if isinstance(value, dict):
        return _copy_dict(value)  # pyright: ignore[reportUnknownArgumentType]
    if isinstance(value, list):
        return [_copy(member) for member in value]  # pyright: ignore[reportUnknownVariableType, reportUnknownArgumentType]
    return value


def _without_changes(entry: dict[str, object]) -> dict[str, object]:
    rest = {name: entry[name] for name in entry if name != "changes"}
    if isinstance(check := rest.get("check"), dict):
        rest["check"] = _without_changes(check)  # pyright: ignore[reportUnknownArgumentType]
    return rest


class Progress:
    """A thread-safe sender of item results. With ``gather``, it buffers them briefly."""

    def __init__(self, id_text: str, writer: Writer, *, gather: bool) -> None:
        self._id = Raw(id_text.encode())
        self._writer = writer
        self._max_bytes = min(writer.limit // 2, _MAX_BYTES)
        self._mutex = Lock()
        self._waiting: list[Raw] = []
        self._waiting_bytes = 0
        self._wakeup: SimpleQueue[bool] | None = None
        if gather:
            self._wakeup = SimpleQueue()
            Thread(target=self._gather, args=(self._wakeup,), daemon=True).start()

    def add(self, entry: dict[str, object]) -> None:
        """Report a finished item. Raises Cancelled if the host is gone."""
        data = self._encode_within_limit(entry)
        with self._mutex:
            if self._waiting_bytes + len(data) > self._max_bytes:
                self._flush()
            self._waiting.append(Raw(data))
            self._waiting_bytes += len(data) + 1
            if self._wakeup is None:
                self._flush()
            elif len(self._waiting) == 1:
                self._wakeup.put(True)

    def rest(self) -> list[Raw]:
        """Return the unsent entries. No entry may be added afterwards."""
        with self._mutex:
            rest, self._waiting = self._waiting, []
        if self._wakeup is not None:
            self._wakeup.put(False)
        return rest

    def send(self, entries: list[Raw]) -> None:
        """Send a ``progress`` notification. Raises Cancelled if the host is gone."""
        frame = notification("progress", {"id": self._id, "results": entries})
        self._writer.send("progress", frame)

    def _gather(self, wakeup: SimpleQueue[bool]) -> None:
        while wakeup.get():
            sleep(GATHER_S)
            try:
                with self._mutex:
                    self._flush()
            except (Cancelled, HandleError):  # the item threads get the same error
                return

    def _flush(self) -> None:
        """Send the buffered entries. The caller holds the mutex, which preserves their order."""
        if self._waiting:
            waiting, self._waiting, self._waiting_bytes = self._waiting, [], 0
            self.send(waiting)

    def _encode_within_limit(self, entry: dict[str, object]) -> bytes:
        """Encode an entry. If it is too large, drop its changes or replace it with an error."""
        capacity = self._writer.limit - _ENVELOPE_BYTES
        data = encode(entry)
        if len(data) > capacity:
            data = encode(_without_changes(entry))
        if len(data) > capacity:
            error = too_large("the item's result", len(data), self._writer.limit)
            data = encode({"index": entry["index"], "error": error})
        return data
