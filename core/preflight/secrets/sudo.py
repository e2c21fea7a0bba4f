"""Give hosts the sudo password from their variable ``become_password``.

The password travels with the host like its login, and the transport uses it for every ``become``
that has none of its own. A password that cannot be read is only a warning: sudo may not ask for it.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence

from msgspec.structs import replace

from preflight import debug_log
from preflight.errors import ConfigError, PreflightError
from preflight.plan.planner import TargetPlan
from preflight.project.inventory.hosts import Host
from preflight.project.playbook.ad_hoc import PASSWORD_VARIABLE
from preflight.secrets.hosts import SecretLookup
from preflight.templating.scope import Scope, TargetNames
from preflight.templating.template import render
from preflight.warnings import NamedWarning, Warn


class SudoPasswords:
    """Reads the passwords of one command. ``warn`` receives each distinct failure once."""

    def __init__(self, find: SecretLookup, warn: Callable[[NamedWarning], None]) -> None:
        self._find = find
        self._warn = warn
        self._failures: set[str] = set()

    def add_to_host(
        self, host: Host, variables: Mapping[str, object], names: TargetNames | None = None
    ) -> Host:
        """Return the host with the password that its ``variables`` give, if any."""
        value = variables.get(PASSWORD_VARIABLE)
        if value is None or host.transport not in ("ssh", "local"):
            return host
        scope = Scope(vars=dict(variables), target=names or host.names(), secret=self._find)
        try:
            password = str(render(value, scope)).rstrip("\r\n")  # editors add a newline
        except (ConfigError, PreflightError) as exc:
            if str(exc) not in self._failures:
                self._failures.add(str(exc))
                self._warn(
                    Warn.SECRET_UNREADABLE.saying(
                        f"{PASSWORD_VARIABLE} cannot be read, so sudo gets no password: {exc}"
                    )
                )
            return host
        debug_log.hide(password)
        return replace(host, sudo_password=password)

    def add_to_plans(self, plans: Sequence[TargetPlan]) -> list[TargetPlan]:
        """Return the plans, with the password in the host of each one that may need it."""
        return [
            replace(plan, host=self.add_to_host(plan.host, plan.vars, plan.names()))
            if _may_need(plan)
            else plan
            for plan in plans
        ]


def _may_need(plan: TargetPlan) -> bool:
    if PASSWORD_VARIABLE not in plan.vars:
        return False
    if plan.health or plan.health_of_apply:  # a screen is captured with sudo, even without become
        return True
    tasks = (*plan.tasks, *plan.service_tasks)
    return any(task.become is not None and not task.become.get("password") for task in tasks)
