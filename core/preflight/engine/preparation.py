"""Turn a request into validated plans without contacting any target.

:func:`try_prepare` takes these steps:

1. load the project around the playbook, and find its plugins;
2. load the playbook, with its imports and actions;
3. fetch the Git plugins that it uses, and compare the plugins with their pins;
4. select the targets, and make a plan for each;
5. for a retry, leave out what the earlier run completed.

A step that fails adds its problems to a list, and the next one continues with what there is, so
that the user sees all mistakes at once. No secret is decrypted here. Bundles take another way to
the same result: see :mod:`preflight.engine.bundle_preparation`.
"""

from __future__ import annotations

import logging
import os
import re
from collections.abc import Callable, Collection, Iterable
from contextlib import suppress
from functools import cached_property, partial
from pathlib import Path
from typing import TYPE_CHECKING, TypeVar

import msgspec

from preflight.engine.project_warnings import confirmed
from preflight.engine.queries import search_plugins
from preflight.errors import ConfigError, Problem
from preflight.events import RolloutPlan
from preflight.history.past_applies import past_applies
from preflight.modules import BUILTINS, builtins_without, is_builtin
from preflight.parsing.source import pause_collector
from preflight.plan.planner import TargetPlan, plan
from preflight.plan.tags import ALL
from preflight.plan.task_reads import TaskReads
from preflight.plan.template_files import with_facts_for_files
from preflight.plugins.discovery import Discovery
from preflight.plugins.pins import pin, pin_problems, read_pins
from preflight.project.actions import Remotes, find_action
from preflight.project.actions.remote import locate
from preflight.project.checkout import Checkout
from preflight.project.inventory.hosts import HOST_PREFIX, Host
from preflight.project.inventory.loader import (
    Project,
    find_project,
    parse_selection,
    service_warnings,
    split_by_service,
    split_selectors,
)
from preflight.project.playbook.literal_tags import tag_problems, with_ignored_tags
from preflight.project.playbook.loader import read_playbook
from preflight.project.playbook.model import Playbook
from preflight.project.playbook.plugin_sources import is_command_line
from preflight.project.playbook.roles import with_overrides
from preflight.project.playbook.targets import PlaybookTargets
from preflight.project.rollout import RolloutOptions
from preflight.project.root import CONFIG_NAME, project_folder
from preflight.project.settings import Settings
from preflight.records.run_folders import is_script_in, runs_folder
from preflight.request import Request, load_request
from preflight.run.inputs.bundled_sources import VerifyFolder
from preflight.run.rollout.outcome import targets_to_resume
from preflight.run.rollout.planning import plan_waves
from preflight.run.state.digests import Digests
from preflight.run.state.files import StatePaths
from preflight.run.state.other_playbooks import OtherPlaybooks
from preflight.secrets.prompts import Ask, no_prompt, secret_overrides
from preflight.secrets.vault import Vault, pop_identity_variable
from preflight.templating.template import UnknownKey
from preflight.validation.action_inputs import BadInputs, bad_inputs, mistake_warnings
from preflight.validation.ansible_become import lost_become
from preflight.validation.ansible_overrides import lost_overrides, other_endpoints
from preflight.validation.ansible_vault import encrypted_variables, without_unread_files
from preflight.validation.builtin_names import reserved_names, without_own_keys
from preflight.validation.conflicts import Conflicts, find_conflicts
from preflight.validation.copied_templates import copied_templates
from preflight.validation.false_words import false_words
from preflight.validation.host_variables import overridden_host_vars
from preflight.validation.lint import duplicate_addresses, lint_playbook
from preflight.validation.misread_values import suspect_values
from preflight.validation.misspelt_inventory import misspelt_inventory_vars
from preflight.validation.misused_names import (
    hidden_vars,
    misspelt_vars,
    misused_versions,
    overridden_import_vars,
    unknown_groups,
)
from preflight.validation.silent_mistakes import silent_mistakes
from preflight.validation.tasks import invalid_params
from preflight.validation.unknown_names import unknown_modules, unknown_tags
from preflight.validation.variables import (
    ansible_vars_in_roles,
    guarded_ansible_vars,
    items_in_conditional_names,
    undefined_in_conditions,
)
from preflight.warnings import NamedWarning, WarningPolicy

if TYPE_CHECKING:
    from preflight.plan.retry import Retry

T = TypeVar("T")

_log = logging.getLogger(__name__)


