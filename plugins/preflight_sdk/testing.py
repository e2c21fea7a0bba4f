"""Test a plugin without a host, injecting a cancel or kill at any operation.

A plugin's own tests create a :class:`Harness`, which calls the plugin's ``check`` and ``apply`` in
the same process, and returns an :class:`Outcome`. The plugin gets the real ``Handle``, but the
handle's port sends nothing to a host. It records each operation as an :class:`Op`, injects the
planned fault, and lets a :class:`FakeTarget` perform the operation in memory.

Operations are numbered from 1 within each call.
"""

from __future__ import annotations

import os
import re
import sys
from binascii import a2b_base64, b2a_base64
from importlib.machinery import SourceFileLoader
from importlib.util import module_from_spec, spec_from_loader
from pathlib import Path
from shutil import rmtree
from tempfile import mkdtemp
from typing import TYPE_CHECKING, cast
from weakref import finalize

from preflight_sdk.codec import decode, encode
from preflight_sdk.context import Context
from preflight_sdk.errors import NO_TARGET, Cancelled, ConnectionLost, Denied, HandleError, NotFound
from preflight_sdk.handle import Handle, list_files
from preflight_sdk.handlers import Batch, BatchRun, validation_of
from preflight_sdk.protocol import (
    ACCOUNTS,
    BECOME,
    COPY,
    FILE_ERRORS,
    FILES,
    FORWARD,
    INPUT,
    INVENTORY,
    MASKING,
    OUTCOMES,
    RECONNECT,
    RESULTS,
    UNIX_FORWARD,
)
from preflight_sdk.results import (
    ApplyResult,
    CheckResult,
    Inventory,
    RunInfo,
    RunResult,
    TargetInfo,
    ValidateResult,
)

if TYPE_CHECKING:
    from collections.abc import Callable, Collection, Iterable
    from os import PathLike
    from types import ModuleType

    from preflight_sdk.connection import Turn
    from preflight_sdk.dispatch import Module

    Params = dict[str, object]

    Answer = RunResult | Callable[[str], RunResult]

__all__ = ["POSIX", "BatchOutcome", "FakeTarget", "Harness", "Killed", "Op", "Outcome", "load"]

POSIX = TargetInfo(family="linux", runtime_kind="posix-shell")


class Killed(BaseException):
    """Simulates the death of the plugin's process: later operations have no effect."""


class Outcome:
    """The outcome of one call.

    ``result`` is None if the call was ``cancelled``, was ``killed`` or raised ``exception``, which
    a host would report as the task's error.
    """

    def __init__(self) -> None:
        self.result: CheckResult | ApplyResult | None = None
        self.exception: Exception | None = None
        self.cancelled = False
        self.killed = False
        self.ops: list[Op] = []
        self.lines: list[str] = []
        self.masked: list[str] = []  # the texts given to handle.mask
        self.progress: list[tuple[int, int, str]] = []  # done, total and unit

    @property
    def error(self) -> str:
        """The task's error, whether the handler returned or raised it."""
        if self.exception is not None:
            return str(self.exception)
        return self.result.error if self.result is not None else ""

    @property
    def needs_change(self) -> bool:
        """Whether the check needs a change. Raises AssertionError if it has no result."""
        assert isinstance(self.result, CheckResult), f"no check result: {self.error or self}"
        return self.result.needs_change


class BatchOutcome(Outcome):
    """The outcome of a batch. ``results`` holds the reported results by item index."""

    def __init__(self) -> None:
        super().__init__()
        self.results: dict[int, Params] = {}
        self.batch_error = ""


