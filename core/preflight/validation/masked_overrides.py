"""Find the ``-e`` values that reach a plugin's masked param, and so must not be stored.

Until a plugin has sent its schemas, any of its params may be a masked one.
"""

from __future__ import annotations

from collections.abc import Collection, Iterator, Mapping, Sequence
from contextlib import suppress

from preflight.errors import PreflightError
from preflight.events.masking.forms import MIN_SECRET_CHARS
from preflight.parsing.nested import as_dict, texts_in
from preflight.plan.offline import OfflineRenderer
from preflight.plan.planner import TargetPlan
from preflight.plugins.descriptors import Descriptor
from preflight.plugins.schema_marks import SchemaMarks
from preflight.project.playbook.model import Playbook, TaskSpec
from preflight.project.playbook.task_texts import Text, all_texts
from preflight.project.playbook.used_vars import task_vars, used_vars
from preflight.templating.template import has_template, mentioned_vars
from preflight.validation.plugin_marks import known_params

_EVERYTHING = SchemaMarks({"writeOnly": True})


def masked_values(
    playbook: Playbook,
    plans: Sequence[TargetPlan],
    plugins: Mapping[str, Descriptor | None],
) -> set[str]:
    """Return the values of the masked params, and of the variables that they read."""
    masked: set[str] = set()
    for name, known in plugins.items():
        of_config = SchemaMarks.of(known, "config_schema") if known else _EVERYTHING
        of_params = SchemaMarks.of(known, "params_schema") if known else _EVERYTHING
        config = as_dict(playbook.plugins.get(name))
        tasks = [task for task in playbook.tasks if task.module == name and of_params]
        for plan in plans:
            masked.update(_in_config(config, of_config, plan))
            for task in tasks:
                masked.update(_in_params(task, of_params, plan))
    return masked


def names_with(masked: Collection[str], overrides: Sequence[str]) -> set[str]:
    """Return the names of the ``overrides`` that have a masked value, or a part of one."""
    long = [value for value in masked if len(value) >= MIN_SECRET_CHARS]
    return {
        name
        for name, _, value in (override.partition("=") for override in overrides)
        if value and not has_template(value)
        if value in masked or any(part in value for part in long)
    }


def _in_config(config: Mapping[str, object], marks: SchemaMarks, plan: TargetPlan) -> Iterator[str]:
    """Yield the masked values of a config, and the variables that their templates read."""
    if not marks:
        return
    renderer = OfflineRenderer(plan.vars)
    for key, value in config.items():
        with suppress(PreflightError):  # a template's error has a report of its own
            yield from marks.secrets({key: renderer.value(value, renderer.root).value})
    for text in marks.secrets(config):
        with suppress(PreflightError):
            yield from _EVERYTHING.secrets(used_vars(plan.vars, [Text(text)]))


def _in_params(task: TaskSpec, marks: SchemaMarks, plan: TargetPlan) -> Iterator[str]:
    """Yield the masked values of a task's params, and the variables that their templates read."""
    for params in known_params(task, OfflineRenderer(plan.vars)):
        yield from marks.secrets(params)
    templates = set(filter(has_template, marks.secrets(task.params)))
    with suppress(PreflightError):
        every = all_texts(task, None)
        texts = [text for text in every if text.text in templates]
        names = {chain[0] for text in texts for chain in mentioned_vars(text.text) if chain}
        if not names.isdisjoint(task.item_names):
            texts += [text for text in every if text.text in texts_in(task.for_each)]
        if any(not names.isdisjoint(text.inputs) for text in texts):
            texts += [text for text in every if text.levels_out]
        yield from _EVERYTHING.secrets(task_vars(plan.vars, task, texts))
