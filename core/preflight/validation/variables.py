"""Find the variables that tasks read, but that a target does not define.

``engine/validation.py``, ``engine/preparation.py`` and ``engine/lifecycle.py`` call these checks
before any target is contacted.

A *step* is a task, or one use of an action. A *path* is a variable with the keys below it:
``("wifi", "ssid")`` stands for ``wifi.ssid``. A step *needs* a path if rendering the step is
certain to read it, without a default. A *lacking name* is a variable that Ansible defines and
preflight does not.

Only a needed path can be an error. The other uses get at most a warning, so that a playbook that
can succeed is not refused. For example, ``{{ url }}`` in a task's params is needed, but
``{{ url | default('') }}`` is not. These are the checks:

- :func:`undefined_vars` reports the needed paths.
- :func:`items_in_names` reports a task's name that reads the loop variable.
- :func:`undefined_in_conditions` warns about the parts of a condition that may not be evaluated.
- :func:`guarded_ansible_vars` and :func:`ansible_vars_in_roles` warn about lacking names whose
  absence a default or a condition would hide.

A mistake is reported once, so each warning leaves out the names that another check reports.
``conditions.py`` is imported inside the functions, because it loads Jinja, which is slow.
"""

from __future__ import annotations

import re
from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from pathlib import Path
from typing import cast

from msgspec.structs import replace

from preflight.advice import Advice
from preflight.errors import Problem
from preflight.parsing.ansible_vault import ENCRYPTED, VAULT_ADVICE, encrypted_message
from preflight.parsing.nested import as_dict, texts_in
from preflight.parsing.suggest import did_you_mean
from preflight.plan.offline import OfflineRenderer
from preflight.plan.planner import TargetPlan
from preflight.plan.task_reads import TaskReads
from preflight.plan.template_files import TemplateFile, Use
from preflight.project.inventory.loader import Project
from preflight.project.playbook.model import (
    HEALTH_PREFIX,
    Action,
    Playbook,
    TaskSpec,
    action_chain,
    actions_of,
)
from preflight.project.playbook.roles import every_value, roles_around, visible_in
from preflight.project.playbook.task_name import item_in_name_message, item_paths_in_name
from preflight.project.playbook.task_texts import Text, has_computed_template, texts_of
from preflight.project.playbook.used_vars import mentioned_names
from preflight.project.variables import value_at
from preflight.system.listing import first_few
from preflight.templating import ansible_names
from preflight.templating.inventory import INVENTORY_NAMES
from preflight.templating.scope import LOOP_NAMES, WITH_TAGS, secret_hint
from preflight.templating.tags import has_tags
from preflight.templating.template import check_template, has_template, required_vars
from preflight.validation.enabled import is_enabled, role_values_read
from preflight.validation.inventory_names import explain_undefined, inventory_outline
from preflight.validation.lint import condition_params
from preflight.validation.places import Places
from preflight.warnings import NamedWarning, Warn

_MISSING = object()
_ANSIBLE_NAME = re.compile("ansible_|omit")

_Paths = frozenset[tuple[str, ...]]


@dataclass
class _UndefinedUse:
    """A variable that a step needs, with the targets that have no usable value for it."""

    step: TaskSpec | Action
    name: str  # a path, joined with dots
    file: TemplateFile | None = None  # the template file that needs it
    hosts: list[str] = field(default_factory=list[str])
    is_encrypted: bool = False  # on one of the hosts, its value is from Ansible Vault


