"""Format what targets said about their apps."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import TYPE_CHECKING

from preflight.records.apps import App, AppList
from preflight_tui.views.status.fleet import ago
from preflight_tui.views.text.cells import cell_width, padded
from preflight_tui.views.text.parts import Part, Parts, label
from preflight_tui.views.text.sanitize import one_line, plain

if TYPE_CHECKING:
    from preflight.status.targets import TargetStatus

_STYLES = {"healthy": "ok", "unhealthy": "error", "not-running": "error"}
_UNITS = (("d", 86400), ("h", 3600), ("min", 60), ("s", 1))


def describe_app(app: App) -> Parts:
    """Return an app's state, crashes, uptime and build."""
    facts: list[str] = []
    if app.crashes:
        facts.append("1 crash" if app.crashes == 1 else f"{app.crashes} crashes")
    uptime_s = app.uptime_s or 0
    facts += [f"up {uptime_s // size} {unit}" for unit, size in _UNITS if uptime_s >= size][:1]
    if app.build:
        facts.append(f"build {one_line(app.build)}")
    state = one_line(app.state).replace("-", " "), _STYLES.get(app.state, "warning")
    if app.is_declared:
        state = "stopped, as the playbook says", ""
    return [state, ("".join(f", {fact}" for fact in facts), "")]


def _lines(answer: AppList) -> list[Parts]:
    if answer.error:
        return [[(one_line(answer.error), "error")]]
    return [[(f"{app.name} ", "bold"), *describe_app(app)] for app in answer.apps]


def _last_answer(status: TargetStatus) -> AppList | None:
    """Return the last answer that had apps. It stays while the target cannot be asked."""
    answer = status.apps
    return answer and (answer if answer.apps else answer.earlier)


def only_app(targets: Sequence[TargetStatus]) -> str:
    """Return the name of the app, if the targets have only one between them."""
    answers = filter(None, map(_last_answer, targets))
    names = {app.name for answer in answers for app in answer.apps}
    return names.pop() if len(names) == 1 else ""


def app_cell(status: TargetStatus, *, with_name: bool = True) -> Part:
    """Return the main app and its build. A question mark says that an apply may have changed it."""
    answer = _last_answer(status)
    if answer is None or (app := answer.main_app) is None:
        return "", ""
    is_current = status.has_current_apps
    build = one_line(app.build or "")
    needs_name = not build or (with_name and not build.startswith(app.name))
    words = [app.name if needs_name else "", build]
    doubt = "?" if app.build and not is_current and status.reachable else ""
    others = f" +{len(answer.apps) - 1}" if len(answer.apps) > 1 else ""
    return " ".join(filter(None, words)) + doubt + others, "" if is_current else "muted"


def uptime_cell(status: TargetStatus) -> Part:
    """Return how long the main app had been running when the target was last asked."""
    answer = _last_answer(status)
    if answer is None or (app := answer.main_app) is None:
        return "", ""
    if app.uptime_s is None or not status.has_current_apps:
        return "  -", "muted"
    spans = (f"{app.uptime_s // size}{unit[0]}" for unit, size in _UNITS if app.uptime_s >= size)
    span = next(spans, "0s") if app.uptime_s < 100 * 86400 else f"{app.uptime_s // 604800}w"
    return span.rjust(3), "" if app.state == "healthy" else "error"


def app_details(status: TargetStatus, now: float) -> list[Parts]:
    """Return the lines for a target's details. Of an outdated answer, only the builds remain."""
    lines: list[Parts] = []
    if answer := _last_answer(status):
        asked = f" · asked {ago(answer.asked_at, now)}"
        if status.has_current_apps:
            lines = [[*line, (asked, "muted")] for line in _lines(answer)]
        else:
            asked += ", before the last apply" if answer is status.apps and status.reachable else ""
            builds = (one_line(f"{app.name} {app.build or 'state unknown'}") for app in answer.apps)
            lines = [[(build, ""), (asked, "muted")] for build in builds]
    if status.apps and status.apps.error and status.reachable:  # a failed contact is stated already
        asked = f" · asked {ago(status.apps.asked_at, now)}"
        lines.append([(one_line(status.apps.error), "warning"), (asked, "muted")])
    return [label("app", line) for line in lines]


def app_table(answers: Mapping[str, AppList]) -> list[Parts]:
    """Return a line for each app of each target."""
    width = max((cell_width(plain(name)) for name in answers), default=0)
    none: list[Parts] = [[("has no app that preflight installed", "muted")]]
    return [
        [(padded(plain(name), width + 2), ""), *line]
        for name, answer in answers.items()
        for line in _lines(answer) or none
    ]
