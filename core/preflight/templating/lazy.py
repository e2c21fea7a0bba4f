"""Mappings that render variables on first access."""

from __future__ import annotations

from collections.abc import Callable, Collection, Iterator, Mapping
from typing import cast

from jinja2 import UndefinedError

from preflight.errors import PreflightError, Reason
from preflight.parsing.ansible_vault import ENCRYPTED, encrypted_message
from preflight.parsing.number_keys import numbered
from preflight.templating.inputs import Inputs
from preflight.templating.scope import template_error
from preflight.templating.values import Missing, as_text

_MAX_DEPTH = 50  # nested variable references; each level uses about ten stack frames

RenderText = Callable[[str], object]


class CircularReferenceError(PreflightError):
    """A variable needs its own value."""


class VarResolver:
    """Renders variables that refer to other variables, and detects cycles.

    A variable that refers to an undefined one is itself undefined or, with ``strict``, an error.
    """

    def __init__(self, render: RenderText, *, strict: bool = False) -> None:
        self._strict = strict
        self._render = render
        self._stack: list[str] = []

    def resolve(self, raw: object, path: str) -> object:
        """Render the variable at ``path``. Raises :class:`PreflightError` on a cycle."""
        if isinstance(raw, dict):
            return LazyMap(numbered(cast("dict[str, object]", raw)), path, self)
        if not isinstance(raw, str | list):
            return raw
        if raw == ENCRYPTED:
            return Missing(path=path, cause=encrypted_message(path))
        if path in self._stack:
            cycle = [*self._stack[self._stack.index(path) :], path]
            message = f"circular variable reference: {' -> '.join(cycle)}"
            raise CircularReferenceError(Reason.TEMPLATE_ERROR, message)
        if len(self._stack) >= _MAX_DEPTH:
            raise template_error(f"{path}: variables are nested more than {_MAX_DEPTH} levels deep")
        self._stack.append(path)
        try:
            return self._value(cast("object", raw), path)
        except PreflightError as exc:
            if self._strict or not isinstance(exc.__cause__, UndefinedError):
                raise
            return Missing(path=path, cause=exc.message)  # so that `default` can catch it
        finally:
            self._stack.pop()

    def _value(self, raw: object, path: str) -> object:
        if isinstance(raw, str):
            return self._render(raw)
        if isinstance(raw, list):
            items = cast("list[object]", raw)
            return [self._value(item, f"{path}[{index}]") for index, item in enumerate(items)]
        return self.resolve(raw, path)


class LazyMap(Mapping[str, object]):
    """A mapping that knows its dotted path. With a ``resolver``, its values are templates."""

    __slots__ = ("_cache", "_resolver", "data", "path")

    def __init__(
        self, data: Mapping[str, object], path: str, resolver: VarResolver | None = None
    ) -> None:
        self.path = path
        self.data = data
        self._resolver = resolver
        self._cache: dict[str, object] = {}

    def __getitem__(self, key: str) -> object:
        if key not in self._cache:
            raw = self.data[key]
            path = f"{self.path}.{key}"
            if self._resolver is not None:
                self._cache[key] = self._resolver.resolve(raw, path)
            else:
                self._cache[key] = with_path(raw, path)
        return self._cache[key]

    def __iter__(self) -> Iterator[str]:
        return iter(self.data)

    def __reversed__(self) -> Iterator[str]:
        return reversed(list(self.data))

    def __len__(self) -> int:
        return len(self.data)

    def __contains__(self, key: object) -> bool:
        return key in self.data

    def __repr__(self) -> str:
        """Return JSON, which ``~`` and string filters use as the map's text."""
        return str(as_text(self))


def with_path(value: object, path: str) -> object:
    """Wrap a map of plain data, so that failed lookups report their path."""
    return LazyMap(cast("dict[str, object]", value), path) if isinstance(value, dict) else value


class RoutedVars(Mapping[str, object]):
    """Variables that are each looked up in the mapping that ``route`` returns for their name."""

    path = "vars"

    def __init__(
        self, names: Collection[str], route: Callable[[str], Mapping[str, object]]
    ) -> None:
        self._names = names
        self._route = route

    def __getitem__(self, key: str) -> object:
        return self._route(key)[key]

    def __iter__(self) -> Iterator[str]:
        return iter(self._names)

    def __len__(self) -> int:
        return len(self._names)

    def __contains__(self, key: object) -> bool:
        return key in self._names


class WithFallback(Mapping[str, object]):
    """The ``own`` variables, and behind them the ``others``, which iteration leaves out."""

    def __init__(self, own: Mapping[str, object], others: Mapping[str, object]) -> None:
        self._own = own
        self._others = others

    def __getitem__(self, key: str) -> object:
        return self._own[key] if key in self._own else self._others[key]

    def __iter__(self) -> Iterator[str]:
        return iter(self._own)

    def __len__(self) -> int:
        return len(self._own)

    def __contains__(self, key: object) -> bool:
        return key in self._own or key in self._others


class ActionVars(Mapping[str, object]):
    """The variables inside an action: its inputs, shadowing the caller's variables.

    An input with no value and no default falls back to the variable of that name, or to null.
    """

    path = "vars"

    def __init__(
        self,
        inputs: Inputs,
        given: LazyMap,
        defaults: LazyMap,
        outer: Mapping[str, object],
        results: Mapping[str, object],
    ) -> None:
        self._inputs = inputs
        self._layers = (given, defaults)
        self._outer = outer
        self._results = results

    def __getitem__(self, key: str) -> object:
        if key in self._results:
            return self._results[key]
        for layer in self._layers:
            if key in layer:
                return self._inputs.coerce(key, layer[key])
        return self._outer[key] if key in self._outer or key not in self._inputs.known else None

    def __iter__(self) -> Iterator[str]:
        return iter(
            dict.fromkeys([*self._inputs.known, *self._inputs.given, *self._outer, *self._results])
        )

    def __len__(self) -> int:
        return len(list(iter(self)))

    def __contains__(self, key: object) -> bool:
        is_input = key in self._inputs.known or key in self._layers[0]
        return is_input or key in self._outer or key in self._results
