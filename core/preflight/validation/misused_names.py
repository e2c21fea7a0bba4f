"""Warn about names that are valid, but that do not have the value that their author expects.

``engine/preparation.py`` calls these checks before any target is contacted. They find a misspelt
``-e``, a variable that another definition hides, and a test for an unknown group or a wrong
version. Undefined variables are the job of ``variables.py``.

``conditions.py`` is imported inside the functions, because it loads Jinja, which is slow.
"""

from __future__ import annotations

import json
import re
from collections.abc import Collection, Iterable, Iterator, Sequence
from contextlib import suppress
from functools import partial
from itertools import combinations
from pathlib import Path

from preflight.builtin_actions import rules_of
from preflight.errors import PreflightError, Problem
from preflight.parsing.nested import as_dict, texts_in
from preflight.parsing.suggest import did_you_mean, nearest, typo_of
from preflight.plan.offline import OfflineRenderer
from preflight.plan.planner import TargetPlan
from preflight.plan.task_reads import TaskReads
from preflight.project.actions.remote import is_remote
from preflight.project.inventory.ansible_connection import is_connection_variable
from preflight.project.inventory.hosts import Host
from preflight.project.inventory.loader import Project, layers_of, merge_vars
from preflight.project.playbook.model import (
    Action,
    Playbook,
    TaskSpec,
    action_chain,
    actions_of,
)
from preflight.project.playbook.roles import every_value
from preflight.project.playbook.task_texts import Text
from preflight.project.playbook.used_vars import mentioned_names
from preflight.project.variables import OVERRIDE_FORMS, value_at
from preflight.templating.template import has_template, mentioned_vars
from preflight.validation.ansible_become import is_become_variable
from preflight.validation.every_text import in_every_text
from preflight.warnings import NamedWarning, Warn

_GROUPS = re.compile(r"target\W+groups|group_names")
_MAP_METHODS = ("get", "items", "keys", "values")


def misspelt_vars(
    playbook: Playbook,
    project: Project,
    plans: Iterable[TargetPlan],
    reads: TaskReads,
    overrides: Sequence[str],
) -> list[NamedWarning]:
    """Warn about unused ``-e`` variables whose name resembles another one.

    A script may pass the same variables to several playbooks. A name is therefore fine if it
    resembles no other, or if any host has it. It is certainly misspelt only if it is a typo of a
    name that the playbook uses, and that gets no ``-e``.
    """
    names = _names_of(overrides)
    if not names:
        return []
    if any(name.startswith("{") for name in names):  # its values may be secret
        return [Warn.UNUSED_OVERRIDE.saying(f"-e does not read JSON: {OVERRIDE_FORMS}")]
    if "vars" in names:
        return [Warn.UNUSED_OVERRIDE.saying("-e vars.NAME=… sets vars.vars.NAME: write -e NAME=…")]
    host_vars: dict[str, object] = {"site": ""}  # read by --cluster
    for plan in plans:
        host_vars |= merge_vars(project, plan.host, playbook.vars, ())
    defined = every_value(host_vars, playbook.tasks)
    if project.variables.ansible_hosts:  # these have a warning of their own
        names = {n for n in names if not (is_connection_variable(n) or is_become_variable(n))}
    return [
        *_misspelt_names(playbook, project, reads, host_vars, names, names - set(defined)),
        *_misspelt_keys(playbook, project, reads, defined, overrides),
    ]


def _misspelt_names(
    playbook: Playbook,
    project: Project,
    reads: TaskReads,
    host_vars: dict[str, object],
    names: set[str],
    unknown: set[str],
) -> list[NamedWarning]:
    """Judge the ``unknown`` ones among the ``names`` of all ``-e``."""
    if not unknown:
        return []
    defined = every_value(host_vars, playbook.tasks)
    all_text = "\n".join([*map(reads.joined, playbook.tasks), *texts_in(defined)])
    if not (unknown := unknown.difference(re.findall(r"\w+", all_text))):
        return []
    for host in project.hosts:
        unknown.difference_update(*(values for _, values in layers_of(project, host)))
    # A variable that only has a fallback, as in volume | default(80), is defined nowhere.
    own_texts = (text for task in playbook.tasks if not task.action for text in reads.texts(task))
    read = (mentioned_names({}, own_texts) or set()) - {task.register for task in playbook.tasks}
    known = [*defined, *sorted(read)]
    warnings: list[NamedWarning] = []
    for name in sorted(unknown):
        typo = typo_of(name, known)
        if meant := typo or nearest(name, known):
            is_certain = typo and meant not in names and reads.reads_variable(meant, host_vars)
            warnings.append(_unused(name, meant, reads, is_advisory=not is_certain))
    return warnings


