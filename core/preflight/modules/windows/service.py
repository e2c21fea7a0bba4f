"""``service`` on Windows."""

from __future__ import annotations

import re

import msgspec

from preflight.errors import ModuleError
from preflight.events import Change
from preflight.interfaces.module import Args, TaskContext
from preflight.module_support.base import Diff, changed
from preflight.module_support.params import bind, invalid, unsupported_on_windows
from preflight.module_support.windows.accounts import builtin_name
from preflight.modules.service import (
    ServiceParams,
    wait_for_earlier_tasks,
    without_earlier_state,
)
from preflight.modules.windows.support.scripted import ScriptedModule

_STARTUP = {"automatic": "Automatic", "manual": "Manual", "disabled": "Disabled"}
# A pending transition counts as the status that it leads to.
_FINAL_STATUS = {"StartPending": "Running", "ContinuePending": "Running", "StopPending": "Stopped"}
_ACCOUNTS = {
    "system": "LocalSystem",
    "localsystem": "LocalSystem",
    "localservice": r"NT AUTHORITY\LocalService",
    "networkservice": r"NT AUTHORITY\NetworkService",
}
_PROGRAM = re.compile(r'^\s*("[^"]*"|.*?\.exe(?=\s|$)|\S*)\s*', re.IGNORECASE)


class ServiceState(msgspec.Struct, frozen=True, kw_only=True):
    """A service's status and start type as .NET enum names. ``name`` is empty if it is missing."""

    name: str
    status: str
    startup: str
    command: str = ""
    display_name: str = ""
    account: str = ""
    dependents: list[str] = []


def _bind(args: Args) -> ServiceParams:
    params = bind(args, ServiceParams)
    if params.user or params.state == "reloaded":
        raise unsupported_on_windows("user" if params.user else "state: reloaded")
    if params.run_as and _account(params.run_as) not in _ACCOUNTS.values():
        raise invalid("run_as must be SYSTEM, LOCAL SERVICE or NETWORK SERVICE")
    if '"' in params.execute:
        raise invalid("execute must be a path without quotes: put the rest in arguments")
    return params


def _account(name: str) -> str:
    """Return the service manager's spelling of a built-in account."""
    return _ACCOUNTS.get(builtin_name(name), name)


def _command(params: ServiceParams, service: ServiceState) -> str:
    """Return the desired command line. Without quotes, Windows could run another program."""
    arguments = _PROGRAM.sub("", service.command) if params.arguments is None else params.arguments
    program = params.execute.replace("/", "\\")
    return f'"{program}" {arguments}'.strip() if program else ""


def _diff(params: ServiceParams, service: ServiceState) -> Diff:
    if params.ensure == "absent":
        return _diff_removal(service) if service.name else Diff()
    if not service.name and params.only_switches_off:
        return Diff(message=f"{params.name} does not exist")
    changes: list[Change] = []
    steps: dict[str, object] = {"create": not service.name}
    if not service.name:
        if not params.execute:
            hint = "install the software that provides it, or set execute to create it"
            raise ModuleError(f"service {params.name} not found: {hint}")
        changes += changed(params.name, None, "a service")
        service = ServiceState(name=params.name, status="Stopped", startup="Automatic")
    for field, actual, desired in (
        ("command", service.command, _command(params, service)),
        ("display_name", service.display_name, params.display_name),
        ("account", _account(service.account), _account(params.run_as)),
    ):
        steps[field] = ""
        if desired and desired != actual:
            changes += changed(service.name, actual or None, desired, attribute=field)
            steps[field] = desired
    status = _diff_status(params, service)
    changes += status.changes
    essential = without_earlier_state(changes, service.name, params)
    return Diff(changes=changes, essential=essential, steps={**steps, **status.steps})


def _diff_removal(service: ServiceState) -> Diff:
    stop = _diff_status(ServiceParams(name=service.name, state="stopped"), service)
    changes = stop.changes + changed(service.name, "a service", None)
    return Diff(changes=changes, steps={**stop.steps, "absent": True})


def _diff_status(params: ServiceParams, service: ServiceState) -> Diff:
    name = service.name
    startup = _STARTUP.get(params.startup or "")
    state = {True: "Running", False: "Stopped", None: None}[params.running]
    actual = _FINAL_STATUS.get(service.status, service.status)
    if params.state == "restarted" and actual == state:
        state = "Restarted"
    starts = bool(params.running) and actual != state
    if starts and startup is None and service.startup == "Disabled":
        message = f"{name} is disabled: set startup_type to manual or automatic to start it"
        raise ModuleError(message, obstacle=name)
    changes = [
        *(changed(name, service.startup, startup, attribute="startup") if startup else []),
        *(changed(name, actual, state, attribute="state") if state else []),
    ]
    if state == "Stopped" and actual != state:
        for dependent in service.dependents:
            changes += changed(dependent, "Running", "Stopped", attribute="state")
    return Diff(
        changes=changes,
        steps={
            "name": name,
            "startup": startup if startup != service.startup else None,
            "state": state if state != actual else None,
        },
    )


class WindowsService(ScriptedModule[ServiceParams, ServiceState]):
    """Creates, configures, starts, stops and removes a service."""

    async def inspect(self, params: ServiceParams, ctx: TaskContext) -> ServiceState:
        state = await super().inspect(params, ctx)
        if not state.name and params.only_switches_off and params.ensure != "absent":
            wait_for_earlier_tasks(params, ctx)
        return state

    def redact(
        self, params: ServiceParams, state: ServiceState, changes: list[Change], ctx: TaskContext
    ) -> list[Change]:
        """Also hide the old arguments where the new command keeps them."""
        visible = super().redact(params, state, changes, ctx)
        for index, (change, shown) in enumerate(zip(changes, visible, strict=True)):
            is_hidden = shown.before != change.before and self.is_free_text(params, change)
            if is_hidden and params.arguments is None and _PROGRAM.sub("", state.command).strip():
                after = f"{params.execute}, with the same arguments"
                visible[index] = msgspec.structs.replace(shown, after=after)
        return visible

    def unmet(self, params: ServiceParams, state: ServiceState) -> list[Change]:
        """Return the remaining differences. A restarted service only has to be running."""
        if params.state == "restarted":
            params = msgspec.structs.replace(params, state="running")
        return super().unmet(params, state)


MODULE = WindowsService(
    "service",
    bind=_bind,
    query=lambda params: {
        "name": params.name,
        "dependents": params.running is False or params.ensure == "absent",
        "configuration": bool(params.execute or params.run_as) or params.ensure == "absent",
    },
    state=ServiceState,
    diff=_diff,
    title=lambda params: f"the service {params.name}",
    resource=lambda params, service: ("service", service.name or params.name),
    is_free_text=lambda _, change: change.attribute == "command",
)
