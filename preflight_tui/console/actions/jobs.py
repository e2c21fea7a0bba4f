"""Run commands in child processes while the console stays open."""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Callable, Mapping, Sequence
from functools import cached_property, partial
from pathlib import Path
from typing import TYPE_CHECKING

from preflight.errors import EXIT_CANCELLED, EXIT_USAGE
from preflight.run.sudo.messages import SudoAnswer
from preflight.secrets.prompts import question_for
from preflight_tui.console.actions.sudo import SudoAnswers
from preflight_tui.console.engine_process import Child, ChildExit
from preflight_tui.console.interface import Console
from preflight_tui.console.keys.table import key_name
from preflight_tui.console.screens.dialogs import Prompt, Report, where_reports_are
from preflight_tui.views.text.cells import abbreviate
from preflight_tui.views.text.console_advice import for_console
from preflight_tui.views.text.parts import Parts, clickable
from preflight_tui.views.text.sanitize import plain, plain_output
from preflight_tui.views.text.wording import pluralize

if TYPE_CHECKING:
    from preflight_tui.console.actions.store_sudo import SudoStore

OnNotice = Callable[[str], None]
"""Receives a command's progress while it runs."""

_NEW_KEYS = "New host keys"
_NEW_KEYS_TOAST_S = 10


def _ignore(_notice: str) -> None:
    pass


async def _result_of(child: Child, *, to_end: bool) -> Path | ChildExit:
    finish = child.wait if to_end else child.result
    try:  # it closes the child's channel, so a cancel must not keep its thread from starting
        return await asyncio.shield(asyncio.get_running_loop().run_in_executor(None, finish))
    except asyncio.CancelledError:  # its run may have begun
        child.interrupt()
        raise


class Jobs:
    """The work in the background, and the secrets that were typed for it."""

    def __init__(self, app: Console, answers: Mapping[str, str]) -> None:
        self._app = app
        self.answers = dict(answers)
        """The answers to secret prompts, held in memory for a run's review and retries."""
        self.activities: dict[str, str] = {}
        """A description of the work in progress, by worker group."""
        self.reports: dict[str, Callable[[], Report]] = {}
        """The latest report with each title, which the palette can open again."""
        self._new_keys: list[Parts] = []
        self._engine: Child | None = None
        self.sudo = SudoAnswers(app, self._store_sudo_password)

    @cached_property
    def _sudo_store(self) -> SudoStore:
        from preflight_tui.console.actions.store_sudo import SudoStore  # slow import

        return SudoStore(self._app, self.run_command)

    def _store_sudo_password(self, run_folder: Path, target: str, answer: SudoAnswer) -> None:
        self.sudo.outdated.discard(target)
        self._sudo_store.add(run_folder, target, answer)

    def start(self, group: str, text: str, work: Callable[[], Awaitable[None]]) -> None:
        """Run ``work`` in the background and show ``text``. A group runs one job at a time."""

        async def run() -> None:
            try:
                await work()
            finally:
                self.activities.pop(group, None)
                self._app.redraw()

        if group not in self.activities:
            self.activities[group] = text
            self._app.redraw()
            self._app.run_worker(run, group=group)

    def describe(self, group: str, text: str) -> None:
        """Change the description of a job, unless it has ended."""
        if group in self.activities:
            self.activities[group] = plain(text)
            self._app.redraw()

    def stop(self, *groups: str) -> None:
        """Cancel the jobs of ``groups``."""
        for group in groups:
            self._app.workers.cancel_group(self._app, group)  # pyright: ignore[reportUnknownMemberType]

    def stop_new_run(self) -> None:
        """Cancel the run that was started last, even if no console has attached to it yet."""
        if self._engine is not None:
            self._engine.interrupt()

    async def run_command(
        self, argv: list[str], on_notice: OnNotice = _ignore, *, asks_for_sudo: bool = False
    ) -> ChildExit:
        """Run a command to its end, and return its exit code and output.

        Only work that the operator waits for ``asks_for_sudo``, and no automatic refresh.
        """
        result = await self.run_child(argv, on_notice, to_end=True, asks_for_sudo=asks_for_sudo)
        assert not isinstance(result, Path)
        return result

    def say_busy(self, reason: str) -> None:
        """Say why a job cannot start a second time."""
        hint = clickable(f"press {key_name('nav.back', self._app.key_overrides)}.", "", "nav.back")
        self._app.toast([(f"{reason} Wait for them, or ", ""), hint])

    def show_failure(self, title: str, failure: ChildExit) -> None:
        """Show a failed command's output, unless the operator cancelled it."""
        if failure.code != EXIT_CANCELLED:
            output = failure.output.strip() or f"the command exited with status {failure.code}"
            lines: list[Parts] = [[(plain_output(line), "")] for line in output.splitlines()]
            self.show_report(title, lines)

    def show_report(self, title: str, lines: list[Parts], *, indent: int = 0) -> None:
        """Show the result of background work, and keep it for the palette."""
        self.reports[title] = partial(Report, title, lines, indent=indent)
        self._app.push_screen(self.reports[title]().unasked())

    def announce_new_keys(self, messages: Sequence[str]) -> None:
        """Say that host keys were saved, and keep their fingerprints for the palette."""
        self._new_keys += [[(plain(message), "")] for message in messages]
        self.reports[_NEW_KEYS] = partial(Report, _NEW_KEYS, self._new_keys)
        text = f"Saved {pluralize(len(messages), 'new host key')}. A report has the fingerprints."
        hint = where_reports_are(self._app)
        self._app.toast([(text, "")], hint, severity="warning", timeout=_NEW_KEYS_TOAST_S)

    async def run_child(
        self,
        argv: list[str],
        on_notice: OnNotice = _ignore,
        *,
        to_end: bool = False,
        asks_for_sudo: bool = True,
    ) -> Path | ChildExit:
        """Run a command until it starts a run or exits. Cancelling interrupts it."""
        try:
            with_login = {target for target, _account in self.sudo.logins}
            child = Child(argv, str(self._app.options.executable_location), with_login)
        except (OSError, ValueError) as exc:
            return ChildExit(EXIT_USAGE, f"cannot start the command: {exc}")
        notify = partial(asyncio.get_running_loop().call_soon_threadsafe, on_notice)
        try:
            with self.sudo.answering(child, may_ask=asks_for_sudo):
                while question := await asyncio.to_thread(child.next_question, notify):
                    child.answer(await self.ask_secret(question))
            if child.folder is not None:
                self.sudo.follow(child.folder, may_ask=asks_for_sudo)
        except asyncio.CancelledError:
            child.interrupt()
            raise
        finally:
            result = await _result_of(child, to_end=to_end)
            if child.new_keys and self._app.is_running:
                self.announce_new_keys(child.new_keys)
        if isinstance(result, Path):
            self._engine = child
            return result
        if result.code:
            self.answers.clear()  # one of them may have been mistyped
        return result._replace(output=for_console(result.output))

    def forget_secret_vars(self) -> None:
        """Forget the secret variables, because one was rejected and may have been mistyped."""
        prefix = question_for("\n").partition("\n")[0]
        for question in [prompt for prompt in self.answers if prompt.startswith(prefix)]:
            del self.answers[question]

    async def ask_secret(self, question: str) -> str | None:
        """Return the remembered answer, or prompt for it. Return ``None`` after Escape."""
        if question not in self.answers:
            label = abbreviate([plain(question).rstrip(": ")], self._app.size.width - 20)[0]
            prompt = Prompt(label, "esc cancels", password=True).unasked()
            if answer := await self._app.push_screen_wait(prompt):
                self.answers[question] = answer
        return self.answers.get(question)
