"""Load a project's playbooks offline, and decide which of them are meant for a target.

A playbook is *meant for* a target if the target must match the playbook to be up to date.
``status`` assesses those playbooks, and ``watch`` checks them. A playbook with ``targets`` lists
its targets itself. A playbook without ``targets`` is meant for the targets that the operator has
run it on, so the answer comes from each target's history. :data:`_REASONS_TO_BE_MEANT` has the
rules. A ``one_off`` playbook, such as a repair, is meant for no target.
"""

from __future__ import annotations

import os
from collections.abc import Callable, Collection, Sequence
from contextlib import suppress
from functools import cache, partial
from typing import NamedTuple

from preflight.engine.preparation import Prepared, try_prepare
from preflight.engine.run_config import basis_digests, module_inputs, plugin_digests
from preflight.errors import ConfigError, PreflightError, Problem
from preflight.history.evidence import Ledger, keys_checksum
from preflight.history.target_history import playbook_name
from preflight.modules import BUILTINS
from preflight.plan.planner import TargetPlan
from preflight.plugins.discovery import PluginSearch
from preflight.project.inventory.loader import Project, select
from preflight.project.playbook.discovery import find_playbooks, guess_targets
from preflight.project.playbook.model import Playbook, TaskSpec
from preflight.project.playbook.scopes import Scopes
from preflight.request import Request
from preflight.run.inputs.task_inputs import TaskInputs
from preflight.run.state.digests import Digests, read_key
from preflight.run.state.files import StatePaths
from preflight.run.state.triggers import Handlers
from preflight.status.targets import TargetStatus
from preflight.templating.scope import Scope
from preflight.templating.template import render


class LoadedPlaybook:
    """A playbook without errors. ``name`` is its path in the project."""

    def __init__(self, name: str, prepared: Prepared, digests: Digests) -> None:
        playbook = prepared.playbook
        self.name = name
        self.prepared = prepared
        self.is_one_off = playbook.is_one_off
        self.digests = digests
        self.plans = {plan.host.name: plan for plan in prepared.plans}
        self.bases = basis_digests(prepared, digests)
        self.plugin_digests = plugin_digests(prepared)
        self.handlers = Handlers(playbook.tasks, digests)
        self.keys_checksum = keys_checksum(task.key for task in playbook.main_tasks)
        *self.imported_files, self.file = (os.path.realpath(file.path) for file in playbook.files)
        real_path = cache(os.path.realpath)
        self.locations = {
            task.key: tuple((real_path(step.file), step.line) for step in (task, *task.actions))
            for task in playbook.tasks
        }
        self._modules = cache(
            partial(module_inputs, discovery=prepared.discovery, configs=playbook.plugins)
        )
        self._files_with_targets = {file.path for file in playbook.files if file.targets}
        self._first_inputs: dict[str, TaskInputs] = {}

    def inputs(self, task: TaskSpec, scope: Scope) -> TaskInputs:
        return TaskInputs(task, scope, self._modules(task.module), self.prepared.playbook.path)

    def share_sources(self, inputs: TaskInputs) -> None:
        """Let a task examine each of its sources only once, for all targets."""
        inputs.share_sources(self._first_inputs.setdefault(inputs.spec.key, inputs))

    def names(self, target: str) -> bool:
        """Return whether the ``targets`` of the playbook or of an import include a target."""
        if not self._files_with_targets or target not in self.plans:
            return False
        if self.prepared.playbook.files[-1].path in self._files_with_targets:
            return True
        tasks = self.plans[target].tasks
        return any(task.playbook_file in self._files_with_targets for task in tasks)

    def contains(self, definitions: Collection[str]) -> bool:
        """Return whether one of its tasks is written like one of ``definitions``."""
        inputs = (self.inputs(task, Scope()) for task in self.prepared.playbook.tasks)
        return any(self.bases.definition(task) in definitions for task in inputs)


class BrokenPlaybook(NamedTuple):
    """A playbook with errors. ``targets`` are those that it names, or ``None`` without that key.

    ``prepared`` is set if all errors are in its tasks, so that its health checks can still run.
    """

    name: str
    problem: Problem
    targets: Collection[str] | None = None
    prepared: Prepared | None = None
    is_one_off: bool = False


class _Past(NamedTuple):
    """What has run on a target. ``used`` are the playbooks that a check or apply selected it for.

    The other two describe the used playbooks whose files are gone: the checksums of their task
    keys, and the definitions of their tasks.
    """

    target: str
    used: Collection[str]
    missing_checksums: Collection[int | None]
    missing_tasks: Collection[str]


def _names_the_target(playbook: LoadedPlaybook, past: _Past) -> bool:
    return playbook.names(past.target)


def _was_run_on_the_target(playbook: LoadedPlaybook, past: _Past) -> bool:
    return playbook.name in past.used


