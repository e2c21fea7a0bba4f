"""Find the services that the playbooks keep running on some targets, and restart one."""

from __future__ import annotations

import asyncio
import json
from collections.abc import Sequence
from functools import partial

from preflight.status.targets import TargetStatus
from preflight_tui.console.actions.targets import join_names
from preflight_tui.console.home.background_exec import exec_as_root
from preflight_tui.console.home.health import run_health_checks
from preflight_tui.console.home.launch import cautions, describe_targets, scope_line
from preflight_tui.console.home.session import Session
from preflight_tui.console.home.validation import Service
from preflight_tui.console.screens.dialogs import Answer, ChoiceDialog
from preflight_tui.views.text.parts import Parts
from preflight_tui.views.text.sanitize import plain

_SETTLE_S = 10  # a service that is about to crash again looks healthy right after its start


def services_on(home: Session, names: Sequence[str]) -> dict[Service, list[str]]:
    """Return each watched service with the targets that have it, from the playbooks' reports."""
    owners: dict[Service, list[str]] = {}
    for status in home.statuses(names):
        if not _is_windows(status):
            name = status.host.name
            listed = (report.services.get(name, ()) for report in home.reports.values())
            for service in dict.fromkeys(service for each in listed for service in each):
                owners.setdefault(service, []).append(name)
    return owners


def _is_windows(status: TargetStatus) -> bool:
    """The plan cannot know this of a target that is reached over SSH."""
    info = status.sighting.info
    return info is not None and info.family == "windows"


def confirm_restart(
    home: Session, service: Service, names: Sequence[str], selected: Sequence[str]
) -> None:
    """After a confirmation, restart a service on ``names``, which are among the ``selected``."""
    label = plain(service.label)
    title, job = f"Restart {label}", f"restart {service} {names}"
    lines: list[Parts] = [scope_line(home, title, names), *cautions(home, names)]
    if len(names) > 1:
        lines.append([("All at once, without waves.", "")])
    if others := [name for name in selected if name not in names]:
        lines.append([(f"Left out, without this service: {join_names(others)}.", "muted")])
    subject = f"{label} on {describe_targets(names)}"
    params = {"name": service.unit, "state": "restarted"}
    if service.user:
        params["user"] = service.user

    async def work() -> None:
        module = ["--module=service", f"--params={json.dumps(params)}", "--apply"]
        failure = f"Could not restart {label}{' everywhere' if len(names) > 1 else ''}"
        if await exec_as_root(home, names, module, failure):
            home.app.notify(f"Restarted {subject}.")
            home.jobs.describe(job, f"waiting for {subject} to stay up")
            await asyncio.sleep(_SETTLE_S)
        home.jobs.describe(job, f"checking the health of {describe_targets(names)}")
        await run_health_checks(home, names)

    start = partial(home.jobs.start, job, f"restarting {subject}", work)
    answer = Answer("dialog.yes", f"Restart it on {describe_targets(names)}", start)
    ChoiceDialog("Restart a service", lines, answer).open(home.app)
