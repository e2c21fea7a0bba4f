"""Answer the runs and commands that need a sudo password, from memory or by asking."""

from __future__ import annotations

import asyncio
from collections.abc import Callable, Generator
from contextlib import contextmanager
from functools import partial
from pathlib import Path

from textual.widgets import Input

from preflight.errors import ConfigError
from preflight.events import to_json
from preflight.request import load_request
from preflight.run.sudo.link import answer_run, deliver
from preflight.run.sudo.messages import SudoAnswer
from preflight.run.sudo.questions import Keyring, Question, Questions
from preflight_tui.console.engine_process import Child
from preflight_tui.console.interface import Console
from preflight_tui.console.screens.sudo import SudoDialog
from preflight_tui.views.run_screens.sudo_question import describe

StorePassword = Callable[[Path, str, SudoAnswer], None]
"""Stores the answer for one target in the project that has the folder."""

_QUIET_S = 1.0  # without a key, before the dialog opens
_POLL_S = 0.1


class SudoAnswers:
    """The sudo passwords of a console's session, which stay in its memory."""

    def __init__(self, app: Console, store: StorePassword) -> None:
        self._app = app
        self._store = store
        self._keyring = Keyring()
        self._followed: set[Path] = set()

    @property
    def outdated(self) -> set[str]:
        """The targets that have refused their stored password. Remove one to let it try again."""
        return self._keyring.outdated

    @property
    def logins(self) -> dict[tuple[str, str], str]:
        """The typed passwords that SSH servers have accepted, by target and account."""
        return self._keyring.logins

    def follow(self, folder: Path, *, may_ask: bool) -> None:
        """Answer a run until it ends, whichever screen is open."""
        folder = folder.absolute()

        async def answer() -> None:
            home = None if _is_from_bundle(folder) else folder
            prompt = _DialogPrompt(self._app, home, self._store) if may_ask else None
            try:
                await answer_run(folder, Questions(self._keyring, prompt))
            finally:
                self._followed.discard(folder)

        if folder not in self._followed:
            self._followed.add(folder)
            self._app.run_worker(answer, group="sudo")

    @contextmanager
    def answering(self, child: Child, *, may_ask: bool) -> Generator[Questions]:
        """In this block, answer a command that starts no run."""
        prompt = _DialogPrompt(self._app, Path.cwd(), self._store) if may_ask else None
        questions = Questions(self._keyring, prompt)

        def receive(line: bytes) -> None:
            deliver(line, questions, lambda reply: child.send(to_json(reply)))

        child.on_sudo = partial(asyncio.get_running_loop().call_soon_threadsafe, receive)
        try:
            yield questions
        finally:
            questions.stop()


def _is_from_bundle(run_folder: Path) -> bool:
    try:
        return bool(load_request(run_folder).bundle)
    except ConfigError:
        return True  # it is not known to have a project


class _DialogPrompt:
    """The ``Prompt`` of one run or command. Without a project's ``folder``, it stores nothing."""

    def __init__(self, app: Console, folder: Path | None, store: StorePassword) -> None:
        self._app = app
        self._folder = folder
        self._store = store
        self._dialog: SudoDialog | None = None
        self._to_store: set[SudoAnswer] = set()

    async def ask(self, question: Callable[[], Question]) -> SudoAnswer | None:
        while self._dialog is None or not self._dialog.is_declined:
            if self._dialog is None or self._dialog.is_gone:  # a change of screens closes dialogs
                await self._wait_for_pause(question)
                self._dialog = SudoDialog(
                    lambda: describe(question()), can_store=self._folder is not None
                )
                self._app.push_screen(self._dialog)
                self._app.bell()
            self._dialog.question = lambda: describe(question())  # each login has its own
            if choice := await self._dialog.ask():
                answer = SudoAnswer(
                    password=choice.password, use_login=not choice.password, is_shared=choice.share
                )
                self._to_store.discard(answer)
                if choice.store:
                    self._to_store.add(answer)
                return answer
        return None

    def accepted(self, target: str, answer: SudoAnswer) -> None:
        if self._folder is not None and answer in self._to_store:
            self._store(self._folder, target, answer)

    def finish(self) -> None:
        if self._dialog is not None:
            self._dialog.finish()
            self._dialog = None

    async def _wait_for_pause(self, question: Callable[[], Question]) -> None:
        """Wait until the operator has stopped pressing keys, and is in no text field."""
        app, has_told = self._app, False
        while (is_in_field := isinstance(app.focused, Input)) or app.idle_s() < _QUIET_S:
            if is_in_field and not has_told and not isinstance(app.screen, SudoDialog):
                has_told = True
                text = f"{describe(question()).need} The question follows this one."
                app.notify(text, severity="warning")
            await asyncio.sleep(_POLL_S)
