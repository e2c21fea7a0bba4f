"""The changes tab: who changed what and when, on the selected machines or on the whole fleet.

A year on a large fleet has too many rows to read at once. The tab therefore reads the newest runs
in a thread, and reads more of them when the cursor reaches the end of the list.
"""

from __future__ import annotations

import asyncio
from collections.abc import Mapping
from functools import partial
from pathlib import Path
from typing import ClassVar, NamedTuple

from preflight.errors import EXIT_FAILED, ConfigError
from preflight.history.changes.rows import Apply
from preflight_tui.console.home.base import HomeScreen
from preflight_tui.console.home.commits import CommitDialog, describe_commit, look_up_subjects
from preflight_tui.console.keys.table import Key, bindings, by_id, key_name
from preflight_tui.console.screens.dialogs import Report, where_reports_are
from preflight_tui.views.changes.entries import Entry, group_changes
from preflight_tui.views.changes.entry_table import EntryTable, entry_details
from preflight_tui.views.changes.lookup import ChangeLists
from preflight_tui.views.text.parts import LazyLines, Parts
from preflight_tui.views.text.sanitize import plain, plain_output
from preflight_tui.views.text.wording import join_names

_JOB = "read journals"
_MAY_BE_MISSING = "changes may be missing from this list"
_FIRST_RUNS = 25
_SETTLE_S = 0.08  # typing a word starts one search, and not one for each letter
_MARGIN = 4  # the borders and the cursor
_MAX_NAMES = 2


class Question(NamedTuple):
    """What to list. Without ``machines``, it is the changes of all machines."""

    machines: tuple[str, ...] = ()
    search: str = ""
    run_count: int = _FIRST_RUNS


class Listing(NamedTuple):
    """The answer to a question. ``notes`` say what the list may be missing."""

    entries: list[Entry]
    notes: list[str]
    has_more: bool = False
    foreign: frozenset[Apply] = frozenset()  # only a journal lists them
    unread: Mapping[Apply, set[str]] = {}  # the machines whose journals may have an apply's tasks


def read_listing(project: Path, question: Question) -> Listing:
    """Bring the change list up to date, and answer a question from it."""
    machines = question.machines or None
    try:
        lists = ChangeLists(project)
        rows = lists.query(
            machines=machines, words=question.search.split(), limit=question.run_count
        )
        search_note = lists.search_note(question.search.split(), machines, "", "")
    except ConfigError as exc:
        return Listing([], [str(exc)])
    notes = [f"Changes may be missing from this list: {each}" for each in lists.problems]
    notes += [search_note[0].upper() + search_note[1:]] if search_note else []
    has_more = len({row.apply for row in rows}) >= question.run_count
    foreign = frozenset(lists.journal_applies)
    return Listing(group_changes(rows), notes, has_more, foreign, lists.unread(rows))


