"""Format and filter the status of targets, for the home screen and ``status``.

A :class:`TargetStatus` (``preflight/status/targets.py``) is worded here as three things:

- its *condition*, the HEALTH column: does the machine work?
- its *configuration*, the PLAYBOOKS column: is it up to date?
- its *reasons*, which explain both. :func:`reasons_for` lists them, the most urgent first.

An *uncertainty* is one reason why some tasks are not known to be up to date, such as an edit or a
failure. ``_CAUSES`` has the wording for each. :func:`matching` implements the home screen's filter.
"""

from __future__ import annotations

import os
import time
from collections import Counter
from collections.abc import Callable, Iterator, Mapping, Sequence
from typing import TYPE_CHECKING, cast

from preflight.errors import Reason
from preflight.events import HaltNotice, RolloutChanged, to_json
from preflight.events.masking import MASK
from preflight.events.masking.names import is_sensitive_name
from preflight.history.findings import Assessment, Cause, PendingTask, Uncertainty
from preflight.history.halts import describe_halt_with_fix, one_notice_for_each_halt
from preflight.status.answers import Condition, Configuration, condition_of, configuration_of
from preflight.status.state import State, state_of
from preflight_tui.views.logs.search import Term, parse_query
from preflight_tui.views.text.cells import padded
from preflight_tui.views.text.clock import parse_timestamp
from preflight_tui.views.text.parts import Item, Part, Parts
from preflight_tui.views.text.sanitize import one_line, plain
from preflight_tui.views.text.wording import first_few, pluralize

if TYPE_CHECKING:
    from preflight.history.target_history import Health, Result
    from preflight.status.targets import TargetStatus

CONDITION_LOOKS = {
    Condition.UNHEALTHY: ("✗", "error"),
    Condition.APP_DOWN: ("✗", "error"),
    Condition.NO_LOGIN: ("✗", "error"),
    Condition.OFFLINE: ("✗", "error"),
    Condition.UNKNOWN: ("?", "warning"),
    Condition.NOT_SEEN: ("·", "muted"),
    Condition.ONLINE: ("✓", "ok"),
    Condition.CLOSED: ("·", "muted"),
    Condition.HEALTHY: ("✓", "ok"),
    Condition.OUT_OF_SERVICE: ("·", "muted"),
}
"""The symbol and the style of each condition."""
CONFIGURATION_STYLES = {
    Configuration.FAILED: "error",
    Configuration.PAUSED: "accent",
    Configuration.RUNNING: "checking",
    Configuration.NEWER: "warning",
    Configuration.BEHIND: "would",
    Configuration.PENDING: "would",
    Configuration.UNKNOWN: "in",
    Configuration.EDITED: "in",
    Configuration.UNCHECKED: "in",
    Configuration.LOADING: "muted",
    Configuration.UP_TO_DATE: "muted",
    Configuration.LEFT_OUT: "muted",
}

_CONDITION_RANKS = {each: rank for rank, each in enumerate(Condition)}
_CONFIGURATION_RANKS = {each: rank for rank, each in enumerate(Configuration)}
_COMMIT_CHARS = 7
_STALE_AFTER_S = 86400  # from then on, a row says how old its evidence is
_MAX_NAMED_TASKS = 3
_UNITS = (
    ("year", 365 * 86400),
    ("week", 7 * 86400),
    ("day", 86400),
    ("hour", 3600),
    ("minute", 60),
)
_CUT_SHORT = {
    "unreachable": "failed to reach it",
    "cancelled": "was cancelled",
    "unfinished": "died",
}

