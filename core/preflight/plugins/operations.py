"""Serve a plugin's handle operations on its target, one at a time and in order.

A *handle operation* is a request from the plugin, such as ``run_command``; ``extensions.py`` lists
them. A *call* is the host's ``check`` or ``apply``, during which the plugin sends those requests.
Each ``PluginConnection`` has one :class:`OperationServer`, and hands it the requests as they
arrive. A failed operation is answered with an error, and the plugin decides whether its call fails.

Once a call is cancelled, the plugin may still undo its partial work. This is *clean-up*:

- An operation that the plugin marks as clean-up is served until the call is killed.
- An unmarked operation counts as clean-up if it arrives after the host has sent the cancel. If an
  operation was in flight at that moment, the plugin must first have cancelled it. Otherwise the
  plugin has ignored the cancel, and its unmarked operations are rejected.
- An unmarked operation that was queued before the cancel is rejected when its turn comes.
"""

from __future__ import annotations

import asyncio
import re
import tempfile
from collections.abc import Callable, Collection
from functools import partial
from typing import IO, TypeVar

import msgspec

from preflight.errors import PreflightError, Reason
from preflight.interfaces.module import TaskContext
from preflight.interfaces.target import DEFAULT_KEEP_BYTES, NO_SHELL
from preflight.interfaces.transfers import CONNECTION_LOST
from preflight.parsing.text_file import UNEXPANDED
from preflight.plugins import cleanup, timeouts
from preflight.plugins.accounts import CONNECTION_LOST_KIND, Accounts, reconnect
from preflight.plugins.activity import OPERATIONS, Activity
from preflight.plugins.dry_run_writes import guard_write
from preflight.plugins.extensions import (
    ACCOUNTS,
    BYTES,
    CHUNKS,
    FILE_ERRORS,
    FILES,
    FORWARD,
    HANDLE_OPERATIONS,
    INPUT,
    PARENT,
    RECONNECT,
    STREAM,
    UNIX_FORWARD,
    CloseForwardParams,
    CopyParams,
    FileParams,
    ForwardParams,
    GetFileParams,
    PutFileParams,
    PutFolderParams,
    ReconnectParams,
    RunCommandParams,
    require_extension,
)
from preflight.plugins.file_rules import FileRules
from preflight.plugins.files import (
    NOT_FOUND,
    copy_source,
    failure_kind,
    permissions_of,
    put_folder_elevated,
    write_file,
)
from preflight.plugins.forwards import Forwards, refuse_socket_path
from preflight.plugins.long_output import run_streamed
from preflight.plugins.protocol import is_int
from preflight.plugins.rpc.messages import (
    CANCELLED,
    INTERNAL_ERROR,
    INVALID_PARAMS,
    METHOD_NOT_FOUND,
    NO_TARGET,
    OP_FAILED,
    TOO_LARGE,
    Id,
    Request,
    RpcError,
    decode,
)
from preflight.plugins.rpc.peer import Peer
from preflight.plugins.rpc.state import describe_too_large
from preflight.scripting.failed_output import lines_with_secret_parts
from preflight.scripting.posix import hold_back
from preflight.scripting.user_session import in_session

T = TypeVar("T")

_ENVELOPE_BYTES = 1024  # overhead of a response frame, including a 256-byte id
_MAX_GROWTH = 16  # of a result over each of its two streams, by JSON escapes and base64
_MAX_WAITING = 1000  # queued operations per session; the protocol allows only one in flight
# total size of their params; a single operation may exceed it
_MAX_WAITING_BYTES = 64 * 1024 * 1024


class _Op:
    """A running or queued operation, which can be cancelled even before its task starts."""

    def __init__(self, request: Request, ctx: TaskContext, *, is_cleanup: bool) -> None:
        self.request = request
        self.is_cleanup = is_cleanup
        self.ctx = ctx
        self.task: asyncio.Task[None] | None = None
        self.started = False
        self.cancelled = False
        self.done = False  # the response is being sent
        self.size = len(request.params)

    def cancel(self) -> bool:
        """Cancel the operation. Return False if it was already cancelled."""
        if self.cancelled:
            return False
        self.cancelled = True
        # a task cancelled before it starts would never respond
        if self.started and self.task is not None:
            self.task.cancel()
        return True


