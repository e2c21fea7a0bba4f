"""Run a second agent as another account, relayed through the first agent.

The account is logged on through a scheduled task. That task and its stored password are deleted as
soon as PowerShell has started. The next ``become`` deletes any that a power cut has left.
"""

from __future__ import annotations

import asyncio
import secrets
from pathlib import PureWindowsPath

from preflight.errors import PreflightError, Reason, TargetError, TargetUnreachable
from preflight.interfaces.shares import share_error
from preflight.interfaces.target import Become
from preflight.targets.windows import scripts
from preflight.targets.windows.frames import chunks
from preflight.targets.windows.link import (
    Link,
    LinkListener,
    OperationProcessError,
    ProcessExitedError,
)
from preflight.targets.windows.session import START_S, NotDeliveredError, Operation, Session

LOGON_S = 30.0
"""Time limit for the Task Scheduler to start the task."""

_BATCH_LOGON_HINT = 'check that no policy denies the account "Log on as a batch job"'
_HINTS = {
    3: "an AppLocker or WDAC policy restricts PowerShell for the account",
    0x00041301: "PowerShell did not start in time",
    0x00041303: f"the task never ran; {_BATCH_LOGON_HINT}",
    0x00041325: "the task stayed queued",
    0x80070005: "access is denied; check that the account may run PowerShell",
    0x80070532: "the password has expired",
    0x80070533: "the account is disabled",
    0x80070569: _BATCH_LOGON_HINT,
}


def validate_become(become: Become) -> None:
    """Raise :class:`TargetError` unless ``become`` names an account and its password."""
    if become.share and (problem := share_error(become)):
        raise TargetError(problem, Reason.INVALID_PARAMS)
    if not become.share and (become.user == "root" or become.user.upper() == "SYSTEM"):
        raise TargetError(
            "become on Windows needs an account that can log in: set become.user and "
            "become.password",
            Reason.INVALID_PARAMS,
        )
    if not become.password:
        message = f"Windows requires the password of {become.user}: set become.password"
        raise TargetError(message, Reason.SUDO_PASSWORD_REQUIRED)


async def open_become_session(parent: Session, become: Become) -> Session:
    """Return a session as another account, or raise :class:`TargetError` if the logon fails."""

    async def open_link(command: str, listener: LinkListener) -> Link:
        if command != scripts.boot_command():
            raise TargetUnreachable("only the agent can be started as another account")
        link = _PipeLink(parent, listener)
        try:
            await link.log_on(become)
        except BaseException:
            await link.close()
            raise
        return link

    session = Session()
    await session.open(open_link)
    # A scheduled task can start before the account's profile is loaded (Microsoft KB2968540).
    # Its changes would then go to the default profile.
    if PureWindowsPath(str(session.hello.get("profile"))).name.lower() == "default":
        await session.close()
        raise TargetError(
            f"Windows did not load the profile of {become.user}: run again, or log in as that user"
        )
    return session


class _PipeLink:
    """A link to the second agent: a named pipe that is one long operation of the parent session."""

    def __init__(self, parent: Session, listener: LinkListener) -> None:
        self.sent_bytes = 0
        self._parent = parent
        self._listener = listener
        self._operation: asyncio.Future[Operation] = asyncio.get_running_loop().create_future()
        self._relay_task = asyncio.create_task(self._relay())

    async def log_on(self, become: Become) -> None:
        """Start PowerShell as the account, and wait until it has connected to the pipe."""
        pipe = f"preflight-{secrets.token_hex(8)}"
        request = {"pipe": pipe, "user": become.user.removeprefix(".\\")}
        operation = await self._operation
        await self._parent.send(operation, ("pipe", request))
        params = {
            **request,
            "password": become.password,
            "arguments": scripts.boot_arguments(pipe),
            "logon_seconds": LOGON_S,
            "start_seconds": START_S,
        }
        result = await self._parent.call(scripts.load("become"), params)
        if result.get("refused"):
            message = f"Windows rejected become.password for {become.user}"
            raise TargetError(message, Reason.SUDO_AUTH_FAILED)
        if isinstance(code := result.get("code"), int):
            code &= 0xFFFFFFFF
            hint = _HINTS.get(code, "see the Task Scheduler's event log")
            message = f"cannot become {become.user} (task result 0x{code:08X}): {hint}"
            raise OperationProcessError(message)
        if operation.ended.done():
            await operation.result()  # raises if the pipe could not be created

    async def write(self, lines: bytes) -> None:
        """Send lines through the parent session."""
        operation = await self._operation
        self.sent_bytes += len(lines)
        await self._parent.send(operation, *(("input", chunk) for chunk in chunks(lines)))

    async def close(self) -> None:
        """Close the pipe, which makes the second agent exit."""
        self._relay_task.cancel()
        await asyncio.wait([self._relay_task])

    async def _relay(self) -> None:
        """Keep the operation open until either side ends it."""
        listener = self._listener
        try:
            async with self._parent.operation(listener.on_out, listener.on_err) as operation:
                self._operation.set_result(operation)
                await operation.result()
            listener.on_closed(ProcessExitedError("the agent of the become user has exited", 0))
        except PreflightError as exc:
            listener.on_closed(exc)
        except NotDeliveredError as exc:
            if not self._operation.done():
                self._operation.set_exception(exc)
            listener.on_closed(TargetUnreachable("the connection was lost"))
