"""Warn about ``-e "a=1 b=2"``, which sets two variables in Ansible, but only ``a`` here."""

from __future__ import annotations

import re
from collections.abc import Iterator, Sequence
from contextlib import suppress

from preflight.errors import PreflightError
from preflight.parsing.nested import texts_in
from preflight.plan.planner import TargetPlan
from preflight.plan.task_reads import TaskReads
from preflight.project.inventory.loader import Project, layers_of
from preflight.project.playbook.model import Playbook
from preflight.project.playbook.roles import every_value
from preflight.project.playbook.task_texts import Text
from preflight.system.patterns import lazy_pattern
from preflight.templating.template import mentioned_vars
from preflight.warnings import NamedWarning, Warn

# Ansible does not split a template or a quoted string either.
_ONE_WORD = lazy_pattern(r"""\{\{.*?\}\}|"[^"]*"|'[^']*'""", re.DOTALL)
_ASSIGNMENT = lazy_pattern(r"\s([^\W\d][\w.-]*)=")
_ONLY_ASSIGNMENTS = lazy_pattern(r"[^\s=]*(?:\s+[^\W\d][\w.-]*=\S*)+\s*")


def joined_overrides(
    playbook: Playbook,
    project: Project,
    plans: Sequence[TargetPlan],
    reads: TaskReads,
    overrides: Sequence[str],
) -> Iterator[NamedWarning]:
    """Warn about each ``-e`` whose value assigns another variable. Values may be secret.

    A value such as ``quiet splash console=tty1`` may be meant as it is, and so may one that assigns
    a variable with an ``-e`` of its own.
    """
    given = {text.partition("=")[0].strip() for text in overrides}
    known: set[str] | None = None
    for text in overrides:
        name, _, value = text.partition("=")
        words = _ONE_WORD.sub("x", value)
        assigned = [other for other in _ASSIGNMENT.findall(words) if other not in given]
        if not (assigned and _ONLY_ASSIGNMENTS.fullmatch(words)):
            continue
        if known is None:
            known = _known_names(playbook, project, plans, reads)
        if others := [other for other in assigned if other.partition(".")[0] in known]:
            flags = " ".join(f"-e {each}=…" for each in (name.strip(), *others))
            yield Warn.UNUSED_OVERRIDE.saying(
                f"-e sets only one variable, so {others[0]}=… is part of the value of "
                f"{name.strip()}: write {flags}"
            )


def _known_names(
    playbook: Playbook, project: Project, plans: Sequence[TargetPlan], reads: TaskReads
) -> set[str]:
    """Return the variables that the project defines for any host, or that the playbook reads."""
    layers = [project.vars, playbook.vars, every_value({}, playbook.tasks)]
    layers += (plan.vars for plan in plans)
    layers += (dict(values) for host in project.hosts for _, values in layers_of(project, host))
    names = {name for layer in layers for name in layer}

    texts = {text for task in playbook.tasks for text in reads.texts(task)}
    texts.update(Text(text) for text in texts_in(layers) if "{{" in text)
    for text in texts:
        with suppress(PreflightError):  # reported as an error
            chains = mentioned_vars(
                text.text, condition=text.condition, names=text.names, file=text.file
            )
            names.update(chain[0] for chain in chains if chain and chain[0] not in text.inputs)
    return names
