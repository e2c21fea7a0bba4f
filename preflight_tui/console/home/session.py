"""The state that the home screens share, and how it is kept up to date.

The screens only read the :class:`Session`. It learns about the project in three steps, from quick
to slow, and redraws after each, so that no key press waits for one:

| step | finds | runs | when |
| --- | --- | --- | --- |
| ``reload`` | inventory, runs, contacts | in a thread | a file's time has changed; polled |
| ``assess`` | what is pending on each target | in a child process | after each reload |
| ``validate_playbooks`` | each playbook's report | in a child process | a screen needs it |

A target shows as loading until its first assessment arrives, and after a run on it. Otherwise the
old one stays until the new one is complete, so that nothing flickers. All this reads local files;
:mod:`.live` contacts the targets.
"""

from __future__ import annotations

import asyncio
import json
import os
import time
from collections.abc import Awaitable, Callable, Collection, Iterable, Mapping, Sequence
from functools import partial
from pathlib import Path
from typing import Protocol

from msgspec.structs import replace
from textual.dom import DOMNode
from textual.worker import Worker

from preflight.events import TaskSource
from preflight.fetch.log_text import LogUpdate
from preflight.history.findings import Assessment
from preflight.plugins.discovery import PluginSearch
from preflight.project.inventory.loader import host_selector
from preflight.records.apps import AppList, read_apps
from preflight.records.columns import Columns, read_columns, save_columns
from preflight.records.gallery import Gallery, Screenshot
from preflight.secrets.readable import project_secrets
from preflight.status.assessment_process import assess_in_child
from preflight.status.targets import TargetStatus
from preflight_tui.console.actions.jobs import Jobs
from preflight_tui.console.actions.task_source import open_editor
from preflight_tui.console.engine_process import ChildExit
from preflight_tui.console.home.git_status import GitStatus
from preflight_tui.console.home.model import Choices, Overview, load_overview
from preflight_tui.console.home.row_order import RowOrder
from preflight_tui.console.home.schedule import Schedule
from preflight_tui.console.home.validation import Report, Service, validate
from preflight_tui.console.interface import Console
from preflight_tui.console.screens.dialogs import open_unasked
from preflight_tui.console.screens.frame import BaseScreen
from preflight_tui.views.status import fleet
from preflight_tui.views.text.parts import Item
from preflight_tui.views.text.sanitize import plain

_WATCH_S = 2.0
_AGE_REFRESH_S = 30.0
_OWN_KEY_S = 0.05  # the key that has started a job arrives once more as it bubbles up
_MAX_SELECTOR_CHARS = 30_000  # a command line on Windows holds 32,767


class LiveStatus(Protocol):
    """What keeps the targets fresh: :class:`.live.Live`, which itself builds on the session."""

    names: set[str]
    pictures: Schedule
    clock: Callable[[], float]
    visible: Callable[[], Collection[str]]

    def note(self) -> Item: ...
    def refresh(self, names: Sequence[str]) -> None: ...
    def start(self, names: Collection[str]) -> None: ...
    def stop(self) -> None: ...
    def ask_for_wall(self, names: Sequence[str]) -> None: ...
    def is_open(self, status: TargetStatus) -> bool: ...
    def is_watched(self, status: TargetStatus) -> bool: ...
    def waiting_note(self, names: Collection[str], key_id: str) -> Item | None: ...
    async def repeat(self, names: Sequence[str]) -> None: ...
    def ask_again(self) -> None: ...
    def catch_up(self) -> None: ...
    def serve_wall(
        self, wall: DOMNode, page: Sequence[str], checked: Sequence[str], quick: Collection[str]
    ) -> None: ...
    def leave_wall(self) -> None: ...
    def begin(
        self, schedule: Schedule, name: str, owner: DOMNode, work: Callable[[], Awaitable[float]]
    ) -> None: ...
    async def capture(self, name: str, *, is_asked: bool, may_wake: bool) -> bool: ...
    def hurry(self, names: Collection[str]) -> None: ...


