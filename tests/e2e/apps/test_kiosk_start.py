"""Starts of linux-kiosk that need no lab, with Apache and Chromium.

The real labwc is in ``tests/e2e/debian13``, and the real systemd in ``tests/e2e/vm``.
"""

import json

import pytest

from tests.support.waiting import wait_until
from tests.support.xvfb_kiosk import NEEDS_XVFB_KIOSK, xvfb_kiosk

pytestmark = NEEDS_XVFB_KIOSK

SERVER_LOG = "/home/kiosk/.local/state/preflight/kiosk-site.log"
# The server logs each missing file. "localhost" is the same server, but not an allowed site.
PAGE = """<body bgcolor=green onload="fetch('/loaded.report')">
<iframe src="http://127.0.0.1:28417/frame.html"></iframe>
<iframe src="http://localhost:28417/frame.html"></iframe>"""
FRAME = "<script>document.write(`<img src=/${location.hostname}.report>`)</script>"
ARGS = ["--ozone-platform=x11", "--disable-gpu"]
INPUTS = {"site_folder": "site", "allowed_urls": ["museum.test"], "args": ARGS}
SERVER_WITH_LOGIN = """
from base64 import b64encode
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

class Page(BaseHTTPRequestHandler):
    def do_GET(self):
        is_staff = self.headers["Authorization"] == "Basic " + b64encode(b"staff:0rca").decode()
        self.send_response(200 if is_staff else 401)
        self.send_header("WWW-Authenticate", 'Basic realm="museum"')
        self.send_header("Content-Type", "text/html")
        self.end_headers()
        self.wfile.write(b"Menu <script>fetch('figures')</script>" if is_staff else b"")

ThreadingHTTPServer(("127.0.0.1", 8080), Page).serve_forever()
"""


@pytest.fixture
def run(tmp_path):
    with xvfb_kiosk(tmp_path) as run:
        yield run


def write_project(folder, inputs):
    (folder / "preflight.yml").write_text("inventory: {hosts: [{name: pc, transport: local}]}")
    task = {"uses": "preflight/linux-kiosk", "with": inputs}
    (folder / "site.yml").write_text(json.dumps({"tasks": [task]}))


def test_visitors_never_get_an_administrators_account(tmp_path, run):
    write_project(tmp_path, {"username": "root"})
    assert "administrator" in run("! preflight check site.yml --skip-tags packages 2>&1")


def test_login_in_the_url_opens_the_page_and_is_hidden_from_other_accounts(tmp_path, run):
    (tmp_path / "server.py").write_text(SERVER_WITH_LOGIN)
    run("setsid -f python server.py >server.log 2>&1")
    write_project(tmp_path, {"url": "http://staff:0rca@127.0.0.1:8080/menu", "args": ARGS})

    output = run("preflight apply site.yml --skip-tags packages")
    announcement = next(line for line in output.splitlines() if "take over" in line)
    assert "http://127.0.0.1:8080/menu" in announcement
    run("preflight-app health browser")
    wait_until(lambda: '/figures HTTP/1.1" 200' in (tmp_path / "server.log").read_text())

    search = "grep -rls '[0]rca@' /etc/preflight /etc/chromium /home/kiosk /proc/[0-9]*/cmdline"
    assert "logins.json" in run(f"{search} || true")
    assert run(f"setpriv --reuid=nobody --regid=nogroup --clear-groups {search}; true") == ""


def test_site_shows_in_a_locked_and_healthy_browser(tmp_path, run):
    (tmp_path / "site").mkdir()
    (tmp_path / "site/index.html").write_text(PAGE)
    (tmp_path / "site/frame.html").write_text(FRAME)
    write_project(tmp_path, INPUTS)

    assert "the website in site" in run("preflight apply site.yml --skip-tags packages")
    run("preflight-app health browser")
    commonest_colour = "xwd -display :57 -root | xwdtopnm | pamdepth 255 | ppmhist -noheader"
    wait_until(lambda: run(commonest_colour).split()[:3] == ["0", "128", "0"], poll_s=0.5)

    wait_until(lambda: "loaded.report" in run(f"cat {SERVER_LOG}"), poll_s=0.5)
    log = run(f"cat {SERVER_LOG}")
    assert "127.0.0.1.report" in log
    assert "localhost.report" not in log
    run("preflight check site.yml --skip-tags packages --exit-code")
