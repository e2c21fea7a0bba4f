"""Render a template that reads the inventory once for all hosts that give it the same values.

If each of 2,000 hosts lists all hosts, rendering it for each of them takes quadratic time.

No filter has a varying result, so the result of a template follows from the inventory and from the
variables that the template has read. Each host still resolves those variables itself and in the
same order, which decrypts its secrets and reads its facts as a rendering would. The host takes an
earlier result only if all values are the same. Errors are never shared.
"""

from __future__ import annotations

from collections.abc import Callable, Hashable, Iterable, Mapping
from contextlib import suppress
from copy import copy
from functools import partial
from typing import NamedTuple, cast

from jinja2 import nodes

from preflight.templating.ansible_vars import WithAnsibleNames
from preflight.templating.filters import ON_DERIVED, USES_SECRET
from preflight.templating.inventory import (
    MAP_METHODS,
    Answer,
    Inventory,
    Question,
    Recorder,
)
from preflight.templating.inventory_maps import InventoryMap
from preflight.templating.lazy import LazyMap
from preflight.templating.parser import VALUES, names_in
from preflight.templating.references import mentioned_paths
from preflight.templating.scope import SHARED_NAMES, has_template
from preflight.templating.values import Missing

Names = Mapping[str, object]
Evaluator = Callable[[Names], object]

_SCALARS = (str, int, float, bool, type(None))


class _NotComparableError(Exception):
    """A value may be different for another host, even if it looks the same."""


class _Rendering(NamedTuple):
    """A result, what it follows from, and what a host that takes it must repeat."""

    given: list[Hashable]  # the loop variables, and the bare names of a template file
    variables: dict[str, Hashable]  # those below ``vars``, in the order of their first use
    answers: dict[Question, Answer]
    derived: list[tuple[object, object]]  # the input and output of each filter, for masking
    result: object


def shareable_names(tree: nodes.Template) -> list[str] | None:
    """Return a template's names besides ``vars``, or ``None`` if it reads what is not compared."""
    names = names_in(tree)
    names_each_variable = all(path and path[0] not in MAP_METHODS for path in mentioned_paths(tree))
    if names_each_variable and names.isdisjoint((*SHARED_NAMES, "secret")):
        return sorted(names - {"vars"})
    return None


def shared(mentioned: list[str] | None, evaluate: Evaluator) -> Evaluator:
    """Return ``evaluate`` in a form that shares results, given its :func:`shareable_names`."""
    return evaluate if mentioned is None else partial(_evaluate, evaluate, mentioned)


def _evaluate(evaluate: Evaluator, mentioned: list[str], names: Names) -> object:
    variables = names["vars"]
    if not isinstance(variables, WithAnsibleNames) or (inventory := variables.inventory) is None:
        return evaluate(names)
    try:
        given = [(name, _signature(names[name])) for name in mentioned if name in names]
    except _NotComparableError:
        return evaluate(names)

    reads = _Reads(variables, inventory)
    earlier = inventory.memory.recent((evaluate, isinstance(inventory, Recorder)))
    for rendering in cast("tuple[_Rendering, ...]", tuple(earlier)):
        if rendering.given == given and reads.are_as_in(rendering):
            reads.add_answers(rendering.answers)
            on_derived = cast("Callable[[object, object], None]", names[ON_DERIVED])
            for source, result in rendering.derived:
                on_derived(source, result)
            return rendering.result

    result = reads.watch(evaluate, names)
    with suppress(_NotComparableError):
        earlier.appendleft(reads.rendering([*given], result))
    return result


class _Reads:
    """What a template reads on one host."""

    def __init__(self, variables: WithAnsibleNames, inventory: Inventory) -> None:
        self._variables = variables
        self._recorder = inventory if isinstance(inventory, Recorder) else Recorder(inventory)
        self._signatures: dict[str, Hashable] = {}
        self._values: dict[str, object] = {}
        self._answers: dict[Question, Answer] = {}
        self._derived: list[tuple[object, object]] = []
        self._asks_for_secrets = False

    def are_as_in(self, rendering: _Rendering) -> bool:
        """Stop at the first difference, since the template may read other variables after it."""
        try:
            return all(self._signature(name) == it for name, it in rendering.variables.items())
        except Exception:
            return False

    def _signature(self, name: str) -> Hashable:
        if name not in self._signatures:
            self._signatures[name] = _signature(VALUES.getattr(self._variables, name))
        return self._signatures[name]

    def add_answers(self, answers: dict[Question, Answer]) -> None:
        self._recorder.answers |= answers

    def watch(self, evaluate: Evaluator, names: Names) -> object:
        """Render the template, and note what it reads."""
        recorder, all_answers = self._recorder, self._recorder.answers

        def read(name: str) -> None:
            # What a variable asks of the inventory may differ by host, even if its value does not.
            recorder.answers = all_answers
            try:
                if name not in self._values:
                    self._values[name] = VALUES.getattr(self._variables, name)
            finally:
                recorder.answers = self._answers

        def on_derived(source: object, result: object) -> None:
            self._derived.append((source, result))
            cast("Callable[[object, object], None]", names[ON_DERIVED])(source, result)

        def uses_secret(name: str) -> bool:
            self._asks_for_secrets = True
            return cast("Callable[[str], bool]", names[USES_SECRET])(name)

        variables = copy(self._variables)
        variables.on_lookup = read
        watched = {**names, "vars": variables, ON_DERIVED: on_derived, USES_SECRET: uses_secret}
        recorder.answers = self._answers
        try:
            return evaluate(watched)
        finally:
            recorder.answers = all_answers
            self.add_answers(self._answers)

    def rendering(self, given: list[Hashable], result: object) -> _Rendering:
        """Return the watched rendering, for other hosts. Raises ``_NotComparableError``."""
        if self._asks_for_secrets:
            raise _NotComparableError
        _data_signature(result)  # anything but plain data leads back to this host
        variables = {name: _signature(value) for name, value in self._values.items()}
        return _Rendering(given, variables, self._answers, self._derived, result)


def _signature(value: object) -> Hashable:
    """Return what is equal for two values only if no template can tell them apart."""
    if isinstance(value, InventoryMap):
        return InventoryMap, value.key_path, value.is_defined, value.like_ansible
    if isinstance(value, Missing):
        return Missing, value.path, value.cause
    if type(value) is LazyMap:
        signature = _data_signature(value.data)
        if has_template(value.data):  # its entries are rendered when they are read
            raise _NotComparableError
        return LazyMap, value.path, signature
    return _nested_signature(value, _signature)


def _data_signature(value: object) -> Hashable:
    return _nested_signature(value, _data_signature)


def _nested_signature(value: object, of_item: Callable[[object], Hashable]) -> Hashable:
    """Tell apart what Python finds equal: 1, 1.0 and true, and maps with another order."""
    kind = type(value)
    if kind in _SCALARS:
        return value if kind is str else (kind, repr(value))
    if kind is dict:
        return kind, *map(of_item, cast("dict[object, object]", value).items())
    if kind in (list, tuple):
        return kind, *map(of_item, cast("Iterable[object]", value))
    raise _NotComparableError