AWAITED = "the rollout of {} stopped before this machine: after any fix, apply again"
_STOPPED_ROLLOUT = "the rollout of {} has stopped: after any fix, apply again"
_OUTDATED_READING = "the task {task!r} needs a check: {detail}"
MISSED_APPLY = "the apply of {playbook} at {time}"
_CAUSES = {
    Cause.INVALID: "{playbook} cannot be loaded: {detail}",
    Cause.NEWER_COMMIT: "{detail}, which is not in this checkout: pull it",
    Cause.DIED: "the run of {playbook} at {time} died",
    Cause.MISSED: f"missed {MISSED_APPLY}",
    Cause.NO_LOGIN: "{detail}",
    Cause.REFUSED: "{playbook} {detail}",
    Cause.FAILED: '{detail}, in "{task}"',
    Cause.CANCELLED: "{task} was cancelled during its change",
    Cause.RUNNING: "{playbook} is running",
    Cause.APPLIED_ELSEWHERE: "{detail} has applied this commit; not checked from here",
    Cause.EDITED: "{playbook} was edited",
    Cause.SOURCES: "a source file or plugin of {playbook} has changed",
    Cause.VARIABLES: "{playbook} last ran with other variables or secrets",
    Cause.ADDRESS: "{playbook} last ran with another address or login",
    Cause.OVERWRITTEN: "{task} may have been undone by {detail}",
    Cause.UNVERIFIED: "{playbook} needs a check after its last run",
    Cause.UNCHECKED: "{playbook} has tasks that never ran from here",
    Cause.RESTART: "a reboot is pending",
}
# Words of the filter besides the states. Each tests one fact, whatever the target's state is.
_FACTS: dict[str, Callable[[TargetStatus], object]] = {
    "up": lambda status: status.reachable,
    "up_to_date": lambda status: configuration_of(status) is Configuration.UP_TO_DATE,
    "to_apply": lambda status: configuration_of(status).needs_apply,
    "to_check": lambda status: configuration_of(status).needs_check,
    "down": lambda status: status.contact == "down",
    "nologin": lambda status: status.contact == "no_login",
    "unseen": lambda status: status.reachable is None,
    "healthy": lambda status: (
        status.measured_health and status.measured_health.verdict == "healthy"
    ),
    "unhealthy": lambda status: status.verdict == "unhealthy",
    "drifted": lambda status: status.needs_apply,
    "unknown": lambda status: status.uncertainties or status.verdict == "unknown",
    "restart": lambda status: status.history.restart_cause,
    "running": lambda status: (
        (status.active_run and not status.is_awaited_by_apply) or state_of(status) is State.RUNNING
    ),
    "failed": lambda status: _ended_as(status, "failed", "refused", "unfinished"),
    "changed": lambda status: status.last_result and status.last_result.changed,
    "unreachable": lambda status: status.reachable is False or _ended_as(status, "unreachable"),
    "cancelled": lambda status: _ended_as(status, "cancelled"),
}
_STATE_NAMES = frozenset(each.value for each in (*State, *Condition, *Configuration))


