"""Build one plan per target without contacting any of them.

A *plan* holds a target's tasks and its merged variables. Templates are not rendered yet.
``engine/preparation.py`` calls :func:`plan`, and validation and the run then work from the plans.

Targets with the same tasks share one list object. Other modules rely on that: they use
``id(plan.tasks)`` to do their work once for a whole fleet.

Whether a run needs facts is decided by searching the text of the templates, so a plan may ask for
facts that no task reads. Which template files a task renders depends on the plan, so
``template_files.with_facts_for_files`` adds what they need afterwards.
"""

from __future__ import annotations

import re
from collections.abc import Callable, Mapping, Sequence
from functools import lru_cache
from typing import Protocol

import msgspec
from msgspec.structs import replace

from preflight.errors import ConfigError, Problem
from preflight.events import Basis
from preflight.parsing.nested import TextJoiner, texts_in
from preflight.plan.inventory import inventory_of
from preflight.plan.tags import ALL, NEVER, is_selected
from preflight.project.inventory.hosts import Host
from preflight.project.inventory.loader import Project, merge_vars
from preflight.project.playbook.model import HEALTH_PREFIX, Playbook, TaskSpec, actions_of
from preflight.project.playbook.targets import PlaybookTargets
from preflight.project.playbook.task_texts import Text, all_texts
from preflight.project.variables import parse_override
from preflight.project.watch import Hours
from preflight.templating.ansible_names import mentioned_facts
from preflight.templating.inventory import Inventory
from preflight.templating.scope import TargetNames
from preflight.templating.tags import is_template

_FACTS = re.compile(r"\b(facts(?!\.os\.family\b)|env)\b")  # the login knows the family

SERVICES_CHECK = TaskSpec(
    key=f"{HEALTH_PREFIX}(services)", name="Services", module="service", params={}
)
"""Stands for the watched services in a list of health checks. It never runs as a task."""


class PlannedModule(Protocol):
    """The part of a built-in module's declaration that planning needs."""

    @property
    def spares_owned_files(self) -> bool: ...

    @property
    def manages_service(self) -> bool: ...

    def owns_file(self, args: Mapping[str, object]) -> bool: ...


class CompletedTask(msgspec.Struct, frozen=True, kw_only=True):
    """A task that a retry leaves out. ``remaining_before`` counts the planned tasks before it."""

    spec: TaskSpec
    basis: Basis | None
    remaining_before: int


class TargetPlan(msgspec.Struct, frozen=True, kw_only=True):
    """The tasks of one target, in execution order.

    ``skipped_by_tag`` holds the keys of tasks excluded by tags; their dependents still run.
    ``dormant`` holds those of them that have the tag ``never``, so that no plain run includes them.
    ``modules`` maps each module to ``builtin`` or ``plugin``. ``needs_facts`` is set if a template
    may use ``env``, or any fact but ``facts.os.family``. ``own_facts`` holds the commands of the
    project's custom facts.

    ``health`` holds the health checks that this run evaluates after the tasks. A target
    ``in_waves`` evaluates them before as well, and begins only if its rollout admits it.

    ``service_tasks`` decide which services are watched (``watched_services.py``), even in a run
    that leaves those tasks out. The tags select them like health checks.
    """

    host: Host
    vars: dict[str, object]
    tasks: list[TaskSpec]
    skipped_by_tag: frozenset[str] = frozenset()
    dormant: frozenset[str] = frozenset()
    modules: dict[str, str] = {}
    needs_facts: bool = True
    ansible_facts: frozenset[str] = frozenset()  # those mentioned outside template files
    has_become: bool | None = None  # see Playbook.has_become
    unfinished: dict[str, list[int]] = {}  # half-applied tasks and their finished items
    earlier_statuses: dict[str, str] = {}  # of the tasks that a retried run completed
    completed: list[CompletedTask] = []
    left_out_by_retry: frozenset[str] = frozenset()  # the keys of done or unselected tasks
    earlier_readings: dict[str, dict[str, str]] = {}  # see Retry.readings
    changed_items: dict[str, list[tuple[int, str]]] = {}  # see Retry.changed_items
    own_facts: dict[str, str | dict[str, str]] = {}
    health: list[TaskSpec] = []
    health_of_apply: list[TaskSpec] = []  # what a review binds, even if this run leaves them out
    service_tasks: list[TaskSpec] = []
    leaves_out_services: bool = False  # the tags exclude a task from ``service_tasks``
    with_health: bool = True  # an ordinary dry run evaluates no health check
    in_waves: bool = False
    review_applied_by: str = ""  # the run that has already run the review's commands on this target
    runs_all_checks: bool = False  # and not only those up to the first unhealthy one
    in_pass: bool = False  # of watch: its health checks come first, and no barrier waits for it
    trusted_checks: list[str] | None = None  # in a pass; see TargetHistory.trusted_checks
    watch_hours: list[Hours] = []  # set in the runs that may find a screen dark
    inventory: Inventory | None = None  # for groups and hostvars; all plans of a run share it

    def names(self) -> TargetNames:
        """Return the ``target`` mapping for templates, which also leads them to the inventory."""
        names = self.host.names()
        names.inventory = self.inventory
        return names

    @property
    def left_out_by_flags(self) -> frozenset[str]:
        """The keys of the tasks that would run without ``--tags`` and ``--skip-tags``."""
        return self.skipped_by_tag - self.dormant

    @property
    def checks(self) -> list[TaskSpec]:
        """All that gives this run a verdict: the watched services, and the health checks."""
        has_services = self.with_health and self.service_tasks
        return [SERVICES_CHECK, *self.health] if has_services else self.health

    @property
    def all_tasks(self) -> list[TaskSpec]:
        """The tasks and the health checks."""
        return [*self.tasks, *self.health] if self.health else self.tasks

    @property
    def tasks_of_run(self) -> list[TaskSpec]:
        """The tasks and the health checks, without those that the tags exclude."""
        return [task for task in self.all_tasks if task.key not in self.skipped_by_tag]

    @property
    def selected_tasks(self) -> list[TaskSpec]:
        """The tasks that the tags select, and the health checks that an apply would evaluate."""
        return [*self.tasks_of_run, *self.health_of_apply]