class ChangesScreen(HomeScreen):
    """Lists the entries of the change list, newest first."""

    TAB = "changes"
    BINDINGS = bindings("changes")
    HINTS: ClassVar = {"nav.open": "commit", "home.run_diff": "diff", "home.find": "search"}
    DEFAULT_CSS = """
    ChangesScreen #list { height: 1fr; max-height: 100%; }
    ChangesScreen #detail { height: 40%; max-height: 12; }
    """

    def __init__(self) -> None:
        super().__init__()
        self.read_listing = read_listing
        self.look_up_subjects, self.describe_commit = look_up_subjects, describe_commit
        self._asked = Question()
        self._asked_at: object = None  # the overview, which is replaced whenever a run advances
        self._listing: Listing | None = None
        self._entries: dict[str, Entry] = {}
        self._subjects: dict[str, str | None] = {}
        self._subjects_for: object = None
        self._journal_notes: list[str] = []  # what the last reading of the journals has missed

    def hints(self) -> list[Key]:
        choices = self.home.choices
        hints = super().hints()
        if not any(entry.apply.commit for entry in self._entries.values()):
            hints[:2] = [hints[0]._replace(hint="diff")]
        if self._listing and any(map(self._would_read, self._listing.unread.values())):
            hints.insert(0, by_id("home.journals")._replace(hint="read journals", rank=1))
        if not choices.changes_machines:
            return hints
        other = self._names(choices.changes_machines) if choices.changes_of_fleet else ""
        hint = f"only {other}" if other else "all machines"
        return [by_id("home.changes")._replace(hint=hint, rank=1), *hints]

    @staticmethod
    def _names(machines: tuple[str, ...]) -> str:
        return plain(join_names(machines, _MAX_NAMES))

    def _ask(self, question: Question) -> None:
        """Read the answer in the background. Until then, other machines' changes are not shown."""
        if question.machines != self._asked.machines:
            self._listing, self._entries = None, {}
        settle_s = _SETTLE_S if question.search != self._asked.search else 0
        self._asked, self._asked_at = question, self.home.overview

        async def read() -> None:
            await asyncio.sleep(settle_s)
            self._listing = await asyncio.to_thread(self.read_listing, self.home.folder, question)
            self._entries = {_row_id(entry): entry for entry in self._listing.entries}
            self.home.redraw()

        self.run_worker(read, exclusive=True)

    def _ask_for_subjects(self) -> None:
        """Look up new commits in the background, and the missing ones again after a fetch."""
        commits = {entry.apply.commit for entry in self._entries.values()} - {""}
        wanted = commits, self.home.git.position
        unknown = [commit for commit in commits if self._subjects.get(commit) is None]

        async def read() -> None:
            self._subjects |= await asyncio.to_thread(self.look_up_subjects, self.home, unknown)
            self.home.redraw()

        if unknown and self._subjects_for != wanted:
            self._subjects_for = wanted
            self.run_worker(read, group="subjects", exclusive=True)

    def show_list(self) -> None:
        home, choices = self.home, self.home.choices
        machines = () if choices.changes_of_fleet else choices.changes_machines
        if (machines, choices.changes_query) != (self._asked.machines, self._asked.search):
            self._ask(Question(machines, choices.changes_query))
        elif self._asked_at is not home.overview:
            self._ask(self._asked)

        title = f"Changes on {self._names(machines) or 'all machines'}"
        title += f": {plain(choices.changes_query)}" if choices.changes_query else ""
        has_more = self._listing is not None and self._listing.has_more
        self.list_pane.frame(title, "older ones load at the end" if has_more else "")
        entries = list(self._entries.values())
        if not entries:
            self.set_rows([], [self._empty_line()])
            return
        self._ask_for_subjects()
        width, zone = home.app.size.width - _MARGIN, home.app.options.zone
        table = EntryTable(entries, width, zone, self._subjects, has_machines=len(machines) != 1)
        lines = LazyLines(
            len(entries) + 1, lambda at: table.row(entries[at - 1]) if at else table.heading()
        )
        self.set_rows(list(self._entries), lines)

    def _empty_line(self) -> Parts:
        if self._listing is None:
            return [("Reading the changes…", "checking")]
        if self._asked.search and not self._listing.notes:
            hint = self.list_pane.hint("nav.back", "clears the search.", "muted")
            return [("No change matches. ", "muted"), hint]
        if self._listing.notes:
            return [("No changes to show. See the note below.", "muted")]
        return [("No changes yet. The list has the applies that were run from here.", "muted")]

    def show_detail(self) -> None:
        notes = [*self._journal_notes, *(self._listing.notes if self._listing else [])]
        lines: list[Parts] = [[(plain(note), "warning")] for note in notes]
        title = ""
        if (entry := self._entries.get(self.selected)) is not None:
            title = plain(entry.name)
            is_kept = self._is_foreign(entry.apply) or self._record_of(entry.apply) is not None
            # Only the first note comes before the details, so that many cannot hide them.
            zone = self.home.app.options.zone
            lines[1:1] = entry_details(entry, zone, self._subjects, is_kept=is_kept)
            if advice := self._how_to_read(entry):
                lines.insert(0, [(advice, "warning")])
        self.detail.frame(title)
        self.detail.show(lines)

    def _key(self, key_id: str) -> str:
        return key_name(key_id, self.home.app.key_overrides)

    def _would_read(self, machines: set[str]) -> bool:
        """Return whether the key reads one of these journals.

        A machine that is out of service is contacted only if it has been selected.
        """
        hosts = (host for host in self.home.overview.project.hosts if host.name in machines)
        return any(not host.out_of_service or host.name in self._asked.machines for host in hosts)

    def _how_to_read(self, entry: Entry) -> str:
        """Say how to get the tasks of an entry, if a journal that was not read may have them."""
        if self._listing is None or not (unread := self._listing.unread.get(entry.apply)):
            return ""
        hosts = self.home.overview.project.hosts
        machines = unread.intersection(entry.machines, (host.name for host in hosts))
        if not machines:
            return ""
        read = self._key("home.journals")
        if self._would_read(machines):
            return f"Press {read} to read this apply's tasks from the machines' journals."
        first = plain(min(machines))
        return (
            f"{first} is out of service, so its journal was not read. To read it, select {first} "
            f"in the machine list, and press {self._key('home.changes')}, then {read}."
        )

    def on_list_pane_selected(self) -> None:
        """Read older runs once the cursor is on the last row."""
        self.detail.action_edge(-1)
        listing = self._listing
        if listing and listing.has_more and self.list_pane.selected == len(self._entries):
            run_count = len({entry.apply for entry in listing.entries})
            self._ask(self._asked._replace(run_count=2 * run_count))

    def _is_foreign(self, apply: Apply) -> bool:
        return self._listing is not None and apply in self._listing.foreign

    def _record_of(self, apply: Apply) -> Path | None:
        """Return the folder of an apply's record. A later run may have taken the same ID."""
        for run, _ in self.home.overview.runs:
            if run.started and (run.run_id, run.started.ts) == (apply.run_id, apply.started_at):
                return run.folder
        return None

    def on_list_pane_opened(self) -> None:
        """Show the commit of the selected apply. Without a commit, show its diff."""
        home, entry = self.home, self._entries.get(self.selected)
        if entry is None or not entry.apply.commit:
            self.action_run_diff()
            return

        async def show() -> None:
            lines = await asyncio.to_thread(self.describe_commit, home, entry.apply)
            if self.is_active and self.selected == _row_id(entry):  # or the operator has gone on
                has_record = self._record_of(entry.apply) is not None
                hints = (
                    [self.detail.hint("home.run_diff", "the apply's diff")] if has_record else []
                )
                open_diff = partial(self._open_diff, entry)
                home.app.push_screen(CommitDialog(entry.apply, lines, hints, open_diff))

        home.jobs.start(f"commit {_row_id(entry)}", "reading the commit", show)

    def action_run_diff(self) -> None:
        """Open the record of the selected apply, at the diff of its task."""
        if (entry := self._entries.get(self.selected)) is not None:
            self._open_diff(entry)

    def _open_diff(self, entry: Entry) -> None:
        folder = self._record_of(entry.apply)
        if entry.outcome == "unknown" or self._is_foreign(entry.apply):
            self.notify(self._instead_of_diff(entry.apply))
        elif folder is None or not folder.exists():
            self.notify("The record of that run is no longer kept, so it cannot be opened.")
        else:
            self.home.app.show_diff(folder, entry.machines[0], entry.task)

    def _instead_of_diff(self, apply: Apply) -> str:
        text = "That apply was run from elsewhere, so its diff is not here."
        if apply.commit:
            text += f" Press {self._key('nav.open')} to see its commit."
        user, run_id = plain(apply.user) or "whoever ran it", plain(apply.run_id)
        return f"{text} For the diff, ask {user} to run: preflight replay {run_id} -v"

    def action_changes(self) -> None:
        """Switch between the selected machines and the whole fleet."""
        self.home.choices.changes_of_fleet ^= True
        self.show()

    def action_read_journals(self) -> None:
        """Run ``changes --refresh`` in the background, for the machines whose changes are shown."""
        home, machines = self.home, self._asked.machines
        if _JOB in home.jobs.activities:
            home.jobs.say_busy("The journals are being read.")
            return

        async def refresh() -> None:
            command = ["changes", "--refresh", *(home.target_args(machines) if machines else ())]
            result = await home.jobs.run_command(command, asks_for_sudo=True)
            output = [*map(plain_output, result.output.strip().splitlines())]
            missed = [line for line in output if line.startswith(_MAY_BE_MISSING)]
            self._asked_at = None  # so the list is read again
            if result.code and not (result.code == EXIT_FAILED and missed):
                home.jobs.show_failure("The journals were not read", result)
                return
            # In a large fleet some machine is always off, which is no reason for a dialog.
            self._journal_notes = [line[0].upper() + line[1:] for line in missed]
            title = "Some journals were not read" if missed else "The journals were read"
            lines: list[Parts] = [[(line, "")] for line in output]
            home.jobs.reports[title] = partial(Report, title, lines)
            home.app.toast(
                [(f"{title}. A report has the details.", "")], where_reports_are(home.app)
            )

        home.jobs.start(_JOB, "reading the journals", refresh)

    def action_filter_targets(self) -> None:
        """Prompt for words, and list the changes that have them while the operator types."""

        def set_query(query: str) -> None:
            self.home.choices.changes_query = query

        hint = "words in the task's name or the summary"
        self.ask_filter(hint, self.home.choices.changes_query, set_query)


def _row_id(entry: Entry) -> str:
    return repr((entry.apply.started_at, entry.apply.run_id, entry.task, entry.machines[0]))
