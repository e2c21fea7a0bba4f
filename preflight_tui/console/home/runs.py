"""The runs tab: live runs, then past ones."""

from __future__ import annotations

from pathlib import Path
from typing import ClassVar

from preflight_tui.console.feed.history import KnownRun
from preflight_tui.console.home.base import HomeScreen
from preflight_tui.console.keys.table import bindings
from preflight_tui.console.screens.runs import run_table, without_follow_ups
from preflight_tui.views.results.script_run import is_script
from preflight_tui.views.status import fleet
from preflight_tui.views.text.sanitize import plain


def _ran_on(known: KnownRun, names: set[str]) -> bool:
    return known.run.started is not None and not names.isdisjoint(known.run.started.targets)


def _ran_playbook(known: KnownRun, text: str) -> bool:
    if (started := known.run.started) is None:
        return False
    file = "" if is_script(started) else Path(started.path).name
    return text.casefold() in f"{started.playbook}\n{file}".casefold()


class ProjectRunsScreen(HomeScreen):
    """Lists the runs that were recorded in the project or started from it."""

    TAB = "runs"
    BINDINGS = bindings("runs")
    HINTS: ClassVar = {
        "nav.open": "open",
        "home.find": "filter",
        "home.last_run": "last run",
    }
    DEFAULT_CSS = """
    ProjectRunsScreen #list { height: 1fr; max-height: 100%; }
    ProjectRunsScreen #detail { display: none; }
    """

    def show_list(self) -> None:
        home, query = self.home, self.home.choices.runs_query
        runs = sorted(without_follow_ups(home.overview.runs), key=lambda known: not known.is_live)
        count, hint = str(len(runs)), self.list_pane.hint
        empty = [("No runs yet. Press ", "muted"), hint("home.playbooks", "to start one.", "muted")]
        names = self._matching_names(query) if query else set[str]()
        if query:
            is_machine = any(status.host.name == query for status in home.overview.targets)
            runs = [
                known
                for known in runs
                if _ran_on(known, names) or (not is_machine and _ran_playbook(known, query))
            ]
            count = f"{len(runs)} of {count}: {plain(query)}"
            empty = [("No run matches. ", "muted"), hint("nav.back", "clears the filter.", "muted")]
        zone, width = home.app.options.zone, home.app.size.width
        self.list_pane.frame(f"Runs ({count})")
        self.set_rows(
            [str(known.run.folder) for known in runs],
            run_table(runs, width, zone, first=names) if runs else [empty],
        )

    def _matching_names(self, query: str) -> set[str]:
        """A whole name means that machine alone, even if it has left the inventory."""
        names = {status.host.name for status in fleet.matching(self.home.overview.targets, query)}
        return names if names and query not in names else {query}

    def action_filter_targets(self) -> None:
        """Prompt for machines or a playbook, and list their runs while the operator types."""

        def set_query(query: str) -> None:
            self.home.choices.runs_query = query

        hint = "a machine, group:NAME or a playbook"
        self.ask_filter(hint, self.home.choices.runs_query, set_query)

    def on_list_pane_opened(self) -> None:
        if self.selected:
            self.home.app.show_run(Path(self.selected))
