"""Evaluate ``for_each``, and render each item's condition and params on demand."""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from typing import NoReturn, cast

import msgspec

from preflight.errors import PreflightError, Reason
from preflight.events.masking.excerpts import excerpt
from preflight.project.playbook.model import TaskSpec
from preflight.templating.scope import Scope
from preflight.templating.template import evaluate_condition, loop, render


class LoopItems:
    """The items of one loop. Raises :class:`PreflightError` if ``for_each`` is not a list."""

    def __init__(self, spec: TaskSpec, scope: Scope) -> None:
        self._loop_var = spec.loop_var
        self.values = loop_values(spec, scope)
        self.guarded = not self.values and is_guarded(spec, scope)
        self._loop = loop(spec.params, spec.when, scope=scope, names=spec.item_names)
        self.shared = self._loop.shared
        """The names of the params that are equal for all items."""

    def __len__(self) -> int:
        return len(self.values)

    def is_enabled(self, index: int) -> bool:
        """Evaluate ``when`` for one item. Raises :class:`PreflightError`."""
        return self._loop.is_enabled(self._item_variables(index))

    def args(self, index: int, params: Iterable[str] | None = None) -> dict[str, object]:
        """Render the task's params, or those in ``params``. Raises :class:`PreflightError`."""
        return self._loop.params(self._item_variables(index), params)

    def with_item(self, scope: Scope, index: int) -> Scope:
        """Return ``scope`` with one item's variables."""
        return msgspec.structs.replace(scope, item=self._item_variables(index))

    def label(self, index: int) -> str:
        """Return the item's display name, or "" if it has none."""
        value = self.values[index]
        if isinstance(value, dict):
            value = cast("dict[str, object]", value).get("name", "")
        text = str(value) if isinstance(value, str | int | float) else ""
        return excerpt(text)

    def _item_variables(self, index: int) -> dict[str, object]:
        return {self._loop_var: self.values[index], "index": index}


class _NoItem(Mapping[str, object]):
    """Stands in for the loop variables when there is no list; using it is an error."""

    def _fail(self, *_: object) -> NoReturn:
        raise PreflightError(Reason.TEMPLATE_ERROR, "the condition depends on the loop item")

    __getitem__ = __iter__ = __len__ = __str__ = __eq__ = __int__ = __float__ = _fail


def is_guarded(spec: TaskSpec, scope: Scope) -> bool:
    """Return whether ``when`` is false for any item, so that the loop needs no list."""
    no_item = msgspec.structs.replace(scope, item=dict.fromkeys(spec.item_names, _NoItem()))
    try:
        return not evaluate_condition(spec.when, no_item)
    except PreflightError:
        return False


def loop_values(spec: TaskSpec, scope: Scope) -> list[object]:
    """Return the ``for_each`` list; raise if there is none, unless ``when`` guards the loop."""
    try:
        return _render_list(spec, scope)
    except PreflightError:
        if is_guarded(spec, scope):
            return []
        raise


def _render_list(spec: TaskSpec, scope: Scope) -> list[object]:
    items = render(spec.for_each, scope)
    if not isinstance(items, list):
        actual = "null" if items is None else excerpt(repr(items))
        if isinstance(items, dict):
            actual = "a map; write {{ … | items }} for its pairs"
        elif isinstance(items, str):
            actual += "; {{ … | from_yaml }} turns a string like [a, b] into a list"
        message = f"for_each must be a list, got {actual}"
        raise PreflightError(Reason.INVALID_PARAMS, message)
    return cast("list[object]", items)
