"""Write the log's lines about waves and health checks."""

from __future__ import annotations

from preflight.events import Event, HealthChecked, RolloutChanged, TargetJudged, WaveChanged
from preflight_tui.command.shared.formats.log_writer import LogWriter
from preflight_tui.views.results.model import Results
from preflight_tui.views.results.problems import Kind
from preflight_tui.views.rollout.waves import Waves, is_not_set_up, list_names
from preflight_tui.views.text.sanitize import one_line

_PHASES = {"before": "health before: ", "after": "health: ", "soak": "soak: "}


def show_rollout(out: LogWriter, event: Event, waves: Waves) -> None:
    match event:
        case WaveChanged(state="passed") if not event.targets:
            out.event(event, f"wave {event.wave} ended")
        case WaveChanged(state="passed"):
            out.event(event, f"wave {event.wave} ", ("passed", "ok"))
        case WaveChanged():
            verb = "starts" if event.state == "running" else "soaks"
            out.event(event, f"wave {event.wave} {verb}: {list_names(event.targets)}")
            out.detail(event.split)
        case TargetJudged(judgement="inconclusive") if waves.is_in_a_wave(event.target):
            out.event(event, f"{event.reason}, so it proves nothing")
        case TargetJudged(judgement="proving") if event.reason:
            out.event(event, event.reason)
        case RolloutChanged(state="halted"):
            out.event(event, ("HALTED", "failed"), " ", waves.halt_place)
        case RolloutChanged(state="asking"):
            out.event(event, "waiting for the operator: ", one_line(event.reason))
        case RolloutChanged():
            out.event(event, "paused" if event.state == "paused" else "continuing")
        case _:
            pass


def is_news(event: HealthChecked, results: Results, *, verbose: bool) -> bool:
    """Return whether the result of a target's health checks is worth a line."""
    if event.phase == "soak" and event.verdict in ("healthy", None) and not verbose:
        return False
    is_unreachable = results.problems.kinds_of(event.target) & {Kind.OFFLINE, Kind.NO_LOGIN}
    if event.phase == "after" and is_unreachable:
        return False
    is_asked_for = results.plans.of(event.target).has_own_checks or results.run.health_only
    return event.verdict is not None or is_asked_for


def show_health(out: LogWriter, event: HealthChecked, results: Results, *, verbose: bool) -> None:
    if not is_news(event, results, verbose=verbose):
        return
    label = _PHASES[event.phase]
    if is_not_set_up(event) and not verbose:
        out.event(event, label, "not set up yet")
        return
    if event.verdict is None:
        out.event(event, label, "no health check passed or failed")
    elif event.verdict == "healthy":
        out.event(event, label, ("healthy", "healthy"))
    else:
        out.event(event, label, (event.verdict.upper(), event.verdict))
    for check in event.checks:
        if verbose or check.ignored:
            note = " (ignored)" if check.ignored else ""
            out.detail(f"{check.name}: {check.verdict}{note}: {check.message}")
    if not (verbose and event.checks):
        out.detail(event.reason)
    if event.phase != "before":
        out.detail("\n".join(f"| {line}" for line in event.journal))