class _Port:
    """A port that records operations and injects the planned fault."""

    def __init__(
        self, target: FakeTarget, info: TargetInfo, ctx: Context, outcome: Outcome, plan: _FaultPlan
    ) -> None:
        self._info = info
        self._target = target
        self._ctx = ctx
        self._outcome = outcome
        self._plan = plan

    has_chunks = False
    limit = sys.maxsize

    def turn(self, ctx: Context, timeout: float | None) -> Turn:
        raise AssertionError("the fake target does not support chunked transfers")

    def request(self, method: str, params: Params, ctx: Context, timeout: float | None) -> Params:
        self._stop_if_killed()
        if method == "mask":  # no operation: it has no number, and nothing refuses it
            if "public" not in params:
                self._outcome.masked.append(str(params["text"]))
            return {}
        ctx.raise_if_cancelled()
        if method == "close_forward":
            return {}
        if self._ctx.is_set and not self._plan.allow_cleanup:
            raise HandleError("refused: the call was cancelled")
        if self._info.runtime_kind == "none":
            raise HandleError(f"{method}: the target is a device without a shell", NO_TARGET)
        op = op_of(method, params)
        op.become = "" if params.get("as_login") else str(params.get("as_user", self._ctx.become))
        self._outcome.ops.append(op)
        number = len(self._outcome.ops)
        if number == self._plan.kill_at:
            self._outcome.killed = True
            self._stop_if_killed()
        if number == self._plan.cancel_at:
            self._ctx.cancel()
            ctx.raise_if_cancelled()
        result = self._target.do(op)
        if number == self._plan.cancel_after:
            self._ctx.cancel()
        return result

    def output(self, line: str, index: int | None) -> None:
        self._stop_if_killed()
        self._outcome.lines.append(line)

    def progress(self, done: int, total: int, unit: str) -> None:
        self._stop_if_killed()
        self._outcome.progress.append((done, total, unit))

    def _stop_if_killed(self) -> None:
        if self._outcome.killed:
            raise Killed


class _FaultPlan:
    """The operation numbers at which to inject faults; 0 means never."""

    def __init__(self, cancel_at: int, cancel_after: int, kill_at: int, cleanup: bool) -> None:
        self.cancel_at = cancel_at
        self.cancel_after = cancel_after
        self.kill_at = kill_at
        self.allow_cleanup = cleanup