def plan(
    playbook: Playbook,
    project: Project,
    hosts: Sequence[Host],
    *,
    overrides: Sequence[str] = (),
    tags: Sequence[str] = (),
    skip_tags: Sequence[str] = (),
    known: Callable[[str], str | None],
    builtins: Mapping[str, PlannedModule],
    with_tasks: bool = True,
    with_health: bool = True,
) -> tuple[list[TargetPlan], list[Problem]]:
    """Return a plan of ``playbook`` for each host, and problems for malformed overrides.

    ``known`` classifies a module as ``builtin`` or ``plugin``, or returns ``None``. ``tags``
    selects among the health checks only in a run without tasks. A run that may change a machine
    evaluates all of them, except those in ``skip_tags`` and unrequested ones with ``never``.
    A handler follows the tasks that can trigger it, with the same two exceptions.
    """
    kinds = {task.module: known(task.module) for task in playbook.tasks}
    problems: list[Problem] = []
    valid: list[str] = []
    for text in overrides:
        try:
            parse_override(text)
            valid.append(text)
        except ConfigError as exc:
            problems += exc.problems

    inventory = inventory_of(project, valid)

    has_tag_all = any(ALL in task.tags for task in playbook.tasks)
    with_usual = not tags or (ALL in tags and not has_tag_all)

    def selected_keys(tasks: Sequence[TaskSpec]) -> set[str]:
        keys: set[str] = set()
        for task in tasks:  # a handler comes after its triggers, which may be handlers too
            follows_others = with_tasks if task.is_health else not keys.isdisjoint(task.on_change)
            if is_selected(task.tags, tags, skip_tags, with_usual=with_usual or follows_others):
                keys.add(task.key)
        return keys

    def common_plan(host: Host, tasks: list[TaskSpec]) -> TargetPlan:
        """Return the part of a plan that all hosts with these tasks share."""
        selected = selected_keys(tasks)
        checks = [task for task in tasks if task.is_health and task.key in selected]
        built_in = (task for task in tasks if task.module in builtins and not task.is_health)
        services = [task for task in built_in if builtins[task.module].manages_service]
        watching = [
            task
            for task in services
            if is_selected(task.tags, tags, skip_tags, with_usual=with_usual or with_tasks)
        ]
        tasks = [task for task in tasks if (with_health if task.is_health else with_tasks)]
        skipped = frozenset(task.key for task in tasks if task.key not in selected)
        usual = {task.key for task in tasks if is_selected(task.tags, (), (), with_usual=True)}
        running = [task for task in tasks if task.key not in skipped]
        needs_facts = _tasks_use_facts([*_evaluated(tasks, skipped), *watching], playbook.plugins)
        if not needs_facts:
            needs_facts = any(map(_file_depends_on_facts, _file_owners(running, tasks, builtins)))
        return TargetPlan(
            host=host,
            vars={},
            tasks=[task for task in tasks if not task.is_health],
            health=[task for task in tasks if task.is_health],
            health_of_apply=checks if with_tasks else [],
            service_tasks=watching,
            leaves_out_services=any(
                task not in watching and NEVER not in task.tags for task in services
            ),
            with_health=with_health,
            skipped_by_tag=skipped,
            dormant=skipped - usual,
            modules={task.module: kind for task in tasks if (kind := kinds[task.module])},
            needs_facts=needs_facts,
            own_facts=project.facts,
            has_become=playbook.has_become,
            inventory=inventory,
        )

    targets, joiner = PlaybookTargets(playbook, project), TextJoiner()
    roles = (action.role for action in actions_of(playbook.tasks) if action.role)
    role_defaults = {name for role in roles for name in role.defaults}
    # Both are keyed by the id of a list of tasks.
    by_tasks: dict[int, TargetPlan] = {}
    ansible_texts: dict[int, str] = {}
    plans: list[TargetPlan] = []
    for host in hosts:
        tasks, variables = targets.share(host)
        common = by_tasks.get(id(tasks))
        if common is None:
            common = by_tasks[id(tasks)] = common_plan(host, tasks)
            ansible_texts[id(tasks)] = _texts_with_ansible_names(common, playbook.plugins, builtins)
        scope = merge_vars(project, host, variables, valid, role_defaults)

        # A host's variables may be templates that read facts too.
        templates = [text for text in map(joiner.of, scope.values()) if is_template(text)]
        needs_facts = common.needs_facts or any(map(mentions_facts, templates))
        texts = (ansible_texts[id(tasks)], *templates)
        wanted = frozenset(fact for text in texts for fact in mentioned_facts(text, scope))
        plans.append(
            replace(common, host=host, vars=scope, needs_facts=needs_facts, ansible_facts=wanted)
        )
    return plans, problems


