"""The one start of linux-kiosk that is cheap enough for every change, with Apache and Chromium.

The real labwc is in ``tests/e2e/debian13``, and the real systemd in ``tests/e2e/vm``.
"""

import json
import shutil
import subprocess
import sys
from pathlib import Path

import pytest

from tests.support.kiosk import needs_namespaces
from tests.support.pages import ROOT
from tests.support.waiting import wait_until

pytestmark = [
    needs_namespaces,
    pytest.mark.skipif(
        not all(map(shutil.which, ["chromium", "Xvfb", "/usr/sbin/apache2"])),
        reason="Chromium, Xvfb or Apache is not installed",
    ),
]

NAMESPACES = ["--mount", "--pid", "--net"]
SERVER_LOG = "/home/kiosk/.local/state/preflight/kiosk-site.log"
# The server logs each missing file. "localhost" is the same server, but not an allowed site.
PAGE = """<body bgcolor=green onload="fetch('/loaded.report')">
<iframe src="http://127.0.0.1:28417/frame.html"></iframe>
<iframe src="http://localhost:28417/frame.html"></iframe>"""
FRAME = "<script>document.write(`<img src=/${location.hostname}.report>`)</script>"
INPUTS = {
    "site_folder": "site",
    "allowed_urls": ["museum.test"],
    "args": ["--ozone-platform=x11", "--disable-gpu"],
}


@pytest.fixture
def run(tmp_path):
    """Yield a function that runs a script on the machine, and returns its output."""

    def run(script):
        path = f"{Path(sys.executable).parent}:/usr/local/bin:/usr/sbin:/usr/bin"
        enter = ["nsenter", f"--target={first_pid}", *NAMESPACES, "env", "-C", tmp_path]
        done = subprocess.run(
            [*enter, "sh", "-c", script],
            env={"PATH": path, "HOME": str(tmp_path)},
            stdin=subprocess.DEVNULL,
            capture_output=True,
            text=True,
            check=False,
        )
        assert done.returncode == 0, done.stdout + done.stderr
        return done.stdout

    boot = ["bash", ROOT / "tests/support/xvfb_kiosk.sh"]
    command = ["unshare", *NAMESPACES, "--kill-child", "--mount-proc", *boot]
    with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE) as machine:
        assert machine.stdout.readline(), "the machine did not start"
        first_pid = int(subprocess.check_output(["pgrep", "-P", str(machine.pid)]))
        yield run


def test_site_shows_in_a_locked_and_healthy_browser(tmp_path, run):
    (tmp_path / "site").mkdir()
    (tmp_path / "site/index.html").write_text(PAGE)
    (tmp_path / "site/frame.html").write_text(FRAME)
    (tmp_path / "preflight.yml").write_text("inventory: {hosts: [{name: pc, transport: local}]}")
    task = {"uses": "preflight/linux-kiosk", "with": INPUTS}
    (tmp_path / "site.yml").write_text(json.dumps({"tasks": [task]}))

    run("preflight apply site.yml --skip-tags packages")
    run("preflight-app health browser")
    commonest_colour = "xwd -display :57 -root | xwdtopnm | pamdepth 255 | ppmhist -noheader"
    wait_until(lambda: run(commonest_colour).split()[:3] == ["0", "128", "0"], poll_s=0.5)

    wait_until(lambda: "loaded.report" in run(f"cat {SERVER_LOG}"), poll_s=0.5)
    log = run(f"cat {SERVER_LOG}")
    assert "127.0.0.1.report" in log
    assert "localhost.report" not in log
    run("preflight check site.yml --skip-tags packages --exit-code")
