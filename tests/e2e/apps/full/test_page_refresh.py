"""``refresh_seconds`` and ``next_urls``, with real Chromium."""

import time

import pytest

from tests.e2e.apps import test_page_keeper as keeper
from tests.e2e.apps.test_page_keeper import assert_no_load, needs_xdotool
from tests.e2e.modules.test_linux_app import Exhibit
from tests.support.waiting import wait_until

pytestmark = keeper.REAL_BROWSER
kiosk, site = keeper.kiosk, keeper.site

SAY = "setInterval(() => fetch('/shown', {method: 'POST', body: '%s'}), 300)"
REPEATED = "the page has not arrived: loading it once more"
APP = (200, "<script src=/app.js></script>")
FRAME = (200, "<iframe src=/frame></iframe>")
# The routes during the fault, those after it, and what the page then says.
WRONG_PAGES = {
    "404": ({"/": (404, "Gone")}, {}, "1/"),
    "script": ({"/": APP, "/app.js": (502, "")}, {"/": APP, "/app.js": (200, SAY % "app")}, "app"),
    "no answer": ({"/": None}, {}, "1/"),
    "portal": ({"/": (302, "/portal")}, {}, "1/"),
    "frame": ({"/": FRAME, "/frame": (502, "Sorry")}, {"/": FRAME}, "1/frame"),
    "alert": ({"/": (200, "<script>alert()</script>")}, {}, "1/"),
}


@pytest.mark.parametrize("name", WRONG_PAGES)
def test_one_refresh_ends_a_wrong_page(kiosk, site, name):
    site.routes, repaired, words = WRONG_PAGES[name]
    kiosk.show(site.url, refresh_seconds=8)
    wait_until(lambda: site.loads)
    if name == "no answer":
        kiosk.wait_for_log(REPEATED)  # which must fail too, so that only the refresh can help
    time.sleep(2)  # for the page's parts to fail
    site.routes, site.loads = repaired, []
    site.wait_for_page(words)
    assert site.loads.count("/") == 1


@pytest.mark.parametrize("is_app", [False, True])  # an app window keeps its tab for a new load
def test_slow_server_gets_only_one_repeated_load(kiosk, site, is_app):
    url = f"{site.url}/slow"
    kiosk.show(url, *([f"--app={url}"] if is_app else []), refresh_seconds=3600)
    kiosk.wait_for_log(REPEATED)
    time.sleep(8)  # that nothing happens is no event to wait for
    assert kiosk.log().count(REPEATED) == 1


def test_pages_take_turns_and_those_without_an_answer_are_skipped(kiosk, site):
    kiosk.create({"srv/it's.html": f"<img src={site.url}/count>"})
    pages = [f"{site.url}/missing", f"{site.url}/b#1", f"{site.url}/b#2", "http://127.0.0.1:2/"]
    kiosk.show(site.url, refresh_seconds=5, next_urls=[*pages, "/srv/no.html", "/srv/it's.html"])
    wait_until(lambda: len(site.loads) >= 5, lambda: site.loads)
    assert site.loads[:5] == ["/", "/b", "/b", "/count", "/"]
    assert "the page failed" not in kiosk.log()
    assert "the refresh skips page 2: status 404" in kiosk.log()


@pytest.mark.parametrize("fragment", ["", "#/menu"])
def test_refresh_passes_the_cache_and_waits_for_the_server(kiosk, site, fragment):
    site.caching = "max-age=9999"
    site.routes = {"/": APP, "/app.js": (200, SAY % "old")}
    kiosk.show(f"http://cms.test:{site.port}/{fragment}", refresh_seconds=5)
    site.wait_for_page("old")
    site.routes["/"] = (502, "Sorry")
    assert_no_load(site, 12)
    site.routes = {"/": APP, "/app.js": (200, SAY % "new")}
    site.wait_for_page("new")
    site.routes = {}
    site.wait_for_page()


@needs_xdotool
def test_idle_return_of_a_refreshed_screen_passes_the_cache(kiosk, site):
    site.caching = "max-age=9999"
    kiosk.show(f"http://cms.test:{site.port}/", refresh_seconds=999, idle_minutes=1)
    kiosk.wait_for_report("shown")
    site.version = "2"
    kiosk.touch()
    site.wait_for_page("2/")


def test_refresh_hides_no_hang_and_clears_no_crash(kiosk, site):
    kiosk.show(site.url, refresh_seconds=5)
    # As during a garbage collection, the eighth look finds the process asleep.
    nap = 'echo >>"$HOME/looks"; [ "$(wc -l <"$HOME/looks")" != 8 ] || return'
    kiosk.edit("page-keeper/host.sh", r"busy_renderers\(\) {", rf"\g<0> {nap}")
    # The killed process takes a moment to end, so it does so while the refresh inspects its page.
    slow_end = r"(sleep 0.3; \g<0>) >/dev/null 2>&1 &"
    kiosk.edit("page-keeper/host.sh", r'kill -KILL "\$words"', slow_end)
    site.run_in_page("for (;;);")
    kiosk.wait_for_status("unhealthy", 1, "browser")
    site.loads.clear()
    wait_until(lambda: len(site.loads) >= 2)
    assert kiosk.status("browser")["crashes"] == 1


@needs_xdotool
@pytest.mark.parametrize("idle_minutes", [0, 1])
def test_refresh_waits_for_a_visitor(kiosk, site, idle_minutes):
    kiosk.show(site.url, refresh_seconds=5, idle_minutes=idle_minutes)
    wait_until(lambda: len(site.loads) == 2)
    site.run_in_page("onbeforeunload = event => event.preventDefault()")
    for _ in range(4):
        kiosk.touch()
        assert_no_load(site, 3)
    wait_until(lambda: len(site.loads) == 4)


def test_inputs_that_cannot_work_fail_before_any_change(tmp_path):
    kiosk = Exhibit(tmp_path)
    for inputs, message in [
        ({"refresh_seconds": 60, "browser": "firefox"}, "needs Chromium without private"),
        ({"refresh_seconds": 60, "private": True}, "needs Chromium without private"),
        ({"refresh_seconds": -1}, "is at least 5"),
        ({"next_urls": ["/srv/b"]}, "needs refresh_seconds"),
        ({"refresh_seconds": 60, "next_urls": "/srv/b"}, "is a list of addresses"),
    ]:
        kiosk.write("linux-browser", {"url": "/srv/a", "package": ""} | inputs)
        assert message in kiosk.preflight("apply", 1)
    assert not (kiosk.etc / "preflight").exists()


def test_first_load_that_never_arrives_is_repeated_before_the_first_refresh(kiosk, site):
    site.routes = {"/": None}
    kiosk.install(site.url, refresh_seconds=3600)
    kiosk.boot()
    kiosk.wait_for_log(keeper.WATCHED)
    site.routes = {}
    site.wait_for_page()
    kiosk.wait_for_report("shown")