class Harness:
    """Run a plugin in this process against an in-memory target.

    ``allow_cleanup=False`` refuses the clean-up of a cancelled call, as preflight-tui did before
    version 0.6.0. ``become`` is the task's account. A harness is one run, with a temporary
    ``cache_dir``; give two the same one to test a later run. ``inventory`` becomes
    ``ctx.inventory``.
    """

    def __init__(
        self,
        module: Module | type[Module],
        target: FakeTarget | None = None,
        *,
        info: TargetInfo = POSIX,
        capabilities: Iterable[str] = (),
        config: Params | None = None,
        allow_cleanup: bool = True,
        become: str = "",
        cache_dir: str | PathLike[str] | None = None,
        inventory: Inventory | None = None,
    ) -> None:
        self.module: Module = module() if isinstance(module, type) else module
        if become and not (
            getattr(self.module, "supports_become", False) or BECOME in capabilities
        ):
            raise ValueError("plugin_become: the plugin does not set supports_become = True")
        if become and info.runtime_kind == "none":
            raise ValueError("plugin_become: a device has no account to become")
        if inventory is not None and not getattr(self.module, "needs_inventory", False):
            raise ValueError("the plugin does not set needs_inventory = True")
        self._inventory = inventory or Inventory()
        if cache_dir is None:
            cache_dir = mkdtemp(prefix="preflight-cache-")
            finalize(self, rmtree, cache_dir, ignore_errors=True)
        self.cache_dir = Path(cache_dir)
        self._become = become
        self._run = RunInfo(token=os.urandom(16).hex())
        self.target = FakeTarget() if target is None else target
        self._info = info
        self._capabilities = (
            *capabilities,
            RESULTS,
            FILE_ERRORS,
            COPY,
            FILES,
            FORWARD,
            MASKING,
            INPUT,
            UNIX_FORWARD,
            OUTCOMES,
            ACCOUNTS,
            RECONNECT,
            INVENTORY,
            *([BECOME] if become else []),
        )
        self._config = config or {}
        self._allow_cleanup = allow_cleanup
        configure = getattr(self.module, "configure", None)
        if configure is not None:
            configure(self._context(), self._config)

    def check(
        self,
        args: Params | None = None,
        *,
        cancel_at: int = 0,
        cancel_after: int = 0,
        kill_at: int = 0,
        interrupted: bool = False,
        apply_follows: bool = False,
    ) -> Outcome:
        """Run ``check``; see :meth:`apply`. ``apply_follows`` sets ``ctx.apply_follows``."""
        plan = _FaultPlan(cancel_at, cancel_after, kill_at, self._allow_cleanup)
        return self._call(self.module.check, args, plan, interrupted, apply_follows=apply_follows)

    def apply(
        self,
        args: Params | None = None,
        *,
        cancel_at: int = 0,
        cancel_after: int = 0,
        kill_at: int = 0,
        interrupted: bool = False,
    ) -> Outcome:
        """Run ``apply``.

        ``cancel_at=n`` cancels during operation n, which then has no effect. ``cancel_after=n``
        cancels just after it completes. ``kill_at=n`` simulates a kill at operation n.
        ``interrupted`` sets ``ctx.interrupted``. For a batch, it lists the indexes of such items.
        """
        plan = _FaultPlan(cancel_at, cancel_after, kill_at, self._allow_cleanup)
        return self._call(self.module.apply, args, plan, interrupted)

    def validate(
        self, args: Params | None = None, *, unknown_params: Iterable[str] = ()
    ) -> ValidateResult:
        """Run ``validate``, and let any exception but InvalidParams propagate."""
        ctx = self._context()
        ctx.run, ctx.unknown_params = RunInfo(), frozenset(unknown_params)
        return validation_of(self.module, ctx, cast("Params", decode(encode(args or {}).decode())))

    def check_batch(
        self, *items: Params, interrupted: Collection[int] = (), apply_follows: bool = False
    ) -> BatchOutcome:
        """Run ``check`` for several items as one batch."""
        return self._batch("check", items, interrupted, apply_follows=apply_follows)

    def apply_batch(self, *items: Params, interrupted: Collection[int] = ()) -> BatchOutcome:
        """Run ``apply`` for several items as one batch."""
        return self._batch("apply", items, interrupted)

    def _batch(
        self,
        method: str,
        items: tuple[Params, ...],
        interrupted: Collection[int],
        *,
        apply_follows: bool = False,
    ) -> BatchOutcome:
        ctx, outcome = self._context(), BatchOutcome()
        ctx.apply_follows = apply_follows
        port = _Port(
            self.target, self._info, ctx, outcome, _FaultPlan(0, 0, 0, self._allow_cleanup)
        )
        entries = [
            {"index": n, "args": args, "interrupted": n in interrupted}
            for n, args in enumerate(items)
        ]
        sent = decode(encode(entries).decode())

        def report(entry: Params) -> None:
            index = entry["index"]
            assert isinstance(index, int)
            outcome.results[index] = entry

        run = BatchRun(self.module, method, ctx, diff=True, report=report)
        outcome.batch_error = run.run(
            Batch({"items": sent}), lambda ctx, index: Handle(port, ctx, self._info, index)
        )
        return outcome

    def _context(self) -> Context:
        return Context(
            capabilities=self._capabilities,
            config=self._config,
            run=self._run,
            become=self._become,
            cache_dir=self.cache_dir,
            inventory=self._inventory,
        )

    def _call(
        self,
        method: Callable[[Context, Params, Handle], CheckResult | ApplyResult],
        args: Params | None,
        plan: _FaultPlan,
        interrupted: bool,
        *,
        apply_follows: bool = False,
    ) -> Outcome:
        ctx, outcome = self._context(), Outcome()
        ctx.interrupted, ctx.apply_follows = interrupted, apply_follows
        handle = Handle(_Port(self.target, self._info, ctx, outcome, plan), ctx, self._info)
        sent = decode(encode(args or {}).decode())  # reject non-JSON args, as a host would
        assert isinstance(sent, dict)
        try:
            result = method(ctx, sent, handle)  # pyright: ignore[reportUnknownArgumentType]
            encode(getattr(result, "data", None))
            outcome.result = result
        except (Cancelled, Killed):
            pass
        except Exception as exc:
            outcome.exception = exc
        finally:
            handle.end()
        outcome.cancelled = ctx.is_set and not outcome.killed
        if outcome.cancelled or outcome.killed:
            outcome.result = None
        return outcome