def undefined_vars(
    playbook: Playbook,
    plans: Sequence[TargetPlan],
    *,
    on_all: bool = False,
    each_use: bool = False,
    conditional: bool = False,
    reads: TaskReads | None = None,
    use: Use | None = None,
    project: Project | None = None,
) -> list[Problem]:
    """Report the variables that a step needs and a target does not define.

    Tasks that the tags exclude are ignored. So is a playbook with an unreadable import, since that
    import may define the variables.

    - ``on_all``: report only the variables that no target defines. These refuse a whole run.
    - ``each_use``: report every use of a variable, instead of only the first.
    - ``conditional``: look instead at the steps that have a condition, on the targets whose
      variables alone make that condition true.
    - ``use``: of the template files in ``reads``, look only at those that have this use.
    - ``project``: lets the advice refer to the inventory, and to its files from Ansible Vault.
    """
    if playbook.is_partial:
        return []

    # The uses of one variable usually have the same message, and then count as one mistake.
    by_mistake: dict[str, list[Problem]] = {}
    reads = reads or TaskReads(playbook, plans)
    for found in _find_undefined_uses(playbook, plans, reads, use, conditional=conditional):
        step, name = found.step, found.name
        if on_all and len(found.hosts) < len(plans):
            continue
        if name.partition(".")[0] in playbook.omitted_results:
            continue  # the task that registers this result is invalid, and has its own error

        message = _undefined_message(found, playbook, plans, project)
        if file := found.file:
            problem = Problem(message, file=str(file.path), line=file.line_of(name))
        else:
            problem = step.problem(message)

        mistake = message
        broken = _unread_files(playbook, step, Warn.VARS_FILE_IGNORED)
        if broken:  # all variables that an unreadable file may define count as one mistake
            problem.message = f"vars.{name} is not defined, and {broken[0]}"
            mistake = broken[0].file
        by_mistake.setdefault(mistake, []).append(problem)

    problems: list[Problem] = []
    for group in by_mistake.values():
        problems += group if each_use else group[:1]
    return sorted(problems, key=lambda problem: (problem.line, problem.message))


def _find_undefined_uses(
    playbook: Playbook,
    plans: Sequence[TargetPlan],
    reads: TaskReads,
    use: Use | None,
    *,
    conditional: bool,
) -> list[_UndefinedUse]:
    """Return one entry for each step and variable that is undefined on at least one target."""
    steps = {step.key: step for step in (*playbook.tasks, *actions_of(playbook.tasks))}
    find_needed = _needed_if_enabled if conditional else _needed

    def files_of(step: TaskSpec | Action, plan: TargetPlan | None) -> list[TemplateFile]:
        if isinstance(step, Action) or (plan is None and has_computed_template(step)):
            return []
        return [file for file in reads.files(step, plan) if use in (None, file.use)]

    def needed_on(plan: TargetPlan | None, step: TaskSpec | Action) -> _Paths:
        config = reads.config(step) if isinstance(step, TaskSpec) else None
        return find_needed(step, files_of(step, plan), config)

    needed_by_all = {key: needed_on(None, step) for key, step in steps.items()}

    # A step in a role also sees the role's variables. Group the steps by the variables that they
    # see: the name of a scope is the key of that action, or "" outside roles.
    scope_of_step: dict[str, str] = {}
    action_of_scope: dict[str, Action | None] = {}
    needed_in_scope: dict[str, set[tuple[str, ...]]] = {}
    for key, step in steps.items():
        action = _role_action(step)
        scope = action.key if action else ""
        scope_of_step[key] = scope
        action_of_scope[scope] = action
        needed_in_scope.setdefault(scope, set()).update(needed_by_all[key])

    def lacks_any(visible: Mapping[str, dict[str, object]], own: Mapping[str, _Paths]) -> bool:
        needs = [*needed_in_scope.items(), *((scope_of_step[key], own[key]) for key in own)]
        return any(any(_undefined(visible[scope], paths)) for scope, paths in needs)

    uses: dict[tuple[str, str], _UndefinedUse] = {}
    needed_by_kind: dict[object, dict[str, _Paths]] = {}  # by the tasks whose files may differ
    for plan in plans:
        if (kind := reads.kind_of(plan)) not in needed_by_kind:
            tasks = (task for task in reads.computed(plan) if task.key in steps)
            needed_by_kind[kind] = {task.key: needed_on(plan, task) for task in tasks}
        needed_here = needed_by_kind[kind]

        # Two fast paths for most targets of a fleet. The first one needs none of Ansible's names.
        own = {scope: _inside(each, plan.vars) for scope, each in action_of_scope.items()}
        if not lacks_any(own, needed_here):
            continue
        visible = {scope: _visible(each, plan) for scope, each in action_of_scope.items()}
        if not lacks_any(visible, needed_here):
            continue

        # An action is checked once, together with the last of its tasks that the tags select.
        running = plan.tasks_of_run
        task_of_step = {step.key: task for task in running for step in (task, *task.actions)}
        for key, task in task_of_step.items():
            defined = visible[scope_of_step[key]]
            if task.reads:  # the results of earlier tasks
                defined = defined | dict.fromkeys(task.reads.values())
            for name in _undefined(defined, needed_here.get(key, needed_by_all[key])):
                path = tuple(name.split("."))
                if conditional and _lacking_name(path):
                    continue  # guarded_ansible_vars warns about it
                if conditional and not is_enabled(steps[key], task, plan):
                    continue
                if (key, name) not in uses:
                    files = files_of(steps[key], plan)
                    file = next((f for f in files if path in _required_by_file(f, task)), None)
                    uses[key, name] = _UndefinedUse(steps[key], name, file)
                uses[key, name].hosts.append(plan.host.name)
                if _value(defined, path) == ENCRYPTED:
                    uses[key, name].is_encrypted = True
    return list(uses.values())


