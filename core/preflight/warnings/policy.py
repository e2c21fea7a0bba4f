"""What the user has decided about each warning: to ignore it, to show it, or to refuse."""

from __future__ import annotations

import re
from collections.abc import Iterable, Mapping, Sequence
from typing import Literal, TypeAlias

import msgspec

from preflight.advice import Advice
from preflight.errors import ConfigError, Problem, sort_problems
from preflight.warnings.catalogue import MERGED, Warn, with_successors
from preflight.warnings.names import Default, NamedWarning, named_text

Level: TypeAlias = Literal["ignore", "warn", "error"]

_DEFAULT_LEVELS: dict[str, Level] = {
    name: "warn" if name.default is Default.WARN else "error" for name in Warn
}
_GUARDS = frozenset(name.value for name in Warn if name.default is Default.GUARD)


class WarningPolicy(msgspec.Struct, frozen=True):
    """The ``levels`` that the user has chosen, by name. Other warnings have their default level."""

    levels: Mapping[str, Level] = {}
    ignored_by_run: frozenset[str] = frozenset()  # as opposed to the project's standing choices
    only_guards_refuse: bool = False  # for a bundle or a review, which was judged when it was saved
    has_flag: bool = False  # the command accepts --ignore-warning

    def ignoring(self, names: Iterable[str]) -> WarningPolicy:
        """Return this policy for a command whose ``--ignore-warning`` has given ``names``."""
        by_run = self.ignored_by_run.union(with_successors(names))
        levels = dict(self.levels)
        levels.update(dict.fromkeys(by_run, "ignore"))
        return msgspec.structs.replace(self, levels=levels, ignored_by_run=by_run, has_flag=True)

    def is_ignored(self, name: str) -> bool:
        return self._level(name) == "ignore"

    def is_error(self, name: str) -> bool:
        may_refuse = name in _GUARDS or not self.only_guards_refuse
        return may_refuse and self._level(name) == "error"

    def _level(self, name: str) -> Level | None:
        if name in self.levels:
            return self.levels[name]
        # "error" is not inherited, because it would refuse cases that the old name never covered.
        for old_name, level in self.levels.items():
            if MERGED.get(old_name) == name and level != "error":
                return level
        return _DEFAULT_LEVELS.get(name)

    def visible(self, warnings: Iterable[NamedWarning]) -> list[NamedWarning]:
        """Return the warnings that are not ignored, by line, and once for all their tasks."""
        alike: dict[object, list[NamedWarning]] = {}
        distinct: dict[NamedWarning, NamedWarning] = {}
        for warning in warnings:  # a mistake that is certain for one host is not only a guess
            if warning not in distinct or not warning.is_advisory:
                distinct[warning] = warning
        for warning in sort_problems(distinct.values()):
            if not (warning.is_waived or self.is_ignored(warning.name)):
                refuses = self._refuses(warning)
                key = (warning.name, warning.text, refuses) if warning.tasks else warning
                alike.setdefault(key, []).append(warning)
        return [_merged(group) for group in alike.values()]

    def sift(self, warnings: Sequence[NamedWarning]) -> list[NamedWarning]:
        """Like :meth:`visible`, but raise :class:`ConfigError` with those that are errors."""
        refusal = self.refusal([], warnings)
        if refusal.problems:
            raise refusal
        return self.visible(warnings)

    def refusal(self, problems: Iterable[Problem], warnings: Iterable[NamedWarning]) -> ConfigError:
        """Return the error for ``problems`` and the warnings that are errors, with the others."""
        errors, others = list(problems), list[NamedWarning]()
        for warning in self.visible(warnings):
            if self._refuses(warning):
                text = error_text(warning.text, warning.name)
                errors.append(warning.with_text(text if self.has_flag else without_flag(text)))
            else:
                others.append(warning)
        return ConfigError(errors, others)

    def _refuses(self, warning: NamedWarning) -> bool:
        return self.is_error(warning.name) and not warning.is_advisory


def _merged(group: Sequence[NamedWarning]) -> NamedWarning:
    first, tasks = group[0], [task for warning in group for task in warning.tasks]
    merged = NamedWarning(first.name, first.text, tasks=tasks, is_advisory=first.is_advisory)
    merged.subject = first.subject
    return merged.at(first)


def error_text(text: str, name: str) -> str:
    """Return the text of a refusal: the cause and the fix, and then how to continue anyway."""
    if Advice.GO_BACK.format(warning=name) in text:
        return named_text(text, name)
    way = Advice.IGNORE_WARNING.format(warning=name)
    sentence = text if text.endswith("?") else f"{text.rstrip('.')}."
    return named_text(f"{sentence} To allow this, {way}", name)


def without_flag(refusal: str) -> str:
    """Reword a refusal for a command that has no ``--ignore-warning``."""
    flag = Advice.IGNORE_WARNING.format(warning=r"(\w+)")
    return re.sub(flag, r"set '\1: warn' under warnings in preflight.yml", refusal)