class Prepared(msgspec.Struct, frozen=True, kw_only=True, dict=True):
    """Everything about a run that can be determined offline.

    ``unpacked`` is the temporary folder with a bundle's files. ``selection`` and
    ``single_target`` refer to the original selection, which a retry may have narrowed.
    ``out_of_service`` has the selected hosts that have no plan because of that mark.
    """

    request: Request
    project: Project
    playbook: Playbook
    discovery: Discovery
    plans: list[TargetPlan]
    vault: Vault
    unpacked: Path | None = None
    reboot_journal: Path | None = None  # set for a bundle; see Builtin.in_bundle
    verify_folder: VerifyFolder | None = None  # set for a bundle
    staged_from: Checkout | None = None  # set for a bundle
    selection: list[Host] = []
    single_target: bool = True
    saves_review: bool = False  # such a check refuses what the review's apply should not do
    retry_warnings: list[NamedWarning] = []  # also those about the command line
    out_of_service: list[Host] = []

    @property
    def settings(self) -> Settings:
        """The effective settings: flags override the project, which overrides the defaults."""
        return msgspec.convert(
            {**self.project.settings.overrides(), **self.request.settings}, Settings
        )

    @property
    def warning_policy(self) -> WarningPolicy:
        """What the project decides about warnings, unless the request ignores them."""
        policy = self.project.warning_policy.ignoring(self.request.ignored_warnings)
        is_stored = self.request.bundle or self.request.review is not None
        return msgspec.structs.replace(policy, only_guards_refuse=is_stored)

    @property
    def playbook_name(self) -> str:
        """The playbook's path relative to the project, under which its state is stored."""
        return self.name_in_project(self.playbook.path)

    def name_in_project(self, file: Path) -> str:
        """Return a file's path relative to the project."""
        path = os.path.realpath(file)
        name = Path(os.path.relpath(path, self.unpacked or self.project.folder)).as_posix()
        return os.fsencode(name).decode("utf-8", "backslashreplace")

    @property
    def is_command(self) -> bool:
        """Whether the playbook was generated for a one-off command, such as that of ``exec``."""
        return is_script_in(runs_folder(self.project.folder), self.playbook.path)

    @property
    def is_read_only_command(self) -> bool:
        """Whether this is a one-off command that only reads, as with ``exec --read-only``."""
        return self.is_command and all(task.read_only for task in self.playbook.tasks)

    @property
    def may_change(self) -> bool:
        """Whether the run may change its targets."""
        return not (self.request.dry_run or self.is_read_only_command)

    @property
    def has_health(self) -> bool:
        """Whether the playbook has health checks, or watched services on these targets."""
        has_services = any(plan.service_tasks or plan.leaves_out_services for plan in self.plans)
        return self.playbook.has_health or has_services

    @property
    def state_paths(self) -> StatePaths:
        request = self.request
        working_dir = request.folder or Path.cwd()
        file = working_dir / request.state_file if request.state_file is not None else None
        return StatePaths(self.project.folder, working_dir, file, single_target=self.single_target)

    def load_other(self, name: str) -> Playbook | None:
        """Return another playbook of the project as it is today, if it exists. Blocks."""
        path = self.project.folder / name
        if not os.path.isfile(path):
            return None
        return _load_playbook(path, path.parent, self.project, self.discovery.names, locate)[0]

    def other_playbooks(self, digests: Digests) -> OtherPlaybooks:
        """Return the playbooks whose state may concern this one's tasks. They load on demand."""
        return OtherPlaybooks(
            self.state_paths,
            self.playbook_name,
            self.playbook,
            digests,
            project=self.project,
            hosts=[plan.host for plan in self.plans],
            overrides=_overrides(self.request),
            load=self.load_other,
        )

    @cached_property
    def conflicts(self) -> Conflicts:
        """The tasks and loop items that undo each other, as errors and as warnings."""
        with pause_collector():
            return find_conflicts(self.plans, self.discovery.names)

    @cached_property
    def reads(self) -> TaskReads:
        """The texts and template files that the tasks read, as far as they are known."""
        return TaskReads(self.playbook, self.plans)

    @cached_property
    def bad_inputs(self) -> BadInputs:
        """The values that an action refuses on some machines, as errors and as warnings."""
        return bad_inputs(self.project, self.plans, self.reads)

    def plan_rollout(self, *, with_history: bool = True) -> RolloutPlan | None:
        """Return the waves in which to apply the plans, if any. Raises :class:`ConfigError`.

        The targets that an earlier rollout left unproven go first. Otherwise each attempt with a
        bad change would find them up to date, and break one more.
        """
        if self.out_of_service and not self.plans:
            return None
        options, retry = self.request.rollout.over(self.playbook.rollout), self.request.retry
        has_health = any(plan.health_of_apply or plan.service_tasks for plan in self.plans)
        targets = [plan.host.name for plan in self.plans]
        unproven = set(retry.unproven if retry else ())
        without_tasks = {plan.host.name for plan in self.plans if not plan.tasks}
        passed = without_tasks.intersection(retry.passed if retry else ())
        in_waves = partial(plan_waves, options, self.project, targets, has_health=has_health)
        rollout = in_waves(unproven, passed)
        if rollout is None or not with_history:
            return rollout
        from preflight.run.rollout.waves import is_all_at_once  # many runs have no waves

        if is_all_at_once(rollout):
            return rollout
        unproven |= self._to_resume(targets)
        return in_waves(unproven, passed)

    @cached_property
    def unselected_hosts(self) -> list[Host]:
        """The other hosts of the inventory, except those that ``-t '!NAME'`` excludes by name.

        A halt at one of them still counts: to choose a group says nothing about its cause. A
        host that is out of service counts as excluded by name.
        """
        selection = parse_selection(self.project, split_selectors(self.request.targets))
        named = {name.removeprefix(HOST_PREFIX) for name in selection.excluded}
        known = named | {plan.host.name for plan in self.plans}
        others = (host for host in self.project.hosts if host.name not in known)
        return [host for host in others if not host.out_of_service]

    def service_warnings(self) -> list[NamedWarning]:
        """Mention the hosts that are out of service. That is no mistake, so not in ``warnings``."""
        is_everyone = not self.plans and self.request.retry is None
        return service_warnings(self.out_of_service, is_everyone=is_everyone)

    def halted_at(self) -> list[str]:
        """Return the targets at which a recorded rollout has stopped."""
        if self.request.bundle or self.request.health != "auto":
            return []
        hosts = [*(plan.host for plan in self.plans), *self.unselected_hosts]
        return sorted(self._to_resume([host.name for host in hosts]))

    @property
    def has_fleet(self) -> bool:
        """Whether this is an ordinary check or apply of several targets, which could have waves."""
        return not self.request.bundle and self.request.health == "auto" and not self.single_target

    def stopped_rollout_flags(self) -> RolloutOptions:
        """Return the flags of a rollout that stopped, which the next apply should keep."""
        if self.has_fleet and self._to_resume([plan.host.name for plan in self.plans]):
            for past in past_applies(self.project.folder, self.playbook.path):
                if past.started.rollout is not None:
                    folder = runs_folder(self.project.folder) / past.started.run_id
                    with suppress(ConfigError):  # its request is gone
                        return load_request(folder).rollout
        return RolloutOptions()

    def _to_resume(self, targets: list[str]) -> set[str]:
        files = {task.file for task in self.playbook.main_tasks}
        return targets_to_resume(
            past_applies(self.project.folder, self.playbook.path, files), targets
        )

    def warnings(self) -> list[NamedWarning]:
        """Return the warnings about the project and playbook, before the policy is applied."""
        overrides = _overrides(self.request)
        warnings = misspelt_vars(self.playbook, self.project, self.plans, self.reads, overrides)
        warnings += hidden_vars(self.playbook, self.project, self.plans, self.reads, overrides)
        warnings += overridden_import_vars(self.playbook, self.plans, self.reads, overrides)
        warnings += guarded_ansible_vars(self.playbook, self.plans, self.reads)
        warnings += ansible_vars_in_roles(self.playbook, self.plans, self.reads)
        warnings += undefined_in_conditions(self.playbook, self.plans, self.project)
        warnings += items_in_conditional_names(self.playbook, self.plans)
        warnings += misused_versions(self.playbook, self.plans, self.reads)
        warnings += silent_mistakes(self.playbook, self.project, self.plans, self.reads)
        warnings += false_words(self.plans, self.reads)
        warnings += misspelt_inventory_vars(self.playbook, self.project, self.plans, self.reads)
        warnings += overridden_host_vars(
            self.playbook, self.project, self.plans, self.reads, overrides
        )
        warnings += lost_overrides(self.playbook, self.project, self.plans, overrides)
        if self.request.overrides:
            from preflight.validation.joined_overrides import joined_overrides  # few runs need it

            warnings += joined_overrides(
                self.playbook, self.project, self.plans, self.reads, self.request.overrides
            )
        if not self.request.bundle:  # a bundle knows only its own host
            warnings += unknown_groups(self.playbook, self.project, self.plans, self.reads)
        warnings += PlaybookTargets(self.playbook, self.project).warnings(self.request.targets)
        if self.vault.names:
            from preflight.validation.readable_secrets import world_readable_warnings

            warnings += world_readable_warnings(self.plans, self.vault.names, self.playbook)
        warnings += copied_templates(self.playbook, self.plans)
        if any(task.action for task in self.playbook.tasks):
            from preflight.validation.action_paths import unexpanded_paths
            from preflight.validation.hidden_files import hidden_action_files

            if not self.request.bundle:
                warnings += hidden_action_files(self.playbook, self.plans)
            warnings += unexpanded_paths(self.plans)
        if not self.playbook_name.startswith(".preflight/"):  # a command has no playbook to edit
            warnings += lost_become(self.playbook, self.project, self.plans)
        warnings += mistake_warnings(self.project, self.plans)
        builtin_tasks = (
            t for t in self.playbook.tasks if is_builtin(t.module, self.discovery.names)
        )
        if commands := [task for task in builtin_tasks if BUILTINS[task.module].is_command]:
            from preflight.validation.blank_commands import blank_command_warnings

            warnings += blank_command_warnings(commands, self.plans)
        warnings += self.conflicts.warnings
        warnings += self.playbook.role_warnings
        warnings += encrypted_variables(self.playbook, self.project, self.plans, self.reads)
        lint_warnings = lint_playbook(
            self.playbook,
            self.plans,
            own_facts=self.project.facts,
            secrets=self.vault.names,
            reads=self.reads,
        )
        if not (self.request.bundle or self.is_command):
            misread = self._confirmed(suspect_values(self.playbook, self.project))
            warnings += [warning for warning in misread if not warning.is_advisory]
            only_checks = self.request.dry_run and not self.saves_review
            duplicates = duplicate_addresses(plan.host for plan in self.plans)
            warnings += [warning.with_advisory(only_checks) for warning in duplicates]
        of_project = self._confirmed(self.project_warnings())
        return [*of_project, *self.retry_warnings, *warnings, *lint_warnings]

    def project_warnings(self) -> list[NamedWarning]:
        """Return the warnings about the project, without those that no task gives a cause for."""
        project, overrides = self.project, _overrides(self.request)
        return without_unread_files(
            project.warnings, self.playbook, project, self.plans, self.reads, overrides
        )

    def unnamed_controller(self) -> list[NamedWarning]:
        """Warn if a run would change the controller by accident. ``stage`` changes nothing."""
        if self.project.has_inventory or self.is_command:
            return []
        tasks = [task for plan in self.plans for task in plan.tasks]
        targets = PlaybookTargets(self.playbook, self.project)
        warning = targets.unnamed_controller(self.request.targets, tasks)
        only_checks = self.request.dry_run and not self.saves_review
        return [warning.with_advisory(only_checks)] if warning else []

    def _confirmed(self, warnings: Iterable[NamedWarning]) -> Iterable[NamedWarning]:
        return confirmed(warnings, self.request, self.project, self.plans, self.reads)


