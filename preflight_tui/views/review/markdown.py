"""Render the result of a check as Markdown for a pull request.

``command/shared/formats/review.py`` calls :func:`markdown`. The report must fit into one GitHub
comment, so a report that is too long is rendered again with each of the tighter limits in
``_CUTS``. If it is still too long, whole sections are dropped from the end. Failures and warnings
come first, so they are dropped last.

Names and output come from playbooks and machines, so all such text must pass through :func:`escape`
or :func:`fenced`. ``changes/differences.py`` defines groups and conditional tasks.
"""

from __future__ import annotations

import re
import sys
from collections.abc import Iterator, Sequence
from functools import partial
from itertools import accumulate
from typing import TYPE_CHECKING, NamedTuple

from msgspec.structs import replace

from preflight_tui.views.changes.blocks import (
    FEW_BLOCKS,
    Block,
    block_sections,
    blocks_of,
    is_described,
)
from preflight_tui.views.changes.differences import Difference, Differences, UserTask
from preflight_tui.views.changes.outlook import (
    NameOf,
    deletion_count,
    detail_lines,
    diff_caption,
    headline,
    preview_lines,
    waiting_text,
)
from preflight_tui.views.changes.script_listing import ScriptListing
from preflight_tui.views.changes.variant_text import (
    Room,
    deletion_total,
    exception_lines,
    sample_note,
)
from preflight_tui.views.changes.variants import Comparer, Comparison
from preflight_tui.views.results.outcomes import FAILED, Shortfall
from preflight_tui.views.results.warnings import RunWarning
from preflight_tui.views.text.parts import text_of
from preflight_tui.views.text.sanitize import one_line, plain
from preflight_tui.views.text.wording import first_few, most_of, pluralize

if TYPE_CHECKING:
    from preflight_tui.views.results.answers import Answer

_SPECIAL = re.compile(r"([\\`*_{}\[\]<>()#+.!|~&@:-])")

MAX_CHARS = 65_536
"""The longest comment that GitHub accepts."""
_MAX_ODD_NAMES = 20
_CUT_CHARS = 60_000  # leaves room for what a CI job adds
_CUT_NOTICE = "\n**Shortened** to fit a comment. Add `-v` for the whole report.\n"

_LeftOut = Sequence[tuple[Sequence[str], Sequence[str]]]


class _Limits(NamedTuple):
    """How much to show: variants of a task, lines of a diff, names in a list, a line's length."""

    variants: int = 20
    lines: int = sys.maxsize
    names: int = sys.maxsize
    chars: int = sys.maxsize
    in_full: bool = False
    """Whether to list each distinct diff, and the steps of an action that change nothing now."""

    def targets(self, names: Sequence[str]) -> str:
        return escape(first_few(names, self.names))

    def machines(self, names: Sequence[str], fleet: Sequence[str]) -> str:
        most = "" if self.in_full else most_of(names, fleet, self.names).text
        return escape(most) or self.targets(names)

    def exceptions(self, comparison: Comparison) -> str:
        room = Room(self.variants, self.lines, min(self.names, _MAX_ODD_NAMES), self.chars)
        return fenced("\n".join(map(text_of, exception_lines(comparison, room))))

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
    shortfalls: Sequence[Shortfall] = (),
    left_out: _LeftOut = (),
    errors: Sequence[str] = (),
    answers: Sequence[Answer] | None = None,
    in_full: bool = False,
) -> str:
    """Render the failed checks, warnings and changes.

    Unless ``in_full``, a report that would not fit a comment loses detail first, then its end.
    ``left_out`` pairs the names of tasks that did not run with their targets. ``errors`` have
    failed the run, but no machine. The ``answers`` to a command take the place of the changes.
    """
    heading = f"## {escape(title[:1000])}\n" + (f"\n{totals}\n" if totals else "")
    last_line = f"\n{pluralize(len(warnings), 'warning')}\n" if warnings else ""
    comparer = Comparer(differences)
    sections_within = partial(_sections, comparer, warnings, shortfalls, left_out, errors, answers)
    sections = sections_within(_Limits(in_full=in_full))
    whole = "".join([heading, *sections, last_line])
    if in_full or len(whole) <= MAX_CHARS:
        return whole
    for limits in _CUTS:
        sections = sections_within(limits)
        if sum(map(len, sections)) <= _CUT_CHARS:
            break
    count = sum(end <= _CUT_CHARS for end in accumulate(map(len, sections)))
    if count < len(sections):
        sections[count:] = [f"\n**and {len(sections) - count} more**, for which there is no room\n"]
    return "".join([heading, _CUT_NOTICE, *sections, last_line])


