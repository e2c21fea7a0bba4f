"""The first screen outside a project, which offers the demo and a new project."""

from __future__ import annotations

from typing import ClassVar

from preflight_tui.console.home.base import HomeScreen
from preflight_tui.console.keys.table import bindings
from preflight_tui.console.panes.hints import key_hint
from preflight_tui.views.text.parts import Parts

_PURPOSE = "preflight sets up kiosks, signage and exhibit PCs over SSH or WinRM."
_OPTIONS = {
    "demo": (
        "Explore the demo",
        "A short tour of 24 simulated kiosks: follow a run, cancel a slow task,",
        "read why a plugin failed, and watch a rollout stop.",
        "It contacts no other machine and writes nothing here.",
    ),
    "init": (
        "Create a project in this folder",
        "Writes preflight.yml, a playbook to try on this machine, and schemas",
        "for completion in your editor. Existing files are kept.",
    ),
}


class WelcomeScreen(HomeScreen):
    """Replaces the targets tab in a folder without a project."""

    BINDINGS = bindings("welcome")
    HINTS: ClassVar = {"nav.open": "choose", "home.demo": "demo", "home.init": "new project"}

    def show_list(self) -> None:
        lines: list[Parts] = [[(_PURPOSE, "")]]
        for name, (title, *_) in _OPTIONS.items():
            lines.append([(f"{self.key(f'home.{name}'):<3}", "key"), (title, "bold")])
        self.list_pane.frame("Welcome · no project in this folder yet")
        self.set_rows(list(_OPTIONS), lines)

    def show_detail(self) -> None:
        """Describe the selected option."""
        title, *text = _OPTIONS[self.selected]
        lines: list[Parts] = [[(line, "")] for line in text]
        if self.selected == "init":
            lines += [[], [("$ ", "muted"), ("preflight-tui init", "in")]]
        self.detail.frame(title)
        self.detail.show(lines)

    async def on_list_pane_opened(self) -> None:
        """Run the selected option."""
        await self.run_action(self.selected)

    def action_demo(self) -> None:
        """Open the demo fleet."""
        from preflight_tui.console.home.demo_tour import open_demo  # slow import

        open_demo(self.home)

    def action_init(self) -> None:
        """Create a project in the working directory and open it."""
        home = self.home

        async def create() -> None:
            result = await home.jobs.run_command(["init"])
            if result.code:
                home.jobs.show_failure("The project was not created", result)
                return
            await home.reload()
            add = key_hint(home.app, "home.add", "adds a machine; ")
            check = key_hint(home.app, "home.check", "checks it.")
            home.app.toast([("Project created. Here, ", ""), add, check])

        home.jobs.start("init", "creating the project", create)
