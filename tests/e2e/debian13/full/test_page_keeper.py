"""The guide "Keep a page on the screen", on real desktops and with the real time limits."""

import json
import sys
import time
from contextlib import ExitStack, contextmanager
from pathlib import Path

import pytest
import yaml
from PIL import Image

from tests.support.command import RunningCommand
from tests.support.debian13 import SCREEN_SIZE, TIMEOUT_S, Debian13, write_inventory
from tests.support.kiosk_site import KILL_PAGES, Site
from tests.support.pages import blocks
from tests.support.waiting import wait_until

pytestmark = [pytest.mark.xdist_group("debian13"), pytest.mark.timeout(4 * TIMEOUT_S)]

GUIDE = "docs/guides/browser-kiosk.md"
LOG = "/home/visitor/.local/state/preflight/browser.log"


def run(folder, *args, code=0, **options):
    with RunningCommand(folder, args, **options) as command:
        outcome = command.end()
    assert outcome.code == code, outcome
    return outcome.out


def write_playbook(folder, *tasks, **keys):
    playbook = {"become": True, "tasks": [{"user": {"name": "visitor"}}, *tasks], **keys}
    (folder / "kiosk.yml").write_text(json.dumps(playbook))


def browser(url, **inputs):
    inputs |= {"username": "visitor", "url": url, "package": ""}
    return {"uses": "preflight/linux-browser", "with": inputs}


def wait_for_log(machine, text):
    machine.wait_for(f"grep -q '{text}' {LOG}")


@contextmanager
def kiosk(folder, desktop="labwc", url="{site}/", **inputs):
    with Debian13(folder, desktop) as machine, Site(machine, 8080) as site:
        write_inventory(folder, lab=machine)
        machine.run(f"echo '<img src={site.url}/count>' >/srv/page.html")
        write_playbook(folder, browser(url.format(site=site.url), **inputs))
        run(folder, "apply", "kiosk.yml")
        machine.sign_in()
        yield machine, site


def suffer_each_fault(machine, site):
    """Yield the name of each fault, at the moment from which the page can come back."""
    machine.run(KILL_PAGES.format(user="visitor"))
    yield "crash"
    site.run_in_page("for (;;);")
    yield "hang"
    site.status = 502
    site.run_in_page("location.reload()")
    wait_for_log(machine, "failed with status 502")
    site.status = 200
    yield "502"
    site.run_in_page("setTimeout(() => location = '/other', 2000)")
    site.stop()
    wait_for_log(machine, "failed with net::ERR_CONNECTION_REFUSED")
    site.start()
    yield "outage"


def wait_for_new_page(site, version):
    site.version = version
    site.wait_for_page(f"{version}/")


@pytest.mark.parametrize("desktop", ["gnome", "labwc"])
def test_page_comes_back_after_each_fault(tmp_path, desktop):
    with kiosk(tmp_path, desktop) as (machine, site):
        site.wait_for_page()
        for fault in suffer_each_fault(machine, site):
            wait_for_new_page(site, fault)
        assert json.loads(machine.run("preflight-app status --json"))[0]["crashes"] == 2
        assert machine.run(f"grep -c 'starting /bin/sh' {LOG}") == "1"


# A remote session lasts only as long as its client, so one script presses Shift every second.
TYPIST = """
const {Gio, GLib} = imports.gi, name = "org.gnome.Mutter.RemoteDesktop";
const call = (path, face, method, args = null) =>
  Gio.DBus.session.call_sync(name, path, name + face, method, args, null, 0, -1, null);
const [session] = call("/org/gnome/Mutter/RemoteDesktop", "", "CreateSession").deepUnpack();
call(session, ".Session", "Start");
for (let isDown = true; ; isDown = !isDown, GLib.usleep(5e5))
  call(session, ".Session", "NotifyKeyboardKeycode", new GLib.Variant("(ub)", [42, isDown]));
"""


def type_until_the_page_hears_it(site, word):
    site.run_in_page(f"onkeydown = () => fetch('/shown', {{method: 'POST', body: '{word}'}})")
    site.wait_for_page(word)


def test_keyboard_works_after_each_repair(tmp_path):
    with kiosk(tmp_path, "gnome") as (machine, site):
        machine.start(f"gjs -c '{TYPIST}'", "visitor")
        type_until_the_page_hears_it(site, "start")
        for fault in suffer_each_fault(machine, site):
            wait_for_new_page(site, fault)
            type_until_the_page_hears_it(site, fault)


