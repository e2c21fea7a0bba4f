"""Queries that need no run: plugins, actions, facts and SSH routes."""

from __future__ import annotations

import asyncio
from collections.abc import AsyncGenerator, Callable, Collection, Generator, Mapping, Sequence
from contextlib import AsyncExitStack, asynccontextmanager, contextmanager, suppress
from contextvars import ContextVar
from functools import partial
from pathlib import Path

import msgspec

from preflight import debug_log
from preflight.errors import ConfigError, PreflightError, TargetOfflineError, TargetUnreachable
from preflight.events.masking import MASK, Secrets, credentials, truncate
from preflight.events.masking.names import is_sensitive_name
from preflight.interfaces.target import Target
from preflight.modules import BUILTINS, RESERVED
from preflight.notes.changes import last_change
from preflight.parsing.nested import as_dict
from preflight.plan.secrets import host_secrets
from preflight.plugins.descriptors import DescriptorCache
from preflight.plugins.discovery import (
    Discovery,
    PluginSearch,
    discover,
    locate_git_plugins,
    search_path,
)
from preflight.plugins.inspection import Inspection, inspect
from preflight.plugins.last_known import remember
from preflight.plugins.pins import pin, read_pins
from preflight.project.actions import Remotes, builtin_actions, find_action, project_actions
from preflight.project.actions.lock import pins
from preflight.project.actions.remote import locate
from preflight.project.inventory.hosts import Host
from preflight.project.inventory.loader import Project, find_project, merge_vars, select_in_service
from preflight.project.playbook.loader import load_action
from preflight.project.playbook.raw import RawAction
from preflight.project.root import project_folder
from preflight.project.settings import Settings
from preflight.records.last_seen import LastSeenRecorder
from preflight.run.sudo.asker import SudoAsker, postpone_timeout
from preflight.run.sudo.messages import Operator
from preflight.run.target.ansible_facts import collect_ansible_facts
from preflight.run.target.custom_facts import Commands, collect_facts
from preflight.secrets.hosts import resolve_credentials, without_credentials
from preflight.secrets.prompts import Ask, no_prompt, secret_overrides
from preflight.secrets.sudo import SudoPasswords
from preflight.secrets.vault import Vault, pop_identity_variable
from preflight.system.open_files import connections_that_fit
from preflight.targets import make_target
from preflight.templating.ansible_names import ALL_FACTS
from preflight.warnings import NamedWarning, Warn

_MAX_STORED_FACT_CHARS = 200  # every run reads and writes the cache

_sudo_asker = ContextVar[SudoAsker | None]("sudo_asker", default=None)


def find_plugins(search: PluginSearch, *, project: Path | None = None) -> Discovery:
    """Discover plugins without starting them, applying the pins of ``project``.

    Raises :class:`ConfigError` if the pins cannot be read.
    """
    loaded = Project(folder=project or project_folder(Path.cwd()))
    if not search.only_extra:
        with suppress(ConfigError):  # reported by whatever needs the project itself
            loaded = find_project(loaded.folder)
    discovery = search_plugins(search, loaded)
    return discovery if project is None else pin(discovery, read_pins(project))


def search_plugins(search: PluginSearch, project: Project) -> Discovery:
    """Discover the plugins of a loaded project, without their pins."""
    folders = search_path(
        search.extra, only_extra=search.only_extra, beside=search.beside, project=project.folder
    )
    refs = {} if search.only_extra else project.plugins
    fetched, missing = locate_git_plugins(refs, project.folder)
    discovery = discover(
        [*fetched, *folders], builtins=RESERVED, replaceable=BUILTINS, missing=missing
    )
    return discovery.running_in(project.folder)


async def inspect_plugins(discovery: Discovery, *, project: Path) -> list[Inspection]:
    """Start, query and stop all discovered plugins concurrently, with the project's timeouts.

    Raises :class:`ConfigError` if ``preflight.yml`` cannot be read.
    """
    settings = msgspec.convert(find_project(project).settings.overrides(), Settings)
    inspections = await inspect(
        discovery.plugins, emit=lambda event: None, settings=settings, descriptors=DescriptorCache()
    )
    for inspection in inspections:
        remember(inspection)
    return inspections


