"""What a transport tells others about its login: that it succeeded, and with which key."""

from __future__ import annotations

from collections.abc import Callable, Generator
from contextlib import contextmanager
from contextvars import ContextVar
from typing import NamedTuple, Protocol, runtime_checkable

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
