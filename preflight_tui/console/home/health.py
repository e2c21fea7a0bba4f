"""Run the health checks of some targets, as the command ``health`` does, without leaving home."""

from __future__ import annotations

from collections.abc import Sequence

from preflight.errors import EXIT_FAILED
from preflight_tui.console.actions.targets import join_names
from preflight_tui.console.home.launch import among_targets, describe_targets, variable_flags
from preflight_tui.console.home.session import Session
from preflight_tui.views.text.sanitize import one_line

_JOB = "health"


def check_health(home: Session, names: Sequence[str]) -> None:
    """Check the targets with each playbook that has health checks for them."""

    async def check() -> None:
        if not await run_health_checks(home, names):
            home.app.notify(f"No valid playbook has health checks for {join_names(list(names))}.")
        elif shown := [name for name in names if name in home.apps and home.apps[name].apps]:
            await home.ask_for_apps(shown)  # or the details could contradict the result

    if _JOB in home.jobs.activities:
        home.jobs.say_busy("Health checks are running.")
    else:
        home.jobs.start(_JOB, f"checking the health of {describe_targets(names)}", check)


def health_command(home: Session, playbook: str, names: Sequence[str]) -> list[str]:
    return ["health", playbook, *home.target_args(names), *variable_flags(home, playbook)]


def doubt_health(home: Session, names: Sequence[str]) -> None:
    """Check those of the targets again that count as healthy, after a sign that they are not."""
    if names := [each.host.name for each in home.statuses(names) if each.verdict == "healthy"]:
        text = f"checking the health of {describe_targets(names)}"
        home.jobs.start(f"{_JOB} {names}", text, lambda: home.live.repeat(names))


async def run_health_checks(home: Session, names: Sequence[str]) -> bool:
    """Run the checks and announce the result. Return whether there were any."""
    await home.validated()
    playbooks = {
        path: among
        for path, report in home.reports.items()
        if report.has_health and (among := among_targets(home, path, names))
    }
    if playbooks:
        await _check(home, playbooks)
    return bool(playbooks)


async def _check(home: Session, playbooks: dict[str, list[str]]) -> None:
    all_passed = True
    for path, names in playbooks.items():
        command = health_command(home, path, names)
        result = await home.jobs.run_command(command, asks_for_sudo=True)
        if result.code not in (0, EXIT_FAILED):
            home.jobs.show_failure("The health checks did not finish", result)
            return
        all_passed &= result.code == 0
    await home.reload(force=False)
    checked = sorted({name for names in playbooks.values() for name in names})
    subject = describe_targets(checked)
    if all_passed:
        home.app.notify(f"No health check failed on {subject}.")
    else:
        verdict = _describe_problems(home, checked) or f"The health checks failed on {subject}."
        home.app.notify(verdict, severity="warning")


def _describe_problems(home: Session, names: Sequence[str]) -> str:
    """Say what is wrong with the first target, and name the others that have not passed."""
    problems = {
        status.host.name: health.reason
        for status in home.statuses(names)
        for health in status.verdicts
        if health.verdict in ("unhealthy", "unknown")
    }
    if not problems:
        return ""
    first, *others = problems
    more = f"\nAlso not healthy: {join_names(others)}." if others else ""
    return one_line(f"{first}: {problems[first]}") + more
