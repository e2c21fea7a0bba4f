"""Decide which playbooks' health checks a refresh runs on a machine, and prepare those runs.

A health check may run any command, so the console repeats a check only as the operator last asked
for it. ``engine/asked_checks.py`` stores a digest of the checks for each machine and playbook. When
the operator asks for a refresh, :meth:`HealthPlaybooks.record_asked` renews these digests.

A visit to a machine then calls:

1. ``playbooks_of``, for the playbooks that have health checks for the machine;
2. ``reason_to_wait`` for each playbook, which compares today's digest with the stored one;
3. ``health_run`` for each playbook that need not wait.
"""

from __future__ import annotations

from collections.abc import Collection
from functools import cached_property, partial

from msgspec.structs import replace

from preflight.engine.asked_checks import digest_checks, read_asked, save_asked
from preflight.engine.lifecycle import Engine
from preflight.engine.preparation import Prepared, plan_request
from preflight.errors import ConfigError
from preflight.plan.planner import TargetPlan
from preflight.plugins.discovery import PluginSearch
from preflight.project.inventory.hosts import LOCALHOST
from preflight.project.inventory.loader import Project, host_selector
from preflight.records.run_folders import REFRESH_PREFIX, list_runs
from preflight.request import Request
from preflight.run.state.digests import ensure_key
from preflight.status.playbooks import BrokenPlaybook, LoadedPlaybook, Playbooks, meant_playbooks
from preflight.status.shared_health import superseded_health
from preflight.status.targets import TargetStatus, fleet_status
from preflight.watch.imports import import_count
from preflight.watch.playbook_check import errors_of_health, with_hours
from preflight.watch.refresh.credentials import Credentials
from preflight.watch.refresh.messages import Orders, Skipped


