"""The interface that every transport implements, and its optional capabilities."""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Callable, Mapping, Sequence
from types import TracebackType
from typing import NamedTuple, Protocol, TypeAlias, runtime_checkable

import msgspec

from preflight.errors import TargetError
from preflight.events import Stream, TargetInfo
from preflight.warnings import NamedWarning

OnLine = Callable[[Stream, str], None]

DEFAULT_KEEP_BYTES = 1024 * 1024
"""The number of bytes of each stream that a result retains. The rest is only streamed."""

NO_SHELL = "none"
"""The ``runtime_kind`` of a :class:`Device`."""

SHARES_SHELL = "# shares its shell\n"
"""The first line of a check's script that needs no process of its own in a batch.

Such a script depends on no variable and no working directory, and exits only to report an error.
"""


class ExecResult(msgspec.Struct, frozen=True, kw_only=True):
    """The output and exit code of a script.

    ``exit_code`` is 128 + n after signal n. ``truncated`` means that a stream exceeded
    ``keep_bytes``; ``on_line`` still received every line.
    """

    stdout: bytes = b""
    stderr: bytes = b""
    exit_code: int = 0
    truncated: bool = False

    @property
    def text(self) -> str:
        """Standard output, with invalid UTF-8 replaced."""
        return self.stdout.decode("utf-8", "replace")

    @property
    def error_text(self) -> str:
        """Standard error, with invalid UTF-8 replaced."""
        return self.stderr.decode("utf-8", "replace")


STOP_TIMEOUT_S = 30.0
"""The time within which a target stops a cancelled operation or reports that it could not."""

UNCONFIRMED = "unconfirmed"
"""The value of ``KillReport.how`` when the target could not confirm that a process ended."""


class KillReport(msgspec.Struct, frozen=True, kw_only=True):
    """The outcome of killing a process.

    ``how`` is the last signal that was needed, and ``survivors`` lists PIDs that are still alive.
    ``operation_id`` is set if a later run can search the target for the processes.
    """

    op: str
    pid: int
    how: str
    elapsed_ms: float
    survivors: list[int] = []
    operation_id: str = ""

    @property
    def is_confirmed(self) -> bool:
        """Whether all of the processes are confirmed dead."""
        return self.how != UNCONFIRMED and not self.survivors


OnKill = Callable[[KillReport], None]


class Become(msgspec.Struct, frozen=True, kw_only=True):
    """The user to run an operation as. For sudo, the password is that of the login account."""

    user: str = "root"
    password: str = ""
    share: str = ""  # on Windows: the user logs in only to this share, and the account stays


class Account(msgspec.Struct, kw_only=True):
    """The login account's ``uid`` (-1 if unknown), and whether ``sudo`` is installed.

    ``boot_id``, where available, is equal for all logins to one running machine. Only
    ``preflight.notes.shared`` changes an account after the login.
    """

    uid: int = -1
    sudo: bool = False
    boot_id: str = ""
    mac: str = ""  # of the machine's main network adapter, for Wake-on-LAN
    has_launcher: bool = False  # the machine runs apps, and this login can tell them of a change
    unelevated: bool = False  # a local Windows run without administrator rights
    change_notes: tuple[str, ...] = ()  # see preflight.notes.changes
    note: str = ""  # the content of the target's ``note_file``
    machine_id: str = ""  # of the installation; a careless clone has that of its original
    identity_note: str = ""  # see preflight.notes.identity
    locks: tuple[str, ...] = ()  # see preflight.notes.lock
    # The folder of its notes, or empty if the login's home is not the account's and shares nothing.
    own_notes: str = ""
    has_colleagues: bool = False  # other accounts have written to the shared folder
    sharing: Become | None = None  # set if this run uses the shared folder, with the way to root
    has_unshared: bool = True  # its home may have notes that the shared folder is missing
    shared_notes: tuple[str, ...] = ()  # what was read from there, each as "NAME TEXT"
    caller: Account | None = None  # the account that has started a local run with sudo
    notices: list[str] = []  # what the operator must know about its notes


class Source(Protocol):
    """A seekable binary file. It is read in full from offset 0, possibly twice."""

    def read(self, size: int, /) -> bytes:
        """Return up to ``size`` bytes, or no bytes at the end of the file."""
        ...

    def seek(self, offset: int, whence: int = 0, /) -> int:
        """Move to an offset and return the new position."""
        ...


class Sink(Protocol):
    """A destination for bytes, used by one thread at a time."""

    def write(self, data: bytes, /) -> object:
        """Write all of ``data``."""
        ...


Notice: TypeAlias = str | NamedWarning
"""What the operator should know about a connection."""


