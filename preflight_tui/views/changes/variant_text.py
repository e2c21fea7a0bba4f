"""Say how machines depart from a task's usual change, for the report, Markdown and the review.

``variants.py`` defines facts and variants, and makes the :class:`Comparison` that this file words.
The *usual* change is the one that most machines have. Each other variant is listed with its own
change. If that is long, it is listed with only the facts that it has in addition (``with``), and
the usual facts that it is missing (``without``).
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterable, Sequence
from typing import NamedTuple

from preflight_tui.views.changes.blocks import NOT_COMPARED, is_described
from preflight_tui.views.changes.diff import around_difference, short_digest, visible_edit
from preflight_tui.views.changes.differences import UserTask
from preflight_tui.views.changes.odd_words import Phrase, position_of
from preflight_tui.views.changes.variants import Comparison, Fact, Variant, split_path
from preflight_tui.views.text.parts import Parts
from preflight_tui.views.text.sanitize import one_line, plain
from preflight_tui.views.text.wording import join_names, pluralize

_EDIT_STYLES = {"+": "ok", "-": "error"}
_PLACE_CHARS = 20
_MIN_CHARS = 34
_MAX_OWN_LINES = 5  # in a longer diff, the odd line would have to be searched for
_NEARBY = 8  # facts with which a long one is compared, to cut it where it differs

# The sort key that keeps the lines about one file together. See ``_section``.
_Section = tuple[bool, int, bool, str, bool, bool]


class Room(NamedTuple):
    """How much to show: variants, facts that each has or lacks, names, characters of a fact."""

    variants: int
    facts: int
    names: int
    chars: int
    with_own_values: bool = False
    """Whether to show even the differences that all machines have."""


def sample_note(comparison: Comparison) -> str:
    """Say whose change is shown, or return "" if all machines have exactly that one."""
    first, *rest = comparison.usual.machines
    if comparison.most_differ:
        return f"on {plain(first)}; {own_values_note(comparison)}"
    if comparison.has_hidden and rest:
        return f"on {plain(join_names([first, *rest], 1))}; {NOT_COMPARED}"
    if not comparison.is_exact:
        others = f"{len(rest)} more" if comparison.others else "the others"
        return f"on {plain(first)}; same change on {others}"
    return f"on {plain(join_names([first, *rest], 1))}" if comparison.others else ""


def own_values_note(comparison: Comparison) -> str:
    """Say that most machines differ, and whether there is anything to look at."""
    if not comparison.exceptions and comparison.has_hidden:
        return NOT_COMPARED
    if not comparison.exceptions:
        who = "each has its" if comparison.all_differ else "most have their"
        return f"{who} own values, none stands out"
    who = f"all {len(comparison.others) + 1}" if comparison.all_differ else "most"
    return f"{who} machines differ"


def exception_lines(comparison: Comparison, room: Room) -> list[Parts]:
    """Name the machines that differ, each with its own change or with how that departs."""
    others = comparison.others if room.with_own_values else comparison.exceptions
    count = min(len(others), room.variants)
    lines: list[Parts] = []
    for variant in others[:count]:
        lines.append([(f"{who_differs(variant.machines, room.names)}:", "warning")])
        if is_shown_whole(variant, room):
            lines += _own_lines(variant, room)
        else:
            lines += departure_lines(comparison, variant, room)
    if rest := others[count:]:
        machines = [machine for variant in rest for machine in variant.machines]
        text = who_differs(machines, room.names) + (" too" if count else "")
        if deletions := sum(len(each.extra_deletions) * len(each.machines) for each in rest):
            text += f", with {pluralize(deletions, 'other deletion')}"
        lines.append([(text, "warning")])
    return lines


def deletion_total(task: UserTask, max_names: int) -> str:
    """Count a task's deletions on all its machines, or return "" if it has none."""
    groups = [group for group in task.groups if group.deletions]
    if is_described(task):  # its blocks name all that it removes, except in a large folder
        groups = [group for group in groups if group.module == "sync"]
    if not groups:
        return ""
    count = sum(group.deletions * len(group.targets) for group in groups)
    may = any(group.outlook.waits_for for group in groups)
    text = pluralize(count, "possible deletion" if may else "deletion")
    if any(group.may_delete_more for group in groups):
        text = f"at least {text}"
    if len(task.targets) > 1:
        machines = sorted({machine for group in groups for machine in group.targets})
        text += f" in all, on {plain(join_names(machines, max_names))}"
    return text


def who_differs(machines: Sequence[str], max_names: int) -> str:
    verb = "differs" if len(machines) == 1 else "differ"
    return f"{plain(join_names(machines, max_names))} {verb}"


def is_shown_whole(variant: Variant, room: Room) -> bool:
    """Return whether a variant's change is short, and fits into the room.

    Among a machine's own values, the odd line would not stand out.
    """
    return not variant.own_values and len(variant.facts) <= min(_MAX_OWN_LINES, room.facts + 1)