def _undefined_message(
    use: _UndefinedUse, playbook: Playbook, plans: Sequence[TargetPlan], project: Project | None
) -> str:
    """Say which variable is undefined on which targets, and how to fix that."""
    step, name, hosts = use.step, use.name, use.hosts
    for_some = "" if use.is_encrypted else _advice_for_some(project, plans, name, hosts)
    where = f" on {first_few(hosts, 5)}" if for_some or len(hosts) < len(plans) else ""
    if use.is_encrypted:
        return encrypted_message(f"vars.{name}{where}")

    plan = next(plan for plan in plans if plan.host.name == hosts[0])
    root = name.partition(".")[0]
    is_own = root in plan.vars or root in _local_names(step)
    if plan.inventory and root in INVENTORY_NAMES and not is_own:
        return explain_undefined(plan.inventory, name)

    # The first hint that applies explains the likely cause.
    hint = (
        _role_hint(playbook, step, name)
        or _result_hint(playbook, step, name)
        or for_some
        or secret_hint(name)
        or _spelling_hint(plans, name, _local_names(step))
        or _quoting_hint(step.when, name)
    )
    # Whatever the hint says, the variable may also be in a file that we cannot decrypt.
    unread = _encrypted_files(playbook, project, step, hosts)
    if unread:
        hint = _vault_hint(unread, hint)

    # Without a likely cause, say where to define the variable.
    if not hint and len(hosts) < len(plans):
        hint = ": add it to vars of those machines in the inventory"
    if not hint and project and project.hosts_file:  # as after a column got another heading
        for_each = Places(project).to_set_for(hosts)
        hint = f": {for_each}, or add it to vars if all machines are to get the same value"
    hint = hint or f": add it to vars, {Advice.PASS_VARIABLE.format(name=name)}"
    return f"vars.{name} is not defined{where}{hint}"


def _result_hint(playbook: Playbook, step: TaskSpec | Action, name: str) -> str:
    """Explain a name that is undefined because it is a result that the step cannot see."""
    if not any(task.register == name.partition(".")[0] for task in playbook.tasks):
        return ""
    if step.key.startswith(HEALTH_PREFIX):
        return ": a health check only sees the results of earlier health checks"
    return ": a registered result is only visible to later tasks of its playbook or action"


