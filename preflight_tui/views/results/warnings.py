"""Collect the warnings of a run, each once for all targets and tasks that share it."""

from __future__ import annotations

import re
from collections.abc import Callable, Iterable, Iterator
from typing import Literal
from urllib.parse import quote

import msgspec

from preflight.events import Diagnostic, Event, PluginWarning, TargetFinished, TaskFinished
from preflight.warnings import Warn, named_text
from preflight_tui.views.text.wording import first_few

_SHOWN_FIRST = (Warn.NEWER_COMMIT, Warn.ROLLOUT_STOPPED, Warn.TASK_REMOVED)
_MAX_NAMES = 5
_MAX_TASKS = 2
_MAX_REPEATS = 2  # after the first of one name and task


class RunWarning(msgspec.Struct, kw_only=True):
    """A warning in the words of its first target. ``targets`` is empty if it concerns the run.

    ``text`` ends with the warning's name. ``tasks`` has the name of each task by its key.
    ``example`` is that first target, if the words differ on others. ``repeats`` has the warning's
    name and its task's key, if that task has given one of this name before. One that
    ``comes_first`` says that the changes may be a mistake, or do less than the operator expects, so
    it is shown before them. ``at`` is when the engine first gave it.
    """

    text: str
    detail: str
    name: str = ""
    at: str = ""
    tasks: dict[str, str] = {}
    targets: dict[str, None] = {}
    example: str = ""
    repeats: tuple[str, str] | None = None
    comes_first: bool = False

    @property
    def shared_text(self) -> str:
        """The text in a form that is true for all targets."""
        return f"for example on {self.example}: {self.text}" if self.example else self.text

    @property
    def task_name(self) -> str:
        """The names of the first few tasks that it concerns."""
        return first_few(list(dict.fromkeys(filter(None, self.tasks.values()))), _MAX_TASKS)

    def describe(self, max_names: int = _MAX_NAMES) -> str:
        """Return the targets, the task and the text as one unsanitized line."""
        targets = first_few(sorted(self.targets), max_names)
        return ": ".join(filter(None, [targets, self.task_name, self.shared_text]))


class Warnings:
    """The distinct warnings of a run, or with ``level`` its errors, in order of appearance."""

    def __init__(self, level: Literal["warning", "error"] = "warning") -> None:
        self.level: Literal["warning", "error"] = level
        self._by_key: dict[tuple[str, str], RunWarning] = {}
        self._by_pattern: dict[tuple[str, ...], tuple[str, str]] = {}
        self._kinds: set[tuple[str, str]] = set()  # by name and task

    def __len__(self) -> int:
        return len(self._by_key)

    def __iter__(self) -> Iterator[RunWarning]:
        return iter(self._by_key.values())

    def add(self, event: Event, task_name: Callable[[Event], str]) -> RunWarning | None:
        """Record the event if it is a warning, and return that warning if it is a new one."""
        match event:
            case Diagnostic(level=self.level):
                text, detail, at = event.summary, event.detail, event.ts
            case PluginWarning():
                text, detail, at = f"plugin {event.plugin} {event.kind}: {event.detail}", "", ""
            case _:
                return None
        group = event.code or event.task  # an unnamed warning of an old record is its task's own
        key = group, text
        if key not in self._by_key:  # a target may be named like a word of the text
            key = self._by_pattern.setdefault((group, *_around_name(event.target, text)), key)
        is_new = key not in self._by_key
        if is_new:
            kind = event.code, event.task
            self._by_key[key] = RunWarning(
                text=named_text(text, event.code) if self.level == "warning" else text,
                detail=detail,
                name=event.code,
                at=at,
                repeats=kind if all(kind) and kind in self._kinds else None,
                comes_first=event.code in _SHOWN_FIRST,
            )
            self._kinds.add(kind)
        warning = self._by_key[key]
        if event.task not in warning.tasks:
            warning.tasks[event.task] = task_name(event)
        if event.target:
            warning.targets[event.target] = None
        if text != key[1]:
            warning.example = next(iter(warning.targets), "")
        return warning if is_new else None


def folded(warnings: Iterable[RunWarning]) -> list[RunWarning]:
    """Put one line in place of the repeats of a warning, if a task has many, as a loop may."""
    groups: dict[object, list[RunWarning]] = {}
    for warning in warnings:
        groups.setdefault(warning.repeats or id(warning), []).append(warning)
    shown: list[RunWarning] = []
    for group in groups.values():
        if (kind := group[0].repeats) is None or len(group) <= _MAX_REPEATS:
            shown += group
            continue
        text = named_text(f"and {len(group)} more, which -v shows", kind[0])
        tasks = {key: name for each in group for key, name in each.tasks.items()}
        targets = {target: None for each in group for target in each.targets}
        shown.append(RunWarning(text=text, detail="", tasks=tasks, targets=targets))
    return shown


class LooseErrors:
    """An event sink for the warnings that are errors and that no failed task or target quotes."""

    def __init__(self) -> None:
        self._texts: dict[str, dict[tuple[str, str], list[str]]] = {}  # by target, task and name

    def __call__(self, event: Event) -> None:
        match event:
            case Diagnostic(level="error") if event.code:
                errors = self._texts.setdefault(event.target, {})
                errors.setdefault((event.task, event.code), []).append(event.summary)
            case TaskFinished(status="failed") | TargetFinished() if event.target in self._texts:
                cause = event.error if isinstance(event, TaskFinished) else event.message
                errors = self._texts[event.target].items()
                self._texts[event.target] = {
                    key: each for key, each in errors if each[0] not in cause
                }
            case _:
                pass

    def lines(self) -> list[str]:
        """Return each error after its targets, if it has any. The text is not sanitized."""
        targets: dict[str, dict[str, None]] = {}
        for target, errors in sorted(self._texts.items()):
            for (_, name), texts in errors.items():
                for text in _with_repeats_counted(list(dict.fromkeys(texts)), name):
                    targets.setdefault(text, {}).update({target: None} if target else {})
        return [
            f"{first_few(list(names), _MAX_NAMES)}: {text}" if names else text
            for text, names in targets.items()
        ]


def _with_repeats_counted(texts: list[str], name: str) -> list[str]:
    """Shorten a task's errors of one name as :func:`folded` shortens its warnings."""
    first, *repeats = texts
    if len(repeats) <= _MAX_REPEATS:
        return texts
    return [first, named_text(f"and {len(repeats)} more, which the run's log shows", name)]


def _around_name(target: str, text: str) -> list[str]:
    """Return the parts of a message around the target's name, to compare it across targets."""
    if not target:
        return [text]
    return re.split(rf"(?<!\w)(?:{re.escape(target)}|{re.escape(quote(target))})(?!\w)", text)
