"""Find undefined variables, misspelt ``-e`` overrides and misused names such as ``facts``."""

from __future__ import annotations

import json
import re
from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence
from contextlib import suppress
from itertools import combinations
from pathlib import Path
from typing import cast

from msgspec.structs import replace

from preflight.advice import Advice
from preflight.builtin_actions import rules_of
from preflight.errors import Problem
from preflight.parsing.ansible_vault import ENCRYPTED, VAULT_ADVICE, encrypted_message
from preflight.parsing.nested import as_dict, texts_in
from preflight.parsing.suggest import did_you_mean
from preflight.plan.offline import OfflineRenderer
from preflight.plan.planner import TargetPlan
from preflight.project.actions.remote import is_remote
from preflight.project.inventory.ansible_connection import is_connection_variable
from preflight.project.inventory.loader import Project, merge_vars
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
from preflight.project.playbook.task_texts import TaskTexts
from preflight.project.playbook.used_vars import Text, mentioned_names, reads_variable, texts_of
from preflight.project.variables import OVERRIDE_FORMS, value_at
from preflight.system.listing import first_few
from preflight.templating import ansible_names
from preflight.templating.scope import WITH_TAGS
from preflight.templating.template import check_template, has_template, required_vars
from preflight.validation.ansible_become import is_become_variable
from preflight.validation.enabled import is_enabled, role_values_read
from preflight.validation.lint import condition_params
from preflight.validation.places import Places
from preflight.validation.template_files import TemplateFile, TemplateFiles
from preflight.warnings import NamedWarning, Warn

_MISSING = object()
_ANSIBLE_NAME = re.compile("ansible_|omit")

_Paths = frozenset[tuple[str, ...]]
_MEANINGS = {
    "env": "the target's environment",
    "facts": "what the target reports",
    "target": "the inventory entry",
}
_GROUPS = re.compile(r"target\W+groups|group_names")


def undefined_vars(
    playbook: Playbook,
    plans: Sequence[TargetPlan],
    *,
    on_all: bool = False,
    each_use: bool = False,
    conditional: bool = False,
    files: Mapping[str, Sequence[TemplateFile]] = {},
    project: Project | None = None,
) -> list[Problem]:
    """Report variables that a task certainly needs and a target does not define.

    Conditional uses and tasks excluded by tags are ignored, as is a playbook with an unreadable
    import. With ``on_all``, report only variables that no target defines. ``files`` maps task keys
    to their template files. A name is reported where it is first used, unless ``each_use`` is set.
    With the ``project``, the advice allows for its files that Ansible Vault encrypted.
    With ``conditional``, report instead the uses whose conditions the variables alone make true.
    """
    if playbook.is_partial:
        return []
    steps = (*playbook.tasks, *actions_of(playbook.tasks))
    find_needed = _needed_if_enabled if conditional else _needed
    needed = {step.key: (step, find_needed(step, files)) for step in steps}
    roles = {key: _role_action(step) for key, (step, _) in needed.items()}
    scope_of = {key: action.key if action else "" for key, action in roles.items()}
    actions = {scope_of[key]: action for key, action in roles.items()}
    all_needed: dict[str, set[tuple[str, ...]]] = {scope: set() for scope in actions}
    for key, (_, paths) in needed.items():
        all_needed[scope_of[key]] |= paths
    missing: dict[tuple[str, str], list[str]] = {}
    encrypted: set[tuple[str, str]] = set()  # those of ``missing`` that are from Ansible Vault
    for plan in plans:
        scopes = {scope: _inside(action, _defined(plan)) for scope, action in actions.items()}
        if not any(any(_undefined(scopes[scope], paths)) for scope, paths in all_needed.items()):
            continue  # fast path for most targets of a fleet
        running = (task for task in plan.all_tasks if task.key not in plan.skipped_by_tag)
        tasks = {step.key: task for task in running for step in (task, *task.actions)}
        for key, task in tasks.items():
            defined, results = scopes[scope_of[key]], task.reads
            defined = defined | dict.fromkeys(results.values()) if results else defined
            for name in _undefined(defined, needed[key][1]):
                has_own_warning = conditional and _lacking_name(name.split("."))
                if has_own_warning or (conditional and not is_enabled(needed[key][0], task, plan)):
                    continue
                missing.setdefault((key, name), []).append(plan.host.name)
                if _value(defined, tuple(name.split("."))) == ENCRYPTED:
                    encrypted.add((key, name))
    target_count = len(plans)
    uses: dict[str, list[Problem]] = {}
    for (key, name), hosts in missing.items():
        if on_all and len(hosts) < target_count:
            continue
        if name.partition(".")[0] in playbook.omitted_results:
            continue
        for_some = "" if (key, name) in encrypted else _advice_for_some(project, plans, name, hosts)
        where = f" on {first_few(hosts, 5)}" if for_some or len(hosts) < target_count else ""
        step = needed[key][0]
        hint = _spelling_hint(plans, name, _local_names(step)) or _quoting_hint(step.when, name)
        hint = for_some or hint
        if any(task.register == name.partition(".")[0] for task in playbook.tasks):
            hint = ": a registered result is only visible to later tasks of its playbook or action"
            if key.startswith(HEALTH_PREFIX):
                hint = ": a health check only sees the results of earlier health checks"
        hint = _role_hint(playbook, step, name) or hint
        if unread := _encrypted_files(playbook, project, step, hosts):
            hint = _vault_hint(unread, hint)
        if not hint and len(hosts) < target_count:
            hint = ": add it to vars of those machines in the inventory"
        if not hint and project and project.hosts_file:  # as after a column got another heading
            for_each = Places(project).to_set_for(hosts)
            hint = f": {for_each}, or add it to vars if all machines are to get the same value"
        hint = hint or f": add it to vars, {Advice.PASS_VARIABLE.format(name=name)}"
        message = f"vars.{name} is not defined{where}{hint}"
        if (key, name) in encrypted:
            message = encrypted_message(f"vars.{name}{where}")
        path = tuple(name.split("."))
        file = next((file for file in files.get(key, ()) if path in file.needs), None)
        problem = file.problem(message, file.line_of(name)) if file else step.problem(message)
        if broken := _unread_files(playbook, step, Warn.VARS_FILE_IGNORED):  # one error for all
            problem.message = f"vars.{name} is not defined, and {broken[0]}"
            message = broken[0].file
        uses.setdefault(message, []).append(problem)
    problems = [each for group in uses.values() for each in (group if each_use else group[:1])]
    return sorted(problems, key=lambda problem: (problem.line, problem.message))


