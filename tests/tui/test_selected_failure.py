"""The selected failure shows its cause in its row, in the details and in the output."""

from __future__ import annotations

import pytest

from preflight.events.from_text.failures import error_parts
from preflight_tui.console.feed.feeds import MemoryRecord
from preflight_tui.demo.scene import Scene
from preflight_tui.views.logs.cause import CauseSearch
from preflight_tui.views.logs.log import LogReader
from preflight_tui.views.results.script_run import OneTask
from preflight_tui.views.run_screens.detail import cell_lines, status_text
from preflight_tui.views.store import Store
from preflight_tui.views.text.clock import EngineClock
from preflight_tui.views.text.parts import text_of
from tests.tui.harness import Console, Opener
from tests.tui.test_output import output_pane
from tests.tui.test_reading_place import SMALL, set_filter
from tests.unit.preflight_tui.views.ci.test_store import store_from

CAUSE = "Error: Cannot find module 'left-pad'"
ENDED = "the script ended with exit code 1"
ERROR = f"{CAUSE} ({ENDED})"


def printing(after: int, machines: int = 1, lines: tuple[str, ...] = (CAUSE,)) -> Scene:
    """The first machine has printed ``lines``, and ``after`` more lines."""
    scene = Scene()
    scene.start([f"pc{number}" for number in range(machines)], [("Build", "shell")])
    scene.contact("pc0")
    scene.begin("pc0", 0, "apply")
    scene.output("pc0", 0, *lines, stream="err")
    for first in range(0, after, 50):
        scene.output("pc0", 0, *(f"frame {at}" for at in range(first, min(after, first + 50))))
    return scene


def fail(scene: Scene, error: str = ERROR) -> list[bytes]:
    """Let the task fail, and return the new lines of the record."""
    known, parts = len(scene.lines), error_parts("module_error", error)
    scene.end("pc0", 0, "failed", reason="module_error", error=error, error_parts=parts)
    scene.close("pc0", "failed")
    return scene.lines[known:]


def rows(ui: Console) -> list[str]:
    pane = output_pane(ui)
    return [pane.render_line(y).text.rstrip() for y in range(pane.size.height)]


async def test_the_row_the_details_and_the_output_have_the_cause(console: Opener) -> None:
    scene = printing(100)
    fail(scene)
    async with console(scene.lines, keys=("n",)) as ui:
        await ui.sees(f"01 Build: {CAUSE}", f"error      {ERROR}", f"err   ✗{CAUSE}", "frame 99")


def test_the_details_begin_with_every_line_of_the_error() -> None:
    scene = printing(0)
    fail(scene, f"{ERROR}\nlast line")
    first, second, third, *_ = map(text_of, cell_lines(store_from(scene.lines), 0, 0))
    assert (first, second.strip(), third[:5]) == (f"error      {ERROR}", "last line", "state")


def test_the_row_of_a_one_off_command_has_the_cause_and_not_the_last_line() -> None:
    scene = printing(0)
    fail(scene)
    store = store_from(scene.lines)
    store.results.script, store.grid.rows[0].answer = OneTask(), "Node.js v20.20.2"
    assert status_text(store, 0)[0] == f"✗ {CAUSE}"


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


async def test_keys_and_clicks_act_on_what_is_displayed(console: Opener) -> None:
    scene = printing(100)
    fail(scene)
    async with console(scene.lines, size=SMALL, keys=("n", "2")) as ui:
        pane, before = output_pane(ui), rows(ui)
        assert pane.text.startswith(f"{CAUSE}\nframe ")
        await ui.press("up")
        assert rows(ui)[3:] == before[2:-1]
        assert CAUSE not in rows(ui)[0]
        await ui.press("G")
        await set_filter(ui, "frame")
        assert [row.split()[-1] for row in rows(ui)] == list(map(str, range(100)))[-len(before) :]
        await ui.press("escape")
        await ui.click(f"✗{CAUSE}")
        assert pane.text == CAUSE
        await ui.sees("out    frame 0")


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