def _explain_shadowed_builtins(problems: list[Problem], plugins: Collection[str]) -> None:
    """Explain each task key that is invalid because a plugin shadows the built-in of that name."""
    for problem in problems:
        key = re.sub(r"^/(tasks|health)/\d+/", "", problem.pointer)
        if key in plugins and key in BUILTINS:
            problem.message = f"{key} is a plugin here: write 'module: {key}', or rename the plugin"


def _overrides(request: Request) -> list[str]:
    return [*request.overrides, *secret_overrides(request.secret_vars)]


def overriding_roles(playbook: Playbook, request: Request) -> Playbook:
    """Return the playbook with the request's ``-e`` applied to the variables of its roles."""
    return with_overrides(playbook, _overrides(request))


def prepare(request: Request, ask: Ask = no_prompt) -> Prepared:
    """Load, validate and plan a run. Raises :class:`ConfigError` with all problems.

    No secret is decrypted yet; ``ask`` prompts for a passphrase later, if one is needed.
    """
    prepared, problems = try_prepare(request, ask)
    if problems or prepared is None:
        raise ConfigError(problems)
    return prepared


@pause_collector()
def try_prepare(
    request: Request,
    ask: Ask = no_prompt,
    remotes: Remotes = locate,
    *,
    project: Project | None = None,
    fetch_plugin: Remotes | None = None,
    with_out_of_service: bool = False,
) -> tuple[Prepared | None, list[Problem]]:
    """Like :func:`prepare`, but return the partial result together with the problems.

    ``remotes`` resolves actions from Git repositories, by default without fetching. The result is
    ``None`` if the project or the playbook cannot be read. ``project`` saves loading it again.
    ``fetch_plugin`` downloads the Git plugins that the playbook uses. ``with_out_of_service`` plans
    for the hosts with that mark too.
    """
    if request.playbook.is_fifo() or request.playbook.is_char_device():
        message = "is not a regular file: save the playbook in its project, which has the inventory"
        return None, [Problem(message, file=str(request.playbook))]
    # Unlike Path.resolve, realpath tolerates a symlink loop, which the loader reports.
    folder = Path(os.path.realpath(request.playbook)).parent
    project_problems: list[Problem] = []
    if project is None:
        project = _attempt(project_problems, lambda: find_project(folder))
    # Without its project, a playbook is still worth checking.
    project_or_empty = project or Project(folder=project_folder(folder))
    discovery = search_plugins(request.plugins, project_or_empty)

    playbook, problems = _load_playbook(
        request.playbook, folder, project_or_empty, discovery.names, remotes
    )
    problems += project_problems
    if playbook is None:
        return None, problems
    policy = project_or_empty.warning_policy.ignoring(request.ignored_warnings)
    playbook = with_ignored_tags(overriding_roles(playbook, request), policy)
    problems += tag_problems(playbook)

    refs = _plugins_to_fetch(playbook, discovery)
    if refs and fetch_plugin is not None:
        for ref in refs:
            if not _attempt(problems, partial(fetch_plugin, ref, project_or_empty.folder)):
                return None, problems
        discovery = search_plugins(request.plugins, project_or_empty)
    discovery = discovery.including({task.module for task in playbook.tasks})
    pinned = _attempt(problems, lambda: pin(discovery, read_pins(project_or_empty.folder)))
    discovery = pinned or discovery
    if is_command_line(folder):
        discovery = discovery.running_in(Path.cwd())
    if request.review is not None and not request.review.oldest_format.meanings:
        plugins = [msgspec.structs.replace(it, expects_full_paths=True) for it in discovery.plugins]
        discovery = msgspec.structs.replace(discovery, plugins=plugins)

    hosts: list[Host] = []
    if project is not None:
        targets = PlaybookTargets(playbook, project)
        hosts = _attempt(problems, lambda: targets.select(request.targets)) or []
    single_target = len(hosts) == 1
    out_of_service: list[Host] = []
    if not with_out_of_service:
        retried = [path.partition("/")[0] for path in request.retry.paths] if request.retry else []
        named = [*request.targets, *(HOST_PREFIX + name for name in retried if name)]
        hosts, out_of_service = split_by_service(project_or_empty, named, hosts)
    if set(request.tags) == {ALL} and not any(ALL in task.tags for task in playbook.tasks):
        request = msgspec.structs.replace(request, tags=())  # so that it counts as a whole run
    selection = request
    # A tag, or the only health check, may be in a task that failed to load.
    if any(not isinstance(each.message, UnknownKey) for each in problems):
        selection = msgspec.structs.replace(request, tags=(), skip_tags=(), health="also")
    plans, plan_problems = plan_request(selection, playbook, project_or_empty, hosts, discovery)
    problems = without_own_keys(problems, playbook, project_or_empty, plans)
    is_command = is_script_in(runs_folder(project_or_empty.folder), playbook.path)
    if not (is_command or request.health == "only"):  # these must work during a repair
        problems += reserved_names(playbook, project_or_empty, plans, _overrides(request))
    problems += [*plan_problems, *pin_problems(playbook, discovery)]
    if project is None:
        return None, problems
    problems += other_endpoints(project, plans, _overrides(request))
    _log.debug("loaded %s in project %s for %d targets", playbook.path, project.folder, len(plans))
    for plugin in discovery.plugins:
        _log.debug("found plugin %s at %s", plugin.name, plugin.path)

    retry_warnings: list[NamedWarning] = []
    if request.retry is not None and not problems:
        narrow = partial(_narrow_to_retry, plans, request.retry, out_of_service)
        plans, retry_warnings = _attempt(problems, narrow) or ([], [])

    vault = Vault(
        project.secrets,
        project.folder,
        ask=ask,
        variables=request.secret_vars,
        identity=pop_identity_variable(),
    )
    prepared = Prepared(
        request=request,
        project=project,
        playbook=playbook,
        discovery=discovery,
        plans=plans,
        vault=vault,
        selection=hosts,
        single_target=single_target,
        out_of_service=out_of_service,
        retry_warnings=retry_warnings,
    )
    _attempt(problems, partial(prepared.plan_rollout, with_history=False))
    return prepared, problems


