"""Word the changes of a run: each task once, with its machines and its diff."""

from __future__ import annotations

import re
from collections import Counter

from preflight.events import Change
from preflight.events.types import format_bytes
from preflight.plan.review import NOT_CHECKED_YET
from preflight_tui.command.shared.report.layout import INDENT, Layout
from preflight_tui.views.diff import diff_lines
from preflight_tui.views.differences import Difference, Differences, UserTask
from preflight_tui.views.outlook import detail_lines, headline, outlook_lines, preview_lines
from preflight_tui.views.parts import Parts, text_of
from preflight_tui.views.sanitize import one_line, plain
from preflight_tui.views.wording import pluralize

_MAX_LINES = 12  # of one task
_MAX_PATHS = 6
_FEW_TASKS = 3  # a longer report only counts the lines of added and removed files
_MAX_LINE_CHARS = 300
_ATTRIBUTE = re.compile(r" \((mode|owner|group)\)$")
_SIZE_AND_DIGEST = re.compile(r"(\d{1,20}) bytes, sha256 [0-9a-f]+")
_STYLES = {"+": "ok", "-": "error", "~": "changed"}


class ChangeText:
    """With ``for_review``, whole commands are shown, since the reader is about to approve them."""

    def __init__(self, differences: Differences, layout: Layout, *, for_review: bool) -> None:
        self._differences = differences
        self._layout = layout
        self._for_review = for_review
        self._changed = differences.changed_tasks()

    def lines(self) -> list[Parts]:
        lines = [line for task in self._changed for line in self._task(task, _sign(task))]
        listed = {task.key for task in self._changed}
        later: list[str] = []
        for task in self._differences.conditional_tasks():
            if self._layout.in_full or any(map(_may_delete, task.groups)):
                lines += self._task(task, "?")
            elif task.key not in listed and (self._for_review or not task.is_action):
                later.append(task.name)
        if later:
            text = f"? May change as a result: {self._layout.names(later, 3)}"
            lines += self._layout.wrap(text, "muted", indent="")
        return lines

    def _task(self, task: UserTask, sign: str) -> list[Parts]:
        title = [(f"{sign} ", _STYLES.get(sign, "muted")), (plain(task.name), "bold")]
        heading = self._layout.heading([*title, ("  on", "muted")], task.targets)
        body = self._in_full(task) if self._layout.in_full else self._in_short(task)
        return heading + body + self._deletions(task)

    def _in_full(self, task: UserTask) -> list[Parts]:
        lines: list[Parts] = []
        for variants in task.steps:
            for group in variants:
                if task.is_action or len(variants) > 1:
                    label = f"{task.step_name(group)} on {', '.join(sorted(group.targets))}:"
                    lines += self._layout.wrap(plain(label.lstrip()), "bold", indent="  ")
                if group.has_no_diff and not group.outlook.intent and (text := _message(group)):
                    lines += self._layout.wrap(text)
                preview = outlook_lines(group.changes, group.outlook, self._differences.name_of)
                lines += _indented(preview)
        return lines

    def _in_short(self, task: UserTask) -> list[Parts]:
        lines: list[Parts] = []
        for shown, *others in task.steps:
            step = self._step(task, shown)
            if not task.is_action:
                step = self._layout.cut(step, _MAX_LINES)
            names = sorted(shown.targets)
            if not step:
                continue
            if others:
                self._layout.is_shortened = True
                count = sum(len(group.targets) for group in others)
                rest = "1 other differs" if count == 1 else f"{count} others differ"
                step = self._layout.with_note(step, f"on {self._layout.names(names, 1)}; {rest}")
            elif names != task.targets:
                step = self._layout.with_note(step, f"on {self._layout.names(names, 1)}")
            lines += step
        return self._layout.cut(lines, _MAX_LINES) if task.is_action else lines

    def _step(self, task: UserTask, group: Difference) -> list[Parts]:
        layout, outlook = self._layout, group.outlook
        waits = headline(outlook, self._differences.name_of)
        lines: list[Parts] = []
        if outlook.behind_links or outlook.may_delete:
            lines += layout.wrap(waits, "changed")
        elif group.has_no_diff and task.is_action:
            lines += layout.wrap(plain(group.own_name))
        elif group.has_no_diff and (text := waits or _message(group)):
            lines += layout.wrap(text)
        if (self._for_review or not lines) and group.has_no_diff and not task.is_action:
            lines += _indented([[(line, "")] for line in detail_lines(outlook)])
        elif outlook.details and group.has_no_diff:
            layout.is_shortened = True
        changes = () if outlook.behind_links else group.changes
        if task.is_action and group.module == "file" and group.sign == "+":  # our own content
            layout.is_shortened = True
            paths = dict.fromkeys(_ATTRIBUTE.sub("", change.path) for change in changes)
            changes = [Change(path=path, after="") for path in paths]
        count = layout.allowed(len(changes), _MAX_PATHS)
        if count < len(changes):  # deletions matter most
            changes = sorted(changes, key=lambda change: change.after is not None)
        for change in changes[:count]:
            is_brief = task.is_action or len(changes) > 1
            lines += _indented(self._diff(change, is_brief=is_brief))
        if count < len(changes):
            lines += layout.wrap(f"and {len(changes) - count} more", "muted")
        return lines + _indented(preview_lines([], outlook))

    def _diff(self, change: Change, *, is_brief: bool) -> list[Parts]:
        """Return a path with the lines that differ."""
        head, *body = [self._short(line) for line in diff_lines([change]) if line]
        head = [(text, "" if style == "bold" else style) for text, style in head]
        sides = [side for side in (change.before, change.after) if side is not None]
        sizes = [found[1] for side in sides if (found := _SIZE_AND_DIGEST.fullmatch(side))]
        if sizes and len(sizes) == len(sides):
            text = " to ".join(dict.fromkeys(format_bytes(int(size)) for size in sizes))
            return [[*head, (f": {text}", "muted")]]
        if len(sides) == 2:
            return [head, *(line for line in body if text_of(line)[0] in "+-\\")]
        if len(body) == 1 and "\n" not in (change.before or change.after or ""):
            return [[*head, (f": {text_of(body[0])[1:]}", "muted")]]  # such as "a directory"
        has_room = len(body) == 1 or len(self._changed) <= _FEW_TASKS or self._for_review
        if body and (is_brief or not has_room):
            self._layout.is_shortened = True
            return [[*head, (f": {pluralize(len(body), 'line')}", "muted")]]
        return [head, *body]

    def _short(self, line: Parts) -> Parts:
        if len(line[0][0]) <= _MAX_LINE_CHARS:
            return line
        self._layout.is_shortened = True
        return [(f"{line[0][0][:_MAX_LINE_CHARS]}...", line[0][1]), *line[1:]]

    def _deletions(self, task: UserTask) -> list[Parts]:
        """Count deletions on all machines, so that none hides in a diff that is not shown."""
        counts: Counter[str] = Counter()
        for group in task.groups:
            counts += Counter(dict.fromkeys(group.targets, group.deletions))
        if not counts or (
            len(task.groups) == 1 and _sign(task) == "-" and max(counts.values()) == 1
        ):
            return []
        may = any(group.outlook.waits_for for group in task.groups)
        text = pluralize(counts.total(), "possible deletion" if may else "deletion")
        if len(task.targets) > 1:
            text += f" in all, on {self._layout.names(sorted(counts), 3)}"
        return self._layout.wrap(text, "error")


def _message(group: Difference) -> str:
    """Return what a task says that it does. For a command, that may be just its output."""
    is_command = group.module in ("shell", "powershell")
    is_telling = group.message.startswith(("would ", "ran ")) or NOT_CHECKED_YET in group.message
    return one_line(group.message) if is_telling or not is_command else ""


def _sign(task: UserTask) -> str:
    signs = {group.sign for group in task.groups}
    return signs.pop() if len(signs) == 1 else "~"


def _may_delete(group: Difference) -> bool:
    return bool(group.deletions or group.outlook.may_delete)


def _indented(lines: list[Parts]) -> list[Parts]:
    return [[(INDENT, ""), *line] for line in lines if line]
