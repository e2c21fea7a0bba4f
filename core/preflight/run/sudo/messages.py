"""The messages about a sudo password. Each need is followed by one result."""

from __future__ import annotations

from collections.abc import Callable
from typing import Protocol, TypeAlias

import msgspec


class SudoAnswer(msgspec.Struct, frozen=True, kw_only=True):
    """A typed password, or else the choice of each machine's own login password."""

    password: str = ""
    use_login: bool = False
    is_shared: bool = False  # a login's password may go to the run's other machines

    def __repr__(self) -> str:  # keeps the password out of tracebacks
        return f"SudoAnswer(use_login={self.use_login})"


class SudoNeed(msgspec.Struct, frozen=True, tag_field="type", tag="sudo_need"):
    """Sudo wants a password on a target. Targets with the same login share an ``account``.

    ``is_outdated`` means that the target has a stored password, and sudo has refused it.
    With ``is_login``, it is the SSH server that wants one, and ``host_key`` describes its key.
    ``is_lookup`` precedes a login: it wants only what that account has accepted, and no prompt.
    """

    target: str
    account: str
    has_login_password: bool = False
    is_outdated: bool = False
    is_login: bool = False
    host_key: str = ""
    is_lookup: bool = False
    key_problem: str = ""  # why a key of ours was not offered

    def can_use(self, answer: SudoAnswer) -> bool:
        return self.has_login_password or not answer.use_login


class SudoReply(msgspec.Struct, frozen=True, tag_field="type", tag="sudo_reply"):
    """What a target should try. Without an answer, it gives up."""

    target: str
    answer: SudoAnswer | None = None


class SudoResult(msgspec.Struct, frozen=True, tag_field="type", tag="sudo_result"):
    """What sudo said. ``None`` means no verdict, and withdraws a need that is still open."""

    target: str
    accepted: bool | None = None


OnReply: TypeAlias = Callable[[SudoReply], None]


class Operator(Protocol):
    """The operator, or the next step on the way there."""

    def need(self, need: SudoNeed, on_reply: OnReply) -> None: ...

    def result(self, result: SudoResult) -> None: ...

    async def close(self) -> None:
        """Stop asking, because the run is over."""
        ...


class Nobody:
    """The operator of an unattended run."""

    def need(self, need: SudoNeed, on_reply: OnReply) -> None:
        on_reply(SudoReply(need.target))

    def result(self, result: SudoResult) -> None:
        pass

    async def close(self) -> None:
        pass
