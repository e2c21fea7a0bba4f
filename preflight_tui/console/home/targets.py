"""The targets tab: the state of each machine, and what can be done with it."""

from __future__ import annotations

from collections.abc import Callable, Iterable
from importlib.util import find_spec
from typing import ClassVar

from textual.widget import Widget

from preflight.project.root import CONFIG_NAME
from preflight.records.columns import WORST_FIRST, Columns
from preflight.status.targets import TargetStatus
from preflight_tui.console.home import apps, fetch_files, target_tools
from preflight_tui.console.home.base import HomeScreen
from preflight_tui.console.home.details import DetailsDialog
from preflight_tui.console.home.launch import describe_targets, run_on_targets
from preflight_tui.console.home.menu import open_menu
from preflight_tui.console.home.preview import Preview, Room, title_of
from preflight_tui.console.home.session import Session
from preflight_tui.console.home.target_table import TargetTable
from preflight_tui.console.keys.table import Key, bindings
from preflight_tui.console.panes.hints import key_hint
from preflight_tui.console.panes.list_pane import ListPane
from preflight_tui.console.screens.dialogs import Answer, ChoiceDialog
from preflight_tui.console.screens.frame import TIP_LINES
from preflight_tui.views.status.fact_columns import known_values
from preflight_tui.views.text.parts import LazyLines, Parts
from preflight_tui.views.text.sanitize import plain
from preflight_tui.views.text.wording import pluralize

_FILTER_HINT = "offline, failed, group:NAME, os:NAME, COLUMN>90, a name; !word"
_MARGIN = 4  # the borders and the cursor
_BAR_LINES = 4
_FRAME_LINES = 3  # the borders and the heading


