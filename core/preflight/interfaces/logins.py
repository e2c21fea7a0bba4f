"""Let a transport tell the runner of a login, even if entering the target then fails."""

from __future__ import annotations

from collections.abc import Callable, Generator
from contextlib import contextmanager
from contextvars import ContextVar

_observer: ContextVar[Callable[[], None] | None] = ContextVar("login_observer", default=None)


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
