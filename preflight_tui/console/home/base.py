"""The layout of the home screens: a list and its details below the project's title."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Sequence
from typing import ClassVar, Protocol, cast

from msgspec.structs import replace
from textual.binding import BindingType
from textual.widget import Widget

from preflight.errors import ConfigError
from preflight.history.past_runs import find_run
from preflight.status.targets import TargetStatus
from preflight_tui.console.home.session import Session
from preflight_tui.console.keys.table import Key, bindings, by_id
from preflight_tui.console.panes.bars import Tab
from preflight_tui.console.panes.base import fit
from preflight_tui.console.panes.list_pane import ListPane
from preflight_tui.console.screens.dialogs import Prompt
from preflight_tui.console.screens.frame import BaseScreen
from preflight_tui.views.status import fleet
from preflight_tui.views.store import Changes
from preflight_tui.views.text.parts import Item, Parts, clickable
from preflight_tui.views.text.sanitize import plain
from preflight_tui.views.text.wording import pluralize

_TABS = [
    Tab("targets", "home.targets", "Machines"),
    Tab("playbooks", "home.playbooks", "Playbooks"),
    Tab("plugins", "home.plugins", "Plugins"),
    Tab("runs", "home.runs", "Runs"),
    Tab("actions", "home.action_list", "Actions"),
    Tab("changes", "home.changes", "Changes"),
]


class HasHome(Protocol):
    """The application, as the home screens see it."""

    @property
    def home(self) -> Session: ...


class HomeScreen(BaseScreen):
    """A tab of the project. ``HINTS`` maps key IDs to labels, most important first."""

    TAB = "targets"
    BINDINGS: ClassVar[list[BindingType]] = bindings("home")
    HINTS: ClassVar[dict[str, str]] = {}
    DEFAULT_CSS = """
    HomeScreen #list { height: auto; min-height: 4; max-height: 40%; }
    HomeScreen #detail { height: 1fr; padding: 0 1; }
    """

    def __init__(self) -> None:
        super().__init__()
        self.list_pane = ListPane(selectable=True, header_rows=1, wrap=False, id="list")
        self.detail = ListPane(indent=11, id="detail")
        self._row_ids: Sequence[str] = ()

    @property
    def home(self) -> Session:
        """The project, and the state that its screens share."""
        return cast("HasHome", self.console_app).home

    @property
    def selected(self) -> str:
        """The ID of the row under the cursor, or "" if the list is empty."""
        index = self.list_pane.selected - 1
        return self._row_ids[index] if 0 <= index < len(self._row_ids) else ""

    def body(self) -> Iterable[Widget]:
        return self.list_pane, self.detail

    def tabs(self) -> list[Tab]:
        return [*_TABS, Tab("last run", "home.last_run", "Last run")]

    def hints(self) -> list[Key]:
        hints = [(name, text, rank) for rank, (name, text) in enumerate(self.HINTS.items(), 1)]
        hints += [("nav.back", "stop", 0)] if self.home.jobs.activities else []
        hints += [("palette", "go to", 6), ("help", "help", 0), ("app.quit", "quit", 5)]
        return [by_id(name)._replace(hint=text, rank=rank) for name, text, rank in hints]

    def on_screen_resume(self) -> None:
        """Update the screen before it is painted again."""
        self.show()

    def on_list_pane_selected(self) -> None:
        """Show the details of the selected row."""
        self.show_detail()
        self.show_tip()

    def show_body(self, changes: Changes | None) -> None:
        self.show_list()
        self.show_detail()

    def show_list(self) -> None:
        """Update the list, by calling :meth:`set_rows`."""

    def show_detail(self) -> None:
        """Update the details of the selected row."""

    def set_rows(self, ids: Sequence[str], lines: Sequence[Parts]) -> None:
        """Show a heading and one line per ID. The cursor stays with its ID if rows move."""
        current = self.home.choices.cursors.pop(self.TAB, "") or self.selected
        self._row_ids = ids
        self.list_pane.show(lines, ids.index(current) if current in ids else 0)

    def ask_filter(self, hint: str, query: str, set_query: Callable[[str], None]) -> None:
        """Prompt for a filter, and apply it while the operator types. Escape changes nothing."""
        selected = self.selected

        def apply(text: str | None) -> None:
            new_query = (text or "").strip()
            set_query(new_query)
            if new_query == query and self.selected != selected:  # typing had hidden that row
                self.home.choices.cursors[self.TAB] = selected
            self.show()

        self.home.app.push_screen(Prompt("filter", hint, query, apply), apply)

    def show_title(self) -> None:
        home, width = self.home, self.console_app.size.width
        project = home.overview.project
        title = [
            Item([(" preflight ", "brand")]),
            Item([(plain(project.project or project.folder.name), "bold")], elastic=True),
            Item([(plain(project.environment), "muted")], 5),
            *home.git.title_items(home.now()),
        ]
        notes = [Item([(f"◔ {text}…", "checking")]) for text in home.jobs.activities.values()]
        if home.overview.lacks_results:
            notes.append(Item([("◔ reading past runs…", "checking")]))
        started = [run.started for run, is_live in home.overview.runs if is_live]
        if waiting := next(iter(home.overview.waiting.values()), None):
            key = self.key("home.last_run")
            text = f" A rollout {fleet.describe_wait(waiting)}: {key} opens it "
            notes.append(Item([clickable(text, "hit-now", "home.last_run")]))
        elif live := sum(not (each and each.health_only) for each in started):  # often home's own
            notes.append(Item([(f"◕ {pluralize(live, 'live run')}", "applying")], 1))
        if home.overview.targets and home.overview.exists and not home.jobs.activities:
            notes += [home.live.note()] if home.live.names or self.TAB == "targets" else []
        self.title_bar.show(0, fit(title, notes, width, "  "))
        totals: list[Item] = []
        for answer, counts in self._totals().items():
            if counts and home.overview.exists:
                name: Parts = [("│ " if totals else "", "pending"), (f"{answer}  ", "bold")]
                totals += [Item([*name, *counts[0].parts]), *counts[1:]]
        self.title_bar.show(1, [(" ", ""), *fit(totals, [], width, "  ")])

    def _totals(self) -> dict[str, list[Item]]:
        home = self.home
        if not home.updating:
            return home.totals
        shown = [self.as_shown(status) for status in home.overview.targets]
        return home.totals | {"playbooks": fleet.totals(shown)["playbooks"]}

    def as_shown(self, status: TargetStatus) -> TargetStatus:
        """Return a target without its assessment if a run has outdated that."""
        is_outdated = status.host.name in self.home.updating
        return replace(status, assessment=None) if is_outdated else status

    def action_go(self, name: str) -> None:
        """Open a tab."""
        self.home.go(name)

    def action_changes(self) -> None:
        """Open the changes of the whole fleet."""
        self.home.show_changes(())

    def action_tab(self, direction: int) -> None:
        """Open the next or the previous tab."""
        self.home.go(self.tab_beside(_TABS, direction))

    def action_last_run(self) -> None:
        """Open a run that waits for the operator, or else the newest."""
        if waiting := next(iter(self.home.overview.waiting), None):
            self.console_app.show_run(waiting)
            return
        try:
            self.console_app.show_run(find_run("").folder)
        except ConfigError:
            self.notify("No runs yet.")

    async def action_reload(self) -> None:
        """Read the project's files again."""
        await self.home.reload()
        self.notify("Reloaded.", timeout=2)
