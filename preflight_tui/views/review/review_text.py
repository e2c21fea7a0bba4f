"""Text of the review screen: the changes found by a check, with checkboxes.

``console/screens/review.py`` calls :func:`entries` to build the list, :func:`lines` to draw it, and
:func:`detail` for the pane that shows the selected entry. An *entry* is a :class:`ReviewLine`. Its
checkbox selects its *groups*, each of which is one exact diff with its machines
(``changes/differences.py``). The list has these kinds of entry:

- A task or a built-in action, on all its machines.
- Nested below it, one *variant* (``changes/variants.py``) or *block* (``changes/blocks.py``), on
  only the machines that have it.
- "Only if needed", for all *conditional* tasks, which have nothing to do unless an earlier task
  changes something. Each of those tasks is nested below it.

The selection itself is stored in :class:`Differences`.
"""

from __future__ import annotations

import textwrap
from collections.abc import Iterable, Sequence
from typing import NamedTuple

from msgspec.structs import replace

from preflight_tui.views.changes.blocks import (
    FEW_BLOCKS,
    Block,
    block_sections,
    blocks_of,
    in_one_line,
)
from preflight_tui.views.changes.diff import diff_lines
from preflight_tui.views.changes.differences import Difference, Differences, UserTask, by_task
from preflight_tui.views.changes.outlook import headline, outlook_lines, task_list, waiting_text
from preflight_tui.views.changes.variant_text import (
    Room,
    departure_lines,
    exception_lines,
    is_shown_whole,
    own_values_note,
    sample_note,
    who_differs,
)
from preflight_tui.views.changes.variants import Comparer, Comparison, Variant
from preflight_tui.views.results.outcomes import Shortfall
from preflight_tui.views.results.warnings import RunWarning
from preflight_tui.views.text.cells import abbreviate, cell_width, fit_width
from preflight_tui.views.text.parts import LazyLines, Parts, text_of
from preflight_tui.views.text.sanitize import one_line, plain
from preflight_tui.views.text.wording import first_few, most_of, pluralize

_MAX_NAME_WIDTH = 32  # cells
_MAX_VARIANTS = 6  # lines below a task
_MAX_DIFFS = 20  # of an entry with several tasks
_MAX_NAMES = 3
_ROOM = Room(variants=8, facts=8, names=8, chars=1000)
_ONE_LINE = Room(variants=1, facts=1, names=1, chars=60)


class ReviewLine(NamedTuple):
    """A review line and the changes that it selects. ``nested`` nests it under a task's line."""

    groups: Sequence[Difference]
    nested: bool = False
    title: str = ""  # replaces the task's name if the groups belong to several tasks
    comparison: Comparison | None = None  # of the task or action
    variant: Variant | None = None  # of a nested line
    action: UserTask | None = None  # the built-in action whose steps it joins
    blocks: Sequence[Block] = ()  # in place of a comparison, if that action describes itself


def entries(comparer: Comparer, *, with_steps: bool = False) -> list[ReviewLine]:
    """Return one entry per task and, if its machines differ, one below it for each variant.

    Unless ``with_steps``, a built-in action is one task, which includes its conditional steps. The
    other conditional tasks come last, under one entry that selects them all.
    """
    differences = comparer.differences
    later = {task.key: task for task in differences.conditional_tasks()}
    result: list[ReviewLine] = []
    for task in differences.unconditional_tasks():
        if task.is_action and not with_steps:
            conditional = later.pop(task.key).groups if task.key in later else []
            entry = ReviewLine([*task.groups, *conditional], title=task.name, action=task)
            if blocks := blocks_of(task, differences):
                result += _with_blocks(entry._replace(blocks=blocks))
            else:
                result += _with_variants(entry, comparer.compare(task.groups))
        else:
            for groups in task.steps:
                result += _with_variants(ReviewLine(groups), comparer.compare(groups))
    if later:
        groups = [group for task in later.values() for group in task.groups]
        result.append(ReviewLine(groups, title="Only if needed"))
        for task in later.values():
            title = task.name if task.is_action else ""
            comparison = None if title else comparer.compare(task.groups)
            result.append(ReviewLine(task.groups, nested=True, title=title, comparison=comparison))
    return result