def _advice_for_some(
    project: Project | None, plans: Sequence[TargetPlan], name: str, hosts: Sequence[str]
) -> str:
    """Say where to set a variable that other machines already have, or return an empty string.

    The usual advice (``-e``, the playbook's ``vars`` or another name) would change those machines.
    """
    if project is None or not (places := Places(project)).is_set_for_some(name):
        return ""
    usual = {key for plan in plans if name in plan.vars for key in plan.vars}
    own = next(plan.vars for plan in plans if plan.host.name == hosts[0])
    similar = [key for key in own if usual and key not in usual and did_you_mean(name, [key])]
    misspelt = f", or correct the name {similar[0]!r} of {hosts[0]}" if similar else ""
    return f": {places.to_set_for(hosts)}{misspelt}"


def _defined(plan: TargetPlan) -> dict[str, object]:
    """Return a target's variables, and the Ansible variables that preflight provides."""
    return ansible_names.outline(plan.names()) | plan.vars


def _visible(action: Action | None, plan: TargetPlan) -> dict[str, object]:
    """Return all names inside an action. Even a role's default hides ``groups`` or ``hostvars``."""
    return inventory_outline(plan.inventory) | _inside(action, _defined(plan))


def _role_action(step: TaskSpec | Action) -> Action | None:
    """Return the action whose variables a step sees, if a role adds to those of the target."""
    if isinstance(step, TaskSpec):
        action = step.action
    else:  # the defaults of its inputs are rendered inside it
        action = step if step.inputs.defaults else step.outer
    return action if roles_around(action) else None


def _inside(action: Action | None, variables: dict[str, object]) -> dict[str, object]:
    """Return the variables inside an action. A role's may refer to inputs, so those are added."""
    if action is None:
        return variables
    layers = [level.inputs for level in action_chain(action)]
    inputs = dict.fromkeys(name for each in layers for name in (*each.known, *each.given))
    return visible_in(action, variables).vars | inputs


def _role_hint(playbook: Playbook, step: TaskSpec | Action, name: str) -> str:
    """Explain a name that is undefined because it belongs to another action."""
    around = {action.ref for action in step.actions}
    for action in actions_of(playbook.tasks):
        if action.role and name in action.role.names and action.ref not in around:
            who = "and the roles of its playbook " if action.in_roles else ""
            fix = "to share it, set it in group_vars/all"
            return f": only the tasks of {action.ref} {who}see it; {fix}"
    return ""


def _unread_files(playbook: Playbook, step: TaskSpec | Action, name: Warn) -> list[NamedWarning]:
    """Return the warnings of that name about the variable files that a step may depend on."""
    folders = [each.file.parent for each in (step, *step.actions)][:-1]  # the last is a playbook's
    sees_other_roles = any(action.in_roles for action in step.actions)
    return [
        warning
        for warning in playbook.role_warnings
        if warning.name is name
        and (sees_other_roles or any(map(Path(warning.file).is_relative_to, folders)))
    ]


def _encrypted_files(
    playbook: Playbook, project: Project | None, step: TaskSpec | Action, targets: Collection[str]
) -> list[str]:
    """Return the files from Ansible Vault that would give variables to a step on the targets."""
    files: list[str] = []
    if project is not None:
        names = set(targets)
        for host in (host for host in project.hosts if host.name in names):
            files += (each.name for each in project.variables.layers_of(host) if each.is_encrypted)
    files += (warning.file for warning in _unread_files(playbook, step, Warn.ANSIBLE_VAULT))
    return list(dict.fromkeys(files))


def _vault_hint(files: Sequence[str], other_hint: str) -> str:
    """Give the advice for a password from Ansible Vault, after any other hint."""
    file = files[0] if len(files) == 1 else f"a file such as {files[0]}"
    advice = f"it is in {file}, which is encrypted with Ansible Vault, {VAULT_ADVICE}"
    if not other_hint:
        return f": if {advice}. Otherwise add it to vars"
    return f"{other_hint} If {advice}" if other_hint.endswith("?") else f"{other_hint}. If {advice}"


