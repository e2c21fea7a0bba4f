"""Confirm and request a retry of the targets on which a run has ended.

There are three ways to continue a run, and this file decides which to offer:

- A *retry* runs only the unfinished tasks. While the run is still going, it is offered only for the
  targets that have ended.
- The *whole playbook* has to run if the engine would refuse a retry, as after an edit of a task
  that had finished.
- A rollout continues with a new apply, not with a retry (``rollout_again.py``).

:func:`ask` and :func:`ask_all` handle the keys. ``fix.py`` calls :func:`ways_on` after an edit.
"""

from __future__ import annotations

import asyncio
from collections.abc import Iterable, Sequence
from contextlib import suppress
from pathlib import Path

from preflight.errors import Reason
from preflight.project.inventory.hosts import HOST_PREFIX
from preflight.system.spawn import module_command, run_child
from preflight_tui.console.actions import rollout_again
from preflight_tui.console.actions.review import is_reviewed
from preflight_tui.console.actions.targets import join_names
from preflight_tui.console.interface import Console, OnFailure
from preflight_tui.console.keys.table import key_name
from preflight_tui.console.panes.hints import key_hint
from preflight_tui.console.screens.dialogs import Answer, ChoiceDialog
from preflight_tui.views.run_screens import unfinished
from preflight_tui.views.tasks.states import State
from preflight_tui.views.text.parts import Parts, clickable
from preflight_tui.views.text.wording import pluralize

_OUTLOOK_TIMEOUT_S = 10  # after that, the retry itself says what is wrong
_NEW_REVIEW = "This run was reviewed, so you first review what the retry would change."
_NOT_RESUMABLE = "A retry would leave out tasks that are needed, so the whole playbook has to run."


async def ask(app: Console) -> None:
    """Ask what to retry: the selected task, its target or all unfinished tasks."""
    if _is_after_rollout(app) and (
        app.store.waves.is_halted or app.store.problems.halts.has_refused
    ):
        rollout_again.ask(app, "retry.task")
        return
    if not _can_retry(app) or _asks_for_whole(app, "retry.task"):
        return
    row, column = app.subject
    remaining, grid = _retryable(app), app.store.grid
    marked = [number for number in remaining if grid.rows[number].target in app.marked]
    scope = marked if app.marked else [n for n in app.subject_rows or [row] if n in remaining]
    if scope and await _offers_whole_after_edit(app, "retry.task", scope):
        return
    if app.marked:
        _ask_targets(app, remaining, app.marked, "the marked machines")
        return
    if len(rows := app.subject_rows) > 1:
        affected = {grid.rows[number].target for number in rows}
        which = "the selected machines" if app.store.answers else "machines with this failure"
        _ask_targets(app, remaining, affected, which)
        return
    selected = remaining.get(row, [])
    if not selected and not app.over:
        await ask_all(app)
        return
    answers: list[Answer] = []
    if selected:
        target, name = grid.rows[row].target, grid.rows[row].name
        if column in selected:
            action = app.store.outline.folded_builtin_at(column)
            steps = [step for step in selected if step in (action.columns if action else [column])]
            others = unfinished.count_tasks(app.store, set(selected).difference(steps))
            label = "Retry this task" + (
                f" only, leaving {others} more unfinished" if others else ""
            )
            paths = [f"{target}/{grid.columns[step].key}" for step in steps]
            answers.append(Answer("retry.task", label, lambda: _retry(app, *paths)))
        count = unfinished.format_count(unfinished.count_tasks(app.store, selected))
        label = f"Retry unfinished on {name}: {count}"
        answers.append(Answer("retry.target", label, lambda: _retry(app, target)))
        if column in selected and grid.state(row, column) in (State.CANCELLED, State.KILLED):
            answers.reverse()  # a plain yes also runs the tasks that the cancel has skipped
    lines = [*unfinished.confirmation_lines(app.store, row, column), *_notes(app)]
    ChoiceDialog("Retry", lines, *answers, _retry_all_answer(app)).open(app)


def _ask_targets(
    app: Console, remaining: dict[int, list[int]], targets: set[str], description: str
) -> None:
    """Ask whether to retry the unfinished tasks of ``targets``."""
    rows = app.store.grid.rows
    selected = {row: tasks for row, tasks in remaining.items() if rows[row].target in targets}
    if not selected:
        problem = "Nothing is left to retry" if app.over else "Nothing can be retried yet"
        app.notify(f"{problem} on {description}.")
        return
    label = unfinished.format_count(
        unfinished.count_tasks(app.store, *selected.values()), len(selected)
    )
    names = [rows[row].target for row in selected]
    answer = Answer("retry.task", f"Retry unfinished: {label}", lambda: _retry(app, *names))
    lines: list[Parts] = [[(join_names(names), "")], *_notes(app)]
    ChoiceDialog(f"Retry {description}", lines, answer).open(app)


