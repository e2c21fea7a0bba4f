"""The target interface for a Windows machine, independent of the transport."""

from __future__ import annotations

import asyncio
import time
from collections.abc import AsyncGenerator, Awaitable, Callable, Iterable, Mapping, Sequence
from contextlib import asynccontextmanager, suppress
from functools import partial
from types import TracebackType
from typing import TypeVar

from preflight.errors import PreflightError, Reason, TargetError, TargetUnreachable
from preflight.events import TargetInfo
from preflight.interfaces.logins import expect_login_allowed
from preflight.interfaces.resources import Resource, path_resource
from preflight.interfaces.target import (
    DEFAULT_KEEP_BYTES,
    Account,
    Answer,
    Become,
    Call,
    ConnectionProcess,
    ExecResult,
    NextChecks,
    Notice,
    OnKill,
    OnLine,
    Query,
    Script,
    ScriptTarget,
    Sink,
    Source,
)
from preflight.interfaces.transfers import Part
from preflight.notes.changes import file_prefix
from preflight.notes.shared import take_windows_login
from preflight.scripting.lines import LiveLines
from preflight.system.cancellation import run_shielded
from preflight.targets.windows import scripts
from preflight.targets.windows.become import open_become_session, validate_become
from preflight.targets.windows.blocks import explain_error, explain_result
from preflight.targets.windows.facts import parse_facts, parse_info
from preflight.targets.windows.files import get, put, put_parts
from preflight.targets.windows.frames import chunks
from preflight.targets.windows.link import OpenLink
from preflight.targets.windows.session import CLOSE_S, NotDeliveredError, Session
from preflight.targets.windows.shares import ANY_PATH, connect_share, disconnect_share, names_server
from preflight.warnings import NamedWarning, Warn

T = TypeVar("T")