def find_actions(project: Path, start: Path | None = None) -> list[str]:
    """List a project's own actions, its pinned remote actions and the built-in ones.

    Raises :class:`ConfigError` if the pins cannot be read.
    """
    return [*project_actions(project, start), *pins(project), *builtin_actions()]


def read_action(
    ref: str, project: Path, remotes: Remotes = locate, start: Path | None = None
) -> RawAction:
    """Load an action and those it uses. ``remotes`` resolves actions from Git repositories.

    Raises :class:`ConfigError` with all problems.
    """
    find = partial(find_action, project=project, remotes=remotes, start=start)
    return load_action(ref, builtins=BUILTINS, find_action=find)


@contextmanager
def asking_for_sudo(operator: Operator) -> Generator[SudoAsker]:
    """In this block, the targets of :func:`connect` ask for a sudo password that they lack."""
    asker = SudoAsker(debug_log.hide)
    asker.operator = operator
    token = _sudo_asker.set(asker)
    try:
        yield asker
    finally:
        _sudo_asker.reset(token)


def ask_for_login(target: Target, host: Host) -> None:
    """Inside :func:`asking_for_sudo`, let a new target ask for its login password only."""
    if asker := _sudo_asker.get():
        asker.attach(target, host, only_login=True)


@asynccontextmanager
async def connect(
    host: Host, last_seen: LastSeenRecorder, limit: asyncio.Timeout
) -> AsyncGenerator[Target]:
    """Connect to a host inside the caller's time ``limit``, and record the outcome."""
    last_seen.addresses[host.name] = host.endpoint
    async with AsyncExitStack() as stack:
        try:
            target = make_target(host)
            if asker := _sudo_asker.get():
                asker.attach(target, host)
                stack.enter_context(asker.postponing(host.name, partial(postpone_timeout, limit)))
            target = await stack.enter_async_context(target)
        except PreflightError as exc:
            error = mask_credentials(exc.message, host)
            is_offline = isinstance(exc, TargetOfflineError)
            last_seen.record_failure(host.name, error, login_failed=not is_offline)
            raise
        except asyncio.CancelledError:
            if limit.expired():
                last_seen.record_failure(host.name, "connection timed out")
            raise
        last_seen.record_success(host.name, target.info, target.account.mac)
        if target.account.sharing or not target.account.has_colleagues:  # else it may be outdated
            last_seen.record_last_change(host.name, last_change(target.account))
        yield target


def mask_credentials(text: str, host: Host) -> str:
    """Mask a host's passwords and keys in text that does not pass through the event bus."""
    return Secrets(host_secrets(host)).mask(text)


async def gather_facts(
    hosts: Sequence[Host],
    custom_facts: Commands,
    *,
    concurrency: int,
    within_s: float | None = None,
    project: Path | None = None,
    ansible_facts: Mapping[str, Collection[str]] = {},
    secrets: Sequence[str] = (),
    warn: Callable[[NamedWarning], None] = lambda _warning: None,
) -> list[tuple[Host, dict[str, object] | PreflightError]]:
    """Return each host with its facts, or with the error that prevented gathering them.

    ``within_s`` is one deadline for all hosts. The results update the last-seen cache of
    ``project``, if there is one. ``ansible_facts`` names, for each host, those of Ansible's facts
    to return as well, under the key ``ansible_facts``. The cache gets no ``secrets``. ``warn`` is
    told of each custom fact that has failed.
    """
    last_seen = LastSeenRecorder(project)
    semaphore = asyncio.Semaphore(connections_that_fit(max(1, concurrency)))
    deadline = None if within_s is None else asyncio.get_running_loop().time() + within_s

    async def gather(host: Host) -> dict[str, object] | PreflightError:
        limit = asyncio.timeout_at(deadline)
        try:
            async with limit, semaphore, connect(host, last_seen, limit) as target:
                failures: dict[str, str] = {}
                facts = await collect_facts(target, custom_facts, failures.__setitem__)
                last_seen.record_facts(host.name, facts)
                if custom_facts:
                    stored = storable_facts(facts["own"], host, secrets)
                    last_seen.record_own_facts(host.name, stored)
                    mask = Secrets([*secrets, *host_secrets(host)]).mask
                    for message in failures.values():
                        text = f"{host.name}: {mask(message)}"
                        warn(Warn.CUSTOM_FACT_FAILED.saying(text, is_advisory=True))
                if wanted := ansible_facts.get(host.name):
                    return {**facts, ALL_FACTS: await collect_ansible_facts(target, wanted)}
                return facts
        except PreflightError as exc:
            return PreflightError(exc.reason, mask_credentials(exc.message, host))
        except TimeoutError:
            if not limit.expired():
                raise
            return TargetUnreachable(f"timed out after {within_s:g} s")

    try:
        async with asyncio.TaskGroup() as group:
            tasks = [group.create_task(gather(host)) for host in hosts]
    finally:
        last_seen.save()
    return [(host, task.result()) for host, task in zip(hosts, tasks, strict=True)]


