"""Check, review or apply a playbook on some targets, with the tags and variables chosen for it."""

from __future__ import annotations

import shlex
from collections.abc import Sequence
from dataclasses import dataclass, replace
from pathlib import Path
from typing import Literal, TypeAlias

from preflight_tui.console.actions.targets import join_names
from preflight_tui.console.actions.variables import variable_notes
from preflight_tui.console.external import copy
from preflight_tui.console.home.apply_waves import ApplyWaves
from preflight_tui.console.home.session import Session
from preflight_tui.console.home.validation import Report
from preflight_tui.console.interface import display_path
from preflight_tui.console.panes.hints import key_hint
from preflight_tui.console.screens.dialogs import Answer, ChoiceDialog
from preflight_tui.console.screens.picker import Choice, Picker
from preflight_tui.views.rollout.halts import halt_lines
from preflight_tui.views.text.cells import fit_width
from preflight_tui.views.text.parts import Parts
from preflight_tui.views.text.sanitize import one_line, plain
from preflight_tui.views.text.wording import pluralize

Verb: TypeAlias = Literal["check", "review", "apply"]

_COMMANDS = {"check": ["check"], "review": ["apply", "--review"], "apply": ["apply"]}
_WAITS = {"15m": "15 minutes", "1h": "1 hour", "8h": "8 hours", "24h": "24 hours", "72h": "3 days"}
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


def _arguments(home: Session, playbook: str, targets: Sequence[str]) -> list[str]:
    """Return the playbook, the arguments that select ``targets``, and the playbook's own flags."""
    path = display_path(playbook)
    return [f"./{path}" if path.startswith("-") else path, *targets, *_flags(home, playbook)]


def _start(
    home: Session, verb: Verb, playbook: str, names: Sequence[str], left_out: Sequence[str] = ()
) -> None:
    """Start the run. An apply waits for a confirmation."""
    if verb == "apply":
        _ApplyDialog(home, playbook, names, left_out).open()
    else:
        home.app.start_run([*_COMMANDS[verb], *_arguments(home, playbook, home.target_args(names))])


class LongChoiceDialog(ChoiceDialog):
    """Keeps five answers on a small screen, however many warnings are above them."""

    DEFAULT_CSS = "LongChoiceDialog #question { max-height: 65vh; }"


@dataclass(frozen=True)
class _ApplyDialog:
    """The confirmation of an apply. An answer that sets an option opens a changed copy of it."""

    home: Session
    playbook: str
    names: Sequence[str]
    left_out: Sequence[str]  # chosen machines that the playbook is not for
    switches_waves: bool = False
    wait: str = ""  # the value of --wait-for-targets

    def open(self) -> None:
        home, app, names = self.home, self.home.app, self.names
        waves = ApplyWaves(home, self.playbook, names, is_switched=self.switches_waves)
        # The line may name a group, but the run gets exactly the machines that were shown.
        line = shlex.join(["preflight", *self._command(waves, by_name=False)])
        command = self._command(waves, by_name=True)
        answers = [
            # Not the key for apply: a repeated key press must not confirm.
            Answer(
                "dialog.yes",
                f"Apply to {pluralize(len(names), 'machine')}",
                lambda: app.start_run(command),
            ),
            Answer(
                "apply.copy",
                "Copy the command",
                lambda: copy(app, line, home.folder / ".preflight"),
            ),
        ]
        if len(names) > 1:
            label = "Switch to waves" if waves.is_at_once else "Switch to all at once"
            switched = replace(self, switches_waves=not self.switches_waves)
            answers.append(Answer("apply.waves", label, switched.open))
        if self.wait:
            answers.append(Answer("apply.wait", "Do not wait", replace(self, wait="").open))
        else:
            answers.append(Answer("apply.wait", "Wait for machines that are off", self._ask_wait))
        shown = fit_width(plain(line), _MAX_COMMAND_CHARS).rstrip()
        lines: list[Parts] = [*self._description(waves), [], [("$ ", "muted"), (shown, "in")]]
        LongChoiceDialog("Apply", lines, *answers).open(app)

    def _command(self, waves: ApplyWaves, *, by_name: bool) -> list[str]:
        targets = self.home.target_args(self.names, by_name=by_name)
        wait = [f"--wait-for-targets={self.wait}"] if self.wait else []
        return ["apply", *_arguments(self.home, self.playbook, targets), *waves.flags(), *wait]

    def _ask_wait(self) -> None:
        def picked(times: list[str] | None) -> None:
            replace(self, wait=times[0] if times else "").open()

        choices = [Choice(time, words) for time, words in _WAITS.items()]
        self.home.app.push_screen(Picker("Wait for machines that are off, up to", choices), picked)

    def _description(self, waves: ApplyWaves) -> list[Parts]:
        home, playbook, names = self.home, self.playbook, self.names
        halts = (halt for status in home.statuses(names) for halt in status.halts)
        variables = home.choices.variables.get(playbook, ())
        lines = [scope_line(home, home.playbook_label(playbook), names)]
        lines += [[(text, "warning")] for text in halt_lines(halts)[:_MAX_HALTS]]
        lines += waves.lines()
        lines += self._offline_lines()
        lines += cautions(home, names)
        lines += variable_notes(home.folder, Path(playbook), names, variables)
        if errors := home.reports.get(playbook, Report()).errors:  # they may concern other machines
            problem = f"It has {pluralize(len(errors), 'error')}: {one_line(errors[0].message)}"
            lines.append([(problem, "error")])
        if left_out := list(self.left_out):
            lines.append([(f"The playbook is not for {join_names(left_out)}.", "warning")])
        return lines

    def _offline_lines(self) -> list[Parts]:
        statuses = self.home.statuses(self.names)
        lines: list[Parts] = []
        if offline := [status.host.name for status in statuses if status.contact == "down"]:
            lines.append([(f"Offline at the last contact: {join_names(offline)}.", "warning")])
        if self.wait:
            lines.append([(f"Waits up to {_WAITS[self.wait]} for machines that are off.", "")])
        return lines
