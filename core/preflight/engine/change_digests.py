"""Hash a halted change, so that any checkout, release and platform gets the same digest.

``halted_changes.py`` stores this digest in each :class:`Halt`, on the waiting machines. The change
stays *held* while today's playbook gives the same digest, and an edit by the user *lifts the hold*.
In this file, a *release* is always a version of preflight.

The digest covers only what the user wrote, so that an upgrade lifts no hold. A built-in action
therefore counts by its *call* (its name, its given inputs and settings such as ``when``), and never
by its steps, scripts or defaults.

``tasks`` is always ``Halt.tasks``, which mixes three kinds of key:

- The key of a task that the user wrote. That task is hashed with its variables and files.
- The key of a step of a built-in action, such as ``show/STEP``, which may come from another
  release. Any such key makes the digest cover the action's call.
- The key of the action itself, such as ``show``. It is a flag, set by ``with_file_readers``, that
  makes the digest cover the user's files of that action too. The files count only if a halted step
  read any, so that a new video does not lift the hold on a bad setting. The flag has to be stored,
  because a later release may not know that step.

A stored digest is ``PREFIX + hash([parts, plugins])``. Releases differ in three respects:

============  ===============  ===========================  ===================
written by    ``_Form``        a built-in action counts by  ``plugins``
============  ===============  ===========================  ===================
before 0.11   ``BEFORE_0_11``  its steps                    ``native_builds``
0.11          ``OF_0_11``      its steps                    ``native_builds``
0.12          ``CURRENT``      its steps                    ``native_builds``
0.13 onwards  ``CURRENT``      its call, with ``call:``     ``_all_builds``
============  ===============  ===========================  ===================

``to_store`` writes the last row, but still uses ``BEFORE_0_11`` in one case that it explains.
``matches`` tries every form with both kinds of plugin digest. The prefix ``call:`` is present only
if ``tasks`` has a step of a built-in action, so that older releases can still compare the other
digests. It is a prefix because older releases would drop a new field when they rewrite a note.

**An edit that changes a digest invalidates the stored halts.** They then look as if the user had
edited the change, so machines can get the change that broke another one. The digests depend on:

- the prefix, the empty key, and the content and order of the lists that are hashed here;
- the fields of the ``TaskSpec`` in ``_of_calls``, and the paths that ``_files`` selects;
- ``BasisDigests.of`` and its exempt fields, ``Digests.of_value``, and how files, folders and
  plugins are hashed;
- the keys of tasks and actions, and the field names and defaults of ``TaskSpec``. A new field is
  safe while it has its default value.

To hash something differently, add a form and keep the old ones for ``matches``.
``test_change_digests.py`` pins two stored digests, which must not be updated to make it pass.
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
    """Which files a halt's digest covers, in addition to those that a task's params name.

    A *login* is a Git-ignored file in a plugin's config, such as a token: see ``plugin_logins.py``.
    """

    CURRENT = auto()  # the files in a plugin's config, except logins
    OF_0_11 = auto()  # the files in a plugin's config, including logins
    BEFORE_0_11 = auto()  # no files of a config, but Finder's files (.DS_Store) in source folders


class ChangeDigests:
    """Computes and compares the digests of halts. It caches, so it serves only one run."""

    def __init__(self, prepared: Prepared, steps: BuiltinSteps) -> None:
        self._prepared = prepared
        self._steps = steps
        self._keyless = Digests(b"")
        self._parts: dict[tuple[str, frozenset[str], _Form, bool], list[str]] = {}

    def depends_on_release(self, digest: str, tasks: frozenset[str]) -> bool:
        """Return whether a digest covers built-in steps, so that an upgrade alone may change it."""
        return bool(digest) and not digest.startswith(_BY_CALL) and self._has_builtin(tasks)

    def with_file_readers(self, plan: TargetPlan, tasks: frozenset[str]) -> frozenset[str]:
        """Add the keys of the built-in actions whose steps among ``tasks`` read the user's files.

        Call this before ``to_store``, and store its result as ``Halt.tasks``.
        """
        steps = filter(self._steps.action_of, self._steps.today(tasks))
        return tasks | {self._steps.action_of(key) for key in steps if self._files(plan, [key])}

    async def to_store(self, plan: TargetPlan, tasks: frozenset[str]) -> str:
        """Return the digest for a new halt, with the variables of the machine of ``plan``.

        If a file in a plugin's config was saved during this run, it may be the plugin's own cache
        or log, whose next write would lift the hold. The digest then has the form ``BEFORE_0_11``,
        the only one that leaves out the config's files. That form is therefore still in use.
        """
        each_task = offline_inputs(self._prepared, plan, tasks)
        written = [await inputs.written_config() for _, inputs in each_task]
        form, by_call = (
            _Form.BEFORE_0_11 if any(written) else _Form.CURRENT,
            self._has_builtin(tasks),
        )
        parts = await self._parts_of(plan, tasks, form, by_call=by_call)
        return (_BY_CALL if by_call else "") + self._keyless.of_value([parts, self._all_builds])

    async def matches(self, digest: str, plan: TargetPlan, tasks: frozenset[str]) -> bool:
        """Return whether today's playbook gives a stored digest, in any of its forms.

        A halt does not say which release wrote it. Only the prefix can be read from the digest.
        """
        for form in _Form:
            parts = await self._parts_of(plan, tasks, form, by_call=digest.startswith(_BY_CALL))
            for plugins in (self._all_builds, self.native_builds):
                if digest.removeprefix(_BY_CALL) == self._keyless.of_value([parts, plugins]):
                    return True
        return False

    def _has_builtin(self, tasks: frozenset[str]) -> bool:
        """Return whether one of ``tasks`` is a step of a built-in action."""
        return any(map(self._steps.action_of, tasks))

    async def _parts_of(
        self, plan: TargetPlan, tasks: frozenset[str], form: _Form, *, by_call: bool
    ) -> list[str]:
        """Return the digests to combine: first of the calls, then of the tasks in playbook order.

        With ``by_call``, the calls replace the steps of built-in actions. The basis's ``login``
        (the address and user) is left out, because a new address does not fix a change.
        """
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
        """Hash each built-in action that has a step in ``tasks`` as if it were a single task.

        The inputs that the user gave stand in for params, so an action's defaults do not count.
        """
        playbook, parts = self._prepared.playbook, list[str]()
        # Maps an action's key to its call and to one of its steps, which supplies `become`.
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
            # The action's own key in `tasks` selects the user's files of all of today's steps.
            paths = self._files(plan, self._steps.by_action[key] if key in tasks else ())
            contents = [await inputs.snapshot(str(path), self._keyless.folders) for path in paths]
            parts += [basis.task, basis.variables, *sorted(contents)]
        return parts

    def _files(self, plan: TargetPlan, steps: Collection[str]) -> list[Path]:
        """Return the user's files and folders that these steps read, in no particular order.

        This leaves out the sources of skipped steps, missing paths, the files that come with a
        built-in action, and paths inside another folder of the result.
        """
        paths = set[Path]()
        for _, inputs in offline_inputs(self._prepared, plan, steps):
            with suppress(PreflightError):  # if `when` needs the machine, the step may run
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
        """The digest of each plugin's build for this controller's platform, by module name.

        Run records have these digests, and so do halts from before 0.13.0.
        """
        return plugin_digests(self._prepared)

    @cached_property
    def _all_builds(self) -> dict[str, str]:
        """The digest of each plugin's builds for all platforms, or else of its native build.

        With these, a controller on another platform recognises the same halt.
        """
        modules = {
            name: module_inputs(name, self._prepared.discovery, {}) for name in self.native_builds
        }
        return {
            name: modules[name].builds_digest() or own for name, own in self.native_builds.items()
        }


def _scopes(plan: TargetPlan) -> Scopes:
    return Scopes(Scope(vars=plan.vars, target=plan.names()))


def offline_inputs(
    prepared: Prepared, plan: TargetPlan, keys: Collection[str]
) -> Iterator[tuple[str, TaskInputs]]:
    """Yield the key and inputs of each task in ``keys``, in playbook order, without connecting.

    Keys that are no task of today's playbook, such as those of actions, are ignored.
    """
    playbook, scopes = prepared.playbook, _scopes(plan)
    for task in playbook.tasks:
        if task.key in keys:
            module = module_inputs(task.module, prepared.discovery, playbook.plugins)
            yield task.key, TaskInputs(task, scopes.of(task), module, playbook.path)
