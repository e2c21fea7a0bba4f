"""The browser's health follows its page."""

import json
from pathlib import Path

from tests.e2e.apps import test_page_keeper as keeper
from tests.support.stub_programs import write_program

pytestmark = keeper.REAL_BROWSER
kiosk, site = keeper.kiosk, keeper.site


def verdict(kiosk):
    status = kiosk.status("browser")
    return status["state"], status["reason"]


def start_browser_without_a_window(kiosk, *args):
    write_program(kiosk.folder / "srv/chromium", "echo running; exec sleep 600")
    kiosk.install("/srv", *args, browser="/srv/chromium")
    kiosk.boot()
    kiosk.wait_for_log("running")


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
