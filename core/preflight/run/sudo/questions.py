"""The side of the operator: decide which machine gets which password, and when to ask.

A few wrong passwords lock an account, and machines may share one. So a new answer goes to one
machine first, and to the others once that has accepted it. In one run, no account gets an answer
that it has refused.
"""

from __future__ import annotations

import asyncio
from collections.abc import Callable, Container
from typing import NamedTuple, Protocol

from preflight.run.sudo.logins import LoginPasswords
from preflight.run.sudo.messages import OnReply, SudoAnswer, SudoNeed, SudoReply, SudoResult

_GATHER_S = 0.5  # so that machines which connect together are named together


class Question(NamedTuple):
    """The machines that wait, and those of them that have refused an answer.

    ``outdated`` are those that have refused their stored password. ``login`` is set if the
    question is not sudo's, but that of one machine's SSH server.
    """

    targets: list[str]
    refused: list[str]
    offers_login: bool
    outdated: list[str]
    login: SudoNeed | None = None


class Prompt(Protocol):
    """A way to ask the operator."""

    async def ask(self, question: Callable[[], Question]) -> SudoAnswer | None:
        """Return the answer, or ``None`` if declined. More machines may join the question."""
        ...

    def accepted(self, target: str, answer: SudoAnswer) -> None:
        """Learn that a machine has accepted an answer."""
        ...

    def finish(self) -> None:
        """Learn that no further question follows for now."""
        ...


class Keyring:
    """The answers that have worked. A console keeps one in memory for all of its runs.

    ``outdated`` are the targets that have refused their stored password. Each new run or command
    would send it again, so automatic refreshes must not ask them for root.
    """

    def __init__(self) -> None:
        self.accepted: dict[str, SudoAnswer] = {}
        self.logins: dict[tuple[str, str], str] = {}
        self.outdated: set[str] = set()
        self._latest: SudoAnswer | None = None
        self._refused: set[tuple[str, SudoAnswer]] = set()

    def record(self, target: str, answer: SudoAnswer, *, accepted: bool) -> None:
        if accepted:
            self.accepted[target] = self._latest = answer
            self._refused.discard((target, answer))
        else:
            self.accepted.pop(target, None)
            self._refused.add((target, answer))

    def answer_for(self, need: SudoNeed) -> SudoAnswer | None:
        """Return what has worked on the machine, or else the latest that has worked on another."""
        for answer in (self.accepted.get(need.target), self._latest):
            if answer and need.can_use(answer) and (need.target, answer) not in self._refused:
                return answer
        return None