def _sections(
    comparer: Comparer,
    warnings: Sequence[RunWarning],
    shortfalls: Sequence[Shortfall],
    left_out: _LeftOut,
    errors: Sequence[str],
    answers: Sequence[Answer] | None,
    limits: _Limits,
) -> list[str]:
    """Return the failures, the warnings and the changes, as pieces that can be dropped whole."""
    differences = comparer.differences
    label = "not completed" if differences.is_apply else "not checked"
    failures = [
        f"\n**{FAILED.word if each.is_failure else label}** on {limits.targets(each.machines)}: "
        f"{escape(limits.line(one_line(each.reason)))}\n"
        for each in shortfalls
    ]
    label = "not run" if differences.is_apply else "not checked"
    failures += [
        f"\n**{label}** on {limits.targets(targets)}: {limits.targets(names)}\n"
        for names, targets in left_out
    ]
    failures += [f"\n**error**: {escape(limits.line(one_line(error)))}\n" for error in errors]
    troubles = [*failures, *(_warning_text(warning, limits) for warning in warnings)]
    if answers is not None:
        return [*troubles, *_answer_sections(answers, limits)]
    listing = ScriptListing()
    tasks = differences.unconditional_tasks()
    changes = ["\n".join(_task_lines(task, comparer, listing, limits)) + "\n" for task in tasks]
    # An action that describes its own changes is not listed again for its conditional steps, unless
    # they may delete something.
    listed = set[str]() if limits.in_full else {task.key for task in tasks if is_described(task)}
    later = differences.conditional_tasks()
    if conditional := [task for task in later if task.key not in listed or task.may_delete]:
        changes.append("\nThese tasks change nothing now, but might after earlier ones:\n\n")
        for task in conditional:
            changes += _conditional_items(task, comparer, listing, limits)
    if changes and differences.health_checks:
        names = ", ".join(map(escape, differences.health_checks))
        changes.append(f"\nThen these health checks run: {names}\n")
    if not (failures or changes or differences.is_apply):
        changes = ["\nNothing would change.\n"]
    return [*troubles, *changes]


def _answer_sections(answers: Sequence[Answer], limits: _Limits) -> Iterator[str]:
    from preflight_tui.views.results.answer_text import blocks_of as answer_blocks  # rarely needed

    for block in answer_blocks(answers, limits.lines):
        answer = block.answer
        remarks = "".join(f" ({remark})" for remark in (answer.ending, block.caveat) if remark)
        count, names = pluralize(len(answer.machines), "machine"), limits.targets(answer.machines)
        output = limits.block([text_of(line) for line in block.lines])
        yield f"\n**{count}**{remarks}: {names}\n\n{output}\n"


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


def _task_lines(
    task: UserTask, comparer: Comparer, listing: ScriptListing, limits: _Limits
) -> Iterator[str]:
    """Yield one task: with ``in_full`` every diff, or else the usual diff and its exceptions."""
    differences = comparer.differences
    yield f"\n**{escape(task.name)}** on {limits.machines(task.targets, differences.fleet)}\n"
    blocks = blocks_of(task, differences)
    yield from _block_lines(blocks, limits)
    if limits.in_full:
        for group in listing.of_task(task).groups:
            names = sorted(group.targets)
            place = f" on {limits.targets(names)}" if names != task.targets else ""
            if label := (escape(task.step_name(group)) + place).strip():
                yield f"\n*{label}*\n"
            yield from _group_lines(group, differences.name_of, limits)
        return
    if not blocks:
        comparison = comparer.compare(task.groups)
        if note := sample_note(comparison):
            yield f"\n*{escape(note)}*\n"
        for group in listing.of_task(task.with_only(comparison.usual.sample)).groups:
            if label := escape(task.step_name(group)):
                yield f"\n*{label}*\n"
            folded = replace(group, outlook=differences.outlook_of(group))
            yield from _group_lines(folded, differences.name_of, limits)
        if comparison.exceptions:
            yield f"\n{limits.exceptions(comparison)}"
    if len(task.targets) > 1 and (total := deletion_total(task, limits.names)):
        yield f"\n**{escape(total)}**"


