"""The state that the home screens share, and the commands that they start."""

from __future__ import annotations

import asyncio
import time
from abc import abstractmethod
from collections.abc import Awaitable, Callable, Sequence
from pathlib import Path

from preflight.engine.status import TargetStatus
from preflight.errors import EXIT_CANCELLED
from preflight.events import TaskSource
from preflight.project.inventory.loader import host_selector
from preflight_tui.console.actions.task_source import open_editor
from preflight_tui.console.base_app import BaseApp
from preflight_tui.console.engine_process import (
    Child,
    ChildExit,
    with_run_id,
)
from preflight_tui.console.home.model import Choices, Overview, load_overview
from preflight_tui.console.home.validation import Report, validate
from preflight_tui.console.interface import Options
from preflight_tui.console.keys.user_keys import UserKeys
from preflight_tui.console.screens.dialogs import Prompt, TextDialog
from preflight_tui.views import fleet
from preflight_tui.views.cells import abbreviate
from preflight_tui.views.parts import Parts
from preflight_tui.views.sanitize import plain, plain_output


class Session(BaseApp):
    """The part of ``HomeApp`` that its screens use."""

    def __init__(
        self,
        overview: Overview,
        options: Options | None = None,
        *,
        choices: Choices | None = None,
        keys: UserKeys | None = None,
        executable_folder: Path = Path(),
        now: Callable[[], float] = time.time,
    ) -> None:
        super().__init__(options, keys)
        self.overview = overview
        self.totals = fleet.totals(overview.targets)
        self.choices = choices or Choices()
        self.executable_folder = executable_folder
        self.now = now
        self.reports: dict[str, Report] = {}
        """The validation results by playbook path."""
        self.answers: dict[str, str] = {}
        """The secrets that were typed, which pass to the launcher for retries and reviews."""
        self.next_run: list[str] = []
        """The folder and console arguments of the run to open after exiting."""
        self.activities: dict[str, str] = {}
        """A description of the work in progress, by worker group."""
        # A run that has ended since it was loaded must count as a change.
        has_live_run = any(known.is_live for known in overview.runs)
        self._versions = (
            overview.source_version(),
            [] if has_live_run else overview.status_version(),
        )
        self._start_folder = Path.cwd()
        self._reloading = asyncio.Lock()
        self._validated: object = None

    @property
    def folder(self) -> Path:
        """The project's root."""
        return self.overview.project.folder

    @abstractmethod
    def redraw(self) -> None:
        """Update the visible screen."""

    @abstractmethod
    def action_go(self, name: str) -> None:
        """Open a tab."""

    def listed_targets(self) -> list[TargetStatus]:
        """Return the targets that pass the filter, in display order."""
        targets = fleet.matching(self.overview.targets, self.choices.query)
        return sorted(targets, key=fleet.urgency) if self.choices.worst_first else targets

    def chosen_names(self) -> list[str]:
        """Return the marked targets, or else those that pass the filter, in inventory order."""
        targets, marked = self.overview.targets, self.choices.marked
        if marked:
            return [status.host.name for status in targets if status.host.name in marked]
        return [status.host.name for status in fleet.matching(targets, self.choices.query)]

    def target_args(self, names: Sequence[str]) -> list[str]:
        """Return the shortest arguments that select exactly ``names``."""
        project, selected = self.overview.project, set(names)
        # Alone, these two names would select the controller instead of a group.
        groups = [group for group in project.groups if group.lower() not in ("local", "localhost")]
        selector = ",".join(host_selector(project, name) for name in names)
        for group in ("all", *groups) if len(names) > 1 else ():
            if selected == {host.name for host in project.hosts if group in ("all", *host.groups)}:
                selector = group
                break
        return [f"--target={selector}"] if selector.startswith("-") else ["-t", selector]

    async def reload(self, *, force: bool = True) -> None:
        """Read the project again; without ``force``, only if its files changed."""
        async with self._reloading:
            versions = self.overview.source_version(), self.overview.status_version()
            if not (force or self.overview.lacks_results) and versions == self._versions:
                return
            self._versions = versions
            if force:
                self._validated = None
            self.overview = await asyncio.to_thread(
                load_overview, self._start_folder, self.overview.playbooks
            )
            self.totals = fleet.totals(self.overview.targets)
            self.redraw()

    def validate_playbooks(self) -> None:
        """Validate the playbooks in the background, unless the results are current."""
        paths = map(str, self.overview.playbooks)
        variables = {path: self.choices.variables.get(path, []) for path in paths}

        async def update() -> None:
            self.reports = await validate(variables, self.executable_folder)
            self.redraw()

        if variables and self._validated != (self._versions[0], variables):
            self._validated = self._versions[0], variables
            self.run_worker(update, group="validation", exclusive=True)

    async def edit(self, file: str | Path, line: int = 0) -> None:
        """Open a file in the operator's editor, then reload the project."""
        open_editor(self, TaskSource(key="", file=str(file), line=line))
        await self.reload()

    def open_run(self, folder: Path, *console_args: str) -> None:
        """Leave the home screen for a run."""
        self.next_run = [str(folder), *console_args]
        self.exit(0)

    def start_activity(self, group: str, text: str, work: Callable[[], Awaitable[None]]) -> None:
        """Run ``work`` in the background and show ``text``. A group runs one job at a time."""

        async def run() -> None:
            try:
                await work()
            finally:
                self.activities.pop(group, None)
                self.redraw()

        if group not in self.activities:
            self.activities[group] = text
            self.redraw()
            self.run_worker(run, group=group)

    def start_run(self, argv: list[str]) -> None:
        """Start an engine and open its run, or show why it did not start."""

        async def start() -> None:
            result = await self._run_child(with_run_id(argv))
            if isinstance(result, Path):
                self.open_run(result, *(["--review"] if "--review" in argv else []))
            else:
                self.show_failure("The run did not start", result)

        self.start_activity("run", "starting the run", start)

    async def run_command(self, argv: list[str]) -> ChildExit:
        """Run a command that starts no run, and return its exit code and output."""
        result = await self._run_child(argv)
        assert not isinstance(result, Path)
        return result

    def show_failure(self, title: str, failure: ChildExit) -> None:
        """Show a failed command's output, unless the operator cancelled it."""
        if failure.code != EXIT_CANCELLED:
            output = failure.output.strip() or f"the command exited with status {failure.code}"
            lines: list[Parts] = [[(plain_output(line), "")] for line in output.splitlines()]
            self.push_screen(TextDialog(title, lines))

    async def _run_child(self, argv: list[str]) -> Path | ChildExit:
        """Run a command, answering its prompts in the console. Cancelling interrupts it."""
        try:
            child = Child(argv, str(self.executable_folder))
        except (OSError, ValueError) as exc:
            return ChildExit(2, f"cannot start the command: {exc}")
        try:
            while question := await asyncio.to_thread(child.next_question):
                child.answer(await self._ask_secret(question))
        except asyncio.CancelledError:
            child.interrupt()
            raise
        finally:
            result = await asyncio.to_thread(child.result)
        if not isinstance(result, Path) and result.code:
            self.answers.clear()  # one of them may have been mistyped
        return result

    async def _ask_secret(self, question: str) -> str | None:
        if question not in self.answers:
            label = abbreviate([plain(question).rstrip(": ")], self.size.width - 20)[0]
            if answer := await self.push_screen_wait(Prompt(label, "esc cancels", password=True)):
                self.answers[question] = answer
        return self.answers.get(question)
