"""The browser's health follows its page."""

import json
import sys
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import pytest

from tests.e2e.apps import test_page_keeper as keeper
from tests.e2e.apps.test_page_keeper import ARGS, WATCHED, assert_no_load
from tests.support.kiosk_site import Site
from tests.support.releases import Release
from tests.support.stub_programs import write_program
from tests.support.waiting import wait_until


def verdict(kiosk):
    status = kiosk.status("browser")
    return status["state"], status["reason"]


pytestmark = keeper.REAL_BROWSER
kiosk, site = keeper.kiosk, keeper.site


def start_browser_without_a_window(kiosk, *args):
    write_program(kiosk.folder / "srv/chromium", "echo running; exec sleep 600")
    kiosk.install("/srv", *args, browser="/srv/chromium")
    kiosk.boot()
    kiosk.wait_for_log("running")


def test_nobody_waits_for_an_extension_that_is_off(kiosk):
    start_browser_without_a_window(kiosk, "--disable-extensions")
    assert verdict(kiosk) == ("healthy", "page not watched")


def test_profile_of_release_0_10_runs_the_new_extension(kiosk, site, tmp_path_factory):
    old = Release("0.10.0", tmp_path_factory.mktemp("release"))
    inputs = {"username": "kiosk", "url": site.url, "package": "", "args": ARGS}
    kiosk.write("linux-browser", inputs)
    apply = [sys.executable, "-m", "preflight_tui", "apply", "play.yml", "--no-ui"]
    assert kiosk.run(*apply, PYTHONPATH=old.path).returncode == 0
    kiosk.boot()
    kiosk.wait_for_log(WATCHED)
    site.run_in_page("localStorage.score = 9")
    assert_no_load(site, 12)  # Chromium writes its preferences every ten seconds
    kiosk.install(site.url)
    assert verdict(kiosk) == ("healthy", "page not watched")
    kiosk.use_virtual_screen()
    kiosk.control("restart", "browser")
    kiosk.wait_for_report("shown")
    site.run_in_page("location = `/${localStorage.score}`")
    site.wait_for_page("1/9")
    for number in range(4):  # the versions go up and down
        kiosk.edit("page-keeper/keeper.js", f'{WATCHED}[^"]*', f"{WATCHED} by {number}")
        kiosk.run("sh", "/etc/preflight/page-keeper/name-worker.sh", "apply")
        kiosk.control("restart", "browser")
        kiosk.wait_for_log(f"{WATCHED} by {number}")


def test_extension_runs_if_the_preferences_disagree_with_the_worker(kiosk, site):
    def change_extension(number):
        kiosk.control("stop", "browser")
        kiosk.edit("page-keeper/keeper.js", f'{WATCHED}[^"]*', f"{WATCHED} by {number}")
        kiosk.run("sh", "/etc/preflight/page-keeper/name-worker.sh", "apply")
        return json.loads((kiosk.etc / "preflight/page-keeper/manifest.json").read_text())[
            "version"
        ]

    kiosk.install(site.url)
    old = change_extension(1)
    kiosk.control("start", "browser")
    kiosk.boot()
    kiosk.wait_for_report("shown")
    preferences = kiosk.home / ".config/chromium/Default/Preferences"
    wait_until(lambda: preferences.exists() and old in preferences.read_text())
    new = change_extension(2)
    preferences.write_text(preferences.read_text().replace(old, new))
    kiosk.control("start", "browser")
    kiosk.wait_for_log(f"{WATCHED} by 2")


def test_failed_start_page_is_unhealthy_until_it_returns(kiosk, site):
    site.routes["/"] = (302, "/home")
    kiosk.show(site.url)
    for status, body in [(502, "Sorry"), (500, ""), (404, "")]:
        kiosk.wait_for_report("shown")
        site.status, site.error_page = status, body
        site.run_in_page("location.reload()")
        kiosk.wait_for_report(f"failed status {status}")
        with ThreadPoolExecutor() as pool:
            check = pool.submit(kiosk.control, "health", "browser")
            assert verdict(kiosk)[0] == "unhealthy"
            site.status = 200
            assert check.result()[0] == 0


