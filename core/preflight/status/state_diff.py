"""Compare a playbook with what was last applied to each target, for ``preflight state diff``.

An apply leaves a *state* file on the controller, with each task's result and digests of its params.
Computing the digests from today's playbook shows what was edited since. Each task gets a verdict:

- ``new``: the state does not have it.
- ``changed``: its module or params differ, or its *basis* does. The basis has digests of the
  task's definition, its variables and the target's address, so it shows edits outside the params.
- ``unfinished``: it did not succeed, or it is *owed*. A task is owed if it is half applied, or if
  it is a *handler* (it has ``on_change``) that is still due.
- ``same``: none of these.
- ``removed``: only the state has it.

A task that the next apply would skip is not listed. Nothing here looks at the target, so ``same``
does not mean that the machine is correct. ``assessment.py`` answers the wider question of
``status``, for which checks count too.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Callable, Iterable, Mapping, Sequence
from contextlib import suppress
from functools import cache, partial
from typing import Literal, NamedTuple, cast

from msgspec.structs import replace

from preflight.engine.preparation import Prepared
from preflight.engine.run_config import basis_digests, module_inputs, task_definitions
from preflight.errors import ConfigError, PreflightError, Problem
from preflight.events import Basis
from preflight.events.masking import Secrets
from preflight.plan.ansible_facts import usable_facts
from preflight.plan.planner import TargetPlan
from preflight.project.actions import BUILTIN_PREFIX
from preflight.project.playbook.model import TaskSpec
from preflight.project.playbook.scopes import Scopes
from preflight.run.inputs.state_digests import content_digests, due_indexes
from preflight.run.inputs.task_inputs import TaskInputs
from preflight.run.state.digests import CONTENT_SUFFIX, Digests, read_key
from preflight.run.state.files import StatePaths, read_state
from preflight.run.state.model import PlaybookState, TaskState
from preflight.run.state.old_formats import UNKNOWN
from preflight.run.state.other_playbooks import OtherState
from preflight.run.state.removed_tasks import each_once, removed_from_import
from preflight.run.state.triggers import Handlers
from preflight.templating.ansible_names import ALL_FACTS
from preflight.templating.scope import Scope
from preflight.templating.template import evaluate_condition, render

Verdict = Literal["new", "changed", "unfinished", "same", "removed"]


class TaskComparison(NamedTuple):
    """A task compared with its stored state, ``before``. ``params`` lists those that differ."""

    verdict: Verdict
    key: str
    name: str
    module: str
    params: Sequence[str] = ()
    before: TaskState | None = None


def load_states(
    paths: StatePaths, targets: Iterable[str]
) -> tuple[dict[str, list[PlaybookState]], list[Problem]]:
    """Return the states of each target, and a problem for each unreadable file."""
    digests = Digests(read_key(paths.folder))
    states: dict[str, list[PlaybookState]] = {name: [] for name in targets}
    problems: list[Problem] = []
    for target, playbooks in states.items():
        for path in paths.all_of(target):
            try:
                playbooks.append(read_state(path, target, digests))
            except ConfigError as exc:
                problems += exc.problems
    return states, problems


async def diff_states(
    prepared: Prepared, facts: Mapping[str, Mapping[str, object]], *, joins_steps: bool = False
) -> dict[str, list[TaskComparison]]:
    """Compare each target's plan with its state. ``facts`` is keyed by target name.

    With ``joins_steps``, all steps of a built-in action are reported as one task.
    Raises :class:`ConfigError` for a damaged state file.
    """
    playbook = prepared.playbook
    digests = Digests(read_key(prepared.state_paths.folder))
    handlers = Handlers(playbook.tasks, digests)
    other_playbooks = prepared.other_playbooks(digests)
    bases = basis_digests(prepared, digests)
    tasks = {task.key: task for task in playbook.tasks}
    definitions = cache(partial(task_definitions, prepared, digests))
    secrets = Secrets()
    prepared.vault.mask_with(secrets.add)

    comparisons: dict[str, list[TaskComparison]] = {}
    for plan in prepared.plans:
        target = plan.host.name
        stored = _read_own_states(prepared, target, handlers, digests)

        # A task is removed if the state of this playbook, or of one of its imports, still has it.
        planned = {task.key for task in plan.tasks}
        removed = [{key: before for key, before in stored.results.items() if key not in planned}]
        imports = other_playbooks.imported_states(target)
        removed += [removed_from_import(imported, tasks, definitions) for imported in imports]

        for other in other_playbooks.states(target, only_unfinished=False):
            _add_shared_tasks(stored, other)

        scopes = _scopes(prepared, plan, dict(facts.get(target, {})))
        rows: list[TaskComparison] = []
        for task in plan.tasks:
            # Leave out the tasks that the next apply will skip.
            is_owed, due_items = task.key in stored.owed, stored.due_items[task.key]
            is_idle_handler = task.on_change and not is_owed and not due_items
            if is_idle_handler or not may_run(task, plan, scopes):
                continue
            module = module_inputs(task.module, prepared.discovery, playbook.plugins)
            inputs = TaskInputs(task, scopes.of(task), module, playbook.path)
            if due_indexes(inputs, digests, due_items):
                is_owed = True
            if task.on_change and not is_owed:
                continue  # the items that were due are no longer in its loop

            # A condition that reads a result cannot be decided here. If the last apply skipped
            # the task, trust that, or else the task would be listed as new for ever.
            before, skip = stored.results.get(task.key), stored.skipped.get(task.key)
            if skip and not is_owed and (before is None or skip.at >= before.at):
                basis = await bases.of(inputs, plan.host, _templates_of(inputs, skip.basis))
                if _stays_skipped(inputs, scopes, skip.basis, basis):
                    continue

            # Compare the params first. If they are the same, the basis may still show an edit.
            row = await _compare_params(inputs, before, digests, secrets.mask)
            if row.verdict == "same" and before is not None and before.basis is not None:
                basis = await bases.of(inputs, plan.host, _templates_of(inputs, before.basis))
                changed_parts = _changes_outside_params(inputs, before.basis, basis)
                if changed_parts:
                    row = row._replace(verdict="changed", params=changed_parts)

            # If a failed task has been edited since, the edit says more than "unfinished".
            is_edited_failure = row.verdict == "changed" and before and before.partial
            if is_owed and not is_edited_failure:
                row = row._replace(verdict="unfinished")
            rows.append(row)

        for key, before in sorted(each_once(removed), key=lambda entry: entry[0]):
            rows.append(TaskComparison("removed", key, before.name, before.module, (), before))
        if joins_steps:
            rows = _join_steps(rows, plan, scopes, secrets.mask)
        comparisons[target] = rows
    return comparisons


class _StoredTasks(NamedTuple):
    """What the state files say about the tasks on one target, by task key."""

    results: dict[str, TaskState]  # from the last apply that ran the task
    skipped: dict[str, TaskState]  # from the last apply that skipped the task
    owed: set[str]
    due_items: defaultdict[str, set[str]]  # the digests of a handler's loop items that are due


def _read_own_states(
    prepared: Prepared, target: str, handlers: Handlers, digests: Digests
) -> _StoredTasks:
    """Return what the applies of this playbook itself have stored for a target."""
    stored = _StoredTasks(results={}, skipped={}, owed=set(), due_items=defaultdict(set))
    for path in prepared.state_paths.all_of(target):
        state = read_state(path, target, digests)
        if state.playbook in ("", prepared.playbook_name):
            stored.results.update(state.tasks)
            stored.skipped.update(state.skipped)
            stored.owed.update(owed_tasks(state, handlers))
            stored.due_items.update(owed_items(state, handlers))
    return stored


def _add_shared_tasks(stored: _StoredTasks, other: OtherState) -> None:
    """Count the applies of another playbook that imports the same tasks under other keys."""
    their_owed = owed_tasks(other.state, other.handlers)
    their_items = owed_items(other.state, other.handlers)
    for their_key, our_key in other.same_tasks.items():
        stored.due_items[our_key] |= their_items[their_key]
        if their_key in their_owed:
            stored.owed.add(our_key)
        _keep_latest(stored.results, our_key, other.state.tasks.get(their_key))
        _keep_latest(stored.skipped, our_key, other.state.skipped.get(their_key))


def _join_steps(
    rows: Sequence[TaskComparison], plan: TargetPlan, scopes: Scopes, mask: Callable[[str], str]
) -> list[TaskComparison]:
    """Replace the steps of each built-in action, also those that an upgrade removed, by one row."""
    actions = {action.key: (action, task) for task in plan.tasks if (action := task.builtin_action)}
    joined: list[TaskComparison] = list(rows)
    for key, (action, any_step) in actions.items():
        steps = [row for row in rows if row.key.startswith(f"{key}/")]
        if not steps:
            continue
        name = mask(builtin_action_name(any_step, scopes))
        last = _joint_result([step.before for step in steps if step.before])
        whole = TaskComparison(_joint_verdict(steps), key, name, action.ref, (), last)
        joined[joined.index(steps[0])] = whole
        joined = [row for row in joined if not row.key.startswith(f"{key}/")]
    return joined


def _joint_result(results: Sequence[TaskState]) -> TaskState | None:
    """Return the gravest result that the latest run had among an action's steps."""
    if not results:
        return None
    latest = max(results, key=lambda each: each.at)
    by_status = {each.status: each for each in results if each.run_id == latest.run_id}
    return next(
        (by_status[it] for it in ("failed", "cancelled", "changed") if it in by_status), latest
    )


