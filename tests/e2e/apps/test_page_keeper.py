"""``linux-browser`` keeps its page, with real Chromium on a virtual screen."""

import os
import re
import shutil
import subprocess
import time

import pytest

from tests.e2e.modules.test_linux_app import Exhibit
from tests.support.kiosk import needs_namespaces
from tests.support.kiosk_site import Site
from tests.support.processes import kill_and_wait
from tests.support.waiting import wait_until
from tests.support.x11 import x_server

REAL_BROWSER = [
    needs_namespaces,
    pytest.mark.xdist_group("films"),
    pytest.mark.timeout(400),
    pytest.mark.skipif(not shutil.which("chromium"), reason="chromium is not installed"),
]
pytestmark = REAL_BROWSER
needs_xdotool = pytest.mark.skipif(not shutil.which("xdotool"), reason="xdotool is not installed")

ARGS = ["--disable-gpu", "--disable-background-networking", "--disable-component-update"]
WATCHED = "the page is being watched"


class BrowserKiosk(Exhibit):
    def __init__(self, folder):
        super().__init__(folder)
        # The account cannot follow links through the test's private folder.
        for name in ("chromium", "fonts", "X11"):
            (folder / "share" / name).unlink()
            shutil.copytree(f"/usr/share/{name}", folder / "share" / name, symlinks=True)
        (self.etc / "hosts").write_text("127.0.0.1 localhost cms.test\n")

    def install(self, url, *args, **inputs):
        usual = {"username": "kiosk", "url": url, "package": "", "args": [*ARGS, *args]}
        self.write("linux-browser", usual | inputs)
        self.preflight("apply", 0)
        self.shorten(SIGN_IN_S=0, HEALTHY_S=0)

    def edit(self, name, pattern, replacement):
        file = self.etc / "preflight" / name
        text, count = re.subn(pattern, replacement, file.read_text())
        assert count == 1
        file.write_text(text)

    def show(self, url, *args, **inputs):
        """Start the browser, with a keeper that looks more often."""
        self.install(url, *args, **inputs)
        self.edit("page-keeper/keeper.js", "LOOK_S = 2", "LOOK_S = 0.5")
        self.edit("page-keeper/keeper.js", "RETRY_S = 10", "RETRY_S = 2")
        self.edit("page-keeper/keeper.js", "HANG_LOOKS = 10", "HANG_LOOKS = 16")
        self.edit("page-keeper/keeper.js", "BUSY_LOOKS = 7", "BUSY_LOOKS = 14")
        self.edit("page-keeper/keeper.js", "QUIET_S = 180", "QUIET_S = 15")
        if inputs.get("idle_minutes"):
            self.edit("browser.sh", "idle_minutes=1", "idle_minutes=0.1")
        self.boot()
        self.wait_for_log(WATCHED)

    def use_virtual_screen(self):
        self.edit("browser.sh", r"\nWAIT_S", "\nexport DISPLAY=:88 TMPDIR=$HOME\nWAIT_S")

    def boot(self):
        self.use_virtual_screen()
        self.sign_in()

    def log(self, name="browser"):
        return super().log(name)

    def kill_renderers(self, *, of_extensions=False):
        pids = self.control("processes", "browser")[1].split()
        lines = self.run("ps", "-ww", "-o", "pid=,args=", *pids).stdout.splitlines()
        spared = "--top-chrome" if of_extensions else "--top-chrome|--extension-process"
        found = [line for line in lines if "=renderer" in line and not re.search(spared, line)]
        kill_and_wait(*(int(line.split()[0]) for line in found))

    def touch(self):
        self.xdotool("mousemove", "200", "300", "click", "1")

    def xdotool(self, *args):
        subprocess.run(["xdotool", *args], env=os.environ | {"DISPLAY": ":88"}, check=True)

    def report(self):
        """Return the extension's last report of the page, with its time."""
        file = self.reports / "browser.page"
        return file.read_text().partition("\n")[0] if file.exists() else ""

    def wait_for_report(self, text):
        wait_until(lambda: text in self.report(), lambda: f"{self.report()}\n{self.log()}")


@pytest.fixture
def kiosk(tmp_path):
    kiosk = BrowserKiosk(tmp_path)
    with x_server(":88", "800x600"):
        yield kiosk
        print(kiosk.log())
        if kiosk.desktop:
            kiosk.control("stop", "browser")
        kiosk.sign_out()


@pytest.fixture
def site():
    with Site() as site:
        yield site


def assert_no_load(site, seconds):
    before = list(site.loads)
    time.sleep(seconds)  # that nothing happens is no event to wait for
    assert site.loads == before


def test_crashed_page_comes_back_and_counts_as_a_crash(kiosk, site):
    kiosk.show(site.url)
    site.run_in_page("location = '/private'")
    site.wait_for_page("1/private")
    kiosk.kill_renderers()
    site.wait_for_page()
    kiosk.wait_for_status("unhealthy", 1, "browser")
    assert (
        "has crashed in its first hour (its page crashed)" in kiosk.control("health", "browser")[1]
    )
    assert "the page crashed: back to the start page" in kiosk.log()
    assert "/private" not in kiosk.log()
    assert site.loads == ["/", "/private", "/"]
    folder = kiosk.etc / "preflight/page-keeper"
    for path in (folder, *folder.iterdir()):
        assert (path.stat().st_uid, path.stat().st_mode & 0o022) == (0, 0)