class WindowsTarget:
    """Keeps one agent session for the run, and one more for each ``become`` account.

    ``open_link`` is the transport, and ``notices`` are its warnings for the operator.
    """

    _heartbeat_s = 0.0  # only over SSH, where a stalled connection does not end the agent

    def __init__(self, name: str, open_link: OpenLink, notices: Iterable[Notice] = ()) -> None:
        self.name = name
        self.note_file = ""
        self.info = TargetInfo()
        self.account = Account()
        self._open_link = open_link
        self._notices = list(notices)
        self._may_discard_changes = False
        self._facts: dict[str, object] | None = None
        self._sessions: dict[Become | None, Session] = {}
        self._rejected: dict[Become, TargetError] = {}
        self._share_users = 0
        self._share_logins: dict[str, Become] = {}
        self._opening = asyncio.Lock()

    @property
    def notices(self) -> list[Notice]:
        """Warnings from the transport and from the agents."""
        from_agents = [notice for session in self._agents() for notice in session.notices]
        return [*self._notices, *from_agents]

    async def __aenter__(self) -> WindowsTarget:
        async with self._naming_blocks():
            hello = (await self._session(None)).hello
        self.info = parse_info(hello)
        self.account = Account(
            mac=str(hello.get("mac", "")),
            has_launcher=hello.get("has_launcher") is True,
            change_notes=tuple(str(hello.get("change_notes", "")).splitlines()),
            locks=tuple(str(hello.get("locks", "")).splitlines()),
            note=str(hello.get("note", "")).strip(),
            machine_id=str(hello.get("machine_id", "")),
            identity_note=str(hello.get("identity_note", "")).strip(),
        )
        take_windows_login(self.account, str(hello.get("shared", "")))
        if hello.get("has_write_filter"):
            warnings = await write_filter_warnings(self, self.name)
            self._notices += warnings
            self._may_discard_changes = bool(warnings)
        return self

    async def connection_process(self) -> ConnectionProcess | None:
        """See :class:`HoldsLocks`. It is the agent."""
        async with self._naming_blocks():
            return (await self._session(None)).lock_holder(self._heartbeat_s)

    async def discarded_paths(self, paths: Sequence[str]) -> list[str]:
        """See :class:`MayDiscardChanges`."""
        return await filtered_paths(self, paths) if self._may_discard_changes else []

    async def __aexit__(
        self, kind: type[BaseException] | None, exc: BaseException | None, tb: TracebackType | None
    ) -> None:
        try:
            await self._disconnect_shares()
        finally:
            sessions, self._sessions = self._agents(), {}
            await run_shielded(_close_all(sessions), within_s=CLOSE_S * (len(sessions) + 1))

    @asynccontextmanager
    async def using_shares(self) -> AsyncGenerator[None]:
        """See :class:`ShareTarget`."""
        self._share_users += 1
        try:
            yield
        finally:
            self._share_users -= 1
            await self._disconnect_shares()

    async def _reconnect_shares(self, request: object, own: Become | None) -> None:
        """Connect an earlier task's share again for a request that may use it."""
        for login in reversed(list(self._share_logins.values())):
            has_own_login = own is not None and names_server(own.share, login)
            if not has_own_login and (request is ANY_PATH or names_server(request, login)):
                with suppress(TargetError, NotDeliveredError):  # the request may not need it
                    await self._session(login)

    async def _disconnect_shares(self) -> None:
        """Disconnect the shares, even during a cancel, unless a background task may need one."""

        async def disconnect(become: Become) -> None:
            async with self._opening:
                if not self._share_users and self._is_open(become):
                    await disconnect_share(self._sessions.pop(become), become)

        for become in [become for become in self._sessions if become and become.share]:
            with suppress(TimeoutError):
                await run_shielded(disconnect(become), within_s=CLOSE_S)

    async def facts(self) -> dict[str, object]:
        """Return the facts, which are gathered once."""
        if self._facts is None:
            self._facts = parse_facts(self.info, await self.call(scripts.load("facts"), {}))
        return self._facts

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
        """Run ``script`` in a new PowerShell process.

        If the link is lost after the script may have started, it is not run again: this raises
        :class:`TargetError` with ``UNKNOWN_OUTCOME``.
        """
        request = {"script": script, "env": dict(env or {})}
        if "\0" in script + "".join(f"{name}{value}" for name, value in (env or {}).items()):
            raise TargetError("a script or variable cannot contain a NUL", Reason.INVALID_PARAMS)
        inputs = [("input", chunk) for chunk in (*chunks(stdin), b"")]
        out = LiveLines("out", on_line, keep_bytes)
        err = LiveLines("err", on_line, keep_bytes)

        async def attempt(session: Session) -> int:
            async with session.operation(out.feed, err.feed, on_kill=on_kill) as operation:
                await session.send(
                    operation, ("exec", request), *inputs, needs=[scripts.load("exec")]
                )
                await session.follow(operation, self._unless_shares(next_checks))
                return int(str((await operation.result())["code"])) & 0xFFFFFFFF

        started = time.monotonic()
        try:
            code = await self._with_session(become, attempt, ANY_PATH)
        finally:
            out.close()
            err.close()
        truncated = out.truncated or err.truncated
        result = ExecResult(
            stdout=out.captured, stderr=err.captured, exit_code=code, truncated=truncated
        )
        await explain_result(result, self._open_link, started)
        return result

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
        """Run a module script in the agent's process and return its result."""
        out, err = LiveLines("out", on_line, 0), LiveLines("err", on_line, 0)

        async def attempt(session: Session) -> dict[str, object]:
            return await session.call(
                script,
                params,
                out.feed,
                err.feed,
                on_kill=on_kill,
                next_checks=self._unless_shares(next_checks),
            )

        try:
            return await self._with_session(become, attempt, params)
        finally:
            out.close()
            err.close()

    async def put_file(
        self,
        path: str,
        data: bytes | Source,
        *,
        mode: int | None = None,
        become: Become | None = None,
    ) -> None:
        """Write a file atomically. ``mode`` is ignored on Windows."""
        await self._with_session(become, lambda session: put(session, path, data), path)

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
        """See :class:`ChainingTarget`."""
        then = query if isinstance(query, Call) else None
        attempt = partial(
            put, path=path, data=data, then=then, next_checks=self._unless_shares(next_checks)
        )
        return await self._with_session(become, attempt, path)

    async def put_parts(
        self, folder: str, parts: Sequence[Part], *, become: Become | None = None
    ) -> None:
        """Write parts of files in place; see :class:`StagingTarget`."""
        await self._with_session(become, lambda session: put_parts(session, folder, parts), folder)

    async def get_file(
        self,
        path: str,
        *,
        into: Sink | None = None,
        limit_bytes: int | None = None,
        become: Become | None = None,
    ) -> bytes:
        return await self._with_session(
            become, lambda session: get(session, path, into=into, limit_bytes=limit_bytes), path
        )

    def _unless_shares(self, next_checks: NextChecks | None) -> NextChecks | None:
        """A share is connected only for a request that names it, so its checks cannot go along."""
        return None if self._share_logins else next_checks

    async def _with_session(
        self, become: Become | None, use: Callable[[Session], Awaitable[T]], request: object
    ) -> T:
        """Run ``use``, and retry once in a new session if nothing reached the agent."""
        async with self._naming_blocks():
            if become is None or become.share:
                await self._reconnect_shares(request, become)
            try:
                return await use(await self._session(become))
            except NotDeliveredError:
                pass
            try:
                return await use(await self._session(become))
            except NotDeliveredError as exc:
                raise TargetUnreachable(f"the connection was lost twice: {exc}") from exc

    @asynccontextmanager
    async def _naming_blocks(self) -> AsyncGenerator[None]:
        started = time.monotonic()
        try:
            yield
        except PreflightError as exc:
            await explain_error(exc, self._open_link, started)
            raise

    async def _session(self, become: Become | None) -> Session:
        """Return the session of an account, and open it if it is new or was lost."""
        if become is not None:
            validate_become(become)
        async with self._opening:
            if not self._is_open(None):
                expect_login_allowed()
                lost, session = (
                    self._sessions.get(None),
                    Session(file_prefix(self.name), self.note_file),
                )
                await session.open(self._open_link)
                self._sessions[None] = session
                if lost is not None:  # the target is reachable again, so the old agent can be ended
                    await lost.close()
            if become is not None and not self._is_open(become):
                self._sessions[become] = await self._log_on(become)
            return self._sessions[become]

    def _agents(self) -> list[Session]:
        """Return each session once. The login's session also serves the accounts of shares."""
        return list(dict.fromkeys(self._sessions.values()))

    def _is_open(self, become: Become | None) -> bool:
        return become in self._sessions and self._sessions[become].lost is None

    async def _log_on(self, become: Become) -> Session:
        """Open a become session. A wrong password is tried only once, to avoid a lockout."""
        if become in self._rejected:
            raise self._rejected[become]
        try:
            if become.share:
                await connect_share(self._sessions[None], become)
                self._share_logins[become.share] = become
                return self._sessions[None]
            return await open_become_session(self._sessions[None], become)
        except TargetError as exc:
            if exc.reason is Reason.SUDO_AUTH_FAILED:
                self._rejected[become] = exc
            raise


