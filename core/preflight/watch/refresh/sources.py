"""The project, as it is read for the orders that arrive together. Later ones read it again."""

from __future__ import annotations

import asyncio
from collections.abc import Collection
from functools import cached_property, partial
from pathlib import Path

from msgspec.structs import replace

from preflight import debug_log
from preflight.engine.asked_checks import digest_checks, read_asked, save_asked
from preflight.engine.lifecycle import Engine
from preflight.engine.preparation import Prepared, plan_request
from preflight.errors import ConfigError
from preflight.plugins.discovery import PluginSearch
from preflight.project.checkout import Checkout, read_checkout
from preflight.project.inventory.hosts import LOCALHOST, Host
from preflight.project.inventory.loader import find_project, host_selector, merge_vars, select
from preflight.records.run_folders import REFRESH_PREFIX, list_runs
from preflight.request import Request
from preflight.run.state.digests import ensure_key
from preflight.secrets.hosts import resolve_credentials
from preflight.secrets.prompts import no_prompt
from preflight.secrets.sudo import SudoPasswords
from preflight.secrets.vault import Vault
from preflight.status.playbooks import BrokenPlaybook, LoadedPlaybook, Playbooks, meant_playbooks
from preflight.status.shared_health import superseded_health
from preflight.status.targets import TargetStatus, fleet_status
from preflight.watch.applies import Applies
from preflight.watch.imports import import_count
from preflight.watch.playbook_check import errors_of_health, with_hours
from preflight.watch.refresh.messages import Order, Orders, Skipped