def _advice_for_some(
    project: Project | None, plans: Sequence[TargetPlan], name: str, hosts: Sequence[str]
) -> str:
    """Advise on a variable that other machines have: -e, vars or another name would change them."""
    if project is None or not (places := Places(project)).is_set_for_some(name):
        return ""
    usual = {key for plan in plans if name in plan.vars for key in plan.vars}
    own = next(plan.vars for plan in plans if plan.host.name == hosts[0])
    similar = [key for key in own if usual and key not in usual and did_you_mean(name, [key])]
    misspelt = f", or correct the name {similar[0]!r} of {hosts[0]}" if similar else ""
    return f": {places.to_set_for(hosts)}{misspelt}"


def _defined(plan: TargetPlan) -> dict[str, object]:
    """Return a target's variables, and the names of Ansible that it may have."""
    return ansible_names.outline(plan.host.names()) | plan.vars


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
    playbook: Playbook, project: Project, plans: Sequence[TargetPlan], files: TemplateFiles
) -> list[NamedWarning]:
    """Warn before an apply about the variables for whose lack some targets will fail."""
    problems = undefined_vars(playbook, plans, files=files, each_use=True, project=project)
    return [playbook.as_warning(Warn.UNDEFINED_NAME, problem) for problem in problems]


def items_in_names(playbook: Playbook, plans: Sequence[TargetPlan]) -> list[Problem]:
    """Report the tasks that fail on every target, because their name reads the loop variable."""
    found = _items_in_names(playbook, plans)
    return [task.problem(item_in_name_message(task)) for task, always in found if always]


def items_in_conditional_names(
    playbook: Playbook, plans: Sequence[TargetPlan]
) -> list[NamedWarning]:
    """Warn about the other names that read the loop variable: their tasks may never run."""
    tasks = (task for task, always in _items_in_names(playbook, plans) if not always)
    return [task.warning(Warn.UNDEFINED_NAME.saying(item_in_name_message(task))) for task in tasks]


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
            defined = _inside(_role_action(task), _defined(plan))
            if any(_value(defined, path) is _MISSING for path in paths):
                fails.append(not task.reads and _certainly_starts(task, plan))
        if fails:
            yield task, sum(fails) == len(plans)