def _evaluated(tasks: Sequence[TaskSpec], skipped: frozenset[str]) -> list[TaskSpec]:
    """Return the tasks that run, and the conditions of the handlers that tags leave out.

    Those conditions decide whether the run warns that the handler is due.
    """
    conditional_handlers = (
        replace(task, name="", params={}, become=None)
        for task in tasks
        if task.key in skipped
        and task.on_change
        and any(step.when is not None for step in (task, *task.actions))
    )
    return [*(task for task in tasks if task.key not in skipped), *conditional_handlers]


def _tasks_use_facts(tasks: Sequence[TaskSpec], configs: Mapping[str, object]) -> bool:
    """Return whether any task may use facts outside its template file."""
    return any(map(mentions_facts, _templates(tasks, configs)))


def _texts_with_ansible_names(
    plan: TargetPlan, configs: Mapping[str, object], builtins: Mapping[str, PlannedModule]
) -> str:
    """Return the templates and conditions that may read Ansible's facts, as one text."""
    tasks = _evaluated(plan.all_tasks, plan.skipped_by_tag)
    tasks += [*_file_owners(tasks, plan.all_tasks, builtins), *plan.service_tasks]
    return "\n".join(text for text in _templates(tasks, configs) if "ansible_" in text)


def _templates(tasks: Sequence[TaskSpec], configs: Mapping[str, object]) -> list[str]:
    """Return the templates and conditions of tasks and their roles, without template files."""
    texts = {text: None for task in tasks for text in all_texts(task, configs.get(task.module))}
    layers = [action.role.layers for action in actions_of(tasks) if action.role]
    texts |= dict.fromkeys(map(Text, texts_in(layers)))
    return [text.text for text in texts if text.condition or is_template(text.text)]


def _file_owners(
    running: Sequence[TaskSpec], tasks: Sequence[TaskSpec], builtins: Mapping[str, PlannedModule]
) -> list[TaskSpec]:
    """Return the tasks whose files a copy of a folder must leave alone, if such a copy runs.

    The copy renders these tasks even if the tags skip them, so their templates may need facts too.
    """
    modules = (builtins[task.module] for task in running if task.module in builtins)
    if not any(module.spares_owned_files for module in modules):
        return []
    direct = (task for task in tasks if task.action is None and task.module in builtins)
    return [task for task in direct if builtins[task.module].owns_file(task.params)]


def _file_depends_on_facts(task: TaskSpec) -> bool:
    return mentions_facts(str(task.when)) or any(map(_uses_facts, texts_in(task.params)))


def _uses_facts(text: str) -> bool:
    """Return whether a template mentions ``facts`` or ``env``."""
    return is_template(text) and mentions_facts(text)


@lru_cache(maxsize=4096)
def mentions_facts(text: str) -> bool:
    """Return whether a text may read ``env``, or a fact that the login does not know."""
    return _FACTS.search(text) is not None
