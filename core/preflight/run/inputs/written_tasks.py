"""Extract the parts of an unrendered task that a review's fingerprint covers.

These parts are the same for every target, so a run computes them only once for each task.
"""

from __future__ import annotations

from typing import NamedTuple

from msgspec.structs import replace

from preflight.plan.review_formats import EXEMPT_IN_TASK
from preflight.project.playbook.model import TaskSpec
from preflight.project.playbook.task_texts import Text, texts_of
from preflight.project.playbook.used_vars import reading_vars
from preflight.run.state.digests import significant_fields


class WrittenTask(NamedTuple):
    """Nothing here is rendered. The lists hold only the templates that may read a variable."""

    spec: TaskSpec
    settings: object
    texts: list[Text]
    conditions: list[Text]  # with the inputs of actions, which they can read


class WrittenTasks:
    """Examines each task once for all targets of a run."""

    def __init__(self) -> None:
        self._by_key: dict[str, WrittenTask] = {}

    def of(self, spec: TaskSpec) -> WrittenTask:
        known = self._by_key.get(spec.key)
        if known is None or known.spec is not spec:  # a copy may have other settings
            known = self._by_key[spec.key] = WrittenTask(
                spec,
                settings=significant_fields(spec, EXEMPT_IN_TASK),
                texts=reading_vars(bound_texts(spec)),
                conditions=reading_vars(bound_texts(replace(spec, params={}, become=None))),
            )
        return known


def bound_texts(spec: TaskSpec) -> list[Text]:
    """Return a task's templates, without its name and its password."""
    return list(texts_of(replace(spec, name="", become=become_as_written(spec))))


def become_as_written(spec: TaskSpec) -> dict[str, object]:
    """Return a task's unrendered ``become`` settings, without the password."""
    return {name: value for name, value in (spec.become or {}).items() if name != "password"}