def _certainly_starts(task: TaskSpec, plan: TargetPlan) -> bool:
    """Return whether a loop starts. Its own ``when`` is evaluated later, for each item."""
    if task.key in plan.skipped_by_tag or all(task.key != each.key for each in plan.all_tasks):
        return False
    renderer = OfflineRenderer(plan.vars, plan.host.names())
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
    for task in {task.key: task for tasks in task_lists.values() for task in tasks}.values():
        for condition, name in _undefined_operands(task, plans):
            if name.partition(".")[0] in playbook.omitted_results:
                continue
            hint = _spelling_hint(plans, name, _local_names(task))
            if hint or any(_may_evaluate(condition, task, plan) for plan in plans):
                hosts = [plan.host.name for plan in plans]
                hint = _advice_for_some(project, plans, name, hosts) or hint
                hint = hint or _quoting_hint(condition, name) or ": add it to vars"
                message = f"vars.{name} is not defined, but a condition reads it{hint}"
                warning = task.warning(Warn.UNDEFINED_NAME.saying(message))
                if not warning.is_waived:
                    problems.setdefault((condition, name), warning)
    return list(problems.values())


def _undefined_operands(task: TaskSpec, plans: Sequence[TargetPlan]) -> Iterator[tuple[str, str]]:
    """Yield each condition with its undefined names, unless they are guarded or reported."""
    tests_params = bool(condition_params(task))
    if not (task.when or task.result_conditions or task.action or tests_params):
        return
    conditions = [text for text in texts_of(task) if text.condition or tests_params]
    if not conditions:
        return
    from preflight.validation.conditions import guarded_names, read_paths

    for text in conditions:
        for path in sorted(read_paths(text)):
            if not path or path[0] in task.reads.values() or _lacking_name(path):
                continue
            seen = (_inside(_role_action(task), _defined(plan)) for plan in plans)
            if any(_value(variables, path) is not _MISSING for variables in seen):
                continue
            is_guarded = any(guarded_names(other).intersection(path) for other in conditions)
            is_error = any(path in _needed(step, {}) for step in (task, *task.actions))
            if not is_guarded and not is_error:
                yield text.text, ".".join(path)


def _may_evaluate(condition: str, task: TaskSpec, plan: TargetPlan) -> bool:
    """Return whether a run may get as far as an undefined name in one of a task's conditions."""
    if task.key in plan.skipped_by_tag:
        return False
    renderer = OfflineRenderer(plan.vars, plan.host.names())
    for scope in renderer.item_scopes(task, renderer.for_each(task).value):
        runs = renderer.runs(task, scope)
        if not runs.is_known:
            return True
        if runs.value and not renderer.condition(condition, scope).is_known:
            return True
    return False


def guarded_ansible_vars(
    playbook: Playbook, plans: Sequence[TargetPlan], files: TemplateFiles
) -> Iterator[NamedWarning]:
    """Warn about Ansible's own variables where a default or a condition hides their absence."""
    registered = {task.register for task in playbook.tasks} | set(every_value({}, playbook.tasks))

    def unset(texts: Iterable[Text], needed: _Paths) -> list[str]:
        from preflight.validation.conditions import variable_paths

        suspects = [text for text in texts if _ANSIBLE_NAME.search(text.text)]
        paths = {path for text in suspects for path in variable_paths(text)}
        names = {_lacking_name(path) for path in paths if path[0] not in registered}
        names -= {"", *map(_lacking_name, needed)}  # those that are needed are errors
        return sorted(n for n in names if not any(n.split(".")[0] in plan.vars for plan in plans))

    for task in playbook.tasks:
        texts = list(texts_of(task))
        texts += [Text(file.text, file.names, file=True) for file in files.get(task.key, ())]
        if any(_ANSIBLE_NAME.search(text.text) for text in texts):
            for name in unset(texts, _needed(task, files)):
                yield task.warning(_ansible_variable(name))
    for text in texts_in(playbook.vars):
        if _ANSIBLE_NAME.search(text):
            for name in unset([Text(text)], required_vars(text)):
                yield playbook.warning(_ansible_variable(name), "vars")


