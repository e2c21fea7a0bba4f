"""The side of the targets: get a password from the operator, and try it."""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Callable, Generator
from contextlib import AbstractContextManager, ExitStack, contextmanager, nullcontext
from typing import TypeAlias

from preflight.errors import Reason, TargetError
from preflight.interfaces.sudo import LoginRefusedError, UsesSudo
from preflight.interfaces.target import Target
from preflight.project.inventory.hosts import Host
from preflight.run.sudo.messages import (
    Nobody,
    Operator,
    SudoAnswer,
    SudoNeed,
    SudoReply,
    SudoResult,
)

Postpone: TypeAlias = Callable[[float], None]
"""Moves a deadline by some seconds."""
Waiting: TypeAlias = Callable[[], AbstractContextManager[None]]
"""Returns a context that lasts while the operator is asked."""

_POSTPONE_S = 0.25


def postpone_timeout(limit: asyncio.Timeout, seconds: float) -> None:
    if (deadline := limit.when()) is not None and not limit.expired():
        limit.reschedule(deadline + seconds)


class SudoAsker:
    """Serves the targets of one process. A password lasts for the run, across connections."""

    def __init__(self, hide: Callable[[str], None] = lambda _secret: None) -> None:
        self.operator: Operator = Nobody()
        self._hide = hide
        self._typed: set[str] = set()
        self.deadlines: dict[Postpone, tuple[str, Waiting]] = {}  # with the name of the target
        self._sources: dict[str, _Source] = {}

    def hide(self, password: str) -> None:
        self._typed.add(password)
        self._hide(password)

    def mask_with(self, hide: Callable[[str], None]) -> None:
        """Call ``hide`` with every password typed so far, and with each later one."""
        self._hide = hide
        for password in self._typed:
            hide(password)

    def has_outdated_password(self, target: str) -> bool:
        """Whether sudo has refused the target's stored password."""
        return target in self._sources and bool(self._sources[target].outdated)

    def attach(self, target: Target, host: Host, *, only_login: bool = False) -> Target:
        """Let a new target ask for its password, and return it."""
        if isinstance(target, UsesSudo):
            source = _Source(self, host, only_login=only_login)
            target.ask_for_sudo_with(self._sources.setdefault(host.name, source))
        return target

    @contextmanager
    def postponing(
        self, target: str, postpone: Postpone, waiting: Waiting = nullcontext
    ) -> Generator[None]:
        """In this block, a deadline does not count the time that the operator takes."""
        self.deadlines[postpone] = target, waiting
        try:
            yield
        finally:
            self.deadlines.pop(postpone, None)


class _Source:
    """The ``PasswordSource`` of one target."""

    def __init__(self, asker: SudoAsker, host: Host, *, only_login: bool) -> None:
        self.login_password = ""
        self._password = ""
        self.outdated: set[str] = set()  # the stored passwords that sudo has refused
        self._asker = asker
        self._host = host
        self._only_login = only_login
        self._lock = asyncio.Lock()

    def password_for(self, stored: str) -> str:
        if stored and stored not in self.outdated:
            return stored
        return self._password or stored

    async def obtain(
        self, attempt: Callable[[str], Awaitable[None]], refusal: TargetError, stored: str
    ) -> str:
        if self._only_login:
            raise refusal
        if stored:
            self.outdated.add(stored)
        async with self._lock:
            if self._password:  # another task has asked meanwhile
                await attempt(self._password)
                return self._password
            postponing = asyncio.create_task(self._postpone_deadlines())
            try:
                return await self._ask_until_accepted(attempt, refusal)
            finally:
                postponing.cancel()

    async def recall_login(self, attempt: Callable[[str], Awaitable[bool]], account: str) -> None:
        need, accepted = SudoNeed(self._host.name, account, is_login=True, is_lookup=True), None
        async with self._lock:  # a target can have only one open need
            postponing = asyncio.create_task(self._postpone_deadlines())
            try:
                if answer := await self._ask(need):
                    postponing.cancel()  # the login's own time counts
                    self._asker.hide(answer.password)
                    if accepted := await attempt(answer.password):
                        self.login_password = answer.password
            except LoginRefusedError:
                accepted = False
                raise
            finally:
                postponing.cancel()
                self._asker.operator.result(SudoResult(need.target, accepted))

    async def obtain_login(
        self, attempt: Callable[[str], Awaitable[bool]], refusal: LoginRefusedError
    ) -> None:
        need = SudoNeed(
            self._host.name,
            refusal.account,
            is_login=True,
            host_key=refusal.host_key,
            key_problem=refusal.key_problem,
        )
        while True:
            accepted = None
            postponing = asyncio.create_task(self._postpone_deadlines())
            try:
                if (answer := await self._ask(need)) is None:
                    break
                self._asker.hide(answer.password)
                accepted = await attempt(answer.password)
            except LoginRefusedError as exc:
                accepted, refusal = False, exc
            else:
                self.login_password = answer.password if accepted else ""
                return
            finally:
                postponing.cancel()
                self._asker.operator.result(SudoResult(need.target, accepted))
        raise refusal

    async def _ask_until_accepted(
        self, attempt: Callable[[str], Awaitable[None]], refusal: TargetError
    ) -> str:
        while True:
            accepted, password = None, ""
            try:
                if (answer := await self._ask(self._sudo_need())) is None:
                    break
                password = self._login if answer.use_login else answer.password
                self._asker.hide(password)
                await attempt(password)
            except TargetError as exc:
                if exc.reason is not Reason.SUDO_AUTH_FAILED:
                    self._password = password  # another would not help, so do not ask again
                    raise
                accepted, refusal = False, exc
            else:
                accepted, self._password = True, password
                return password
            finally:
                self._asker.operator.result(SudoResult(self._host.name, accepted))
        raise refusal

    async def _ask(self, need: SudoNeed) -> SudoAnswer | None:
        answer = asyncio.Future[SudoAnswer | None]()

        def on_reply(reply: SudoReply) -> None:
            if not answer.done():
                answer.set_result(reply.answer)

        self._asker.operator.need(need, on_reply)
        return await answer

    @property
    def _login(self) -> str:
        return self._host.password or self.login_password

    def _sudo_need(self) -> SudoNeed:
        host = self._host
        return SudoNeed(
            target=host.name,
            account=f"{host.username} {host.endpoint}",
            has_login_password=bool(self._login) and self._login not in self.outdated,
            is_outdated=bool(self.outdated),
        )

    async def _postpone_deadlines(self) -> None:
        entered: set[Waiting] = set()
        with ExitStack() as waits:
            while True:
                for postpone, (target, waiting) in self._asker.deadlines.items():
                    if target != self._host.name:
                        continue
                    postpone(_POSTPONE_S)
                    if waiting not in entered:
                        entered.add(waiting)
                        waits.enter_context(waiting())
                await asyncio.sleep(_POSTPONE_S)
