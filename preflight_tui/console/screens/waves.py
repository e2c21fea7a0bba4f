"""The waves screen: the progress of a rollout, and each target before and after the change."""

from __future__ import annotations

import io
from collections.abc import Iterable
from functools import lru_cache
from typing import TYPE_CHECKING

from textual.containers import Horizontal, Vertical
from textual.widget import Widget

from preflight.events import HealthChecked
from preflight_tui.console.panes.list_pane import ListPane
from preflight_tui.console.panes.picture import Picture, fitted, has_colours, read_picture
from preflight_tui.console.screens.base import ConsoleScreen
from preflight_tui.views.rollout.waves import VERDICT_STYLES
from preflight_tui.views.store import Changes
from preflight_tui.views.text.parts import Parts
from preflight_tui.views.text.sanitize import one_line, plain

if TYPE_CHECKING:
    from PIL.Image import Image

_SIDES = ("before", "after")
_TEXT_LINES = 6  # of a side's height: two borders, and the verdict


class WavesScreen(ConsoleScreen):
    """Lists the waves. Until the operator selects a target, it shows one in trouble."""

    TAB = "waves"
    DEFAULT_CSS = """
    WavesScreen #status { height: auto; max-height: 6; }
    WavesScreen #waves { height: 1fr; }
    WavesScreen #sides { height: 55%; }
    WavesScreen.-short #sides { height: 7; }
    WavesScreen #sides Vertical { width: 1fr; }
    WavesScreen #sides ListPane { height: 1fr; }
    """

    _targets: tuple[str, ...] = ()  # by line; empty for a heading
    _chosen: tuple[int, str] | None = None

    def body(self) -> Iterable[Widget]:
        """Create the panes."""
        yield ListPane(id="status", focusable=False)
        yield ListPane(selectable=True, wrap=False, id="waves")
        yield Horizontal(
            *(
                Vertical(Picture(id=f"{side}-picture"), ListPane(id=side, focusable=False))
                for side in _SIDES
            ),
            id="sides",
        )

    @property
    def subject(self) -> tuple[int, int]:
        target = self._selected_target
        return (self.store.grid.row_of(target), -1) if target else super().subject

    @property
    def _selected_target(self) -> str:
        """The target on the selected line, or the first one below a heading."""
        below = self._targets[max(0, self.query_one("#waves", ListPane).selected) :]
        return next(filter(None, below), "")

    def show_body(self, changes: Changes | None) -> None:
        """Show the waves and the selected target."""
        waves = self.store.waves
        if waves.plan is None or (changes is not None and not changes.waves):
            return
        status, pane = self.query_one("#status", ListPane), self.query_one("#waves", ListPane)
        status.frame("Rollout")
        status.show(waves.status_lines())
        status.set_class(not status.lines, "-hidden")
        rows = waves.rows(is_over=self.console_app.over)
        self._targets = tuple(target for target, _ in rows)
        line, target = self._chosen or (0, waves.target_to_show)
        pane.frame(waves.describe())
        is_listed = bool(target) and target in self._targets
        selected = self._targets.index(target) if is_listed else min(line, len(rows) - 1)
        pane.show([parts for _, parts in rows], selected)
        self._show_target()

    def on_list_pane_selected(self, message: ListPane.Selected) -> None:
        """Show the target that was selected."""
        self._chosen = message.line, self._targets[message.line]
        self._show_target()

    def on_list_pane_opened(self) -> None:
        """Go to the selected target in the run."""
        self.console_app.move_cursor(self.subject[0], None)
        self.console_app.action_go("run")

    def _show_target(self) -> None:
        waves, target = self.store.waves, self._selected_target
        size = self.query_one("#sides").size
        is_short = self.has_class("-short")  # the verdict moves into the picture's border
        lines = size.height - (2 if is_short else _TEXT_LINES)
        room = size.width // 2 - 2, lines
        can_draw = has_colours(self.console_app) and min(room) > 1
        for side, verdicts in zip(_SIDES, (waves.before, waves.after), strict=True):
            health, title = verdicts.get(target), f"{plain(target)} {side}"
            data = health.picture if health and can_draw else b""
            image = _image(data) if data else None
            picture = self.query_one(f"#{side}-picture", Picture)
            picture.set_class(not image, "-hidden")
            picture.frame(title, _verdict(health)[0][0] if is_short else "")
            picture.set_lines(fitted(image, room).height if image else 0)
            picture.show(image)
            pane = self.query_one(f"#{side}", ListPane)
            pane.set_class(is_short and bool(image), "-hidden")
            pane.frame("" if image else title)
            is_told = side == "after" and health and waves.halt_quotes(target, health.reason)
            pane.show([_verdict(health)[:1] if is_told else _verdict(health)])


def _verdict(health: HealthChecked | None) -> Parts:
    if health is None or health.verdict is None:
        return [("no verdict", "muted")]
    return [(health.verdict, VERDICT_STYLES[health.verdict]), (f"  {one_line(health.reason)}", "")]


@lru_cache(maxsize=8)
def _image(png: bytes) -> Image | None:
    return read_picture(io.BytesIO(png))