def _was_run_under_another_name(playbook: LoadedPlaybook, past: _Past) -> bool:
    return playbook.keys_checksum in past.missing_checksums


def _has_a_task_of_a_deleted_playbook(playbook: LoadedPlaybook, past: _Past) -> bool:
    return bool(past.missing_tasks) and playbook.contains(past.missing_tasks)


# Any one is enough, unless the playbook's own ``targets`` leave the target out.
_REASONS_TO_BE_MEANT: Sequence[Callable[[LoadedPlaybook, _Past], bool]] = (
    _was_run_on_the_target,
    _names_the_target,
    _was_run_under_another_name,
    _has_a_task_of_a_deleted_playbook,
)


class Playbooks:
    """A project's playbooks, each loaded at most once. Raises ``OSError`` for unreadable state.

    ``adjust`` may add variables to the request with which a playbook is loaded.
    """

    def __init__(
        self,
        project: Project,
        plugins: PluginSearch,
        adjust: Callable[[Request], Request] = lambda request: request,
    ) -> None:
        folder = project.folder
        self._paths = StatePaths(folder, folder, None, single_target=False)
        digests = Digests(read_key(self._paths.folder))
        self.load = cache(partial(_load, project, plugins, adjust, digests))
        self._found = [playbook_name(folder, path) for path in find_playbooks(folder)]

    def meant_for(
        self, status: TargetStatus, ledger: Ledger
    ) -> list[LoadedPlaybook | BrokenPlaybook]:
        """Return the playbooks that a target has to match to be up to date."""
        target = status.host.name
        used = [*ledger.attempts, *self._paths.stored_playbooks(target)]
        meant = self._select(target, used, ledger)
        # A machine that is being set up also needs what the rest of its groups got before it came.
        if meant and not set(used).issuperset(status.applied_to_groups):
            return self._select(target, [*used, *status.applied_to_groups], ledger)
        return meant

    def one_offs_run_on(self, target: str, ledger: Ledger) -> list[LoadedPlaybook]:
        """Return the ``one_off`` playbooks that may have left something unfinished on a target."""
        playbooks = map(self.load, self.allowing(target, [*ledger.attempts]))
        return [each for each in playbooks if isinstance(each, LoadedPlaybook) and each.is_one_off]

    def allowing(self, target: str, names: Sequence[str]) -> list[str]:
        """Return those of ``names`` whose ``targets`` do not leave a target out."""
        return [name for name in names if _allows(self.load(name), target)]

    def possible_for(self, target: str) -> list[str]:
        """Return the playbooks that would do something on a target, apart from imported ones."""
        found = [playbook for playbook in map(self.load, self._found) if playbook is not None]
        found = [playbook for playbook in found if not playbook.is_one_off]
        loaded = [playbook for playbook in found if isinstance(playbook, LoadedPlaybook)]
        imported = {file for playbook in loaded for file in playbook.imported_files}
        idle = {
            each.name
            for each in loaded
            if each.file in imported or (target in each.plans and not each.plans[target].all_tasks)
        }
        return [each.name for each in found if _allows(each, target) and each.name not in idle]

    def _select(
        self, target: str, used: Sequence[str], ledger: Ledger
    ) -> list[LoadedPlaybook | BrokenPlaybook]:
        """Return the playbooks that are meant for a target on which ``used`` have run."""
        # A playbook that has run but no longer exists may have been renamed or split up.
        missing = {name for name in ledger.attempts if self.load(name) is None}
        past = _Past(
            target,
            used,
            missing_checksums={ledger.attempts[name].keys_checksum for name in missing},
            missing_tasks={
                entry.basis.task
                for entry in ledger.evidence.values()
                if entry.basis is not None and self.load(entry.playbook) is None
            },
        )
        broken: list[BrokenPlaybook] = []
        loaded: list[LoadedPlaybook] = []
        for name in self.allowing(target, [*dict.fromkeys([*used, *self._found])]):
            playbook = self.load(name)
            if playbook is None or playbook.is_one_off:
                continue
            if isinstance(playbook, BrokenPlaybook):
                # A broken playbook counts if its ``targets`` allow the target, or if it has run
                # there.
                if playbook.targets is not None or name in used:
                    broken.append(playbook)
            elif any(rule(playbook, past) for rule in _REASONS_TO_BE_MEANT):
                loaded.append(playbook)
        # An import may need its importer's variables, so it counts alone only if it was run alone.
        imported = {file for playbook in loaded for file in playbook.imported_files}
        alone = [each for each in loaded if each.name in used or each.file not in imported]
        return [*broken, *alone]


def _allows(playbook: LoadedPlaybook | BrokenPlaybook | None, target: str) -> bool:
    if isinstance(playbook, LoadedPlaybook):
        return target in playbook.plans
    return playbook is None or playbook.targets is None or target in playbook.targets


