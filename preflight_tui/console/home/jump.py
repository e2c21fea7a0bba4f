"""The palette's entries for a project: its jobs, targets, groups, playbooks, plugins and runs."""

from __future__ import annotations

import asyncio
from collections.abc import Iterator
from functools import partial
from typing import get_args

from preflight.errors import ConfigError
from preflight_tui.console.actions.palette import Command
from preflight_tui.console.home.launch import Verb, chosen_for, describe_targets, run_playbook
from preflight_tui.console.home.menu import jobs_for
from preflight_tui.console.home.session import Session
from preflight_tui.console.home.targets import TargetsScreen
from preflight_tui.console.keys.table import bound_actions
from preflight_tui.console.screens.runs import format_start
from preflight_tui.views.text.sanitize import plain
from preflight_tui.views.text.wording import pluralize


async def project_commands(home: Session) -> list[Command]:
    """Return the entries, in the order in which equally good matches are listed."""
    if not home.app.at_home:  # the files are watched only there
        await home.reload(force=False)
    plugins = await asyncio.to_thread(_plugins, home)
    return [*_inventory(home), *_playbooks(home), *_jobs(home), *plugins, *_runs(home)]


def _go(home: Session, tab: str, row: str = "") -> None:
    home.go(tab, row)
    if not home.app.at_home:
        home.app.action_home_screen()


def _inventory(home: Session) -> Iterator[Command]:
    def show_target(name: str) -> None:
        if all(status.host.name != name for status in home.listed_targets()):
            home.choices.query = ""
        _go(home, "targets", name)

    def show_group(name: str) -> None:
        home.choices.query = f"group:{name}"
        _go(home, "targets")

    hosts = [status.host for status in home.overview.targets]
    for group in home.overview.project.groups:
        size = pluralize(sum(group in host.groups for host in hosts), "machine")
        yield Command(plain(group), partial(show_group, group), f"group of {size}")
    for host in hosts:
        note = plain(f"machine {host.address}")
        yield Command(plain(host.name), partial(show_target, host.name), note)


def _playbooks(home: Session) -> Iterator[Command]:
    for path in map(str, home.overview.playbooks):
        name = home.playbook_label(path)
        yield Command(name, partial(_go, home, "playbooks", path), "playbook")
        names = chosen_for(home, path)
        scope = f"on {describe_targets(names)}"
        if path not in home.reports and len(names) > 1:  # its own targets are not known yet
            scope = f"on up to {len(names)} machines"
        for verb in get_args(Verb):
            yield Command(f"{verb} {name}", partial(run_playbook, home, verb, path), scope)


def _jobs(home: Session) -> Iterator[Command]:
    """Yield the jobs of the targets' menu, except those that are listed with a key of their own."""
    match home.app.screen_stack:
        case [*_, TargetsScreen() as screen, _]:  # directly below the palette
            names = home.in_service(home.marked_names() or [screen.selected])
            listed = bound_actions(screen)
        case _:
            return
    for key, label, job in jobs_for(home, names):
        if any(names) and key not in listed:
            yield Command(label, partial(job, home, names), f"on {describe_targets(names)}")


def _plugins(home: Session) -> list[Command]:
    from preflight.engine.queries import find_plugins  # imports much of the engine
    from preflight.plugins.discovery import PluginSearch

    try:
        found = find_plugins(PluginSearch(beside=home.executable_location), project=home.folder)
    except ConfigError:  # the plugins tab shows it
        return []
    return [
        Command(plain(plugin.name), partial(_go, home, "plugins", str(plugin.path)), "plugin")
        for plugin in found.plugins
    ]


def _runs(home: Session) -> Iterator[Command]:
    for run, is_live in home.overview.runs:
        state = "running" if is_live else "incomplete"
        if run.finished:
            state = run.finished.status
        note = f"run, {state}"
        if (started := run.started) is not None:
            when = format_start(started.ts, home.app.options.zone)
            note = f"{note}: {started.mode} {started.playbook}, {when}"
        yield Command(plain(run.run_id), partial(home.app.show_run, run.folder), plain(note))
