"""``status --output html``, after real passes and in real Chromium."""

import base64
import io
import json
import random
import re
import shutil
import subprocess
import threading
import time
from html import escape
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

import pytest
from msgspec.structs import replace
from PIL import Image

from preflight.events.types import timestamp
from preflight.history.target_history import Health, TargetHistory
from preflight.project.inventory.loader import find_project
from preflight.records.gallery import Gallery, Screenshot
from preflight.records.last_seen import Sighting
from preflight.status.targets import TargetStatus
from preflight.watch.history import UP, DowntimeHistory, write_history
from preflight_tui.command.shared.formats.status_page import status_page
from tests.support.site import Site, sh
from tests.support.x11 import x_server

MARKUP = '"><img src=x onerror=document.body.remove()></script><!--ü&amp;'
needs_chromium = pytest.mark.skipif(not shutil.which("chromium"), reason="needs chromium")


@pytest.fixture
def site(tmp_path):
    return Site(tmp_path / "site")


def machine(site, name, verdict="healthy", reason="", *, age=0, **sighting):
    at = timestamp(time.time() - age)
    return TargetStatus(
        replace(find_project(site.folder).hosts[0], name=name),
        Sighting(**{"checked_at": at, "seen_at": at, "reachable": True, **sighting}),
        TargetHistory(health={"site.yml": Health(verdict, reason, at, "run", "site.yml")}),
    )


def noise(size):
    png = io.BytesIO()
    pixels = random.Random(0).randbytes(3 * size[0] * size[1])
    Image.frombytes("RGB", size, pixels).save(png, "PNG")
    return png.getvalue()


def add_picture(site, name, png=None, *, age=0):
    gallery = Gallery.of_project(site.folder)
    gallery.create()
    gallery.add(
        Screenshot(target=name, taken_at=timestamp(time.time() - age)), png or noise((16, 9))
    )


def page_of(site, *machines):
    return status_page(find_project(site.folder), machines, time.time()).decode()


def cards(page):
    figures = re.findall("<figure.*?</figure>", page)
    return {re.search("<h3>(.*)</h3>", figure)[1]: figure for figure in figures}


def main_colour(card):
    jpeg = base64.b64decode(re.search('base64,(.*?)"', card)[1])
    pixel = Image.open(io.BytesIO(jpeg)).resize((1, 1)).getpixel((0, 0))
    return ("red", "green", "blue")[pixel.index(max(pixel))]


@pytest.mark.tier("full")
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


def test_problems_come_first_and_nothing_old_passes_for_current(site):
    for name in ("fine", "off", "dead", "moved"):
        add_picture(site, name, age=60)
    add_picture(site, "forgotten", age=1000)
    add_picture(site, "damaged", noise((16, 9))[:100])
    page = page_of(
        site,
        machine(site, "fine"),
        machine(site, "damaged"),
        machine(site, "moved", moved_at=timestamp(time.time() - 30)),
        machine(site, "forgotten", age=1000),
        machine(site, "off", reachable=False),
        machine(site, "dead", "unhealthy", "Player: it has crashed", age=1000),
    )
    found = cards(page)
    assert list(found) == ["dead", "off", "forgotten", "fine", "damaged", "moved"]
    assert [name for name in found if "<img" not in found[name]] == ["off", "damaged"]
    assert [name for name in found if "Old screenshot" in found[name]] == ["forgotten", "moved"]
    assert "Player: it has crashed" in found["dead"]
    assert "not checked lately" in found["forgotten"]
    assert "These results are old" not in page


def test_old_results_raise_a_notice_only_within_opening_hours(site):
    old = machine(site, "here", age=1000, reachable=False)
    assert "These results are old" in page_of(site, old)
    hours = json.dumps({"hours": {"all": {"timezone": "UTC", "open": []}}})
    site.edit("preflight.yml", '{"inventory"', f'{{"watch": {hours}, "inventory"')
    assert "These results are old" not in page_of(site, old)
    assert ">closed</b><p>last result: offline" in page_of(site, old)


@pytest.mark.tier("full")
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


@pytest.mark.tier("full")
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


@pytest.mark.tier("full")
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
