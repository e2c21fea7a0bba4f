"""Run the whole playbook again, as a rollout goes on: by the same apply, or by a new review."""

from __future__ import annotations

from collections.abc import Sequence
from contextlib import suppress
from pathlib import Path

from preflight.errors import ConfigError
from preflight.history.continuation import repetition
from preflight.project.rollout import RolloutOptions
from preflight.records.run_folders import read_run
from preflight.request import Request
from preflight_tui.console.actions.variables import describe_overrides
from preflight_tui.console.interface import Console, OnFailure
from preflight_tui.console.screens.dialogs import Answer, ChoiceDialog
from preflight_tui.views.store import Store
from preflight_tui.views.text.command_line import Invocation, arguments, rollout_flags, typed
from preflight_tui.views.text.parts import Parts
from preflight_tui.views.text.sanitize import one_line

EFFECT = (
    "All machines are checked against the current playbook, so a fix or a revert also reaches "
    "those that have passed. The waves begin where the rollout stopped."
)


def ask(app: Console, key: str) -> None:
    """Ask whether to go on. ``key`` names the binding that confirms."""
    if way := offer(app, key):
        notes, answer = way
        ChoiceDialog("Continue the rollout", [[(EFFECT, "")], *notes], answer).open(app)


def offer(
    app: Console, key: str, on_failure: OnFailure | None = None, targets: Sequence[str] = ()
) -> tuple[list[Parts], Answer] | None:
    """Return the warnings about running the whole playbook again, and the answer that does it.

    It runs on the selectors in ``targets``, or else on all that the run was started for.
    """
    folder = app.options.run_folder
    try:
        next_run = repetition(read_run(folder))
    except (ConfigError, OSError) as exc:
        app.notify(one_line(str(exc)), severity="error")
        return None
    notes: list[Parts] = []
    if overrides := next_run.request.overrides:
        notes += [[], [(f"With variables set: {describe_overrides(overrides)}", "warning")]]
    if next_run.newer_run:
        warning = f"Run {one_line(next_run.newer_run)} is newer, and this one could undo it."
        notes += [[], [(warning, "warning")]]
    halt_notes, flags = after_halt(app.store, next_run.request)
    notes += halt_notes
    label = "Apply in waves" if flags else "Apply again"
    if next_run.way == "review":
        label, flags = "Check and review again", ["--review"]
    argv = ["apply", *flags, "--for-run", str(folder), *(f"--target={name}" for name in targets)]
    return notes, Answer(key, label, lambda: app.start_run(argv, on_failure))


def after_halt(store: Store, request: Request) -> tuple[list[Parts], list[str]]:
    """Return a dialog's lines about the halts that a run has met, and the next apply's flags.

    Flags that the operator has chosen are left as they are.
    """
    halts = store.problems.halts
    is_open = request.rollout == RolloutOptions() and not request.bundle
    flags = [*rollout_flags(halts.rollout())] if is_open else []
    lines: list[Parts] = [[(text, "warning")] for text in halts.lines()]
    if flags:
        lines.append([(f"In waves, because of the halt: {one_line(' '.join(flags))}", "")])
    return [[], *lines] if lines else [], flags


def is_the_way_on(store: Store) -> bool:
    """Return whether the run is a rollout, or an apply that was refused because of a halt."""
    return store.waves.plan is not None or store.problems.halts.has_refused


def command(store: Store, folder: Path) -> str:
    """Return the command that continues a rollout which did not succeed, or ""."""
    end = store.grid.finished
    if not is_the_way_on(store) or end is None or end.status == "ok":
        return ""
    with suppress(ConfigError, OSError):
        way, request, _ = repetition(read_run(folder))
        flags = ["--review"] if way == "review" else after_halt(store, request)[1]
        invocation = Invocation(request, Path.cwd(), mask=str)
        return typed(["apply", *arguments(invocation, "apply"), *flags], "preflight-tui")
    return ""
