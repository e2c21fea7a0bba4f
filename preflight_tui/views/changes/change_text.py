"""Word the changes of a run: each task once, with its machines and its diff.

The text report and the console's summary use :class:`ChangeText`. A task is shown in one of three
forms:

- *Blocks*, if it is a built-in action that describes its own changes (``blocks.py``).
- *In short*: the change that most machines have, cut to :class:`_Limits`, followed by how the other
  machines differ (``variants.py``).
- *In full*, with ``-v``: every distinct diff with its machines, after any blocks.

Code that leaves something out sets ``layout.is_shortened``, so that the report can say how to see
the details. Deletions are always counted, even if their diffs are not shown.
"""

from __future__ import annotations

from collections.abc import Sequence
from functools import cached_property
from itertools import groupby, islice, takewhile
from typing import TYPE_CHECKING, NamedTuple

from msgspec.structs import replace

from preflight.events import Change, Outlook
from preflight.text import format_bytes
from preflight_tui.views.changes.blocks import FEW_BLOCKS, block_sections, blocks_of, is_described
from preflight_tui.views.changes.diff import (
    around_difference,
    count_changes,
    diff_lines,
    with_short_digests,
)
from preflight_tui.views.changes.differences import Difference, Differences, UserTask
from preflight_tui.views.changes.outlook import (
    deleted_paths,
    detail_lines,
    headline,
    outlook_lines,
    preview_lines,
    without_advice,
)
from preflight_tui.views.changes.variant_text import (
    Room,
    deletion_total,
    exception_lines,
    sample_note,
)
from preflight_tui.views.changes.variants import Comparer
from preflight_tui.views.text.layout import INDENT, Layout, more_lines
from preflight_tui.views.text.parts import Parts, text_of
from preflight_tui.views.text.sanitize import one_line, plain, plain_lines
from preflight_tui.views.text.wording import pluralize

if TYPE_CHECKING:
    from preflight_tui.views.changes.script_listing import ScriptListing

_MANY_MACHINES = 50
_FEW_TASKS = 3  # a longer report only counts the lines of added and removed files

_STYLES = {"+": "ok", "-": "error", "~": "changed"}


class _Limits(NamedTuple):
    """How much of one task to show."""

    lines: int = 12
    run: int = 4  # lines that are added or removed together
    paths: int = 6
    chars: int = 156  # of a line: two rows of a terminal
    names: int = 12  # of machines
    deletions: int = 3  # examples
    exceptions: Room = Room(variants=4, facts=4, names=5, chars=130)


def _tight(lines: int, variants: int, facts: int) -> _Limits:
    exceptions = Room(variants, facts, names=2, chars=54)
    return _Limits(lines, run=1, paths=2, chars=76, names=2, deletions=1, exceptions=exceptions)


# The limits that ``lines_within`` tries in turn, until the changes fit.
_TIGHTER = (
    _Limits(lines=7, run=2, paths=4, chars=76, names=4, exceptions=Room(4, 3, 3, 54)),
    *(_tight(lines, variants=3, facts=2) for lines in (5, 4, 3, 2)),
    *(_tight(2, variants, facts=1) for variants in (2, 1)),
    *(_tight(1, variants, facts=1) for variants in (1, 0)),
)
_ALL_EXCEPTIONS = Room(variants=20, facts=20, names=12, chars=1000, with_own_values=True)


