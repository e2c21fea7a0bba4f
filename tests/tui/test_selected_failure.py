"""The selected failure shows its cause in its row, in the details and in the output."""

from __future__ import annotations

from preflight.events.from_text.failures import error_parts
from preflight_tui.demo.scene import Scene
from preflight_tui.views.results.script_run import OneTask
from preflight_tui.views.run_screens.detail import cell_lines, status_text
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
