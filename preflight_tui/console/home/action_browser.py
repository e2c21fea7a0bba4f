"""The actions tab: the built-in and the project's actions, each with a task to copy."""

from __future__ import annotations

import asyncio
from pathlib import Path
from typing import ClassVar

from preflight.engine.queries import find_actions, read_action
from preflight.errors import ConfigError
from preflight.project.actions import builtin_actions
from preflight.project.playbook.raw import RawAction
from preflight_tui.console.external import copy
from preflight_tui.console.home.base import HomeScreen
from preflight_tui.console.keys.table import bindings
from preflight_tui.console.panes.list_pane import ListPane
from preflight_tui.views.tasks.action_text import default_text, is_required, snippet, task_names
from preflight_tui.views.text.cells import aligned
from preflight_tui.views.text.parts import Parts
from preflight_tui.views.text.sanitize import one_line, plain


def load_actions(project: Path) -> dict[str, RawAction | ConfigError]:
    """Return each action that the project can use, or why it cannot be read."""
    actions: dict[str, RawAction | ConfigError] = {}
    try:
        refs = find_actions(project)
    except ConfigError as exc:
        refs, actions["remote actions"] = builtin_actions(), exc
    for ref in refs:
        try:
            actions[ref] = read_action(ref, project)
        except ConfigError as exc:
            actions[ref] = exc
    return actions


class ActionsScreen(HomeScreen):
    """Lists the actions, and shows how to use the selected one."""

    TAB = "actions"
    BINDINGS = bindings("actions")
    HINTS: ClassVar = {"home.copy": "copy the task", "nav.next": "pane", "home.reload": "reload"}

    def __init__(self) -> None:
        super().__init__()
        self.detail = ListPane(indent=6, id="detail")
        self.actions: dict[str, RawAction | ConfigError] = {}
        self._loaded_for: object = None

    def load(self) -> None:
        """Read the actions in the background, and show them."""

        async def read() -> None:
            self.actions = await asyncio.to_thread(load_actions, self.home.folder)
            self.show()

        self.run_worker(read, exclusive=True)

    def show_list(self) -> None:
        if self._loaded_for is not self.home.overview:
            self._loaded_for = self.home.overview
            self.load()
        heading, *names = aligned(["action", *map(plain, self.actions)], 36)
        lines: list[Parts] = [[(f"{heading}  description", "muted")]]
        for name, action in zip(names, self.actions.values(), strict=True):
            is_valid = isinstance(action, RawAction)
            note = (one_line(action.description), "") if is_valid else ("✗ invalid", "error")
            lines.append([(f"{name}  ", "bold"), note])
        self.list_pane.frame(f"Actions ({len(self.actions) or 'loading'})")
        self.set_rows(list(self.actions), lines)

    def show_detail(self) -> None:
        action = self.actions.get(self.selected)
        self.detail.frame(plain(self.selected))
        if isinstance(action, ConfigError):
            self.detail.show([[(one_line(str(problem)), "error")] for problem in action.problems])
        else:
            self.detail.show(_lines(self.selected, action) if action else [])

    def on_list_pane_opened(self) -> None:
        """Move to the details, so that they can be scrolled."""
        self.detail.focus()

    def action_copy(self) -> None:
        """Copy a task that uses the selected action."""
        action = self.actions.get(self.selected)
        lines = snippet(self.selected, action) if isinstance(action, RawAction) else []
        copy(self.home.app, "\n".join(lines), self.home.folder / ".preflight")


def _lines(ref: str, action: RawAction) -> list[Parts]:
    lines: list[Parts] = [[(one_line(action.description), "")], []] if action.description else []
    lines += [
        [(line, "muted" if line.lstrip().startswith("#") else "in")]
        for line in snippet(ref, action)
    ]
    if action.inputs:
        lines += [[], [("inputs", "muted")]]
    for name, spec in action.inputs.items():
        default = default_text(spec)
        note = f", {default}" if is_required(spec) else default and f" = {default}"
        lines.append(
            [
                (plain(f"  {name}"), "bold"),
                (plain(f" {spec.type or 'any'}{note}  "), "muted"),
                (one_line(spec.description), ""),
            ]
        )
    lines += [[], [("tasks", "muted")]]
    for number, name in enumerate(task_names(action), 1):
        lines.append([(f"{number:>3}  ", "muted"), (plain(name), "")])
    return lines
