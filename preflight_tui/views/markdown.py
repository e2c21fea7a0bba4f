"""Render the result of a check as Markdown for a pull request."""

from __future__ import annotations

import re
import sys
from collections.abc import Iterator, Sequence
from itertools import accumulate
from typing import NamedTuple

from preflight.plan.review import NOT_CHECKED_YET
from preflight_tui.views.differences import Difference, Differences, UserTask
from preflight_tui.views.outlook import (
    NameOf,
    deletion_count,
    detail_lines,
    diff_caption,
    headline,
    preview_lines,
)
from preflight_tui.views.parts import text_of
from preflight_tui.views.sanitize import one_line, plain
from preflight_tui.views.script_listing import ScriptListing
from preflight_tui.views.warnings import RunWarning
from preflight_tui.views.wording import join_truncated, pluralize

_SPECIAL = re.compile(r"([\\`*_{}\[\]<>()#+.!|~&@:-])")

MAX_CHARS = 65_536
"""The longest comment that GitHub accepts."""
_CUT_CHARS = 60_000  # leaves room for what a CI job adds
_CUT_NOTICE = "\n**Shortened** to fit a comment. Add `-v` for the whole report.\n"

_LeftOut = Sequence[tuple[Sequence[str], Sequence[str]]]


class _Limits(NamedTuple):
    """How much to show: diffs of a task, lines of a diff, names in a list, characters in a line."""

    variants: int = sys.maxsize
    lines: int = sys.maxsize
    names: int = sys.maxsize
    chars: int = sys.maxsize
    idle_steps: bool = False
    """Whether to list the steps of a built-in action that change nothing now."""

    def targets(self, names: Sequence[str]) -> str:
        return escape(join_truncated(names, self.names))

    def line(self, text: str) -> str:
        return text if len(text) <= self.chars else f"{text[: self.chars]}…"

    def block(self, lines: Sequence[str], language: str = "") -> str:
        text = fenced("\n".join(map(self.line, lines[: self.lines])).rstrip(), language)
        more = len(lines) - self.lines
        return f"{text}\n\nand {pluralize(more, 'more line')}" if more > 0 else text


_CUTS = (_Limits(10, 200, 200, 1000), _Limits(1, 40, 20, 300), _Limits(1, 4, 5, 200))


def markdown(
    title: str,
    differences: Differences,
    warnings: Sequence[RunWarning] = (),
    *,
    totals: str = "",
    left_out: _LeftOut = (),
    in_full: bool = False,
) -> str:
    """Render the failed checks, warnings and changes.

    Unless ``in_full``, a report that would not fit a comment loses detail first, then its end.
    ``left_out`` pairs the names of tasks that did not run with their targets.
    """
    heading = f"## {escape(title[:1000])}\n" + (f"\n{totals}\n" if totals else "")
    last_line = f"\n{pluralize(len(warnings), 'warning')}\n" if warnings else ""
    sections = _sections(differences, warnings, left_out, _Limits(idle_steps=in_full))
    whole = "".join([heading, *sections, last_line])
    if in_full or len(whole) <= MAX_CHARS:
        return whole
    for limits in _CUTS:
        sections = _sections(differences, warnings, left_out, limits)
        if sum(map(len, sections)) <= _CUT_CHARS:
            break
    count = sum(end <= _CUT_CHARS for end in accumulate(map(len, sections)))
    if count < len(sections):
        sections[count:] = [f"\n**and {len(sections) - count} more**, for which there is no room\n"]
    return "".join([heading, _CUT_NOTICE, *sections, last_line])


def _sections(
    differences: Differences, warnings: Sequence[RunWarning], left_out: _LeftOut, limits: _Limits
) -> list[str]:
    label = "not completed" if differences.is_apply else "not checked"
    failures = [
        f"\n**{label}** on {limits.targets(names)}: {escape(limits.line(one_line(reason)))}\n"
        for reason, names in differences.failed_checks.items()
    ]
    label = "not run" if differences.is_apply else "not checked"
    failures += [
        f"\n**{label}** on {limits.targets(targets)}: {limits.targets(names)}\n"
        for names, targets in left_out
    ]
    name_of, listing = differences.name_of, ScriptListing()
    tasks = differences.user_tasks(each for each in differences.groups() if not each.is_conditional)
    tasks = [listing.of_task(task) for task in tasks]
    changes = ["\n".join(_task_lines(task, name_of, limits)) + "\n" for task in tasks]
    if conditional := [listing.of_task(task) for task in differences.conditional_tasks()]:
        changes.append("\nThese tasks change nothing now, but might after earlier ones:\n\n")
        changes += [
            item for task in conditional for item in _conditional_items(task, name_of, limits)
        ]
    if changes and differences.health_checks:
        names = ", ".join(map(escape, differences.health_checks))
        changes.append(f"\nThen these health checks run: {names}\n")
    if not (failures or changes or differences.is_apply):
        changes = ["\nNothing would change.\n"]
    return [*failures, *(_warning_text(warning, limits) for warning in warnings), *changes]


