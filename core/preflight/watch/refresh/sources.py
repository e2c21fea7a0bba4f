"""The project, as it is read for the orders that arrive together. Later ones read it again."""

from __future__ import annotations

import asyncio
from functools import cached_property
from pathlib import Path

from msgspec.structs import replace

from preflight import debug_log
from preflight.engine import Engine
from preflight.engine.preparation import Prepared, try_prepare
from preflight.engine.validation import blocking_errors
from preflight.errors import ConfigError
from preflight.plugins.discovery import PluginSearch
from preflight.project.checkout import Checkout, read_checkout
from preflight.project.inventory.hosts import Host
from preflight.project.inventory.loader import find_project, host_selector, merge_vars, select
from preflight.records.run_folders import REFRESH_PREFIX
from preflight.request import Request
from preflight.secrets.hosts import resolve_credentials
from preflight.secrets.prompts import no_prompt
from preflight.secrets.sudo import SudoPasswords
from preflight.secrets.vault import Vault
from preflight.watch.applies import Applies
from preflight.watch.refresh.messages import Order, Orders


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
        self._playbooks: dict[str, Prepared] = {}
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

    def health_run(self, playbook: str, name: str) -> Engine | None:
        """Return the run of a playbook's health checks on one machine, if it has any."""
        if playbook not in self._playbooks:
            self._playbooks[playbook] = self._prepare(playbook)
        prepared = self._playbooks[playbook]
        if not (plans := [plan for plan in prepared.plans if plan.host.name == name]):
            return None
        request = replace(prepared.request, targets=[host_selector(self.project, name)])
        vault = self._new_vault(dict(request.secret_vars))  # it masks for only one run
        prepared = replace(prepared, request=request, plans=plans, vault=vault)
        return Engine(prepared, id_prefix=REFRESH_PREFIX, estimates_uploads=False)

    def _prepare(self, playbook: str) -> Prepared:
        variables = self._orders.variables.get(playbook, [])
        names = [each.target for each in self._orders.orders.values() if playbook in each.playbooks]
        secret_vars = {text: "" for text in variables if "=" not in text}
        request = Request(
            playbook=Path(playbook),
            dry_run=True,
            health="only",
            targets=[host_selector(self.project, name) for name in names],
            overrides=[text for text in variables if "=" in text],
            secret_vars=secret_vars,
            plugins=self._plugins,
            settings={"keep_runs": 0, "processes": 1},  # it prunes no run of others
        )
        prepared, problems = try_prepare(request, self._ask, project=self.project)
        if prepared is None or problems:
            raise ConfigError(problems)
        prepared = replace(prepared, vault=self._new_vault(secret_vars))
        if problems := blocking_errors(prepared):
            raise ConfigError(problems)
        return prepared
