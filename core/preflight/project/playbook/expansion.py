"""Expand actions into the flat list of tasks that runs."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from functools import reduce
from typing import cast

import msgspec
from msgspec.structs import replace

from preflight.builtin_actions import rules_of
from preflight.errors import ConfigError, Problem
from preflight.parsing.nested import as_dict
from preflight.project.playbook.action_file import ActionFile
from preflight.project.playbook.model import Action, Role, TaskSpec
from preflight.project.playbook.other_roles import OtherRoles
from preflight.project.playbook.steps import Step
from preflight.templating.inputs import Inputs
from preflight.templating.tags import is_template
from preflight.templating.template import UnknownKey

MAX_TASKS = 100_000  # nested actions can multiply exponentially
_Become = dict[str, object] | None


class Expansion:
    """Recursively replaces steps that use actions with their tasks, omitting invalid steps."""

    def __init__(
        self, steps: Sequence[Step], actions: Mapping[str, ActionFile], problems: Sequence[Problem]
    ) -> None:
        self._steps = steps
        self._actions = actions
        self._other_roles = OtherRoles(steps, actions)
        # A task with an unknown key stays, since a variable may turn out to have that key.
        certain = (each for each in problems if not isinstance(each.message, UnknownKey))
        self._invalid = {(problem.file, *problem.pointer.split("/")[1:3]) for problem in certain}
        self.omitted_results: set[str] = set()
        self._tasks: list[TaskSpec] = []
        self._spans: dict[str, tuple[int, int]] = {}
        self._leaf_cache: dict[tuple[str, ...], list[str]] = {}

    def expand(self, become: _Become) -> list[TaskSpec]:
        """Return the playbook's tasks. Raises :class:`ConfigError` if there are too many."""
        self._add_steps(self._steps, None, become, ())
        return [self._link(task) if task.depends_on else task for task in self._tasks]

    def _add_steps(
        self, steps: Sequence[Step], outer: Action | None, become: _Become, needs: Sequence[str]
    ) -> None:
        """Add the steps of the playbook or of the action ``outer``; all depend on ``needs``."""
        prefix = f"{outer.key}/" if outer else ""
        triggers, tags = (outer.on_change, outer.tags) if outer else ([], [])
        ignored_warnings = outer.ignored_warnings if outer else []
        for step in steps:
            spec, start = step.spec, len(self._tasks)
            spec = replace(
                spec,
                key=prefix + spec.key,
                depends_on=[prefix + sibling for sibling in spec.depends_on],
                # A step's own triggers suffice: its siblings only run if the action was triggered.
                on_change=[prefix + sibling for sibling in spec.on_change] or triggers,
                tags=list(dict.fromkeys([*tags, *spec.tags])),
                ignored_warnings=[*ignored_warnings, *spec.ignored_warnings],
                action=outer,
            )
            if len(self._spans) >= MAX_TASKS:
                raise ConfigError([step.problem(f"expands to more than {MAX_TASKS} tasks")])
            is_valid = (step.source.file, *map(str, step.path)) not in self._invalid
            all_needs = [*needs, *spec.depends_on]
            inherited = reduce(merge_become, step.file_become, become)
            if is_valid and step.uses:
                self._add_action(step._replace(spec=spec), inherited, all_needs)
            elif is_valid:
                merged = merge_become(inherited, step.become)
                self._tasks.append(replace(spec, depends_on=all_needs, become=merged))
            elif spec.register:
                self.omitted_results.add(spec.register)
            self._spans[spec.key] = (start, len(self._tasks))

    def _add_action(self, step: Step, become: _Become, needs: Sequence[str]) -> None:
        spec, file = step.spec, self._actions[step.uses]
        arguments = {name: value for name, value in step.arguments.items() if value is not None}
        for name in rules_of(step.uses).content_inputs:
            if name in step.arguments:  # "" is the default too, but a given one gets its warning
                arguments.setdefault(name, "")
        defaults = {
            name: declared.default
            for name, declared in file.inputs.items()
            if declared.default is not None
        }
        inner = merge_become(_inherit_become(become, arguments), file.become)
        inner = merge_become(inner, _inherit_become(step.become, arguments))
        action = Action(
            key=spec.key,
            name=spec.name,
            ref=step.uses,
            inputs=Inputs(known=file.inputs, given=arguments, defaults=defaults),
            role=self._role_of(step) or msgspec.UNSET,
            in_roles=file.in_roles or msgspec.UNSET,
            when=spec.when,
            depends_on=spec.depends_on,
            on_change=spec.on_change,
            tags=spec.tags,
            ignore_errors=spec.ignore_errors,
            ignored_warnings=spec.ignored_warnings,
            background=spec.background,
            outer=spec.action,
            file=spec.file,
            line=spec.line,
        )
        self._add_steps(file.steps, action, inner, needs)

    def _role_of(self, step: Step) -> Role | None:
        """Return the variables of a step's action. An outermost role gets those of the others."""
        file = self._actions[step.uses]
        if not file.in_roles or step.spec.is_in_role:
            return file.role
        shared = self._other_roles.seen_by(step.uses, step.spec.playbook_file)
        return replace(file.role or Role(), shared=shared) if shared else file.role

    def _link(self, task: TaskSpec) -> TaskSpec:
        """Replace a task's references to actions with references to their tasks."""
        triggers = self._leaves(tuple(task.on_change))
        return replace(
            task,
            depends_on=self._leaves(tuple(task.depends_on)),
            on_change=triggers,
            when=False if task.on_change and not triggers else task.when,  # the action is empty
        )

    def _leaves(self, needs: tuple[str, ...]) -> list[str]:
        """Expand task and action keys to the keys of the tasks that they contain."""
        if needs not in self._leaf_cache:
            spans = (self._spans[key] for key in needs)
            keys = (task.key for start, end in spans for task in self._tasks[start:end])
            self._leaf_cache[needs] = list(dict.fromkeys(keys))
        return self._leaf_cache[needs]


def _inherit_become(become: object, arguments: dict[str, object]) -> _Become:
    """Prepare inherited ``become`` settings, whose templates belong to the caller's scope.

    Each template is added to ``arguments`` as a hidden input, under a name that cannot collide.
    """
    if not isinstance(become, dict):
        return cast("_Become", become)
    inherited = cast("dict[str, object]", become).copy()
    for name, value in inherited.items():
        if is_template(str(value)):
            arguments[f"become.{name}"] = value
            inherited[name] = f"{{{{ vars['become.{name}'] }}}}"
    return inherited


def merge_become(base: dict[str, object] | None, override: object) -> dict[str, object] | None:
    """Merge a ``become`` value into the inherited settings; ``None`` means disabled.

    ``false`` or ``enabled: false`` disables it and drops the inherited settings, and ``true``
    enables it. A missing value or an empty map changes nothing.
    """
    if isinstance(override, bool):
        return (base or {}) if override else None
    if not (fields := as_dict(override)):
        return base
    if fields.get("enabled") is False:
        return None
    merged = {**(base or {}), **fields}
    if "user" in fields and "share" not in fields:
        merged.pop("share", None)  # it belongs to the inherited user
    if merged.get("enabled") is True:
        del merged["enabled"]
    return merged