def ansible_vars_in_roles(
    playbook: Playbook, plans: Sequence[TargetPlan], files: TemplateFiles
) -> Iterator[NamedWarning]:
    """Warn about Ansible's own variables in the ``defaults`` and ``vars`` that a task reads."""
    role_values = every_value({}, playbook.tasks)
    known = {task.register for task in playbook.tasks} | set(role_values)
    pending = {
        (variable, name)
        for variable, values in role_values.items()
        for name in _lacking_names(values)
        if not any(name.split(".")[0] in names for names in (known, *(p.vars for p in plans)))
    }
    for task in playbook.tasks:
        if not (pending and roles_around(task.action)):
            continue
        texts = list(texts_of(task))
        inputs = texts[0].inputs
        texts += [Text(f.text, f.names, inputs, file=True) for f in files.get(task.key, ())]
        mentioned = mentioned_names(role_values, texts) or ()
        for plan in plans:
            if not any(variable in mentioned for variable, _ in pending):
                break
            for variable, name in sorted(pending & _hidden_by_role(task, texts, plan, files)):
                warning = task.warning(_ansible_variable(name, f"vars.{variable}: "))
                if not warning.is_waived:
                    pending.remove((variable, name))
                    yield warning


def _hidden_by_role(
    task: TaskSpec, texts: Sequence[Text], plan: TargetPlan, files: TemplateFiles
) -> set[tuple[str, str]]:
    """Return each variable of a role that a task reads, with a name of Ansible in its value."""
    if task.key in plan.skipped_by_tag or all(task.key != each.key for each in plan.all_tasks):
        return set()
    found = {
        (variable, name)
        for variable, value in role_values_read(task, texts, plan)
        for name in _lacking_names(value)
    }
    undefined = _undefined(_inside(task.action, _defined(plan)), _needed(task, files))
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
    return Warn.UNDEFINED_NAME.saying(f"{place}{name} is only defined in Ansible{hint}")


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


def _needed(step: TaskSpec | Action, files: TemplateFiles) -> _Paths:
    outer = step.action if isinstance(step, TaskSpec) else step.outer
    if step.when is False or any(action.when not in (None, True) for action in step.actions):
        return frozenset()
    if isinstance(step.when, str):  # the condition may guard the other variables
        names = step.item_names if isinstance(step, TaskSpec) else ()
        return _without_inputs(required_vars(step.when, condition=True, names=names), outer)
    return _needed_to_run(step, files)


def _needed_if_enabled(step: TaskSpec | Action, files: TemplateFiles) -> _Paths:
    """Return what a conditional step needs, except in conditions, which have their own warning."""
    if all(each.when in (None, True) for each in (step, *step.actions)):
        return frozenset()
    paths = _needed_to_run(step, files) - _needed(step, files)
    if isinstance(step, Action):
        return paths
    for text in texts_of(step):
        if text.condition or condition_params(step):
            paths -= required_vars(text.text, condition=text.condition, names=text.names)
    return paths


def _needed_to_run(step: TaskSpec | Action, files: TemplateFiles) -> _Paths:
    """Return the variables that a step needs once its conditions hold."""
    outer = step.action if isinstance(step, TaskSpec) else step.outer
    required = required_vars(step.name)
    if isinstance(step, Action):
        required |= _required_by(step.inputs.given)
        in_defaults = _without_inputs(_required_by(step.inputs.defaults), step)
        return _without_inputs(required, outer) | in_defaults
    required -= item_paths_in_name(step)  # reported with their own message
    required |= _required_by([step.params, step.for_each], step.item_names)
    required |= _required_by(step.become)
    for text in step.result_conditions:
        required |= required_vars(text, condition=True, names=(*step.item_names, step.result_name))
    required = required.union(*(file.needs for file in files.get(step.key, ())))
    return _without_inputs(required, outer)


def _without_inputs(paths: _Paths, action: Action | None) -> _Paths:
    """Remove the paths that the inputs of the enclosing actions provide."""
    for level in action_chain(action):
        local_names = {*level.inputs.known, *level.inputs.given}
        paths = frozenset(path for path in paths if path and path[0] not in local_names)
    return paths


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
        elif isinstance(value, str) and not check_template(value):
            nested = required_vars(value) - seen
            seen |= nested
            pending += nested


def _value(tree: object, path: tuple[str, ...]) -> object:
    """Look up a key path, stopping early at a non-map value or a map method."""
    for step in path:
        if not isinstance(tree, dict):
            return tree
        level = cast("dict[str, object]", tree)
        if step not in level:
            return None if step in ("items", "keys", "values", "get") else _MISSING
        tree = level[step]
    return tree