def _attempt(problems: list[Problem], step: Callable[[], T]) -> T | None:
    """Return the result of ``step``. If it fails, add to ``problems`` and return ``None``."""
    try:
        return step()
    except ConfigError as exc:
        problems.extend(exc.problems)
        return None


def _load_playbook(
    path: Path, folder: Path, project: Project, plugins: Collection[str], remotes: Remotes
) -> tuple[Playbook | None, list[Problem]]:
    """Return the playbook, unless it cannot be read at all, and its problems."""
    find = partial(find_action, project=project_folder(folder), remotes=remotes, start=folder)
    config_files = [project.folder / CONFIG_NAME, *project.paths]
    try:
        playbook, problems = read_playbook(
            path,
            builtins=builtins_without(plugins),
            find_action=find,
            config_files=config_files,
            hosts_file=project.hosts_file,
        )
    except ConfigError as exc:
        return None, list(exc.problems)
    _explain_shadowed_builtins(problems, plugins)
    if is_command_line(folder):
        playbook = _with_sources_from(Path.cwd(), playbook, plugins)
    return playbook, [*problems, *invalid_params(playbook, plugins)]


def _with_sources_from(folder: Path, playbook: Playbook, plugins: Collection[str]) -> Playbook:
    """Make the built-in modules look only in ``folder``. A plugin is started there instead."""
    tasks = [
        msgspec.structs.replace(task, typed_in=str(folder))
        if is_builtin(task.module, plugins)
        else task
        for task in playbook.tasks
    ]
    return msgspec.structs.replace(playbook, tasks=tasks)


