"""Hash a halted change, so that any checkout, release and platform gets the same digest.

It covers only what the user wrote. A built-in action therefore counts by its call, and never by its
steps, scripts or defaults. The user's files count if a halted step read any: a new film must not
release a bad setting. Since a later release may not know that step, a halt says so by listing the
action's own key among its tasks.

Releases before 0.13.0 hashed the steps. A prefix tells our digests from theirs, because they would
drop a new field when they write a note. Without a built-in action, the digests are alike.
"""

from __future__ import annotations

import os
from collections.abc import Collection, Iterator
from contextlib import suppress
from enum import Enum, auto
from functools import cached_property
from pathlib import Path

from preflight.builtin_actions import BUILTIN_FOLDERS
from preflight.engine.preparation import Prepared
from preflight.engine.run_config import basis_digests, module_inputs, plugin_digests
from preflight.errors import PreflightError
from preflight.parsing.nested import texts_in
from preflight.plan.planner import TargetPlan
from preflight.project.playbook.builtin_steps import BuiltinSteps
from preflight.project.playbook.model import TaskSpec
from preflight.project.playbook.scopes import Scopes
from preflight.run.inputs.task_basis import BasisDigests
from preflight.run.inputs.task_inputs import ModuleInputs, TaskInputs
from preflight.run.state.digests import Digests
from preflight.templating.scope import Scope
from preflight.templating.template import evaluate_condition

_BY_CALL = "call:"


class _Form(Enum):
    """Which files a halt's digest covers, besides those that params name."""

    CURRENT = auto()  # those in a plugin's config, except logins
    OF_0_11 = auto()  # logins too
    BEFORE_0_11 = auto()  # none of a config, but Finder's files in folders