def _misspelt_keys(
    playbook: Playbook,
    project: Project,
    reads: TaskReads,
    defined: dict[str, object],
    overrides: Sequence[str],
) -> Iterator[NamedWarning]:
    """Judge each ``-e`` such as ``player.volme=3`` by its first key that nothing defines."""
    given = {tuple(text.partition("=")[0].strip().split(".")) for text in overrides}
    if not (dotted := sorted(path for path in given if len(path) > 1)):
        return
    layers: list[object] = [defined, playbook.vars]
    layers += (dict(values) for host in project.hosts for _, values in layers_of(project, host))
    read = _read_paths(playbook, reads, layers)
    for path in dotted:
        for depth in range(1, len(path)):
            parent, key = path[:depth], path[depth]
            used = {each[depth] for each in read if each[:depth] == parent and each[depth:]}
            known = used.union(*(as_dict(value_at(layer, parent)) for layer in layers))
            if key in known:
                continue
            typo = typo_of(key, known)
            if meant := typo or nearest(key, sorted(known)):
                is_whole = not used.isdisjoint(_MAP_METHODS) or any(
                    each == parent[: len(each)] for each in read
                )
                is_certain = typo in used and not is_whole and (*parent, meant) not in given
                wrong, right = (".".join((*parent, each)) for each in (key, meant))
                yield _unused(wrong, right, reads, is_advisory=not is_certain)
            break


def _read_paths(
    playbook: Playbook, reads: TaskReads, layers: Sequence[object]
) -> set[tuple[str, ...]]:
    """Return the key paths that the tasks, or the variables in ``layers``, may read."""
    texts = set(map(Text, texts_in(list(layers))))
    texts.update(*map(reads.texts, playbook.tasks))
    paths: set[tuple[str, ...]] = set()
    for text in texts:
        with suppress(PreflightError):  # reported as an error
            if text.file:
                from preflight.validation.conditions import variable_paths

                paths |= variable_paths(text)
            else:
                paths |= mentioned_vars(text.text, condition=text.condition, names=text.names)
    return paths


def _unused(name: str, meant: str, reads: TaskReads, *, is_advisory: bool) -> NamedWarning:
    """A template file that only the run knows may read the name after all."""
    message = f"var {name!r}: not used by this playbook; did you mean {meant!r}?"
    return Warn.UNUSED_OVERRIDE.saying(message, is_advisory=is_advisory or not reads.is_complete)


def overridden_import_vars(
    playbook: Playbook, plans: Sequence[TargetPlan], reads: TaskReads, overrides: Sequence[str]
) -> Iterator[NamedWarning]:
    """Warn where two imports each set and use a variable, and the later value reaches both."""
    imports = [file for file in playbook.files[:-1] if file.vars]
    if len(imports) < 2:
        return

    # A variable that an importing playbook sets overrides both imports, so it is no conflict.
    from_importers: dict[Path, set[str]] = {}
    by_path = {file.path: file for file in playbook.files}
    for file in reversed(playbook.files):
        from_importers[file.path] = {
            name for path in file.importers for name in (*by_path[path].vars, *from_importers[path])
        }

    reported = set[tuple[Path, str]]()
    for plan in {reads.kind_of(plan): plan for plan in plans}.values():
        # A file counts as using a variable if the name is a word in one of its tasks.
        words: dict[Path, set[str]] = {}
        for task in plan.all_tasks:
            found = re.findall(r"\w+", reads.joined(task, plan))
            words.setdefault(task.playbook_file, set()).update(found)
        for first, later in combinations([file for file in imports if file.path in words], 2):
            shared = first.vars.keys() & later.vars.keys() & words[first.path] & words[later.path]
            for name in sorted(shared - from_importers[first.path] - _names_of(overrides)):
                is_lost = first.vars[name] != later.vars[name] == plan.vars.get(name)
                if is_lost and (first.path, name) not in reported:
                    reported.add((first.path, name))
                    message = f"vars.{name}: the value in {later.path.name} wins here too"
                    hint = "rename one, or set it in the importing playbook"
                    is_clash = _file_reads(first.path, name, reads, plan.tasks_of_run, plan)
                    is_clash &= _file_reads(later.path, name, reads, plan.all_tasks, plan)
                    problem = Problem(f"{message}: {hint}", file=str(first.path))
                    yield Warn.HIDDEN_VARIABLE.about(problem, is_advisory=not is_clash)


def _file_reads(
    file: Path, name: str, reads: TaskReads, tasks: Sequence[TaskSpec], plan: TargetPlan
) -> bool:
    """Return whether one of ``tasks`` is from ``file`` and reads a variable."""
    own = [task for task in tasks if task.playbook_file == file]
    return reads.reads_variable(name, plan.vars, own, plan)


def _names_of(overrides: Sequence[str]) -> set[str]:
    return {text.partition("=")[0].partition(".")[0].strip() for text in overrides}