def _joint_verdict(steps: Sequence[TaskComparison]) -> Verdict:
    verdicts = {step.verdict for step in steps}
    if len(verdicts) == 1:
        return steps[0].verdict
    return "unfinished" if "unfinished" in verdicts else "changed"


def builtin_action_name(spec: TaskSpec, scopes: Scopes) -> str:
    """Return the name of the outermost built-in action that a task is a step of, or ""."""
    for action in reversed([*spec.actions]):
        if action.ref.startswith(BUILTIN_PREFIX):
            with suppress(PreflightError):
                is_unnamed_app = action.name.endswith("-app") and action.ref.endswith(action.name)
                if is_unnamed_app:
                    return f"{action.name} {render('{{ name }}', scopes.within(action))}"
                return str(render(action.name, scopes.of(action)))
            return action.name
    return ""


def _keep_latest(results: dict[str, TaskState], key: str, result: TaskState | None) -> None:
    """Keep each task's latest apply, whichever of the playbooks that import the task made it."""
    if result is not None and (key not in results or result.at > results[key].at):
        results[key] = result


def _templates_of(inputs: TaskInputs, stored: Basis | None) -> dict[str, list[str]]:
    """Return the template files of a stored basis, which covers the variables that they read."""
    files = stored.files if stored else {}
    return {param: files[param] for param in inputs.module.sources.templates if param in files}


