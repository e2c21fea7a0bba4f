"""Confirm and send cancel requests, and confirm quitting during a run."""

from __future__ import annotations

from collections.abc import Callable

from preflight.errors import EXIT_CANCELLED
from preflight_tui.console.actions.targets import join_names, marked
from preflight_tui.console.engine_requests import send_request
from preflight_tui.console.interface import Console
from preflight_tui.console.screens.dialogs import Answer, CancelProgress, ChoiceDialog
from preflight_tui.views.run_screens import cancel_text
from preflight_tui.views.run_screens.detail import most_relevant_column
from preflight_tui.views.tasks.states import State
from preflight_tui.views.tasks.task_keys import enclosing_actions
from preflight_tui.views.text.parts import Parts
from preflight_tui.views.text.wording import pluralize


def ask(app: Console) -> None:
    """Ask what to cancel: the task under the cursor, its target, or the run."""
    row, column = app.subject
    store = app.store
    if not _can_cancel(app):
        return
    if app.marked:
        _ask_marked(app)
        return
    if not cancel_text.has_work(store, row):
        _say_idle(app, cancel_text.idle_message(store, row))
        return
    if not cancel_text.can_cancel(store, row, column):
        column = most_relevant_column(store, row)  # the cursor may be on a finished task
    if not cancel_text.can_cancel(store, row, column):
        column = -1  # no task is running on this target
    grid, outline = store.grid, store.outline
    target, name = grid.rows[row].target, grid.rows[row].name
    answers = _task_answers(app, row, column) if column >= 0 else []
    # Of the answers that stop the same tasks, only one is listed.
    has_more_tasks = column < 0 or len(outline.cells) > 1
    has_more = has_more_tasks, len(grid.rows) > 1
    answers += [
        _answer(app, "cancel.target", f"Cancel all of {name}", target, is_listed=all(has_more)),
        _answer(app, "cancel.run", "Cancel the whole run", "", is_listed=any(has_more)),
    ]
    task = grid.columns[column].key if column >= 0 else ""

    def question() -> list[Parts]:
        action = outline.folded_builtin_at(grid.find_column(task))  # its steps go on meanwhile
        key = grid.columns[outline.column_in(row, action.columns)].key if action else task
        return cancel_text.confirmation_lines(store, f"{target}/{key}" if key else target)

    _confirm(app, question, *answers)


def _task_answers(app: Console, row: int, column: int) -> list[Answer]:
    """Return the answers for a task and its action. A folded built-in action is the task."""
    grid, outline = app.store.grid, app.store.outline
    target, key = grid.rows[row].target, grid.columns[column].key
    folded = outline.folded_builtin_at(column)
    if grid.state(row, column) is State.CANCELLING:
        label = "Show progress, with the option to kill it"
        answers = [Answer("cancel.progress", label, lambda: show(app))]
    else:
        path = f"{target}/{folded.action if folded else key}"
        answers = [_answer(app, "cancel.task", "Cancel this task", path)]
    if actions := enclosing_actions(key, grid.actions):
        builtin = outline.builtin_at(column)
        action = builtin.action if builtin else actions[-1]
        label = f"Cancel all of {grid.action_on(row, action)} on this machine"
        path = f"{target}/{action}"
        answers.append(_answer(app, "cancel.action", label, path, is_listed=not folded))
    return answers


def _ask_marked(app: Console) -> None:
    """Ask whether to cancel the marked targets."""
    rows = [row for row in range(len(app.store.grid.rows)) if cancel_text.has_work(app.store, row)]
    active = {app.store.grid.rows[row].target for row in rows}
    targets = [target for target in marked(app) if target in active]
    if not targets:
        _say_idle(app, "The marked machines have no running or pending tasks.")
        return
    lines: list[Parts] = [[("Cancel all tasks on these machines?", "bold")], []]
    lines.append([(join_names(targets), "")])
    label = f"Cancel the {pluralize(len(targets), 'marked machine')}"
    _confirm(app, lambda: lines, Answer("cancel.task", label, lambda: cancel(app, *targets)))