def _own_lines(variant: Variant, room: Room) -> list[Parts]:
    """List a variant's whole change. What the usual change has too is dimmed."""
    steps = {group.task: group.own_name for group in variant.sample}
    nearby = [fact.text for fact in variant.missing[:_NEARBY]]
    lines: list[Parts] = []
    for fact in sorted(variant.facts, key=lambda fact: fact.kind != "deletion"):
        place = steps[fact.step] if len(steps) > 1 and not fact.path else ""
        parts = _fact(fact, place, nearby, variant.lacks, room.chars)
        if fact not in variant.extra:
            parts = [(text, "muted") for text, _ in parts]
        lines.append([("  ", ""), *parts])
    return lines


def departure_lines(comparison: Comparison, variant: Variant, room: Room) -> list[Parts]:
    """List what a variant has and lacks, with the usual fact after each of its own."""
    if not (variant.extra or variant.missing):
        return [[("  in the order of its changes", "")]]
    # If a whole file is missing, its lines need not be listed too.
    missing_files = {fact.path for fact in variant.missing if fact.kind == "file"}
    missing = [
        fact for fact in variant.missing if not (fact.is_content and fact.path in missing_files)
    ]
    extra = variant.extra
    if not room.with_own_values:
        extra = [fact for fact in extra if fact not in variant.own_values]
        missing = [fact for fact in missing if fact not in variant.own_values]
    named = {fact.path for fact in extra if fact.kind == "file"}
    steps = {group.task: group.own_name for group in [*comparison.usual.sample, *variant.sample]}
    nearby = [fact.text for fact in [*extra[:_NEARBY], *missing[:_NEARBY]]]

    # Each line is numbered within its section, separately for each label. Sorting by section and
    # number then puts the variant's first fact next to the usual first fact, and so on.
    lines: list[tuple[_Section, int, Parts]] = []
    for label, facts in (("with", extra), ("without", missing)):
        shown = _most_telling(facts, room.facts)
        counts: Counter[_Section] = Counter()
        for fact in shown:
            place = ""
            if comparison.has_many_places and fact.path not in named:
                _, place = split_path(fact.path)
                if not place and len(steps) > 1:
                    place = steps[fact.step]
            text = _fact(fact, place, nearby, variant.lacks, room.chars)
            section = _section(fact, list(steps))
            counts[section] += 1
            lines.append((section, counts[section], [(f"  {label:<8}", "muted"), *text]))
        more = len(facts) - len(shown)
        if more:
            _, _, last_line = max(lines[-len(shown) :], key=lambda line: line[:2])
            last_line.append((f"  (+{more} more)", "muted"))
    return [parts for _, _, parts in sorted(lines, key=lambda line: line[:2])]


def _section(fact: Fact, steps: Sequence[str]) -> _Section:
    """Sort deletions first, and the rest by step and file, with old lines before new ones."""
    return (
        fact.kind != "deletion",
        steps.index(fact.step),
        not fact.path,
        split_path(fact.path)[1],
        fact.kind != "file",
        not fact.is_old_line,
    )


def _most_telling(facts: Sequence[Fact], limit: int) -> Sequence[Fact]:
    """If not all facts fit, leave out the old lines of a file first."""
    ranked = sorted(range(len(facts)), key=lambda at: facts[at].is_old_line)
    return [facts[at] for at in sorted(ranked[:limit])]


def _fact(
    fact: Fact, place: str, nearby: Sequence[str], lacks: Sequence[Phrase], chars: int
) -> Parts:
    """Format one fact in about ``chars`` characters. ``place`` is its file or step, or "".

    A long fact is cut around the words in ``lacks``, or where it differs from the ``nearby`` facts.
    """
    if fact.kind in ("file", "deletion"):
        style = "error" if fact.kind == "deletion" else "muted"
        return [
            (_end_of(plain(fact.path), chars - len(fact.text) - 2), ""),
            (f"  {fact.text}", style),
        ]
    prefix = f"{_end_of(one_line(place), _PLACE_CHARS)}: " if place else ""
    chars = max(_MIN_CHARS, chars - len(prefix))
    if fact.kind == "note":
        others = (one_line(text) for text in nearby if text != fact.text)
        return [(prefix, "muted"), (_cut(one_line(fact.text), others, lacks, chars), "")]
    if fact.is_digest:  # with a sign, a size would look like a negative number
        text = f"{'old' if fact.is_old_line else 'new'} content: {short_digest(fact.text[1:])}"
        return [(prefix, "muted"), (_cut(text, (), (), chars), _EDIT_STYLES[fact.text[0]])]
    sign, others = fact.text[0], (visible_edit(text)[1:] for text in nearby if text != fact.text)
    text = _cut(visible_edit(fact.text)[1:], others, lacks, chars - 1)
    return [(prefix, "muted"), (sign + text, _EDIT_STYLES[sign])]


def _cut(text: str, others: Iterable[str], lacks: Sequence[Phrase], chars: int) -> str:
    """Cut a long text down to its odd words, since its first difference may be a harmless one."""
    position = position_of(lacks, text)
    return around_difference(text, others if position is None else [text[:position]], chars)


def _end_of(text: str, chars: int) -> str:
    return text if len(text) <= chars else f"...{text[3 - chars :]}"
