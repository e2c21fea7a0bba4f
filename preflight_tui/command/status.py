"""``status``: show the last known state of targets, without contacting any.

``preflight/status/`` computes the status from the records of past runs, and
``views/status/fleet.py`` words it. This file chooses the output format and the exit code. The JSON
and CSV fields are public, and are described in ``docs/reference/status.md``.
"""

from __future__ import annotations

import sys
import time
from argparse import ArgumentParser, Namespace
from datetime import datetime
from pathlib import Path

from msgspec import Struct, structs

from preflight.errors import EXIT_FAILED, EXIT_OK, EXIT_PENDING, ConfigError
from preflight.history.findings import Assessment, Uncertainty
from preflight.history.past_runs import project_runs
from preflight.plugins.discovery import PluginSearch
from preflight.project.inventory.loader import find_project, select, split_by_service
from preflight.status.answers import condition_of, configuration_of
from preflight.status.state import state_of
from preflight.status.targets import TargetStatus, fleet_status
from preflight_tui.command.shared.flags import (
    add_output_flags,
    add_plugin_flags,
    add_targets_argument,
)
from preflight_tui.command.shared.formats.spreadsheet import print_csv
from preflight_tui.command.shared.signals import run_until_signal
from preflight_tui.command.shared.terminal.printing import print_error, print_json, print_table
from preflight_tui.views.status import fleet
from preflight_tui.views.text.command_line import typed
from preflight_tui.views.text.commits import describe_last_change
from preflight_tui.views.text.parts import text_of
from preflight_tui.views.text.sanitize import plain

_MAX_REASONS = 2


def add_arguments(parser: ArgumentParser) -> None:
    """Add the command's arguments."""
    add_targets_argument(parser)
    parser.add_argument(
        "--exit-code",
        action="store_true",
        help="exit with 4 if changes are pending, else with 1 if a target is unhealthy or unknown",
    )
    parser.add_argument(
        "--downtime",
        metavar="PERIOD",
        help="show how long watch found each target down, in a period such as 30d or 2027-03",
    )
    add_plugin_flags(parser)
    add_output_flags(parser, outputs=("text", "json", "csv", "html", "prometheus"))


def run(args: Namespace) -> int:
    """Print one row or JSON object for each target."""
    if args.downtime is not None:
        return _show_downtime(args)
    from preflight.status.assessment import assess  # slow import

    project = find_project(Path.cwd())
    selectors = [*args.targets, *args.target]
    hosts = select(project, selectors)
    targets = fleet_status(project.folder, hosts, project_runs(project.folder))
    plugins = PluginSearch(extra=args.plugin_dir, only_extra=args.plugin_dir_only)
    assessments = run_until_signal(assess(project, targets, plugins))
    targets = [structs.replace(item, assessment=assessments[item.host.name]) for item in targets]
    if args.output == "json":
        print_json([_fields(status) for status in targets])
    elif args.output == "csv":
        rows = [_csv_row(status, time.time()) for status in targets]
        print_csv([*rows[0]] if rows else ["target"], rows)
    elif args.output == "html":
        from preflight_tui.command.shared.formats.status_page import status_page

        sys.stdout.buffer.write(status_page(project, targets, time.time()))
    elif args.output == "prometheus":
        from preflight.watch.metrics import exposition

        sys.stdout.buffer.write(exposition(project, targets, time.time()))
    else:
        _print_text(targets, time.time())
    in_service = {host.name for host in split_by_service(project, selectors, hosts)[0]}
    counted = [status for status in targets if status.host.name in in_service]
    if not args.exit_code or all(map(_is_sound, counted)):
        return EXIT_OK
    return EXIT_PENDING if any(status.needs_apply for status in counted) else EXIT_FAILED


def _show_downtime(args: Namespace) -> int:
    from preflight_tui.command.shared.formats.downtime import parse_period, print_downtime

    if args.exit_code or args.output in ("html", "prometheus"):
        flag = "--exit-code" if args.exit_code else f"--output {args.output}"
        raise ConfigError(f"--downtime only prints text, json or csv: omit it or {flag}")
    period = parse_period(args.downtime, int(time.time()))
    project, selectors = find_project(Path.cwd()), [*args.targets, *args.target]
    print_downtime(project, selectors, period, args.output)
    return EXIT_OK


def _is_sound(status: TargetStatus) -> bool:
    """Return whether ``--exit-code`` finds nothing wrong with a target."""
    return status.pending == 0 and (status.health is None or status.health.verdict == "healthy")


