"""Find, before a run, the values that plugins' schemas mark as secret or as deprecated."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from contextlib import suppress
from itertools import filterfalse
from typing import TYPE_CHECKING

from preflight.errors import PreflightError
from preflight.parsing.nested import as_dict
from preflight.plan.offline import OfflineRenderer
from preflight.plan.planner import TargetPlan
from preflight.plugins.descriptors import Descriptor
from preflight.plugins.schema_marks import SchemaMarks, key_name
from preflight.project.playbook.model import Playbook, TaskSpec
from preflight.templating.template import has_template
from preflight.validation.prerender import later_items, prerender, prerender_item
from preflight.warnings import NamedWarning

if TYPE_CHECKING:
    from preflight.plugins.protocol import Handshake

_Values = Mapping[str, object]


class MarkedValues:
    """The params and configs of the plugins in ``schemas``, as far as they are known offline."""

    def __init__(
        self,
        playbook: Playbook,
        plans: Sequence[TargetPlan],
        schemas: Mapping[str, Handshake | Descriptor],
    ) -> None:
        self.playbook = playbook
        self.plans = plans
        self._schemas = schemas

    def secrets(self) -> Iterator[str]:
        """Yield the values to mask."""
        for _, _, marks, values in self._values():
            yield from filterfalse(has_template, marks.secrets(values))

    def deprecations(self) -> Iterator[NamedWarning]:
        """Yield one warning for each task, and for each config, that has deprecated keys."""
        warned: set[str] = set()
        for subject, task, marks, values in self._values():
            key = task.key if task else subject
            if key not in warned and (warning := marks.deprecation(subject, values)):
                warned.add(key)
                yield self.located(warning, task)

    def passwords(self) -> Iterator[tuple[str, TaskSpec | None, str, str]]:
        """Yield each value that is marked as a password, after its subject, task and key."""
        for subject, task, marks, values in self._values():
            for path, text in marks.passwords(values):
                yield subject, task, key_name(path), text

    def located(self, warning: NamedWarning, task: TaskSpec | None) -> NamedWarning:
        return task.warning(warning) if task else self.playbook.warning(warning, "plugins")

    def _values(self) -> Iterator[tuple[str, TaskSpec | None, SchemaMarks, _Values]]:
        """Yield each config, and the params of each item of each task, for each target."""
        for name, schemas in self._schemas.items():
            of_config = SchemaMarks.of(schemas, "config_schema")
            of_params = SchemaMarks.of(schemas, "params_schema")
            if not (of_config or of_params):
                continue
            config = as_dict(self.playbook.plugins.get(name))
            for plan in self.plans:
                renderer = OfflineRenderer(plan.vars)
                if of_config:
                    yield f"the config of {name}", None, of_config, known_config(config, renderer)
                for task in plan.all_tasks:
                    if task.module == name and of_params:
                        for params in known_params(task, renderer):
                            yield name, task, of_params, params


def known_params(task: TaskSpec, renderer: OfflineRenderer) -> Iterator[_Values]:
    """Yield the params of each item of a task, rendered as far as is possible offline."""
    with suppress(PreflightError):  # a template's error has a report of its own
        yield prerender(task, renderer).params
        for _, scope in later_items(task, renderer):
            yield prerender_item(task, renderer, scope).params


def known_config(config: _Values, renderer: OfflineRenderer) -> _Values:
    """Return a plugin's config, rendered as far as is possible offline."""
    known = dict(config)
    for key, written in config.items():
        with suppress(PreflightError):  # a template's error has a report of its own
            if (rendered := renderer.value(written, renderer.root)).is_known:
                known[key] = rendered.value
    return known
