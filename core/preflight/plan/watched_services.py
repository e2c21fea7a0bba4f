"""Find the systemd services that a playbook keeps running on a target, without contacting it.

The last ``service`` task that sets a service's ``state`` decides. The service is *watched* if that
task starts, restarts or reloads it, and does not have ``watch: false``.
"""

from __future__ import annotations

from collections.abc import Iterator
from typing import NamedTuple

from preflight.plan.offline import OfflineRenderer
from preflight.plan.planner import TargetPlan
from preflight.project.playbook.model import TaskSpec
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


def watched_services(plan: TargetPlan) -> list[WatchedService]:
    """Return the watched services of a target, in the order of the playbook.

    The plan must have its tasks. Facts and registered results are not known here, so a task counts
    if its condition reads one, and is left out if its params do. The caller must therefore expect
    a unit that the target does not have, and must leave out Windows targets.
    """
    renderer = OfflineRenderer(plan.vars, plan.names())
    watched: dict[tuple[str, str | None], WatchedService] = {}
    for task in plan.tasks:
        if task.module != "service" or task.key in plan.dormant:
            continue
        for service, is_watched in _decisions(task, renderer):
            watched.pop((service.unit, service.user), None)
            if is_watched:
                watched[service.unit, service.user] = service
    return list(watched.values())


def _decisions(task: TaskSpec, renderer: OfflineRenderer) -> Iterator[tuple[WatchedService, bool]]:
    """Yield each service whose state the task sets, and whether the task has it watched."""
    for scope in renderer.each_item(task):
        runs = renderer.runs(task, scope)
        if runs.is_known and not runs.value:
            continue
        names = ("name", "state", "user", "watch")
        params = [renderer.value(task.params.get(name), scope) for name in names]
        if not all(param.is_known for param in params):
            continue
        name, state, user, watch = (param.value for param in params)
        if not isinstance(name, str) or name.endswith(_OTHER_UNIT_TYPES):
            continue
        if state is not None or watch is False:
            unit = f"{name.removesuffix('.service')}.service"
            service = WatchedService(unit, str(user) if user else None, task, scope)
            yield service, state in _STARTS and watch is not False