def _print_text(targets: list[TargetStatus], now: float) -> None:
    is_alone = len(targets) == 1
    limit = None if is_alone else _MAX_REASONS
    rows: list[list[str]] = []
    for status in targets:
        reasons = fleet.reasons_for(status, now, limit, explains_halts=is_alone)
        # On a terminal, each reason gets its own row. In a pipe, a target has only one row.
        first, *more = reasons if reasons and sys.stdout.isatty() else ["; ".join(reasons)]
        answers = condition_of(status).word, configuration_of(status).word
        rows.append([status.host.name, *answers, fleet.describe_applied(status, now), first])
        rows += [["", "", "", "", reason] for reason in more]
    names = ["target", "health", "playbooks", "applied", "reason"]
    # Leave out the column APPLIED if it is empty.
    if not any(row[3] for row in rows):
        for row in (names, *rows):
            del row[3]
    print_table(names, rows, wrap=True)
    sys.stdout.flush()  # so that the totals come last where both streams are captured
    if is_alone and (change := targets[0].last_change):
        print_error(describe_last_change(change))  # stdout has only the table
    for explanation in [] if is_alone else fleet.halt_explanations(targets):
        print_error(explanation)
    for answer, totals in fleet.totals(targets).items():
        if totals:
            print_error(f"{answer}: {', '.join(text_of(total.parts) for total in totals)}")
    for playbook in _with_unknown_health(targets):
        print_error(f"To check the unknown health: {typed(['health', playbook])}")
    for run_id in sorted({status.active_run for status in targets if status.active_run_waits}):
        print_error(f"To let the rollout go on, or halt it: preflight-tui attach {plain(run_id)}")


def _with_unknown_health(targets: list[TargetStatus]) -> list[str]:
    """Return the playbooks whose verdict is unknown on a target that may answer."""
    online = (status for status in targets if status.reachable is not False)
    in_service = (status for status in online if not status.host.out_of_service)
    verdicts = (health for status in in_service for health in status.verdicts)
    return sorted({health.playbook for health in verdicts if health.verdict == "unknown"})


def _csv_row(status: TargetStatus, now: float) -> dict[str, object]:
    seen_at, change = status.sighting.seen_at, status.last_change
    edits = None
    if change and change.commit:
        edits = "yes" if change.has_edits else "no"
    apply = next((each for each in status.history.results if each.mode == "apply"), None)
    return {
        "target": status.host.name,
        "state": state_of(status).word,
        "reason": fleet.reason_for(status, now, _MAX_REASONS),
        "health": status.verdict,
        "groups": ", ".join(status.host.groups),
        "system": status.system,
        "last seen": datetime.fromisoformat(seen_at) if seen_at else None,
        "last apply": datetime.fromisoformat(apply.at) if apply else None,
        "its playbook": apply.playbook if apply else None,
        "its result": fleet.describe_outcome(apply)[0] if apply else None,
        "last change": datetime.fromisoformat(change.at) if change else None,
        "changed by": change.user if change else None,
        "commit": change.commit if change else None,
        "uncommitted edits": edits,
    }


def _playbooks(assessment: Assessment) -> dict[str, object]:
    playbooks: dict[str, object] = {}
    for path, at in assessment.playbooks.items():
        pending = {task.key: task.name for task in assessment.pending if task.playbook == path}
        reasons = [each for each in assessment.uncertainties if each.playbook == path]
        unknown = sorted({key for reason in reasons for key in reason.tasks} - pending.keys())
        playbooks[path] = {"at": at or None, "pending": pending, "unknown": unknown}
    return playbooks


def _without(value: Struct | None, *internal: str) -> dict[str, object] | None:
    """Return a struct's fields for JSON, without the ``internal`` ones."""
    if value is None:
        return None
    return {name: field for name, field in structs.asdict(value).items() if name not in internal}


def _reason(uncertainty: Uncertainty) -> dict[str, object]:
    fields = _without(uncertainty, "is_tolerated", "action", "waits", "actions") or {}
    return {name: None if value == "" else value for name, value in fields.items()}


def _fields(status: TargetStatus) -> dict[str, object]:
    sighting, history = status.sighting, status.history
    assessment = status.assessment or Assessment()
    restart = {"task": history.restart_cause, "at": history.restart_at}
    return {
        "name": status.host.name,
        "state": state_of(status),
        "condition": condition_of(status),
        "configuration": configuration_of(status),
        "out_of_service": status.host.out_of_service or None,
        "groups": status.host.groups,
        "system": status.system or None,
        "reachable": status.reachable,
        "contact": status.contact,
        "error": sighting.error or None,
        "contacted_at": sighting.checked_at or None,
        "seen_at": sighting.seen_at or None,
        "active_run": status.active_run or None,
        "last_result": _without(status.last_result, "reason", "changed_steps"),
        "last_change": status.last_change,
        "pending": status.pending,
        "playbooks": _playbooks(assessment),
        "reasons": [_reason(each) for each in (*assessment.uncertainties, *assessment.ignored)],
        "halts": status.halts,
        "restart_due": restart if history.restart_cause else None,
        "health": _without(
            status.health,
            "check_keys",
            "failed_check",
            "cause",
            "is_unreachable",
            "is_awaited",
            "is_closed",
            "follows_change",
            "journal",
        ),
    }