def _basis(status: TargetStatus) -> object:
    """Return what a target's assessment depends on. The times of contacts and verdicts are not."""
    health = [
        (each.playbook, each.verdict, each.check_keys) for each in status.history.health.values()
    ]
    sighting = status.sighting
    return (
        _results(status),
        health,
        status.contact,
        sighting.info,
        status.last_change,
        sighting.newer_commit,
        status.active_run,
    )


def _results(status: TargetStatus) -> object:
    return status.history.results, status.history.raw_ledger


class Session:
    """The project as it is displayed. It outlives visits to runs, with its screens."""

    def __init__(
        self,
        app: Console,
        jobs: Jobs,
        overview: Overview,
        screens: Mapping[str, Callable[[], BaseScreen]],
        make_live: Callable[[Session], LiveStatus],
        now: Callable[[], float] = time.time,
    ) -> None:
        self.app = app
        self.jobs = jobs
        self._screen_types = screens
        self._screens: dict[str, BaseScreen] = {}
        self._tab = "targets"
        self.overview = overview
        self.order = RowOrder()
        self.git = GitStatus(self.redraw)
        self.choices = Choices()
        self.executable_location = app.options.executable_location
        self.now = now
        self.gallery_version = 0
        """A number that changes when screenshots were captured."""
        self.shots: dict[str, Screenshot] = {}
        self.apps = read_apps(self.folder)
        """What each target said about its apps when it was last asked."""
        self.logs: dict[str, list[str]] = {}
        """The last lines of each target's main app, from then. They are masked, not sanitized."""
        self.reports: dict[str, Report] = {}
        """The validation results by playbook path."""
        # A run that has ended since it was loaded must count as a change.
        has_live_run = any(known.is_live for known in overview.runs)
        self._source_version = overview.source_version()
        self._status_version: list[int] = [] if has_live_run else overview.status_version()
        self._start_folder = Path.cwd()
        self._listed: list[TargetStatus] = []
        self._listed_for: tuple[object, ...] = ()
        self._reloading = asyncio.Lock()
        self._validated_for: object = None
        self._assessing: Worker[None] | None = None
        self._is_assessment_stale = False
        self.updating: set[str] = set()
        """The targets whose assessment is older than their last run."""
        self._outdated: set[str] = set()
        """Those that had a run since the latest assessment began."""
        self._is_validated = asyncio.Event()
        self._is_validated.set()
        self._set_assessments(self._assessments())
        self.live = make_live(self)

    @property
    def is_visible(self) -> bool:
        """Whether a tab of the home screen is on top."""
        return self.app.at_home and self.app.screen in self._screens.values()

    @property
    def folder(self) -> Path:
        """The project's root."""
        return self.overview.project.folder

    @property
    def gallery(self) -> Gallery:
        return Gallery.of_project(self.folder)

    def read_gallery(self) -> bool:
        """Bring ``shots`` up to date, and return whether anything was captured meanwhile."""
        version = self.gallery.version()
        if version == self.gallery_version:
            return False
        self.gallery_version, self.shots = version, self.gallery.read()
        return True

    async def ask_for_apps(self, names: Sequence[str]) -> bool:
        """Bring ``apps`` up to date for some targets. Return whether the command could try."""
        result = await self._read_apps(names)
        if result.code:
            self.jobs.show_failure("The apps were not listed", result)
        if any(self.apps[name].error for name in names if name in self.apps):
            self.jobs.answers.clear()  # one of them may have been mistyped
        return not result.code

    async def _read_apps(self, names: Sequence[str]) -> ChildExit:
        """Ask some targets for their apps and the ends of their logs."""
        logs: dict[str, str] = {}

        def received(message: str) -> None:
            name, text = json.loads(message)
            logs[name] = text

        async def show_answers() -> None:
            await self.show_apps({name: logs.pop(name) for name in [*logs]}, {})

        command = ["facts", "--for-menu", *self.target_args(names)]
        meanwhile = self.app.set_interval(_WATCH_S, lambda: self.app.run_worker(show_answers))
        try:
            result = await self.jobs.run_command(command, received, asks_for_sudo=True)
        finally:
            meanwhile.stop()
        await show_answers()
        return result

    async def show_apps(self, logs: Mapping[str, str], answers: dict[str, str]) -> None:
        """Show the stored apps, and ``logs`` without the project's secrets or the typed ones."""

        def masked(typed: Mapping[str, str]) -> dict[str, list[str]]:
            secrets = project_secrets(self.overview.project, typed)
            return {name: [*secrets.mask_lines(text.splitlines())] for name, text in logs.items()}

        if logs:
            self.logs.update(await asyncio.to_thread(masked, self.jobs.answers | answers))
        self.set_apps(self.apps | read_apps(self.folder))
        self.redraw()

    def set_apps(self, answers: dict[str, AppList]) -> None:
        self.apps = answers
        self._set_assessments(self._assessments())

    async def follow_log(
        self, name: str, path: str, on_update: Callable[[LogUpdate], None], *, as_root: bool
    ) -> str:
        """Pass on a log's new lines until cancelled, or else return the error that ended it."""
        return await self._follow(name, [*(["--become"] if as_root else []), "--", path], on_update)

    async def follow_journal(
        self, name: str, service: Service, on_update: Callable[[LogUpdate], None]
    ) -> str:
        """Like :meth:`follow_log`, for the journal of a service."""
        arguments = ["--become", f"--for-journal={service.user}", "--", service.unit]
        return await self._follow(name, arguments, on_update)

    async def _follow(
        self, name: str, arguments: Sequence[str], on_update: Callable[[LogUpdate], None]
    ) -> str:
        task = asyncio.current_task()

        def received(message: str) -> None:
            if task is not None and not task.cancelling():
                file, lines, note, is_connected = json.loads(message)
                on_update(LogUpdate(file, lines, note, is_connected))

        command = ["fetch", "--for-viewer", *self.target_args([name]), *arguments]
        result = await self.jobs.run_command(command, received, asks_for_sudo=True)
        return result.output.strip() or "cancelled"

    def enter(self) -> BaseScreen:
        """Return the screen to display, and bring it up to date in the background."""
        if not self._screens:
            self.app.run_worker(self._watch_files, name="watch")
            self.app.call_after_refresh(self.app.run_worker, self.watch_git)
            self.app.set_interval(_AGE_REFRESH_S, self.redraw)
        elif self.overview.status_version() != self._status_version:
            self._mark_updating(row.target for row in self.app.store.grid.rows)
        self.app.call_after_refresh(self.app.run_worker, partial(self.reload, force=False))
        return self._current_screen()

    async def _watch_files(self) -> None:
        while True:
            await asyncio.sleep(_WATCH_S)
            if self.app.at_home:
                await self.reload(force=False)
                if self._current_screen() not in self.app.screen_stack:  # a dialog was open
                    self.redraw()
                self.app.collect_garbage()

    async def watch_git(self) -> None:
        """This has its own worker, so that a slow Git delays no reload."""
        while True:
            if self.app.at_home:
                await self.git.update(self.overview)
            await asyncio.sleep(_WATCH_S)

    def _current_screen(self) -> BaseScreen:
        name = self._tab
        if name == "targets" and self.overview.problems:
            name = "broken"
        elif name == "targets" and not self.overview.exists:
            name = "welcome"
        if name not in self._screens:
            self._screens[name] = self._screen_types[name]()
            self.app.install_screen(self._screens[name], f"home.{name}")  # pyright: ignore  # untyped
        return self._screens[name]

    def redraw(self) -> None:
        """Update the visible screen, or replace it if the tab or the project's state changed."""
        app = self.app
        if not app.at_home or not app.is_running or not app.screen_stack:
            return
        if isinstance(app.screen, BaseScreen) and app.screen is not self._current_screen():
            app.switch_screen(self._current_screen())  # pyright: ignore  # untyped in Textual
            return
        for screen in app.screen_stack:
            if isinstance(screen, BaseScreen):
                screen.show()

    async def move_to(self, folder: Path) -> None:
        """Make another project's folder the working directory, and show that project."""
        os.chdir(folder)
        self._start_folder, self.choices = folder, Choices(columns=read_columns(folder))
        self.apps, self.logs = read_apps(folder), {}
        self.live.stop()
        await self.reload()

    def go(self, tab: str, row: str = "") -> None:
        """Open a tab, and select the row with the given ID."""
        self._tab = tab
        self.choices.cursors[tab] = row
        self.redraw()

    def show_changes(self, machines: Sequence[str]) -> None:
        """Open the changes of some machines. Without any, open those of the whole fleet."""
        self.choices.changes_machines, self.choices.changes_of_fleet = tuple(machines), False
        self.go("changes")

    def back(self) -> None:
        """Stop background work, return to the targets, or clear filter and marks."""
        if self.jobs.activities:
            self.app.notify(f"Interrupted: {', '.join(self.jobs.activities.values())}.", timeout=3)
            self.jobs.stop(*self.jobs.activities)
        elif self._tab == "runs" and self.choices.runs_query:
            self.choices.runs_query = ""
        elif self._tab == "changes" and self.choices.changes_query:
            self.choices.changes_query = ""
        elif self._tab != "targets":
            self._tab = "targets"
        elif self.choices.query:
            self.choices.query = ""
        elif self.choices.marked:
            self.choices.marked.clear()
        self.redraw()

    def listed_targets(self) -> list[TargetStatus]:
        """Return the targets that pass the filter, in display order."""
        targets, choices = self.overview.targets, self.choices
        wanted = targets, choices.query, choices.columns
        if self._listed_for != wanted:
            self._listed_for = wanted
            listed = fleet.matching(targets, choices.query, choices.columns.facts)
            self._listed = self.order.arrange(listed, choices.columns)  # too slow for every key
        return self._listed

    def keep_columns(self, columns: Columns) -> None:
        """Store the operator's choice for the next start of the console."""
        try:
            save_columns(self.folder, columns)
        except OSError as exc:
            self.app.notify(f"This choice cannot be remembered: {exc}", severity="warning")

    def statuses(self, names: Sequence[str]) -> list[TargetStatus]:
        wanted = set(names)
        return [status for status in self.overview.targets if status.host.name in wanted]

    def marked_names(self) -> list[str]:
        """Return the marked targets that the inventory still has, in its order."""
        names = (status.host.name for status in self.overview.targets)
        return [name for name in names if name in self.choices.marked]

    def chosen_names(self) -> list[str]:
        """Return the marked targets, or else those that pass the filter, in inventory order."""
        if self.choices.marked:  # removing the marked hosts must not select all the others
            return self.marked_names()
        listed = fleet.matching(
            self.overview.targets, self.choices.query, self.choices.columns.facts
        )
        return [status.host.name for status in listed]

    def in_service(self, names: Sequence[str], *, is_picked: bool = True) -> list[str]:
        """Leave out the machines that are out of service, unless the operator picked just one."""
        if is_picked and len(names) == 1:
            return list(names)
        marked = {host.name for host in self.overview.project.hosts if host.out_of_service}
        return [name for name in names if name not in marked]

    def playbook_label(self, path: str) -> str:
        """Return a playbook's path within the project, for display."""
        return plain(Path(os.path.relpath(path, self.folder)).as_posix())

    def target_args(self, names: Sequence[str], *, by_name: bool = False) -> list[str]:
        """Return the shortest arguments that select exactly ``names``.

        A group can gain hosts while a confirmation is open. ``by_name`` therefore uses none, unless
        the names do not fit on a command line.
        """
        project, selected = self.overview.project, set(names)
        # Alone, these two names would select the controller instead of a group.
        groups = [group for group in project.groups if group.lower() not in ("local", "localhost")]
        selector = ",".join(host_selector(project, name) for name in names)
        shorten = len(names) > 1 and (not by_name or len(selector) > _MAX_SELECTOR_CHARS)
        if shorten:
            hosts = [host for host in project.hosts if not host.out_of_service]
            for group in ("all", *groups):
                members = {host.name for host in hosts if group in ("all", *host.groups)}
                if members == selected:
                    selector = group
                    break
        return [f"--target={selector}"] if selector.startswith("-") else ["-t", selector]

    async def reload(self, *, force: bool = True) -> None:
        """Read the project again; without ``force``, only if its files changed."""
        async with self._reloading:
            if self.read_gallery():
                self.redraw()
            versions = self.overview.source_version(), self.overview.status_version()
            has_changed = versions != (self._source_version, self._status_version)
            if not (force or has_changed or self.overview.lacks_results):
                is_unassessed = any(status.assessment is None for status in self.overview.targets)
                if is_unassessed and self._assessing is None:
                    self.assess()
                return
            was_edited = force or versions[0] != self._source_version
            self._source_version, self._status_version = versions
            if force:
                self._validated_for = None
            loaded = await asyncio.to_thread(
                load_overview, self._start_folder, self.overview.playbooks
            )
            self._show_loaded(loaded, was_edited=was_edited)

    def _show_loaded(self, loaded: Overview, *, was_edited: bool) -> None:
        """Replace the overview, and assess again unless only contacts and verdicts were renewed."""
        old = {status.host.name: status for status in self.overview.targets}
        pairs = [(old.get(status.host.name), status) for status in loaded.targets]
        has_live_run = any(known.is_live for known in (*self.overview.runs, *loaded.runs))
        is_news = any(not (a and a.assessment) or _basis(a) != _basis(b) for a, b in pairs)
        had_a_run = [b.host.name for a, b in pairs if a and _results(a) != _results(b)]
        self._mark_updating(had_a_run)
        self.live.hurry(had_a_run)
        known, self.overview = self._assessments(), loaded
        self._set_assessments(known)
        self.redraw()
        if was_edited or has_live_run or is_news or self._outdated:
            self.assess()

    def assess(self) -> None:
        """Compare the targets with their playbooks in the background."""

        async def update() -> None:
            while self._is_assessment_stale:
                self._is_assessment_stale = False
                self._outdated.clear()
                plugins = PluginSearch(beside=self.executable_location)
                self._set_assessments(await assess_in_child(self.folder, plugins))
                self.updating = set(self._outdated)
                self.redraw()

        # Restarting at every change would never finish during a run on a large fleet.
        self._is_assessment_stale = bool(self.overview.exists and self.overview.targets)
        if self._assessing is None or self._assessing.is_finished:
            self._assessing = self.app.run_worker(update, group="assessment")

    async def assessed(self) -> None:
        """Wait until the assessments are current."""
        if self._assessing is not None:
            await asyncio.shield(self._assessing.wait())

    def _assessments(self) -> dict[str, Assessment | None]:
        return {status.host.name: status.assessment for status in self.overview.targets}

    def _mark_updating(self, names: Iterable[str]) -> None:
        """Show targets as loading until an assessment arrives that begins after now."""
        self._outdated.update(names)
        self.updating |= self._outdated

    def _set_assessments(self, assessments: Mapping[str, Assessment | None]) -> None:
        self.overview.targets = [
            replace(
                status,
                assessment=assessments.get(status.host.name),
                apps=self.apps.get(status.host.name),
            )
            for status in self.overview.targets
        ]
        self.totals = fleet.totals(self.overview.targets)

    def validate_playbooks(self) -> None:
        """Validate the playbooks in the background, unless the results are current."""
        paths = map(str, self.overview.playbooks)
        variables = {path: self.choices.variables.get(path, []) for path in paths}

        async def update() -> None:
            self.reports = await validate(variables, self.executable_location)
            self._is_validated.set()
            self.redraw()

        if variables and self._validated_for != (self._source_version, variables):
            self._validated_for = self._source_version, variables
            self._is_validated.clear()
            self.app.run_worker(update, group="validation", exclusive=True)

    async def validated(self) -> None:
        """Wait until the reports are current."""
        self.validate_playbooks()
        await self._is_validated.wait()

    def when_validated(self, then: Callable[[], None]) -> None:
        """Call ``then`` once the reports are current, unless the operator stops waiting."""

        async def wait() -> None:
            app, since = self.app, self.app.monotonic()
            await self._is_validated.wait()
            has_gone_on = app.idle_s() < app.monotonic() - since - _OWN_KEY_S
            app.call_later(partial(open_unasked, app, then) if has_gone_on else then)

        self.validate_playbooks()
        if self._is_validated.is_set():
            then()
        else:
            self.jobs.start("reports", "reading the playbooks", wait)

    async def edit(self, file: str | Path, line: int = 0) -> None:
        """Open a file in the operator's editor, then reload the project."""
        open_editor(self.app, TaskSource(key="", file=str(file), line=line))
        await self.reload()