def _load(
    project: Project,
    plugins: PluginSearch,
    adjust: Callable[[Request], Request],
    digests: Digests,
    name: str,
) -> LoadedPlaybook | BrokenPlaybook | None:
    """Load a playbook offline. Return ``None`` if it was deleted, or is a bundle."""
    path = project.folder / name
    if not os.path.isfile(path) or path.suffix == ".zip":
        return None
    try:
        request = adjust(Request(playbook=path, plugins=plugins))
        prepared, problems = try_prepare(request, project=project, with_out_of_service=True)
    except ConfigError as exc:
        prepared, problems = None, exc.problems
    if prepared is not None and not problems:
        return LoadedPlaybook(name, prepared, digests)

    # The playbook has errors. Find out which targets it is for, so that only those report it.
    files = prepared.playbook.files if prepared is not None else []
    is_one_off = prepared is not None and prepared.playbook.is_one_off
    selectors = files[-1].targets if files else guess_targets(path)
    if prepared and not all(_is_in_a_task(each, prepared.playbook) for each in problems):
        prepared = None
    if not selectors:
        return BrokenPlaybook(name, problems[0], None, prepared, is_one_off)
    named: set[str] = set()
    for selector in selectors:
        with suppress(ConfigError):
            named.update(host.name for host in select(project, [selector], allow_empty=True))
    return BrokenPlaybook(name, problems[0], named, prepared, is_one_off)


def _is_in_a_task(problem: Problem, playbook: Playbook) -> bool:
    """Return whether a problem is certainly in a task. An action's file may serve health too."""
    if problem.pointer:
        files = {str(file.path) for file in playbook.files}
        return problem.file in files and problem.pointer.startswith("/tasks/")
    there = [
        task
        for task in playbook.tasks
        for step in (task, *task.actions)
        if (str(step.file), step.line) == (problem.file, problem.line)
    ]
    return bool(there) and not any(task.is_health for task in there)


def meant_playbooks(
    playbooks: Playbooks, targets: Sequence[TargetStatus], names: Sequence[str]
) -> list[tuple[LoadedPlaybook | BrokenPlaybook, list[str]]]:
    """Return each playbook that is meant for some of ``targets``, with those targets.

    With ``names``, exactly those playbooks are meant, for all the targets that they allow.
    """
    meant: dict[str, list[str]] = {}
    for status in targets:
        if names:
            chosen = playbooks.allowing(status.host.name, [*dict.fromkeys(names)])
        else:
            ledger = status.history.read_ledger()
            chosen = [playbook.name for playbook in playbooks.meant_for(status, ledger)]
        for name in chosen:
            meant.setdefault(name, []).append(status.host.name)
    return [
        (playbooks.load(name) or BrokenPlaybook(name, Problem("playbook not found")), selected)
        for name, selected in meant.items()
    ]


def masked_scopes(plan: TargetPlan) -> Scopes:
    """Return a target's variables without decrypting any: each secret renders as ``***``."""
    return Scopes(Scope(vars=plan.vars, target=plan.names(), secret=lambda _: "***"))


def always_pending(
    prepared: Prepared,
    plan: TargetPlan,
    pending: Collection[str],
    unchecked: Collection[str],
    unpredictable: Collection[str],
) -> set[str]:
    """Return the ``pending`` tasks that every check reports, and those that follow from them.

    An ``on_change`` task whose causes are neither pending nor ``unchecked`` is not among them: an
    earlier run left it due. The ``unpredictable`` tasks are pending only because their plugin's
    check cannot tell.
    """
    playbook, scopes = prepared.playbook, masked_scopes(plan)
    keys: set[str] = set()
    for task in (task for task in plan.tasks if task.key in pending):
        is_triggered = any(key in pending or key in unchecked for key in task.on_change)
        if task.on_change and not is_triggered:
            continue
        module = module_inputs(task.module, discovery=prepared.discovery, configs=playbook.plugins)
        inputs = TaskInputs(task, scopes.of(task), module, playbook.path)
        follows_others = not keys.isdisjoint([*task.on_change, *task.reads])
        if follows_others or task.key in unpredictable or always_changes(inputs):
            keys.add(task.key)
    return keys


def always_changes(inputs: TaskInputs) -> bool:
    """Return whether every check finds the task pending, even right after an apply."""
    is_plugin = inputs.module.executable is not None
    rule = None if is_plugin else BUILTINS[inputs.spec.module].always_changes
    if rule is None:
        return False
    args = dict(inputs.spec.params)
    for name, value in args.items():
        with suppress(PreflightError):  # it needs the target, or a loop item
            args[name] = render(value, inputs.scope)
    return rule(args)