class ChangeText:
    """With ``for_review``, whole commands are shown, since the reader is about to approve them."""

    def __init__(self, differences: Differences, layout: Layout, *, for_review: bool) -> None:
        self._differences = differences
        self._layout = layout
        self._for_review = for_review
        self._limits = _Limits(exceptions=_ALL_EXCEPTIONS) if for_review else _Limits()
        self._comparer = Comparer(differences)
        groups = differences.groups()
        self._changed = differences.user_tasks(g for g in groups if g.is_change or g.waits)

    @property
    def is_one_for_a_fleet(self) -> bool:
        return len(self._changed) == 1 and len(self._changed[0].targets) >= _MANY_MACHINES

    def lines_within(self, rows: int) -> list[Parts]:
        """Shorten the diffs until they fit on a terminal. The exceptions are shortened last."""
        lines = self.lines()
        for limits in _TIGHTER:
            if self._layout.rows(lines) > rows:
                self._limits = limits
                lines = self.lines()
        return lines

    def lines(self) -> list[Parts]:
        lines = [line for task in self._changed for line in self._task(task, _sign(task))]
        listed = {task.key for task in self._changed}
        later: list[str] = []
        for task in self._differences.conditional_tasks():
            if self._layout.in_full or task.may_delete:
                lines += self._task(task, "?")
            elif task.key not in listed and (self._for_review or not task.is_action):
                later.append(task.name)
        if later:
            text = f"? May change as a result: {self._layout.names(later, 3)}"
            lines += self._layout.wrap(text, "muted", indent="")
        return lines

    def _task(self, task: UserTask, sign: str) -> list[Parts]:
        title = [(f"{sign} ", _STYLES.get(sign, "muted")), (plain(task.name), "bold")]
        heading = self._layout.heading(
            [*title, ("  on", "muted")], task.targets, self._limits.names
        )
        body = self._blocks(task)
        if self._layout.in_full:
            body += self._in_full(task)
        elif not body:
            body = self._in_short(task)
        if not body and sign == "?":
            body = self._layout.wrap("waits for the changes above")
        return heading + body + self._deletions(task, body)

    @cached_property
    def _listing(self) -> ScriptListing:
        from preflight_tui.views.changes.script_listing import ScriptListing  # only -v needs it

        return ScriptListing()

    def _in_full(self, task: UserTask) -> list[Parts]:
        """Show every distinct diff of each step, with the machines that have it."""
        lines: list[Parts] = []
        for variants in self._listing.of_task(task).steps:
            for group in variants:
                if task.is_action or len(variants) > 1:
                    label = f"{task.step_name(group)} on {', '.join(sorted(group.targets))}:"
                    lines += self._layout.wrap(plain(label.lstrip()), "bold", indent="  ")
                if group.has_no_diff and not group.outlook.intent:
                    finding = _finding(group) if task.is_action else ""
                    text = finding or self._message(group)
                    if text:
                        lines += self._layout.wrap(text)
                preview = outlook_lines(
                    group.changes, group.outlook, self._differences.name_of, whole_digests=True
                )
                lines += self._waiting_items(group) + _indented(preview)
        return lines

    def _in_short(self, task: UserTask) -> list[Parts]:
        """Show the usual change, and then how the other machines depart from it."""
        comparison = self._comparer.compare(task.groups)
        lines = [line for group in comparison.usual.sample for line in self._step(task, group)]
        lines = self._layout.cut(lines, self._limits.lines)
        if note := sample_note(comparison):
            self._layout.is_shortened = True
            if lines:
                lines = self._layout.with_note(lines, note)
        for packages in _recommended_packages(task):
            lines += self._layout.wrap(f"recommended, but left out: {packages}", "muted")
        return lines + _indented(exception_lines(comparison, self._limits.exceptions))

    def _blocks(self, task: UserTask) -> list[Parts]:
        """Show an action's own description, if it has one."""
        layout, limits = self._layout, self._limits
        blocks = blocks_of(task, self._differences)
        if layout.in_full:
            shown = block_sections(blocks)
        else:
            layout.is_shortened |= bool(blocks)
            shown = block_sections(blocks, FEW_BLOCKS, limits.paths, limits.names)
        lines: list[Parts] = []
        for heading, body in shown:
            lines += layout.wrap(heading, "bold", indent="  ") if heading else []
            for line in body:
                lines += layout.wrap(*line[0]) if len(line) == 1 else _indented([line])
        return lines

    def _step(self, task: UserTask, group: Difference) -> list[Parts]:
        """Show one step in short: what it does or waits for, its command, and then its diffs."""
        layout, outlook = self._layout, self._differences.outlook_of(group)
        waits = headline(outlook, self._differences.name_of)
        if not self._for_review and (script := _script_lines(group)):
            code = _indented([[(line, "")] for line in script])
            return layout.wrap(
                f"{self._message(group)}{'; the first would run' if group.items else ''}:"
            ) + layout.cut(code, self._limits.run)
        lines: list[Parts] = []
        if outlook.behind_links or outlook.may_delete:
            lines += layout.wrap(waits, "changed")
        elif group.has_no_diff and (text := self._summary(task, group)):
            lines += layout.wrap(text)
        if group.waits and group.error_so_far:
            brief = group.error_cause if task.is_action else ""  # its command is not the user's
            cause = plain_lines(brief or group.error_so_far)[0]
            text = f"waits for earlier changes. Without them: {without_advice(cause)}"
            lines += layout.wrap(text, "changed")
        if (self._for_review or not lines) and group.has_no_diff and not task.is_action:
            lines += _indented([[(line, "")] for line in detail_lines(outlook)])
        elif outlook.details and group.has_no_diff:
            layout.is_shortened = True
        lines += self._waiting_items(group) + self._step_diffs(task, group, outlook)
        return lines + _indented(preview_lines([], outlook))

    def _waiting_items(self, group: Difference) -> list[Parts]:
        note = group.waiting_items
        return self._layout.wrap(one_line(note), "changed") if note else []

    def _step_diffs(self, task: UserTask, group: Difference, outlook: Outlook) -> list[Parts]:
        """Show the diffs of a step's first few paths, and count the others."""
        layout = self._layout
        changes = () if outlook.behind_links else group.changes
        if task.is_action and group.module == "file" and group.sign == "+":  # our own content
            layout.is_shortened = True
            paths = dict.fromkeys(change.subject for change in changes)
            changes = [Change(path=path, after="") for path in paths]
        count = layout.allowed(len(changes), self._limits.paths)
        if count < len(changes):  # deletions matter most
            changes = sorted(changes, key=lambda change: change.after is not None)
        is_brief = task.is_action or len(changes) > 1
        lines: list[Parts] = []
        previous_folder = ""
        for change in changes[:count]:
            diff = _indented(self._diff(change, is_brief=is_brief))
            folder = change.subject.rpartition("/")[0]
            if folder and folder == previous_folder and layout.would_wrap(diff[0]):
                layout.is_shortened = True
                in_folder = replace(change, path=change.path.replace(folder, "…", 1))
                diff = _indented(self._diff(in_folder, is_brief=is_brief))
            previous_folder = folder
            lines += diff
        if count < len(changes):
            lines += layout.wrap(f"and {count_changes(changes[count:])} more", "muted")
        return lines

    def _summary(self, task: UserTask, group: Difference) -> str:
        """Say what a change without a diff does."""
        if not task.is_action:
            outlook = self._differences.outlook_of(group)
            return headline(outlook, self._differences.name_of) or self._message(group)
        if group.waits:  # often a step that only looks
            return ""
        return ": ".join(filter(None, [one_line(group.own_name), _finding(group)]))

    def _message(self, group: Difference) -> str:
        """Return what a task says that it does, unless that is just a command's output."""
        if group.items:
            items = f"for {self._layout.names(group.items, self._limits.paths)}"
            if not group.is_command or _script_lines(group):
                return items
            return f"{items}; the first {one_line(group.message)}"
        if _script_lines(group):
            return "would run"  # the details follow
        return "" if self._differences.is_apply and group.is_output else one_line(group.message)

    def _diff(self, change: Change, *, is_brief: bool) -> list[Parts]:
        """Return a path with the lines that differ."""
        head, *body = [line for line in diff_lines([change]) if line]
        head = [(text, "" if style == "bold" else style) for text, style in head]
        if change.sizes and not (change.lines and self._for_review):
            self._layout.is_shortened |= bool(change.lines)
            text = " to ".join(dict.fromkeys(map(format_bytes, change.sizes)))
            return [[*head, (f": {text}", "muted")]]
        self._layout.is_shortened |= with_short_digests(change) != change
        # An edit shows both sides. Everything below is about an added or a removed path.
        if None not in (change.before, change.after):
            return [head, *self._both_sides([line for line in body if text_of(line)[0] in "+-\\"])]
        body = [self._short(line) for line in body]
        if len(body) == 1 and "\n" not in (change.before or change.after or ""):
            return [[*head, (f": {text_of(body[0])[1:]}", "muted")]]  # such as "a directory"
        has_room = len(body) == 1 or len(self._changed) <= _FEW_TASKS or self._for_review
        if body and (is_brief or not has_room):
            self._layout.is_shortened = True
            return [[*head, (f": {pluralize(len(body), 'line')}", "muted")]]
        count = len(body) if self._for_review else self._layout.allowed(len(body), self._limits.run)
        more = more_lines(len(body) - count)
        return [head, *body[:count], *([more] if count < len(body) else [])]

    def _both_sides(self, body: list[Parts]) -> list[Parts]:
        """Shorten a diff so that neither its old nor its new lines crowd out the others."""
        runs = [list(run) for _, run in groupby(body, key=lambda line: text_of(line)[0])]
        first = [
            text_of(line)
            for run in runs[: self._limits.lines]
            for line in run[: self._limits.lines]
        ]
        lines: list[Parts] = []
        for run in runs:
            is_long = len(body) >= self._limits.lines
            count = self._layout.allowed(len(run), self._limits.run) if is_long else len(run)
            lines += [self._short(line, first) for line in run[:count]]
            lines += [more_lines(len(run) - count)] if run[count:] else []
        return lines

    def _short(self, line: Parts, diff: Sequence[str] = ()) -> Parts:
        """Cut a long line down to the place where it departs from the other side of its diff."""
        text, style = line[0]
        if len(text) <= self._limits.chars:
            return line
        self._layout.is_shortened = True
        others = (other[1:] for other in diff if other[0] != text[0])
        return [(text[0] + around_difference(text[1:], others, self._limits.chars - 1), style)]

    def _deletions(self, task: UserTask, shown: Sequence[Parts]) -> list[Parts]:
        """Count deletions on all machines, so that none hides in a diff that is not shown."""
        first, *more = task.groups
        text = deletion_total(task, len(task.targets) if self._layout.in_full else 3)
        if not text or (not more and _sign(task) == "-" and first.deletions == 1):
            return []
        is_listed = self._layout.in_full or is_described(task)
        if not is_listed and (paths := self._unlisted_deletions(task, shown)):
            text += f", such as {', '.join(paths)}"
        return self._layout.wrap(text, "error")

    def _unlisted_deletions(self, task: UserTask, shown: Sequence[Parts]) -> list[str]:
        """Return a few deleted paths that no line names, first those of the odd machines."""
        comparison = self._comparer.compare(task.groups)
        paths = [path for variant in comparison.others for path in variant.extra_deletions]
        for group in comparison.usual.sample:
            paths += sorted(deleted_paths(group.changes, group.outlook))
        listed = {text.strip().removeprefix("-") for line in shown for text, _ in line}
        unlisted = (path for path in dict.fromkeys(map(plain, paths)) if path not in listed)
        return list(islice(unlisted, self._limits.deletions))


