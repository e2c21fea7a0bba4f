"""Prompt for an ad hoc script and run it on selected targets as a new run."""

from __future__ import annotations

import os
from collections.abc import Sequence
from pathlib import Path
from time import time_ns

from preflight.errors import ConfigError
from preflight.project.inventory.hosts import HOST_PREFIX
from preflight.project.playbook.ad_hoc import ad_hoc_playbook, implies_windows
from preflight.project.root import project_folder
from preflight.request import Request, load_request, withheld_names
from preflight_tui.console.actions.targets import join_names, marked_or_selected
from preflight_tui.console.interface import Console
from preflight_tui.console.keys.table import key_name
from preflight_tui.console.screens.command_prompt import (
    CommandPrompt,
    HowToRun,
    confirm_script,
    script_lines,
)
from preflight_tui.console.screens.dialogs import Answer
from preflight_tui.views.tasks.grid import Row
from preflight_tui.views.text.parts import Parts
from preflight_tui.views.text.sanitize import one_line, plain


def ask(app: Console) -> None:
    """Prompt for a script to run on the marked or selected targets, then confirm it."""
    request = _request(app)
    if request is None or not (targets := marked_or_selected(app)):
        return

    def submitted(script: str | None) -> None:
        if script and script.strip():
            _confirm(app, request, targets, script.strip())

    where = plain(targets[0]) if len(targets) == 1 else f"{len(targets)} machines"
    app.push_screen(CommandPrompt(where, project_folder(Path.cwd())), submitted)


def _request(app: Console) -> Request | None:
    """Load this run's request so that the script can reuse it, or notify and return None."""
    if not app.options.record:
        message = "A recorded scenario has no machines to run a script on."
    else:
        try:
            request = load_request(app.options.run_folder)
        except ConfigError as exc:
            message = one_line(str(exc))
        else:
            if not request.bundle:
                return request
            message = "A bundle can run only its own playbook."
    app.notify(message)
    return None


def _confirm(app: Console, request: Request, targets: list[str], script: str) -> None:
    selected = [row for row in app.store.grid.rows if row.target in targets]
    lines: list[Parts] = [*script_lines(script), *_shells(selected)]
    if not app.over:
        back = f"This run continues: {key_name('nav.back', app.key_overrides)} returns to it."
        lines.append([(back, "muted")])
    label = "Run it" if len(targets) == 1 else f"Run it on all {len(targets)}"

    def run(how: HowToRun) -> None:
        path = app.options.run_folder / f"command-{time_ns()}.yml"
        text = playbook(script, selected, become=how.become, read_only=how.read_only)
        try:
            path.write_text(text, encoding="utf-8")
        except OSError as exc:
            app.notify(f"Cannot write {path}: {exc.strerror or exc}", severity="error")
            return
        app.start_run(["apply", str(path), *_arguments(request, targets)])

    confirm_script(app, lines, Answer("script.run", label), run)


def playbook(
    script: str, rows: Sequence[Row], *, become: bool = False, read_only: bool = False
) -> str:
    """Return a playbook that passes ``script`` verbatim to each target's shell."""
    is_windows = {_is_windows(row) for row in rows}
    return ad_hoc_playbook([script], is_windows, become=become, read_only=read_only)


def _shells(rows: Sequence[Row]) -> list[Parts]:
    """List which shell will run the script on which targets."""
    shells = {True: "PowerShell", False: "sh", None: "sh, or PowerShell on Windows,"}
    names = {kind: [row.target for row in rows if _is_windows(row) is kind] for kind in shells}
    return [[(f"{shells[kind]} on {join_names(names[kind])}", "")] for kind in names if names[kind]]


def _is_windows(row: Row) -> bool | None:
    """Return whether a target runs Windows, or None if that is not known yet."""
    if row.info is not None:
        return row.info.runtime_kind == "windows-powershell"
    return implies_windows(row.transport)


def _arguments(request: Request, targets: Sequence[str]) -> list[str]:
    """Return the arguments that select ``targets`` and repeat the request's variables."""
    args = [f"--target={HOST_PREFIX}{target}" for target in targets]
    args += [f"--var={text}" for text in request.overrides if "=" in text]
    args += [f"--secret-var={name}" for name in withheld_names(request)]
    for name, source in request.secret_vars.items():
        file = os.path.join(request.folder or "", source[1:]) if source else ""
        args.append(f"--secret-var={name}=@{file}" if file else f"--secret-var={name}")
    return args
