"""Follow Ansible's tasks: show each as it starts and ends, and keep what the result needs."""

from __future__ import annotations

import os
import re
from collections import Counter
from collections.abc import Callable
from contextlib import suppress
from functools import lru_cache
from pathlib import Path
from typing import NamedTuple

from preflight_ansible.results import Result, cause_of, changes_of, label_of, parts_of, printed_by
from preflight_sdk import Change

_QUIET_ACTIONS = ("debug",)
_ABSOLUTE_PATH = re.compile(r"^/\S*/")
_TEMPLATE = re.compile(r"\{\{.*?\}\}|\{%.*%\}", re.DOTALL)


class Task(NamedTuple):
    """An Ansible task. ``place`` is its file and line, and is empty for a generated task."""

    name: str
    place: str = ""
    action: str = ""
    depends_on_check_mode: bool = False

    def __str__(self) -> str:
        return f"{self.name} ({self.place})" if self.place else self.name


class Failure(NamedTuple):
    task: Task
    result: Result
    follows_prediction: bool
    """Whether the dry run had left something out before, which may be the cause."""

    def __str__(self) -> str:
        return f"{self.task}: {cause_of(self.result)}"


class Report:
    """What Ansible has done so far, or would do."""

    def __init__(self, show: Callable[[str], None], *, is_dry_run: bool) -> None:
        self._show = show
        self._is_dry_run = is_dry_run
        self._failures: list[Failure] = []
        self._items: list[Result] = []  # of the current task
        self.task = Task("")
        self.actions: set[str] = set()  # of the tasks that have started
        self.counts = Counter[str]()
        self.changes: list[Change] = []
        self.unpredictable: list[Task] = []
        self.last_result: Result = {}
        self.rescued = 0
        self.changed_tasks: dict[Task, None] = {}
        self.due_handlers: dict[str, str] = {}
        """The names of the handlers that were notified, and have not started yet."""

    @property
    def failure(self) -> Failure | None:
        """The failure that has ended the play. Later ones are from handlers or from ``always``."""
        return next(iter(self._failures[self.rescued :]), None)

    def forget_failures(self) -> None:
        self._failures.clear()

    def start(self, name: str, path: str, action: str, depends_on_check_mode: bool) -> None:
        # A review must also apply in another checkout, so no name has this computer's paths.
        name = _ABSOLUTE_PATH.sub("", name.replace(os.getcwd() + os.sep, ""))
        self.task = Task(name, place_of(path), action.rpartition(".")[2], depends_on_check_mode)
        self._items = []
        self.actions.add(self.task.action)
        self._show(f"TASK {name}")

    def mark_unpredictable(self) -> None:
        """Record that only a real run can tell what the current task does."""
        is_new = self.task not in self.unpredictable
        if self._is_dry_run and is_new and self.task.action not in _QUIET_ACTIONS:
            self.unpredictable.append(self.task)

    def note_handler(self, key: str, name: str) -> None:
        """Record that a handler is due, or without a ``name`` that it no longer is."""
        if name:
            self.due_handlers[key] = name
        else:
            self.due_handlers.pop(key, None)

    def finish_item(self, status: str, result: Result) -> None:
        """Show the result of one item of the current task's loop: ok, skipped or failed."""
        self._items.append({**result, "failed": status == "failed", "skipped": status == "skipped"})
        if status == "failed":
            status = f"failed: {cause_of(result).splitlines()[0]}"
        elif status == "ok" and result.get("changed"):
            status = "would change" if self._is_dry_run else "changed"
        self._show(f"  item {label_of(result)}: {status}")

    def finish(self, status: str, result: Result) -> None:
        """Record the current task's result: ok, skipped, failed, or failed but ignored."""
        if self._items:
            result, self._items = {**result, "items": self._items}, []
        self.last_result = result
        parts = parts_of(result)
        is_left_out = bool(self.changes or self.unpredictable)
        is_changed = any(part.get("changed") for part in (result, *parts))
        if is_changed:
            self.changed_tasks[self.task] = None
        if status == "failed":
            self._failures.append(Failure(self.task, result, is_left_out))
        if is_changed and self._is_dry_run:
            self.changes += changes_of(self.task.name, result)
        if self.task.depends_on_check_mode and (
            status == "skipped" or any(part.get("skipped") for part in parts)
        ):
            self.mark_unpredictable()
        if status == "ok" and is_changed:
            status = "would change" if self._is_dry_run else "changed"
        elif status == "skipped" and self.task in self.unpredictable:
            status = "cannot predict"
        self.counts[status] += 1
        if status in ("failed", "ignored"):
            self._show(f"  {status}: {cause_of(result).splitlines()[0]}")
            return
        self._show(f"  {status}")
        if self.task.action == "debug" and status != "skipped":
            for text in printed_by(result):
                self._show("\n".join(f"  {line}" for line in text.splitlines()))
        for warning in result.get("warnings") or ():
            self._show(f"  warning: {warning}")

    def summary(self) -> str:
        """Count the tasks by their result, as in ``2 changed, 5 ok``."""
        order = ("changed", "would change", "cannot predict", "ok", "skipped", "ignored")
        counts = [f"{self.counts[status]} {status}" for status in order if self.counts[status]]
        return ", ".join([*counts, *([f"{self.rescued} rescued"] if self.rescued else [])])


def written_parts(name: str, path: str) -> list[str]:
    """Return the parts of a task's name that its file has in plain text, and so are no secret."""
    text = _text_of(path.rpartition(":")[0])
    return [part for part in _TEMPLATE.split(name) if part.strip() and part in text]


@lru_cache(maxsize=32)
def _text_of(file: str) -> str:
    with suppress(OSError):
        return Path(file).read_text(encoding="utf-8", errors="replace")
    return ""


def place_of(path: str) -> str:
    """Return Ansible's ``FILE:LINE``, relative to the project if the file is inside it."""
    return path.removeprefix(os.getcwd() + os.sep) if re.search(r":\d+$", path) else ""
