"""The launcher follows the browser's signs of life, and its updates.

Most tests play the browser's part, so that they decide when it reports.
"""

import fcntl
import os
import shutil
import signal

import pytest

from tests.e2e.apps import test_page_keeper as keeper
from tests.e2e.apps.full.test_page_health import verdict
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


@pytest.mark.parametrize(
    ("is_public", "args", "state"),
    [(True, [], "unhealthy"), (True, ["--disable-extensions"], "healthy"), (False, [], "healthy")],
    ids=["kiosk", "extension-off", "desktop"],
)
def test_browser_that_never_reports_is_not_restarted(kiosk, is_public, args, state):
    start(kiosk, *args, is_public=is_public)
    assert " --no-memcheck " in kiosk.log()
    wait_for_looks(kiosk, 6)
    assert (verdict(kiosk)[0], starts(kiosk)) == (state, 1)
    (kiosk.reports / "browser.alive").write_text("1\n")  # as behind the page's own dialog
    assert verdict(kiosk)[0] == "healthy"


def test_replaced_browser_restarts_once_the_package_manager_has_finished(kiosk):
    start(kiosk)
    engine = kiosk.folder / "srv/engine"
    wait_for_looks(kiosk, 1)
    engine.unlink()
    wait_for_looks(kiosk, 2)
    with (kiosk.folder / "srv/lock-frontend").open("w") as lock:
        fcntl.lockf(lock, fcntl.LOCK_EX)
        shutil.copy("/bin/sleep", engine)
        wait_for_looks(kiosk, 2)
        kiosk.control("pause")
    wait_for_looks(kiosk, 2)
    assert "an update" not in kiosk.log()
    kiosk.control("resume")
    wait_until(lambda: starts(kiosk) == 2)
    kiosk.wait_for_status("healthy", 0, "browser")


def test_real_browser_reports_behind_a_dialog_and_after_a_suspend_but_not_when_frozen(kiosk, site):
    def send(number, pids):
        for pid in pids:
            os.kill(int(pid), number)

    kiosk.install(site.url)
    kiosk.edit("page-keeper/keeper.js", "ALIVE_S = 10", "ALIVE_S = 1")
    kiosk.shorten(SILENT_LOOKS=6, PROBE_S=0, CLOSE_S=1)
    kiosk.boot()
    kiosk.wait_for_report("shown")
    site.run_in_page("alert()")
    wait_for_looks(kiosk, 10)

    pids = ",".join(kiosk.control("processes", "browser")[1].split())
    browser = kiosk.run("pgrep", "-oxP", pids, "chromium").stdout
    script = kiosk.run("ps", "-o", "ppid=", browser.strip()).stdout
    launcher = kiosk.run("ps", "-o", "ppid=", script.strip()).stdout
    send(signal.SIGSTOP, [launcher, browser])
    keeper.assert_no_load(site, 10)
    send(signal.SIGCONT, [launcher])
    wait_for_looks(kiosk, 1)
    send(signal.SIGCONT, [browser])
    wait_for_looks(kiosk, 3)
    assert starts(kiosk) == 1

    send(signal.SIGSTOP, [browser])
    site.wait_for_page()
    assert kiosk.status("browser")["last_crash_cause"] == "it froze"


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