def test_reader_of_a_pdf_is_not_idle(tmp_path):
    with kiosk(tmp_path, "gnome", idle_minutes=1) as (machine, site):
        wait_for_log(machine, "being watched")
        machine.start(f"gjs -c '{TYPIST}'", "visitor")
        type_until_the_page_hears_it(site, "start")
        site.run_in_page("location = '/pdf'")
        time.sleep(75)  # that nothing happens is no event to wait for
        assert site.loads == ["/", "/pdf"]
        machine.run("pkill -f '^gjs -c'")
        site.wait_for_page()


def test_working_pages_are_loaded_once_in_three_minutes(tmp_path):
    names = ["pdf", "film", "slow", "login", "missing", "alert", "print", "offline"]
    urls = {name: f"{{site}}/{name}" for name in names} | {"count": "/srv/page.html"}
    with ExitStack() as stack:
        kiosks = {}
        for name, url in urls.items():
            kiosks[name] = stack.enter_context(kiosk(tmp_path / name, url=url, idle_minutes=1))
            wait_for_log(kiosks[name][0], "being watched")
        machine, site = kiosks["offline"]
        site.run_in_page(
            "navigator.serviceWorker.register('/worker.js');"
            "navigator.serviceWorker.ready.then(() => setInterval(() => "
            "fetch('/shown', {method: 'POST', body: 'ready'}).catch(() => location.reload()), 500))"
        )
        site.wait_for_page("ready")
        with Site(machine, 8081) as counter:  # the worker reports each offline page there
            site.stop()
            time.sleep(180)  # that nothing happens is no event to wait for
        assert counter.loads == ["/count"]
        loads = {name: site.loads for name, (_, site) in kiosks.items()}
        assert loads == {name: [f"/{name}"] for name in urls}


def test_crashing_page_halts_a_rollout_at_the_first_machine(tmp_path):
    (health,) = (
        playbook["health"]
        for playbook in map(yaml.safe_load, blocks("docs/start/tutorial.md", "yaml"))
        if "health" in playbook
    )
    with kiosk(tmp_path / "a") as (first, site), kiosk(tmp_path / "b") as (second, other):
        site.wait_for_page()
        other.wait_for_page()
        write_inventory(tmp_path, first=first, second=second)
        write_playbook(tmp_path, browser(f"{site.url}/bad", restart=True), health=health)
        kill = KILL_PAGES.format(user="visitor")
        first.start(
            "until grep -q /bad /etc/preflight/browser.sh; do sleep 1; done\n"
            f"while sleep 20; do {kill}; done"
        )
        output = run(tmp_path, "apply", "kiosk.yml", "--waves", "1,rest", "--soak", "1m", code=1)
        assert "its page crashed" in output
        assert "untouched: second" in output
        assert other.loads == ["/"]


def test_alert_restarts_firefox(tmp_path):
    with kiosk(tmp_path, browser="firefox") as (machine, site):
        site.wait_for_page()
        health = [{"screen": {"min_content": "15%"}}]
        write_playbook(tmp_path, browser(f"{site.url}/", browser="firefox"), health=health)
        inventory = {"groups": {"browsers": {}}}
        inventory["hosts"] = [machine.host("lab") | {"groups": ["browsers"]}]
        project = yaml.safe_load(blocks(GUIDE, "yaml")[-1]) | {"inventory": inventory}
        (tmp_path / "preflight.yml").write_text(json.dumps(project))
        (tmp_path / "restart-browser.py").write_text(blocks(GUIDE, "python")[0])
        run(tmp_path, "health", "kiosk.yml")
        site.status = 502
        site.run_in_page("location.reload()")
        wait_until(lambda: len(site.loads) == 2)
        site.status, site.version = 200, "2"
        env = {"PATH": f"{Path(sys.executable).parent}:/usr/bin:/bin"}
        for _ in range(2):
            run(tmp_path, "watch", "kiosk.yml", code=1, env=env)
        site.wait_for_page("2/")