class ChangeDigests:
    """``tasks`` are always the keys in a halt."""

    def __init__(self, prepared: Prepared, steps: BuiltinSteps) -> None:
        self._prepared = prepared
        self._steps = steps
        self._keyless = Digests(b"")
        self._parts: dict[tuple[str, frozenset[str], _Form, bool], list[str]] = {}

    def depends_on_release(self, digest: str, tasks: frozenset[str]) -> bool:
        return bool(digest) and not digest.startswith(_BY_CALL) and self._has_builtin(tasks)

    def with_file_readers(self, plan: TargetPlan, tasks: frozenset[str]) -> frozenset[str]:
        """Add the built-in actions whose steps among ``tasks`` read the user's files."""
        steps = filter(self._steps.action_of, self._steps.today(tasks))
        return tasks | {self._steps.action_of(key) for key in steps if self._files(plan, [key])}

    async def to_store(self, plan: TargetPlan, tasks: frozenset[str]) -> str:
        """The form before 0.11.0 lacks the config's files, so a plugin's writes release nothing."""
        each_task = offline_inputs(self._prepared, plan, tasks)
        written = [await inputs.written_config() for _, inputs in each_task]
        form, by_call = (
            _Form.BEFORE_0_11 if any(written) else _Form.CURRENT,
            self._has_builtin(tasks),
        )
        parts = await self._parts_of(plan, tasks, form, by_call=by_call)
        return (_BY_CALL if by_call else "") + self._keyless.of_value([parts, self._all_builds])

    async def matches(self, digest: str, plan: TargetPlan, tasks: frozenset[str]) -> bool:
        """An entry does not say which release wrote it, so all forms of the digest count."""
        for form in _Form:
            parts = await self._parts_of(plan, tasks, form, by_call=digest.startswith(_BY_CALL))
            for plugins in (self._all_builds, self.native_builds):
                if digest.removeprefix(_BY_CALL) == self._keyless.of_value([parts, plugins]):
                    return True
        return False

    def _has_builtin(self, tasks: frozenset[str]) -> bool:
        return any(map(self._steps.action_of, tasks))

    async def _parts_of(
        self, plan: TargetPlan, tasks: frozenset[str], form: _Form, *, by_call: bool
    ) -> list[str]:
        key = plan.host.name, tasks, form, by_call
        if key not in self._parts:
            parts = await self._of_calls(plan, tasks) if by_call else []
            for _, inputs in offline_inputs(self._prepared, plan, tasks):
                if by_call and inputs.spec.builtin_action:
                    continue
                files = inputs.param_sources()
                if form is not _Form.BEFORE_0_11:
                    files |= inputs.config_sources(with_logins=form is _Form.OF_0_11)
                basis = await self._bases.of(inputs, plan.host, files)
                if form is _Form.BEFORE_0_11:
                    basis = await self._bases.with_finder_files(inputs, basis)
                parts += [basis.task, basis.variables, basis.sources]
            self._parts[key] = parts
        return self._parts[key]

    async def _of_calls(self, plan: TargetPlan, tasks: frozenset[str]) -> list[str]:
        """Hash each built-in action as if it were a module, with its inputs as params."""
        playbook, parts = self._prepared.playbook, list[str]()
        actions = {it.key: (it, step) for step in playbook.tasks if (it := step.builtin_action)}
        for key in sorted(actions.keys() & map(self._steps.action_of, tasks)):
            action, step = actions[key]
            call = TaskSpec(
                key=key,
                name="",
                module=action.ref,
                params=dict(action.inputs.given),
                become=step.become,  # no built-in action sets its own
                when=action.when,
                on_change=action.on_change,
                ignore_errors=action.ignore_errors,
                background=action.background,
                action=action.outer,
            )
            inputs = TaskInputs(call, _scopes(plan).of(call), ModuleInputs(), playbook.path)
            basis = await self._bases.of(inputs, plan.host, {})
            paths = self._files(plan, self._steps.by_action[key] if key in tasks else ())
            contents = [await inputs.snapshot(str(path), self._keyless.folders) for path in paths]
            parts += [basis.task, basis.variables, *sorted(contents)]
        return parts

    def _files(self, plan: TargetPlan, steps: Collection[str]) -> list[Path]:
        """Return the user's sources in these steps, except those inside another one."""
        paths = set[Path]()
        for _, inputs in offline_inputs(self._prepared, plan, steps):
            with suppress(PreflightError):  # a condition that needs the machine may hold
                if not evaluate_condition(inputs.spec.when, inputs.scope):
                    continue
            paths.update(map(inputs.resolve, texts_in(inputs.param_sources())))
        paths = {
            Path(os.path.realpath(path.parent), path.name) for path in paths if os.path.exists(path)
        }
        folders = {Path(os.path.realpath(folder)) for folder in (*paths, *BUILTIN_FOLDERS)}
        return [path for path in paths if folders.isdisjoint(path.parents)]

    @cached_property
    def _bases(self) -> BasisDigests:
        return basis_digests(self._prepared, self._keyless)

    @cached_property
    def native_builds(self) -> dict[str, str]:
        """The plugins' digests as in a record, and in a halt from before 0.13.0."""
        return plugin_digests(self._prepared)

    @cached_property
    def _all_builds(self) -> dict[str, str]:
        modules = {
            name: module_inputs(name, self._prepared.discovery, {}) for name in self.native_builds
        }
        return {
            name: modules[name].builds_digest() or own for name, own in self.native_builds.items()
        }


def _scopes(plan: TargetPlan) -> Scopes:
    return Scopes(Scope(vars=plan.vars, target=plan.host.names()))


def offline_inputs(
    prepared: Prepared, plan: TargetPlan, keys: Collection[str]
) -> Iterator[tuple[str, TaskInputs]]:
    playbook, scopes = prepared.playbook, _scopes(plan)
    for task in playbook.tasks:
        if task.key in keys:
            module = module_inputs(task.module, prepared.discovery, playbook.plugins)
            yield task.key, TaskInputs(task, scopes.of(task), module, playbook.path)