@pytest.mark.parametrize(
    ("url", "report"),
    [
        ("/srv/missing.html", "failed"),
        ("http://127.0.0.1:{port}/slow", "loading"),
        ("http://127.0.0.1:{port}/blank", "shown"),
        ("http://127.0.0.1:{port}/login", "shown"),
        ("http://127.0.0.1:{port}/pdf", "shown"),
        ("http://127.0.0.1:{port}/alert", "awaited"),
        ("https://127.0.0.1:{port}/", "failed"),
        ("htp://127.0.0.1:{port}/", "failed url is no complete address"),
        ("data:text/html,Hello", "shown"),
    ],
)
def test_first_report(kiosk, site, url, report):
    site.routes["/blank"] = (200, "<!--")
    kiosk.show(url.format(port=site.port))
    kiosk.wait_for_report(report)
    time.sleep(4)  # that nothing happens is no event to wait for
    assert report in kiosk.report()


def test_dead_links_and_offline_pages_are_no_ill_health(kiosk, site):
    worker = """onfetch = event => event.request.mode == "navigate" && event.respondWith(
      fetch(event.request).then(answer => answer.ok ? answer : new Response("Off", {status: 503})))
    """
    site.routes = {"/broken": (500, "Sorry"), "/offline.js": (200, worker, "text/javascript")}
    kiosk.show(site.url)
    kiosk.wait_for_report("shown")
    before = kiosk.report()
    for number, link in enumerate(["http://127.0.0.1:2/", "/missing", "/broken"], 2):
        site.version = str(number)
        site.run_in_page(f"location = '{link}'")
        site.wait_for_page(f"{number}/")
    site.status, site.loads = 502, []
    site.run_in_page(
        "navigator.serviceWorker.register('/offline.js');"
        "navigator.serviceWorker.ready.then(() => location.reload())"
    )
    wait_until(lambda: site.loads)
    assert_no_load(site, 6)
    assert kiosk.report() == before


def test_only_the_start_page_returns_from_a_4xx_with_a_body(kiosk, site):
    site.status = 403
    site.routes["/app"] = (404, "A working app")
    kiosk.show(site.url)
    kiosk.wait_for_report("shown")
    assert_no_load(site, 5)
    site.status = 200
    site.run_in_page("location = '/app'")
    wait_until(lambda: "/app" in site.loads)
    assert_no_load(site, 6)
    assert site.loads == ["/", "/", "/app"]


def test_tab_from_args_keeps_its_address(kiosk, site):
    with Site() as other:
        kiosk.show(site.url, f"{other.url}/second")
        for number, body in enumerate(["Sorry", "", "Sorry"], 2):
            kiosk.wait_for_report("shown")
            other.status, other.error_page = 502, body
            other.run_in_page("location.reload()")
            kiosk.wait_for_report("failed")
            other.status, other.version = 200, str(number)
            other.wait_for_page(f"{number}/second")
    assert site.loads == ["/"]


def test_health_follows_the_report(kiosk):
    start_browser_without_a_window(kiosk)
    assert verdict(kiosk) == ("starting", "has not drawn its page yet")
    kiosk.shorten(PAGE_S=3, PATIENCE_S=0, REPAIR_S=0)
    assert kiosk.control("health", "browser")[0] == 0
    assert verdict(kiosk) == ("healthy", "page not watched")
    report = kiosk.reports / "browser.page"
    for line, expected in {
        "1 shown": ("healthy", None),
        "1 loading": ("unhealthy", "has not drawn its page"),
        "1 failed status 502": ("unhealthy", "shows an error instead of its page (status 502)"),
    }.items():
        report.write_text(f"{line}\nthe rest of a longer line\n")
        assert verdict(kiosk) == expected
        assert kiosk.control("health", "browser")[0] == (expected[0] != "healthy")

    # A kiosk's extension must report, but any sign of life will do.
    report.write_text("1 required\n")
    assert verdict(kiosk)[0] == "unhealthy"
    (kiosk.reports / "browser.alive").write_text(Path("/proc/uptime").read_text().split(".")[0])
    assert verdict(kiosk)[0] == "healthy"
    report.write_text("1 loading\n")
    assert verdict(kiosk)[0] == "unhealthy"


def test_worker_is_named_after_its_code(kiosk):
    folder = kiosk.etc / "preflight/page-keeper"

    def worker():
        return json.loads((folder / "manifest.json").read_text())["background"]["service_worker"]

    kiosk.install("/srv")
    current = worker()
    kiosk.edit("page-keeper/keeper.js", "LOOK_S = 2", "LOOK_S = 3")
    kiosk.run("sh", "/etc/preflight/page-keeper/name-worker.sh", "apply")
    assert worker() != current
    kiosk.preflight("check", 0, "--save", "review.json")
    kiosk.preflight("apply", 0, "--reviewed", "review.json")
    assert [path.name for path in folder.glob("keeper-*")] == [worker()] == [current]
