"""Show the changes of a built-in action that describes them itself.

Machines with the same description share a *block*, and every other machine has its own. The report,
Markdown, the review, the summary, the output pane and the key ``d`` all show these lines.
"""

from __future__ import annotations

import sys
from collections.abc import Callable, Iterable, Iterator, Sequence
from typing import NamedTuple

from preflight_tui.views.changes.describers import DESCRIBERS
from preflight_tui.views.changes.description import Description, count_files
from preflight_tui.views.changes.differences import Difference, Differences, UserTask
from preflight_tui.views.text.parts import Parts
from preflight_tui.views.text.sanitize import one_line, plain
from preflight_tui.views.text.wording import join_names, pluralize

NOT_COMPARED = "hidden content is not compared"
FEW_BLOCKS = 3
_MAX_NAMES = 3


class Block(NamedTuple):
    machines: list[str]
    description: Description

    def lines(self, max_files: int = sys.maxsize) -> list[Parts]:
        lines = self.description.lines(max_files)
        if self.description.has_hidden and len(self.machines) > 1:
            lines.append([(f"({NOT_COMPARED})", "muted")])
        return lines


class Section(NamedTuple):
    """A block, or the sum of many. The only block of a task has no ``heading``."""

    heading: str
    lines: list[Parts]


def is_described(task: UserTask) -> bool:
    """Return whether a task is a built-in action with a change, and a description of its own."""
    return task.uses in DESCRIBERS and any(group.is_change for group in task.groups)


def blocks_of(task: UserTask, differences: Differences) -> list[Block]:
    """Return a task's blocks, the commonest first. It has none unless it ``is_described``."""
    if not is_described(task):
        return []
    groups: dict[str, list[Difference]] = {}
    for group in task.groups:
        for machine in group.targets:
            groups.setdefault(machine, []).append(group)
    machines: dict[Description, list[str]] = {}
    for machine in sorted(groups):
        steps = differences.steps_on(machine, task.key, groups[machine])
        machines.setdefault(DESCRIBERS[task.uses](steps), []).append(machine)
    blocks = (Block(names, description) for description, names in machines.items())
    return sorted(blocks, key=lambda block: -len(block.machines))


def machine_lines(
    machine: str, action: str, differences: Differences, max_files: int = sys.maxsize
) -> list[Parts]:
    """Return one machine's block for the action with that key, or nothing if it has none."""
    describe = DESCRIBERS.get(differences.uses(action))
    if describe is None:
        return []
    own = (group for group in differences.groups() if machine in group.targets)
    groups = [group for group in own if group.task.startswith(f"{action}/")]
    return describe(differences.steps_on(machine, action, groups)).lines(max_files)


def block_sections(
    blocks: Sequence[Block],
    max_blocks: int = sys.maxsize,
    max_files: int = sys.maxsize,
    max_names: int = sys.maxsize,
) -> list[Section]:
    """Return the first blocks, and the sum of the others. A sum never replaces just one."""
    if len(blocks) == 1:
        return [Section("", blocks[0].lines(max_files))]
    if len(blocks) == max_blocks + 1:
        max_blocks += 1
    result = [
        Section(f"on {plain(join_names(block.machines, max_names))}:", block.lines(max_files))
        for block in blocks[:max_blocks]
    ]
    if rest := blocks[max_blocks:]:
        count = sum(len(block.machines) for block in rest)
        heading = f"on {count} {'more ' if result else ''}machines, summed up:"
        result.append(Section(heading, [[(one_line(text), style)] for text, style in _sum(rest)]))
    return result


def in_one_line(blocks: Sequence[Block]) -> tuple[str, bool]:
    """Summarise blocks for one row of a list. Also return whether the row has a warning."""
    each = [block.description for block in blocks]
    warnings = list(dict.fromkeys(text for own in each for text in own.warnings))
    if len(each) == 1:
        texts = [line[0][0] for line in each[0]._replace(warnings=()).lines(1)]
    else:
        names = list(dict.fromkeys(setting.name for own in each for setting in own.settings))
        if files := sum(_file_count(block) for block in blocks):
            names.append(pluralize(files, "file"))
        texts = [": ".join(filter(None, [f"{len(each)} different changes", ", ".join(names)]))]
    return one_line("; ".join([*warnings, *texts])), bool(warnings)


def _sum(blocks: Sequence[Block]) -> Iterator[tuple[str, str]]:
    """Summarise many blocks as texts with their styles.

    Only the names of files, and the values of settings that differ between blocks, are left out.
    """

    def with_machines(texts: Callable[[Description], Iterable[str]]) -> Iterator[str]:
        """Yield each distinct text of the blocks, followed by the machines that have it."""
        machines: dict[str, list[str]] = {}
        for block in blocks:
            for text in filter(None, texts(block.description)):
                machines.setdefault(text, []).extend(block.machines)
        for text, names in machines.items():
            yield f"{text} (on {join_names(sorted(names), _MAX_NAMES)})"

    values: dict[str, str] = {}
    for name, text in (setting for block in blocks for setting in block.description.settings):
        if values.setdefault(name, text) != text:
            values[name] = "various changes"
    settings = with_machines(lambda own: (f"{name}: {values[name]}" for name, _ in own.settings))
    yield from ((text, "") for text in settings)
    yield from ((text, "warning") for text in with_machines(lambda own: own.warnings))
    yield from ((text, "") for text in with_machines(lambda own: own.notes))
    if total := sum(map(_file_count, blocks)):
        files = [file for machines, own in blocks for file in own.files * len(machines)]
        at_least = ", at least" if len(files) < total else ""
        yield f"{pluralize(total, 'file')}: {count_files(files)}{at_least}", ""
    yield from ((text, "error") for text in with_machines(_losses))
    yield from ((text, "muted") for text in with_machines(lambda own: [own.effect.rstrip(".")]))
    if any(block.description.has_hidden for block in blocks):
        yield f"({NOT_COMPARED})", "muted"


def _file_count(block: Block) -> int:
    return (len(block.description.files) + block.description.unlisted_files) * len(block.machines)


def _losses(description: Description) -> Iterator[str]:
    if any(file.sign == "-" and not file.kept for file in description.files):
        yield "files removed without a backup"
