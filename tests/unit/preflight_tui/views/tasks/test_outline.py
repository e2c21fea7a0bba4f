"""Folding actions in the task tree."""

from __future__ import annotations

from preflight.events import CancelRequested
from preflight_tui.views.run_screens.task_tree import task_lines
from preflight_tui.views.store import Store
from preflight_tui.views.tasks.states import State
from preflight_tui.views.text.parts import text_of
from tests.support.tree import tree
from tests.unit.preflight_tui.views.ci.test_store import store_from


def tree_lines(store: Store, row: int = 0) -> list[str]:
    return [text_of(line).rstrip() for line in task_lines(store, row)]


def test_an_action_folds_from_the_inside_and_unfolds_from_the_outside() -> None:
    store = store_from(tree("a", "b").lines)
    outline = store.outline
    assert tree_lines(store, 1) == [
        "∙ 01 first b       shell",
        "     ▾ Kiosk of b  kiosk         0/3",
        "∙ 02   folder b    shell",
        "       ▾ Player    media/player  0/2",
        "∙ 03     copy b    shell",
        "∙ 04     start b   shell",
        "∙ 05 last b        shell",
    ]
    assert outline.fold(3)
    assert [line.action for line in outline.lines] == ["", "kiosk", "", "kiosk/player", ""]
    assert outline.cells == [range(0, 1), range(1, 2), range(2, 4), range(4, 5)]
    assert outline.fold(3)
    assert outline.cells == [range(0, 1), range(1, 4), range(4, 5)]
    assert not outline.fold(3)
    assert (outline.cell_of(3), outline.line_of(3), outline.line_of(4)) == (1, 1, 2)
    outline.unfold(3)
    assert outline.cells[1:3] == [range(1, 2), range(2, 4)]
    outline.unfold(4)
    assert outline.is_plain


def test_folded_action_shows_its_highest_priority_state() -> None:
    scene = tree("a")
    store = store_from(scene.lines)
    store.outline.fold(-1)
    (_, span, _) = store.outline.cells
    assert store.outline.state(0, span) is State.PENDING
    scene.run("a", 1, "changed")
    scene.begin("a", 2)
    for begun, state, column in ((True, State.CHECKING, 2), (False, State.FAILED, 2)):
        if not begun:
            scene.end("a", 2, "failed")
            scene.run("a", 3, "skipped")
        store = store_from(scene.lines)
        assert store.outline.state(0, span) is state
        assert store.outline.column_in(0, span) == column


def test_navigation_skips_unfolded_action_lines() -> None:
    outline = store_from(tree("a").lines).outline
    assert outline.column_at(1, 0, 0) == 1  # down from the first task
    assert outline.column_at(1, 0, 1) == 0  # and up again
    assert outline.column_at(3, 0, 1) == 2


def test_cancelling_an_action_affects_only_its_tasks() -> None:
    scene = tree("a", "b")
    scene.begin("a", 1)
    scene.emit(CancelRequested(path="a/kiosk", by="operator", target="a", task="kiosk"))
    grid = store_from(scene.lines).grid
    assert [State(state).name for state in grid.cells[0]] == [
        *("PENDING", "CANCELLING", "CANCELLED", "CANCELLED", "PENDING")
    ]
    assert set(grid.cells[1]) == {State.PENDING}
    assert len(grid.columns) == 5
