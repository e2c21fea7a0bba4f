"""Decide which of Ansible's facts a run gathers: those that its templates mention."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from pathlib import Path

from preflight.errors import Reason
from preflight.parsing.text_file import decode, read_limited
from preflight.plan.offline import OfflineRenderer
from preflight.plan.planner import TargetPlan
from preflight.project.playbook.model import TaskSpec, resolve_source
from preflight.templating.ansible_names import FACTS, mentioned_facts
from preflight.templating.results import Unavailable
from preflight.templating.scope import has_template

_OF_ACCOUNT = ("user_id", "user_dir")


def wanted_facts(plan: TargetPlan, playbook: Path) -> frozenset[str]:
    """Return the facts that a target's tasks, variables and template files may read."""
    wanted = set(plan.ansible_facts)
    for task in plan.tasks_of_run:
        if "content_template" not in task.params:
            continue
        for name in _template_names(task, plan):
            if name is None:
                return frozenset(FACTS)
            try:
                text = decode(read_limited(resolve_source(name, task.folders(playbook))))
            except (OSError, ValueError):  # an earlier task may write it
                return frozenset(FACTS)
            wanted |= mentioned_facts(text, plan.vars)
    return frozenset(wanted)


def usable_facts(gathered: Mapping[str, object], plan: TargetPlan) -> dict[str, object]:
    """Withhold the facts about the login account where Ansible would gather them as another."""
    if plan.has_become:
        cause = "the whole playbook has become, and Ansible would describe the become user"
    elif plan.has_become is None and any(task.become is not None for task in plan.all_tasks):
        cause = "a bundle does not record whether the whole playbook has become"
    else:
        return dict(gathered)
    unknown = Unavailable(Reason.TEMPLATE_ERROR, f"is not known, since {cause}")
    return {name: unknown if name in _OF_ACCOUNT else value for name, value in gathered.items()}


def _template_names(task: TaskSpec, plan: TargetPlan) -> Iterator[str | None]:
    """Yield the name of each template file of a task, or ``None`` if only the run knows it."""
    written = task.params["content_template"]
    if not has_template(written):
        if written:
            yield str(written)
        return
    for name in OfflineRenderer(plan.vars, plan.names()).template_names(task):
        if not name.is_exact:
            yield None
        elif name.value:
            yield str(name.value)
