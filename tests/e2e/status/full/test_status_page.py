"""The expensive tests of ``../test_status_page.py``."""

import base64
import io
import re
import shutil
import subprocess
import threading
import time
from html import escape
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

import pytest
from PIL import Image

from preflight.watch.history import UP, DowntimeHistory, write_history
from tests.e2e.status.test_status_page import add_picture, cards, machine, noise, page_of
from tests.e2e.status.test_status_page import site as site
from tests.support.site import sh
from tests.support.x11 import x_server

MARKUP = '"><img src=x onerror=document.body.remove()></script><!--ü&amp;'
needs_chromium = pytest.mark.skipif(not shutil.which("chromium"), reason="needs chromium")


def main_colour(card):
    jpeg = base64.b64decode(re.search('base64,(.*?)"', card)[1])
    pixel = Image.open(io.BytesIO(jpeg)).resize((1, 1)).getpixel((0, 0))
    return ("red", "green", "blue")[pixel.index(max(pixel))]


@pytest.mark.xdist_group("screenshot")
def test_the_picture_is_that_of_the_last_pass_or_is_marked(site):
    def after_a_pass(code):
        site.run("watch", code=code)
        return cards(site.run("status", "--output", "html"))["here"]

    screen = {"screen": {"display": ":93", "frames": 1}}
    site.playbook({"debug": {"msg": "hi"}}, health=[sh("true"), screen], targets=["all"])
    with x_server(":93") as env:
        assert main_colour(after_a_pass(0)) == "blue"
        subprocess.run(["xsetroot", "-mod", "8", "8", "-bg", "green"], env=env, check=True)
        card = after_a_pass(0)
    assert main_colour(card) == "green"
    assert ">healthy<" in card
    assert "Old screenshot" not in card
    card = after_a_pass(1)
    assert ">unknown<" in card
    assert "Old screenshot" in card


def test_200_screens_of_noise_stay_under_5_mb(site):
    png, names = noise((480, 270)), [f"kiosk-{number}" for number in range(200)]
    for name in names:
        add_picture(site, name, png)
    history = DowntimeHistory()
    for step in range(-360, 0):  # each day has times up, down and not known
        verdicts = dict.fromkeys(names, "offline" if step % 2 else UP)
        history.add_pass(int(time.time()) + step * 7200, verdicts, {name: [] for name in names})
    write_history(site.folder, history)
    page = page_of(site, *(machine(site, name, "unhealthy", '"' * 9000) for name in names))
    assert page.count("<img") == page.count('class="strip"') == 200
    assert len(page.encode()) < 5_000_000


def in_chromium(url, profile, *, after_s):
    """Return the document after some seconds of the browser's virtual time."""
    command = [
        *("chromium", "--headless", "--no-sandbox", "--disable-gpu", "--dump-dom"),
        *("--disable-background-networking", "--disable-component-update"),
        *(f"--user-data-dir={profile}", f"--virtual-time-budget={after_s * 1000}", url),
    ]
    return subprocess.run(command, capture_output=True, check=True, timeout=90).stdout.decode()


@needs_chromium
def test_markup_stays_text_in_chromium(site, tmp_path):
    add_picture(site, MARKUP)
    file = site.write("page.html", page_of(site, machine(site, MARKUP, "unhealthy", MARKUP)))
    document = in_chromium(file.as_uri(), tmp_path / "profile", after_s=1)
    text = escape(MARKUP, quote=False)
    assert f"<h3>{text}</h3>" in document
    assert f"<p>{text}</p>" in document
    assert 'src="x"' not in document
    assert ">just now</time>" in document
    assert 'hidden=""><b>This page is out of date' in document


@needs_chromium
def test_it_reloads_and_says_that_it_is_old_once_the_server_fails(site, tmp_path):
    pages = [page_of(site, machine(site, name)) for name in ("first", "second")]
    paths = set()

    class Handler(BaseHTTPRequestHandler):
        def do_HEAD(self):
            paths.add(self.path)
            self.send_response(200 if pages else 503)
            self.send_header("Content-Type", "text/html")
            self.end_headers()

        def do_GET(self):
            self.do_HEAD()
            self.wfile.write(pages.pop(0).encode() if pages else b"unavailable")

    with ThreadingHTTPServer(("127.0.0.1", 0), Handler) as server:
        threading.Thread(target=server.serve_forever, args=(0.01,)).start()
        try:
            url = f"http://127.0.0.1:{server.server_port}/"
            document = in_chromium(url, tmp_path / "profile", after_s=1000)
        finally:
            server.shutdown()
    assert list(cards(document)) == ["second"]
    assert '<body class="old-page">' in document
    assert 'hidden=""' not in document
    assert " min ago</time>" in document
    assert paths == {"/"}