def load(path: str | PathLike[str]) -> ModuleType:
    """Import a plugin's executable as a module named after the file.

    The plugin must guard its ``serve`` call with ``if __name__ == "__main__"``.
    """
    name = str(path).rpartition("/")[2].replace("-", "_").removesuffix(".py")
    loader = SourceFileLoader(name, str(path))
    spec = spec_from_loader(name, loader)
    assert spec is not None
    module = module_from_spec(spec)
    sys.modules[name] = module
    loader.exec_module(module)
    return module


class Op:
    """A recorded handle operation. Fields that its method does not use are empty."""

    __slots__ = (
        "become",
        "data",
        "env",
        "files",
        "method",
        "options",
        "path",
        "script",
        "source",
        "stdin",
    )

    def __init__(
        self,
        method: str,
        *,
        path: str = "",
        script: str = "",
        data: bytes = b"",
        source: str = "",
        files: dict[str, bytes] | None = None,
    ) -> None:
        self.method = method
        self.path = path
        self.script = script
        self.data = data
        self.source = source
        self.files = files or {}  # contents by relative path; "" is a source that is a file
        self.options: Params = {}  # mode, owner, group and delete, or a forward's host and port
        self.become = ""
        self.stdin = b""
        self.env: dict[str, str] = {}

    def __repr__(self) -> str:
        return f"<{self.method} {self.path or self.script[:60]!r}>"


