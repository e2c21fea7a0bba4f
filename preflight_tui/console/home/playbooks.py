"""The playbooks tab: choose targets, tags and variables, then check, review or apply."""

from __future__ import annotations

import os
import shlex
from collections.abc import Callable
from pathlib import Path
from typing import ClassVar

from preflight.errors import ConfigError
from preflight.project.inventory.loader import select
from preflight_tui.console.actions.external import copy
from preflight_tui.console.actions.targets import join_names
from preflight_tui.console.home.base import HomeScreen
from preflight_tui.console.home.problems import finding_lines
from preflight_tui.console.home.validation import Report
from preflight_tui.console.interface import display_path
from preflight_tui.console.keys.table import bindings
from preflight_tui.console.screens.dialogs import Answer, ChoiceDialog, Prompt
from preflight_tui.views.cells import aligned, fit_width
from preflight_tui.views.parts import Part, Parts, label
from preflight_tui.views.sanitize import one_line, plain
from preflight_tui.views.wording import pluralize

_MAX_COMMAND_CHARS = 400  # keeps the dialog's answers on an 80x24 screen


class PlaybooksScreen(HomeScreen):
    """Lists the project's playbooks with their validation status."""

    TAB = "playbooks"
    BINDINGS = bindings("playbooks")
    HINTS: ClassVar = {
        "home.check": "check",
        "home.review": "review",
        "home.apply": "apply",
        "home.choose_targets": "targets",
        "home.choose_tags": "tags",
        "home.edit": "edit",
        "home.variables": "vars",
    }

    @property
    def _report(self) -> Report:
        return self.home.reports.get(self.selected) or Report()

    def _names(self) -> list[str]:
        """Return the chosen targets that the selected playbook is for."""
        chosen, own = self.home.chosen_names(), self._report.targets
        if own is None:
            return chosen
        if len(chosen) == len(self.home.overview.targets):
            return own  # may include this machine, which need not be in the inventory
        return list(filter(set(own).__contains__, chosen))

    def _file_label(self, path: str) -> str:
        return plain(Path(os.path.relpath(path, self.home.folder)).as_posix())

    def show_list(self) -> None:
        """Show the playbooks, and validate them if they changed."""
        self.home.validate_playbooks()
        paths = [str(path) for path in self.home.overview.playbooks]
        heading, *names = aligned(
            ["file", *map(self._file_label, paths)], self.home.app.size.width // 3
        )
        lines: list[Parts] = [[(f"{heading}  {'status':<14}tasks  name", "muted")]]
        for path, name in zip(paths, names, strict=True):
            report = self.home.reports.get(path)
            status, style = _status(report)
            summary = f"{len(report.tasks) or '-':>5}  {plain(report.name)}" if report else ""
            lines.append([(f"{name}  ", "bold"), (f"{status:<14}", style), (summary, "")])
        self.list_pane.frame(f"Playbooks ({len(paths)})")
        self.set_rows(paths, lines)

    def show_detail(self) -> None:
        """Show the choices for the selected playbook, its problems and its tasks."""
        self.detail.frame(self._file_label(self.selected) if self.selected else "")
        if not self.selected:
            self.detail.show([[("No YAML file in this project has a tasks list.", "muted")]])
            return
        report, choices, names = self._report, self.home.choices, self._names()
        count = f"{len(names)} of {len(self.home.overview.targets)}"
        tags = plain(", ".join(choices.tags.get(self.selected, ()))) or "all"
        available = plain(f"  available: {', '.join(report.tags)}") if report.tags else ""
        variables = plain(shlex.join(choices.variables.get(self.selected, ())))
        lines = [
            label("targets", [(count, "bold"), (f"  {join_names(names)}", "muted")]),
            label("tags", [(tags, "bold"), (available, "muted")]),
            *([label("variables", [(variables, "bold")])] if variables else []),
            [],
            *finding_lines(report.errors, "error"),
            *finding_lines(report.warnings, "warning"),
        ]
        for number, task in enumerate(report.tasks, 1):
            lines.append([(f"{number:>3}  ", "muted"), (plain(task), "")])
        self.detail.show(lines)

    def on_list_pane_opened(self) -> None:
        """Offer the three ways to run the selected playbook."""
        answers = [
            Answer("c", "Check: show what would change", self.action_check),
            Answer("r", "Review: check, then pick the changes to apply", self.action_review),
            Answer("a", "Apply: change everything that differs", self.action_apply),
        ]
        if self._command("check"):
            ChoiceDialog("Run", self._scope_lines(), *answers).open(self.home.app)

    def _prompt(self, name: str, hint: str, text: str, accept: Callable[[str], None]) -> None:
        """Prompt for a choice. If ``accept`` rejects it, explain why and keep the old one."""

        def submitted(answer: str | None) -> None:
            try:
                if answer is not None and answer != text:
                    accept(answer.strip())
            except (ConfigError, ValueError) as exc:
                self.notify(one_line(str(exc)), severity="error")
            self.show()

        if self.selected:
            self.home.app.push_screen(Prompt(name, plain(hint), text), submitted)

    def action_choose_targets(self) -> None:
        """Prompt for targets and groups, and mark them."""
        home, project = self.home, self.home.overview.project

        def accept(text: str) -> None:
            hosts = [] if text in ("", "all") else select(project, [text])
            home.choices.marked, home.choices.query = {host.name for host in hosts}, ""

        current = home.target_args(home.chosen_names())[-1].removeprefix("--target=")
        self._prompt("targets and groups", ", ".join(["all", *project.groups]), current, accept)

    def action_choose_tags(self) -> None:
        """Prompt for the tags to run or skip."""
        tags, path = self.home.choices.tags, self.selected

        def accept(text: str) -> None:
            tags[path] = [tag.strip() for tag in text.split(",") if tag.strip()]

        hint = "separated by commas; !TAG skips; empty runs all"
        self._prompt("tags", hint, ", ".join(tags.get(path, ())), accept)

    def action_variables(self) -> None:
        """Prompt for variables. A name without a value is a secret, asked for at the start."""
        variables, path = self.home.choices.variables, self.selected

        def accept(text: str) -> None:
            lexer = shlex.shlex(text, posix=True)
            lexer.whitespace_split, lexer.commenters = True, ""
            lexer.escape = ""  # keep the backslashes of Windows paths
            variables[path] = list(lexer)

        hint = "NAME=VALUE …, or just NAME to be asked for a secret"
        self._prompt("variables", hint, shlex.join(variables.get(path, ())), accept)

    async def action_edit(self) -> None:
        """Edit the playbook, at its first error if it has one."""
        if first := next((error for error in self._report.errors if error.file), None):
            await self.home.edit(first.file, first.line)
        elif self.selected:
            await self.home.edit(self.selected)

    def action_check(self) -> None:
        """Start a dry run."""
        if command := self._command("check"):
            self.home.app.start_run(command)

    def action_review(self) -> None:
        """Start a dry run that ends in the review."""
        if command := self._command("apply", "--review"):
            self.home.app.start_run(command)

    def action_apply(self) -> None:
        """Show the equivalent command line, and apply after confirmation."""
        home, command = self.home, self._command("apply")
        if not command:
            return
        line = shlex.join(["preflight", *command])
        shown = fit_width(plain(line), _MAX_COMMAND_CHARS).rstrip()
        lines: list[Parts] = [*self._scope_lines(), [], [("$ ", "muted"), (shown, "in")]]
        count = pluralize(len(self._names()), "target")
        answers = [
            # Not "a": a repeated key press must not confirm.
            Answer("y", f"Apply to {count}", lambda: home.app.start_run(command)),
            Answer(
                "c", "Copy the command", lambda: copy(home.app, line, home.folder / ".preflight")
            ),
        ]
        ChoiceDialog("Apply", lines, *answers).open(home.app)

    def _scope_lines(self) -> list[Parts]:
        names = join_names(self._names())
        environment = plain(self.home.overview.project.environment)
        where = (f" in {environment}" if environment else "", "warning")
        return [[(self._file_label(self.selected), "bold"), where, (f" on {names}", "")]]

    def _command(self, *verb: str) -> list[str]:
        """Return the command line for the current choices, or an empty list if nothing can run."""
        home, names = self.home, self._names()
        if not self.selected:
            return []
        if not names and home.chosen_names():
            self.notify("None of the selected targets is among the playbook's targets.")
            return []
        if not names:
            self.notify(f"No target is selected. Press {self.key('home.targets')} to select some.")
            return []
        path = display_path(self.selected)
        tags = home.choices.tags.get(self.selected, ())
        variables = home.choices.variables.get(self.selected, ())
        return [
            *verb,
            f"./{path}" if path.startswith("-") else path,
            *home.target_args(names),
            *(f"--skip-tags={tag[1:]}" if tag[0] == "!" else f"--tags={tag}" for tag in tags),
            *(f"--var={text}" if "=" in text else f"--secret-var={text}" for text in variables),
        ]


def _status(report: Report | None) -> Part:
    if report is None:
        return "◔ validating", "muted"
    if report.errors:
        return f"✗ {pluralize(len(report.errors), 'error')}", "error"
    if report.warnings:
        return f"! {pluralize(len(report.warnings), 'warning')}", "warning"
    return "✓ valid", "ok"