def hidden_vars(
    playbook: Playbook,
    project: Project,
    plans: Sequence[TargetPlan],
    reads: TaskReads,
    overrides: Sequence[str],
) -> Iterator[NamedWarning]:
    """Warn where an input's default wins over a variable of the same name and another value.

    For example, a host has the variable ``volume: 30``, and a task uses an action whose input
    ``volume`` defaults to 80, without passing it. The action then gets 80.

    A variable of the playbook itself counts only if nothing else uses it.
    """
    from_flags = _names_of(overrides)
    for action in actions_of(playbook.tasks):
        if any(not _is_own_action(outer) for outer in action.actions):
            continue  # the call cannot be edited
        for name, default in action.inputs.defaults.items():
            if name in action.inputs.given or any(name in outer.inputs for outer in action.actions):
                continue
            affected = [plan for plan in plans if _hides(action, name, plan)]
            if not affected:
                continue
            # The project may have had this variable, for its own tasks, before the input existed.
            rules = rules_of(action.ref)
            if rules.is_later_input(name) and reads.reads_variable(name, affected[0].vars):
                continue

            if name in from_flags:
                hidden = f"-e {name}"
            elif owner := _host_with_variable(project, affected, name):
                if name in rules.recipe_variables:
                    continue  # another playbook may still read the variable
                hidden = f"the variable {name!r} of {owner.name}"
            elif _is_unused(name, playbook, reads):
                hidden = f"the playbook's variable {name!r}"
            else:
                continue

            passing, keep = _passing(name, default), "set it there"
            # For such an input an empty value counts as given, so never advise an empty one.
            if not default and _is_content(playbook, action, name):
                passing, keep = _passing(name, None), "rename the variable"
            yield action.warning(
                Warn.HIDDEN_VARIABLE.saying(
                    f"the default of the input {name!r} hides {hidden}: to use it, add "
                    f"{passing} under 'with'; to keep the default, {keep}",
                    is_advisory=name not in from_flags
                    or reads.reads_variable(name, affected[0].vars),
                )
            )


def _host_with_variable(project: Project, plans: Sequence[TargetPlan], name: str) -> Host | None:
    """Return the first host that gets a variable from the project or its inventory."""
    for plan in plans:
        if name in merge_vars(project, plan.host, {}, ()):
            return plan.host
    return None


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
    """Return whether the user can edit an action: it is neither built in nor fetched."""
    return not (action.ref.startswith("preflight/") or is_remote(action.ref))


def _hides(action: Action, name: str, plan: TargetPlan) -> bool:
    """Return whether the action runs with a default that differs from the target's variable."""
    if plan.vars.get(name) is None:
        return False
    value, default = plan.vars[name], action.inputs.defaults[name]
    with suppress(ValueError):  # -e gives text, which a typed input would convert
        value, default = action.inputs.coerce(name, value), action.inputs.coerce(name, default)
    if value == default:
        return False
    renderer = OfflineRenderer(plan.vars, plan.names())
    inside = (task for task in plan.tasks_of_run if task.key.startswith(f"{action.key}/"))
    return not all(map(renderer.is_disabled, inside))


def _is_unused(name: str, playbook: Playbook, reads: TaskReads) -> bool:
    texts = [text for task in playbook.tasks for text in reads.texts(task)]
    names = mentioned_names(every_value(playbook.vars, playbook.tasks), texts)
    return names is not None and name not in names


def _passing(name: str, default: object) -> str:
    """Return the entry of ``with`` that passes a variable on, keeping a simple default."""
    expression = name if name.isidentifier() else f"vars[{json.dumps(name)}]"
    if default == [] or (isinstance(default, str | int | float) and not has_template(default)):
        expression += f" | default({json.dumps(default, ensure_ascii=False)})"
    quoted = expression.replace("'", "''")
    return f"{name}: '{{{{ {quoted} }}}}'"


def unknown_groups(
    playbook: Playbook, project: Project, plans: Sequence[TargetPlan], reads: TaskReads
) -> Iterator[NamedWarning]:
    """Warn about tests for a group that does not exist."""
    is_own = any("group_names" in plan.vars for plan in plans)
    guard = partial(group_mistakes, groups=project.groups, with_group_names=not is_own)
    return in_every_text(guard, playbook, plans, reads)


def group_mistakes(
    text: Text, task: TaskSpec | None, groups: Collection[str], *, with_group_names: bool
) -> Iterator[NamedWarning]:
    """An action may serve several inventories, so there a name must also resemble a group's."""
    if not _GROUPS.search(text.text):
        return
    from preflight.validation.conditions import tested_groups

    tested = tested_groups(text, with_group_names=with_group_names)
    for name in (name for name in tested if name not in groups):
        typo = typo_of(name, groups)
        hint = did_you_mean(name, [typo] if typo else sorted(groups))
        is_advisory = not typo or name == "all"
        if not is_advisory:
            hint += f" If {name!r} is right, add it to the inventory's groups"
        if not hint and name != "all" and not (task and task.action):
            hint = ": correct the name, or add it to the inventory's groups"
        if hint:
            message = f"the inventory has no group {name!r}{hint}"
            yield Warn.UNDEFINED_NAME.saying(message, is_advisory=is_advisory)


def misused_versions(
    playbook: Playbook, plans: Sequence[TargetPlan], reads: TaskReads
) -> Iterator[NamedWarning]:
    """Warn about ``version`` tests that would compare with the wrong version."""
    return in_every_text(version_mistakes, playbook, plans, reads)


def version_mistakes(text: Text, _task: TaskSpec | None) -> Iterator[NamedWarning]:
    if "version(" in text.text:
        from preflight.validation import conditions

        yield from map(Warn.MISREAD_VALUE.saying, conditions.version_mistakes(text))
