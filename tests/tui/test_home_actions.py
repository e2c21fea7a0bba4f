"""Acting on, previewing and jumping to the things of a project."""

from __future__ import annotations

from pathlib import Path

import pytest
from msgspec.structs import replace

from preflight.records.columns import INVENTORY_ORDER, Columns
from preflight.status.answers import condition_of, configuration_of
from preflight_tui.console.home.target_table import TargetTable
from preflight_tui.console.interface import Options
from preflight_tui.views.text.cells import cell_width
from preflight_tui.views.text.parts import text_of
from screenshots.home_scenes import FixedHome

CONFIG = """\
inventory:
  hosts: [{name: alpha, transport: local}, {name: beta, transport: local}]
"""
PLAYBOOK = """\
tasks:
  - name: Greeting
    file: {dest: "%s/{{ target.name }}.txt", content: "hello {{ target.name }}"}
"""


@pytest.fixture(autouse=True)
def _project(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    Path("preflight.yml").write_text(CONFIG)
    Path("site.yml").write_text(PLAYBOOK % tmp_path.as_posix())


@pytest.fixture
def museum():
    app = FixedHome("museum", Options())
    app.home.choices.columns = Columns(order=INVENTORY_ORDER)
    app.started = []
    app.start_run = app.started.append
    return app


@pytest.mark.parametrize("length", [9, 24, 40])
def test_at_80_columns_names_are_whole_and_empty_columns_vanish(museum, length):
    targets = [
        replace(
            status, host=replace(status.host, name=status.host.name.rjust(length, "x"), groups=[])
        )
        for status in museum.home.overview.targets
    ]
    table = TargetTable(targets, 75, museum.home.now())
    assert "groups" not in text_of(table.heading())
    for status in targets:
        row = text_of(table.row(status, museum.home.now(), is_marked=False))
        assert status.host.name in row
        assert cell_width(row) <= 75
        assert condition_of(status).word in row
        assert configuration_of(status).word in row