class Machine(Protocol):
    """The operations on a connected machine."""

    @property
    def info(self) -> TargetInfo:
        """The result of the initial probe; empty before connecting."""
        ...

    @property
    def account(self) -> Account:
        """The account that runs operations without ``become``."""
        ...

    async def facts(self) -> dict[str, object]:
        """Return the facts: hostname, os, disks, memory, cpus, network, env and so on."""
        ...

    async def exec(
        self,
        script: str,
        *,
        stdin: bytes = b"",
        env: Mapping[str, str] | None = None,
        on_line: OnLine | None = None,
        on_kill: OnKill | None = None,
        keep_bytes: int = DEFAULT_KEEP_BYTES,
        become: Become | None = None,
        short: bool = False,
        next_checks: NextChecks | None = None,
    ) -> ExecResult:
        """Run ``script`` in the target's native shell. A non-zero exit code does not raise.

        ``short`` marks an internal script that leaves no child behind, which saves the cost of a
        process group. If ``become`` fails, raises ``TargetError`` with a ``sudo-…`` reason.
        A transport may send the ``next_checks`` along, or ignore them.

        Lines arrive live and in order per stream. An unterminated line that stays idle, such as a
        prompt, arrives in two parts.

        Cancellation sends SIGTERM, then SIGKILL after a second. When ``CancelledError`` propagates,
        the process group is dead or ``on_kill`` has received the survivors.
        """
        ...

    async def put_file(
        self,
        path: str,
        data: bytes | Source,
        *,
        mode: int | None = None,
        become: Become | None = None,
    ) -> None:
        """Write a file atomically, creating its parent directories.

        An existing file keeps its owner, and its mode unless one is passed; a new file gets 0644. A
        ``Source`` is streamed in constant memory. An error or a cancel leaves the old file or the
        new one intact, and no temporary file.
        """
        ...

    async def get_file(
        self,
        path: str,
        *,
        into: Sink | None = None,
        limit_bytes: int | None = None,
        become: Become | None = None,
    ) -> bytes:
        """Return a file's content; raise ``TargetError`` if it exceeds ``limit_bytes``.

        With ``into``, stream it there in constant memory and return no bytes. After an error the
        sink holds a prefix of the file.
        """
        ...


class Target(Machine, Protocol):
    """A machine. Use it as an async context manager: entering connects and probes, once.

    Raises :class:`preflight.errors.TargetUnreachable` on entering, or when the link is lost
    before anything was started; :class:`preflight.errors.TargetError` when an operation fails.
    """

    note_file: str
    """The name of a playbook's note, which the login then brings. Set it before entering."""

    @property
    def name(self) -> str:
        """The name in the inventory."""
        ...

    @property
    def notices(self) -> list[Notice]:
        """Notices about the connection, such as an insecure host key policy."""
        ...

    async def __aenter__(self) -> Target: ...

    async def __aexit__(
        self, kind: type[BaseException] | None, exc: BaseException | None, tb: TracebackType | None
    ) -> None: ...


@runtime_checkable
class Device(Protocol):
    """A target without a shell, which refuses every operation."""

    endpoint: tuple[str, int]
    """The address and the port for its plugins. The port is 0 if the inventory has none."""


class ConnectionProcess(NamedTuple):
    """A process on a target. The ``token`` tells it from one with the same pid after a reboot."""

    pid: int
    token: str


@runtime_checkable
class HoldsLocks(Protocol):
    """A target on which a process ends with the connection, and so can hold a lock."""

    async def connection_process(self) -> ConnectionProcess | None:
        """Return that process, if the machine can have one.

        This costs a round trip only if the connection or the process has to be replaced.
        """
        ...


@runtime_checkable
class FolderTarget(Protocol):
    """A target that can upload a folder faster than its files one by one."""

    @property
    def supports_folders(self) -> bool:
        """Whether the connected machine supports folder uploads."""
        ...

    async def put_folder(self, path: str, source: str, names: Sequence[str]) -> None:
        """Atomically create ``path`` from the files ``names`` in the local folder ``source``.

        Raises ``TargetError`` if ``path`` exists. Files keep their permissions, except that only
        the owner may write. An error or a cancel leaves nothing behind.
        """
        ...


BYTES_IN_TRANSIT = "bytes_in_transit"
"""An optional extra info of the transport from ``connect_tcp``.

It is a function that returns how much of the written data the target has yet to pass on.
"""


@runtime_checkable
class MayDiscardChanges(Protocol):
    """A target on which an overlay or a write filter may undo changes at the next boot."""

    async def discarded_paths(self, paths: Sequence[str]) -> list[str]:
        """Return the ``paths`` at which a change would certainly be lost.

        This costs a round trip only if the login found such a protection. The machine is then asked
        again, because the run may have turned the protection off and restarted it.
        """
        ...