def misspelt_vars(
    playbook: Playbook, project: Project, plans: Iterable[TargetPlan], overrides: Sequence[str]
) -> list[NamedWarning]:
    """Warn about unused ``-e`` variables whose name resembles a defined one.

    Other unused variables are fine: a script may pass the same ones to several playbooks.
    """
    names = {text.partition("=")[0].partition(".")[0] for text in overrides}
    if not names:
        return []
    if any(name.lstrip().startswith("{") for name in names):  # its values may be secret
        return [Warn.UNUSED_OVERRIDE.saying(f"-e does not read JSON: {OVERRIDE_FORMS}")]
    if "vars" in names:
        return [Warn.UNUSED_OVERRIDE.saying("-e vars.NAME=… sets vars.vars.NAME: write -e NAME=…")]
    defined: dict[str, object] = {"site": ""}  # read by --cluster
    for plan in plans:
        defined |= merge_vars(project, plan.host, playbook.vars, ())
    defined = every_value(defined, playbook.tasks)
    if project.variables.ansible_hosts:  # these have a warning of their own
        names = {n for n in names if not (is_connection_variable(n) or is_become_variable(n))}
    if not (unknown := names - set(defined)):
        return []
    texts = TaskTexts(playbook)
    all_text = "\n".join([*map(texts.of, playbook.tasks), *texts_in(defined)])
    return [
        Warn.UNUSED_OVERRIDE.saying(f"var {name!r}: not used by this playbook{hint}")
        for name in sorted(unknown.difference(re.findall(r"\w+", all_text)))
        if (hint := did_you_mean(name, defined))
    ]


def overridden_import_vars(
    playbook: Playbook, plans: Sequence[TargetPlan]
) -> Iterator[NamedWarning]:
    """Warn where two imports each set and use a variable, and the later value reaches both."""
    imports = [file for file in playbook.files[:-1] if file.vars]
    if len(imports) < 2:
        return
    from_importers: dict[Path, set[str]] = {}
    by_path = {file.path: file for file in playbook.files}
    for file in reversed(playbook.files):
        from_importers[file.path] = {
            name for path in file.importers for name in (*by_path[path].vars, *from_importers[path])
        }
    texts, reported = TaskTexts(playbook), set[tuple[Path, str]]()
    for plan in {id(plan.tasks): plan for plan in plans}.values():
        words: dict[Path, set[str]] = {}
        for task in plan.all_tasks:
            words.setdefault(task.playbook_file, set()).update(re.findall(r"\w+", texts.of(task)))
        for first, later in combinations([file for file in imports if file.path in words], 2):
            shared = first.vars.keys() & later.vars.keys() & words[first.path] & words[later.path]
            for name in sorted(shared - from_importers[first.path]):
                is_lost = first.vars[name] != later.vars[name] == plan.vars.get(name)
                if is_lost and (first.path, name) not in reported:
                    reported.add((first.path, name))
                    message = f"vars.{name}: the value in {later.path.name} wins here too"
                    hint = "rename one, or set it in the importing playbook"
                    yield Warn.HIDDEN_VARIABLE.about(
                        Problem(f"{message}: {hint}", file=str(first.path))
                    )


def hidden_vars(
    playbook: Playbook, project: Project, plans: Sequence[TargetPlan], overrides: Sequence[str]
) -> Iterator[NamedWarning]:
    """Warn where an input's default wins over a variable of the same name and another value.

    A variable of the playbook itself counts only if nothing else uses it.
    """
    from_flags = {text.partition("=")[0].partition(".")[0].strip() for text in overrides}
    for action in actions_of(playbook.tasks):
        if any(not _is_own_action(outer) for outer in action.actions):
            continue  # the call cannot be edited
        for name, default in action.inputs.defaults.items():
            if name in action.inputs.given or any(name in outer.inputs for outer in action.actions):
                continue
            hiding = [plan for plan in plans if _hides(action, name, plan)]
            may_be_own = rules_of(action.ref).is_later_input(name)
            if not hiding or (may_be_own and reads_variable(playbook, hiding[0].vars, name)):
                continue
            hosts = [plan.host for plan in hiding]
            if name in from_flags:
                hidden = f"-e {name}"
            elif owner := next((h for h in hosts if name in merge_vars(project, h, {}, ())), None):
                if name in rules_of(action.ref).recipe_variables:
                    continue
                hidden = f"the variable {name!r} of {owner.name}"
            elif _is_unused(name, playbook):
                hidden = f"the playbook's variable {name!r}"
            else:
                continue
            passing, keep = _passing(name, default), "set it there"
            if not default and _is_content(playbook, action, name):
                passing, keep = _passing(name, None), "rename the variable"
            yield action.warning(
                Warn.HIDDEN_VARIABLE.saying(
                    f"the default of the input {name!r} hides {hidden}: to use it, add "
                    f"{passing} under 'with'; to keep the default, {keep}"
                )
            )


