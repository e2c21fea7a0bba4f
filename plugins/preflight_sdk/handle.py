"""The handle through which a plugin acts on its target.

A file travels in one message if it fits, otherwise in chunks; see docs/plugins/protocol.md.
"""

from __future__ import annotations

import os
import re
from binascii import a2b_base64, b2a_base64
from io import BytesIO
from os import fspath
from os.path import abspath, expanduser
from time import monotonic

from preflight_sdk.codec import Raw
from preflight_sdk.context import CleanupContext, Context
from preflight_sdk.errors import (
    Cancelled,
    CommandFailed,
    ConnectionLost,
    HandleError,
    MessageTooLarge,
    NotFound,
    OpTimeout,
    too_large,
)
from preflight_sdk.forward import forwarded, path_as_string
from preflight_sdk.protocol import (
    ACCOUNTS,
    COPY,
    FILE_ERRORS,
    FILES,
    FOLDERS,
    FORWARD,
    INPUT,
    MASKING,
    RECONNECT,
    RESULTS,
    STREAM,
    UNIX_FORWARD,
)
from preflight_sdk.results import Change, RunResult

TYPE_CHECKING = False
if TYPE_CHECKING:
    from collections.abc import Callable, Iterable, Mapping
    from contextlib import AbstractContextManager
    from os import PathLike
    from typing import Protocol, overload

    from preflight_sdk.connection import Port, Turn
    from preflight_sdk.results import Item, TargetInfo

    class Reader(Protocol):
        """A binary file to upload from."""

        def read(self, size: int, /) -> bytes:
            """Return up to ``size`` bytes, or none at the end of the file."""
            ...

    class Sink(Protocol):
        """A binary file to download into."""

        def write(self, data: bytes, /) -> object:
            """Write all of ``data``."""
            ...


_MAX_CHUNK_BYTES = 3 << 20  # 4 MiB of base64: efficient, but light on memory
_ENVELOPE_BYTES = 1024
_READ_BYTES = 1 << 20
_PROGRESS_S = 0.1
_RECONNECT_PAUSE_S = 1.0


def _working_dir() -> str:
    try:
        return os.getcwd()
    except OSError:
        return ""


_START = _working_dir()  # a plugin that leaves it means its relative paths in the new folder


