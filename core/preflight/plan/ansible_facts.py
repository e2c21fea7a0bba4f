"""Decide which of Ansible's facts a run gathers: those that its templates mention."""

from __future__ import annotations

from collections.abc import Mapping
from pathlib import Path

from preflight.errors import Reason
from preflight.plan.planner import TargetPlan
from preflight.plan.template_files import TemplateFinder
from preflight.templating.ansible_names import FACTS, mentioned_facts
from preflight.templating.results import Unavailable

_OF_ACCOUNT = ("user_id", "user_dir")


def wanted_facts(plan: TargetPlan, playbook: Path) -> frozenset[str]:
    """Return the facts that a target's tasks, variables and template files may read."""
    wanted, finder = set(plan.ansible_facts), TemplateFinder(playbook)
    for task in plan.tasks_of_run:
        files = finder.files(task, plan)
        if not files.is_complete:
            return frozenset(FACTS)
        wanted.update(*(mentioned_facts(file.text, plan.vars) for file in files.named))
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
