"""Find the files that a task names through a template, as in ``src: "{{ item }}"``."""

from __future__ import annotations

from collections.abc import Collection, Iterator, Sequence
from contextlib import suppress
from typing import NamedTuple

from preflight.errors import PreflightError
from preflight.module_support.effects import is_absent
from preflight.parsing.nested import as_list
from preflight.plan.offline import OfflineRenderer
from preflight.plan.planner import TargetPlan
from preflight.plan.template_files import failure_counts
from preflight.project.playbook.model import TaskSpec
from preflight.templating.template import has_template
from preflight.validation.prerender import prerender_item

_GUARDS = ("creates", "check_script", "check_file")  # with these, a source may never be read


class SourceItem(NamedTuple):
    """An item that may read its source. A task without a loop is one item."""

    number: int  # from 1
    task: TaskSpec  # with the item's known params rendered
    is_enabled: bool  # the variables make its conditions true; otherwise only the run knows
    is_certain: bool  # a fault in its source would fail the target, so it may stop the run


def source_names(task: TaskSpec, param: str, plans: Sequence[TargetPlan]) -> list[str]:
    """Return the values of a param that are known before the run."""
    values = [task.params[param]]
    if has_template(values):
        items = source_items(task, [param], OfflineRenderer.shared_by(plans)) if plans else ()
        values = [item.task.params.get(param) for item in items]
    return list(dict.fromkeys(value for value in values if isinstance(value, str)))


def source_items(
    task: TaskSpec, params: Collection[str], renderer: OfflineRenderer
) -> Iterator[SourceItem]:
    """Yield the first item for each distinct value of ``params``, if the variables decide it.

    A later item with the same value follows only if it is surer to read it.
    """
    written = [task.params.get(param) for param in params]
    if not has_template(written):
        return
    items = renderer.for_each(task)
    if not items.is_known or (task.for_each is not None and not as_list(items.value)):
        return
    counts = failure_counts(task) and task.params.keys().isdisjoint(_GUARDS)
    seen: dict[str, tuple[bool, bool]] = {}  # by value: is_enabled and is_certain
    for number, scope in enumerate(renderer.item_scopes(task, items.value), start=1):
        names = renderer.value(written, scope)
        key = repr(names.value)
        if not names.is_known or seen.get(key) == (True, counts):
            continue
        runs = renderer.runs(task, scope)
        ensure = renderer.value(task.params.get("ensure"), scope)
        if (runs.is_known and not runs.value) or is_absent({"ensure": ensure.value}):
            continue
        is_certain = counts and runs.is_known and ensure.is_known
        if key in seen and (runs.is_known, is_certain) <= seen[key]:
            continue
        with suppress(PreflightError):  # reported with the params
            rendered = prerender_item(task, renderer, scope)
            seen[key] = runs.is_known, is_certain
            yield SourceItem(number, rendered, is_enabled=runs.is_known, is_certain=is_certain)