def _stays_skipped(
    inputs: TaskInputs, scopes: Scopes, stored: Basis | None, current: Basis
) -> bool:
    """Return whether nothing but another task's result could make a skipped task run.

    ``state diff`` cannot tell whether a registered result has changed, so it omits a task that was
    skipped because of such a result until the task is edited.
    """
    # Source files are left out of the comparison, because no condition depends on them.
    if stored is None or replace(stored, sources=current.sources, files=current.files) != current:
        return False
    task, items = inputs.spec, inputs.items
    try:
        if not scopes.actions_enabled(task):
            return True
        if items.is_loop:
            return not any(map(items.is_enabled, items.indexes))
        return not evaluate_condition(task.when, inputs.scope)
    except PreflightError:
        return True


def _scopes(prepared: Prepared, plan: TargetPlan, facts: dict[str, object]) -> Scopes:
    env = cast("dict[str, object]", facts.get("env", {}))
    ansible_facts = cast("dict[str, object]", facts.pop(ALL_FACTS, {}))
    secret = prepared.vault.value
    return Scopes(
        Scope(
            vars=plan.vars,
            facts=facts,
            ansible_facts=usable_facts(ansible_facts, plan),
            env=env,
            target=plan.names(),
            secret=secret,
        )
    )


def owed_tasks(state: PlaybookState, handlers: Handlers) -> set[str]:
    """Return the keys of the handlers that are due, and of the tasks that are half applied.

    ``partial`` alone does not make a task owed. A task that has succeeded can still remember
    half-made paths from an earlier failure, when its params named other paths.
    """
    whole = (trigger for trigger in state.triggers if not trigger.due_items)
    due = (key for trigger in whole for key in handlers.find(trigger, state))
    failed = (
        key
        for key, task in state.tasks.items()
        if task.partial and task.partial.creates and task.status in ("failed", "cancelled")
    )
    return {*due, *failed, *state.in_progress}


