"""What a transport tells others about its login: that it succeeded, and with which key."""

from __future__ import annotations

from collections.abc import Callable, Generator
from contextlib import contextmanager
from contextvars import ContextVar
from typing import NamedTuple, Protocol, runtime_checkable

from preflight.errors import TargetOfflineError

_bans: ContextVar[list[str] | None] = ContextVar("login_bans", default=None)
_observer: ContextVar[Callable[[], None] | None] = ContextVar("login_observer", default=None)


class KeyLogin(NamedTuple):
    """An account's name, and the public key or certificate that logged in, in SSH's wire format."""

    user: str
    key: bytes


@runtime_checkable
class MayUseKey(Protocol):
    """A target that can log in with an SSH key."""

    key_login: KeyLogin | None
    """``None`` after a login with a password."""


@runtime_checkable
class RenewsLogin(Protocol):
    """A target that keeps one login open, with the groups that the account had at that time."""

    async def log_out(self) -> None:
        """End the login once no operation uses it. The next operation logs in again."""
        ...


def announce_login() -> None:
    """Announce that the target itself has accepted a login, even if no session follows."""
    if (observer := _observer.get()) is not None:
        observer()


@contextmanager
def observe_logins(observer: Callable[[], None]) -> Generator[None]:
    """Call ``observer`` at least once if a target accepts a login in this block."""
    token = _observer.set(observer)
    try:
        yield
    finally:
        _observer.reset(token)


@contextmanager
def without_logins() -> Generator[None]:
    """Let an operation in this block fail if its connection is lost, instead of reconnecting."""
    bans = ["the connection was lost"]
    token = _bans.set(bans)
    try:
        yield
    finally:
        bans.clear()  # a task that began in the block has a copy of the context
        _bans.reset(token)


def expect_login_allowed() -> None:
    """Raise :class:`TargetOfflineError` inside :func:`without_logins`."""
    if bans := _bans.get():
        raise TargetOfflineError(bans[0])
