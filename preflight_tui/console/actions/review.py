"""Confirm a review and request the run that applies the selected changes.

The console does not apply anything itself. It saves the selected changes as ``reviewed.json`` in
the folder of the check, and starts ``apply --reviewed`` with that file.
"""

from __future__ import annotations

from contextlib import suppress

from preflight.engine.concurrent_runs import find_active_runs, without_released
from preflight.errors import ConfigError
from preflight.request import load_request, reviewed_request, write_reviewed
from preflight_tui.console.actions import rollout_again
from preflight_tui.console.actions.targets import join_names
from preflight_tui.console.actions.variables import describe_overrides, variable_notes
from preflight_tui.console.feed.source import request_error
from preflight_tui.console.interface import Console
from preflight_tui.console.panes.hints import key_hint
from preflight_tui.console.screens.dialogs import Answer, ChoiceDialog
from preflight_tui.console.screens.review import ReviewScreen
from preflight_tui.views.review import review_text
from preflight_tui.views.rollout.waves import plan_sentences
from preflight_tui.views.tasks.states import State
from preflight_tui.views.text.parts import Parts
from preflight_tui.views.text.sanitize import one_line
from preflight_tui.views.text.wording import first_few, pluralize

REVIEWED_NAME = "reviewed.json"
_MAX_CONSEQUENCES = 5


def ask(app: Console) -> None:
    """Ask whether to apply the selected changes."""
    review = app.store.differences.review(app.options.run_id)
    count = sum(map(len, review.approved.values()))
    if not app.over:
        app.notify("The check is still running. Apply after it finishes.")
        return
    if not count:
        one = key_hint(app, "review.tick", "selects a change, ")
        is_on_machine = isinstance(app.screen, ReviewScreen) and app.screen.is_on_machine
        more = key_hint(app, "review.all", "this machine." if is_on_machine else "selects all.")
        app.toast([("Nothing is selected: ", ""), one, more])
        return
    message = request_error(app.options.run_folder)
    if message:
        app.notify(message)
        return

    # What will be applied.
    differences = app.store.differences
    changes = pluralize(differences.selected_changes()[0], "change")
    scope = f"{changes} on {pluralize(len(review.approved), 'machine')}"
    first_warnings = [each for each in app.store.warnings if each.comes_first]
    lines: list[Parts] = [[(one_line(each.describe()), "warning")] for each in first_warnings]
    lines += [
        [(f"{scope}, each checked again first:", "")],
        [("a machine that differs from this review is untouched.", "")],
    ]
    tasks = differences.user_tasks(filter(differences.approved_count, differences.groups()))
    if names := [task.name for task in tasks if all(g.is_conditional for g in task.groups)]:
        lines.append([(f"Only if needed: {one_line(first_few(names, 3))}.", "")])

    # The variables that were set for this run, and the effects of leaving changes out.
    project = app.options.run_folder.parent.parent.parent  # above .preflight/runs
    request = load_request(app.options.run_folder)
    if overrides := request.overrides:
        lines += [[], [(f"With variables set: {describe_overrides(overrides)}", "warning")]]
    playbook = (request.folder or project) / request.playbook
    lines += variable_notes(project, playbook, review.approved, overrides)
    if consequences := review_text.consequences(app.store.differences):
        lines += [[], *([(text, "warning")] for text in consequences[:_MAX_CONSEQUENCES])]
    if len(consequences) > _MAX_CONSEQUENCES:
        lines.append([(f"and {len(consequences) - _MAX_CONSEQUENCES} more", "warning")])

    # How the apply will proceed, and whether another run is using the same machines.
    if checks := list(app.store.differences.health_checks):
        lines += [[], [(f"Health checks: {one_line(first_few(checks, 3))}.", "")]]
    halt_notes, waves = rollout_again.after_halt(app.store, request)
    lines += halt_notes
    run = app.store.grid.run
    if not waves and run is not None and run.rollout_of_apply is not None:
        from preflight.run.rollout.waves import narrowed  # slow import

        plan = narrowed(run.rollout_of_apply, [t for t in run.targets if review.approved.get(t)])
        lines += [[], *([(text, "")] for text in plan_sentences(plan, has_health=bool(checks)))]
    others = without_released(find_active_runs(project, review.approved, dry_run=False))
    if busy := sorted({target for other in others for target in other.targets}):
        lines.append(
            [(f"Another run, which includes {join_names(busy)}, has not ended.", "warning")]
        )
    answer = Answer("apply.confirm", "Apply them", lambda: _apply(app, *waves))
    ChoiceDialog("Apply", lines, answer).open(app)


def warn_unapproved(app: Console) -> None:
    """Warn if any task was refused because its change differed from the review."""
    if app.store.grid.counts[State.NOT_AS_APPROVED]:
        text = ("Some changes differ from what you approved: press ", "")
        hint = key_hint(app, "screen.review", "to review.")
        app.toast([text, hint], severity="warning", timeout=15)


def is_reviewed(app: Console) -> bool:
    """Return whether the run was limited to approved changes."""
    with suppress(ConfigError):
        return load_request(app.options.run_folder).review is not None
    return False


def ask_again(app: Console) -> None:
    """Ask whether to run a new check and review it."""
    message = request_error(app.options.run_folder)
    if not app.over:
        message = "The run is still active. Review after it finishes."
    if message:
        app.notify(message)
        return
    lines: list[Parts] = [[("Run a new check and review its changes.", "")]]
    answer = Answer("apply.review_again", "Check again", lambda: _apply(app, "--review"))
    ChoiceDialog("Review", lines, answer).open(app)


def _apply(app: Console, *flags: str) -> None:
    """Save the review and run ``apply`` on it."""
    folder = app.options.run_folder
    path = folder / REVIEWED_NAME
    review = app.store.differences.review(app.options.run_id)
    try:
        write_reviewed(reviewed_request(load_request(folder), review), path)
    except ConfigError as exc:
        app.notify(one_line(str(exc)), severity="error")
    except OSError as exc:
        app.notify(f"Cannot write {path}: {exc.strerror or exc}", severity="error")
    else:
        app.start_run(["apply", *flags, "--reviewed", str(path)])
