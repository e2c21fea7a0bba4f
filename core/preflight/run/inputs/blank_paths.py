"""Refuse a task that would delete in the wrong folder because a variable in its path is blank."""

from __future__ import annotations

from collections.abc import Collection
from contextlib import suppress
from functools import cached_property
from typing import cast

from msgspec.structs import replace

from preflight.errors import PreflightError, Reason
from preflight.interfaces.module import Args
from preflight.project.playbook.model import TaskSpec
from preflight.run.inputs.loop_items import loop_values
from preflight.templating.scope import Scope, has_template


class BlankPaths:
    """Tests the items of one task. ``scope`` is the task's, without loop variables."""

    def __init__(self, spec: TaskSpec, scope: Scope) -> None:
        self._spec = spec
        self._scope = scope

    def refuse(self, index: int, args: Args, paths: Collection[str]) -> None:
        """Raise if a blank value is a whole part of one of the ``paths`` in an item's ``args``."""
        for param, template in self._spec.params.items():
            path = args.get(param)
            if not (isinstance(path, str) and path in paths and has_template(template)):
                continue
            from preflight.templating.blank_parts import blank_part  # it imports Jinja

            name = blank_part(str(template), path, self._item_scope(index))
            if name is not None:
                problem = f"{name or 'a placeholder'} is blank, so {param} is {path}"
                fix = "give it a value, or end the placeholder in | default('') if it is optional"
                message = f"{problem}, and the task would delete the wrong files: {fix}"
                raise PreflightError(Reason.TEMPLATE_ERROR, message)

    def _item_scope(self, index: int) -> Scope:
        if index >= len(self._items):
            return self._scope
        return replace(self._scope, item={self._spec.loop_var: self._items[index], "index": index})

    @cached_property
    def _items(self) -> list[object]:
        """The loop's items, with marks unless these change the list."""
        from preflight.templating.blank_parts import with_marks

        if self._spec.for_each is None:
            return []
        items = loop_values(self._spec, self._scope)
        with suppress(PreflightError):
            marked = cast("list[object]", with_marks(self._spec.for_each, self._scope))
            if len(marked) == len(items):
                return marked
        return items