def _plugins_to_fetch(playbook: Playbook, discovery: Discovery) -> list[str]:
    """Return the Git references of the plugins that the playbook uses and that cannot start."""
    modules = {task.module for task in playbook.tasks}
    used = [plugin for plugin in discovery.plugins if plugin.name in modules]
    return sorted({plugin.ref for plugin in used if plugin.ref and plugin.problem})


def _narrow_to_retry(
    plans: list[TargetPlan], retry: Retry, out_of_service: Iterable[Host]
) -> tuple[list[TargetPlan], list[NamedWarning]]:
    """Return what a retry has left to do, and its warnings. Raises :class:`ConfigError`."""
    from preflight.plan.retry import (
        keep_run_targets,
        plan_retry,
        renamed_tasks,
        with_watched_targets,
    )

    selected = {plan.host.name for plan in plans} | {host.name for host in out_of_service}
    remaining, warnings = keep_run_targets(plan_retry(plans, retry), selected, retry)
    warnings += renamed_tasks(remaining, retry)
    return with_watched_targets(remaining, plans, retry), warnings


def plan_request(
    request: Request, playbook: Playbook, project: Project, hosts: list[Host], discovery: Discovery
) -> tuple[list[TargetPlan], list[Problem]]:
    """Return one plan per host, and the problems, including unknown modules and tags."""
    names = discovery.names

    def module_kind(module: str) -> str | None:
        if is_builtin(module, names):
            return "builtin"
        return "plugin" if module in names else None

    plans, problems = plan(
        playbook,
        project,
        hosts,
        overrides=_overrides(request),
        tags=request.tags,
        skip_tags=request.skip_tags,
        known=module_kind,
        builtins=builtins_without(names),
        with_tasks=request.health != "only",
        with_health=request.health != "auto" or not request.dry_run,
    )
    plans = with_facts_for_files(plans, playbook.path)
    if any(plan.service_tasks or plan.leaves_out_services for plan in plans):
        from preflight.plan.watched_services import only_if_watched  # many runs have no service

        is_command = is_script_in(runs_folder(project.folder), playbook.path)
        plans = only_if_watched(plans, is_command=is_command)
    if request.health == "only":
        plans = [plan for plan in plans if plan.checks]
        if hosts and not plans:
            message = "has no health checks for these targets: see 'preflight help health'"
            problems.append(Problem(message, file=str(request.playbook)))
    return plans, [
        *unknown_modules(playbook, module_kind, discovery.explain_missing),
        *unknown_tags(
            playbook,
            [*(tag for tag in request.tags if tag != ALL), *request.skip_tags],
            in_bundle=bool(request.bundle),
        ),
        *problems,
    ]
