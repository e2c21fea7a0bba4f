"""The base of a run's screens, with its title, tabs and the fallback for tiny terminals.

The application never asks which screen is showing. It calls the hooks of :class:`ConsoleScreen`,
and a screen overrides those that concern it and binds its own keys.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence
from typing import ClassVar

from textual.app import ComposeResult
from textual.binding import BindingType

from preflight_tui.console.keys.table import Key, bindings, hints
from preflight_tui.console.panes.bars import Bar, Tab, progress_parts
from preflight_tui.console.panes.base import fit
from preflight_tui.console.panes.list_pane import ListPane
from preflight_tui.console.panes.matrix import Matrix
from preflight_tui.console.panes.output_pane import OutputPane
from preflight_tui.console.screens.exports import copy_text
from preflight_tui.console.screens.frame import MIN_WIDTH, BaseScreen
from preflight_tui.console.screens.tabs import plugin_badge, run_tabs
from preflight_tui.views.run_screens import header, unfinished
from preflight_tui.views.run_screens.silent_tasks import silent_tasks
from preflight_tui.views.store import Changes, Store
from preflight_tui.views.tasks.states import State
from preflight_tui.views.text.parts import Item, Parts, text_of

_PAUSE_LABELS = {"paused": "continue", "asking": "decide"}


class ConsoleScreen(BaseScreen):
    """A screen that displays the open run."""

    BINDINGS: ClassVar[list[BindingType]] = bindings("app")
    KEY_CONTEXTS: tuple[str, ...] = ()
    """The key table contexts specific to this screen."""
    NAMES_STEPPING_KEYS = True  # most runs have only some of the tabs, so their digits have gaps
    _plugin_badge: Parts | None = None
    _hinted_state = ("running", False, False, False)

    DEFAULT_CSS = """
    ConsoleScreen #small { display: none; }
    ConsoleScreen.-tiny > *, ConsoleScreen.-flat > * { display: none; }
    ConsoleScreen.-tiny #small, ConsoleScreen.-flat #small { display: block; }
    ConsoleScreen ListPane.-read, ConsoleScreen OutputPane { padding: 0 0 0 1; }
    """

    @property
    def has_timers(self) -> bool:
        """Whether the screen shows running timers."""
        return False

    @property
    def is_scanning(self) -> bool:
        """Whether a search or filter has work left for :meth:`scan`."""
        return False

    def scan(self, has_time: Callable[[], bool]) -> None:
        """Continue a search or filter while ``has_time()`` is true."""

    @property
    def holds_cursor(self) -> bool:
        """Whether the operator is reading, so that the cursor must not follow the run."""
        return False

    @property
    def is_following(self) -> bool:
        """Whether the screen follows the run, so that the follow key would pause it."""
        return False

    @property
    def subject(self) -> tuple[int, int]:
        """The row and column that key actions apply to."""
        return self.console_app.cursor

    @property
    def subject_rows(self) -> Sequence[int]:
        """The rows that share the selected failure, on a screen that groups them."""
        return ()

    @property
    def text_to_copy(self) -> str:
        """The text to copy if nothing is selected: by default, the focused list."""
        focused = self.focused
        return "\n".join(map(text_of, focused.lines)) if isinstance(focused, ListPane) else ""

    @property
    def store(self) -> Store:
        """The state of the run."""
        return self.console_app.store

    def compose(self) -> ComposeResult:
        yield from super().compose()
        yield Bar(1, id="small")

    def undo_step(self) -> Callable[[], object] | None:
        """Return what Escape does within the screen, or None if it leaves the screen."""
        return self.minimize if self.maximized is not None else None

    async def action_for_run(self, action: str) -> None:
        """Pass on a key that cancels, retries or steers the run."""
        await self.console_app.run_action(action)

    def action_tab(self, direction: int) -> None:
        """Open the next or the previous tab."""
        self.console_app.action_go(self.tab_beside(self.tabs(), direction))

    def action_find(self, from_tab: str = "") -> None:
        """Search the run, on the tab that can show a match. Escape returns to ``from_tab``."""
        app = self.console_app
        app.action_go("run")
        app.call_later(app.run_action, f"screen.find({self.TAB!r})")

    def action_zoom(self) -> None:
        """Maximize or restore the focused pane."""
        if self.maximized is not None:
            self.minimize()
        elif self.focused is not None:
            self.maximize(self.focused, container=False)
        self.show()
        self.call_after_refresh(self.console_app.paint, None)

    async def action_edit(self) -> None:
        """Edit the task under the cursor."""
        await self.console_app.run_action("edit")

    def action_copy(self) -> None:
        """Copy the selection, or else the screen's text."""
        copy_text(self.console_app, self.get_selected_text() or self.text_to_copy)

    def show(self, changes: Changes | None = None) -> None:
        if changes is None or changes.plugins:  # too slow for every paint of a large run
            self._plugin_badge = plugin_badge(self.store.plugins)
        super().show(changes)
        store = self.store
        has_problems, has_cancels = bool(store.grid.problems), bool(store.cancels.requests)
        state = store.waves.status.state, has_problems, has_cancels, self.is_following
        if state != self._hinted_state:  # these change the key bar in the middle of a run
            self._hinted_state = state
            self.show_keys()

    def tabs(self) -> list[Tab]:
        return run_tabs(self.store, self.TAB, self._plugin_badge)

    def show_title(self) -> None:
        app = self.console_app
        width = app.size.width
        live = not app.bridge.ended
        left, right = header.title(self.store, live=live, typical_duration_s=app.typical_duration_s)
        if app.options.replay:
            left.append(Item([(" REPLAY ", "tab-now")]))
        if app.notice:
            left.append(Item(app.notice))
        bar = self.title_bar
        bar.show(0, fit(left, right, width))
        bar.show(1, progress_parts(*header.progress(self.store, is_over=app.over), width))
        status = header.compact_status(self.store, is_too_narrow=app.size.width < MIN_WIDTH)
        self.query_one("#small", Bar).show(0, status)

    def hints(self) -> list[Key]:
        app = self.console_app
        contexts = ["app", *self.run_conditions(), *self.pane_contexts()]
        leads_home = self.undo_step() is None and app.trail.is_at_start
        if app.options.record or not leads_home:  # a recorded scenario has no home
            contexts.append("away")
        if self.store.cancels.requests:
            contexts.append("cancelled")
        labels = self.hint_labels() | {"nav.back": "home" if leads_home else "back"}
        keys = [key._replace(hint=labels.get(key.id, key.hint)) for key in hints(contexts)]
        return [key for key in keys if key.hint]

    def hint_labels(self) -> dict[str, str]:
        """Return the labels that differ from the key table's now. An empty one hides its key."""
        labels = {"run.pause": _PAUSE_LABELS.get(self.store.waves.status.state, "pause")}
        if self.store.waves.is_halted or self.store.problems.halts.has_refused:
            labels |= {"run.retry": "apply again", "run.retry_all": ""}
        elif self.store.waves.plan is not None:
            labels["run.retry_all"] = "apply again"
        if self.is_following and self.console_app.over:  # there is nothing to pause
            labels["log.follow"] = ""
        elif self.is_following:  # a rollout has a pause key of its own
            labels["log.follow"] = "pause log" if "rollout" in self.run_conditions() else "pause"
        if not self.store.grid.problems:
            labels["run.next_failure"] = "silent" if silent_tasks(self.store) else ""
        if not (self.store.grid.problems and self.console_app.options.record):
            labels["run.menu"] = ""
        if not self._has_task_to_fix:
            labels["task.edit"] = ""
        if self._plugin_badge is None:
            labels["run.wire"] = ""
        if "plugins" in self.KEY_CONTEXTS:  # these tabs show neither targets nor tasks
            labels |= dict.fromkeys(("run.diff", "run.filter", "run.sort"), "")
        return labels

    @property
    def _has_task_to_fix(self) -> bool:
        store = self.store
        has_failed = store.grid.counts[State.FAILED] > 0 or store.waves.is_halted
        return has_failed and store.script is None

    def pane_contexts(self) -> set[str]:
        """Return the key table's contexts of this screen and its focused pane."""
        panes = {Matrix: "matrix", OutputPane: "log", ListPane: "list"}
        focused = (name for pane, name in panes.items() if isinstance(self.focused, pane))
        return {*self.KEY_CONTEXTS, *focused}

    def run_conditions(self) -> list[str]:
        """Return the key table's conditions that hold for the run now."""
        app, store = self.console_app, self.store
        if app.active:
            is_rolling_out = store.waves.plan is not None and not store.waves.is_halted
            return ["live", "rollout"] if is_rolling_out else ["live"]
        conditions: list[str] = []
        if app.over and unfinished.has_unfinished(store):
            conditions.append("over")
        counts = store.grid.counts
        has_changes = counts[State.WOULD_CHANGE] or counts[State.NOT_AS_APPROVED]
        if app.over and has_changes and self.TAB != "review":
            conditions.append("checked")
        return conditions
