"""Take machines out of service and put them back, or open the editor where that is done."""

from __future__ import annotations

import asyncio
from collections.abc import Sequence
from functools import partial

from preflight.errors import ConfigError
from preflight.project.root import CONFIG_NAME
from preflight_tui.console.actions.targets import join_names
from preflight_tui.console.home.launch import cautions, describe_targets, scope_line
from preflight_tui.console.home.session import Session
from preflight_tui.console.screens.dialogs import Answer, ChoiceDialog, Prompt, open_unasked
from preflight_tui.views.text.parts import Parts
from preflight_tui.views.text.sanitize import one_line, plain

_JOB = "out of service"


def take_out(home: Session, names: Sequence[str]) -> None:
    """Ask for a reason, and give it to those of the machines that are in service."""
    from preflight.out_of_service import hosts_in_other_file  # slow import

    names = [each.host.name for each in home.statuses(names) if not each.host.out_of_service]

    def submitted(text: str | None) -> None:
        if reason := (text or "").strip():
            _edit(home, names, reason)
        else:
            home.app.notify("Nothing was changed, because you gave no reason.")

    try:
        elsewhere = hosts_in_other_file(home.overview.project, names)
    except ConfigError as exc:
        _show_error(home, exc)
        return
    if elsewhere:
        _offer_editor(home, elsewhere[0], names)
    else:
        label = f"take {describe_targets(names)} out of service"
        home.app.push_screen(Prompt(label, "the reason, such as: new disk"), submitted)


def put_back(home: Session, names: Sequence[str]) -> None:
    """After a confirmation, remove the machines' marks."""
    lines: list[Parts] = [scope_line(home, "Resume runs and alerts", names), *cautions(home, names)]
    if len(names) == 1:
        reasons = (one_line(each.host.out_of_service) for each in home.statuses(names))
        lines += [[(f"Out of service: {reason}", "muted")] for reason in reasons]
    label = f"Put {describe_targets(names)} back in service"
    answer = Answer("dialog.yes", label, partial(_edit, home, names, ""))
    ChoiceDialog("Put back in service", lines, answer).open(home.app)


def _edit(home: Session, names: Sequence[str], reason: str) -> None:
    from preflight.out_of_service import NeedsEditorError, set_reason  # slow import

    async def edit() -> None:
        try:
            await asyncio.to_thread(set_reason, home.folder, names, reason)
        except NeedsEditorError as exc:
            open_unasked(home.app, partial(_offer_editor, home, exc.name, names))
        except (ConfigError, OSError) as exc:
            _show_error(home, exc)
        else:
            await home.reload()
            state = "out of service" if reason else "back in service"
            subject = f"{describe_targets(names)} {'is' if len(names) == 1 else 'are'}"
            home.app.notify(f"{subject} {state}. To tell your team, commit {CONFIG_NAME}.")

    if _JOB in home.jobs.activities:
        home.jobs.say_busy("Other machines are being edited.")
    else:
        home.jobs.start(_JOB, f"editing {CONFIG_NAME}", edit)


def _offer_editor(home: Session, name: str, selected: Sequence[str]) -> None:
    from preflight.out_of_service import how_to_edit  # slow import

    try:
        place = how_to_edit(home.overview.project, name)
    except ConfigError as exc:
        _show_error(home, exc)
        return
    file = home.playbook_label(place.file)
    lines: list[Parts] = [
        [(f"The console cannot make this change in {file}.", "")],
        [(plain(place.message), "bold")],
    ]
    if others := [other for other in selected if other != name]:
        lines.append([(f"Not changed either: {join_names(others)}.", "warning")])

    def edit() -> None:
        home.app.call_later(home.edit, place.file, place.line)

    answer = Answer("dialog.yes", f"Open the editor at line {place.line}", edit)
    ChoiceDialog("Edit the inventory", lines, answer, recommended=True).open(home.app)


def _show_error(home: Session, error: ConfigError | OSError) -> None:
    lines: list[Parts] = [[(plain(line), "")] for line in str(error).splitlines()]
    home.jobs.show_report("The inventory was not changed", lines)