def _with_variants(entry: ReviewLine, comparison: Comparison) -> list[ReviewLine]:
    """Follow an entry with its variants. Of many, only the most alarming get one."""
    entry = entry._replace(comparison=comparison)
    result = [entry]
    others = comparison.exceptions
    if len(others) >= _MAX_VARIANTS:
        others = [each for each in others if each.is_notable][: _MAX_VARIANTS - 1]
    if not others:
        return result
    for variant in (comparison.usual, *others):
        later = (group for group in entry.groups if group.is_conditional)
        groups = [*variant.groups, *_only_on(variant.machines, later)]
        result.append(entry._replace(groups=groups, nested=True, variant=variant))
    return result


def _with_blocks(entry: ReviewLine) -> list[ReviewLine]:
    """Follow an entry with a line for each of its first blocks, and one for all the others."""
    if len(entry.blocks) == 1:
        return [entry]
    result = [entry]
    blocks_by_line: list[Sequence[Block]] = [[block] for block in entry.blocks[:FEW_BLOCKS]]
    if len(entry.blocks) > FEW_BLOCKS:
        blocks_by_line.append(entry.blocks[FEW_BLOCKS:])
    for blocks in blocks_by_line:
        groups = _only_on([name for block in blocks for name in block.machines], entry.groups)
        result.append(entry._replace(groups=groups, nested=True, blocks=blocks))
    return result


def _only_on(machines: Iterable[str], groups: Iterable[Difference]) -> list[Difference]:
    """Return copies of ``groups`` that are limited to ``machines``, without the empty ones."""
    names, shares = set(machines), list[Difference]()
    for group in groups:
        if own := {name: seen for name, seen in group.targets.items() if name in names}:
            shares.append(replace(group, targets=own))
    return shares