def _finding(group: Difference) -> str:
    """Return what a step of a built-in action reports, without a path that its name has."""
    if group.items or group.is_command:
        return ""
    if not group.is_output:
        return one_line(group.message)
    subject, _, rest = group.message.partition(": ")  # a script prints "FOLDER: finding"
    return one_line(rest if rest and group.own_name.endswith(f" {subject}") else group.message)


def _recommended_packages(task: UserTask) -> list[str]:
    """Return the lists of packages that apt has left out. A built-in action needs none of them."""
    lists = (
        one_line(group.message_facts.left_out)
        for group in task.groups
        if not (task.is_action or group.has_no_diff)
    )
    return list(dict.fromkeys(filter(None, lists)))


def _script_lines(group: Difference) -> list[str]:
    """Return a script of several lines, which the task's message joins into one."""
    details = detail_lines(group.outlook)
    if "script:" not in details or group.message_facts.outcome != "would_run" or group.may_delete:
        return []
    rest = filter(None, details[details.index("script:") + 1 :])
    return list(takewhile(lambda line: line.startswith(" "), rest))


def _sign(task: UserTask) -> str:
    """Return ``+`` if a task only adds, ``-`` if it only removes, ``?`` if it waits, else ``~``."""
    signs = {group.sign for group in task.groups if group.is_change} or {"?"}
    if is_described(task):  # "-" would read as if all that it has set up were removed
        return "~"
    return signs.pop() if len(signs) == 1 else "~"


def _indented(lines: list[Parts]) -> list[Parts]:
    return [[(INDENT, ""), *line] for line in lines if line]
