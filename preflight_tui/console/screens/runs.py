"""The runs screen, which lists the project's live and past runs."""

from __future__ import annotations

from collections.abc import Iterable, Sequence, Set
from datetime import datetime, tzinfo

from textual.widget import Widget

from preflight.events import RunStarted
from preflight_tui.console.feed.history import (
    KnownRun,
    project_runs,
    reload_run,
)
from preflight_tui.console.panes.hints import key_hint
from preflight_tui.console.panes.list_pane import ListPane
from preflight_tui.console.screens.base import ConsoleScreen
from preflight_tui.views.results.outcomes import OK
from preflight_tui.views.status.recent_runs import change_note, is_follow_up, run_name, run_result
from preflight_tui.views.store import Changes
from preflight_tui.views.text.cells import cell_width, fit_width
from preflight_tui.views.text.clock import format_stopwatch, parse_timestamp
from preflight_tui.views.text.parts import Parts, text_of
from preflight_tui.views.text.sanitize import plain

_FIXED_WIDTH = 19  # the frame, the marks, the mode and the gaps
_ID_WIDTH, _MIN_NAMES_WIDTH, _MAX_PLAYBOOK_WIDTH = 22, 32, 36
_WIDE = 110  # from here on, a line has room for the run's duration


_POLL_S = 2.0


class RunsScreen(ConsoleScreen):
    """Lists the runs, newest first, and reloads them whenever the screen opens.

    Live runs are refreshed while it is open. New runs are not added, because that would move the
    selected line.
    """

    TAB = "runs"
    _runs: tuple[KnownRun, ...] = ()
    _lines: tuple[Parts, ...] = ()

    def body(self) -> Iterable[Widget]:
        """Create the list."""
        yield ListPane(selectable=True, header_rows=1, wrap=False, id="runs")

    def on_mount(self) -> None:
        """Start polling the live runs."""
        self.set_interval(_POLL_S, self._poll)

    def on_screen_resume(self) -> None:
        options = self.console_app.options
        if options.record:
            self._runs = tuple(without_follow_ups(project_runs(options.record)))
        self._build_lines()

    def _poll(self) -> None:
        if self.is_current and any(entry.is_live for entry in self._runs):
            self._runs = tuple(
                reload_run(entry) if entry.is_live else entry for entry in self._runs
            )
            self._build_lines()
            self.show_body(None)

    def _build_lines(self) -> None:
        options = self.console_app.options
        width = self.console_app.size.width
        lines = run_table(self._runs, width, options.zone, open_id=options.run_id)
        self._lines = tuple(lines) if self._runs else ()

    def show_body(self, changes: Changes | None) -> None:
        pane = self.query_one("#runs", ListPane)
        pane.frame(
            f"Runs ({len(self._runs)})",
            hints=[pane.hint("nav.open", "opens")] if self._runs else [],
        )
        pane.show(self._lines or [[("No recorded runs.", "muted")]])

    async def action_for_run(self, action: str) -> None:
        """Refuse the key if the operator could think that it acts on the selected run."""
        if self._is_other_run_selected:
            hint = key_hint(self.console_app, "nav.open", "to open the selected one.")
            self.console_app.toast([("This key acts on the open run. Press ", ""), hint])
        else:
            await super().action_for_run(action)

    def run_conditions(self) -> list[str]:
        return [] if self._is_other_run_selected else super().run_conditions()

    @property
    def _is_other_run_selected(self) -> bool:
        """Whether a run other than the displayed one is selected."""
        selected = self.query_one("#runs", ListPane).selected - 1  # below the heading
        run_id = self.console_app.options.run_id
        return 0 <= selected < len(self._runs) and self._runs[selected].run.run_id != run_id

    def on_list_pane_selected(self) -> None:
        """Update the key bar for the selected run."""
        self.show_keys()

    def on_list_pane_opened(self, message: ListPane.Opened) -> None:
        """Show the selected run."""
        if message.line < len(self._runs):
            self.console_app.show_run(self._runs[message.line].run.folder)


def _target_names(names: Sequence[str], width: int) -> str:
    """Name as many targets as fit, and count the others."""
    text = ""
    for count in range(1, len(names) + 1):
        more = f" +{len(names) - count}" if count < len(names) else ""
        longer = plain(", ".join(names[:count])) + more
        if text and cell_width(longer) > width:
            break
        text = longer
    return fit_width(text, width)