def undefined_on_some(
    playbook: Playbook, project: Project, plans: Sequence[TargetPlan], reads: TaskReads
) -> list[NamedWarning]:
    """Warn before an apply about undefined variables that will fail some of its targets."""
    problems = undefined_vars(playbook, plans, reads=reads, each_use=True, project=project)
    return [
        playbook.as_warning(Warn.UNDEFINED_NAME, problem, is_advisory=True) for problem in problems
    ]


def items_in_names(playbook: Playbook, plans: Sequence[TargetPlan]) -> list[Problem]:
    """Report the tasks that fail on every target, because their name reads the loop variable."""
    found = _items_in_names(playbook, plans)
    return [task.problem(item_in_name_message(task)) for task, always in found if always]


def items_in_conditional_names(
    playbook: Playbook, plans: Sequence[TargetPlan]
) -> list[NamedWarning]:
    """Warn about the other names that read the loop variable: their tasks may never run."""
    tasks = (task for task, always in _items_in_names(playbook, plans) if not always)
    return [task.warning(_may_be_undefined(item_in_name_message(task))) for task in tasks]


def _items_in_names(
    playbook: Playbook, plans: Sequence[TargetPlan]
) -> Iterator[tuple[TaskSpec, bool]]:
    """Yield each task whose name reads its loop variable, and whether it fails on all targets."""
    if playbook.is_partial:
        return
    for task in playbook.tasks:
        paths = _without_inputs(item_paths_in_name(task), task.action)
        if not paths or any(path[0] in task.reads.values() for path in paths):
            continue
        fails: list[bool] = []
        for plan in plans:
            defined = _visible(_role_action(task), plan)
            if any(_value(defined, path) is _MISSING for path in paths):
                fails.append(not task.reads and _certainly_starts(task, plan))
        if fails:
            yield task, sum(fails) == len(plans)


def _certainly_starts(task: TaskSpec, plan: TargetPlan) -> bool:
    """Return whether a loop starts. Its own ``when`` is evaluated later, for each item."""
    if all(task.key != each.key for each in plan.tasks_of_run):
        return False
    renderer = OfflineRenderer(plan.vars, plan.names())
    runs = renderer.runs(replace(task, when=None), renderer.root)
    return runs.is_known and bool(runs.value)


def undefined_in_conditions(
    playbook: Playbook, plans: Sequence[TargetPlan], project: Project | None = None
) -> list[NamedWarning]:
    """Warn about names that no target defines, in the parts of conditions that may be skipped.

    In ``use_proxy and proxy_host``, the second name may be missing on purpose. So there is no
    warning if the variables alone decide the condition, unless the name looks misspelt.
    """
    if playbook.is_partial or not plans:
        return []
    problems: dict[tuple[str, str], NamedWarning] = {}  # an action's condition counts only once
    task_lists = {id(plan.tasks): plan.all_tasks for plan in plans}  # most targets share one
    tasks_by_key = {task.key: task for tasks in task_lists.values() for task in tasks}
    for task in tasks_by_key.values():
        for condition, name in _undefined_operands(task, plans):
            if name.partition(".")[0] in playbook.omitted_results:
                continue
            hint = _spelling_hint(plans, name, _local_names(task))
            if hint or any(_may_evaluate(condition, task, plan) for plan in plans):
                hosts = [plan.host.name for plan in plans]
                hint = _advice_for_some(project, plans, name, hosts) or hint
                hint = hint or _quoting_hint(condition, name) or ": add it to vars"
                message = f"vars.{name} is not defined, but a condition reads it{hint}"
                warning = task.warning(_may_be_undefined(message))
                if not warning.is_waived:
                    problems.setdefault((condition, name), warning)
    return list(problems.values())