class Handle:
    """Access to the target for the duration of one call or batch item.

    Operations run one at a time; other threads wait. Each accepts a ``timeout`` in seconds. After
    cancellation, operations raise Cancelled and start nothing, unless they are clean-up: in a
    ``finally`` block, or while Cancelled is being handled.

    In a task with ``become``, operations run as its account. With ``as_login``, one runs as the
    account that logged in instead, and with ``as_user`` as that user, through the task's sudo.
    """

    def __init__(
        self,
        port: Port,
        ctx: Context,
        info: TargetInfo,
        index: int | None = None,
        *,
        is_recheck: bool = False,
    ) -> None:
        self._is_recheck = is_recheck  # it serves a check within an apply_batch
        self._port = port
        self._index = index
        self._ctx = ctx
        self._cleanup_ctx = CleanupContext(ctx.version, ctx.capabilities)
        self._ended = False
        self._info = info
        self._progress: tuple[object, float] = None, 0.0

    @property
    def info(self) -> TargetInfo:
        """The facts that the host has already gathered about the target."""
        return self._info

    def run_command(
        self,
        script: str,
        *,
        stdin: str | bytes = b"",
        env: Mapping[str, str] | None = None,
        check: bool = False,
        stream: bool = False,
        hide_output: bool = False,
        as_login: bool = False,
        as_user: str = "",
        sudo_password: str = "",
        timeout: float | None = None,
    ) -> RunResult:
        """Run a script in the target's native shell.

        With ``check``, a non-zero exit code raises CommandFailed, which fails the task unless it is
        caught. With ``stream``, the operator sees its lines as they are printed, or at its end on
        a host without ``preflight-tui/stream``. Raises HandleError if the script cannot be run.

        ``stdin`` and the variables in ``env`` are never recorded, so use them for passwords. On a
        host without ``preflight-tui/input``, they raise HandleError and the script does not run.
        ``hide_output`` keeps what it prints out of a wire trace too, since it may repeat its input.
        The task's sudo uses ``sudo_password`` if the project has stored no password of its own.
        """
        _require_text("run_command", script, ": use shlex.join() to convert a list of arguments")
        params: dict[str, object] = {"script": script, **_command_input(stdin, env or {})}
        if (stdin or env) and not self._ctx.has_capability(INPUT):
            raise HandleError(f"stdin and env need a host with {INPUT}: upgrade preflight-tui")
        params |= self._account(as_login, as_user)
        if sudo_password:
            params["sudo_password"] = sudo_password
        if hide_output:
            params["hide_output"] = True
        is_live = stream and self._ctx.has_capability(STREAM)
        if is_live:
            params["stream"] = True
            if self._index is not None:
                params["index"] = self._index
        try:
            wire = self._request("run_command", params, timeout)
        except OpTimeout as error:
            detail = f"{_name_script(script)} had a limit of {timeout} s"
            raise OpTimeout(f"{error}: {detail}", error.code) from None
        code = wire.get("exit_code", 0)
        if not isinstance(code, int):
            raise HandleError(f"run_command: exit_code {code!r} is not an integer")
        result = RunResult(
            _text(wire, "stdout"),
            _text(wire, "stderr"),
            code,
            stdout_bytes=_bytes(wire, "stdout_b64"),
            stderr_bytes=_bytes(wire, "stderr_b64"),
        )
        self._ctx.saw_failure |= not result.ok
        if stream and not is_live:
            for text in filter(None, (result.stdout, result.stderr)):
                self.output(text)
        if check and not result.ok:
            raise CommandFailed(result)
        return result

    def put_file(
        self,
        path: str | PathLike[str],
        data: bytes | Reader,
        *,
        mode: int | str | None = None,
        owner: int | str | None = None,
        group: int | str | None = None,
        as_login: bool = False,
        as_user: str = "",
        timeout: float | None = None,
    ) -> None:
        """Write a file on the target from bytes or a binary file.

        Raises HandleError. If the host does not support chunks, raises MessageTooLarge for files
        over about 48 MiB at the default limit.
        """
        self._require_open()
        if isinstance(data, str):
            raise TypeError("put_file takes bytes, not text: pass text.encode()")
        permissions = _permissions("put_file", mode, owner, group)
        if permissions:
            self._require_permissions()
        members = {**permissions, **self._account(as_login, as_user)}
        upload(self._port, fspath(path), data, self._operation_ctx(), timeout, members)

    def _account(self, as_login: bool, as_user: str) -> dict[str, object]:
        """Return the members that choose an operation's account, if that is not the task's."""
        if as_login and as_user:
            raise TypeError("pass either as_login or as_user")
        if as_user and not self._ctx.become:
            raise HandleError(f"to act as {as_user}, the task needs 'become: true'")
        if (as_user or ("" if as_login else self._ctx.become)) == self._ctx.become:
            return {}
        if not self._ctx.has_capability(ACCOUNTS):
            problem = f"as_login and as_user need a host with {ACCOUNTS}"
            raise HandleError(f"{problem}: upgrade preflight-tui")
        return {"as_user": as_user} if as_user else {"as_login": True}

    def _require_permissions(self) -> None:
        if not self._ctx.has_capability(FILES):
            raise HandleError(f"mode, owner and group need a host with {FILES}: upgrade it")

    def put_folder(
        self,
        path: str,
        source: str | PathLike[str],
        names: Iterable[str] | None = None,
        *,
        as_login: bool = False,
        as_user: str = "",
        timeout: float | None = None,
    ) -> None:
        """Create a directory on the target from the local directory ``source``.

        ``names`` lists relative, slash-separated paths and defaults to all files. They are sent in
        one transfer and the directory appears atomically. Files keep their permissions, but are
        writable only by their owner. Without the ``preflight-tui/folders`` capability, each file is
        sent with ``put_file`` and has its own ``timeout``. Without ``names``, folders that hold no
        file follow afterwards, if the host has ``preflight-tui/copy``.

        Raises HandleError, including when ``path`` exists, or OSError.
        """
        self._require_open()
        root = abspath(source)
        relative_paths = list_files(root) if names is None else list(names)
        if self._ctx.has_capability(FOLDERS):
            params: dict[str, object] = {"path": path, "source": root, "names": relative_paths}
            self._request("put_folder", params | self._account(as_login, as_user), timeout)
        else:
            for name in relative_paths:
                with open(f"{root}/{name}", "rb") as file:
                    self.put_file(
                        f"{path}/{name}", file, as_login=as_login, as_user=as_user, timeout=timeout
                    )
        if names is None and self._ctx.has_capability(COPY):
            for suffix in _folders_without_files(root, relative_paths):
                self.copy(
                    f"{path}{suffix}",
                    root + suffix,
                    as_login=as_login,
                    as_user=as_user,
                    timeout=timeout,
                )

    def get_file(
        self,
        path: str | PathLike[str],
        *,
        into: Sink | None = None,
        as_login: bool = False,
        as_user: str = "",
        timeout: float | None = None,
    ) -> bytes:
        """Return a target file's content, or write it to ``into`` and return empty bytes.

        Raises NotFound, Denied or another HandleError, in which case ``into`` may hold partial
        content.
        """
        self._require_open()
        self._ctx.files_read.add(fspath(path))
        account = self._account(as_login, as_user)
        try:
            return download(self._port, fspath(path), self._operation_ctx(), timeout, into, account)
        except HandleError:
            self._ctx.saw_failure = True
            raise

    def get_optional_file(
        self,
        path: str | PathLike[str],
        *,
        as_login: bool = False,
        as_user: str = "",
        timeout: float | None = None,
    ) -> bytes | None:
        """Return a target file's content, or None if it does not exist. Raises HandleError.

        Unlike catching NotFound, this also works on hosts without ``preflight-tui/file-errors``.
        """
        try:
            return self.get_file(path, as_login=as_login, as_user=as_user, timeout=timeout)
        except NotFound:
            return None
        except HandleError:
            if self._ctx.has_capability(FILE_ERRORS):
                raise
            exists = _exists_script(fspath(path), self._info)
            if self.run_command(exists, as_login=as_login, as_user=as_user, timeout=timeout).ok:
                raise
            return None

    def copy(
        self,
        path: str | PathLike[str],
        source: str | PathLike[str],
        *,
        mode: int | str | None = None,
        owner: int | str | None = None,
        group: int | str | None = None,
        delete: bool = False,
        as_login: bool = False,
        as_user: str = "",
        timeout: float | None = None,
    ) -> list[Change]:
        """Make ``path`` on the target equal a file or folder on the controller; return the changes.

        The host does it as its modules ``file`` and ``sync`` would: only what differs is sent, and
        an interrupted transfer resumes. ``delete`` removes what a source folder lacks. Raises
        HandleError, also on a host without ``preflight-tui/copy``.
        """
        account = self._account(as_login, as_user)
        return self._copy("copy", path, source, mode, owner, group, delete, account, timeout)

    def compare(
        self,
        path: str | PathLike[str],
        source: str | PathLike[str] | None = None,
        *,
        mode: int | str | None = None,
        owner: int | str | None = None,
        group: int | str | None = None,
        delete: bool = False,
        as_login: bool = False,
        as_user: str = "",
        timeout: float | None = None,
    ) -> list[Change]:
        """Return the changes that :meth:`copy` would make. A review then binds the source.

        Without ``source``, only the permissions of the file ``path`` are compared.
        """
        account = self._account(as_login, as_user)
        return self._copy("compare", path, source, mode, owner, group, delete, account, timeout)

    def _copy(
        self,
        method: str,
        path: str | PathLike[str],
        source: str | PathLike[str] | None,
        mode: int | str | None,
        owner: int | str | None,
        group: int | str | None,
        delete: bool,
        account: dict[str, object],
        timeout: float | None,
    ) -> list[Change]:
        if not self._ctx.has_capability(COPY):
            raise HandleError(f"{method} needs a host with {COPY}: upgrade it, or use put_file")
        params: dict[str, object] = {"path": fspath(path), **account}
        if source is None:
            self._require_permissions()
        elif not fspath(source):  # it would mean a whole folder
            raise HandleError(f"{method}: the source is empty")
        elif self._ctx.has_capability(FILES) and _working_dir() == _START:
            params["source"] = expanduser(source)  # the host looks it up
        else:
            params["source"] = abspath(expanduser(source))
        params |= _permissions(method, mode, owner, group)
        if delete:
            params["delete"] = True
        if self._index is not None:
            params["index"] = self._index
        changes: list[dict[str, str]] = self._request(method, params, timeout).get("changes") or []  # type: ignore[assignment]
        return [Change(entry["path"], entry.get("before"), entry.get("after")) for entry in changes]

    def reconnect(self, *, wait: float = 0, timeout: float | None = None) -> None:
        """Log in again, so that later operations have the login's current groups.

        While the target does not answer, keep trying for ``wait`` seconds, and then raise
        ConnectionLost. Raises HandleError on a host without ``preflight-tui/reconnect``.
        """
        if not self._ctx.has_capability(RECONNECT):
            raise HandleError(f"reconnect needs a host with {RECONNECT}: upgrade preflight-tui")
        deadline = monotonic() + wait
        while True:
            try:
                self._request("reconnect", {}, timeout)
                return
            except (ConnectionLost, OpTimeout):
                if monotonic() >= deadline:
                    raise
            ctx = self._operation_ctx()
            ctx.wait(min(_RECONNECT_PAUSE_S, deadline - monotonic()))
            ctx.raise_if_cancelled()

    def mask(self, text: str) -> None:
        """Mask a secret that the plugin has obtained by itself, from now until the run ends.

        Later tasks still get the real value. Raises HandleError on a host without
        ``preflight-tui/mask``.
        """
        self._require_open()
        _require_text("mask", text)
        if not self._ctx.has_capability(MASKING):
            raise HandleError(f"mask needs a host with {MASKING}: upgrade preflight-tui")
        # A cancel must not stop it, since the clean-up may use the secret.
        self._port.request("mask", {"text": text}, self._cleanup_ctx, None)

    def mark_public(self, text: str) -> None:
        """Show this exact text as it is, even if a secret happens to be a part of it."""
        self._require_open()
        _require_text("mark_public", text)
        if self._ctx.has_capability(MASKING):
            self._port.request("mask", {"text": "", "public": text}, self._cleanup_ctx, None)

    if TYPE_CHECKING:

        @overload
        def forward(
            self, port: int, host: str = "127.0.0.1"
        ) -> AbstractContextManager[tuple[str, int]]: ...

        @overload
        def forward(self, *, path: str | PathLike[str]) -> AbstractContextManager[str]: ...

    def forward(
        self,
        port: int | None = None,
        host: str = "127.0.0.1",
        *,
        path: str | PathLike[str] | None = None,
    ) -> AbstractContextManager[tuple[str, int] | str]:
        """Return a context manager that gives a local ``(host, port)`` for a TCP service.

        Connections to it reach ``host`` and ``port`` as the target sees them, until the block ends.
        A cancel cuts them, and the block then raises Cancelled. Raises HandleError for WinRM, for a
        device, and on a host without ``preflight-tui/forward``.

        With ``path``, the service is a Unix socket, and the block gets the path of a private local
        socket. That needs ``preflight-tui/unix-forward``, and does not work on Windows.

        Connecting always succeeds, so read a reply to know that the service is up. If data is lost
        after the plugin has closed its socket, the host fails the apply.
        """
        self._require_open()
        if not self._ctx.has_capability(FORWARD):
            raise HandleError(f"forward needs a host with {FORWARD}: upgrade it")
        if (port is None) == (path is None) or (path is not None and host != "127.0.0.1"):
            raise TypeError("forward takes either port, with an optional host, or path")
        params: dict[str, object]
        if path is None:
            params = {"host": path_as_string(host), "port": path_as_string(port)}
        elif self._ctx.has_capability(UNIX_FORWARD):
            params = {"path": fspath(path)}
        else:
            raise HandleError(
                f"a Unix socket needs a host with {UNIX_FORWARD}: upgrade preflight-tui"
            )
        if self._is_recheck:
            params["check"] = True
        if self._index is not None:
            params["index"] = self._index
        return forwarded(self._port, self._operation_ctx(), params)

    def progress(self, done: float, total: float | None = 0, unit: str = "") -> None:
        """Show how far the work has come, in a ``unit`` such as ``bytes`` or ``films``.

        It is cheap to call. ``total`` is 0 if unknown. Raises Cancelled as ``output`` does.
        """
        self._require_open()
        self._operation_ctx().raise_if_unnoticed()
        done, total, now = max(0, int(done)), max(0, int(total or 0)), monotonic()
        step = (done * 1000 // total if total else 0), total, unit
        last_step, last_time = self._progress
        if self._ctx.has_capability(RESULTS) and (
            step != last_step or now - last_time >= _PROGRESS_S
        ):
            self._progress = step, now
            self._port.progress(done, total, str(unit))

    def run_cleanup(
        self, script: str, *, as_login: bool = False, as_user: str = "", timeout: float = 10.0
    ) -> bool:
        """Run a script that a cancel does not stop. Return whether it exited with 0.

        ``timeout`` is the limit without a cancel. After one, the script has only the rest of the
        host's grace period, which is two seconds by default.
        """
        self._require_open()
        try:
            params = {"script": script, **self._account(as_login, as_user)}
            wire = self._port.request("run_command", params, self._cleanup_ctx, timeout)
        except (HandleError, Cancelled):
            return False
        return wire.get("exit_code", 0) == 0

    def output(self, text: str, item: Item | None = None) -> None:
        """Show progress to the operator, with one notification per line of ``text``.

        Pass ``item`` from a custom ``check_batch`` or ``apply_batch``. Raises Cancelled if the
        handler has not yet seen a cancellation; after that, cleanup output is sent normally.
        """
        self._require_open()
        self._operation_ctx().raise_if_unnoticed()
        _require_text("output", text)
        for line in text.replace("\r\n", "\n").removesuffix("\n").split("\n"):
            self._port.output(line, self._index if item is None else item.index)

    def end(self) -> None:
        """Close the handle once its call has finished."""
        self._ended = True
        self._cleanup_ctx.cancel()

    def _operation_ctx(self) -> Context:
        """Return the context whose cancellation stops an operation that begins now."""
        if not self._ctx.is_set:
            return self._ctx
        from preflight_sdk.cleanup import is_cleaning_up  # most processes never need it

        return self._cleanup_ctx if is_cleaning_up() else self._ctx

    def _request(
        self, method: str, params: dict[str, object], timeout: float | None
    ) -> dict[str, object]:
        self._require_open()
        return self._port.request(method, params, self._operation_ctx(), timeout)

    def _require_open(self) -> None:
        if self._ended:
            raise HandleError("this call has been answered: its handle is closed")


def _command_input(stdin: object, env: Mapping[str, object]) -> dict[str, object]:
    data = stdin.encode() if isinstance(stdin, str) else stdin
    if not isinstance(data, bytes | bytearray):
        raise TypeError(f"stdin takes text or bytes, not {type(stdin).__name__}")
    for name, value in env.items():
        _require_text(f"env: {name}", value)
    members: dict[str, object] = {"stdin": _encode_data(data)} if data else {}
    return {**members, "env": dict(env)} if env else members


def _permissions(
    method: str, mode: int | str | None, owner: int | str | None, group: int | str | None
) -> dict[str, str]:
    looks_decimal = method == "put_file" and mode in (400, 440, 444)  # copy has always taken these
    if isinstance(mode, int) and (looks_decimal or 0o777 < mode <= 777):
        raise HandleError(
            f'{method}: the number {mode} is mode {mode:o}: pass "0{mode}" or 0o{mode}'
        )
    octal = f"{mode:04o}" if isinstance(mode, int) else mode
    values = {"mode": octal, "owner": owner, "group": group}
    return {name: str(value) for name, value in values.items() if value is not None}


def _exists_script(path: str, info: TargetInfo) -> str:
    if info.runtime_kind != "windows-powershell":
        return "test -e '" + path.replace("'", "'\\''") + "'"
    quoted = "".join(char * 2 if char in "'\u2018\u2019\u201a\u201b" else char for char in path)
    return f"if (Test-Path -LiteralPath '{quoted}') {{ exit 0 }}; exit 1"


def _require_text(method: str, value: object, hint: str = "") -> None:
    if not isinstance(value, str):
        raise TypeError(f"{method} takes text, not {type(value).__name__}{hint}")


def _bytes(wire: dict[str, object], name: str) -> bytes | None:
    text = wire.get(name)
    try:
        return a2b_base64(text) if isinstance(text, str) else None
    except ValueError as exc:
        raise HandleError(f"{name} in the host's response is not base64") from exc


def _text(wire: dict[str, object], name: str) -> str:
    text = wire.get(name)
    if text is None:
        return ""
    if not isinstance(text, str):
        raise HandleError(f"{name} in the host's response is not a string")
    return text


def upload(
    port: Port,
    path: str,
    data: bytes | Reader,
    ctx: Context,
    timeout: float | None,
    options: Mapping[str, object] | None = None,
) -> None:
    """Write a file on the target. Raises HandleError or MessageTooLarge."""
    options = options or {}
    if isinstance(data, bytes | bytearray | memoryview):
        if not port.has_chunks or len(data) <= _capacity(port, path):
            port.request(
                "put_file", {"path": path, "data": _encode_data(data), **options}, ctx, timeout
            )
            return
        data = BytesIO(data)
    max_bytes = _chunk_size(port, path) if port.has_chunks else _capacity(port, path)
    head = _read(data, max_bytes + 1)
    if len(head) <= max_bytes:
        port.request(
            "put_file", {"path": path, "data": _encode_data(head), **options}, ctx, timeout
        )
    elif port.has_chunks:
        _put_chunks(port, path, _PrefixedReader(head, data), port.turn(ctx, timeout), options)
    else:
        size = len(head) + _count(data)
        raise MessageTooLarge(too_large("put_file", (size + 2) // 3 * 4, port.limit))


def download(
    port: Port,
    path: str,
    ctx: Context,
    timeout: float | None,
    into: Sink | None,
    account: dict[str, object],
) -> bytes:
    """Return a target file's content, or write it to ``into``. Raises HandleError."""
    parts: list[bytes] = []
    write = parts.append if into is None else into.write
    if port.has_chunks:
        _get_chunks(port, path, write, port.turn(ctx, timeout), account)
    else:
        write(_decode_data(port.request("get_file", {"path": path, **account}, ctx, timeout)))
    return b"".join(parts)


def list_files(folder: str) -> list[str]:
    """Return the relative, slash-separated paths of all files under ``folder``."""
    names: list[str] = []
    pending = [""]
    while pending:
        prefix = pending.pop()
        with os.scandir(f"{folder}/{prefix}") as entries:
            for entry in entries:
                if entry.is_dir(follow_symlinks=False):
                    pending.append(f"{prefix}{entry.name}/")
                elif entry.is_file():
                    names.append(prefix + entry.name)
    return sorted(names)


def _folders_without_files(root: str, files: list[str]) -> list[str]:
    """Return the outermost such folders, as suffixes of ``root``."""
    if not files:
        return [""]
    used = {""}
    for name in files:
        parent = ""
        for part in name.split("/")[:-1]:
            parent += f"/{part}"
            used.add(parent)
    folders: set[str] = set()
    for parent in used:
        with os.scandir(root + parent) as entries:
            folders.update(f"{parent}/{e.name}" for e in entries if e.is_dir(follow_symlinks=False))
    return sorted(folders - used)


def _put_chunks(
    port: Port, path: str, data: Reader, turn: Turn, options: Mapping[str, object]
) -> None:
    size = _chunk_size(port, path)
    offset = 0
    try:
        chunk = _read(data, size)
        while chunk:
            next_chunk = _read(data, size)
            members = {"offset": offset, "final": not next_chunk, **options}
            turn.request("put_file", {"path": path, "data": _encode_data(chunk), **members})
            offset += len(chunk)
            chunk = next_chunk
    finally:
        turn.end()


def _get_chunks(
    port: Port, path: str, write: Callable[[bytes], object], turn: Turn, account: dict[str, object]
) -> None:
    size = _chunk_size(port, path)
    offset, ended = 0, False
    try:
        while not ended:
            members: dict[str, object] = {"path": path, "offset": offset, "max_bytes": size}
            wire = turn.request("get_file", members | account)
            data = _decode_data(wire)
            offset += len(data)
            ended = wire.get("eof") is True
            if not (data or ended):
                raise HandleError(f"get_file: the host's chunk at {offset} is empty")
            write(data)
    finally:
        turn.end()


class _PrefixedReader:
    """A reader that yields already consumed bytes before the rest of a file."""

    def __init__(self, head: bytes, rest: Reader) -> None:
        self._head = BytesIO(head)
        self._rest = rest

    def read(self, size: int, /) -> bytes:
        """Return up to ``size`` bytes, or none at the end of the file."""
        return self._head.read(size) or self._rest.read(size)


def _read(data: Reader, size: int) -> bytes:
    """Read ``size`` bytes, or up to the end of the file.

    Uses small reads, because files allocate the full requested size and pipes may return less.
    """
    parts: list[bytes] = []
    while size and (part := data.read(min(size, _READ_BYTES))):
        parts.append(part)
        size -= len(part)
    return b"".join(parts)


def _count(data: Reader) -> int:
    total = 0
    while part := data.read(_READ_BYTES):
        total += len(part)
    return total


def _capacity(port: Port, path: str) -> int:
    """Return how many file bytes are guaranteed to fit in one message."""
    return max(0, port.limit - _ENVELOPE_BYTES - 6 * len(path)) // 4 * 3


def _chunk_size(port: Port, path: str) -> int:
    """Return a chunk size of at most half the capacity: the host warns at 80% of its limit."""
    return max(1, min(_MAX_CHUNK_BYTES, _capacity(port, path) // 6 * 3))


def _encode_data(data: bytes | bytearray | memoryview) -> Raw:
    return Raw(b'"' + b2a_base64(data, newline=False) + b'"')


def _decode_data(wire: dict[str, object]) -> bytes:
    text = wire.get("data", "")
    try:
        if text is None or isinstance(text, str):
            return a2b_base64(text or "")
    except ValueError as exc:
        raise HandleError("get_file: the host's data is not base64") from exc
    raise HandleError("data in the host's response is not a string")


def _name_script(script: str) -> str:
    """Name a script by its first word only: arguments and assignments may hold a password."""
    word = re.match(r"\s*([\w./:\\-]+)(\s|;|$)", script)
    return f"the script that starts with '{word[1]}'" if word else "the script"