def run_table(
    runs: Sequence[KnownRun],
    width: int,
    zone: tzinfo | None,
    *,
    open_id: str = "",
    first: Set[str] = frozenset(),
) -> list[Parts]:
    """Return a heading and a line for each run. The targets in ``first`` are named first."""
    is_wide = width >= _WIDE
    start_width = len("2026-03-02 12:00" if is_wide else "Mar 02 12:00")
    shared = width - _FIXED_WIDTH - start_width - is_wide * len("00:00  ")
    results = [_result(known, shared - _MIN_NAMES_WIDTH // 2) for known in runs]
    result_width = max([len("result"), *(cell_width(text_of(result)) for result in results)])
    room = shared - result_width
    has_ids = is_wide and room >= _ID_WIDTH + _MIN_NAMES_WIDTH
    room = max(_MIN_NAMES_WIDTH // 2, room - has_ids * _ID_WIDTH)
    playbook_width = min(room * 3 // 5, _MAX_PLAYBOOK_WIDTH)
    has_machines = room - playbook_width > len("machines")
    if not has_machines:
        playbook_width = room

    def line(known: KnownRun, result: Parts) -> Parts:
        run, started, finished = known.run, known.run.started, known.run.finished
        mark = ("• " if run.run_id == open_id else "  ", "accent")
        result = [*result, (" " * (result_width - cell_width(text_of(result)) + 2), "")]
        if started is None:
            return [mark, (f"{'-':<{start_width}}  ", "muted"), *result, (plain(run.run_id), "")]
        start = datetime.fromtimestamp(parse_timestamp(started.ts), zone)
        took = format_stopwatch(finished.elapsed_ms / 1000) if finished else ""
        playbook = fit_width(plain(run_name(started)), playbook_width)
        names = sorted(started.targets, key=lambda name: name not in first)
        return [
            mark,
            (format_start(started.ts, zone) if is_wide else f"{start:%b %d %H:%M}", ""),
            ("  ", ""),
            *result,
            (f"{took:>5}  " if is_wide else "", "muted"),
            (f"{_mode_label(started):<7}", "muted"),
            (f"{playbook} ", "bold" if run.run_id == open_id else ""),
            (_target_names(names, room - playbook_width) if has_machines else "", ""),
            (f"  {plain(run.run_id)}" if has_ids else "", "muted"),
        ]

    heading = f"  {'started':<{start_width}}  {'result':<{result_width}}  {' took  ' * is_wide}"
    heading += f"mode   {'playbook':<{playbook_width}}{' machines' * has_machines}"
    return [[(heading, "muted")], *map(line, runs, results)]


def _result(known: KnownRun, width: int) -> Parts:
    """Return a run's result. If it exceeds ``width``, the problems are the last to be cut."""
    if (finished := known.run.finished) is None:
        return [("running", "applying") if known.is_live else ("incomplete", "warning")]
    result = run_result(finished)
    for whole in ([*result, (change_note(known.run), "would")], result):
        if cell_width(text_of(whole)) <= width:
            return whole
    counts = [part for part in result if part[0] != ", " and part[1] != OK.style]
    kept: Parts = []
    for text, style in counts:
        comma = ", " if kept and not kept[-1][0].endswith(" ") else ""
        longer = [*kept, (comma, "muted"), (text, style)]
        if kept and cell_width(text_of(longer)) >= width:
            break
        kept = longer
    return [*kept, ("…", "muted")] if kept else result


def without_follow_ups(runs: Sequence[KnownRun]) -> list[KnownRun]:
    """Leave out the health checks that passed after an app's restart. ``runs`` is newest first."""
    kept: list[KnownRun] = []
    for known in reversed(runs):
        if not (kept and is_follow_up(known.run, kept[-1].run)):
            kept.append(known)
    return kept[::-1]


def _mode_label(started: RunStarted) -> str:
    """Return a run's mode label. A retried check is still labelled as a check."""
    if started.health_only:
        return "health"
    return "retry" if started.retry_of and started.mode == "apply" else started.mode


def format_start(ts: str, zone: tzinfo | None) -> str:
    """Format a timestamp as a date and time, to the minute."""
    return datetime.fromtimestamp(parse_timestamp(ts), zone).strftime("%Y-%m-%d %H:%M")