class FakeTarget:
    """A target with in-memory files and scripted command results.

    The files and folders in ``protected`` raise Denied, except with ``become``. While
    ``is_offline`` is set, every operation raises ConnectionLost.
    """

    def __init__(
        self, files: dict[str, bytes] | None = None, *, protected: Iterable[str] = ()
    ) -> None:
        self.protected = set(protected)
        self.is_offline = False
        self.files: dict[str, bytes] = dict(files or {})
        self._answers: list[tuple[str, Answer]] = []
        self._services: dict[tuple[object, object], Params] = {}

    def on_run(self, part: str, answer: Answer) -> None:
        """Respond with ``answer`` to scripts that contain ``part``. Later rules take precedence."""
        self._answers.insert(0, (part, answer))

    def on_forward(
        self, port: int | str, address: tuple[str, int] | str, *, host: str = "127.0.0.1"
    ) -> None:
        """Make ``handle.forward(port, host)`` give ``address``, where the test runs a server.

        For ``handle.forward(path=…)``, pass that path and the path of the test's own socket.
        """
        if isinstance(address, tuple):
            self._services[host, port] = {"host": address[0], "port": address[1]}
        else:
            self._services[host, port] = {"path": os.fspath(address)}

    def do(self, op: Op) -> Params:
        """Perform an operation and return its wire result. Raises HandleError on failure."""
        if self.is_offline:
            raise ConnectionLost("the connection was lost")
        # Like the host, reject a path that begins with ~, %NAME% or $NAME.
        if found := re.match(r"~|%[^%\\/]+%|\$(?:env:|\{)?[A-Za-z_]\w*", op.path):
            raise HandleError(f"{found[0]} is not expanded in {op.path!r}: write the full path")
        inside = (f"{op.path}/".startswith(f"{path.rstrip('/')}/") for path in self.protected)
        if op.path and not op.become and any(inside):
            raise Denied(f"{op.path}: permission denied")
        match op.method:
            case "copy" | "compare":
                return self._copy(op)
            case "reconnect":
                return {}
            case "forward":
                return self._forward(op)
            case "put_file":
                self.files[op.path] = op.data
                return {}
            case "put_folder":
                if any(name.startswith(f"{op.path}/") for name in self.files):
                    raise HandleError(f"{op.path}: already exists")
                self.files.update({f"{op.path}/{name}": op.files[name] for name in op.files})
                return {}
            case "get_file":
                if op.path not in self.files:
                    raise NotFound(f"{op.path}: no such file")
                return {"data": b2a_base64(self.files[op.path], newline=False).decode()}
            case _:
                return self._run(op.script)

    def _forward(self, op: Op) -> Params:
        host, port = op.options.get("host", "127.0.0.1"), op.options.get("port")
        for value in (port, host):
            if isinstance(value, str) and "/" in value:
                raise HandleError(
                    f"forward: {value!r} is a path: pass a Unix socket as path, without port"
                )
        if (address := self._services.get((host, op.path or port))) is None:
            service = op.path or f"{host}:{port}"
            raise HandleError(f"no service is defined for {service}: add one with on_forward()")
        return address

    def _copy(self, op: Op) -> Params:
        """List the files that differ from the source. For ``copy``, also change them."""
        folder = op.path.rstrip("/") + "/"
        source_is_file = "" in op.files
        wanted: dict[str, bytes | None] = {}  # the content by path; None deletes the file
        if op.options.get("delete") and not source_is_file:
            wanted = {path: None for path in self.files if path.startswith(folder)}
        for name, data in op.files.items():
            path = folder + name if name else op.path
            wanted[path] = data

        changes: list[Params] = []
        for path, new in sorted(wanted.items()):
            old = self.files.get(path)
            if old == new:
                continue
            before = None if old is None else f"{len(old)} bytes"
            after = None if new is None else f"{len(new)} bytes"
            changes.append({"path": path, "before": before, "after": after})
            if op.method != "copy":
                continue
            if new is None:
                del self.files[path]
            else:
                self.files[path] = new
        return {"changes": changes}

    def _run(self, script: str) -> Params:
        for part, answer in self._answers:
            if part in script:
                result = answer if isinstance(answer, RunResult) else answer(script)
                return {
                    "stdout": result.stdout,
                    "stderr": result.stderr,
                    "exit_code": result.exit_code,
                    "stdout_b64": b2a_base64(result.stdout_bytes, newline=False).decode(),
                    "stderr_b64": b2a_base64(result.stderr_bytes, newline=False).decode(),
                }
        raise HandleError(f"no result is defined for the script {script!r}: add one with on_run()")


def op_of(method: str, params: Params) -> Op:
    """Return the operation as the host would receive it."""
    wire = decode(encode(params).decode())
    assert isinstance(wire, dict)
    files = _read(params) if "source" in params else None
    text: dict[str, str] = {str(name): str(value) for name, value in wire.items()}  # pyright: ignore[reportUnknownArgumentType, reportUnknownVariableType]
    op = Op(
        method,
        path=text.get("path", ""),
        script=text.get("script", ""),
        data=a2b_base64(text.get("data", "")),
        source=os.path.abspath(text["source"]) if "source" in text else "",
        files=files,
    )
    op.stdin = a2b_base64(text.get("stdin", ""))
    op.env = cast("dict[str, str]", params.get("env", {}))
    op.options = {
        name: params[name]
        for name in ("mode", "owner", "group", "delete", "host", "port")
        if name in params
    }
    return op


def _read(params: Params) -> dict[str, bytes]:
    source = Path(str(params["source"]))
    if "names" not in params and not source.is_dir():
        if not source.exists():
            raise NotFound(f"can't read {str(source)!r} on the controller: no such file")
        return {"": source.read_bytes()}
    names = params["names"] if "names" in params else list_files(str(source))
    assert isinstance(names, list)
    files: dict[str, bytes] = {}
    for name in names:  # pyright: ignore[reportUnknownVariableType]
        with open(f"{params['source']}/{name}", "rb") as file:
            files[str(name)] = file.read()  # pyright: ignore[reportUnknownArgumentType]
    return files