def not_checked_report(problems: Sequence[str]) -> str:
    """Explain why no check ran, since an empty comment would suggest that nothing changed."""
    return "\n".join(["**not checked**\n", *(f"- {escape(problem)}" for problem in problems)])


def escape(text: str) -> str:
    """Escape untrusted text so that Markdown displays it literally."""
    return _SPECIAL.sub(r"\\\1", plain(text))


def fenced(text: str, language: str = "") -> str:
    """Wrap text in a code fence that its content cannot close."""
    longest = max((len(run) for run in re.findall(r"`+", text)), default=0)
    fence = "`" * max(3, longest + 1)
    return f"{fence}{language}\n{text}\n{fence}"


def _warning_text(warning: RunWarning, limits: _Limits) -> str:
    targets = f" on {limits.targets(sorted(warning.targets))}" if warning.targets else ""
    text = ": ".join(
        filter(None, [warning.task_name, warning.shared_text, one_line(warning.detail)])
    )
    return f"\n**warning**{targets}: {escape(limits.line(text))}\n"


def _task_lines(task: UserTask, name_of: NameOf, limits: _Limits) -> Iterator[str]:
    yield f"\n**{escape(task.name)}** on {limits.targets(task.targets)}\n"
    for variants in task.steps:
        for group in variants[: limits.variants]:
            names = sorted(group.targets)
            place = f" on {limits.targets(names)}" if names != task.targets else ""
            if label := (escape(task.step_name(group)) + place).strip():
                yield f"\n*{label}*\n"
            yield from _group_lines(group, name_of, limits)
        if hidden := variants[limits.variants :]:
            yield f"\n{_not_shown(hidden, limits)}"


def _not_shown(groups: Sequence[Difference], limits: _Limits) -> str:
    names = sorted(name for group in groups for name in group.targets)
    deletions = sum(group.deletions * len(group.targets) for group in groups)
    text = f"It differs on {limits.targets(names)}"
    least = "at least " if any(group.may_delete_more for group in groups) else ""
    return f"{text}, with **{least}{pluralize(deletions, 'deletion')}**" if deletions else text


def _group_lines(group: Difference, name_of: NameOf, limits: _Limits) -> Iterator[str]:
    if text := headline(group.outlook, name_of):
        yield f"{escape(text)}\n"
        if NOT_CHECKED_YET in group.message:
            yield f"waits: {escape(one_line(group.message))}\n"
    elif group.has_no_diff and not (group.outlook.details or group.errors):
        if group.items:
            yield f"for {limits.targets(group.items)}:\n"
        if NOT_CHECKED_YET in group.message:
            yield f"waits: {escape(one_line(group.message))}"
        elif group.message:
            yield limits.block([one_line(group.message)])
    for error in group.errors[: limits.lines]:
        yield f"**error**, ignored: {escape(one_line(error))}\n"
    if details := detail_lines(group.outlook):
        yield limits.block(details) + "\n"
    if count := deletion_count(group.changes, group.outlook):
        yield f"**{count}**\n"
    if not group.has_no_diff and (caption := diff_caption(group.outlook, name_of)):
        yield f"{escape(caption)}\n"
    if preview := preview_lines(group.changes, group.outlook):
        yield limits.block([text_of(line) for line in preview], "diff")


def _conditional_items(task: UserTask, name_of: NameOf, limits: _Limits) -> Iterator[str]:
    if task.is_action and not (limits.idle_steps or any(group.may_delete for group in task.groups)):
        yield f"- **{escape(task.name)}** on {limits.targets(task.targets)}\n"
        return
    for variants in task.steps:
        for group in variants[: limits.variants]:
            yield _conditional_item(group, name_of, limits)
        if hidden := variants[limits.variants :]:
            yield f"- {_not_shown(hidden, limits)}\n"


def _conditional_item(group: Difference, name_of: NameOf, limits: _Limits) -> str:
    text = escape(headline(group.outlook, name_of))
    if group.outlook.deletes:
        paths = escape(join_truncated(group.outlook.deletes, limits.lines))
        text += f"; {deletion_count([], group.outlook)}: {paths}"
    if details := detail_lines(group.outlook):
        text += "\n\n" + limits.block(details) + "\n"
    return f"- **{escape(group.name)}** on {limits.targets(sorted(group.targets))}, {text}\n"
