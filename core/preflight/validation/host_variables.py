"""Warn where a machine's own variable loses to the playbook's ``vars``."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from contextlib import suppress

from preflight.errors import PreflightError, Problem
from preflight.parsing.ansible_vault import is_encrypted
from preflight.parsing.nested import as_dict, texts_in
from preflight.plan.planner import TargetPlan
from preflight.plan.task_reads import TaskReads
from preflight.project.inventory.loader import Project, merge_vars
from preflight.project.playbook.model import Playbook
from preflight.project.playbook.task_texts import Text
from preflight.project.playbook.used_vars import task_vars
from preflight.project.variables import merge_into
from preflight.system.listing import first_few
from preflight.templating.scope import REFERENCE
from preflight.warnings import NamedWarning, Warn

_Path = tuple[str, ...]
_MISSING = object()
_MAX_LISTED = 3


def overridden_host_vars(
    playbook: Playbook,
    project: Project,
    plans: Sequence[TargetPlan],
    reads: TaskReads,
    overrides: Sequence[str],
) -> Iterator[NamedWarning]:
    """Warn once about each such variable that a task reads. Values may be secret, so none shows."""
    if not playbook.vars:
        return
    losers: dict[tuple[str, _Path], list[str]] = {}
    for plan in plans:
        lost = list(_lost(playbook, project, plan, overrides))
        read = _read(plan, reads) if lost else {}
        for file, path in lost:
            if _at(read, path) is not _MISSING:
                losers.setdefault((file, path), []).append(plan.host.name)
    for (file, path), hosts in losers.items():
        message = (
            f"vars.{'.'.join(path)} overrides the value set for {first_few(hosts, _MAX_LISTED)}: "
            "to make it a default, move it to 'vars' in preflight.yml"
        )
        yield Warn.HIDDEN_VARIABLE.about(Problem(message, file=file), is_advisory=True)


def _lost(
    playbook: Playbook, project: Project, plan: TargetPlan, overrides: Sequence[str]
) -> Iterator[tuple[str, _Path]]:
    """Yield the playbook file and the key of each value that replaces one of the machine's."""
    own = [layer.values for layer in project.variables.own_layers(plan.host)]
    if all(playbook.vars.keys().isdisjoint(values) for values in own):
        return
    # Both sides include -e, so what it sets is no difference.
    for path in _differences(merge_vars(project, plan.host, {}, overrides), plan.vars):
        if any(_at(values, path) is not _MISSING for values in own):
            winners = [f.path for f in playbook.files if _at(f.vars, path) == _at(plan.vars, path)]
            if winners:
                yield str(winners[-1]), path


def _differences(before: Mapping[str, object], after: Mapping[str, object]) -> Iterator[_Path]:
    for name, old in before.items():
        new = after.get(name, old)
        if all(isinstance(value, dict) for value in (old, new)):
            yield from ((name, *path) for path in _differences(as_dict(old), as_dict(new)))
        # The manual advises replacing Ansible's plain and encrypted passwords this way.
        elif old != new and not is_encrypted(old) and (_has_secret(old) or not _has_secret(new)):
            yield (name,)


def _has_secret(value: object) -> bool:
    return any(text.startswith(REFERENCE) for text in texts_in(value))


def _read(plan: TargetPlan, reads: TaskReads) -> dict[str, object]:
    """Return the variables that the machine's selected tasks read."""
    read: dict[str, object] = {}
    for task in plan.all_tasks:
        if task.key not in plan.skipped_by_tag:
            texts = [each for text in reads.texts(task, plan) for each in _lookups(text)]
            with suppress(PreflightError):  # a broken template has its own error
                merge_into(read, task_vars(plan.vars, task, texts))
    return read


def _lookups(text: Text) -> Iterator[Text]:
    """Spell out what a template file reads, or its bare ``a.b`` would count as all of ``a``."""
    if not text.file:
        yield text
        return
    from preflight.validation.conditions import variable_paths  # deferred: imports Jinja

    for path in variable_paths(text):
        yield Text("vars" + "".join(f"[{key!r}]" for key in path), condition=True)


def _at(value: object, path: _Path) -> object:
    for key in path:
        value = as_dict(value).get(key, _MISSING)
    return value
