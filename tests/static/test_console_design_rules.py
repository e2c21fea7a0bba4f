"""Design rules of the console that the type checker cannot enforce."""

from __future__ import annotations

import re
import subprocess
import sys
import unicodedata
from pathlib import Path

import pytest

from preflight_tui.views.plugins.processes import SYMBOLS
from preflight_tui.views.tasks.states import APPEARANCES

ROOT = Path(__file__).parents[2]
VIEWS = sorted((ROOT / "preflight_tui" / "views").rglob("*.py"))
PANES = sorted((ROOT / "preflight_tui" / "console" / "panes").glob("*.py"))
SCREENS = sorted((ROOT / "preflight_tui" / "console" / "screens").glob("*.py"))

# These widgets are too slow, pass control sequences through, or animate while idle.
BANNED = "RichLog Log DataTable LoadingIndicator Header Pretty ProgressBar"


@pytest.mark.parametrize("path", [*PANES, *SCREENS], ids=lambda path: path.name)
def test_no_banned_widget_is_used(path: Path) -> None:
    imported = re.findall(r"from textual\.widgets import ([\w, ]+)", path.read_text("utf-8"))
    names = {name.strip() for line in imported for name in line.split(",")}
    assert not names & set(BANNED.split())


@pytest.mark.parametrize("path", [*PANES, *SCREENS], ids=lambda path: path.name)
def test_no_pane_and_no_screen_talks_to_the_engine(path: Path) -> None:
    imported = re.findall(r"^from (preflight[\w.]*)", path.read_text("utf-8"), re.MULTILINE)
    for name in imported:
        assert name.startswith(("preflight_tui.", "preflight.events", "preflight.records")), name


def test_the_views_load_neither_textual_nor_rich() -> None:
    names = ",".join(
        ".".join(path.relative_to(ROOT).with_suffix("").parts)
        for path in VIEWS
        if path.stem != "__init__"
    )
    code = f"import sys,{names};print([m for m in sys.modules if m in ('textual','rich')])"
    done = subprocess.run([sys.executable, "-c", code], capture_output=True, text=True, check=True)
    assert done.stdout.strip() == "[]"


@pytest.mark.parametrize("path", [*VIEWS, *PANES, *SCREENS], ids=lambda path: path.name)
def test_views_and_panes_do_not_read_the_clock(path: Path) -> None:
    text = path.read_text("utf-8")
    assert not re.search(r"\btime\.(time|monotonic)\(|datetime\.now\(|\bsleep\(", text)


def test_every_symbol_is_one_cell_wide_everywhere_and_no_emoji() -> None:
    symbols = [appearance.symbol for appearance in APPEARANCES.values()] + [
        symbol for symbol, _ in SYMBOLS.values()
    ]
    for symbol in symbols:
        assert len(symbol) == 1
        assert unicodedata.east_asian_width(symbol) in ("N", "Na"), symbol