def _block_lines(blocks: Sequence[Block], limits: _Limits) -> Iterator[str]:
    count = len(blocks) if limits.in_full else min(FEW_BLOCKS, limits.variants)
    for heading, lines in block_sections(blocks, count, limits.lines, limits.names):
        if heading:
            yield f"\n*{escape(heading)}*\n"
        yield fenced("\n".join(limits.line(text_of(line)) for line in lines), "diff")


def _group_lines(group: Difference, name_of: NameOf, limits: _Limits) -> Iterator[str]:
    """Yield what one step does or waits for, its errors, its command, and then its diff."""
    if text := headline(group.outlook, name_of):
        yield f"{escape(text)}\n"
        if group.error_so_far is not None:
            yield f"waits: {escape(one_line(waiting_text(group.error_so_far)))}\n"
    elif group.has_no_diff and not (group.outlook.details or group.errors):
        if group.items:
            yield f"for {limits.targets(group.items)}:\n"
        if group.error_so_far is not None:
            yield f"waits: {escape(one_line(waiting_text(group.error_so_far)))}"
        elif group.message:
            yield limits.block([one_line(group.message)])
    elif group.waiting_items:
        yield f"{escape(one_line(group.waiting_items))}\n"
    for error in group.errors[: limits.lines]:
        yield f"**error**, ignored: {escape(one_line(error))}\n"
    if details := detail_lines(group.outlook):
        yield limits.block(details) + "\n"
    if count := deletion_count(group.changes, group.outlook):
        yield f"**{count}**\n"
    if not group.has_no_diff and (caption := diff_caption(group.outlook, name_of)):
        yield f"{escape(caption)}\n"
    if preview := preview_lines(group.changes, group.outlook, whole_digests=limits.in_full):
        yield limits.block([text_of(line) for line in preview], "diff")


def _conditional_items(
    task: UserTask, comparer: Comparer, listing: ScriptListing, limits: _Limits
) -> Iterator[str]:
    """Yield the list items for a task that changes nothing now, but might after earlier tasks."""
    name_of = comparer.differences.name_of
    if limits.in_full:
        for group in listing.of_task(task).groups:
            yield _conditional_item(group, sorted(group.targets), name_of, limits)
    elif task.is_action and not task.may_delete:
        yield f"- **{escape(task.name)}** on {limits.targets(task.targets)}\n"
    else:
        comparison = comparer.compare(task.groups)
        for group in listing.of_task(task.with_only(comparison.usual.sample)).groups:
            yield _conditional_item(group, comparison.usual.machines, name_of, limits)
        if comparison.most_differ or not comparison.is_exact:
            yield f"  ({escape(sample_note(comparison))})\n"
        if comparison.exceptions:
            yield f"\n{limits.exceptions(comparison)}\n\n"


def _conditional_item(
    group: Difference, machines: Sequence[str], name_of: NameOf, limits: _Limits
) -> str:
    text = escape(headline(group.outlook, name_of))
    if group.outlook.deletes:
        paths = escape(first_few(group.outlook.deletes, limits.lines))
        text += f"; {deletion_count([], group.outlook)}: {paths}"
    if details := detail_lines(group.outlook):
        text += "\n\n" + limits.block(details) + "\n"
    return f"- **{escape(group.name)}** on {limits.targets(machines)}, {text}\n"