async def ask_all(app: Console) -> None:
    """Ask whether to retry all unfinished tasks."""
    if _is_after_rollout(app):
        rollout_again.ask(app, "retry.all")
        return
    if not _can_retry(app) or _asks_for_whole(app, "retry.all"):
        return
    if await _offers_whole_after_edit(app, "retry.all", list(_retryable(app))):
        return
    lines: list[Parts] = unfinished.retry_all_lines()
    if not app.over:
        names = [app.store.grid.rows[row].target for row in _retryable(app)]
        lines = [[(f"Retry {join_names(names)}?", "bold")]]
    ChoiceDialog("Retry", [*lines, *_notes(app)], _retry_all_answer(app)).open(app)


async def ways_on(app: Console, on_failure: OnFailure) -> tuple[list[Parts], list[Answer]]:
    """Return the notes and the answers for continuing a run after an edit.

    The usual answer comes first. Both lists are empty if the run cannot be continued.
    """
    store, run = app.store, app.store.grid.run
    if not (app.over and app.options.record and run) or store.script or run.health_only:
        return [], []
    is_rollout = _is_after_rollout(app)
    remaining = {} if store.is_check or is_rollout else _retryable(app)
    is_ruled_out = bool(remaining) and (_needs_whole(app) or await _edit_rules_out_retry(app))
    if app.store is not store:  # the operator has opened another run meanwhile
        return [], []
    # ``has_choice``: something narrower than the whole playbook on all machines can be offered.
    # That is not so if a retry is ruled out and every machine is unfinished.
    is_everywhere = len(remaining) == len(store.grid.rows) and not run.retry_of
    has_choice = bool(remaining) and not (is_ruled_out and is_everywhere)
    whole = rollout_again.offer(app, "retry.whole" if has_choice else "retry.task", on_failure)
    if whole is None:
        return [], []
    notes, again = whole
    if is_rollout:
        return [[], [(rollout_again.EFFECT, "muted")], *notes], [again]
    again = again._replace(label=f"{again.label}: the whole playbook, on {_scope(app)}")
    if is_ruled_out:
        notes = [[], [(_NOT_RESUMABLE, "muted")], *notes]
    if not has_choice:
        return notes, [again]
    if is_ruled_out:
        narrow = _whole_on(app, "retry.task", remaining, on_failure)
        return notes, [narrow[1], again] if narrow else [again]
    count = unfinished.format_count(
        unfinished.count_tasks(app.store, *remaining.values()), len(remaining)
    )
    label = f"{'Review' if is_reviewed(app) else 'Retry'} what is unfinished: {count}"
    return notes, [Answer("retry.task", label, lambda: _retry(app, on_failure=on_failure)), again]


async def _offers_whole_after_edit(app: Console, key: str, rows: Sequence[int]) -> bool:
    """If an edit rules out a retry of ``rows``, offer the whole playbook there and return True.

    The key's action awaits this, so that keys typed ahead reach the dialog that follows.
    """
    store = app.store
    if not app.over or store.script or store.is_check or not _has_record(app):
        return False
    is_ruled_out = False
    with suppress(TimeoutError):
        async with asyncio.timeout(_OUTLOOK_TIMEOUT_S):
            targets = [store.grid.rows[row].target for row in rows]
            is_ruled_out = await _edit_rules_out_retry(app, targets)
    if app.store is not store:  # another run has opened meanwhile
        return True
    if is_ruled_out and (way := _whole_on(app, key, rows)):
        notes, answer = way
        ChoiceDialog("Retry", [[(_NOT_RESUMABLE, "")], *notes], answer).open(app)
    return is_ruled_out


def _has_record(app: Console) -> bool:
    return Path(app.options.record).is_file()


async def _edit_rules_out_retry(app: Console, targets: Sequence[str] = ()) -> bool:
    """Ask the engine. If it cannot tell, the retry itself will say what is wrong."""
    command = [*module_command("preflight.engine.retry_outlook"), app.options.run_folder]
    _, answer = await run_child([*command, *targets])
    return answer == b"true"


