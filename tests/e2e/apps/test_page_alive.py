"""The launcher follows the browser's signs of life, and its updates.

Most tests play the browser's part, so that they decide when it reports.
"""

import shutil

from tests.e2e.apps import test_page_keeper as keeper
from tests.e2e.apps.test_page_health import verdict
from tests.support.stub_programs import write_program
from tests.support.waiting import wait_until

pytestmark = keeper.REAL_BROWSER
kiosk, site = keeper.kiosk, keeper.site

HASTY = {"SILENT_LOOKS": 2, "FAULT_S": 0, "PROBE_S": 1, "PAGE_S": 0, "UPDATE_LOOKS": 1}


def start(kiosk, *args, is_public=False):
    shutil.copy("/bin/sleep", kiosk.folder / "srv/engine")
    write_program(kiosk.folder / "srv/chromium", 'echo "running $*"; exec /srv/engine 600')
    kiosk.install("/srv", *args, browser="/srv/chromium")
    if is_public:
        policy = "etc/chromium/policies/managed/preflight-kiosk.json"
        settings = "keyboard=false forget_visitors=false"
        kiosk.create({policy: "{}", "etc/preflight/kiosk/settings": settings})
    launcher = kiosk.folder / "local-bin/preflight-app"
    launcher.write_text(launcher.read_text().replace("/var/lib/dpkg", "/srv"))
    kiosk.shorten(**HASTY)
    kiosk.boot()
    kiosk.wait_for_log("running")


def starts(kiosk):
    return kiosk.log().count("starting /bin/sh")


def wait_for_looks(kiosk, count):
    """The launcher writes a missing status again at each look."""
    status = kiosk.home / ".local/state/preflight/browser.status"
    for _ in range(count):
        status.unlink()
        wait_until(status.exists)


def test_browser_whose_reports_stop_is_restarted_unless_paused(kiosk):
    start(kiosk)
    kiosk.control("pause")
    (kiosk.reports / "browser.alive").write_text("1\n")
    wait_for_looks(kiosk, 6)
    assert starts(kiosk) == 1
    kiosk.control("resume")
    wait_until(lambda: starts(kiosk) == 2)
    assert verdict(kiosk) == ("unhealthy", "has crashed in its first hour (it froze)")
    assert not (kiosk.reports / "browser.alive").exists()


def test_reports_avoid_the_folder_of_another_account(kiosk):
    kiosk.reports.mkdir()
    (kiosk.reports / "browser.page").write_text("1 shown\n")
    start(kiosk, is_public=True)
    assert verdict(kiosk)[0] == "unhealthy"
