"""The targets tab: which machines are up, have drifted or need a restart."""

from __future__ import annotations

from collections.abc import Sequence
from importlib.util import find_spec
from typing import ClassVar

from preflight.engine.status import TargetStatus
from preflight.project.inventory.loader import layers_of
from preflight.project.root import CONFIG_NAME
from preflight.project.variables import explain
from preflight_tui.console.home.base import HomeScreen
from preflight_tui.console.keys.table import bindings
from preflight_tui.console.screens.dialogs import Answer, ChoiceDialog, Prompt, TextDialog
from preflight_tui.views import fleet
from preflight_tui.views.cells import abbreviate, cell_width, fit_width
from preflight_tui.views.parts import LazyLines, Parts, text_of
from preflight_tui.views.sanitize import plain
from preflight_tui.views.wording import pluralize

_FILTER_HINT = "down, failed, drifted, restart, group:NAME, os:NAME, a name; !word"
_STATUS_WIDTHS = (8, 15, 8, 7)
_MARGIN = 5  # the borders, the cursor and the mark


class TargetsScreen(HomeScreen):
    """Lists the inventory with each target's last known status."""

    BINDINGS = bindings("targets")
    HINTS: ClassVar = {
        "nav.open": "details",
        "home.refresh": "refresh",
        "home.screens": "screens",
        "run.filter": "filter",
        "run.mark": "mark",
        "home.last_run": "last run",
        "home.add": "add",
        "home.wake": "wake",
        "home.sort": "sort",
        "home.edit": "edit",
    }
    DEFAULT_CSS = """
    TargetsScreen #list { height: 1fr; max-height: 100%; }
    TargetsScreen #detail { height: 25%; max-height: 9; }
    """

    def __init__(self) -> None:
        super().__init__()
        self._listed: dict[str, TargetStatus] = {}
        self._layout_key: object = None
        self._widths: list[int] = []
        self._short_names: dict[str, str] = {}

    def show_list(self) -> None:
        """Show the targets that pass the filter. Only visible rows are formatted."""
        home, choices = self.home, self.home.choices
        targets, total = home.listed_targets(), len(home.overview.targets)
        self._listed = {status.host.name: status for status in targets}
        self._fit_columns()
        heading = self._join(" ", [[(name, "muted")] for name in fleet.COLUMNS])
        lines = LazyLines(
            len(targets) + 1, lambda at: self._row(targets[at - 1]) if at else heading
        )
        self.set_rows(list(self._listed), lines)
        count = f"{len(targets)} of {total}: {plain(choices.query)}" if choices.query else total
        notes = [f"{len(choices.marked)} marked"] if choices.marked else []
        notes += ["worst first"] if choices.worst_first else []
        self.list_pane.frame(f"Targets ({count})", " · ".join(notes))

    def _fit_columns(self) -> None:
        """Share the width among the name, groups and system, favouring the name."""
        targets, width = self.home.overview.targets, self.home.app.size.width
        if self._layout_key == (width, targets):
            return
        self._layout_key = width, targets
        names = [status.host.name for status in targets]
        groups = {",".join(status.host.groups) for status in targets}
        columns = names, groups, {status.system for status in targets}
        widths = [max([6, *map(cell_width, column)]) for column in columns]
        available = width - _MARGIN - sum(_STATUS_WIDTHS) - (len(fleet.COLUMNS) - 1)
        while sum(widths) > max(available, 12):
            widths[max(range(3), key=lambda at: widths[at] / (1 if at else 2))] -= 1
        spare = max(0, min(4, (available - sum(widths)) // len(fleet.COLUMNS)))
        self._widths = [column + spare for column in (*widths, *_STATUS_WIDTHS)]
        short = abbreviate([plain(name) for name in names], widths[0])
        self._short_names = dict(zip(names, short, strict=True))

    def _row(self, status: TargetStatus) -> Parts:
        name = status.host.name
        is_marked = name in self.home.choices.marked
        cells = fleet.cells(status, self.home.now())
        cells[0] = [(self._short_names[name], "unwinding" if is_marked else "bold")]
        return self._join("•" if is_marked else " ", cells)

    def _join(self, mark: str, cells: list[Parts]) -> Parts:
        line: Parts = [(mark, "accent")]
        for cell, width in zip(cells, self._widths, strict=True):
            *head, (text, style) = cell
            line += [*head, (fit_width(text, width - cell_width(text_of(head))), style), (" ", "")]
        return line[:-1]

    def show_detail(self) -> None:
        """Explain the selected row."""
        if (status := self._listed.get(self.selected)) is not None:
            self.detail.frame(_title(status))
            self.detail.show(fleet.summary_lines(status, self.home.now()))
            return
        message = f"The inventory has no hosts. {self.key('home.add')} adds a machine."
        if self.home.overview.targets:
            message = f"No target matches. {self.key('nav.back')} clears the filter."
        self.detail.frame("")
        self.detail.show([[(message, "muted")]])

    def on_list_pane_opened(self) -> None:
        """Show the selected target's variables, facts and history."""
        if (status := self._listed.get(self.selected)) is not None:
            variables = explain(layers_of(self.home.overview.project, status.host))
            lines = fleet.detail_lines(status, variables, self.home.now())
            self.home.app.push_screen(TextDialog(_title(status), lines, indent=11))

    def action_filter_targets(self) -> None:
        """Prompt for a filter and apply it while the operator types."""

        def apply(text: str | None) -> None:
            self.home.choices.query = (text or "").strip()
            self.show()

        self.home.app.push_screen(
            Prompt("filter", _FILTER_HINT, self.home.choices.query, apply), apply
        )

    def action_mark(self) -> None:
        """Mark or unmark the selected target."""
        if self.selected:
            self.home.choices.marked ^= {self.selected}
            self.show()

    def action_mark_all(self) -> None:
        """Mark all listed targets, or none if they are all marked."""
        choices, listed = self.home.choices, set(self._listed)
        choices.marked = set() if listed <= choices.marked else choices.marked | listed
        self.show()

    def action_sort(self) -> None:
        """Switch between inventory order and worst first."""
        self.home.choices.worst_first ^= True
        self.show()
        self.list_pane.action_edge(-1)

    async def action_edit(self) -> None:
        """Edit the inventory."""
        await self.home.edit(self.home.folder / CONFIG_NAME)

    def action_add_machine(self) -> None:
        """Ask for a machine's address and login, test them, and add it to the inventory."""
        from preflight_tui.console.home.add_machine import add_machine  # slow import

        add_machine(self.home)

    def action_contact(self) -> None:
        """Refresh the reachability and facts of the chosen targets."""
        home, names = self.home, self.home.chosen_names()

        async def contact() -> None:
            result = await home.jobs.run_command(["facts", *home.target_args(names)])
            if result.code > 1:  # 1 means that a target is down, which its row shows
                home.jobs.show_failure("The targets were not contacted", result)
            await home.reload(force=False)

        if names:
            text = f"contacting {pluralize(len(names), 'target')}"
            home.jobs.start("contact", text, contact)

    def action_screens(self) -> None:
        """Open the thumbnail wall for the chosen targets."""
        home = self.home
        if find_spec("textual_image") is None:  # as in a bundle
            self.notify("Screenshots need a full installation of preflight-tui.")
            return
        from preflight_tui.console.home.wall import WallScreen  # slow import

        async def capture(names: Sequence[str]) -> None:
            result = await home.jobs.run_command(["screenshot", *home.target_args(names)])
            if result.code not in (0, 1):  # the wall shows the failures of single targets
                home.jobs.show_failure("The screens were not captured", result)

        if chosen := home.chosen_names():
            home.app.push_screen(WallScreen(home.folder, chosen, capture))

    def action_wake(self) -> None:
        """Ask, then send Wake-on-LAN to the chosen targets."""
        home, names = self.home, self.home.chosen_names()
        if not names:
            return
        subject = plain(names[0]) if len(names) == 1 else pluralize(len(names), "target")

        async def wake() -> None:
            result = await home.jobs.run_command(["wake", *home.target_args(names)])
            if result.code:
                home.jobs.show_failure("Some wake packets could not be sent", result)
            else:
                hint = f"{self.key('home.refresh')} checks which targets are up"
                home.app.notify(f"Wake-on-LAN sent; {hint}.")

        lines: list[Parts] = [[(f"Switch on {subject}?", "bold")]]
        answer = Answer("y", "Wake", lambda: home.jobs.start("wake", f"waking {subject}", wake))
        ChoiceDialog("Wake-on-LAN", lines, answer).open(home.app)


def _title(status: TargetStatus) -> str:
    host = status.host
    fields = host.name, f"{host.transport} {host.address}", status.system, ", ".join(host.groups)
    return plain(" · ".join(filter(None, fields)))
