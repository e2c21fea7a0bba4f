"""Render a target's tasks and their enclosing actions as a tree."""

from __future__ import annotations

from preflight_tui.views.run_screens.detail import glyph
from preflight_tui.views.store import Store
from preflight_tui.views.tasks.grid import Cell
from preflight_tui.views.tasks.outline import Branch
from preflight_tui.views.tasks.states import APPEARANCES, OPEN, RUNNING, State
from preflight_tui.views.text.cells import cell_width, fit_width, padded
from preflight_tui.views.text.clock import notable_duration
from preflight_tui.views.text.parts import LazyLines, Parts
from preflight_tui.views.text.reasons import explain
from preflight_tui.views.text.sanitize import plain

_SKIP_LABELS = {
    "tag-filtered": "tags",
    "when-condition-false": "when",
    "dependency-failed": "dependency",
    "action-failed": "action",
    "nothing-changed": "no change",
    "cannot-tell": "cannot tell",
    "not-applicable": "not for it",
    "not-approved": "not approved",
    "halted": "halted",
}
_NAME_WIDTH, _MODULE_WIDTH = 28, 14  # cells
_FIXED_WIDTH = 33  # cells used by the marker, number, module and duration
_INDENT = 2  # cells per nesting level


def task_lines(store: Store, number: int, width: int = 0) -> LazyLines:
    """Return the lazily built tree lines of a target. Names get the width that is left over."""
    grid, lines = store.grid, store.outline.lines
    longest_name, longest_module = 0, 0
    for node in lines:
        if node.action:
            name, module = (
                f"▸ {grid.action_on(number, node.action)}",
                grid.actions[node.action].uses,
            )
        else:
            task = grid.columns[node.columns.start]
            name, module = task.name, task.module
        longest_name = max(longest_name, _INDENT * node.depth + cell_width(name))
        longest_module = max(longest_module, cell_width(module))
    name_width, module_width = (
        min(longest_name, max(_NAME_WIDTH, width - _FIXED_WIDTH)),
        min(longest_module, _MODULE_WIDTH),
    )

    def line(index: int) -> Parts:
        branch = lines[index]
        render = _action_line if branch.action else _task_line
        return render(store, number, branch, name_width, module_width)

    return LazyLines(len(lines), line)


def _action_line(
    store: Store, number: int, branch: Branch, name_width: int, module_width: int
) -> Parts:
    grid = store.grid
    states = grid.cells[number][branch.columns.start : branch.columns.stop]
    finished = sum(state not in OPEN for state in states)
    sign = "▸" if branch.is_folded else "▾"
    name = f"{' ' * _INDENT * branch.depth}{sign} {grid.action_on(number, branch.action)}"
    builtin = store.outline.builtin_at(branch.columns.start)
    is_task = builtin is not None and builtin.action == branch.action
    position = f"{store.outline.number(branch.columns.start):02}" if is_task else ""
    uses = plain(grid.actions[branch.action].uses).removeprefix("preflight/")
    is_quiet = is_task and branch.is_folded and finished in (0, len(states))
    return [
        glyph(store.outline.state(number, branch.columns)) if branch.is_folded else (" ", ""),
        (_number(position, store), "muted"),
        (fit_width(name, name_width), "bold"),
        (f"  {padded(uses, module_width)}", "muted"),
        ("" if is_quiet else f"  {finished}/{len(states)}", "muted"),
    ]


def _skip_label(cell: Cell) -> str:
    """Say why a task was skipped. Any task that stops its target counts as a failed dependency."""
    if cell.reason == "dependency-failed" and cell.stopped_by:
        return "after cancel" if cell.stopped_by == "cancel" else "after error"
    return _SKIP_LABELS.get(cell.reason, explain(cell.reason))


def _number(text: str, store: Store) -> str:
    """Pad a task number to the width of the largest one."""
    return f" {text:>2} ".rjust(len(str(len(store.grid.columns))) + 2)


def _task_line(
    store: Store, number: int, branch: Branch, name_width: int, module_width: int
) -> Parts:
    grid, column = store.grid, branch.columns.start
    task, state = grid.columns[column], grid.state(number, column)
    cell = grid.details.get((number, column), Cell())
    style = ""
    if state in RUNNING:
        style = "bold"
    elif state is State.SKIPPED:
        style = "muted"
    name = " " * _INDENT * branch.depth + grid.name_on(number, column)
    position = "" if store.outline.builtin_at(column) else f"{store.outline.number(column):02}"
    parts: Parts = [
        glyph(state),
        (_number(position, store), "muted"),
        (fit_width(name, name_width), style),
        (f"  {padded(task.module, module_width)}", "muted"),
    ]
    if state in RUNNING:
        duration = store.clock.now() - cell.started_at
        done = f"  {cell.done}/{cell.total}" if cell.total else ""
        if cell.transfer:
            done += f"  {cell.transfer}"
        parts.append((f"  {notable_duration(duration)}{done}", APPEARANCES[state].style))
    elif cell.status:
        duration = notable_duration(cell.elapsed_ms / 1000)
        note = _skip_label(cell) if state is State.SKIPPED else duration
        parts.append((f"  {note}", "muted"))
    return parts
