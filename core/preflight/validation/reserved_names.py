"""Warn about templates that use ``env``, ``facts`` or ``target`` in a way that cannot be meant."""

from __future__ import annotations

import re
from collections.abc import Iterator, Sequence

from preflight.errors import Problem
from preflight.plan.planner import TargetPlan
from preflight.project.inventory.loader import Project
from preflight.project.nested import as_dict
from preflight.project.parsing.suggest import did_you_mean
from preflight.project.playbook.model import Playbook
from preflight.project.playbook.used_vars import Text, texts_of
from preflight.validation.template_files import template_files

_MEANINGS = {
    "env": "the target's environment",
    "facts": "what the target reports",
    "target": "the inventory entry",
}
_IDENTITY = re.compile(r"target\W+(?:name|groups)")


def shadowed_vars(playbook: Playbook, plans: Sequence[TargetPlan]) -> Iterator[Problem]:
    """Warn where a built-in name is read like the variable of that name, which it hides."""
    fields: dict[str, set[str]] = {}
    for plan in plans:
        for name in _MEANINGS.keys() & plan.vars.keys():
            fields.setdefault(name, set()).update(as_dict(plan.vars[name]))
    if not fields:
        return
    from preflight.validation.conditions import lookups

    files = template_files(playbook)
    for task in playbook.tasks:
        texts = list(texts_of(task))
        if file := files.get(task.key):
            texts.append(Text(file.text, file.names, file=True))
        paths = {path for text in texts for path in lookups(text)}
        for name in sorted(fields):
            if any(path[0] == name and fields[name].issuperset(path[1:2]) for path in paths):
                yield task.problem(
                    f"{name} is {_MEANINGS[name]}: write vars.{name} for your variable"
                )


def misspelt_inventory_names(playbook: Playbook, project: Project) -> Iterator[Problem]:
    """Warn about comparisons with a group or host that does not exist, but resembles one."""
    known = {"group": set(project.groups), "host": {host.name for host in project.hosts}}
    seen: set[Text] = set()
    for task in playbook.tasks:
        for text in texts_of(task):
            if not _IDENTITY.search(text.text) or text in seen:
                continue
            seen.add(text)
            from preflight.validation.conditions import compared_names

            for kind, name in compared_names(text):
                if name not in known[kind] and (hint := did_you_mean(name, sorted(known[kind]))):
                    yield task.problem(f"the inventory has no {kind} {name!r}{hint}")
