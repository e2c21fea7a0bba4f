"""A target's details on the home screen: its problems in full, and then short labelled facts.

The preview next to the list of machines shows :func:`cause_lines` and :func:`fact_lines`, and the
details screen shows :func:`detail_lines`. No error is stated twice: ``fact_lines`` leaves out
whatever ``cause_lines`` has already said. ``fleet.py`` defines the terms.
"""

from __future__ import annotations

from collections.abc import Collection, Iterator, Sequence
from typing import TYPE_CHECKING

from preflight.errors import Reason
from preflight.events import status_word
from preflight.history.findings import Assessment, Cause, Uncertainty
from preflight.history.halts import describe_halt
from preflight.status.answers import Condition, Configuration, condition_of, configuration_of
from preflight_tui.views.status import fleet
from preflight_tui.views.status.apps import app_details
from preflight_tui.views.status.fleet import ago
from preflight_tui.views.text.console_advice import for_console
from preflight_tui.views.text.parts import Part, Parts, label, text_of
from preflight_tui.views.text.sanitize import one_line, plain
from preflight_tui.views.text.wording import first_few

if TYPE_CHECKING:
    from preflight.history.target_history import Result
    from preflight.project.variables import Origin
    from preflight.status.targets import TargetStatus

_MAX_NAMED_TASKS = 3
_TASK_LABELS = {Cause.EDITED: "edited", Cause.SOURCES: "new files", Cause.UNCHECKED: "never ran"}


def _fact(name: str, value: Part, *notes: str) -> Parts:
    """Return a labelled line: a styled value, followed by the notes that are not empty."""
    return label(name, [value, (plain("".join(f" · {note}" for note in notes if note)), "muted")])


def cause_lines(status: TargetStatus, now: float) -> list[Parts]:
    """Say in full what is wrong. A failed task comes before the symptoms that it may explain."""
    lines: list[Parts] = []

    def add(name: str, text: str, style: str, *notes: str) -> None:
        """Add a line, unless its text repeats an earlier line or contains one."""
        text = one_line(for_console(text))
        stated = (line[1][0] for line in lines)
        if text and not any(text in other or other in text for other in stated):
            lines.append(_fact(name, (text, style), *notes))

    if status.host.out_of_service:
        return [_fact("reason", (one_line(status.host.out_of_service), "muted"))]
    if status.reachable is False:
        add("cause", status.sighting.error, "error")
    for each in status.uncertainties:
        if each.cause is Cause.DIED and each.is_failure:
            add("failed", fleet.describe(each, now), "error")
        elif each.is_failure:
            text = f"{fleet.subject_of(each)}: {each.detail or 'failed'}"
            add("failed", text, "error", each.playbook, ago(each.at, now) if each.at else "")
    for health in sorted(status.measured_verdicts, key=lambda each: each.verdict != "unhealthy"):
        if health.verdict == "unhealthy" and health.cause:
            add("cause", ": ".join(filter(None, (health.failed_check, health.cause))), "error")
        elif health.verdict == "unhealthy":
            add("cause", health.reason, "error")
        elif health.verdict != "healthy":
            add("cause", health.reason, "warning")
    if condition_of(status) is Condition.APP_DOWN:
        add("cause", fleet.app_problem(status), "error")
    return lines


def fact_lines(status: TargetStatus, now: float) -> list[Parts]:
    """Return what is known of a target, without repeating :func:`cause_lines`."""
    lines = [*_health_lines(status, now), *app_details(status, now)]
    configuration = configuration_of(status)
    if configuration is not Configuration.LOADING:
        checked = f"checked {ago(status.pending_at, now)}" if status.pending_at else ""
        answer = configuration.word, fleet.CONFIGURATION_STYLES[configuration]
        lines.append(_fact("playbooks", answer, checked))
    stated = [text_of(line) for line in cause_lines(status, now)]
    for each in status.uncertainties:
        is_stated = each.cause is Cause.NO_LOGIN and status.reachable is False
        if not (each.is_failure or is_stated or fleet.is_implied(each, status)):
            lines.append(_uncertainty_line(each, now))
    lines += [_fact("halt", (one_line(describe_halt(each)), "warning")) for each in status.halts]
    lines += _pending_lines(status, now)
    if change := status.last_change:
        who = f" by {plain(change.user)}" if change.user else ""
        commit = f"commit {fleet.commit_of(status)}" if change.commit else ""
        lines.append(_fact("applied", (ago(change.at, now) + who, ""), change.playbook, commit))
    if (result := status.last_result) is not None:
        line = _result_line(status, result, now)
        is_explained = result.reason == Reason.UNHEALTHY or any(
            each.is_failure and each.run_id == result.run_id for each in status.uncertainties
        )
        message = one_line(result.message)
        if message and (is_explained or any(message in text for text in stated)):
            # The run's message is the last part of the line, and is already shown as a cause.
            line.pop()
        lines.append(label("last run", line))
    return lines


