"""The dialogs that choose the facts in the list of machines, and the list's order."""

from __future__ import annotations

from collections.abc import Callable

from preflight.parsing.nested import dotted_leaves
from preflight.records.columns import INVENTORY_ORDER, WORST_FIRST, Columns, with_facts
from preflight.templating.references import KNOWN_KEYS
from preflight_tui.console.home.session import Session
from preflight_tui.console.screens.picker import Choice, Picker
from preflight_tui.views.status.fact_columns import FULLEST_DISK, known_values

_WITHOUT_ONE_VALUE = ("disks", "network", "env", "own")
_EXAMPLE_CHARS = 30


class _ColumnPicker(Picker):
    def action_accept(self) -> None:
        """Without a tick, add the fact under the cursor, instead of replacing all columns by it."""
        if self._listed and not self._has_ticked:
            if self._listed[self._list.selected].value not in self._ticked:
                self.action_tick()
            self.dismiss(self._ticked)
        else:
            super().action_accept()


def _fact_choices(home: Session) -> list[Choice]:
    """List the shown facts first. Each has the value of some machine as an example."""
    examples: dict[str, str] = {}
    for status in reversed(home.overview.targets):
        examples |= {name: value for name, value in known_values(status).items() if value}
    everywhere = (
        name
        for group, keys in (KNOWN_KEYS["facts"] or {}).items()
        if group not in _WITHOUT_ONE_VALUE
        for name, _ in dotted_leaves(group, keys)
    )
    own = (f"own.{name}" for name in home.overview.project.facts)
    found = (name for name in examples if not name.startswith("own."))
    names = dict.fromkeys([*home.choices.columns.facts, FULLEST_DISK, *own, *everywhere, *found])
    return [Choice(name, name, examples.get(name, "")[:_EXAMPLE_CHARS]) for name in names]


def pick_columns(home: Session, then: Callable[[Columns], None]) -> None:
    """Ask which facts the list shows."""
    choices, columns = _fact_choices(home), home.choices.columns

    def picked(facts: list[str] | None) -> None:
        if facts is None:
            return
        if set(facts) <= {choice.value for choice in choices}:
            then(with_facts(columns, tuple(facts)))
        else:
            home.app.notify("No machine has reported a fact of that name.", severity="warning")

    home.app.push_screen(_ColumnPicker("Show facts as columns", choices, columns.facts), picked)


def pick_order(home: Session, then: Callable[[Columns], None]) -> None:
    """Ask what to sort by. A fact becomes a column, and choosing it again reverses the order."""
    columns = home.choices.columns
    facts = [
        choice._replace(note="reverse the order") if choice.value == columns.order else choice
        for choice in _fact_choices(home)
    ]

    def picked(values: list[str] | None) -> None:
        if not values:
            return
        order = values[0]
        if order in (WORST_FIRST, INVENTORY_ORDER):
            then(Columns(facts=columns.facts, order=order))
            return
        is_again = order == columns.order
        is_descending = not columns.is_descending if is_again else order == FULLEST_DISK
        shown = tuple(dict.fromkeys([*columns.facts, order]))
        then(Columns(facts=shown, order=order, is_descending=is_descending))

    orders = [Choice(name, name) for name in (WORST_FIRST, INVENTORY_ORDER)]
    home.app.push_screen(Picker("Sort by", [*orders, *facts]), picked)