def _is_content(playbook: Playbook, action: Action, name: str) -> bool:
    """Return whether an input is one of the ``content_inputs``, or is passed on to one."""
    for inner in actions_of(playbook.tasks):
        names = set(rules_of(inner.ref).content_inputs)
        for level in action_chain(inner if names else None):
            if level.key == action.key and name in names:
                return True
            texts = texts_in([level.inputs.given.get(each) for each in names])
            names.update(mentioned_names({}, map(Text, texts)) or ())
    return False


def _is_own_action(action: Action) -> bool:
    return not (action.ref.startswith("preflight/") or is_remote(action.ref))


def _hides(action: Action, name: str, plan: TargetPlan) -> bool:
    """Return whether the action runs with a default that differs from the target's variable."""
    if plan.vars.get(name) is None:
        return False
    value, default = plan.vars[name], action.inputs.defaults[name]
    with suppress(ValueError):  # -e gives text, which a typed input would convert
        value, default = action.inputs.coerce(name, value), action.inputs.coerce(name, default)
    running = (task for task in plan.all_tasks if task.key not in plan.skipped_by_tag)
    return value != default and any(task.key.startswith(f"{action.key}/") for task in running)


def _is_unused(name: str, playbook: Playbook) -> bool:
    texts = [text for task in playbook.tasks for text in texts_of(task)]
    names = mentioned_names(every_value(playbook.vars, playbook.tasks), texts)
    return names is not None and name not in names


def _passing(name: str, default: object) -> str:
    """Return the entry of ``with`` that passes a variable on, keeping a simple default."""
    expression = name if name.isidentifier() else f"vars[{json.dumps(name)}]"
    if default == [] or (isinstance(default, str | int | float) and not has_template(default)):
        expression += f" | default({json.dumps(default, ensure_ascii=False)})"
    quoted = expression.replace("'", "''")
    return f"{name}: '{{{{ {quoted} }}}}'"


def shadowed_vars(
    playbook: Playbook, plans: Sequence[TargetPlan], files: TemplateFiles
) -> Iterator[NamedWarning]:
    """Warn where a built-in name is read like the variable of that name, which it hides."""
    fields: dict[str, set[str]] = {}
    for plan in plans:
        for name in _MEANINGS.keys() & plan.vars.keys():
            fields.setdefault(name, set()).update(as_dict(plan.vars[name]))
    if not fields:
        return
    from preflight.validation.conditions import lookups

    for task in playbook.tasks:
        texts = list(texts_of(task))
        texts += [Text(file.text, file.names, file=True) for file in files.get(task.key, ())]
        paths = {path for text in texts for path in lookups(text)}
        for name in sorted(fields):
            if any(path[0] == name and fields[name].issuperset(path[1:2]) for path in paths):
                yield task.warning(
                    Warn.HIDDEN_VARIABLE.saying(
                        f"{name} is {_MEANINGS[name]}: write vars.{name} for your variable"
                    )
                )


def unknown_groups(
    playbook: Playbook, project: Project, plans: Sequence[TargetPlan]
) -> Iterator[NamedWarning]:
    """Warn about tests for a group that does not exist.

    An action may serve several inventories, so there the name must also resemble that of a group.
    """
    is_own = any("group_names" in plan.vars for plan in plans)
    for task in playbook.tasks:
        for text in (text for text in texts_of(task) if _GROUPS.search(text.text)):
            from preflight.validation.conditions import tested_groups

            tested = tested_groups(text, with_group_names=not is_own)
            for name in (name for name in tested if name not in project.groups):
                hint = did_you_mean(name, sorted(project.groups))
                if not hint and name != "all" and task.action is None:
                    hint = ": correct the name, or add it to the inventory's groups"
                if hint:
                    message = f"the inventory has no group {name!r}{hint}"
                    yield task.warning(Warn.UNKNOWN_GROUP.saying(message))


def misused_versions(playbook: Playbook) -> Iterator[NamedWarning]:
    """Warn about ``version`` tests that would fail, or compare with the wrong version."""
    for task in playbook.tasks:
        for text in (text for text in texts_of(task) if "version(" in text.text):
            from preflight.validation.conditions import version_mistakes

            for message in version_mistakes(text):
                yield task.warning(Warn.WRONG_VERSION_TEST.saying(message))
