"""Check, review or apply a playbook on some targets, with the tags and variables chosen for it."""

from __future__ import annotations

import shlex
from collections.abc import Sequence
from contextlib import suppress
from functools import partial
from pathlib import Path
from typing import Literal, TypeAlias

from preflight.errors import ConfigError
from preflight.history.target_history import playbook_name
from preflight.project.rollout import REST, RolloutOptions, parse_waves
from preflight.records.run_folders import runs_folder
from preflight.request import load_request
from preflight.run.rollout.planning import plan_waves
from preflight.run.rollout.waves import is_all_at_once
from preflight_tui.console.actions.targets import join_names
from preflight_tui.console.actions.variables import variable_notes
from preflight_tui.console.external import copy
from preflight_tui.console.home.session import Session
from preflight_tui.console.home.validation import Report
from preflight_tui.console.interface import display_path
from preflight_tui.console.panes.hints import key_hint
from preflight_tui.console.screens.dialogs import Answer, ChoiceDialog
from preflight_tui.console.screens.picker import Choice, Picker
from preflight_tui.views.rollout.halts import halt_lines, noted_rollout
from preflight_tui.views.rollout.waves import describe_entries
from preflight_tui.views.text.cells import fit_width
from preflight_tui.views.text.command_line import rollout_flags
from preflight_tui.views.text.parts import Parts
from preflight_tui.views.text.sanitize import one_line, plain
from preflight_tui.views.text.wording import pluralize

Verb: TypeAlias = Literal["check", "review", "apply"]

_COMMANDS = {"check": ["check"], "review": ["apply", "--review"], "apply": ["apply"]}
_IN_WAVES = RolloutOptions(waves="1,25%,rest", soak="1m")
_AT_ONCE = RolloutOptions(waves="rest", soak="0")
_MAX_HALTS = 2
_MAX_COMMAND_CHARS = 240  # keeps the dialog's answers on an 80x24 screen


def chosen_for(home: Session, playbook: str) -> list[str]:
    """Return the marked or filtered targets that a playbook is for."""
    chosen, report = home.chosen_names(), home.reports.get(playbook)
    if report and report.targets is not None and len(chosen) == len(home.overview.targets):
        # They may include this machine, which need not be in the inventory.
        return home.in_service(report.targets, is_picked=False)
    is_picked = bool(home.choices.marked)
    return among_targets(home, playbook, home.in_service(chosen, is_picked=is_picked))


def among_targets(home: Session, playbook: str, names: Sequence[str]) -> list[str]:
    """Return those of ``names`` that a playbook is for."""
    report = home.reports.get(playbook)
    if report is None or report.targets is None:
        return list(names)
    return list(filter(set(report.targets).__contains__, names))


def run_playbook(home: Session, verb: Verb, playbook: str) -> None:
    """Run a playbook on the marked or filtered targets."""

    def start() -> None:
        if names := chosen_for(home, playbook):
            _start(home, verb, playbook, names)
        elif home.chosen_names():
            home.app.notify("None of the selected machines is among the playbook's machines.")
        else:
            hint = key_hint(home.app, "home.targets", "to select some.")
            home.app.toast([("No machine is selected. Press ", ""), hint])

    home.when_validated(start)


def run_on_targets(home: Session, verb: Verb, names: Sequence[str]) -> None:
    """Run one of the playbooks that are for ``names``, asking which unless that is obvious."""

    def picked(paths: list[str] | None) -> None:
        for path in paths or ():
            among = among_targets(home, path, names)
            _start(home, verb, path, among, sorted(set(names).difference(among)))

    def ask() -> None:
        paths = [str(path) for path in home.overview.playbooks]
        paths = [path for path in paths if among_targets(home, path, names)]
        if not paths:
            home.app.notify(f"No playbook is for {join_names(list(names))}.")
        elif len(paths) == 1 and not _flags(home, paths[0]):
            picked(paths)
        else:
            pending = _playbooks_with_changes(home, names)
            choices = [Choice(path, home.playbook_label(path), _note(home, path)) for path in paths]
            choices.sort(key=lambda choice: choice.name not in pending)
            title = f"{verb.capitalize()} {describe_targets(names)} with"
            home.app.push_screen(Picker(title, choices), picked)

    home.when_validated(ask)


def _playbooks_with_changes(home: Session, names: Sequence[str]) -> set[str]:
    assessments = (status.assessment for status in home.statuses(names))
    known = [each for each in assessments if each]
    awaited = {playbook for each in known for playbook in each.awaited}
    return awaited | {task.playbook for each in known for task in each.pending}


def describe_targets(names: Sequence[str]) -> str:
    """Return a single target's name, or else the number of targets."""
    return plain(names[0]) if len(names) == 1 else pluralize(len(names), "machine")


def scope_line(home: Session, subject: str, names: Sequence[str]) -> Parts:
    """Say what will run, in which environment and on which targets."""
    environment = plain(home.overview.project.environment)
    where = (f" in {environment}" if environment else "", "warning")
    return [(subject, "bold"), where, (f" on {join_names(list(names))}", "")]


def cautions(home: Session, names: Sequence[str]) -> list[Parts]:
    """Say what the screen may not show: marks that the filter hides, and other runs."""
    listed = {status.host.name for status in home.listed_targets()}
    hidden = [name for name in names if name in home.choices.marked and name not in listed]
    busy = [status.host.name for status in home.statuses(names) if status.active_run]
    lines: list[Parts] = []
    if hidden:
        lines.append([(f"Marked, but hidden by the filter: {join_names(hidden)}.", "warning")])
    if busy:
        lines.append([(f"Another run is working on {join_names(busy)}.", "warning")])
    return lines