def _undefined_operands(task: TaskSpec, plans: Sequence[TargetPlan]) -> Iterator[tuple[str, str]]:
    """Yield a condition and a name for each variable in a task's conditions that no target defines.

    A name is left out if a condition tests for it or gives it a default, or if it is an error.
    """
    tests_params = bool(condition_params(task))
    if not (task.when or task.result_conditions or task.action or tests_params):
        return
    conditions = [text for text in texts_of(task) if text.condition or tests_params]
    if not conditions:
        return
    from preflight.validation.conditions import guarded_names, read_paths

    for text in conditions:
        for path in sorted(read_paths(text)):
            # Results are defined at run time, and lacking names have their own warning.
            if not path or path[0] in task.reads.values() or _lacking_name(path):
                continue
            seen = (_visible(_role_action(task), plan) for plan in plans)
            if any(_value(variables, path) is not _MISSING for variables in seen):
                continue
            is_guarded = any(guarded_names(other).intersection(path) for other in conditions)
            is_error = any(path in _needed(step, ()) for step in (task, *task.actions))
            if not is_guarded and not is_error:
                yield text.text, ".".join(path)


def _may_evaluate(condition: str, task: TaskSpec, plan: TargetPlan) -> bool:
    """Return whether a run may get as far as an undefined name in one of a task's conditions."""
    if task.key in plan.skipped_by_tag:
        return False
    renderer = OfflineRenderer(plan.vars, plan.names())
    for scope in renderer.each_item(task):
        runs = renderer.runs(task, scope)
        if not runs.is_known:
            return True
        if runs.value and not renderer.condition(condition, scope).is_known:
            return True
    return False


def guarded_ansible_vars(
    playbook: Playbook, plans: Sequence[TargetPlan], reads: TaskReads
) -> Iterator[NamedWarning]:
    """Warn about Ansible's own variables where a default or a condition hides their absence."""
    registered = {task.register for task in playbook.tasks} | set(every_value({}, playbook.tasks))

    def unset(texts: Iterable[Text], needed: _Paths) -> list[str]:
        """Return the lacking names in ``texts`` that the user has not defined either."""
        from preflight.validation.conditions import variable_paths

        suspects = [text for text in texts if _ANSIBLE_NAME.search(text.text)]
        paths = {path for text in suspects for path in variable_paths(text)}
        names = {_lacking_name(path) for path in paths if path[0] not in registered}
        names -= {"", *map(_lacking_name, needed)}  # those that are needed are errors
        return sorted(n for n in names if not any(n.split(".")[0] in plan.vars for plan in plans))

    for task in playbook.tasks:
        texts = reads.texts(task)
        if any(_ANSIBLE_NAME.search(text.text) for text in texts):
            for name in unset(texts, _needed(task, reads.files(task))):
                yield task.warning(_ansible_variable(name))
    for text in texts_in(playbook.vars):
        if _ANSIBLE_NAME.search(text):
            for name in unset([Text(text)], required_vars(text)):
                yield playbook.warning(_ansible_variable(name), "vars")


def ansible_vars_in_roles(
    playbook: Playbook, plans: Sequence[TargetPlan], reads: TaskReads
) -> Iterator[NamedWarning]:
    """Warn about Ansible's own variables in the ``defaults`` and ``vars`` that a task reads."""
    role_values = every_value({}, playbook.tasks)
    known = {task.register for task in playbook.tasks} | set(role_values)
    # Each pair is a role's variable and a lacking name in its value. A pair is reported at the
    # first task that reads the variable and does not ignore the warning.
    pending = {
        (variable, name)
        for variable, values in role_values.items()
        for name in _lacking_names(values)
        if not any(name.split(".")[0] in names for names in (known, *(p.vars for p in plans)))
    }
    for task in playbook.tasks:
        if not (pending and roles_around(task.action)):
            continue
        mentioned = mentioned_names(role_values, reads.texts(task)) or ()
        for plan in plans:
            if not any(variable in mentioned for variable, _ in pending):
                break
            for variable, name in sorted(pending & _hidden_by_role(task, plan, reads)):
                warning = task.warning(_ansible_variable(name, f"vars.{variable}: "))
                if not warning.is_waived:
                    pending.remove((variable, name))
                    yield warning