def _health_lines(status: TargetStatus, now: float) -> Iterator[Parts]:
    condition, sighting = condition_of(status), status.sighting
    answer = condition.word, fleet.CONDITION_LOOKS[condition][1]
    at = fleet.condition_time(status)
    if status.reachable is False:
        seen = f"last seen {ago(sighting.seen_at, now)}" if sighting.seen_at else "never seen"
        yield _fact("health", answer, f"tried {ago(at, now)}", seen)
    elif condition is Condition.NOT_SEEN:
        yield _fact("health", ("not contacted yet", "muted"))
    elif condition is Condition.ONLINE:
        yield _fact("health", answer, ago(at, now), "no health check has run")
    else:
        health = status.measured_health
        source = health.playbook if health and condition is not Condition.APP_DOWN else ""
        yield _fact("health", answer, ago(at, now), source)
    for playbook, check in (status.assessment or Assessment()).new_health_checks.items():
        yield _fact("new check", (plain(check), ""), playbook, "has not run yet")


def _uncertainty_line(uncertainty: Uncertainty, now: float) -> Parts:
    if uncertainty.cause in _TASK_LABELS and uncertainty.tasks:
        tasks = plain(first_few(uncertainty.user_tasks, _MAX_NAMED_TASKS))
        return _fact(_TASK_LABELS[uncertainty.cause], (tasks, ""), uncertainty.playbook)
    if uncertainty.cause is Cause.MISSED:
        return _fact("missed", (fleet.fill_in(fleet.MISSED_APPLY, uncertainty, now), ""))
    text = fleet.describe(uncertainty, now)
    return _fact("refused" if uncertainty.cause is Cause.REFUSED else "to check", (text, ""))


def _pending_lines(status: TargetStatus, now: float) -> Iterator[Parts]:
    history, assessment = status.history, status.assessment or Assessment()
    if history.restart_cause:
        cause = f"pending for {plain(history.restart_cause)}"
        yield _fact("restart", (cause, "accent"), ago(history.restart_at, now))
    for each in assessment.ignored:
        yield _fact("ignored", (fleet.describe(each, now), ""))
    for playbook in assessment.awaited:
        yield _fact("pending", (plain(fleet.AWAITED.format(playbook)), "would"))
    for task in fleet.pending_tasks(assessment):
        yield _fact("pending", (plain(task.action or task.name), "would"), task.playbook)


def _result_line(status: TargetStatus, result: Result, now: float) -> Parts:
    changed = f"{result.changed_tasks} {status_word('changed', dry_run=result.mode == 'check')}"
    is_running = result.run_id == status.active_run
    return [
        ("running", "applying") if is_running else fleet.shown_outcome(result),
        (f" {ago(result.at, now)} · {plain(result.playbook)}", "muted"),
        (" · " + (one_line(result.message) or (changed if result.changed else "no changes")), ""),
    ]


def detail_lines(
    status: TargetStatus, variables: Sequence[Origin], own_facts: Collection[str], now: float
) -> list[Parts]:
    """Return a target's summary, variables, facts and history, with passwords masked.

    ``own_facts`` names the custom facts that the project defines now.
    """
    lines = [*cause_lines(status, now), *fact_lines(status, now)]
    for health in status.measured_verdicts:
        if health.verdict == "unhealthy" and health.journal:
            lines += [[], [("Journal", "title")], *([(plain(it), "")] for it in health.journal)]
    lines += [[], [("Variables", "title")]]
    for variable in variables:
        overridden = "".join(f", overrides {layer}" for layer, _ in variable.over)
        origin = (plain(f"  from {variable.layer}{overridden}"), "muted")
        lines += [[*line, origin] for line in _value_lines(variable.name, variable.value)]
    lines += _own_fact_lines(status, own_facts, now) if own_facts else []
    facts_at = status.sighting.facts_at
    age = ago(facts_at, now) if facts_at else "not gathered yet"
    lines += [[], [("Facts", "title"), (f"  {age}", "muted")]]
    for name, value in status.sighting.facts.items():
        lines += _value_lines(name, value)
    lines += [[], [("History", "title"), ("" if status.last_result else "  no runs", "muted")]]
    return lines + [
        [*_result_line(status, result, now), (f"  {plain(result.run_id)}", "muted")]
        for result in status.history.results
    ]


def _own_fact_lines(status: TargetStatus, names: Collection[str], now: float) -> list[Parts]:
    known, at = status.sighting.own_facts, status.sighting.own_facts_at
    times = status.sighting.own_fact_times
    age = f"{ago(at, now)}, by 'preflight facts'" if at else "a refresh reads those in columns"
    lines: list[Parts] = [[], [("Custom facts", "title"), (f"  {age}", "muted")]]
    for name in names:
        read: Parts = [(f"  {ago(times[name], now)}", "muted")] if name in times else []
        value = known.get(name, "not gathered yet")
        lines += [[*line, *read] for line in _value_lines(f"own.{name}", value)]
    return lines


def _value_lines(name: str, value: object) -> Iterator[Parts]:
    return (fleet.value_line(*leaf) for leaf in fleet.masked_leaves(name, value))
