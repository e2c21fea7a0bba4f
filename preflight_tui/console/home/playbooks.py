"""The playbooks tab: choose targets, tags and variables, then check, review or apply."""

from __future__ import annotations

import shlex
from collections import Counter
from collections.abc import Callable, Iterator
from typing import ClassVar

from preflight.errors import ConfigError
from preflight.plugins.descriptors import DescriptorCache
from preflight.project.inventory.loader import host_selector, select
from preflight.warnings import Warn
from preflight_tui.console.actions.targets import join_names
from preflight_tui.console.home.base import HomeScreen
from preflight_tui.console.home.launch import Verb, chosen_for, run_playbook, scope_line
from preflight_tui.console.home.new_playbook import ask_for_playbook
from preflight_tui.console.home.problems import finding_lines
from preflight_tui.console.home.validation import Report
from preflight_tui.console.keys.table import Key, bindings
from preflight_tui.console.screens.dialogs import Answer, ChoiceDialog, Prompt
from preflight_tui.console.screens.picker import Choice, Picker
from preflight_tui.views.status.fleet import value_line
from preflight_tui.views.text.cells import aligned
from preflight_tui.views.text.parts import Part, Parts, label
from preflight_tui.views.text.sanitize import one_line, plain
from preflight_tui.views.text.wording import pluralize


