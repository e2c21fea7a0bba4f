"""Find the variables that tasks use, to trim bundles and to link registered results.

Nothing is rendered here: the functions read the syntax of templates. A *chain* is the lookup of a
variable, such as ``("wifi", "ssid")`` for ``wifi.ssid``. The empty chain means that a template may
read any variable. A variable's value may be a template itself, so chains are followed through it.

The result of :func:`task_vars` goes into stored digests. Its content and its order must therefore
stay the same from one release to the next.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping
from typing import cast

from msgspec.structs import replace

from preflight.errors import PreflightError
from preflight.parsing.nested import as_dict, texts_in
from preflight.project.playbook.model import (
    HEALTH_PREFIX,
    Playbook,
    TaskSpec,
    resolve_source,
)
from preflight.project.playbook.roles import every_value, roles_around, visible_in
from preflight.project.playbook.task_texts import (
    TEMPLATE_PARAM,
    Text,
    all_texts,
    has_computed_template,
    read_template_file,
)
from preflight.project.variables import merge_into
from preflight.templating.scope import SHARED_NAMES, has_template
from preflight.templating.template import mentioned_vars

_Chain = tuple[str, ...]


def used_vars(variables: Mapping[str, object], texts: Iterable[Text]) -> dict[str, object]:
    """Return the variables that ``texts`` read, directly or through other variables."""
    used: dict[str, object] = {}
    seen: set[_Chain] = set()
    pending = [chain for template in texts for chain in _chains(template)]
    while pending:
        chain = pending.pop()
        if chain in seen:
            continue
        seen.add(chain)
        prefix, value = _longest_prefix(variables, chain)
        if chain and not prefix:
            continue  # undefined: the template has a default or a guard
        if _is_builtin_key(chain, prefix, value):
            continue
        _set_path(used, prefix, value)
        pending += [nested for text in texts_in(value) for nested in _chains(Text(text))]
    return used


def _is_builtin_key(chain: _Chain, prefix: _Chain, value: object) -> bool:
    """Return whether a chain such as ``env.HOME`` passes over the user's variable ``env``."""
    is_lacking = len(prefix) == 1 < len(chain) and chain[0] in SHARED_NAMES
    return is_lacking and not (isinstance(value, str) and has_template(value))


def reading_vars(texts: Iterable[Text]) -> list[Text]:
    """Return the ``texts`` that read a variable. :func:`task_vars` can do without the others."""
    texts = list(texts)
    try:
        return [text for text in texts if list(_chains(text))]
    except PreflightError:  # task_vars raises it again
        return texts


def task_vars(
    variables: dict[str, object], task: TaskSpec, texts: Iterable[Text]
) -> dict[str, object]:
    """Return the variables that a task's ``texts`` read, including those of roles.

    ``variables`` are the target's. A role's variable is named ``NAME of ACTION``, since the call of
    the action may read the target's variable of the same name.
    """
    if not roles_around(task.action):
        return used_vars(variables, texts)
    texts = list(texts)
    used: dict[str, object] = {}
    reads_role = False
    for level, action in enumerate([*task.actions, None]):
        visible = visible_in(action, variables)
        here = (text for text in texts if text.levels_out == level)
        for name, value in used_vars(visible.vars, here).items():
            if action and name in visible.from_roles:
                name, reads_role = f"{name} of {action.ref}", True
            merge_into(used, {name: value})
    # Without a role's variable, keep the order of used_vars, on which stored digests depend.
    return used if reads_role else used_vars(variables, texts)


def mentioned_names(variables: Mapping[str, object], texts: Iterable[Text]) -> set[str] | None:
    """Return the top-level names that ``texts`` may read, or ``None`` if that could be any."""
    seen: set[_Chain] = set()
    pending = list(texts)
    while pending:
        try:
            chains = set(_chains(pending.pop())) - seen
        except PreflightError:  # reported by validation
            continue
        seen |= chains
        for chain in chains:
            prefix, value = _longest_prefix(variables, chain)
            if prefix:
                pending += map(Text, texts_in(value))
    return None if () in seen else {chain[0] for chain in seen}


def link_results(playbook: Playbook) -> Playbook:
    """Return the playbook with each task's ``reads`` filled in and added to its dependencies.

    The links are static, so a result never depends on the timing of background tasks.
    """
    registered: dict[str, dict[str, str]] = {}  # action key, or "" -> result name -> task key
    tasks: list[TaskSpec] = []
    for task in playbook.tasks:
        # Health checks also run alone, so they cannot see the results of the tasks.
        top_level = HEALTH_PREFIX if task.is_health else ""
        # A task sees the results of its own action, of those around it, and of the playbook.
        levels = [*(action.key for action in task.actions), top_level]
        visible = {key: name for level in levels for name, key in registered.get(level, {}).items()}
        if visible:
            names = _names_read(task, playbook)
            reads = {key: name for key, name in visible.items() if names is None or name in names}
            depends_on = list(dict.fromkeys([*task.depends_on, *reads]))
            task = replace(task, reads=reads, depends_on=depends_on)
        if task.register:
            registered.setdefault(levels[0], {})[task.register] = task.key
        tasks.append(task)
    return replace(playbook, tasks=tasks)


def _names_read(task: TaskSpec, playbook: Playbook) -> set[str] | None:
    """Return the variable names that a task may read, or ``None`` if it may read any."""
    files: list[str] = []
    if TEMPLATE_PARAM in task.params:
        name = task.params[TEMPLATE_PARAM]
        if has_computed_template(task) or not isinstance(name, str):  # it differs by target
            return None
        if (file := read_template_file(resolve_source(name, task.folders(playbook.path)))) is None:
            return None
        files.append(file)
    # Inside an action, a result shadows an input of the same name.
    texts = [text._replace(inputs=frozenset[str]()) for text in all_texts(task, None, files)]
    names: set[str] = set()
    # With targets, a definition that another file overrides still counts on some hosts.
    has_targets = any(file.targets for file in playbook.files[:-1])
    layers = [file.vars for file in playbook.files] if has_targets else []
    for layer in (playbook.vars, *layers):
        if (found := mentioned_names(every_value(playbook.vars | layer, [task]), texts)) is None:
            return None
        names |= found
    return names


def referenced_strings(variables: Mapping[str, object], template: Text) -> set[str]:
    """Return a template's text and the string variables that it names, recursively.

    Maps and lists are not searched: they may hold the values of other targets.
    """
    strings, pending = {template.text}, [template]
    while pending:
        for chain in _chains(pending.pop()):
            _, value = _longest_prefix(variables, chain)
            if isinstance(value, str) and value not in strings:
                strings.add(value)
                pending.append(Text(value))
    return strings


def _chains(text: Text) -> Iterator[_Chain]:
    chains = mentioned_vars(text.text, condition=text.condition, names=text.names, file=text.file)
    # Sorted, so that bundles are reproducible.
    return (chain for chain in sorted(chains) if not chain or chain[0] not in text.inputs)


def _longest_prefix(variables: Mapping[str, object], chain: _Chain) -> tuple[_Chain, object]:
    """Return the longest prefix of ``chain`` that exists in ``variables``, and its value."""
    level: Mapping[str, object] = variables
    value: object = variables
    for depth, step in enumerate(chain):
        if step not in level:
            return chain[:depth], value
        value = level[step]
        level = as_dict(value)
    return chain, value


def _set_path(into: dict[str, object], chain: _Chain, value: object) -> None:
    if not chain:
        into.update(cast("Mapping[str, object]", value))
        return
    for step in chain[:-1]:
        into = cast("dict[str, object]", into.setdefault(step, {}))
    into[chain[-1]] = value