class OperationServer:
    """The server for one session's handle operations.

    Operations are queued and run for the currently bound call. They are rejected if no call is
    bound. ``ctx.scope.request`` is not None once a cancel of that call has been requested.
    """

    def __init__(
        self,
        group: asyncio.TaskGroup,
        peer: Peer,
        *,
        on_bug: Callable[[Exception], None],
        activity: Activity,
        hide: Callable[[str], None] | None = None,
    ) -> None:
        self._group = group
        self._hide = hide
        self._activity = activity
        self._peer = peer
        self._on_bug = on_bug
        self.capabilities: Collection[str] = ()  # the active ones
        self._chunks = ChunkedTransfers(activity)
        self._accounts = Accounts()
        self.forwards = Forwards()
        self.call_id = 0
        self._lock = asyncio.Lock()
        self._ops: list[_Op] = []  # a list, because an id can be reused before its first task ends
        self._bytes = 0  # the total size of their params
        self._ctx: TaskContext | None = None
        self._cancel_sent = False
        self._ignores_cancel = False
        self._deferred: list[Request] = []  # to be rejected as soon as the cancel has been sent

    @property
    def running(self) -> bool:
        """Whether an operation is in flight."""
        return bool(self._ops)

    @property
    def awaited(self) -> list[str]:
        """The methods of the operations that are neither finished nor cancelled."""
        return [op.request.method for op in self._ops if not (op.done or op.cancelled)]

    def bind(self, ctx: TaskContext | None) -> None:
        """Serve operations for this call from now on; ``None`` for no call."""
        self.mark_cancel_sent()
        self._cancel_sent = False
        self._ctx = ctx
        self._accounts = Accounts()
        self._chunks.discard()

    def mark_cancel_sent(self) -> None:
        """Record that the cancel was sent, and reject the operations deferred until then.

        A rejection that overtook the cancel would look like an ordinary failure, and a batch would
        continue with its next item.
        """
        self._cancel_sent = True
        self._ignores_cancel = bool(self.awaited)  # until it cancels an operation
        deferred, self._deferred = self._deferred, []
        for request in deferred:
            self._reject_cancelled(request)

    def _may_clean_up(self, request: Request, ctx: TaskContext) -> bool:
        if ctx.scope.kill.is_set():
            return False
        return cleanup.is_marked(request) or (self._cancel_sent and not self._ignores_cancel)

    def _reject_cancelled(self, request: Request) -> None:
        if self._cancel_sent:
            self._peer.send_error(
                request.id, OP_FAILED, f"{request.method}: its call was cancelled"
            )
        else:
            self._deferred.append(request)

    def _serves(self, method: str) -> bool:
        """Return whether the method is an operation that this session may use."""
        operation = HANDLE_OPERATIONS.get(method)
        if operation is None:
            return False
        if not operation.extension or operation.is_served_if_inactive:
            return True
        return operation.extension in self.capabilities

    def start(self, request: Request) -> None:
        """Start or queue an operation."""
        if not self._serves(request.method):
            self._peer.send_error(request.id, METHOD_NOT_FOUND, f"unknown method: {request.method}")
        elif self._ctx is None:
            self._peer.send_error(
                request.id, OP_FAILED, f"{request.method}: no check or apply is running"
            )
        elif self._ctx.scope.request is not None and not self._may_clean_up(request, self._ctx):
            self._reject_cancelled(request)
        elif self._ctx.target.info.runtime_kind == NO_SHELL:
            message = "the target is a device without a shell (transport: none)"
            self._peer.send_error(request.id, NO_TARGET, f"{request.method}: {message}")
        elif len(self._ops) >= _MAX_WAITING or (
            self._ops and self._bytes + len(request.params) > _MAX_WAITING_BYTES
        ):
            message = f"{len(self._ops)} operations of {self._bytes} bytes are already queued"
            self._peer.send_error(request.id, OP_FAILED, f"{request.method}: {message}")
        else:
            op = _Op(request, self._ctx, is_cleanup=self._ctx.scope.request is not None)
            self._ops.append(op)
            self._bytes += op.size
            op.task = self._group.create_task(self._serve(op), name=f"op {request.id}")

    def reject_unbound(self, request: Request) -> None:
        """Reject an operation from a plugin that is being inspected and has no target."""
        known = request.method in HANDLE_OPERATIONS
        code = NO_TARGET if known else METHOD_NOT_FOUND
        message = "there is no target" if known else "unknown method"
        self._peer.send_error(request.id, code, f"{request.method}: {message}")

    def cancel(self, id: Id) -> str:
        """Cancel an operation and its process on the target.

        Return its method, or an empty string if the id is unknown, finished or already cancelled.
        """
        self._ignores_cancel = False
        op = next((op for op in self._ops if op.request.id == id and not op.done), None)
        return op.request.method if op is not None and op.cancel() else ""

    async def cancel_all(self) -> None:
        """Cancel all operations and wait until they have stopped. Call via ``run_shielded``."""
        for op in self._ops:
            op.cancel()
        await self.wait()

    async def wait(self) -> None:
        """Wait for all operations to finish."""
        tasks = [op.task for op in self._ops if op.task is not None]
        if tasks:
            await asyncio.wait(tasks)

    async def _serve(self, op: _Op) -> None:
        """Wait for the operation's turn, perform it, and send its result or error."""
        request = op.request
        try:
            op.started = True
            if op.cancelled:
                raise asyncio.CancelledError
            async with self._lock:
                # The call may have been cancelled while this operation waited for the lock.
                if op.ctx.scope.request is not None and not (
                    op.is_cleanup or cleanup.is_marked(request)
                ):
                    return self._reject_cancelled(request)
                # Hold the lock until the response is written, so unread responses cannot pile up.
                is_cleanup = op.ctx.scope.request is not None or cleanup.is_marked(request)
                run = self._run_cleanup if is_cleanup else self._run
                result = await run(request, op.ctx)
                op.done = True
                await self._peer.send_result(request.id, result)
        except RpcError as exc:
            cause = exc.kind if FILE_ERRORS in self.capabilities else ""
            if cause:
                self._activity.count(FILE_ERRORS)
            self._peer.send_error(request.id, exc.code, exc.message, cause)
        except PreflightError as exc:
            is_lost = exc.reason in CONNECTION_LOST and RECONNECT in self.capabilities
            cause = CONNECTION_LOST_KIND if is_lost else ""
            self._peer.send_error(request.id, OP_FAILED, exc.message, cause)
        except asyncio.CancelledError:
            # Not re-raised: the work has stopped and nothing awaits this task's result.
            self._peer.send_error(request.id, CANCELLED, f"{request.method} was cancelled")
        except Exception as exc:  # a bug in one operation must not fail the whole target
            self._on_bug(exc)
            message = f"{request.method}: internal error in preflight: {exc}"
            self._peer.send_error(request.id, INTERNAL_ERROR, message)
        finally:
            self._ops.remove(op)
            self._bytes -= op.size

    async def _run_cleanup(self, request: Request, ctx: TaskContext) -> bytes:
        """Perform a clean-up operation, and tell the operator about it."""
        if not cleanup.is_marked(request):
            # It may be the job's next step instead, which the plugin is about to cancel.
            await asyncio.sleep(timeouts.WITHDRAW_S)
        if request.method == "close_forward":  # not worth reporting
            return await self._run(request, ctx)
        report = partial(self._activity.cleanup, ctx, request.method)
        return await cleanup.reported(request, self._run(request, ctx), report)

    async def _run(self, request: Request, ctx: TaskContext) -> bytes:
        """Perform an operation, and return its encoded result.

        The calls of ``count`` record which extensions the plugin uses, for the console.
        """
        operation = HANDLE_OPERATIONS[request.method]
        kind = operation.params
        if kind is ForwardParams:
            _refuse_socket_path(request)
        params = _put_params(request) if kind is PutFileParams else _params(request, kind)
        try:
            require_extension(params, self.capabilities)
        except ValueError as exc:
            raise RpcError(INVALID_PARAMS, f"{request.method}: {exc}") from exc
        # The parent is the id of the call for which the plugin sent this operation.
        if params.parent not in (None, self.call_id):
            raise RpcError(OP_FAILED, f"{request.method}: its call {params.parent} has ended")
        if params.parent is not None:
            self._activity.count(PARENT)
        if isinstance(params, ForwardParams):
            self._activity.count(UNIX_FORWARD if params.path else FORWARD)
            return msgspec.json.encode(await self.forwards.open(params, ctx.target))
        if isinstance(params, CloseForwardParams):
            closed = await self.forwards.close(params.handle, is_aborted=params.aborted)
            return msgspec.json.encode(closed)
        if isinstance(params, ReconnectParams):
            self._activity.count(RECONNECT)
            await reconnect(ctx)
            return b"{}"
        self._activity.count(OPERATIONS)
        if params.as_login or params.as_user:
            self._activity.count(ACCOUNTS)
        ctx = self._accounts.context_for(params, ctx)
        if isinstance(params, RunCommandParams):
            return await self._run_command(params, ctx)

        # All remaining operations are about a file or folder on the target.
        if found := re.match(f"~|{UNEXPANDED}", params.path):
            problem = f"{found[0]} is not expanded in {params.path!r}: write the full path"
            raise RpcError(OP_FAILED, f"{request.method}: {problem}")
        if ctx.dry_run and request.method == "copy":
            raise RpcError(OP_FAILED, "copy: a dry run changes nothing: use compare")
        if ctx.dry_run and operation.writes:
            await guard_write(request.method, params.path, ctx)
        elif operation.writes:
            await ctx.pipeline.before_write(params.path)
        if operation.extension:
            self._activity.count(operation.extension)
        if isinstance(params, PutFileParams) and permissions_of(params):
            self._activity.count(FILES)
        try:
            return await self._transfer(request.method, params, ctx)
        except PreflightError as exc:
            # With FILE_ERRORS, look at the path to tell the plugin why the target refused.
            is_refusal = exc.reason in (Reason.TARGET_ERROR, Reason.MODULE_ERROR)
            if not is_refusal or FILE_ERRORS not in self.capabilities:
                raise
            cause = await failure_kind(params.path, ctx, write=operation.writes)
            # A missing path does not make a compare fail, so the cause must be a different one.
            if request.method == "compare" and cause == NOT_FOUND:
                cause = await failure_kind(params.path, ctx, write=True)
            raise RpcError(OP_FAILED, exc.message, cause) from exc

    async def _transfer(self, method: str, params: FileParams, ctx: TaskContext) -> bytes:
        match params:
            case CopyParams():
                return await copy_source(params, ctx, apply=method == "copy")
            case GetFileParams():
                FileRules.of(ctx).record_read(params.path, b"", ctx)  # even if it is missing
                limit = self._peer.machine.peer_limit
                max_bytes = (limit - _ENVELOPE_BYTES) // 4 * 3  # allow for base64
                if params.offset is not None:
                    return await self._chunks.get(params, ctx, max_bytes)
                data = await ctx.get_file(params.path, limit_bytes=max_bytes)
                FileRules.of(ctx).record_read(params.path, data, ctx)
                return msgspec.json.encode({"data": data})
            case PutFileParams() if params.offset is not None:
                await self._chunks.put(params, ctx)
            case PutFileParams():
                await write_file(params, params.data, ctx)
            case PutFolderParams():
                _check_relative_paths(params.names)
                if ctx.become is None:
                    await ctx.put_folder(params.path, params.source, params.names)
                elif ctx.target.info.runtime_kind == "posix-shell":
                    await put_folder_elevated(params.path, params.source, params.names, ctx)
                else:
                    raise RpcError(OP_FAILED, "put_folder needs a POSIX target: use copy")
        return b"{}"

    async def _run_command(self, params: RunCommandParams, ctx: TaskContext) -> bytes:
        limit = keep_bytes = self._peer.machine.peer_limit
        stream = params.stream is True and STREAM in self.capabilities
        if stream:  # it may print without end, so its result is cut instead of refused
            self._activity.count(STREAM)
            keep_bytes = min(DEFAULT_KEEP_BYTES, limit // _MAX_GROWTH)
            ctx = ctx.for_item(params.index) if is_int(params.index) else ctx
        script, stdin, env = params.script, params.stdin or b"", params.env
        if stdin or env:
            self._activity.count(INPUT)
        if ctx.become and ctx.target.info.runtime_kind == "posix-shell":
            exports, env = hold_back(env)
            script = in_session(exports + script, ctx.become)
        with self._activity.command(params.script, ctx):
            if stream:
                completed = await run_streamed(script, ctx, keep_bytes, stdin=stdin, env=env)
            else:
                completed = await ctx.exec(script, stdin=stdin, env=env, keep_bytes=keep_bytes)
        if completed.exit_code != 0 and self._hide is not None:
            for line in lines_with_secret_parts(completed, ctx.mask):  # the plugin may quote it
                self._hide(line)
        fields: dict[str, object] = {
            "stdout": completed.text,
            "stderr": completed.error_text,
            "exit_code": completed.exit_code,
        }
        if BYTES in self.capabilities:  # also send the raw bytes of a stream that is not UTF-8
            fields |= {
                f"{name}_b64": raw
                for name, raw in (("stdout", completed.stdout), ("stderr", completed.stderr))
                if raw.decode(errors="replace").encode() != raw
            }
        if "stdout_b64" in fields or "stderr_b64" in fields:
            self._activity.count(BYTES)
        result = msgspec.json.encode(fields)
        if completed.truncated and not stream:
            message = describe_too_large("the result of run_command", len(result), limit)
            raise RpcError(TOO_LARGE, f"{message}, or print less: the output was truncated")
        return result


def _check_relative_paths(names: list[str]) -> None:
    """Reject file names that would escape their directory."""
    for name in names:
        if not {"", ".", ".."}.isdisjoint(name.split("/")) or "\0" in name:
            message = f"put_folder: {name!r} is not a relative path inside the folder"
            raise RpcError(INVALID_PARAMS, message)


def _refuse_socket_path(request: Request) -> None:
    try:
        refuse_socket_path(decode(request.params, dict[str, object]))
    except ValueError as exc:
        raise RpcError(INVALID_PARAMS, f"{request.method}: {exc}") from exc


def _put_params(request: Request) -> PutFileParams:
    """Decode ``put_file`` params, accepting line-wrapped base64 and null for empty data."""
    try:
        return decode(request.params, PutFileParams)
    except ValueError:
        fields = _params(request, dict[str, object])
        data = fields.get("data", 0)
        if data is None or isinstance(data, str):
            fields["data"] = "".join((data or "").split())
        normalized = msgspec.structs.replace(
            request, params=msgspec.Raw(msgspec.json.encode(fields))
        )
        return _params(normalized, PutFileParams)


def _params(request: Request, kind: type[T]) -> T:
    try:
        return decode(request.params, kind)
    except ValueError as exc:
        raise RpcError(INVALID_PARAMS, f"{request.method}: {exc}") from exc


class ChunkedTransfers:
    """The current call's chunked transfers: at most one upload and one download."""

    def __init__(self, activity: Activity) -> None:
        self._activity = activity
        self._upload: tuple[str, IO[bytes]] | None = None
        self._download: tuple[str, IO[bytes], int] | None = None

    async def put(self, chunk: PutFileParams, ctx: TaskContext) -> None:
        """Buffer a chunk. After the final one, write the whole file to the target."""
        if chunk.offset == 0:
            self._discard_upload()
            self._upload = (chunk.path, tempfile.TemporaryFile())  # noqa: SIM115 outlives the call
        if self._upload is None or self._upload[0] != chunk.path:
            raise RpcError(INVALID_PARAMS, f"put_file: {chunk.path} was not started at offset 0")
        file = self._upload[1]
        if file.tell() != chunk.offset:
            message = f"put_file: expected offset {file.tell()}, got {chunk.offset}"
            raise RpcError(INVALID_PARAMS, message)
        try:
            file.write(chunk.data)
        except OSError as exc:
            self._discard_upload()
            message = f"put_file: the controller cannot buffer {chunk.path}: {exc.strerror}"
            raise RpcError(OP_FAILED, message) from exc
        if chunk.final:
            self._activity.count(CHUNKS)
            try:
                await write_file(chunk, file, ctx)
            finally:
                self._discard_upload()

    async def get(self, chunk: GetFileParams, ctx: TaskContext, max_bytes: int) -> bytes:
        """Return a chunk. A request for offset 0 fetches the whole file from the target."""
        offset = chunk.offset or 0
        if offset == 0:
            self._discard_download()
            file = tempfile.TemporaryFile()  # noqa: SIM115 outlives the call
            self._download = (chunk.path, file, 0)
            try:
                await ctx.get_file(chunk.path, into=file)
                self._download = (chunk.path, file, file.tell())
            except BaseException:
                self._discard_download()
                raise
        if self._download is None or self._download[0] != chunk.path:
            raise RpcError(INVALID_PARAMS, f"get_file: {chunk.path} was not started at offset 0")
        _, file, size = self._download
        file.seek(offset)
        data = file.read(min(chunk.max_bytes or max_bytes, max_bytes))
        if offset == 0:
            FileRules.of(ctx).record_read(chunk.path, data, ctx)
        eof = offset + len(data) >= size
        if offset == 0 and not eof:
            self._activity.count(CHUNKS)
        if eof:
            self._discard_download()
        return msgspec.json.encode({"data": data, "size": size, "eof": eof})

    def discard(self) -> None:
        self._discard_upload()
        self._discard_download()

    def _discard_upload(self) -> None:
        if self._upload is not None:
            self._upload[1].close()
            self._upload = None

    def _discard_download(self) -> None:
        if self._download is not None:
            self._download[1].close()
            self._download = None
