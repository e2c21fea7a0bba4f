"""The screens of the project, by name."""

from __future__ import annotations

from collections.abc import Callable
from pathlib import Path

from preflight.parsing.source import pause_collector
from preflight.records.columns import read_columns
from preflight_tui.console.actions.jobs import Jobs
from preflight_tui.console.home.live import Live
from preflight_tui.console.home.model import load_overview
from preflight_tui.console.home.playbooks import PlaybooksScreen
from preflight_tui.console.home.problems import BrokenProjectScreen
from preflight_tui.console.home.runs import ProjectRunsScreen
from preflight_tui.console.home.session import Session
from preflight_tui.console.home.targets import TargetsScreen
from preflight_tui.console.home.welcome import WelcomeScreen
from preflight_tui.console.interface import Console
from preflight_tui.console.screens.frame import BaseScreen


def _plugins_screen() -> BaseScreen:
    # This imports much of the engine.
    from preflight_tui.console.home.plugins import ProjectPluginsScreen

    return ProjectPluginsScreen()


def _actions_screen() -> BaseScreen:
    from preflight_tui.console.home.action_browser import ActionsScreen  # slow import

    return ActionsScreen()


def _changes_screen() -> BaseScreen:
    from preflight_tui.console.home.changes import ChangesScreen  # slow import

    return ChangesScreen()


SCREENS: dict[str, Callable[[], BaseScreen]] = {
    "targets": TargetsScreen,
    "broken": BrokenProjectScreen,
    "welcome": WelcomeScreen,
    "playbooks": PlaybooksScreen,
    "plugins": _plugins_screen,
    "runs": ProjectRunsScreen,
    "actions": _actions_screen,
    "changes": _changes_screen,
}


def open_project(app: Console, jobs: Jobs) -> Session:
    """Load the project of the working directory."""
    with pause_collector():
        home = Session(app, jobs, load_overview(Path.cwd(), quick=True), SCREENS, Live)
    home.choices.columns = read_columns(home.folder)
    return home