def _waves_line(
    home: Session, options: RolloutOptions, names: Sequence[str], *, has_health: bool
) -> list[Parts]:
    try:
        plan = plan_waves(options, home.overview.project, names, unproven=(), has_health=has_health)
    except ConfigError as exc:
        return [[(one_line(str(exc)), "error")]]
    if plan is not None and not is_all_at_once(plan):
        entries = parse_waves(REST if options.waves is None else options.waves)
        return [[(f"In {describe_entries(plan, entries)}.", "")]]
    return [[("All at once, without waves.", "")]] if len(names) > 1 else []


def _halted_rollout(home: Session, playbook: str, names: Sequence[str]) -> RolloutOptions | None:
    """Return the flags of a rollout that has halted, from the last check or else its own record."""
    name, statuses = playbook_name(home.folder, Path(playbook)), home.statuses(names)
    halts = [halt for status in statuses for halt in status.history.halts.get(name, ())]
    if (noted := noted_rollout(halts)) is not None:
        return noted
    for status in statuses:
        is_awaited = status.assessment and name in status.assessment.awaited
        if is_awaited and (attempt := status.history.read_ledger().attempts.get(name)):
            with suppress(ConfigError):  # the record is gone
                return load_request(runs_folder(home.folder) / attempt.run_id).rollout
    is_plain = home.reports.get(playbook, Report()).rollout == RolloutOptions()
    return _IN_WAVES if halts and is_plain else None


def _is_at_once(options: RolloutOptions) -> bool:
    return options.waves in (None, "rest", ["rest"]) and options.soak in (None, 0, "0", "0s")


def _note(home: Session, playbook: str) -> str:
    report = home.reports.get(playbook)
    if report and report.errors:
        return pluralize(len(report.errors), "error")
    return shlex.join(_flags(home, playbook)) or (report.name if report else "")


def _flags(home: Session, playbook: str) -> list[str]:
    tags = home.choices.tags.get(playbook, ())
    return [
        *(f"--skip-tags={tag[1:]}" if tag[0] == "!" else f"--tags={tag}" for tag in tags),
        *variable_flags(home, playbook),
    ]


def variable_flags(home: Session, playbook: str) -> list[str]:
    """Return the flags for the variables that were set for a playbook."""
    variables = home.choices.variables.get(playbook, ())
    return [f"--var={text}" if "=" in text else f"--secret-var={text}" for text in variables]


def _start(
    home: Session,
    verb: Verb,
    playbook: str,
    names: Sequence[str],
    left_out: Sequence[str] = (),
    waves: RolloutOptions | None = None,
) -> None:
    """Start the run. An apply shows its command line and waits for a confirmation.

    ``waves`` overrides the playbook's own rollout, and that of a halt.
    """
    app, path = home.app, display_path(playbook)
    path = f"./{path}" if path.startswith("-") else path
    flags = _flags(home, playbook)
    halted = _halted_rollout(home, playbook, names) if verb == "apply" else None
    if waves is not None:
        flags += [f"--waves={waves.waves}", f"--soak={waves.soak}"]
    elif halted is not None:
        flags += rollout_flags(halted)
    command = [*_COMMANDS[verb], path, *home.target_args(names), *flags]
    if verb != "apply":
        app.start_run(command)
        return
    line = shlex.join(["preflight", *command])
    named = ["apply", path, *home.target_args(names, by_name=True), *flags]
    shown = fit_width(plain(line), _MAX_COMMAND_CHARS).rstrip()
    scope = [scope_line(home, home.playbook_label(playbook), names)]
    report = home.reports.get(playbook, Report())
    own = report.rollout
    asked = halted.over(own) if halted else own
    usual = asked.with_default_soak(has_health=report.has_health)
    rollout = waves.over(own) if waves else usual
    halts = (halt for status in home.statuses(names) for halt in status.halts)
    scope += [[(text, "warning")] for text in halt_lines(halts)[:_MAX_HALTS]]
    scope += _waves_line(home, rollout if waves else asked, names, has_health=report.has_health)
    scope += cautions(home, names)
    variables = home.choices.variables.get(playbook, ())
    scope += variable_notes(home.folder, Path(playbook), names, variables)
    if errors := report.errors:  # they may concern other machines
        problem = f"It has {pluralize(len(errors), 'error')}: {one_line(errors[0].message)}"
        scope.append([(problem, "error")])
    if left_out:
        scope.append([(f"The playbook is not for {join_names(list(left_out))}.", "warning")])
    answers = [
        # Not the key for apply: a repeated key press must not confirm.
        Answer(
            "dialog.yes",
            f"Apply to {pluralize(len(names), 'machine')}",
            lambda: app.start_run(named),
        ),
        Answer(
            "apply.copy", "Copy the command", lambda: copy(app, line, home.folder / ".preflight")
        ),
    ]
    if len(names) > 1:
        opposite = _IN_WAVES if _is_at_once(usual) else _AT_ONCE
        switch = partial(_start, home, verb, playbook, names, left_out, None if waves else opposite)
        label = "Switch to waves" if _is_at_once(rollout) else "Switch to all at once"
        answers.append(Answer("apply.waves", label, switch))
    ChoiceDialog("Apply", [*scope, [], [("$ ", "muted"), (shown, "in")]], *answers).open(app)