class ConnectRefusedError(TargetError):
    """A connection to a service was refused for certain, and did not merely time out."""


class NothingListensError(ConnectRefusedError):
    """A connection was refused because no service listens at the address."""


@runtime_checkable
class ForwardingTarget(Protocol):
    """A target that can connect to a service on our behalf."""

    async def connect_tcp(self, host: str, port: int, protocol: asyncio.Protocol) -> None:
        """Connect ``protocol`` to an address as the target sees it.

        Raises ``TargetError`` with the reason, which is a :class:`ConnectRefusedError` if nothing
        listens or the SSH server forbids it. After a cancel, the connection may still be made.
        """
        ...


@runtime_checkable
class UnixForwardingTarget(Protocol):
    """A target that can connect to a Unix socket, provided that it is a POSIX machine."""

    @property
    def info(self) -> TargetInfo:
        """See :attr:`Machine.info`."""
        ...

    async def connect_unix(self, path: str, protocol: asyncio.Protocol) -> None:
        """Like :meth:`ForwardingTarget.connect_tcp`. It connects as the login account."""
        ...


class ChainingTarget(Protocol):
    """A remote target on which a write and its verification can share a round trip."""

    async def put_file_then(
        self,
        path: str,
        data: Source,
        query: Query,
        *,
        mode: int | None,
        become: Become | None,
        next_checks: NextChecks | None = None,
    ) -> Answer | None:
        """Write a file as :meth:`Machine.put_file` does, then try ``query``.

        Returns ``None`` if that failed or was not run; the caller then runs it separately. On
        Windows it runs too early if another program delays the write by holding the file open.
        The ``next_checks`` may follow the query.
        """
        ...


class Script(msgspec.Struct, frozen=True, kw_only=True):
    """A PowerShell script that ships with the package.

    It starts with ``param([psobject]$Params)``, writes user-visible output to the pipeline, and
    returns its result by calling ``Send-PreflightResult @{ … }`` once. It finds the text of the
    scripts that it ``uses`` in ``$PreflightScripts``, by name.
    """

    name: str
    text: str
    uses: tuple[Script, ...] = ()


class Call(NamedTuple):
    """A script with its params."""

    script: Script
    params: Mapping[str, object]


Query = str | Call
"""A short request that only reads: a POSIX script, or a call on Windows."""
Answer = ExecResult | dict[str, object]
"""The result of a POSIX script, or of a call."""

UNWANTED_S = 2.0
"""How long another request waits for checks whose answer was discarded, before it stops them."""

Fetch = Callable[[], Awaitable[Answer | None]]
"""Waits for the answer, which is ``None`` after any failure. A cancel stops the checks."""


class NextChecks:
    """Checks that travel with a change, so that they cost no round trip of their own.

    1. The runner gives one of these to a task's last apply. ``prepare`` returns the query that the
       next task will send, if there is one.
    2. The task's context passes it to the transport with each request that makes a change.
    3. The transport sends the query right behind that request. The target runs it after the change,
       and answers separately, so a check that hangs does not hold back the change's result.
    4. The next task's check runs as always. If it sends that very query, it gets the answer.

    A later request of the task discards the answer. ``run/target/prefetch.py`` says what else does.
    """

    def __init__(self, prepare: Callable[[], Awaitable[Query | None]]) -> None:
        self.query: Query | None = None
        self.fetch: Fetch | None = None
        """Set by the transport that has sent the query."""
        self._prepare = prepare

    async def prepare(self) -> None:
        self.query = self.query or await self._prepare()

    def discard_answer(self) -> None:
        self.fetch = None

    async def answer_to(self, query: Query) -> Answer | None:
        """Return the waiting answer, if it is one to ``query``."""
        fetch, self.fetch = self.fetch, None
        return await fetch() if fetch and query == self.query else None


@runtime_checkable
class ScriptTarget(Protocol):
    """A target whose ``info.runtime_kind`` is ``windows-powershell``."""

    async def call(
        self,
        script: Script,
        params: Mapping[str, object],
        *,
        on_line: OnLine | None = None,
        on_kill: OnKill | None = None,
        become: Become | None = None,
        next_checks: NextChecks | None = None,
    ) -> dict[str, object]:
        """Run ``script`` and return its result, or an empty dict if it sent none.

        ``params`` are passed as data, never as code. The script is uploaded once per session, so
        later calls cost one small round trip. Raises ``TargetError`` if the script throws.
        Cancellation works as in :meth:`Machine.exec`.
        """
        ...
