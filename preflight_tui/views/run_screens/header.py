"""Text of the header bars and the window title: the run's identity, progress and result."""

from __future__ import annotations

from typing import NamedTuple

from preflight_tui.views.results.outcomes import RUNNING_NOW
from preflight_tui.views.run_screens.silent_tasks import silent_tasks
from preflight_tui.views.store import Store
from preflight_tui.views.tasks.states import APPEARANCES, FAILURES, OPEN, RUNNING, State
from preflight_tui.views.text.clock import format_stopwatch
from preflight_tui.views.text.parts import Item, Parts, text_of
from preflight_tui.views.text.sanitize import plain
from preflight_tui.views.text.wording import pluralize

_RESULT_LABELS = {
    "ok": ("FINISHED", "ok"),
    "failed": ("FINISHED WITH FAILURES", "failed"),
    "refused": ("REFUSED", "failed"),
    "cancelled": ("CANCELLED", "cancelled"),
    "crashed": ("CRASHED", "failed"),
}
_MAX_TITLE_CHARS = 100  # window managers truncate longer titles inconsistently


class Share(NamedTuple):
    """A filled part of the progress bar."""

    fraction: float
    style: str


def elapsed_s(store: Store) -> float:
    """Return the run's duration in seconds, by the engine's clock."""
    finished = store.grid.finished
    if finished is not None and finished.elapsed_ms:
        return finished.elapsed_ms / 1000
    if not store.grid.started_at:
        return 0.0
    return max(0.0, store.clock.now() - store.grid.started_at)


def title(
    store: Store, *, live: bool, typical_duration_s: float = 0.0
) -> tuple[list[Item], list[Item]]:
    """Return the left and right items of the title bar.

    ``typical_duration_s`` is the typical duration of similar runs, or 0.0 if unknown.
    """
    run = store.grid.run
    if run is None:
        return [Item([(" preflight ", "brand")]), Item([("waiting for the run", "muted")])], []
    mode, style = ("READ-ONLY", "check") if run.read_only else (run.mode.upper(), run.mode)
    left = [
        Item([(" preflight ", "brand")], 1),
        Item([(plain(run.playbook) or "playbook", "bold")], elastic=True),
        Item([(f" {mode} ", f"mode-{style}")]),
    ]
    if state := run_state(store, live=live):
        left.append(Item(state))
    right = [Item([(format_stopwatch(elapsed_s(store)), "muted")])]
    remaining = eta_s(store, typical_duration_s)
    if live and remaining > 0:
        right.append(Item([(f"ETA ~{format_stopwatch(remaining)}", "muted")], 2))
    return left, right


def run_state(store: Store, *, live: bool) -> Parts:
    """Return the run's status label, which is empty while it runs normally."""
    finished = store.grid.finished
    if finished is not None and store.waves.is_halted:
        return [("HALTED", "failed")]
    if finished is not None:
        return [_RESULT_LABELS.get(finished.status, (finished.status.upper(), "bold"))]
    if _is_cancelling(store):
        return [("CANCELLING", "stopping")]
    if not live:
        return [("INCOMPLETE", "warning")]
    return store.waves.label(store.clock.now())


def eta_s(store: Store, typical_duration_s: float) -> float:
    """Estimate the remaining seconds from the typical duration, or return 0.0 if unknown."""
    if store.grid.finished is not None or _is_cancelling(store):
        return 0.0
    return max(0.0, typical_duration_s - elapsed_s(store))


def progress(store: Store, *, is_over: bool) -> tuple[list[Share], list[Item], list[Item]]:
    """Return the shares of the progress bar, and the items to its right and at the far right.

    Each target has an equal part of the bar. It fills with the target's progress, and takes the
    colour of its outcome.
    """
    grid = store.grid
    by_outcome = store.rows_by_outcome(is_over=is_over)
    shares: list[Share] = []
    words: list[Item] = []
    for outcome, rows in by_outcome.items():
        filled = float(len(rows))
        if outcome is RUNNING_NOW:
            filled = sum(_finished_fraction(grid.cells[row]) for row in rows)
        if outcome.bar_style:
            shares.append(Share(filled / len(grid.rows), outcome.bar_style))
        # The worst outcomes come first, and stay longest on a narrow screen.
        words.append(Item([(f"{len(rows)} {outcome.word}", outcome.style)], rank=len(words)))
    right: list[Item] = []
    if silent := silent_tasks(store):
        right.append(Item([(f"{len(silent)} silent", "warning")], 1))
    if store.warnings:
        right.append(Item([(pluralize(len(store.warnings), "warning"), "warning")], 3))
    if not is_over and grid.total:
        right.append(Item([(f"{grid.done * 100 // grid.total}%", "muted")], 4))
    return shares, words, right


def _finished_fraction(cells: bytearray) -> float:
    planned = len(cells) - cells.count(State.ABSENT)
    still_open = sum(cells.count(state) for state in OPEN)
    return (planned - still_open) / planned if planned else 0.0


def task_counts(store: Store) -> Parts:
    """Return the symbol and cell count of each state that occurs."""
    counts = store.outline.counts()
    parts: Parts = []
    for state in (
        State.OK,
        State.CHANGED,
        State.WOULD_CHANGE,
        State.FAILED,
        State.NOT_AS_APPROVED,
        State.IGNORED,
        State.UNREACHABLE,
        State.KILLED,
        State.LOST,
        State.CANCELLED,
        State.SKIPPED,
    ):
        if counts[state]:
            appearance = APPEARANCES[state]
            parts += [(f"{appearance.symbol}{counts[state]}", appearance.style), (" ", "")]
    running = sum(counts[state] for state in RUNNING)
    if running:
        parts += [(f"{APPEARANCES[State.APPLYING].symbol}{running} now", "applying"), (" ", "")]
    return parts[:-1]


def compact_status(store: Store, *, is_too_narrow: bool = True) -> Parts:
    """Return the one-line status for a terminal that is too narrow, or else too short."""
    advice = "widen the terminal" if is_too_narrow else "make the terminal taller"
    counts = store.outline.counts()
    failed = counts[State.FAILED] + counts[State.UNREACHABLE]
    running = sum(counts[state] for state in RUNNING)
    done = counts.total() - running - counts[State.PENDING]
    return [
        (f"{done}/{counts.total()}", "bold"),
        (" ", ""),
        (f"◕{running}", "applying"),
        (" ", ""),
        (f"✗{failed}", "failed" if failed else "muted"),
        (f"  {advice}", "muted"),
    ]


def _is_cancelling(store: Store) -> bool:
    return any(not request.path for request in store.cancels.open_requests)


def window_title(store: Store, *, live: bool) -> str:
    """Return the sanitized window title, with the status first because tabs truncate it."""
    run, grid = store.grid.run, store.grid
    if run is None:
        return "preflight"
    state = text_of(run_state(store, live=live)).lower()
    percent = f"{grid.done * 100 // grid.total}%" if grid.total else "0%"
    failed = sum(grid.counts[failure] for failure in FAILURES)
    fields = [percent if grid.finished is None else "", state, f"{failed} failed" if failed else ""]
    fields += [plain(run.playbook), "preflight"]
    return " · ".join(field for field in fields if field)[:_MAX_TITLE_CHARS]