def _say_idle(app: Console, message: str) -> None:
    """Say that the chosen targets have nothing to cancel. Here, yes does not widen the scope."""
    answer = _answer(app, "cancel.run", "Cancel the whole run instead", "")
    lines: list[Parts] = [[(message or "No machine is selected.", "warning")]]
    _confirm(app, lambda: lines, answer._replace(needs_own_key=True))


def ask_run(app: Console) -> None:
    """Ask whether to cancel the run."""
    if _can_cancel(app):
        answer = _answer(app, "cancel.run", "Cancel the whole run (or ctrl+c again)", "")
        _confirm(app, lambda: cancel_text.run_confirmation_lines(app.store), answer)


def ask_leave(app: Console) -> None:
    """Ask whether to detach from the run or cancel it before quitting."""
    lines: list[Parts] = [[("The run is still active.", "bold")], []]
    lines.append([("After detaching, reconnect with:", "muted")])
    lines.append([(f"preflight-tui attach {app.options.run_id}", "")])

    def cancel_and_quit() -> None:
        app.quit_when_over = True
        cancel(app, "")

    answers = [
        Answer("quit.detach", "Detach: the run continues", lambda: app.finish(0)),
        Answer("quit.cancel", "Cancel the run and quit", cancel_and_quit),
    ]
    ChoiceDialog("Quit", lines, *answers, decline="Stay", live=True).open(app)


def interrupt(app: Console) -> None:
    """Handle Ctrl-C. Repeated presses ask, cancel, kill and finally quit."""
    if not app.active:
        app.finish()
    elif app.kill_requested:
        app.finish(EXIT_CANCELLED)
    elif "" in app.store.cancels.requests or "" in app.pending:
        kill(app)
    elif not (isinstance(app.screen, ChoiceDialog) and app.screen.interrupt()):
        ask_run(app)


def cancel(app: Console, *paths: str) -> None:
    """Ask the engine to cancel ``paths``. The outcome arrives as events."""
    app.move_cursor(*app.cursor, pin=False)  # keep the cancelled task in view
    for path in paths:
        app.pending[path] = app.monotonic()
        send_request(app, app.bridge.feed.cancel(path, kill=False))
    if "" in paths:  # otherwise the run goes on, and the row and its details show the steps
        show(app)
    app.paint(app.collect())


def kill(app: Console) -> None:
    """Escalate every open cancel request to a kill."""
    paths = [request.path for request in app.store.cancels.open_requests] or list(app.pending)
    app.kill_requested = app.kill_requested or "" in paths
    for path in paths:
        send_request(app, app.bridge.feed.cancel(path, kill=True))
    show(app)


def show(app: Console) -> None:
    """Open the cancellation progress dialog."""
    if not any(isinstance(screen, CancelProgress) for screen in app.screen_stack):
        app.push_screen(CancelProgress())


def _can_cancel(app: Console) -> bool:
    if app.active:
        return True
    message = "Nothing to cancel: the run has finished."
    if app.options.replay:
        message = "Nothing to cancel: this is a replay."
    elif app.store.grid.finished is None:
        message = "Cannot cancel: the engine has exited."
    app.notify(message)
    return False


def _confirm(app: Console, lines: Callable[[], list[Parts]], *answers: Answer) -> None:
    ChoiceDialog("Cancel", lines, *answers, decline="Keep running", live=True).open(app)


def _answer(app: Console, key: str, label: str, path: str, *, is_listed: bool = True) -> Answer:
    """Return the answer that cancels ``path``. Ctrl-C also confirms cancelling the whole run."""

    def confirmed() -> None:
        row, column = app.store.grid.locate(path)
        if column >= 0 and not cancel_text.can_cancel(app.store, row, column):
            app.notify("The task had already finished: nothing was cancelled.")
        else:
            cancel(app, path)

    return Answer(key, label, confirmed, on_interrupt=not path, is_listed=is_listed)
