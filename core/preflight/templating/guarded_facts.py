"""Custom facts that refuse to be read, because their command has failed."""

from __future__ import annotations

from collections.abc import Callable, Mapping

from msgspec.structs import replace

from preflight.errors import PreflightError
from preflight.parsing.nested import as_dict
from preflight.templating.scope import Scope

FindRefusal = Callable[[str, str | None], PreflightError | None]
"""Returns the error for reading a fact in a template file, or with ``None`` in the task itself."""


class _GuardedFacts(dict[str, object]):
    def __init__(self, facts: Mapping[str, object], find: FindRefusal, file: str | None) -> None:
        super().__init__(facts)
        self.find = find
        self._file = file

    def __getitem__(self, key: str) -> object:
        if error := self.find(key, self._file):
            raise error
        return super().__getitem__(key)


def with_guard(scope: Scope, find: FindRefusal, file: str | None = None) -> Scope:
    """Return a scope in which reading a custom fact raises the error that ``find`` has for it."""
    own = _GuardedFacts(as_dict(scope.facts["own"]), find, file)
    outer = scope.outer and with_guard(scope.outer, find, file)
    return replace(scope, facts={**scope.facts, "own": own}, outer=outer)


def for_file(scope: Scope, text: str) -> Scope:
    """Return the scope for a template file, so that each file is judged by its own fallbacks."""
    own = scope.facts.get("own")
    return with_guard(scope, own.find, text) if isinstance(own, _GuardedFacts) else scope
