"""``refresh_seconds`` and ``next_urls``, with real Chromium."""

from tests.e2e.apps import test_page_keeper as keeper

pytestmark = keeper.REAL_BROWSER
kiosk, site = keeper.kiosk, keeper.site


def test_first_load_that_never_arrives_is_repeated_before_the_first_refresh(kiosk, site):
    site.routes = {"/": None}
    kiosk.install(site.url, refresh_seconds=3600)
    kiosk.boot()
    kiosk.wait_for_log(keeper.WATCHED)
    site.routes = {}
    site.wait_for_page()
    kiosk.wait_for_report("shown")
