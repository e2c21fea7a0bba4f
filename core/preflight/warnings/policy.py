"""What the user has decided about each warning: to ignore it, or to make it an error."""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from typing import Literal, TypeAlias

import msgspec

from preflight.errors import ConfigError, Problem
from preflight.warnings.names import NamedWarning, named_text

Level: TypeAlias = Literal["ignore", "error"]


class WarningPolicy(msgspec.Struct, frozen=True):
    """The ``levels`` of the warnings that are not simply shown, by name."""

    levels: Mapping[str, Level] = {}

    def ignoring(self, names: Iterable[str]) -> WarningPolicy:
        """Return this policy with ``names`` ignored, even those that were errors."""
        return WarningPolicy({**self.levels, **dict.fromkeys(names, "ignore")})

    def is_ignored(self, name: str) -> bool:
        return self.levels.get(name) == "ignore"

    def is_error(self, name: str) -> bool:
        return self.levels.get(name) == "error"

    def visible(self, warnings: Iterable[Problem]) -> list[Problem]:
        """Return the warnings that are not ignored, each once for all tasks that share it."""
        merged: dict[object, Problem] = {}
        for warning in warnings:
            if not isinstance(warning, NamedWarning):
                merged[str(warning)] = warning
                continue
            if warning.is_waived or self.is_ignored(warning.name):
                continue
            key = (warning.name, warning.text) if warning.tasks else warning
            first = merged.setdefault(key, warning)
            if isinstance(first, NamedWarning) and first is not warning:
                tasks = list(dict.fromkeys([*first.tasks, *warning.tasks]))
                merged[key] = NamedWarning(first.name, first.text, tasks=tasks).at(first)
        return list(merged.values())

    def sift(self, warnings: Iterable[Problem]) -> list[Problem]:
        """Like :meth:`visible`, but raise :class:`ConfigError` with those that are errors."""
        visible = self.visible(warnings)
        errors: list[Problem] = [
            warning.with_text(error_text(warning.text, warning.name))
            for warning in visible
            if isinstance(warning, NamedWarning) and self.is_error(warning.name)
        ]
        if errors:
            raise ConfigError(errors)
        return visible


def error_text(text: str, name: str) -> str:
    """Return the text of a warning that the project has made an error."""
    return named_text(text, f"{name}, set to error")
