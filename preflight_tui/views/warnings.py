"""Collect the warnings of a run, each once for all targets and tasks that share it."""

from __future__ import annotations

import re
from collections.abc import Callable, Iterator
from urllib.parse import quote

import msgspec

from preflight.events import Diagnostic, Event, PluginWarning
from preflight.warnings import named_text
from preflight_tui.views.wording import join_truncated

_MAX_NAMES = 5
_MAX_TASKS = 2


class RunWarning(msgspec.Struct, kw_only=True):
    """A warning in the words of its first target. ``targets`` is empty if it concerns the run.

    ``text`` ends with the warning's name. ``tasks`` has the name of each task by its key.
    """

    text: str
    detail: str
    tasks: dict[str, str] = {}
    targets: dict[str, None] = {}

    @property
    def task_name(self) -> str:
        """The names of the first few tasks that it concerns."""
        return join_truncated(list(dict.fromkeys(filter(None, self.tasks.values()))), _MAX_TASKS)

    def describe(self, max_names: int = _MAX_NAMES) -> str:
        """Return the targets, the task and the text as one unsanitized line."""
        targets = join_truncated(sorted(self.targets), max_names)
        return ": ".join(filter(None, [targets, self.task_name, self.text]))


class Warnings:
    """The distinct warnings of a run, in order of first appearance."""

    def __init__(self) -> None:
        self._by_key: dict[tuple[str, str], RunWarning] = {}
        self._by_pattern: dict[tuple[str, ...], tuple[str, str]] = {}

    def __len__(self) -> int:
        return len(self._by_key)

    def __iter__(self) -> Iterator[RunWarning]:
        return iter(self._by_key.values())

    def add(self, event: Event, task_name: Callable[[Event], str]) -> RunWarning | None:
        """Record the event if it is a warning, and return that warning if it is a new one."""
        match event:
            case Diagnostic(level="warning"):
                text, detail = event.summary, event.detail
            case PluginWarning():
                text, detail = f"plugin {event.plugin} {event.kind}: {event.detail}", ""
            case _:
                return None
        group = event.code or event.task  # an unnamed warning of an old record is its task's own
        key = group, text
        if key not in self._by_key:  # a target may be named like a word of the text
            key = self._by_pattern.setdefault((group, *around_name(event.target, text)), key)
        is_new = key not in self._by_key
        if is_new:
            self._by_key[key] = RunWarning(text=named_text(text, event.code), detail=detail)
        if event.task not in self._by_key[key].tasks:
            self._by_key[key].tasks[event.task] = task_name(event)
        if event.target:
            self._by_key[key].targets[event.target] = None
        return self._by_key[key] if is_new else None


def around_name(target: str, text: str) -> list[str]:
    """Return the parts of a message around the target's name, to compare it across targets."""
    if not target:
        return [text]
    return re.split(rf"(?<!\w)(?:{re.escape(target)}|{re.escape(quote(target))})(?!\w)", text)