def owed_items(state: PlaybookState, handlers: Handlers) -> defaultdict[str, set[str]]:
    """Return the digests of the loop items that are still due, by handler."""
    items: defaultdict[str, set[str]] = defaultdict(set)
    for trigger in state.triggers:
        for key in handlers.find(trigger, state):
            items[key].update(trigger.due_items)
    return items


def may_run(task: TaskSpec, plan: TargetPlan, scopes: Scopes) -> bool:
    """Return false if tags or conditions are known to leave a task out."""
    if task.key in plan.skipped_by_tag:
        return False
    try:
        is_enabled = task.for_each is not None or evaluate_condition(task.when, scopes.of(task))
        return is_enabled and scopes.actions_enabled(task)
    except PreflightError:
        return True


async def _compare_params(
    inputs: TaskInputs, before: TaskState | None, digests: Digests, mask: Callable[[str], str]
) -> TaskComparison:
    task = inputs.spec
    try:
        name = str(render(task.name, inputs.scope))
        current = digests.of(inputs.items.first_args()) | await content_digests(inputs, digests)
        changed = _changed_params(before.given, current) if before else []
    except PreflightError:
        name, changed = task.name, []  # it may need a result that only a run has
    verdict: Verdict
    if before is None:
        verdict = "new"
    elif changed or before.module != task.module:
        verdict = "changed"
    else:
        verdict = "same" if before.status in ("ok", "changed") else "unfinished"
    return TaskComparison(verdict, task.key, mask(name), task.module, changed, before)


def _changes_outside_params(inputs: TaskInputs, stored: Basis, current: Basis) -> list[str]:
    """Name the changes that the rendered params do not show."""
    differs = {"(task)": stored.task != current.task, "(address)": stored.login != current.login}
    if stored.variables != current.variables and not differs["(task)"]:
        differs["(variables)"] = not _params_show_variables(inputs)
    return [part for part, holds in differs.items() if holds]


def _params_show_variables(inputs: TaskInputs) -> bool:
    """Return whether the stored params cover every use of a variable.

    They omit ``become`` and a loop's later items, and cannot be rendered if they need a result.
    """
    task = inputs.spec
    try:
        inputs.items.first_args()
    except PreflightError:
        return False
    return task.for_each is None and "{{" not in str(task.become)


def _changed_params(stored: Mapping[str, str], current: Mapping[str, str]) -> list[str]:
    changed: set[str] = set()
    for name in {*stored, *current}:
        default = UNKNOWN if name.endswith(CONTENT_SUFFIX) else None  # older states lack these
        old, new = stored.get(name, default), current.get(name, default)
        if old != new and UNKNOWN not in (old, new):
            changed.add(name.removesuffix(CONTENT_SUFFIX))
    return sorted(changed)