def test_two_pages_on_two_monitors(tmp_path):
    width, height = SCREEN_SIZE
    (recipe,) = (text for text in blocks("docs/guides/desktop.md", "yaml") if "rc.xml" in text)
    recipe = recipe.replace("1920", str(width))
    recipe = recipe.replace("HDMI-A-1", "HEADLESS-2").replace("HDMI-A-2", "HEADLESS-1")
    for side, colour in (("left", "red"), ("right", "blue")):
        page = f"data:text/html,<body bgcolor={colour}>".replace(" ", "%20")
        recipe = recipe.replace(f"https://example.org/{side}", page)

    def corners():
        run(tmp_path, "screenshot", "-t", "lab")
        with Image.open(tmp_path / ".preflight/screenshots/lab.png") as image:
            points = [(2, 2), (width - 3, height - 3), (width + 2, 2), (2 * width - 3, height - 3)]
            return [image.convert("RGB").getpixel(point) for point in points]

    with Debian13(tmp_path) as machine:
        write_inventory(tmp_path, lab=machine)
        write_playbook(tmp_path, *yaml.safe_load(recipe)["tasks"])
        run(tmp_path, "apply", "kiosk.yml")
        wanted = [(255, 0, 0)] * 2 + [(0, 0, 255)] * 2
        for _ in range(4):  # the browsers race each other, and the desktop
            machine.sign_in(monitors=2)
            wait_until(lambda: corners() == wanted, corners, TIMEOUT_S, poll_s=2)
            machine.sign_out()


def test_blank_page_in_a_slow_browser_stops_at_the_first_machine(tmp_path):
    health = [{"shell": {"cmd": "preflight-app", "args": ["health", "browser"]}}, {"screen": {}}]
    slow = "printf '#!/bin/sh\\nsleep 40; exec /usr/bin/chromium \"$@\"' >/usr/local/bin/chromium"
    # Unlike labwc, GNOME is not blank behind the browser.
    with kiosk(tmp_path / "a", "gnome") as (first, site), kiosk(tmp_path / "b") as (second, other):
        site.wait_for_page()
        other.wait_for_page()
        site.routes["/blank"] = (200, "<!--")
        first.run(f"{slow}; chmod +x /usr/local/bin/chromium")
        write_inventory(tmp_path, first=first, second=second)
        write_playbook(tmp_path, browser(f"{site.url}/blank", restart=True), health=health)
        output = run(tmp_path, "apply", "kiosk.yml", "--waves", "1,rest", "--soak", "0", code=1)
        assert "the screen stayed" in output
        assert "untouched: second" in output
        assert (site.loads, other.loads) == (["/", "/blank"], ["/"])


# Taps the page, and drags a finger down from the top edge.
SWIPE = """
const {Gio, GLib} = imports.gi;
const R = "org.gnome.Mutter.RemoteDesktop", C = "org.gnome.Mutter.ScreenCast";
const call = (name, path, face, method, type, ...args) => Gio.DBus.session.call_sync(name, path,
  face, method, type ? new GLib.Variant(type, args) : null, null, 0, -1, null).recursiveUnpack()[0];
const remote = call(R, "/org/gnome/Mutter/RemoteDesktop", R, "CreateSession");
const id = call(R, remote, "org.freedesktop.DBus.Properties", "Get", "(ss)",
  R + ".Session", "SessionId");
const cast = call(C, "/org/gnome/Mutter/ScreenCast", C, "CreateSession", "(a{sv})",
  {"remote-desktop-session-id": new GLib.Variant("s", id)});
const screen = call(C, cast, C + ".Session", "RecordMonitor", "(sa{sv})", "", {});
const send = (...args) => call(R, remote, R + ".Session", ...args);
send("Start");
for (const from of [400, 400, 1, 1]) {
  send("NotifyTouchDown", "(sudd)", screen, 0, 400, from);
  for (let y = from + 5; y < 400; y += 25, GLib.usleep(1e4))
    send("NotifyTouchMotion", "(sudd)", screen, 0, 400, y);
  send("NotifyTouchUp", "(u)", 0);
  GLib.usleep(2e6);
}
"""


def test_window_fills_the_screen_again_after_a_swipe(tmp_path):
    with kiosk(tmp_path, "gnome", idle_minutes=1) as (machine, site):
        site.wait_for_page()
        machine.run("preflight-app health browser")
        machine.run(f"gjs -c '{SWIPE}'", "visitor")
        assert site.evaluate("innerHeight") < SCREEN_SIZE[1]
        wait_for_new_page(site, "2")
        wait_until(lambda: site.evaluate("innerHeight") == SCREEN_SIZE[1])