def _whole_on(
    app: Console, key: str, rows: Iterable[int], on_failure: OnFailure | None = None
) -> tuple[list[Parts], Answer] | None:
    """Return the notes and the answer that runs the whole playbook on the unfinished ``rows``."""
    targets = [app.store.grid.rows[row] for row in rows]
    selectors = [HOST_PREFIX + each.target for each in targets]
    if (way := rollout_again.offer(app, key, on_failure, selectors)) is None:
        return None
    notes, answer = way
    scope = targets[0].name if len(targets) == 1 else f"the {len(targets)} unfinished machines"
    return notes, answer._replace(label=f"{answer.label}: the whole playbook, on {scope}")


def _scope(app: Console) -> str:
    """Name the targets of the whole playbook. A retry shows only some of them."""
    grid = app.store.grid
    if grid.run is not None and grid.run.retry_of:
        return "the first run's machines"
    return grid.rows[0].name if len(grid.rows) == 1 else pluralize(len(grid.rows), "machine")


def _needs_whole(app: Console) -> bool:
    """Return whether this retry was refused, as after an edit of a finished task."""
    violations = (each for row in app.store.grid.rows for each in row.violations)
    return app.over and any(each.reason == Reason.NOT_RESUMABLE for each in violations)


def _asks_for_whole(app: Console, key: str) -> bool:
    """If another retry would be refused again, offer the whole playbook instead and return True."""
    if not _needs_whole(app):
        return False
    if way := rollout_again.offer(app, key):
        ChoiceDialog("Retry", [[(_NOT_RESUMABLE, "")], *way[0]], way[1]).open(app)
    return True


def _is_after_rollout(app: Console) -> bool:
    """Return whether a rollout has ended without success. It goes on by an apply, not a retry."""
    end = app.store.grid.finished
    return (
        app.over and rollout_again.is_the_way_on(app.store) and (end is None or end.status != "ok")
    )


def _retryable(app: Console) -> dict[int, list[int]]:
    """Return the unfinished tasks by row, without the targets that the run is still using."""
    rows, remaining = app.store.grid.rows, unfinished.by_row(app.store)
    return {row: tasks for row, tasks in remaining.items() if app.over or rows[row].has_ended}


def _notes(app: Console) -> list[Parts]:
    review: list[Parts] = [[], [(_NEW_REVIEW, "")]] if is_reviewed(app) else []
    if not app.over:
        note = f"This run continues: {key_name('nav.back', app.key_overrides)} returns to it."
        return [[], [(note, "muted")], *review]
    if rest := app.partly_retried_run():
        hint = unfinished.remaining_hint(rest, key_name("screen.runs", app.key_overrides))
        pointer = clickable(f"Besides, {hint}.", "muted", "dialog.close", "screen.runs")
        return [[], [pointer], *review]
    return review


def _retry_all_answer(app: Console) -> Answer:
    if _is_after_rollout(app):
        return Answer(
            "retry.all", "Continue the rollout", lambda: rollout_again.ask(app, "retry.all")
        )
    remaining = _retryable(app)
    label = unfinished.format_count(
        unfinished.count_tasks(app.store, *remaining.values()), len(remaining)
    )
    if not app.over:
        names = [app.store.grid.rows[row].target for row in remaining]
        return Answer("retry.all", f"Retry all that ended: {label}", lambda: _retry(app, *names))
    return Answer("retry.all", f"Retry all unfinished: {label}", lambda: _retry(app))


def _can_retry(app: Console) -> bool:
    """Return whether a retry can start now. If it cannot, tell the operator why."""
    if not app.over and not app.options.replay and app.store.waves.plan is not None:
        hint = key_hint(app, "run.cancel", "cancels a slow machine.")
        app.toast([("Retry after the rollout ends. To end it sooner, ", ""), hint])
        return False
    if not app.over:
        message = _obstacle_while_running(app)
    elif not unfinished.has_unfinished(app.store):
        reason = ("every task is done.", "")
        if rest := app.partly_retried_run():
            text = unfinished.remaining_hint(rest, key_name("screen.runs", app.key_overrides))
            reason = clickable(f"{text}.", "", "screen.runs")
        app.toast([("Nothing is left to retry: ", ""), reason])
        return False
    else:
        message = app.retry_error()
    if message:
        app.notify(message)
    return not message


def _obstacle_while_running(app: Console) -> str:
    if app.options.replay:
        return "The replay is still playing. Retry after it ends."
    if not app.active or not _retryable(app):
        return "The run is still active. Retry a machine after it finishes."
    return app.retry_error()


def _retry(app: Console, *paths: str, on_failure: OnFailure | None = None) -> None:
    """Retry ``paths``, or the whole run if there are none. An approval does not cover a fix."""
    flags = [f"--only={path}" for path in paths] + (["--for-review"] if is_reviewed(app) else [])
    app.start_run(["retry", str(app.options.run_folder), *flags], on_failure)
