"""Word how a task of a dry run depends on earlier ones, for text, Markdown and the console."""

from __future__ import annotations

import re
from collections.abc import Callable, Sequence

from preflight.errors import Reason
from preflight.events import Change, ItemFinished, Outlook, TaskFinished
from preflight_tui.views.changes.diff import diff_lines, visible
from preflight_tui.views.text.parts import Parts
from preflight_tui.views.text.sanitize import one_line, plain, plain_lines
from preflight_tui.views.text.wording import first_few, pluralize

NameOf = Callable[[str], str]
"""Returns the name of a task, given its key."""

DELETES_UNLISTED = "may also delete what earlier tasks put there"
_UNPREDICTED = "not all changes can be predicted"
_MAX_NAMES = 3
_ADVICE_TO_CREATE = re.compile(r"[:;,] create it first\b.*")


def is_waiting(event: TaskFinished | ItemFinished) -> bool:
    """Return whether an error means only that earlier changes have to be made first."""
    is_excused = event.reason == Reason.UNKNOWN_VALUE or event.error_so_far is not None
    return is_excused and event.status != "failed"


def without_advice(error_so_far: str) -> str:
    """Drop a waiting task's advice to create something, which an earlier task may well create."""
    return _ADVICE_TO_CREATE.sub("", error_so_far)


def waiting_text(error_so_far: str) -> str:
    """Say why a task waits. The error in the record keeps its wording, which readers parse."""
    text = "cannot be checked until earlier changes are applied"
    if not error_so_far:
        return text
    return f"{text}. Without them: {without_advice(error_so_far)}"


def deleted_paths(changes: Sequence[Change], outlook: Outlook) -> set[str]:
    changes = [] if outlook.behind_links else changes
    lost = (change for change in changes if change.after is None and not change.moved_to)
    return {change.path for change in lost}.union(outlook.deletes)


def deletion_count(changes: Sequence[Change], outlook: Outlook) -> str:
    """Count what a task deletes, or return "" if there is nothing."""
    deleted = deleted_paths(changes, outlook)
    noun = "possible deletion" if outlook.waits_for else "deletion"
    return pluralize(len(deleted), noun) if deleted else ""


def detail_lines(outlook: Outlook) -> list[str]:
    """Return the lines of a task's whole commands and URLs."""
    return [line for detail in outlook.details for line in plain_lines(detail)]


def task_list(tasks: Sequence[str], name_of: NameOf) -> str:
    return one_line(first_few([name_of(task) for task in tasks], _MAX_NAMES))


def earlier_tasks(outlook: Outlook, name_of: NameOf) -> str:
    """Name the tasks that decide what a task will find. Many are only counted.

    On a new machine, most tasks wait for nearly all before them, so the first names say nothing.
    """
    tasks = outlook.waits_for or outlook.builds_on
    return f"{len(tasks)} earlier tasks" if len(tasks) > _MAX_NAMES else task_list(tasks, name_of)


def headline(outlook: Outlook, name_of: NameOf) -> str:
    """Say what a task waits for and what it will do then, or return "" if it does not wait."""
    if not outlook.intent:
        return ""
    text = f"after {earlier_tasks(outlook, name_of)}: {one_line(outlook.intent)}"
    if outlook.behind_links:
        paths = one_line(first_few(outlook.behind_links, _MAX_NAMES))
        text += f"; that is then {paths}, whose diff is not yet known"
    if outlook.may_delete:
        text += f"; {DELETES_UNLISTED}"
    return text


def diff_caption(outlook: Outlook, name_of: NameOf) -> str:
    """Say which state a task's diff starts from, or return "" if that goes without saying."""
    if outlook.behind_links:
        return "only for comparison, where the link leads now:"
    if outlook.builds_on:
        return f"on top of {task_list(outlook.builds_on, name_of)}:"
    return "as the machine is now:" if outlook.waits_for else ""


def preview_lines(
    changes: Sequence[Change], outlook: Outlook, *, whole_digests: bool = False
) -> list[Parts]:
    """Return what a task cannot predict, its diff, and the files that go with it."""
    notes = (": ".join(filter(None, [_UNPREDICTED, one_line(why)])) for why in outlook.unpredicted)
    lines: list[Parts] = [[(note, "warning")] for note in notes]
    lines += diff_lines(changes, whole_digests=whole_digests)
    if outlook.deletes:
        lines.append([("may delete" if outlook.waits_for else "deletes with it", "bold")])
        lines += [[(plain(visible(f"-{path}")), "error")] for path in outlook.deletes]
        lines.append([])
    return lines


def outlook_lines(
    changes: Sequence[Change], outlook: Outlook, name_of: NameOf, *, whole_digests: bool = False
) -> list[Parts]:
    """Return the headline, details, caption and preview, as far as the task has them."""
    lines: list[Parts] = []
    if text := headline(outlook, name_of):
        lines.append([(text, "warning")])
    lines += [[(line, "")] for line in detail_lines(outlook)]
    if changes and (caption := diff_caption(outlook, name_of)):
        lines.append([(caption, "muted")])
    return lines + preview_lines(changes, outlook, whole_digests=whole_digests)