def lines(differences: Differences, entries: Sequence[ReviewLine], width: int) -> Sequence[Parts]:
    """Return the lazily built lines for ``entries``."""
    names = {_label(entry) for entry in entries}
    longest = max((cell_width(plain(name)) for name in names), default=0)
    available = min(longest, _MAX_NAME_WIDTH, max(8, width // 3))
    return LazyLines(len(entries), lambda index: _line(differences, entries[index], available))


def first_warnings(warnings: Iterable[RunWarning], width: int) -> list[Parts]:
    """Return the warnings that the operator must read before approving anything."""
    texts = (f"warning: {plain(each.describe())}" for each in warnings if each.comes_first)
    return [
        [(line, "warning")]
        for text in texts
        for line in textwrap.wrap(text, max(1, width), break_on_hyphens=False)
    ]


def heading(differences: Differences) -> str:
    return "{} of {} changes selected".format(*differences.selected_changes())


def detail(
    entry: ReviewLine, comparer: Comparer, only: str = "", *, whole_digests: bool = False
) -> list[Parts]:
    """Return how an entry's machines differ and their usual diff, or the diff on ``only``."""
    differences = comparer.differences
    lines: list[Parts] = []
    if entry.blocks:
        return _block_detail(entry, differences, only, whole_digests=whole_digests)
    if only:
        groups = [group for group in entry.groups if only in group.targets]
        return _diffs(
            entry,
            groups if entry.action else groups[:_MAX_DIFFS],
            differences,
            whole_digests=whole_digests,
        )
    # A variant: how it differs from the usual change, and then the diff on its first machine.
    if entry.comparison and entry.variant:
        if entry.variant is not entry.comparison.usual:
            how = exception_lines(entry.comparison._replace(others=[entry.variant]), _ROOM)
            lines += how[:1] if is_shown_whole(entry.variant, _ROOM) else [*how, []]
        return lines + detail(
            entry, comparer, entry.variant.machines[0], whole_digests=whole_digests
        )
    tasks = [entry.action.groups] if entry.action else by_task(entry.groups)
    for groups in tasks[:_MAX_DIFFS]:
        comparison = comparer.compare(groups)
        if comparison.exceptions:
            lines += [*exception_lines(comparison, _ROOM), []]
        if note := sample_note(comparison):
            lines.append([(f"{note}:", "muted")])
        later = [g for g in entry.groups if g.is_conditional] if entry.action else []
        lines += _diffs(
            entry, [*comparison.usual.sample, *later], differences, whole_digests=whole_digests
        )
    if (more := len(tasks) - _MAX_DIFFS) > 0:
        lines.append([(f"and {more} more tasks: select one to see it", "muted")])
    return lines


def _block_detail(
    entry: ReviewLine, differences: Differences, only: str, *, whole_digests: bool
) -> list[Parts]:
    blocks, later = entry.blocks, [group for group in entry.groups if group.is_conditional]
    if only:
        blocks = [Block([only], block.description) for block in blocks if only in block.machines]
        later = _only_on([only], later)
    lines: list[Parts] = []
    for title, body in block_sections(
        blocks, 0 if entry.nested else FEW_BLOCKS, max_names=_ROOM.names
    ):
        lines += [[(title, "bold")], *body] if title else body
    return lines + _diffs(entry, later, differences, whole_digests=whole_digests)


def _diffs(
    entry: ReviewLine,
    groups: Sequence[Difference],
    differences: Differences,
    *,
    whole_digests: bool,
) -> list[Parts]:
    lines: list[Parts] = []
    for group in groups:
        if entry.action and group.is_conditional and not group.may_delete:
            continue
        if entry.title:
            lines.append([(plain(group.name), "bold")])
        if group.has_no_diff and not group.outlook.intent:
            lines.append(_instead_of_diff(group))
        lines += outlook_lines(
            group.changes,
            differences.outlook_of(group),
            differences.name_of,
            whole_digests=whole_digests,
        )
        lines += [[]] if lines and lines[-1] else []
    return lines


def _instead_of_diff(group: Difference) -> Parts:
    if group.outlook.details and group.message_facts.outcome == "would_run":
        return [("would run:", "muted")]  # the whole command follows, with its line breaks
    if group.error_so_far:
        return [(one_line(waiting_text(group.error_so_far)), "")]
    return [(one_line(group.message), "")] if group.message else [("no preview available", "muted")]


def consequence(differences: Differences, group: Difference) -> str:
    """Say what follows for a selected change from the earlier ones that are not selected."""
    outlook = group.outlook
    if group.is_conditional:
        return ""
    if missing := list(differences.unselected(group, outlook.needs)):
        effect = "skipped"
    elif missing := list(differences.unselected(group, [*outlook.builds_on, *outlook.waits_for])):
        effect = "skipped if it cannot run" if group.has_no_diff else "applied to what is there now"
    else:
        return ""
    return f"without {task_list(differences.folded(missing, group), differences.name_of)}: {effect}"


def consequences(differences: Differences) -> list[str]:
    """Return each distinct :func:`consequence` of the selection, with the name of its task."""
    texts: list[str] = []
    left_out: list[str] = []
    for task in differences.user_tasks(differences.groups()):
        found = dict.fromkeys(consequence(differences, group) for group in task.groups)
        texts += [f"{one_line(task.name)}, {text}" for text in found if text]
        left_out += [task.key] if any(map(differences.may_miss, task.groups)) else []
    if left_out:
        names = task_list(left_out, differences.name_of)
        texts.insert(0, f"Not selected, but may be needed afterwards: {names}")
    return texts


def target_names(entry: ReviewLine) -> list[str]:
    """Return the sorted names of an entry's targets."""
    return sorted({name for group in entry.groups for name in group.targets})


def short_names(names: Sequence[str], width: int) -> list[str]:
    """Abbreviate target names to fit beside a checkbox while keeping them distinct."""
    return abbreviate([plain(name) for name in names], width - 4)


def target_lines(differences: Differences, entry: ReviewLine, labels: Sequence[str]) -> list[Parts]:
    """Return a checkbox line for each of an entry's targets, labelled from ``labels``."""
    approvals: dict[str, list[bool]] = {}
    for group in entry.groups:
        for name in group.targets:
            approvals.setdefault(name, []).append(differences.is_approved(group, name))
    boxes = [_checkbox(sum(approved), len(approved)) for _, approved in sorted(approvals.items())]
    return [[(box, "key"), (f" {name}", "")] for box, name in zip(boxes, labels, strict=True)]


def failed_check_lines(shortfalls: Sequence[Shortfall], width: int) -> list[Parts]:
    """List the checks that failed, since they do not prove that nothing would change.

    Target names get at most 30% of ``width``, leaving space for the reason.
    """
    labels = abbreviate([_name_or_count(each.machines) for each in shortfalls], width * 3 // 10)
    return [
        [(f"not checked on {name}: ", "error"), (one_line(each.reason), "")]
        for name, each in zip(labels, shortfalls, strict=True)
    ]


def _line(differences: Differences, entry: ReviewLine, available: int) -> Parts:
    """Draw an entry: its checkbox, its number of machines, its name, and a summary or warning."""
    groups = entry.groups
    approved = sum(map(differences.approved_count, groups))
    total = sum(len(group.targets) for group in groups)
    effects = (consequence(differences, group) for group in groups)
    warning = next(filter(None, effects), "") or _departure(entry)
    if warning:
        summary, is_warning = warning, True
    elif entry.blocks:
        summary, is_warning = in_one_line(entry.blocks)
    else:
        summary, is_warning = _entry_summary(entry, differences), False
    changed = {name for group in groups if group.is_change for name in group.targets}
    count = f" {len(changed):>4} ", "bold"
    if not changed:  # not counted in the heading
        count = f"({len(target_names(entry))})".rjust(6), "muted"
    return [
        (_checkbox(approved, total), "key"),
        count,
        (f" {fit_width(plain(_label(entry)), available)}  ", ""),
        *_absentees(differences, entry),
        (f"  {summary}" if entry.nested else summary, "warning" if is_warning else "muted"),
    ]


def _departure(entry: ReviewLine) -> str:
    """Name the machines that differ on a task's line, and say how on a variant's line."""
    comparison, variant = entry.comparison, entry.variant
    if comparison is None or not comparison.others or variant is comparison.usual:
        return ""
    if variant is not None:
        return " ".join(text_of(departure_lines(comparison, variant, _ONE_LINE)[0]).split(None, 1))
    if comparison.most_differ:
        return own_values_note(comparison)
    return who_differs([name for each in comparison.others for name in each.machines], _MAX_NAMES)


def _absentees(differences: Differences, entry: ReviewLine) -> Parts:
    """Name the few machines that lack a change which the others have."""
    if not (entry.comparison or entry.blocks) or entry.nested:
        return []
    machines = entry.action.targets if entry.action else target_names(entry)
    but = most_of(machines, differences.fleet, _MAX_NAMES).exceptions
    return [(f"{plain(but)}  ", "warning")] if but else []


def _label(entry: ReviewLine) -> str:
    """Name an entry's task, or the targets of a variant that is listed under its task."""
    group = entry.groups[0]
    if entry.nested and not group.is_conditional:
        first, *others = target_names(entry)
        return f"{first} +{len(others)}" if others else first
    return entry.title or group.name


def _checkbox(approved: int, count: int) -> str:
    if not approved:
        return "[ ]"
    return "[x]" if approved == count else "[-]"


def _entry_summary(entry: ReviewLine, differences: Differences) -> str:
    """Summarise an entry's change in a few words. A task's summary is cached in its group."""
    group = entry.groups[0]
    if entry.action and entry.comparison:
        steps = (entry.variant or entry.comparison.usual).sample
        return one_line(first_few([step.own_name for step in steps], 2))
    if entry.title and entry.nested:
        return pluralize(len({group.task for group in entry.groups}), "step")
    if entry.title:
        return "nothing to do, unless earlier tasks change that"
    if entry.comparison is not None:
        group = (entry.variant or entry.comparison.usual).sample[0]
    if not group.summary:
        group.summary = headline(differences.outlook_of(group), differences.name_of)
    if not group.summary:
        group.summary = one_line(group.message) if group.has_no_diff else _diffstat(group)
    return group.summary


def _diffstat(group: Difference) -> str:
    lines = [text for parts in diff_lines(group.changes) for text, _ in parts[:1]]
    added, removed = (sum(line.startswith(sign) for line in lines) for sign in "+-")
    paths = first_few([change.path for change in group.changes], 1)
    return f"+{added} −{removed}  {plain(paths)}"


def _name_or_count(names: Sequence[str]) -> str:
    return plain(names[0]) if len(names) == 1 else f"{len(names)} machines"