class Questions:
    """The ``Operator`` of one run.

    Without a ``prompt``, as in the background, a machine gets only what it has accepted before.
    One that has refused its stored password gets nothing, so that the work fails and is not
    repeated.
    """

    def __init__(self, keyring: Keyring, prompt: Prompt | None) -> None:
        self._keyring = keyring
        self._logins = LoginPasswords(keyring.logins)
        self._prompt = prompt
        self._waiting: dict[str, tuple[SudoNeed, OnReply]] = {}
        self._trying: dict[str, tuple[SudoNeed, SudoAnswer, asyncio.Future[bool | None]]] = {}
        self._refused: set[tuple[str, SudoAnswer]] = set()  # with the account
        self._refusers: set[str] = set()
        self._is_stopped = self._is_sudo_declined = self._is_login_declined = False
        self._asking: asyncio.Task[None] | None = None
        self._only_for: Container[str] | None = None

    def ask_only_for(self, targets: Container[str]) -> None:
        """Begin anew, for a long-lived command. Other targets are served as without a prompt."""
        self._only_for = targets
        self._logins = LoginPasswords(self._keyring.logins)
        self._refused.clear()
        self._refusers.clear()
        self._is_sudo_declined = self._is_login_declined = False

    def need(self, need: SudoNeed, on_reply: OnReply) -> None:
        self._waiting[need.target] = need, on_reply
        if need.is_outdated:
            self._keyring.outdated.add(need.target)
        is_excluded = self._only_for is not None and need.target not in self._only_for
        if self._prompt is None or is_excluded or need.is_lookup:
            self._reply(need.target, self._accepted_by(need))
        elif (answer := self._known(need)) or self._is_declined(need):
            self._reply(need.target, answer)
        elif self._asking is None or self._asking.done():
            self._asking = asyncio.create_task(self._ask(self._prompt))

    def result(self, result: SudoResult) -> None:
        target = result.target
        self._waiting.pop(target, None)
        if target not in self._trying:
            return
        need, answer, verdict = self._trying.pop(target)
        if not verdict.done():
            verdict.set_result(result.accepted)
        if result.accepted is None:
            return
        if need.is_login:
            self._logins.record(need, answer, accepted=result.accepted)
            return
        self._keyring.record(target, answer, accepted=result.accepted)
        if not result.accepted:
            self._refused.add((need.account, answer))
            self._refusers.add(target)
        elif self._prompt is not None:
            self._prompt.accepted(target, answer)

    def stop(self) -> None:
        """Withdraw the question, and ask no other."""
        self._is_stopped = True
        if self._asking is not None:
            self._asking.cancel()

    async def close(self) -> None:
        self.stop()
        if self._asking is not None:
            await asyncio.wait([self._asking])

    async def _ask(self, prompt: Prompt) -> None:
        try:
            while self._waiting:
                # Logins come first, so that their machines can join the question for sudo.
                await self._ask_for_logins(prompt)
                prompt.finish()
                await self._ask_for_sudo(prompt)
                prompt.finish()
        except BaseException:
            self._is_stopped = True
            for target in list(self._waiting):
                self._reply(target, None)
            prompt.finish()
            raise

    async def _ask_for_logins(self, prompt: Prompt) -> None:
        while needs := self._needs(is_login=True):
            # Stay with a machine that has refused, or the corrected password would go to another.
            refusers = [need for need in needs if self._logins.has_refused(need.target)]
            need = refusers[-1] if refusers else needs[0]
            question = Question([need.target], [need.target] if refusers else [], False, [], need)
            if (answer := await prompt.ask(lambda question=question: question)) is None:
                self._is_login_declined = True
            elif need in self._needs(is_login=True):  # unless it was cancelled meanwhile
                await self._reply(need.target, answer)
                await asyncio.sleep(_GATHER_S)  # that machine may be about to ask again
            self._reply_without_asking()

    async def _ask_for_sudo(self, prompt: Prompt) -> None:
        while self._needs(is_login=False):
            await asyncio.sleep(_GATHER_S)
            self._reply_without_asking()
            if not self._needs(is_login=False):
                return
            if (answer := await prompt.ask(self._question)) is None:
                self._is_sudo_declined = bool(self._needs(is_login=False))
            elif await self._try_on_one(answer) is False:
                await asyncio.sleep(_GATHER_S)  # that machine is about to ask again
            self._reply_without_asking()

    def _needs(self, *, is_login: bool) -> list[SudoNeed]:
        return [need for need, _ in self._waiting.values() if need.is_login == is_login]

    def _accepted_by(self, need: SudoNeed) -> SudoAnswer | None:
        if need.is_login:
            return self._logins.accepted_by(need)
        return None if need.is_outdated else self._keyring.accepted.get(need.target)

    def _known(self, need: SudoNeed) -> SudoAnswer | None:
        return (self._logins if need.is_login else self._keyring).answer_for(need)

    def _is_declined(self, need: SudoNeed) -> bool:
        is_declined = self._is_login_declined if need.is_login else self._is_sudo_declined
        return is_declined or self._is_stopped

    def _reply_without_asking(self) -> None:
        for need, _ in list(self._waiting.values()):
            if (answer := self._known(need)) or self._is_declined(need):
                self._reply(need.target, answer)

    async def _try_on_one(self, answer: SudoAnswer) -> bool | None:
        """Return the verdict of the first machine that gives one."""
        for need in self._needs(is_login=False):
            is_new = need.can_use(answer) and (need.account, answer) not in self._refused
            if not is_new or need not in self._needs(is_login=False):
                continue
            if (accepted := await self._reply(need.target, answer)) is not None:
                return accepted
        return None

    def _reply(self, target: str, answer: SudoAnswer | None) -> asyncio.Future[bool | None]:
        """Send a reply, and return the verdict to come."""
        need, on_reply = self._waiting.pop(target)
        verdict = asyncio.Future[bool | None]()
        if answer is not None:
            self._trying[target] = need, answer, verdict
        on_reply(SudoReply(target, answer))
        return verdict

    def _question(self) -> Question:
        login = SudoAnswer(use_login=True)
        needs = self._needs(is_login=False)
        targets = sorted(need.target for need in needs)
        return Question(
            targets=targets,
            refused=sorted(self._refusers.intersection(targets)),
            offers_login=any(
                need.has_login_password and (need.account, login) not in self._refused
                for need in needs
            ),
            outdated=sorted(need.target for need in needs if need.is_outdated),
        )