async def _close_all(sessions: list[Session]) -> None:
    for session in reversed(sessions):  # become sessions are relayed through the first one
        await session.close()


async def write_filter_warnings(target: ScriptTarget, name: str) -> list[NamedWarning]:
    """Return a warning unless the Unified Write Filter is known to be inactive."""
    try:
        volumes = (await target.call(scripts.load("write-filter"), {}))["volumes"]
    except TargetError as exc:
        message = f"the Unified Write Filter may discard changes on {name} at the next boot"
        message += f"; its state cannot be read: {exc.message}"
        return [NamedWarning(Warn.CHANGES_NOT_KEPT, message, is_advisory=True)]
    if not volumes:
        return []
    message = (
        f"the Unified Write Filter will discard changes to {volumes} on {name} at the next boot, "
        "except in its exclusions: run `uwfmgr filter disable` and restart first"
    )
    return [NamedWarning(Warn.CHANGES_NOT_KEPT, message, is_advisory=True)]


async def filtered_paths(target: ScriptTarget, paths: Sequence[str]) -> list[str]:
    """Return the paths that the Unified Write Filter protects, or none if that cannot be read."""
    try:
        found = await target.call(scripts.load("write-filter"), {"exclusions": True})
    except TargetError:
        return []
    volumes = {path_resource(name) for name in str(found["volumes"]).split(", ") if name}
    kept = [path_resource(path) for path in str(found["kept"]).splitlines()]

    def is_filtered(path: Resource) -> bool:
        # A folder that contains an exclusion may change only there.
        is_kept = any(path[: len(each)] == each[: len(path)] for each in kept)
        return path[:2] in volumes and not is_kept

    return [path for path in paths if is_filtered(path_resource(path))]