class PlaybooksScreen(HomeScreen):
    """Lists the project's playbooks with their validation status."""

    TAB = "playbooks"
    BINDINGS = bindings("playbooks")
    HINTS: ClassVar = {
        "home.check": "check",
        "home.review": "review",
        "home.apply": "apply",
        "home.choose_targets": "machines",
        "home.choose_tags": "tags",
        "home.edit": "edit",
        "home.new_playbook": "new",
        "home.variables": "vars",
    }

    _is_asking_for_variables = False
    _shows_steps = False
    _descriptors_modified_ns = 0

    @property
    def _report(self) -> Report:
        return self.home.reports.get(self.selected) or Report()

    def hints(self) -> list[Key]:
        keys = {key.id: key for key in super().hints()}
        if len(self.home.overview.playbooks) <= 1:  # a new project
            keys["home.new_playbook"] = keys["home.new_playbook"]._replace(rank=0)
        return list(keys.values())

    def on_screen_resume(self) -> None:
        """Validate again if a report lacks a plugin's params, and a plugin was started since."""
        before = self._descriptors_modified_ns
        self._descriptors_modified_ns = DescriptorCache().modified_ns()
        warnings = (each for report in self.home.reports.values() for each in report.warnings)
        lacks_params = any(Warn.PARAMS_NOT_VALIDATED in each.message for each in warnings)
        if lacks_params and self._descriptors_modified_ns != before:
            self.run_worker(self.home.reload)

    def show_list(self) -> None:
        """Show the playbooks, and validate them if they changed."""
        self.home.validate_playbooks()
        paths = [str(path) for path in self.home.overview.playbooks]
        heading, *names = aligned(
            ["file", *map(self.home.playbook_label, paths)], self.home.app.size.width // 3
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
        self.detail.frame(self.home.playbook_label(self.selected) if self.selected else "")
        if not self.selected:
            new = self.detail.hint("home.new_playbook", "creates a playbook.", "muted")
            self.detail.show([[("No YAML file in this project has a tasks list. ", "muted"), new]])
            return
        report, choices = self._report, self.home.choices
        if self._is_asking_for_variables and report.variables:
            self.detail.frame(f"Variables of {self.home.playbook_label(self.selected)}")
            self.detail.show([value_line(*each) for each in report.variables.items()])
            return
        names = chosen_for(self.home, self.selected)
        count = f"{len(names)} of {len(self.home.overview.targets)}"
        tags = plain(", ".join(choices.tags.get(self.selected, ()))) or "all"
        available = plain(f"  available: {', '.join(report.tags)}") if report.tags else ""
        variables = plain(shlex.join(choices.variables.get(self.selected, ())))
        lines = [
            label("machines", [(count, "bold"), (f"  {join_names(names)}", "muted")]),
            label("tags", [(tags, "bold"), (available, "muted")]),
            *([label("variables", [(variables, "bold")])] if variables else []),
            [],
            *finding_lines(report.errors, "error"),
            *finding_lines(report.warnings, "warning"),
        ]
        self.detail.show([*lines, *self._task_lines(report)])

    def _task_lines(self, report: Report) -> Iterator[Parts]:
        key, verb = ("home.fold", "hides") if self._shows_steps else ("home.unfold", "shows")
        hint = [("  ", ""), self.detail.hint(key, f"{verb} its steps", "muted")]
        for index, task in enumerate(report.tasks):
            steps = report.steps.get(index, [])
            yield [(f"{index + 1:>3}  ", "muted"), (plain(task), ""), *(hint if steps else [])]
            if self._shows_steps:
                yield from ([(f"       {plain(step)}", "muted")] for step in steps)

    def action_steps(self, shown: bool) -> None:
        """Show or hide the steps of all actions."""
        self._shows_steps = shown
        self.show_detail()

    def on_list_pane_opened(self) -> None:
        """Offer the three ways to run the selected playbook."""
        answers = [
            Answer("home.check", "Check: show what would change", self.action_check),
            Answer(
                "home.review", "Review: check, then pick the changes to apply", self.action_review
            ),
            Answer("home.apply", "Apply: change everything that differs", self.action_apply),
        ]
        if path := self.selected:
            scope = scope_line(
                self.home, self.home.playbook_label(path), chosen_for(self.home, path)
            )
            ChoiceDialog("Run", [scope], *answers).open(self.home.app)

    def _accept(self, change: Callable[[], None]) -> None:
        """Change a choice. If that fails, explain why and keep the old one."""
        try:
            change()
        except (ConfigError, ValueError) as exc:
            self.notify(one_line(str(exc)), severity="error")
        self.show()

    def _pick(self, picker: Picker, accept: Callable[[list[str]], None]) -> None:
        def picked(values: list[str] | None) -> None:
            if values is not None:
                self._accept(lambda: accept(values))

        if self.selected:
            self.home.app.push_screen(picker, picked)

    def action_choose_targets(self) -> None:
        """Pick targets and groups, and mark them."""
        home, project = self.home, self.home.overview.project

        def accept(selectors: list[str]) -> None:
            hosts = [] if selectors in ([], ["all"]) else select(project, [",".join(selectors)])
            home.choices.marked, home.choices.query = {host.name for host in hosts}, ""

        sizes = Counter(group for host in project.hosts for group in host.groups)
        choices = [
            Choice("all", "all", pluralize(len(home.overview.targets), "machine")),
            *(Choice(name, name, f"group of {sizes[name]}") for name in project.groups),
            *(
                Choice(host_selector(project, host.name), host.name, host.address)
                for host in project.hosts
            ),
        ]
        current = home.target_args(home.chosen_names())[-1].removeprefix("--target=")
        is_narrowed = current and (home.choices.marked or home.choices.query)
        ticked = current.split(",") if is_narrowed else []
        self._pick(Picker("Machines and groups", choices, ticked), accept)

    def action_choose_tags(self) -> None:
        """Pick the tags to run or skip."""
        tags, path = self.home.choices.tags, self.selected

        def accept(values: list[str]) -> None:
            tags[path] = [tag.strip() for tag in ",".join(values).split(",") if tag.strip()]

        ticked = tags.get(path, [])
        names = dict.fromkeys([*self._report.tags, *(tag.removeprefix("!") for tag in ticked)])
        choices = [Choice(name, name) for name in names]
        self._pick(Picker("Tags: [x] runs, [!] skips", choices, ticked, can_exclude=True), accept)

    def action_variables(self) -> None:
        """Prompt for variables. A name without a value is a secret, asked for at the start."""
        variables, path = self.home.choices.variables, self.selected
        current = shlex.join(variables.get(path, ()))

        def accept(text: str) -> None:
            lexer = shlex.shlex(text, posix=True)
            lexer.whitespace_split, lexer.commenters = True, ""
            lexer.escape = ""  # keep the backslashes of Windows paths
            variables[path] = list(lexer)

        def submitted(text: str | None) -> None:
            self._is_asking_for_variables = False
            self.show_detail()
            if text is not None and text != current:
                self._accept(lambda: accept(text))

        if path:
            self._is_asking_for_variables = True
            self.show_detail()
            self.detail.action_edge(-1)
            hint = "NAME=VALUE …, or just NAME to be asked for a secret"
            self.home.app.push_screen(Prompt("variables", hint, current), submitted)

    async def action_edit(self) -> None:
        """Edit the playbook, at its first error if it has one."""
        if first := next((error for error in self._report.errors if error.file), None):
            await self.home.edit(first.file, first.line)
        elif self.selected:
            await self.home.edit(self.selected)

    def action_new_playbook(self) -> None:
        """Create a playbook, and edit it."""
        ask_for_playbook(self.home)

    def action_check(self) -> None:
        """Start a dry run."""
        self._run("check")

    def action_review(self) -> None:
        """Start a dry run that ends in the review."""
        self._run("review")

    def action_apply(self) -> None:
        """Show the equivalent command line, and apply after confirmation."""
        self._run("apply")

    def _run(self, verb: Verb) -> None:
        if self.selected:
            run_playbook(self.home, verb, self.selected)


def _status(report: Report | None) -> Part:
    if report is None:
        return "◔ validating", "muted"
    if report.errors:
        return f"✗ {pluralize(len(report.errors), 'error')}", "error"
    if report.warnings:
        return f"! {pluralize(len(report.warnings), 'warning')}", "warning"
    return "✓ valid", "ok"