class Sources:
    """Raises :class:`ConfigError` for a bad edit. ``identity`` overrides the project's key."""

    def __init__(
        self, orders: Orders, plugins: PluginSearch, identity: str, earlier: Sources | None
    ) -> None:
        self.project = find_project(Path.cwd())
        self.question = ""
        """A prompt that had no answer. Waiting for one here would stop every machine."""
        self._orders = orders
        self._plugins = plugins
        self._vaults: list[Vault] = []
        self._identity = identity
        self._unlocked: str = ""
        if earlier and (key := earlier.unlocked_key()):  # a passphrase takes a second of CPU time
            self._unlocked = self._new_vault({}).reread_key() or key
        self._vault = self._new_vault({})

    def unlocked_key(self) -> str:
        return next((vault.keys_text for vault in self._vaults if vault.keys_text), self._unlocked)

    def _new_vault(self, variables: dict[str, str]) -> Vault:
        project, key = self.project, self.unlocked_key() or self._identity
        self._vaults.append(
            Vault(project.secrets, project.folder, ask=self._ask, variables=variables, identity=key)
        )
        return self._vaults[-1]

    def _ask(self, question: str) -> str:
        if question in self._orders.answers:
            return self._orders.answers[question]
        self.question = question
        return no_prompt(question)

    @cached_property
    def applies(self) -> Applies:
        return Applies(self.project.folder)

    @cached_property
    def checkout(self) -> asyncio.Task[Checkout]:
        return asyncio.create_task(asyncio.to_thread(read_checkout, self.project.folder, ""))

    def host(self, order: Order) -> Host:
        """Return a host with its passwords."""
        project, find, name = self.project, self._vault.find, order.target
        self._vault.mask_with(debug_log.hide)
        host = resolve_credentials(select(project, [host_selector(project, name)])[0], find)
        passwords = SudoPasswords(find, warn=lambda _warning: None)
        earlier, self.question = self.question, ""
        host = passwords.add_to_host(host, merge_vars(project, host, {}, ()))
        if self.question and order.is_asked:  # otherwise, sudo just gets no password
            no_prompt(self.question)
        self.question = earlier
        return host

    async def record_asked(self) -> None:
        """Store today's health checks as the ones to repeat, also for a machine that is off."""
        digests: dict[str, dict[str, str]] = {name: {} for name in self._orders.asked}
        for playbook, prepared in self._checks.items():
            for name, digest in (await _digest(prepared, digests)).items():
                digests[name][playbook] = digest
        for name, by_playbook in digests.items():
            # Other playbooks keep their entries: a run may have asked since the status was read.
            stored = read_asked(self.project.folder, name)
            lost = [playbook for playbook in stored if not self._can_load(playbook)]
            save_asked(self.project.folder, name, by_playbook, forget=lost)

    def _can_load(self, playbook: str) -> bool:
        loaded = self._library.load(playbook)
        return loaded is not None and loaded.prepared is not None

    async def reason_to_wait(self, playbook: str, name: str) -> Skipped:
        """Return why a playbook's checks may not be repeated, or "" if they are as last asked."""
        today = await _digest(self._checks[playbook], [name])
        asked = read_asked(self.project.folder, name).get(playbook)
        if asked is None:
            return "unasked"
        return "" if asked == today[name] else "edited"

    def has_lost_checks(self, name: str) -> bool:
        """Return whether health checks that were asked for can no longer be loaded."""
        asked = map(self._library.load, read_asked(self.project.folder, name))
        return any(isinstance(each, BrokenPlaybook) and not each.prepared for each in asked)

    async def playbooks_of(self, name: str) -> list[str]:
        """Return the playbooks with health checks for a machine, unless others have them all."""
        own = [
            playbook
            for playbook, prepared in self._checks.items()
            if any(plan.host.name == name for plan in prepared.plans)
        ]
        loaded = [it for it in map(self._library.load, own) if isinstance(it, LoadedPlaybook)]
        superseded = await superseded_health(name, self._statuses[name].history, loaded)
        return [playbook for playbook in own if playbook not in superseded]

    def health_run(self, playbook: str, name: str) -> Engine:
        """Return the run of a playbook's health checks on one machine."""
        prepared = self._checks[playbook]
        plans = [with_hours(it, self.project) for it in prepared.plans if it.host.name == name]
        request = replace(prepared.request, targets=[host_selector(self.project, name)])
        vault = self._new_vault(dict(request.secret_vars))  # it masks for only one run
        prepared = replace(prepared, request=request, plans=plans, vault=vault)
        if problems := errors_of_health(prepared):
            raise ConfigError(problems)
        return Engine(prepared, id_prefix=REFRESH_PREFIX, estimates_uploads=False)

    @cached_property
    def _library(self) -> Playbooks:
        return Playbooks(self.project, self._plugins, partial(_with_variables, self._orders))

    @cached_property
    def _statuses(self) -> dict[str, TargetStatus]:
        project, orders = self.project, self._orders
        names = {*orders.asked, *(order.target for order in orders.orders.values())}
        hosts = project.hosts if project.has_inventory else [LOCALHOST]
        hosts = [host for host in hosts if host.name in names]
        statuses = fleet_status(project.folder, hosts, list_runs(project.folder))
        return {status.host.name: status for status in statuses}

    @cached_property
    def _checks(self) -> dict[str, Prepared]:
        """The health checks of the playbooks that count, importers first."""
        statuses = [*self._statuses.values()]
        meant = meant_playbooks(self._library, statuses, ())
        for status in statuses:  # a verdict from the command `health` is on the screen too
            if judged := [name for name in status.history.health if self._counts(name, status)]:
                meant += meant_playbooks(self._library, [status], judged)
        meant.sort(key=lambda each: import_count(each[0]), reverse=True)
        found: dict[str, tuple[Prepared, set[str]]] = {}
        for playbook, names in meant:
            if playbook.prepared:
                found.setdefault(playbook.name, (playbook.prepared, set()))[1].update(names)
        return {name: _health_only(*each) for name, each in found.items()}

    def _counts(self, name: str, status: TargetStatus) -> bool:
        """Return whether a playbook's verdict is shown. That of a one-off is only if it is bad."""
        playbook = self._library.load(name)
        is_one_off = playbook is not None and playbook.is_one_off
        return not is_one_off or status.history.health[name].verdict == "unhealthy"


def _with_variables(orders: Orders, request: Request) -> Request:
    variables = orders.variables.get(str(request.playbook), [])
    return replace(
        request,
        overrides=[text for text in variables if "=" in text],
        secret_vars={text: "" for text in variables if "=" not in text},
    )


def _health_only(prepared: Prepared, names: Collection[str]) -> Prepared:
    """Plan again without the tasks, so that no facts are collected for them."""
    settings = {"keep_runs": 0, "processes": 1}  # it prunes no run of others
    request = replace(prepared.request, dry_run=True, health="only", settings=settings)
    plans = [plan for plan in prepared.plans if plan.health and plan.host.name in names]
    if hosts := [plan.host for plan in plans]:
        plans, _ = plan_request(
            request, prepared.playbook, prepared.project, hosts, prepared.discovery
        )
    return replace(prepared, request=request, plans=plans)


async def _digest(prepared: Prepared, names: Collection[str]) -> dict[str, str]:
    plans = [plan for plan in prepared.plans if plan.host.name in names]
    return await digest_checks(prepared, plans, ensure_key(prepared.state_paths.folder))