def _hidden_by_role(task: TaskSpec, plan: TargetPlan, reads: TaskReads) -> set[tuple[str, str]]:
    """Return each variable of a role that a task reads, with a name of Ansible in its value."""
    if all(task.key != each.key for each in plan.tasks_of_run):
        return set()
    found = {
        (variable, name)
        for variable, value in role_values_read(task, reads.texts(task, plan), plan)
        for name in _lacking_names(value)
    }
    undefined = _undefined(_visible(task.action, plan), _needed(task, reads.files(task, plan)))
    errors = {_lacking_name(name.split(".")) for name in undefined}
    return {(variable, name) for variable, name in found if name not in errors}


def _lacking_names(value: object) -> set[str]:
    """Return the names in a variable's templates that only Ansible defines."""
    texts = [text for text in texts_in(value) if has_template(text) and _ANSIBLE_NAME.search(text)]
    if not texts:
        return set()
    from preflight.validation.conditions import variable_paths

    templates = (Text(text, file=text.startswith(WITH_TAGS)) for text in texts)
    return {_lacking_name(path) for text in templates for path in variable_paths(text)} - {""}


def _lacking_name(path: Sequence[str]) -> str:
    """Return the name at the start of ``path`` if only Ansible defines it, else ``""``."""
    match path:
        case [ansible_names.ALL_FACTS, key, *_]:
            is_known = key in (*ansible_names.FACTS, "get", "items", "keys", "values")
            return "" if is_known else f"{path[0]}.{key}"
        case [name, *_] if name in ansible_names.HINTS and _ANSIBLE_NAME.match(name):
            return name
        case _:
            return ""


def _ansible_variable(name: str, place: str = "") -> NamedWarning:
    hint = ansible_names.hint_for(name.split("."))
    return _may_be_undefined(f"{place}{name} is only defined in Ansible{hint}")


def _may_be_undefined(text: str) -> NamedWarning:
    """A variable may be optional, and a task that does need it fails, so this never refuses."""
    return Warn.UNDEFINED_NAME.saying(text, is_advisory=True)


def _local_names(step: TaskSpec | Action) -> Iterator[str]:
    """Yield the loop variables, action inputs and roles' variables that are in scope."""
    if isinstance(step, TaskSpec):
        yield from step.item_names
    for action in step.actions:
        yield from action.inputs.known
        if action.role:
            yield from sorted(action.role.names)


def _quoting_hint(when: object, name: str) -> str:
    """Suggest quotes if an undefined name in a comparison was probably meant as a string."""
    pattern = re.escape(name)
    # A name that is compared with a literal is meant as a variable.
    on_the_right = rf"""(?<!['"\s])\s*[=!]=\s*{pattern}\b"""
    on_the_left = rf"""(?<![\w.]){pattern}\s*[=!]=(?!\s*['"\d])"""
    if re.search(f"{on_the_right}|{on_the_left}", str(when)):
        return f": write '{name}' in quotes if it is a string"
    return ""


def _spelling_hint(plans: Sequence[TargetPlan], name: str, local_names: Iterable[str]) -> str:
    """Suggest a similar variable, input or loop variable."""
    *parents, last = name.split(".")
    ansible_hint = ansible_names.hint_for(name.split("."))
    is_own = any(name.partition(".")[0] in plan.vars for plan in plans)
    is_ansibles = _lacking_name([*parents, last]) or ansible_names.has_own_hint([*parents, last])
    if name.partition(".")[0] in LOOP_NAMES:
        ansible_hint, is_ansibles = "" if is_own else ansible_hint, True
    if ansible_hint and is_ansibles and not is_own:
        return ansible_hint
    if parents == ["inputs"]:
        return f": refer to an input directly, as {{{{ {last} }}}}"
    if parents == ["secrets"]:
        return f": write {{{{ secret('{last}') }}}} for a secret"
    candidates: set[str] = set() if parents else set(local_names)
    for plan in plans:
        candidates.update(as_dict(value_at(plan.vars, parents)))
    return did_you_mean(last, sorted(candidates - {last})) or ansible_hint


