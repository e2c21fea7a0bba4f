"""Home, the wall, ``status`` and the report tell the same story about each machine."""

import pytest
from msgspec.structs import replace

from preflight.records.apps import App, AppList
from preflight.status.answers import Condition, condition_of
from preflight_tui.console.home.target_table import TargetTable
from preflight_tui.views.text.parts import text_of
from screenshots.fleet_scenes import fleet


@pytest.mark.parametrize(
    ("is_declared", "expected"), [(True, Condition.HEALTHY), (False, Condition.APP_DOWN)]
)
def test_an_app_that_the_playbook_has_stopped_is_fine(is_declared, expected):
    status = fleet(1).targets[0]
    app = App(name="player", state="stopped", is_declared=is_declared)
    stopped = replace(status, apps=AppList(asked_at=status.apps.asked_at, apps=[app]))
    assert condition_of(stopped) is expected


def test_a_column_that_is_the_same_in_every_row_gives_up_its_room():
    targets = fleet(24).targets
    heading = text_of(TargetTable(targets, 200, 0).heading()).split()
    assert ("groups" in heading, "system" in heading) == (True, False)