def storable_facts(own_facts: object, host: Host, secrets: Sequence[str]) -> dict[str, str | None]:
    """Shorten the custom facts, and hide what is or looks like a secret."""
    mask = Secrets([*secrets, *host_secrets(host)]).mask
    stored: dict[str, str | None] = {}
    for name, value in as_dict(own_facts).items():
        if not isinstance(value, str):
            stored[name] = None
        elif is_sensitive_name(name):
            stored[name] = MASK
        else:
            text = credentials.without_credentials(mask(value))
            stored[name] = truncate(text, _MAX_STORED_FACT_CHARS)
    return stored


def describe_route(host: Host) -> list[str]:
    """Return the SSH hops to a host as ``user@address:port``, ending with the host itself.

    A ``ProxyCommand`` is listed without its text, which may contain a password. No connection is
    made, but ``Match exec`` commands run. Raises :class:`TargetUnreachable` for an unusable key or
    file.
    """
    if host.transport != "ssh":
        return []
    # Deferred: asyncssh takes most of a second to import.
    from preflight.targets.ssh.route import find_route

    route = asyncio.run(find_route(without_credentials(host)))
    proxy = ["ProxyCommand"] if route[0].command is not None else []
    return [*proxy, *(f"{hop.username}@{hop}" for hop in route)]


def open_vault(project: Project, ask: Ask) -> Vault:
    """Return the project's secrets. Only the first call gets the key from the environment."""
    return Vault(project.secrets, project.folder, ask=ask, identity=pop_identity_variable())


def resolve_hosts(
    project: Project,
    selectors: Sequence[str],
    ask: Ask = no_prompt,
    warn: Callable[[NamedWarning], None] = lambda _warning: None,
    vault: Vault | None = None,
) -> list[Host]:
    """Return the selected hosts that are in service, with their login secrets decrypted.

    ``ask`` prompts for the identity's passphrase. Raises :class:`ConfigError`, or
    :class:`PreflightError` for a secret.
    """
    vault = vault or open_vault(project, ask)
    selected = select_in_service(project, selectors, warn)
    return [resolve_credentials(host, vault.find) for host in selected]


def resolve_hosts_for_sudo(
    project: Project,
    selectors: Sequence[str],
    ask: Ask,
    warn: Callable[[NamedWarning], None],
    secret_vars: Mapping[str, str] | None = None,
) -> list[Host]:
    """Like :func:`resolve_hosts`, and also give each host its sudo password."""
    identity = pop_identity_variable()
    vault = Vault(
        project.secrets, project.folder, ask=ask, variables=secret_vars, identity=identity
    )
    selected = select_in_service(project, selectors, warn)
    hosts = [resolve_credentials(host, vault.find) for host in selected]
    passwords, overrides = SudoPasswords(vault.find, warn), secret_overrides(secret_vars or ())
    return [passwords.add_to_host(host, merge_vars(project, host, {}, overrides)) for host in hosts]
