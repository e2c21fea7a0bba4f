"""The manual's health checks for a browser kiosk, with real Chromium on a virtual screen."""

import gzip
import json
import os
import shutil
import subprocess
import threading
from contextlib import contextmanager, suppress
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

import psutil
import pytest
import yaml

from preflight.modules.capture.images import decode_image
from tests.support.command import RunningCommand
from tests.support.desktop_guide import snippet
from tests.support.pages import blocks
from tests.support.processes import kill_and_wait
from tests.support.site import Site, sh
from tests.support.waiting import wait_until
from tests.support.webhook import webhook
from tests.support.x11 import x_server

pytestmark = [
    pytest.mark.xdist_group("screenshot"),
    pytest.mark.skipif(not shutil.which("chromium"), reason="chromium is not installed"),
]

KIOSKS = {"first": ":91", "second": ":92"}
GREEN = (0, 128, 0)
EXHIBIT = """<body style="margin: 0"><div style="height: 60vh; background: green">Welcome</div>
<script>fetch("/changed").then(() => location.reload())</script>"""
BAD_GATEWAY = "<center><h1>502 Bad Gateway</h1></center><hr><center>nginx</center>"
EMPTY = (200, "<body>")
CHROMIUM = """chromium --kiosk --no-first-run --window-position=0,0 --window-size=1280,720
--disable-gpu --disable-quic --disable-background-networking --disable-component-update
--disable-sync --password-store=basic --test-type"""


class Exhibit(BaseHTTPRequestHandler):
    """Only the browser gets a broken page, as when the server has recovered since."""

    def do_GET(self):
        if self.path == "/changed":
            self.server.changed.wait()
        is_browser = "Chrome" in self.headers["User-Agent"]
        status, text = self.server.page if is_browser else (200, EXHIBIT)
        with suppress(ConnectionError):
            self.send_response(status)
            self.send_header("Content-Type", "text/html")
            self.end_headers()
            self.wfile.write(text.encode())

    def log_message(self, *_args):
        pass


@contextmanager
def web_server():
    with ThreadingHTTPServer(("127.0.0.1", 0), Exhibit) as server:
        server.page, server.changed = (200, EXHIBIT), threading.Event()
        server.url = f"http://127.0.0.1:{server.server_port}/"
        thread = threading.Thread(target=server.serve_forever, args=(0.01,))
        thread.start()
        try:
            yield server
        finally:
            server.changed.set()
            server.shutdown()
            thread.join()


@contextmanager
def chromium(url, profile, env):
    command = [*CHROMIUM.split(), f"--user-data-dir={profile}", url]
    if os.geteuid() == 0:
        command.append("--no-sandbox")
    with psutil.Popen(command, env=env, stderr=subprocess.DEVNULL) as browser:
        try:
            yield browser
        finally:
            kill_and_wait(browser.pid, *(child.pid for child in browser.children(recursive=True)))


def dump_screen(env):
    """Run xwd, and again if a window has closed while it walked through them."""
    command = ["xwd", "-root", "-silent"]
    for _ in range(10):
        done = subprocess.run(command, env=env, capture_output=True, check=False)
        if b"BadWindow" not in done.stderr:
            break
    assert done.returncode == 0, done.stderr
    return done.stdout


def colours_on(env):
    """Return the colours on a screen, without its edge."""
    image = decode_image(gzip.compress(dump_screen(env), 0)).crop((20, 20, 1260, 700))
    return {colour for _, colour in image.getcolors(image.width * image.height)}


def shows_the_broken_page(env, *, has_text):
    colours = colours_on(env)
    return GREEN not in colours and (len(colours) > 1) == has_text


def manuals_checks():
    """Return the recipe's checks, without their pauses, for a browser that has no launcher."""
    (recipe,) = (text for text in blocks("docs/guides/health.md", "yaml") if "linux-kiosk" in text)
    request = snippet("cmd: curl")
    assert "{{" not in request + recipe  # a halt can hold a variable
    texts = request.replace("https://example.org/", "{{ page }}"), recipe
    checks = [check | {"retries": 0} for text in texts for check in yaml.safe_load(text)["health"]]
    assert checks.pop(1)["shell"]["cmd"] == "preflight-app"  # see apps/test_page_health.py
    checks[-1]["screen"]["interval"] = "1ms"
    return checks


@pytest.mark.full_for("empty page", "killed renderer")
@pytest.mark.parametrize(
    "page",
    [None, (502, BAD_GATEWAY), EMPTY],
    ids=["killed renderer", "502", "empty page"],
)
def test_a_broken_page_halts_the_rollout_and_raises_one_alert(tmp_path, page):
    site = Site(tmp_path / "site")
    hosts = [
        {"name": name, "transport": "local", "vars": {"screenshot_display": display}}
        for name, display in KIOSKS.items()
    ]
    marker = "changed-{{ target.name }}"
    change = sh(f"touch {marker}; until [ -e shown ]; do sleep 0.02; done", creates=marker)
    with (
        web_server() as web,
        webhook() as team,
        x_server(KIOSKS["first"], "1280x720") as screen,
        x_server(KIOSKS["second"]),
        chromium(web.url, tmp_path / "profile", screen) as browser,
    ):
        alerts = {"team": {"webhook": f"{team.url}/", "problems": ["offline", "unhealthy"]}}
        site.write(
            "preflight.yml",
            json.dumps({"inventory": {"hosts": hosts}, "watch": {"alerts": alerts}}),
        )
        site.playbook(change, health=manuals_checks(), vars={"page": web.url}, targets=["all"])
        wait_until(lambda: GREEN in colours_on(screen))

        with RunningCommand(
            site.folder, ["apply", "site.yml", "--waves", "1,rest", "--soak", "0"], events=True
        ) as rollout:
            assert rollout.wait_for("health_checked", target="first")["verdict"] == "healthy"
            wait_until((site.folder / "changed-first").exists)
            if page is None:
                children = browser.children(recursive=True)
                kill_and_wait(*(one.pid for one in children if "=renderer" in str(one.cmdline())))
            else:
                web.page = page
                web.changed.set()
            wait_until(lambda: shows_the_broken_page(screen, has_text=page != EMPTY))
            site.write("shown", "")
            assert rollout.finish() == 1
            verdict = rollout.wait_for("health_checked", target="first", verdict="unhealthy")
        assert "Picture: the screen stayed" in verdict["reason"]
        assert not (site.folder / "changed-second").exists()

        for _ in range(3):
            site.run("watch", code=1)
        assert team.alerts() == [[("alert", "first", "unhealthy")]]
