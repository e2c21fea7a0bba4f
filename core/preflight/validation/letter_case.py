"""Warn about a variable of the inventory that goes unused because of its letter case."""

from __future__ import annotations

from collections.abc import Iterator, Sequence

from preflight.errors import Problem
from preflight.parsing.nested import texts_in
from preflight.plan.planner import TargetPlan
from preflight.plan.task_reads import TaskReads
from preflight.project.inventory.loader import Project
from preflight.project.playbook.model import Playbook
from preflight.project.playbook.roles import every_value
from preflight.project.playbook.task_texts import Text
from preflight.project.playbook.used_vars import mentioned_names
from preflight.warnings import NamedWarning, Warn


def miscased_vars(
    playbook: Playbook, project: Project, plans: Sequence[TargetPlan], reads: TaskReads
) -> Iterator[NamedWarning]:
    """Warn once about each unused name, such as a column ``Volume`` where tasks read ``volume``."""
    layers = (layer for plan in plans for layer in project.variables.layers_of(plan.host))
    defined = {name: layer for layer in layers for name in layer.values}
    if not defined or not reads.is_complete:
        return
    texts = {text for task in playbook.tasks for text in reads.texts(task)}
    values = [every_value({}, playbook.tasks), *(plan.vars for plan in plans)]
    texts.update(Text(text) for text in texts_in(values) if "{{" in text)
    used = mentioned_names({}, texts) or set[str]()
    spellings = {name.lower(): name for name in sorted(used)}
    for name, layer in defined.items():
        # A place that has both spellings, as with HTTP_PROXY and http_proxy, means both.
        other = spellings.get(name.lower())
        if other and name not in used and other not in layer.values:
            text = f"the inventory's variable {name!r} is not used, but {other!r} is: rename it"
            yield Warn.HIDDEN_VARIABLE.about(
                layer.locations.get(name, Problem)(text), is_advisory=True
            )
