"""Find the systemd services that a playbook keeps running on a target, without contacting it.

The last ``service`` task that sets a service's ``state`` decides. The service is *watched* if that
task starts, restarts or reloads it, and does not have ``watch: false``.

A handler runs only now and then, but ``health`` must watch the same services as an apply. So a
handler decides only if no ordinary task does, or if it has ``watch: false``.
"""

from __future__ import annotations

from collections.abc import Collection, Iterator, Sequence
from typing import NamedTuple

import msgspec
from msgspec.structs import replace

from preflight.plan.offline import OfflineRenderer
from preflight.plan.planner import TargetPlan
from preflight.project.inventory.hosts import Host
from preflight.project.playbook.model import TaskSpec
from preflight.project.playbook.scopes import Scopes
from preflight.templating.scope import Scope

_STARTS = ("running", "started", "restarted", "reloaded")
_OTHER_UNIT_TYPES = (
    *(".automount", ".device", ".mount", ".path", ".scope"),
    *(".slice", ".socket", ".swap", ".target", ".timer"),
)


class WatchedService(NamedTuple):
    """A service that the playbook keeps running.

    ``unit`` is its full name, such as ``player.service``. ``user`` is the account whose own systemd
    runs it, as with ``systemctl --user``, or ``None`` for a service of the system. ``task`` is the
    task that decided, and ``scope`` is the scope of that task's templates.
    """

    unit: str
    user: str | None
    task: TaskSpec
    scope: Scope

    @property
    def become(self) -> dict[str, object] | None:
        """The task's ``become``, not yet rendered. It is ``None`` if the task has none."""
        return self.task.become


class _Decision(NamedTuple):
    """What one task, or one item of its loop, says about a service."""

    service: WatchedService
    starts: bool
    may_watch: bool
    is_certain: bool  # its conditions are known to hold


def watched_services(
    plan: TargetPlan, scope: Scope | None = None, skipped: Collection[str] = ()
) -> list[WatchedService]:
    """Return the watched services of a target, in the order of the playbook.

    Registered results are not known here, and facts only with the ``scope`` of a run. A task counts
    if its condition is unknown, unless its key is in ``skipped``, and is left out if its params are
    unknown. The caller must therefore expect a unit that the target does not have, or a target
    without systemd.
    """
    decisions = (each for each in _decisions(plan, scope, skipped) if each is not None)
    return _watched(decisions)


def only_if_watched(plans: Sequence[TargetPlan], *, is_command: bool) -> list[TargetPlan]:
    """Return the plans without ``service_tasks``, if no target can have a watched service.

    Otherwise each target keeps them, so that one that is no longer watched loses its old verdict.
    A one-off command, such as that of ``exec``, keeps nothing running.
    """
    if is_command:
        return [_unwatched(plan) for plan in plans]
    plans = [plan if _may_have_systemd(plan.host) else _unwatched(plan) for plan in plans]
    return plans if any(map(_may_watch, plans)) else [_unwatched(plan) for plan in plans]


def _may_watch(plan: TargetPlan) -> bool:
    decisions = list(_decisions(plan, None, ()))
    known = [each for each in decisions if each is not None]
    # A fact may skip the task that ends the watching.
    certain = (each for each in known if each.is_certain or (each.starts and each.may_watch))
    return len(known) < len(decisions) or plan.leaves_out_services or bool(_watched(certain))


def _unwatched(plan: TargetPlan) -> TargetPlan:
    return replace(plan, service_tasks=[], leaves_out_services=False)


def _may_have_systemd(host: Host) -> bool:
    is_linux = host.platform is None or host.platform.os == "linux"
    return is_linux and host.transport not in ("winrm", "none")


def _watched(decisions: Iterator[_Decision]) -> list[WatchedService]:
    last: dict[tuple[str, str | None], _Decision] = {}
    for decision in decisions:
        service = decision.service
        earlier = last.get((service.unit, service.user))
        is_settled = earlier and not (earlier.service.task.on_change and earlier.may_watch)
        if not (service.task.on_change and decision.may_watch and is_settled):
            last[service.unit, service.user] = decision
    return [each.service for each in last.values() if each.starts and each.may_watch]


def _decisions(
    plan: TargetPlan, run_scope: Scope | None, skipped: Collection[str]
) -> Iterator[_Decision | None]:
    """Yield the decisions in order, and ``None`` for each that the target may yet reveal."""
    renderer = OfflineRenderer(plan.vars, plan.names())
    if run_scope is not None:
        renderer.scopes = Scopes(run_scope)
    for task in plan.service_tasks:
        for scope in renderer.each_item(task):
            runs = renderer.runs(task, scope)
            if runs.value if runs.is_known else task.key not in skipped:
                yield from _decision_of(task, scope, renderer, is_certain=runs.is_known)


def _decision_of(
    task: TaskSpec, scope: Scope, renderer: OfflineRenderer, *, is_certain: bool
) -> Iterator[_Decision | None]:
    if str(task.params.get("name")).endswith(_OTHER_UNIT_TYPES):  # even if it is a template
        return
    names = ("name", "state", "user", "watch")
    params = [renderer.value(task.params.get(name), scope) for name in names]
    name, state, user, watch = (param.value for param in params)
    may_watch = not _is_false(watch)
    if not all(param.is_known for param in params):
        if may_watch and (state in _STARTS or not params[1].is_known):
            yield None
        return
    if not isinstance(name, str) or name.endswith(_OTHER_UNIT_TYPES):
        return
    if state or not may_watch:
        unit = f"{name.removesuffix('.service')}.service"
        service = WatchedService(unit, str(user) if user else None, task, scope)
        yield _Decision(service, state in _STARTS, may_watch, is_certain)


def _is_false(value: object) -> bool:
    """Read a boolean as a module does, which also accepts a string."""
    try:
        return not msgspec.convert(value, bool, strict=False)
    except msgspec.ValidationError:
        return False