class TargetsScreen(HomeScreen):
    """Lists the inventory with each target's last known status."""

    BINDINGS = bindings("targets")
    HINTS: ClassVar = {
        "home.check": "check",
        "home.review_target": "review",
        "home.apply_target": "apply",
        "home.screens": "screens",
        "home.actions": "menu",
        "run.mark": "mark",
        "run.mark_all": "mark all",
        "run.filter": "filter",
        "home.refresh": "refresh",
        "home.add": "add",
        "nav.open": "details",
        "home.wake": "wake",
        "home.edit": "edit",
    }
    DEFAULT_CSS = """
    TargetsScreen #list { height: 1fr; max-height: 100%; }
    """

    def __init__(self) -> None:
        super().__init__()
        self._listed: dict[str, TargetStatus] = {}
        self.preview = Preview(self.detail)
        self._table = TargetTable([], 0, 0)
        self._table_for: object = None
        self._has_chosen = False  # until then, the cursor stays on the first row: the worst target

    def hints(self) -> list[Key]:
        keys = {key.id: key for key in super().hints()}
        if all(host.transport == "local" for host in self.home.overview.project.hosts):
            keys["home.add"] = keys["home.add"]._replace(rank=0)
        scope = len(self.home.marked_names()) or "one"
        keys["home.check"] = keys["home.check"]._replace(hint=f"check {scope}")
        for name, peer in (("run.mark_all", "run.mark"), ("run.mark", "home.actions")):
            keys[name] = keys[name]._replace(rank=keys[peer].rank)  # 80 columns keep "mark"
        return list(keys.values())

    def body(self) -> Iterable[Widget]:
        return self.list_pane, self.preview

    def show_list(self) -> None:
        """Show the targets that pass the filter. Only visible rows are formatted."""
        home, choices = self.home, self.home.choices
        home.live.visible = self._visible_names
        targets, total = home.listed_targets(), len(home.overview.targets)
        self._listed = {status.host.name: status for status in targets}
        table, names, now = self._fit_table(), list(self._listed), home.now()

        def line(at: int) -> Parts:
            if not at:
                return table.heading()
            name = names[at - 1]
            return table.row(
                targets[at - 1],
                now,
                home.shots.get(name),
                is_marked=name in choices.marked,
                is_updating=name in home.updating,
            )

        self._has_chosen |= self.list_pane.selected > 1 or bool(choices.cursors.get(self.TAB))
        if names and not self._has_chosen:
            choices.cursors[self.TAB] = names[0]
        self.set_rows(names, LazyLines(len(names) + 1, line))
        count = f"{len(targets)} of {total}: {plain(choices.query)}" if choices.query else total
        marked = home.marked_names()
        notes = [f"{len(marked)} marked"] if marked else []
        if (order := choices.columns.order) not in (WORST_FIRST, *choices.columns.facts):
            notes.append(order)
        if table.hidden_facts:
            notes.append(f"no room for {pluralize(table.hidden_facts, 'column')}")
        hint = self.list_pane.hint
        hints = [hint("home.sort", "sort"), hint("home.columns", "columns")]
        self.list_pane.frame(f"Machines ({count})", " · ".join(notes), hints)

    def _choose(self) -> str:
        """Return the target under the cursor, which stays with it from now on."""
        self._has_chosen = True
        return self.selected

    def _visible_names(self) -> list[str]:
        names = list(self._listed)
        return [names[line] for line in self.list_pane.visible_rows if line < len(names)]

    def _fit_table(self) -> TargetTable:
        width, targets = self.home.app.size.width, self.home.overview.targets
        columns = self.home.choices.columns
        if self._table_for != (width, targets, columns):
            self._table_for = width, targets, columns
            self._table = TargetTable(targets, width - _MARGIN, self.home.now(), columns)
        return self._table

    def show_detail(self) -> None:
        """Explain the selected row, in the room that the list leaves."""
        home = self.home
        self._has_chosen |= self.list_pane.selected > 1
        height = home.app.size.height - _BAR_LINES - (0 if home.app.tip is None else TIP_LINES)
        spare = height - _FRAME_LINES - max(1, len(self._listed))
        if (status := self._listed.get(self.selected)) is not None:
            room = Room(home.app.size.width, height, spare)
            self.preview.show(home, self.as_shown(status), room)
            return
        reason, key, text = "The inventory has no hosts. ", "home.add", "adds a machine."
        if self.home.overview.targets:
            reason, key, text = "No machine matches. ", "nav.back", "clears the filter."
        self.preview.show_message([(reason, "muted"), self.detail.hint(key, text, "muted")], spare)

    def on_list_pane_opened(self, message: ListPane.Opened) -> None:
        """Show the selected target's variables, facts and history, or one of its runs."""
        if self.home.choices.columns.order not in self.home.choices.columns.facts:
            self._choose()  # after a sort by a fact, a mere look leaves the cursor on top
        if message.pane is not self.list_pane:
            self._open_run(message.line)
        elif (status := self._listed.get(self.selected)) is not None:
            status = self.as_shown(status)
            self.home.app.push_screen(DetailsDialog(title_of(status), self.home, status))

    def _open_run(self, line: int) -> None:
        run_id = self.preview.run_at(line)
        for run, _ in self.home.overview.runs:
            if run.run_id == run_id:
                self.home.app.show_run(run.folder, self.selected)
                return
        self.notify("The record of that run has been removed.")

    def _with_selection(self, act: Callable[[Session, list[str]], None]) -> None:
        """Act on the marked targets, or else on the one under the cursor."""
        home = self.home
        selected = home.marked_names() or [self._choose()]
        names = home.in_service(selected)
        if any(names):
            act(home, names)
        elif any(selected):
            home.app.notify("These machines are out of service. To work on one, select it alone.")
        else:
            self.notify("No machine is selected.")

    def action_actions(self) -> None:
        """List what can be done with the selection."""
        more = [Answer("home.add", "Add another machine", self.action_add_machine)]
        if self.home.live.names:
            more.append(Answer("home.stop_live", "Stop refreshing", self.action_stop_live))
        self._with_selection(lambda home, names: open_menu(home, names, *more))

    def action_stop_live(self) -> None:
        if self.home.live.names:
            self.home.live.stop()
            self.notify("No longer live.", timeout=3)
            self.home.redraw()

    def action_changes(self) -> None:
        """Open the changes of the selection."""
        names = self.home.marked_names() or [self._choose()]
        self.home.show_changes(names if any(names) else ())

    def action_log(self) -> None:
        """Read a log of the selection."""
        self._with_selection(apps.read_log)

    def action_check(self) -> None:
        """Start a dry run on the selection."""
        self._with_selection(lambda home, names: run_on_targets(home, "check", names))

    def action_review(self) -> None:
        """Start a dry run on the selection that ends in the review."""
        self._with_selection(lambda home, names: run_on_targets(home, "review", names))

    def action_apply(self) -> None:
        """Apply a playbook to the selection, after a confirmation."""
        self._with_selection(lambda home, names: run_on_targets(home, "apply", names))

    def action_command(self) -> None:
        """Ask for a script to run on the selection."""
        self._with_selection(target_tools.ask_command)

    def action_fetch(self) -> None:
        """Ask for a path to copy from the selection."""
        self._with_selection(fetch_files.ask_path)

    def action_doctor(self) -> None:
        """Diagnose the selection."""
        self._with_selection(target_tools.run_doctor)

    def action_shell(self) -> None:
        """Open a shell on the target under the cursor."""
        target_tools.open_shell(self.home, [self._choose()])

    def action_filter_targets(self) -> None:
        """Prompt for a filter and apply it while the operator types."""

        def set_query(query: str) -> None:
            self.home.choices.query = query

        self.ask_filter(_FILTER_HINT, self.home.choices.query, set_query)

    def action_mark(self) -> None:
        """Mark or unmark the selected target."""
        if self.selected:
            self.home.choices.marked ^= {self._choose()}
            self.show()

    def action_mark_all(self) -> None:
        """Mark all listed targets, or none if they are all marked."""
        choices, listed = self.home.choices, set(self._listed)
        choices.marked = set() if listed <= choices.marked else choices.marked | listed
        self.show()

    def action_sort(self) -> None:
        """Ask what to sort the list by, and go to its first row."""
        from preflight_tui.console.home.column_pickers import pick_order  # slow import

        def sort(columns: Columns) -> None:
            self._show_columns(columns)
            self._has_chosen = False  # so the cursor stays on top while values arrive
            self.list_pane.action_edge(-1)

        pick_order(self.home, sort)

    def action_columns(self) -> None:
        """Ask which facts the list shows."""
        from preflight_tui.console.home.column_pickers import pick_columns  # slow import

        pick_columns(self.home, self._show_columns)

    def _show_columns(self, columns: Columns) -> None:
        """Show the choice, and refresh the listed machines that lack one of its values."""
        home = self.home
        added = set(columns.facts).difference(home.choices.columns.facts)
        wanted = added | {columns.order}.intersection(columns.facts)
        home.choices.columns = columns
        home.keep_columns(columns)
        listed = home.listed_targets()
        unread = [each.host.name for each in listed if not wanted <= known_values(each).keys()]
        unread = home.in_service(unread, is_picked=False)
        if added and home.live.names:
            home.live.hurry(home.live.names)
        elif added and len(unread) < len(home.in_service([*self._listed], is_picked=False)):
            hint = key_hint(home.app, "home.refresh", "reads them.")
            home.app.toast([("These are the last known values; ", ""), hint])
        if unread:
            home.live.refresh(unread)
        self.show()

    async def action_edit(self) -> None:
        await self.home.edit(self.home.folder / CONFIG_NAME)

    def action_add_machine(self) -> None:
        """Ask for a machine's address and login, test them, and add it to the inventory."""
        from preflight_tui.console.home.add_machine import add_machine  # slow import

        add_machine(self.home)

    def action_contact(self) -> None:
        """Refresh the reachability, facts, apps and health of the chosen targets, and go live."""
        if names := self.home.in_service(self.home.chosen_names()):
            self.home.live.refresh(names)
            self.home.assess()  # home watches the playbooks, but not the files that they send

    def action_screens(self) -> None:
        """Open the thumbnail wall for the chosen targets."""
        home = self.home
        if find_spec("PIL") is None:  # as in a bundle
            self.notify("Screenshots need a full installation of preflight-tui.")
            return
        from preflight_tui.console.home.wall import WallScreen  # slow import

        if chosen := home.chosen_names():
            home.app.push_screen(
                WallScreen(home, chosen, self.selected if self._has_chosen else "")
            )

    def action_wake(self) -> None:
        """Ask, then send Wake-on-LAN to the chosen targets."""
        home, names = self.home, self.home.in_service(self.home.chosen_names())
        if not names:
            return
        subject = describe_targets(names)

        async def wake() -> None:
            result = await home.jobs.run_command(["wake", *home.target_args(names, by_name=True)])
            if result.code:
                home.jobs.show_failure("Some wake packets could not be sent", result)
            else:
                hint = key_hint(home.app, "home.refresh", "checks which machines are up.")
                home.app.toast([("Wake-on-LAN sent; ", ""), hint])

        lines: list[Parts] = [[(f"Switch on {subject}?", "bold")]]
        answer = Answer(
            "dialog.yes", "Wake", lambda: home.jobs.start("wake", f"waking {subject}", wake)
        )
        ChoiceDialog("Wake-on-LAN", lines, answer).open(home.app)
