"""The progress of an upload, in the console and in text."""

import pytest

from preflight.events import TaskProgress, TransferProgress
from preflight_tui.command.shared.formats.event_text import TextView
from preflight_tui.demo.scene import Scene
from preflight_tui.views.run_screens.detail import status_text
from tests.unit.preflight_tui.views.ci.test_store import store_from


@pytest.mark.parametrize(
    ("remaining_s", "text"),
    [(75, "2.0 MB/s, 01:15 left"), (3700, "2.0 MB/s, 1:01:40 left"), (None, "stalled")],
)
def test_shows_bytes_rate_and_time_left(remaining_s, text):
    sizes = {"done_bytes": 1_500_000, "total_bytes": 10**9, "bytes_per_s": 2_000_000}
    event = TransferProgress(target="web", task="t01", path="/f", remaining_s=remaining_s, **sizes)
    scene, lines = Scene(), []
    scene.start(["web"], [("Films", "sync")])
    scene.contact("web")
    scene.begin("web", 0)
    scene.emit(event)
    assert status_text(store_from(scene.lines), 0)[0] == f"Films: 1.5 MB of 1.0 GB, {text}"
    view = TextView(lines.append)
    for _ in range(11):
        view(event)
    assert [line.partition("/f: ")[2] for line in lines] == [f"1.5 MB of 1.0 GB, {text}"] * 2


def test_log_ends_a_transfer_with_its_verification():
    sizes = {"done_bytes": 2000, "total_bytes": 2000, "bytes_per_s": 0}
    lines = []
    view = TextView(lines.append)
    for preparing in True, False, False:  # the last is another transfer to the same path
        view(TransferProgress(target="web", task="t01", path="/f", preparing=preparing, **sizes))
    assert [line.partition("kB of ")[2] for line in lines] == [
        "2.0 kB sent, verifying",
        "2.0 kB sent",
    ]


@pytest.mark.parametrize(
    ("total", "unit", "text"),
    [(2000, "bytes", "3 B of 2.0 kB"), (7, "films", "3 of 7 films"), (0, "", "3")],
)
def test_shows_plugin_progress(total, unit, text):
    event = TaskProgress(target="web", task="t01", done=3, total=total, plugin="cms", unit=unit)
    scene, lines = Scene(), []
    scene.start(["web"], [("Films", "cms")])
    scene.contact("web")
    scene.begin("web", 0)
    scene.emit(event)
    assert status_text(store_from(scene.lines), 0)[0] == f"Films: {text}"
    TextView(lines.append)(event)
    assert [line.partition("cms: ")[2] for line in lines] == [text]