def _needed(
    step: TaskSpec | Action, files: Sequence[TemplateFile], config: object = None
) -> _Paths:
    """Return the paths that a step is certain to read, whatever its conditions turn out to be."""
    outer = step.action if isinstance(step, TaskSpec) else step.outer
    if step.when is False or any(action.when not in (None, True) for action in step.actions):
        return frozenset()
    if isinstance(step.when, str):  # the condition may guard the other variables
        names = step.item_names if isinstance(step, TaskSpec) else ()
        return _without_inputs(required_vars(step.when, condition=True, names=names), outer)
    return _needed_to_run(step, files, config)


def _needed_if_enabled(
    step: TaskSpec | Action, files: Sequence[TemplateFile], config: object
) -> _Paths:
    """Return what a conditional step needs, except in conditions, which have their own warning."""
    if all(each.when in (None, True) for each in (step, *step.actions)):
        return frozenset()
    paths = _needed_to_run(step, files, config) - _needed(step, files, config)
    if isinstance(step, Action):
        return paths
    for text in texts_of(step):
        if text.condition or condition_params(step):
            paths -= required_vars(text.text, condition=text.condition, names=text.names)
    return paths


def _needed_to_run(
    step: TaskSpec | Action, files: Sequence[TemplateFile], config: object
) -> _Paths:
    """Return the variables that a step needs once its conditions hold."""
    outer = step.action if isinstance(step, TaskSpec) else step.outer
    required = required_vars(step.name)
    if isinstance(step, Action):
        required |= _required_by(step.inputs.given)
        in_defaults = _without_inputs(_required_by(step.inputs.defaults), step)
        return _without_inputs(required, outer) | in_defaults
    required -= item_paths_in_name(step)  # reported with their own message
    required |= _required_by([step.params, step.for_each], step.item_names)
    required |= _required_by([step.become, config])
    for text in step.result_conditions:
        required |= required_vars(text, condition=True, names=(*step.item_names, step.result_name))
    required = required.union(*(_required_by_file(file, step) for file in files))
    return _without_inputs(required, outer)


def _without_inputs(paths: _Paths, action: Action | None) -> _Paths:
    """Remove the paths that the inputs of the enclosing actions provide."""
    for level in action_chain(action):
        local_names = {*level.inputs.known, *level.inputs.given}
        paths = frozenset(path for path in paths if path and path[0] not in local_names)
    return paths


def _required_by_file(file: TemplateFile, task: TaskSpec) -> _Paths:
    return required_vars(file.text, names=task.item_names, file=True)


def _required_by(value: object, names: tuple[str, ...] = ()) -> _Paths:
    return frozenset(path for text in texts_in(value) for path in required_vars(text, names=names))


def _undefined(scope: dict[str, object], needed: Collection[tuple[str, ...]]) -> Iterator[str]:
    """Yield the undefined variables among ``needed`` and those that their values refer to."""
    seen, pending = set(needed), list(needed)
    while pending:
        path = pending.pop()
        value = _value(scope, path)
        if value is _MISSING or value == ENCRYPTED:
            yield ".".join(path)
        elif isinstance(value, str) and not has_tags(value) and not check_template(value):
            nested = required_vars(value) - seen
            seen |= nested
            pending += nested


def _value(tree: object, path: tuple[str, ...]) -> object:
    """Return the value at a path, or ``_MISSING``.

    The lookup stops at a value that is not a map, such as a template that may render to one. A
    method of maps, as in ``users.items()``, counts as defined.
    """
    for step in path:
        if not isinstance(tree, dict):
            return tree
        level = cast("dict[str, object]", tree)
        if step not in level:
            return None if step in ("items", "keys", "values", "get") else _MISSING
        tree = level[step]
    return tree
