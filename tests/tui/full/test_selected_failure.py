"""The expensive tests of ``../test_selected_failure.py``."""

from __future__ import annotations

import pytest

from preflight_tui.console.feed.feeds import MemoryRecord
from preflight_tui.views.logs.cause import CauseSearch
from preflight_tui.views.logs.log import LogReader
from preflight_tui.views.store import Store
from preflight_tui.views.text.clock import EngineClock
from tests.tui.harness import Opener
from tests.tui.test_reading_place import SMALL
from tests.tui.test_selected_failure import CAUSE, ENDED, ERROR, fail, printing, rows


async def test_the_row_the_details_and_the_output_have_the_cause(console: Opener) -> None:
    scene = printing(100)
    fail(scene)
    async with console(scene.lines, keys=("n",)) as ui:
        await ui.sees(f"01 Build: {CAUSE}", f"error      {ERROR}", f"err   ✗{CAUSE}", "frame 99")


@pytest.mark.parametrize(("after", "gap"), [(60, "… +57 "), (2000, "…     ")])
async def test_a_small_pane_has_the_cause_and_the_last_lines(
    console: Opener, after: int, gap: str
) -> None:
    scene = printing(after, machines=40)
    fail(scene)
    async with console(scene.lines, size=SMALL, keys=("n",)) as ui:
        await ui.sees(f"err   ✗{CAUSE}", " skipped")
        assert rows(ui) == [
            f"err   ✗{CAUSE}",
            f"{gap} frame {after - 3}",
            f"out    frame {after - 2}",
            f"out    frame {after - 1}",
            rows(ui)[4],
            f"error  {ENDED}",
        ]


async def test_a_cause_in_view_is_only_marked(console: Opener) -> None:
    scene = printing(5)
    fail(scene)
    async with console(scene.lines, size=SMALL, keys=("n", "2")) as ui:
        await ui.sees("apply  Build", f"err   ✗{CAUSE}", "out    frame 0", f"error  {CAUSE}")
        assert "skipped" not in ui.text


async def test_a_failure_does_not_move_an_operator_who_has_scrolled(console: Opener) -> None:
    scene = printing(100)
    async with console(scene.lines, size=SMALL, keys=("2", "pageup")) as ui:
        before = rows(ui)
        await ui.push(fail(scene))
        assert rows(ui) == before
        await ui.press("G")
        await ui.sees(f"✗{CAUSE}", "frame 99")


LONG = "cannot open " + "/very/long" * 30
WRAPPED = "Cannot find path '/srv/exhibit' because it does"


@pytest.mark.parametrize(
    ("lines", "error", "marked"),
    [
        ((CAUSE, "retrying", CAUSE, "Error"), ERROR, 2),
        ((f"  \x1b[31m{CAUSE}\x1b[0m", "1"), ERROR, 0),
        (("x", "make:\tno rule"), f"make:   no rule ({ENDED}); a hint", 1),
        ((LONG, "x"), f"{LONG[:199]}… ({ENDED})", 0),
        (("x", CAUSE), f"1 of 2 items failed; first: item 1: {ERROR}", 1),
        ((CAUSE, "last line"), f"{ERROR}\nlast line", 0),
        ((f"   | {WRAPPED}", "   | not exist."), f"{WRAPPED} not exist. ({ENDED})", 0),
        (("denied: token=abc", "bye"), f"denied: token=****** ({ENDED})", 0),
        (("", "the", "1"), "the disk is full\nfree some space", None),
    ],
    ids=["repeated", "coloured", "tab", "cut", "loop", "plugin", "wrapped", "hidden", "not quoted"],
)
def test_the_line_is_found_from_the_errors_text(
    lines: tuple[str, ...], error: str, marked: int | None
) -> None:
    scene, record, store = printing(600, lines=lines), MemoryRecord(), Store(EngineClock())
    fail(scene, error)
    for line in scene.lines:
        record.add(line)
        store.feed(line)
    reader = LogReader(record, store.log(("pc0", scene.tasks[0].key)))
    search = CauseSearch(reader, error, None)
    assert not search.done, "a long log is searched in slices"
    search.step(lambda: True)
    assert search.is_quoted == (marked is not None)
    assert search.line == (len(reader) - 2 if marked is None else 1 + marked)
