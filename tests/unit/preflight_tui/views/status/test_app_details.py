from msgspec.structs import replace

from preflight_tui.views.status.apps import app_details
from preflight_tui.views.text.parts import text_of
from screenshots.fleet_scenes import NOW, ago, fleet


def test_an_outdated_app_without_a_build_says_that_its_state_is_unknown():
    status = next(each for each in fleet(24).targets if each.has_current_apps and each.last_change)
    browser = replace(status.apps.apps[0], name="browser", build=None)
    status = replace(status, apps=replace(status.apps, apps=[browser], asked_at=ago(10**6)))
    (line,) = app_details(status, NOW.timestamp())
    assert "browser state unknown · asked" in text_of(line)
