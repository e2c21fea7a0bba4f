"""Warn about a column or a variable of the inventory that goes unused because of a typo."""

from __future__ import annotations

from collections.abc import Iterator, Sequence

from preflight.errors import Problem
from preflight.parsing.nested import texts_in
from preflight.parsing.suggest import typos
from preflight.plan.planner import TargetPlan
from preflight.plan.task_reads import TaskReads
from preflight.project.inventory.hosts import OUT_OF_SERVICE
from preflight.project.inventory.loader import Project
from preflight.project.playbook.model import Playbook
from preflight.project.playbook.roles import every_value
from preflight.project.playbook.task_texts import Text
from preflight.project.playbook.used_vars import mentioned_names
from preflight.warnings import NamedWarning, Warn


def misspelt_inventory_vars(
    playbook: Playbook, project: Project, plans: Sequence[TargetPlan], reads: TaskReads
) -> Iterator[NamedWarning]:
    """Warn once about each unused name, such as a column ``volmue`` where tasks read ``volume``."""
    layers = [layer for plan in plans for layer in project.variables.layers_of(plan.host)]
    defined = {name: layer for layer in layers for name in layer.values}
    if not defined or not reads.is_complete:
        return
    texts = {text for task in playbook.tasks for text in reads.texts(task)}
    values = [every_value({}, playbook.tasks), *(plan.vars for plan in plans)]
    texts.update(Text(text) for text in texts_in(values) if "{{" in text)
    used = {OUT_OF_SERVICE, *(mentioned_names({}, texts) or ())}
    for name, meant in dict(typos(defined.keys() - used, used)).items():
        # A place that has both spellings, as with HTTP_PROXY and http_proxy, means both.
        if not any(name in layer.values and meant in layer.values for layer in layers):
            text = f"the inventory's variable {name!r} is not used, but {meant!r} is: rename it"
            problem = defined[name].locations.get(name, Problem)(text)
            yield Warn.HIDDEN_VARIABLE.about(problem, is_advisory=True)
