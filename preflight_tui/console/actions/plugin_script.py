"""Open a plugin's script in the operator's editor."""

from __future__ import annotations

from pathlib import Path

from textual.app import App

from preflight.events import TaskSource
from preflight_tui.console.actions.fix import is_bundle
from preflight_tui.console.actions.task_source import open_editor
from preflight_tui.console.interface import Console, display_path
from preflight_tui.console.keys.table import key_name
from preflight_tui.views.text.sanitize import plain

_HEAD_BYTES = 256  # the header of every binary format has a NUL within these


def edit_in_run(app: Console, name: str) -> None:
    """Open the script of one of the open run's plugins."""
    plugins = app.store.plugins
    path = plugins.path_of(name)
    if not path:
        app.notify(f"No file was found for {name}." if name else "No plugin is selected.")
    elif is_bundle(app):
        app.notify("This run used a bundle. Edit its project, and stage the bundle again.")
    elif edit_script(app, Path(path), is_from_git=plugins.is_from_git(path)):
        key = key_name("plugin.inspect", app.key_overrides)
        app.notify(f"Press {key} to start {name} as its file is now.")


def edit_script(app: App[int], path: Path, *, is_from_git: bool) -> bool:
    """Open a plugin's file, or say why not. Return whether the editor started."""
    shown = plain(display_path(path))
    if is_from_git:
        app.notify("This plugin comes from Git. Edit its repository, and pin the new commit.")
        return False
    try:
        with path.open("rb") as file:
            is_compiled = b"\0" in file.read(_HEAD_BYTES)
    except OSError as exc:
        app.notify(f"{shown} cannot be opened: {exc.strerror}", severity="error")
        return False
    if is_compiled:
        app.notify(f"{shown} is a compiled program. Edit its source, and build it again.")
        return False
    return open_editor(app, TaskSource(key="", file=str(path), line=0))