class HealthPlaybooks:
    """The health checks for one batch of orders. Playbooks and machines are given by name."""

    def __init__(
        self, project: Project, orders: Orders, plugins: PluginSearch, credentials: Credentials
    ) -> None:
        self._project = project
        self._orders = orders
        self._plugins = plugins
        self._credentials = credentials

    # What the operator has asked for

    async def record_asked(self) -> None:
        """Store today's health checks as the ones to repeat, also for a machine that is off."""
        by_machine: dict[str, dict[str, str]] = {machine: {} for machine in self._orders.asked}
        for playbook, prepared in self._prepared.items():
            digests = await _digest_by_machine(prepared, by_machine.keys())
            for machine, digest in digests.items():
                by_machine[machine][playbook] = digest

        # A stored digest is dropped only if its playbook no longer loads. Any other playbook keeps
        # its digest, because a run may have asked for it since the status was read.
        folder = self._project.folder
        for machine, by_playbook in by_machine.items():
            stored = read_asked(folder, machine)
            lost = [playbook for playbook in stored if not self._can_load(playbook)]
            save_asked(folder, machine, by_playbook, forget=lost)

    def _can_load(self, playbook: str) -> bool:
        loaded = self._library.load(playbook)
        return loaded is not None and loaded.prepared is not None

    def has_lost_checks(self, machine: str) -> bool:
        """Return whether an edit has broken a playbook whose health checks were asked for."""
        for playbook in read_asked(self._project.folder, machine):
            loaded = self._library.load(playbook)
            if isinstance(loaded, BrokenPlaybook) and not loaded.prepared:
                return True
        return False

    # The steps of a visit

    async def playbooks_of(self, machine: str) -> list[str]:
        """Return the playbooks with health checks for a machine, unless others have them all."""
        with_checks = [
            playbook
            for playbook, prepared in self._prepared.items()
            if _plans_for(prepared, [machine])
        ]
        loaded = map(self._library.load, with_checks)
        intact = [playbook for playbook in loaded if isinstance(playbook, LoadedPlaybook)]
        superseded = await superseded_health(machine, self._statuses[machine].history, intact)
        return [playbook for playbook in with_checks if playbook not in superseded]

    async def reason_to_wait(self, playbook: str, machine: str) -> Skipped:
        """Return why a playbook's checks may not be repeated, or "" if they are as last asked."""
        today = await _digest_by_machine(self._prepared[playbook], [machine])
        asked = read_asked(self._project.folder, machine).get(playbook)
        if asked is None:
            return "unasked"
        if asked != today[machine]:
            return "edited"
        return ""

    def health_run(self, playbook: str, machine: str) -> Engine:
        """Return the run of a playbook's health checks on one machine."""
        project, for_all = self._project, self._prepared[playbook]
        plans = [with_hours(plan, project) for plan in _plans_for(for_all, [machine])]
        request = replace(for_all.request, targets=[host_selector(project, machine)])
        vault = self._credentials.new_vault(request.secret_vars)  # a vault masks for only one run
        for_machine = replace(for_all, request=request, plans=plans, vault=vault)
        if problems := errors_of_health(for_machine):
            raise ConfigError(problems)
        return Engine(for_machine, id_prefix=REFRESH_PREFIX, estimates_uploads=False)

    # What is read from the project, once and only on demand: a batch may need no health check.

    @cached_property
    def _library(self) -> Playbooks:
        return Playbooks(self._project, self._plugins, partial(_with_variables, self._orders))

    @cached_property
    def _statuses(self) -> dict[str, TargetStatus]:
        """The status of each machine that the orders mention."""
        project, orders = self._project, self._orders
        machines = {order.target for order in orders.orders.values()}.union(orders.asked)
        all_hosts = project.hosts if project.has_inventory else [LOCALHOST]
        hosts = [host for host in all_hosts if host.name in machines]
        statuses = fleet_status(project.folder, hosts, list_runs(project.folder))
        return {status.host.name: status for status in statuses}

    @cached_property
    def _prepared(self) -> dict[str, Prepared]:
        """The health checks of each playbook that the console shows for any of the machines.

        A playbook comes before the playbooks that it imports.
        """
        # The console shows the playbooks that are meant for a machine. It also shows those for
        # which the machine only has a verdict, as from the command ``health``.
        statuses = list(self._statuses.values())
        shown = meant_playbooks(self._library, statuses, ())
        for status in statuses:
            if with_verdict := self._with_shown_verdict(status):
                shown += meant_playbooks(self._library, [status], with_verdict)
        shown.sort(key=lambda entry: import_count(entry[0]), reverse=True)

        # A playbook may now be listed several times, with different machines.
        whole_playbooks: dict[str, Prepared] = {}
        machines_of: dict[str, set[str]] = {}
        for playbook, machines in shown:
            if playbook.prepared:
                whole_playbooks.setdefault(playbook.name, playbook.prepared)
                machines_of.setdefault(playbook.name, set()).update(machines)
        return {
            name: _health_only(prepared, machines_of[name])
            for name, prepared in whole_playbooks.items()
        }

    def _with_shown_verdict(self, status: TargetStatus) -> list[str]:
        """Return the playbooks whose verdict is shown. That of a one-off is only if it is bad."""
        shown: list[str] = []
        for name, health in status.history.health.items():
            playbook = self._library.load(name)
            is_one_off = playbook is not None and playbook.is_one_off
            if not is_one_off or health.verdict == "unhealthy":
                shown.append(name)
        return shown


def _with_variables(orders: Orders, request: Request) -> Request:
    """Add a playbook's variables. Each is ``NAME=VALUE``, or the bare name of a secret variable."""
    variables = orders.variables.get(str(request.playbook), [])
    return replace(
        request,
        overrides=[text for text in variables if "=" in text],
        secret_vars={text: "" for text in variables if "=" not in text},
    )


def _health_only(prepared: Prepared, machines: Collection[str]) -> Prepared:
    """Plan again without the tasks, so that no facts are collected for them."""
    settings = {"keep_runs": 0, "processes": 1}  # it prunes no run of others
    request = replace(prepared.request, dry_run=True, health="only", settings=settings)
    hosts = [plan.host for plan in _plans_for(prepared, machines) if plan.checks]
    if not hosts:
        return replace(prepared, request=request, plans=[])
    plans, _ = plan_request(request, prepared.playbook, prepared.project, hosts, prepared.discovery)
    return replace(prepared, request=request, plans=plans)


async def _digest_by_machine(prepared: Prepared, machines: Collection[str]) -> dict[str, str]:
    plans = _plans_for(prepared, machines)
    return await digest_checks(prepared, plans, ensure_key(prepared.state_paths.folder))


def _plans_for(prepared: Prepared, machines: Collection[str]) -> list[TargetPlan]:
    return [plan for plan in prepared.plans if plan.host.name in machines]