def _age(timestamp: str, now: float) -> tuple[int, str]:
    """Return the time since ``timestamp`` in its largest unit, or 0 below a minute."""
    seconds = now - parse_timestamp(timestamp)
    ages = ((int(seconds // length), unit) for unit, length in _UNITS if seconds >= length)
    return next(ages, (0, ""))


def format_age(timestamp: str, now: float) -> str:
    """Format the time since ``timestamp`` as ``now``, ``5m``, ``3h``, ``6d``, ``3w`` or ``1y``."""
    count, unit = _age(timestamp, now)
    return f"{count}{unit[0]}" if count else "now"


def picture_age(timestamp: str, now: float) -> str:
    """Like :func:`format_age`, but count the first minute in steps of five seconds."""
    seconds = int(now - parse_timestamp(timestamp))
    return f"{seconds - seconds % 5}s" if 5 <= seconds < 60 else format_age(timestamp, now)


def ago(timestamp: str, now: float) -> str:
    count, unit = _age(timestamp, now)
    if unit == "minute":
        return f"{count} min ago"
    return f"{pluralize(count, unit)} ago" if count else "just now"


def groups_of(status: TargetStatus) -> str:
    return plain(",".join(status.host.groups))


def last_applied(status: TargetStatus) -> str:
    """Return the time of the latest known apply that reached the target and was let through."""
    for result in status.history.results:
        is_whole = result.status == "ok" and not (result.was_left_alone or _was_held_back(result))
        if result.mode == "apply" and (result.changed or is_whole):
            return result.at
    return ""


def describe_applied(status: TargetStatus, now: float) -> str:
    """Say when the target was last applied to, and by whom if that is known: ``2h by admin``."""
    change = status.last_change
    at = change.at if change else last_applied(status)
    who = f" by {plain(change.user)}" if change and change.user else ""
    return format_age(at, now) + who if at else ""


def commit_of(status: TargetStatus) -> str:
    """Return the commit that the target's last change came from."""
    if (change := status.last_change) is None or not change.commit:
        return ""
    return plain(change.commit[:_COMMIT_CHARS]) + ("+edits" if change.has_edits else "")


def condition_time(status: TargetStatus) -> str:
    """Return when the target's condition was found."""
    health = status.measured_health
    if status.apps is not None and condition_of(status) is Condition.APP_DOWN:
        return status.apps.asked_at
    return health.at if health and status.reachable is not False else status.sighting.checked_at


def app_problem(status: TargetStatus) -> str:
    """Say what is wrong with the app that is down, if any."""
    if (app := status.app_that_is_down) is None:
        return ""
    if app.state == "unhealthy" and app.crashes:
        return f"{app.name} has crashed {pluralize(app.crashes, 'time')}"
    return f"{app.name} is {app.state.replace('-', ' ')}"


def reason_for(status: TargetStatus, now: float, limit: int | None = None) -> str:
    """Return :func:`reasons_for` as one line."""
    return "; ".join(reasons_for(status, now, limit))


def reasons_for(
    status: TargetStatus,
    now: float,
    limit: int | None = None,
    *,
    is_brief: bool = False,
    explains_halts: bool = True,
) -> list[str]:
    """Explain a target's state, and then add whatever else keeps it from being up to date.

    With ``is_brief``, a failure has only its cause, and not its task or health check. Unless it
    ``explains_halts``, it only mentions them, and :func:`halt_explanations` has the rest.
    """
    state, rollouts = state_of(status), (status.assessment or Assessment()).in_rollout
    if state is State.OUT_OF_SERVICE:
        return [one_line(status.host.out_of_service)]
    if status.active_run_waits is not None and state is State.PAUSED:
        return [f"the rollout {describe_wait(status.active_run_waits)}"]
    if state is State.RUNNING and status.active_run:
        result = status.last_result
        if result is None or result.run_id != status.active_run:  # as in a one-off command
            return [one_line(status.active_run_name)] if status.active_run_name else []
        doing = result.mode if rollouts.get(result.playbook, True) else "waits for its wave"
        return [plain(f"{doing} of {result.playbook}")]
    if state is State.LOADING:
        return []

    reasons = _problem_reasons(status, state, now, is_brief, explains_halts)
    if state is State.UNCHECKED and not reasons:
        has_playbook = status.assessment is not None and status.assessment.playbooks
        if status.last_change:  # the machine has told of an apply from elsewhere
            reasons = ["not checked from this checkout yet"]
        else:
            reasons = ["not contacted yet" if has_playbook else "no playbook has run here"]
    if state is State.IN_ORDER and status.assessment and status.assessment.ignored:
        first, *others = status.assessment.ignored
        more = f" (and {len(others)} more)" if others else ""
        is_cut = is_brief and first.cause is Cause.FAILED
        reasons.append(f"ignored: {_detail(first) if is_cut else describe(first, now) + more}")
    if condition_of(status) is Condition.CLOSED and status.measured_health:
        reasons.append(status.measured_health.reason)

    reasons = [*dict.fromkeys(one_line(reason) for reason in reasons if reason)]
    if limit is not None and len(reasons) > limit:
        reasons[limit:] = [pluralize(len(reasons) - limit, "more reason")]
    age = _doubtful_age(status, state, now)
    if age:
        reasons.append(age)
    return reasons


def halt_explanations(targets: Sequence[TargetStatus]) -> list[str]:
    """Explain each halt that the targets' reasons mention once, with its fix."""
    silent = State.OUT_OF_SERVICE, State.PAUSED, State.RUNNING, State.LOADING
    targets = [status for status in targets if state_of(status) not in silent]
    halts = (halt for status in targets for halt in status.halts if halt.is_open)
    stopped = {playbook for status in targets for playbook in _awaited_without_halt(status)}
    lines = [
        *map(describe_halt_with_fix, one_notice_for_each_halt(halts)),
        *map(_STOPPED_ROLLOUT.format, sorted(stopped)),
    ]
    return [*dict.fromkeys(map(one_line, lines))]


def _mention(halt: HaltNotice) -> str:
    if not halt.is_open:  # it concerns this machine alone
        return describe_halt_with_fix(halt)
    return f"waits for the halt at {halt.broke}" if halt.kind == "held" else "a halt is open here"


def _awaited_without_halt(status: TargetStatus) -> list[str]:
    """Return the playbooks whose rollout stopped before the target, with no halt to explain it."""
    noted = status.history.halts
    return [
        playbook
        for playbook in (status.assessment or Assessment()).awaited
        if not any(halt.is_open and halt in status.halts for halt in noted.get(playbook, ()))
    ]


def _problem_reasons(
    status: TargetStatus, state: State, now: float, is_brief: bool, explains_halts: bool
) -> list[str]:
    """List what is wrong with a target, the most urgent first. A reason may appear twice."""
    # What is broken. A failed task comes before the failed health check that it may explain.
    reasons = _contact_reasons(status, now)
    if _failed_before_health(status):
        reasons += _failure_reasons(status, now, is_brief)
    for health in status.verdicts:
        if health.verdict == "unhealthy":
            reasons.append(_finding(health, is_brief))
    if state is State.FAILED:
        reasons += _failure_reasons(status, now, is_brief)

    # What other runs have done to the target.
    rollouts = (status.assessment or Assessment()).in_rollout
    for name, has_got_it in rollouts.items():
        if has_got_it:
            reasons.append(f"got {name}, whose rollout is still running")
    for uncertainty in status.uncertainties:
        if uncertainty.cause is Cause.NEWER_COMMIT:
            reasons.append(describe(uncertainty, now))
    reasons += map(describe_halt_with_fix if explains_halts else _mention, status.halts)

    # What is unknown or still to do.
    for health in status.measured_verdicts:
        repeats_lost_contact = status.reachable is False and health.is_unreachable
        if health.verdict == "unknown" and not repeats_lost_contact:
            reasons.append(f"health unknown: {health.reason}")
    if explains_halts:
        reasons += map(AWAITED.format, (status.assessment or Assessment()).awaited)
    else:
        reasons += map("waits for the stopped rollout of {}".format, _awaited_without_halt(status))
    reasons += _pending_reasons(status)
    for health in status.verdicts:
        if health not in status.measured_verdicts:
            reasons.append(health.reason)
    for uncertainty in status.uncertainties:
        if not is_implied(uncertainty, status):
            reasons.append(_with_origin(uncertainty, status, now, is_brief))
    return reasons


def _finding(health: Health, is_brief: bool) -> str:
    """Put what a health check has found before its name."""
    if health.failed_check and not is_brief:
        return f'{health.cause}, in "{health.failed_check}"'
    return health.cause or health.reason


def _failed_before_health(status: TargetStatus) -> bool:
    """Return whether a task has failed on an unhealthy target, which is the likely cause."""
    return status.verdict == "unhealthy" and any(each.is_failure for each in status.uncertainties)


def is_implied(uncertainty: Uncertainty, status: TargetStatus) -> bool:
    """Return whether an uncertainty merely follows from another reason in the target's row."""
    playbook, assessment = uncertainty.playbook, status.assessment or Assessment()
    if uncertainty.cause is Cause.MISSED:
        return playbook in assessment.awaited
    if uncertainty.cause is Cause.UNCHECKED:
        return any(each.is_failure and each.playbook == playbook for each in status.uncertainties)
    # A check cannot decide a task that waits for a pending one.
    is_undecided = uncertainty.is_tolerated and uncertainty.waits
    return is_undecided and bool(assessment.pending)


def _doubtful_age(status: TargetStatus, state: State, now: float) -> str:
    """Say how old the status is, if it is old or if the latest run failed to refresh it."""
    times = [status.pending_at, status.health.at if status.health else ""]
    oldest = min(filter(None, times), default="")
    if not status.reachable or not oldest:
        return ""
    count, _ = _age(oldest, now)
    as_of = f"as of {ago(oldest, now) if count else 'moments ago'}"
    if state is State.IN_ORDER:
        result = status.last_result
        if result and result.status in _CUT_SHORT and status.pending_at < result.at:
            return f"{as_of}, before the last {result.mode} {_CUT_SHORT[result.status]}"
        if status.assessment and status.assessment.was_left_out:
            return f"{as_of}, before a run that stopped short of it"
    return as_of if now - parse_timestamp(oldest) >= _STALE_AFTER_S else ""


def describe_wait(event: RolloutChanged) -> str:
    return "needs your decision" if event.state == "asking" else "is paused"


def _contact_reasons(status: TargetStatus, now: float) -> list[str]:
    sighting = status.sighting
    if status.contact == "down" and sighting.seen_at:
        count, _ = _age(sighting.seen_at, now)
        verb = "last seen" if count else "stopped answering"
        return [f"{verb} {ago(sighting.seen_at, now)}"]
    return [_first_line(sighting.error)] if status.reachable is False else []


def _with_origin(uncertainty: Uncertainty, status: TargetStatus, now: float, is_brief: bool) -> str:
    """Describe an uncertainty. Among several playbooks, a failure also says which and when."""
    if is_brief and uncertainty.cause is Cause.FAILED:
        return _detail(uncertainty)
    text, assessment = describe(uncertainty, now), status.assessment or Assessment()
    if uncertainty.cause is Cause.INVALID:  # an absolute path would push the cause off the row
        return text.replace(f" {assessment.folder}{os.sep}", " ") if assessment.folder else text
    if uncertainty.cause is Cause.FAILED and uncertainty.at and len(assessment.playbooks) > 1:
        return f"{text} ({uncertainty.playbook}, {ago(uncertainty.at, now)})"
    return text


def _failure_reasons(status: TargetStatus, now: float, is_brief: bool) -> list[str]:
    if failures := [each for each in status.uncertainties if each.is_failure]:
        failures.sort(key=lambda each: each.at, reverse=True)
        return [_with_origin(each, status, now, is_brief) for each in failures]
    if (result := status.last_unrefused_result) is None:
        return []
    return [result.message or f"the {result.mode} of {result.playbook} did not finish"]


def pending_tasks(assessment: Assessment) -> list[PendingTask]:
    """Return the pending tasks, with one step to stand for each built-in action."""
    by_change = {(task.playbook, task.action or task.key): task for task in assessment.pending}
    return list(by_change.values())


def subject_of(uncertainty: Uncertainty) -> str:
    return uncertainty.action or next(iter(uncertainty.tasks.values()), uncertainty.playbook)


def _pending_reasons(status: TargetStatus) -> Iterator[str]:
    assessment = status.assessment or Assessment()
    names = [task.action or task.name for task in pending_tasks(assessment)]
    result = status.last_result
    if names and result is not None and result.reason == Reason.NOT_AS_REVIEWED:
        yield "it differed from the review"
    if status.history.restart_cause:
        yield _CAUSES[Cause.RESTART]
    held = {key for halt in status.halts if halt.kind == "held" for key in halt.tasks}
    if any(task.run_key not in held for task in assessment.pending):
        is_clear = state_of(status) is not State.FAILED  # an error may count the changes made
        title = pluralize(len(names), "change") if is_clear else "still to do"
        yield f"{title}: {first_few(names, _MAX_NAMED_TASKS)}"


def describe(uncertainty: Uncertainty, now: float) -> str:
    """Explain why tasks are not known to be up to date."""
    names_reading = uncertainty.cause is Cause.UNVERIFIED and uncertainty.detail
    template = _OUTDATED_READING if names_reading else _CAUSES[uncertainty.cause]
    return fill_in(template, uncertainty, now)


def fill_in(template: str, uncertainty: Uncertainty, now: float) -> str:
    """Put the facts of an uncertainty into a phrase. Times are local."""
    moment = time.localtime(parse_timestamp(uncertainty.at) if uncertainty.at else now)
    is_today = moment[:3] == time.localtime(now)[:3]
    text = template.format(
        playbook=uncertainty.playbook or "the state",
        task=subject_of(uncertainty),
        time=time.strftime("%H:%M" if is_today else "%Y-%m-%d %H:%M", moment),
        detail=_detail(uncertainty),
    )
    return plain(text)


def _detail(uncertainty: Uncertainty) -> str:
    return plain(_first_line(uncertainty.detail)) or "failed or could not be checked"


def _first_line(text: str) -> str:
    return text.partition("\n")[0]


def _was_held_back(result: Result) -> bool:
    return result.reason in (Reason.NOT_AS_REVIEWED, Reason.NOT_APPROVED)


def describe_outcome(result: Result) -> Part:
    """Return a word for how a run ended on a target."""
    if result.was_left_alone:
        return "left alone", "warning"
    if result.status != "ok":
        return plain(result.status), "cancelled" if result.status == "cancelled" else "error"
    if result.mode == "check":
        return "checked", ""
    if _was_held_back(result):
        return "partly applied" if result.changed else "not applied", "warning"
    return "applied", ""


def shown_outcome(result: Result) -> Part:
    """Like :func:`describe_outcome`, which CSV has, but in the words of the run's report."""
    if result.reason in (Condition.UNHEALTHY, Condition.OFFLINE, Condition.NO_LOGIN):
        return Condition(result.reason).word, "error"
    return describe_outcome(result)


def urgency(status: TargetStatus) -> tuple[int, ...]:
    """Return a sort key that puts the targets that are down first, then those not up to date."""
    condition = condition_of(status)
    rank = _CONDITION_RANKS[condition]
    first = rank if condition.is_down else len(Condition)
    return first, _CONFIGURATION_RANKS[configuration_of(status)], condition is not Condition.UNKNOWN


def totals(targets: Sequence[TargetStatus]) -> dict[str, list[Item]]:
    """Count each target once for each answer. A narrow bar drops the harmless counts first."""
    conditions = Counter(map(condition_of, targets))
    words = Counter(configuration_of(status).word for status in targets)
    configurations = {each.word: each for each in Configuration}
    return {
        "health": [
            Item([(f"{conditions[each]} {each.word}", style)], 1 if each.is_down else 8)
            for each, (_, style) in CONDITION_LOOKS.items()
            if conditions[each]
        ],
        "playbooks": [
            Item([(f"{words[word]} {word}", CONFIGURATION_STYLES[each])], rank + 2)
            for rank, (word, each) in enumerate(configurations.items())
            if words[word]
        ],
    }


def _ended_as(status: TargetStatus, *outcomes: str) -> bool:
    result = status.last_result
    if result is None or result.was_left_alone:
        return False
    return not status.active_run and result.status in outcomes


def matching(
    targets: Sequence[TargetStatus], query: str, columns: Sequence[str] = ()
) -> list[TargetStatus]:
    """Return the targets that match every term of a filter. ``columns`` are the shown facts."""
    from preflight_tui.views.status.fact_columns import headings_of, matches_fact  # only a console

    def matches(status: TargetStatus, term: Term) -> bool:
        return _matches(status, term) or matches_fact(status, term.text, headings)

    headings = headings_of(columns)
    terms = [(Term(term.text), term.negated) for term in parse_query(query)]
    return [
        status
        for status in targets
        if all(matches(status, term) != negated for term, negated in terms)
    ]


def _matches(status: TargetStatus, term: Term) -> bool:
    """Test one term of a filter: a state, ``group:NAME``, ``os:NAME``, or a name or address."""
    kind, colon, value = term.text.lower().partition(":")
    if not colon and (kind in _STATE_NAMES or kind in _FACTS):
        shown = state_of(status), condition_of(status), configuration_of(status)
        return kind in shown or (kind in _FACTS and bool(_FACTS[kind](status)))
    if colon and kind == "group":
        return any(group.lower() == value for group in status.host.groups)
    if colon and kind == "os":
        info = status.sighting.info
        return value in f"{status.system} {info.family if info else ''}".lower()
    return term.allows(status.host.name) or term.allows(status.host.address)


def value_line(name: str, text: str) -> Parts:
    return [(padded(plain(name), 22) + " ", "in"), (plain(text), "")]


def masked_leaves(name: str, value: object) -> Iterator[tuple[str, str]]:
    """Yield the dotted name and the text of each leaf of a value, with passwords masked."""
    is_reference = isinstance(value, str) and value.startswith("secret:")
    if any(map(is_sensitive_name, name.split("."))) and not is_reference:
        value = MASK
    children: Mapping[object, object] = {}
    text = value if isinstance(value, str) else to_json(value).decode()
    if isinstance(value, dict):
        children = cast("dict[object, object]", value)
    elif isinstance(value, list) and "{" in text:
        children = dict(enumerate(cast("list[object]", value)))
    for key, child in children.items():
        yield from masked_leaves(f"{name}.{key}", child)
    if not children:
        yield name, text
