"""The review screen, where the operator selects which changes to apply."""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from typing import ClassVar

from textual.binding import BindingType
from textual.containers import Horizontal
from textual.widget import Widget

from preflight_tui.console.keys.table import bindings
from preflight_tui.console.panes.list_pane import ListPane
from preflight_tui.console.screens.base import ConsoleScreen
from preflight_tui.views.changes.differences import Difference, Differences
from preflight_tui.views.review import review_text as reviewing
from preflight_tui.views.run_screens.diagnostics import FAILS_ON_WARNING, fails_on_warning
from preflight_tui.views.store import Changes
from preflight_tui.views.text.parts import Parts
from preflight_tui.views.text.sanitize import plain


class ReviewScreen(ConsoleScreen):
    """Lists identical changes as one line, above their diff and their targets."""

    TAB = "review"
    KEY_CONTEXTS = ("review",)
    BINDINGS: ClassVar[list[BindingType]] = bindings("review")

    DEFAULT_CSS = """
    ReviewScreen #body { layout: vertical; }
    ReviewScreen #changes { height: auto; max-height: 50%; }
    ReviewScreen #changes.-maximized { max-height: 100%; }
    ReviewScreen #below { height: 1fr; }
    ReviewScreen #diff { width: 1fr; }
    ReviewScreen #targets { width: 30%; min-width: 22; }
    ReviewScreen #failed_checks { height: auto; max-height: 4; border: none; padding: 0 0 0 2; }
    """

    def body(self) -> Iterable[Widget]:
        """Create the panes."""
        yield ListPane(selectable=True, wrap=False, has_checkboxes=True, id="changes")
        yield ListPane(wrap=False, id="failed_checks", focusable=False)
        with Horizontal(id="below"):
            yield ListPane(id="diff")
            yield ListPane(selectable=True, wrap=False, has_checkboxes=True, id="targets")

    def __init__(self) -> None:
        super().__init__()
        self._groups: list[Difference] = []
        self._entries: list[reviewing.ReviewLine] = []
        self._with_steps = False
        self._name_cache: tuple[list[str], int, list[str]] = ([], 0, [])
        self._diff_cache: tuple[reviewing.ReviewLine | None, str, list[Parts]] = (None, "", [])

    @property
    def _differences(self) -> Differences:
        return self.store.differences

    def show_body(self, changes: Changes | None) -> None:
        """Show the changes, and the selected one."""
        pane = self.query_one("#changes", ListPane)
        over = self.console_app.over
        if (groups := self._differences.groups()) is not self._groups:
            self._groups = groups
            self._entries = reviewing.entries(self.store.comparer, with_steps=self._with_steps)
        if self._entries:
            pane.frame("What would change", reviewing.heading(self._differences))
            pane.show(reviewing.lines(self._differences, self._entries, pane.size.width - 2))
        else:
            message = "No changes so far; still checking.", "muted"
            if over and self.store.outcomes.shortfalls():
                message = "No changes were found, but the check is incomplete.", "warning"
            elif over and fails_on_warning(self.store):
                message = f"{FAILS_ON_WARNING}: see the summary.", "error"
            elif over:
                message = "Nothing would change.", "ok"
            pane.frame("What would change")
            pane.show([[message]])
        failed_checks = self.query_one("#failed_checks", ListPane)
        warnings = reviewing.first_warnings(self.store.warnings, self.size.width - 4)
        failures = reviewing.failed_check_lines(self.store.outcomes.shortfalls(), self.size.width)
        failed_checks.show([*warnings, *failures])
        self._show_details()

    @property
    def is_on_machine(self) -> bool:
        """Whether the keys that tick act only on the selected machine."""
        return self.focused is self.query_one("#targets")

    def hint_labels(self) -> dict[str, str]:
        own = {"review.all": "this machine"} if self.is_on_machine else {}
        return super().hint_labels() | own

    def show_steps(self, *, on: bool) -> None:
        """Give each step of a built-in action its own line, or join them again."""
        self._with_steps, self._groups = on, []

    @property
    def subject(self) -> tuple[int, int]:
        """The row and column of the selected target and task."""
        if (entry := self._entry()) is None:
            return super().subject
        name = reviewing.target_names(entry)[self.query_one("#targets", ListPane).selected]
        return self.store.grid.locate(f"{name}/{entry.groups[0].task}")

    def _entry(self) -> reviewing.ReviewLine | None:
        selected = self.query_one("#changes", ListPane).selected
        return self._entries[selected] if 0 <= selected < len(self._entries) else None

    def _show_details(self) -> None:
        diff_pane = self.query_one("#diff", ListPane)
        target_list = self.query_one("#targets", ListPane)
        entry = self._entry()
        target_list.frame("Machines")
        names = reviewing.target_names(entry) if entry else []
        width = target_list.size.width - 2  # minus the selection marker
        if (names, width) != self._name_cache[:2]:  # abbreviating a thousand names is slow
            self._name_cache = names, width, reviewing.short_names(names, width)
        target_list.show(
            reviewing.target_lines(self._differences, entry, self._name_cache[2]) if entry else []
        )
        only = names[target_list.selected] if names and target_list.has_focus else ""
        has_no_diff = entry is not None and entry.groups[0].has_no_diff
        more = [diff_pane.hint("task.given", "params")] if has_no_diff else []
        if entry is not None and entry.action:
            more = [diff_pane.hint("run.unfold", "steps")]
        diff_pane.frame(f"Diff on {plain(only)}" if only else "Diff", hints=more)
        if (entry, only) != self._diff_cache[:2]:  # the diff does not depend on the checkboxes
            comparer, verbose = self.store.comparer, self.console_app.options.verbose
            lines = reviewing.detail(entry, comparer, only, whole_digests=verbose) if entry else []
            self._diff_cache = entry, only, lines
        diff_pane.show(self._diff_cache[2])

    def on_list_pane_selected(self, message: ListPane.Selected) -> None:
        """Show the diff of the newly selected change or target."""
        self._show_details()

    def on_descendant_focus(self) -> None:
        """Show the change of one target while its list has the focus."""
        self._show_details()

    def on_list_pane_toggled(self) -> None:
        """Handle a click on a checkbox."""
        self.action_select()

    def on_list_pane_opened(self) -> None:
        """Handle Enter in a list."""
        self.action_apply()

    def on_list_pane_entered(self) -> None:
        """Handle Enter in the diff pane."""
        self.action_apply()

    def action_apply(self) -> None:
        """Ask whether to apply the selected changes."""
        self.console_app.apply_approved()

    def action_select(self) -> None:
        """Toggle the checkbox of the current task, change or target."""
        if (entry := self._entry()) is not None:
            self._toggle(entry.groups)

    def action_select_all(self) -> None:
        """Toggle all checkboxes, or all of one target if the target list has the focus."""
        self._toggle(self._differences.groups())

    def _toggle(self, groups: Sequence[Difference]) -> None:
        """Select ``groups``, or deselect them if all are selected."""
        entry, target_list = self._entry(), self.query_one("#targets", ListPane)
        only: list[str] = []
        if entry is not None and self.is_on_machine:
            only = [reviewing.target_names(entry)[target_list.selected]]
        pairs = [
            (group, name)
            for group in groups
            for name in only or group.targets
            if name in group.targets
        ]
        all_selected = all(self._differences.is_approved(group, name) for group, name in pairs)
        self._differences.select(groups, on=not all_selected, targets=only)
        self.show(None)
