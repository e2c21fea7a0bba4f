"""Run each benchmark at a small size, so that it keeps working. No time is judged."""

import re
import sys
from pathlib import Path

import pytest

from tests.support.pages import ROOT

pytestmark = pytest.mark.xdist_group("debian13")

PREFLIGHT = Path(sys.executable).with_name("preflight")
SMALL_RUNS = {
    "ansible_plugin": "--steps 4 --machines 2 --fleet 2",
    "answers": "--targets 4 --kilobytes 20 --rounds 1",
    "changes": "--days 8 --machines 3 --targets 2 --rounds 1",
    "delta": "--scale 0.02",
    "downtime": "",
    "everyday": "--scale 0.001",
    "extensions": "--items 3 --tasks 3 --rounds 1",
    "fetch": "--files 20 --rounds 1",
    "fleet": "--only preflight-tui --workloads mixed --targets 2 --delays 0 --rounds 1",
    "flood": ". 1000",
    "forward": "--megabytes 2 --requests 20 --rounds 1",
    "frame_size": "screenshots/wall.png x11",
    "gnome_capture": "1",
    "growth": "--scale 0.01",
    "halt": "--waiting 2",
    "handlers": "--files 3",
    "headless": "",
    "home": "5 2",
    "hostvars": ". 4",
    "journals": "--machines 2",
    "kiosk": "--only-edit",
    "kiosk_fleet": "--names 2 --runs 1",
    "many_folders": "--folders 20",
    "line_loops": "--unchanged 3 --checked 20 --applied 10",
    "lock": "--targets 2 --hold 3 --rounds 1",
    "masking": "3",
    "mixes": f"{PREFLIGHT} {PREFLIGHT} --targets 2 --rounds 1",
    "one_command": f"{PREFLIGHT} --targets 2 --delays 2 --rounds 1",
    "output_keys": "--targets 4 --lines 100",
    "page_keeper": "labwc",
    "page_refresh": "1",
    "picture": "--delay 20",
    "plugin_tasks": ". 2",
    "settings_files": "--megabytes 0.1",
    "small_files": "--files 20",
    "start": "1",
    "sync": "--scale 0.02 --rounds 1",
    "validate": ". 2",
    "watch_alert": "--targets 4 --hung 1 --off 1 --every 10 --concurrency 4",
    "watch_cost": "1 --only-now",
    "windows_messages": "settings",
    "wire": "",
}
"""The arguments of each benchmark. Where one needs an older checkout, it gets this one."""


def test_each_benchmark_is_run_here_and_named_in_the_manual():
    files = {file.stem for file in Path(__file__).parent.glob("*.py")} - {Path(__file__).stem}
    manual = "".join(page.read_text("utf-8") for page in ROOT.glob("docs/**/*.md"))
    assert files == set(SMALL_RUNS)
    assert files == set(re.findall(r"tests[./]bench[./](\w+)", manual))
