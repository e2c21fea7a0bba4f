"""The expensive tests of ``../test_page_keeper.py``."""

import json
import re

import pytest

from tests.e2e.apps.test_page_keeper import WATCHED, assert_no_load, needs_xdotool
from tests.e2e.apps.test_page_keeper import kiosk as kiosk
from tests.e2e.apps.test_page_keeper import pytestmark as pytestmark
from tests.e2e.apps.test_page_keeper import site as site
from tests.e2e.modules.test_linux_app import Exhibit
from tests.support.stub_programs import write_program
from tests.support.waiting import wait_until

IDLE = "nobody is using the page"


def test_page_comes_back_if_the_extension_crashes_too(kiosk, site):
    kiosk.show(site.url)
    site.wait_for_page()
    kiosk.kill_renderers(of_extensions=True)
    kiosk.wait_for_status("unhealthy", 1, "browser")
    site.wait_for_page()


def test_hang_counts_unless_it_began_before_a_repair(kiosk, site):
    kiosk.show(site.url, "--force-app-mode")
    kiosk.wait_for_report("shown")
    site.run_in_page("for (;;);")
    assert_no_load(site, 3)
    (kiosk.etc / "preflight/changed").write_text("repair\n")
    wait_until(lambda: kiosk.status("browser")["forgiven_crashes"] == 1, kiosk.log, poll_s=0.5)
    assert kiosk.status("browser")["state"] == "healthy"
    site.run_in_page("for (;;);")
    kiosk.wait_for_status("unhealthy", 1, "browser")
    assert kiosk.status("browser")["last_crash_cause"] == "its page hung"
    site.wait_for_page()


def test_sluggish_page_does_not_hang(kiosk, site):
    kiosk.show(site.url)
    site.run_in_page(
        "setInterval(() => { for (const end = Date.now() + 4e3; Date.now() < end;); })"
    )
    assert_no_load(site, 40)


@pytest.mark.parametrize("error_page", ["Sorry", ""])
def test_error_from_the_start_is_repaired_and_is_no_crash(kiosk, site, error_page):
    site.status, site.error_page = 500, error_page
    kiosk.show(f'127.0.0.1:{site.port}/#it\'s-"grün"\\')
    kiosk.wait_for_log("the page failed with")
    site.status = 200
    site.wait_for_page()
    site.run_in_page("location = 'http://127.0.0.1:2/private'")
    kiosk.wait_for_log("the page failed with net::ERR_CONNECTION_REFUSED")
    site.wait_for_page()
    assert kiosk.status("browser")["crashes"] == 0
    assert kiosk.log().count("starting /bin/sh") == 1
    assert "/private" not in kiosk.log()


def test_failed_popup_closes_and_leaves_the_page_alone(kiosk, site):
    kiosk.show(site.url, "--disable-popup-blocking")
    site.run_in_page(
        "const popup = open('http://127.0.0.1:2/'); setInterval(() => "
        "popup.closed && fetch('/shown', {method: 'POST', body: 'closed'}), 300)"
    )
    site.wait_for_page("closed")
    assert site.loads == ["/"]


@needs_xdotool
@pytest.mark.parametrize("args", [[], ["--force-app-mode"]], ids=["kiosk", "app-mode"])
def test_start_page_returns_after_a_visitor(kiosk, site, args):
    kiosk.show(site.url, *args, idle_minutes=1)
    site.run_in_page(
        "document.body.dispatchEvent(new PointerEvent('pointerdown'));"
        "window.chrome.runtime?.sendMessage && fetch('/count')"
    )
    assert_no_load(site, 10)
    assert site.loads == ["/"]
    visits = [
        "onbeforeunload = event => event.preventDefault(); open('/other')",
        "open('/other', '', 'width=200,height=200')",
        "confirm('Sure?')",
        "location = '/pdf'",
    ]
    for number, visit in enumerate(visits, 2):
        site.version = str(number)
        site.run_in_page(f"onclick = () => {{ {visit} }}")
        site.wait_for_page(f"{number - 1}/")
        kiosk.touch()
        site.wait_for_page(f"{number}/")
        assert_no_load(site, 3)
        site.shown.clear()
        assert_no_load(site, 5)
        assert set(site.shown) == {f"{number}/"}, visit
    assert kiosk.log().count(IDLE) == len(visits)
    assert kiosk.status("browser")["crashes"] == 0


@needs_xdotool
def test_idle_page_stays_during_sound_and_without_its_server(kiosk, site):
    kiosk.show(site.url, idle_minutes=1)
    site.run_in_page("(window.film = new Audio('/film')).play()")
    site.wait_for_page()
    kiosk.touch()
    assert_no_load(site, 12)
    site.status, site.version = 502, "2"
    site.run_in_page("film.pause()")
    assert_no_load(site, 12)
    site.status = 404
    assert_no_load(site, 6)
    site.status = 200
    site.wait_for_page("2/")


@pytest.mark.parametrize("args", [[], ["--user-data-dir=/srv/home/a b"]], ids=["usual", "own"])
def test_only_a_restart_with_a_server_empties_the_cache(kiosk, site, args):
    def wait_for_start(count, page):
        wait_until(lambda: kiosk.log().count(WATCHED) == count, kiosk.log)
        site.wait_for_page(page)

    site.caching = "max-age=9999"
    kiosk.show(f"http://cms.test:{site.port}/", *args)
    kiosk.edit("browser.sh", "WAIT_S=30", "WAIT_S=0")
    site.run_in_page("localStorage.score = 9; document.cookie = 'name=kept; max-age=999'")
    assert_no_load(site, 35)  # Chromium writes its cookies every 30 seconds
    site.status, site.version = 503, "2"
    kiosk.control("restart", "browser")
    wait_for_start(2, "1/")
    kiosk.sign_out()
    site.status = 200
    kiosk.sign_in()
    wait_for_start(3, "1/")
    kiosk.control("restart", "browser")
    wait_for_start(4, "2/")
    site.run_in_page("location = `/${localStorage.score}-${document.cookie}`")
    site.wait_for_page("2/9-name=kept")


@pytest.mark.parametrize("folder", ["srv/mine", "share/chromium/extensions/mine"])
def test_other_extensions_still_load(kiosk, site, folder):
    scripts = [{"js": ["mine.js"], "matches": ["<all_urls>"]}]
    manifest = {"manifest_version": 3, "name": "Mine", "version": "1", "content_scripts": scripts}
    kiosk.create(
        {f"{folder}/manifest.json": json.dumps(manifest), f"{folder}/mine.js": "fetch('/count')"}
    )
    kiosk.show(site.url, *(["--load-extension=/srv/mine"] if "srv" in folder else []))
    site.run_in_page("location.reload()")  # the first load may come before any extension
    wait_until(lambda: "/count" in site.loads)


@pytest.mark.parametrize("obstacle", ["unreadable", "policy", "--disable-extensions"])
def test_browser_without_our_extension_shows_only_its_page(kiosk, site, obstacle):
    kiosk.install(site.url, *([obstacle] if "--" in obstacle else []))
    if obstacle == "unreadable":
        (kiosk.etc / "preflight/page-keeper").chmod(0o700)
    elif obstacle == "policy":
        policy = json.dumps({"ExtensionInstallBlocklist": ["*"]})
        kiosk.create({"etc/chromium/policies/managed/mine.json": policy})
    kiosk.boot()
    site.wait_for_page()
    assert_no_load(site, 3)
    assert WATCHED not in kiosk.log()
    windows = kiosk.run("xwininfo", "-display", ":88", "-root", "-children").stdout
    assert len(re.findall(r" \d{3}x\d{3}\+", windows.replace(" 200x200+", ""))) == 1, windows


def test_only_a_gateway_error_is_no_answer_at_the_start(tmp_path, site):
    kiosk = Exhibit(tmp_path)
    write_program(tmp_path / "srv/firefox", "echo started")
    kiosk.write("linux-browser", {"url": site.url, "browser": "/srv/firefox", "package": ""})
    kiosk.preflight("apply", 0)
    script = kiosk.etc / "preflight/browser.sh"
    script.write_text(
        script.read_text().replace("WAIT_S=30", "WAIT_S=0").replace("sleep 2", "wait")
    )

    def waits(status):
        site.status = status
        output = kiosk.run("sh", "/etc/preflight/browser.sh", "show").stdout
        assert "started" in output
        return "waiting for" in output

    assert list(filter(waits, [200, 401, 404, 500, 502, 503, 504])) == [502, 503, 504]
    kiosk.program("curl", "exit 127")
    assert not waits(502)
    (tmp_path / "bin/curl").unlink()
    script.write_text(script.read_text().replace("url='http:", "url='https:"))
    assert not waits(502)


@pytest.mark.parametrize(
    "inputs",
    [{"browser": "firefox"}, {"private": True}, {"args": ["--incognito"]}, {"idle_minutes": -1}],
    ids=lambda inputs: next(iter(inputs)),
)
def test_idle_minutes_that_cannot_work_fails_before_any_change(tmp_path, inputs):
    kiosk = Exhibit(tmp_path)
    kiosk.write("linux-browser", {"url": "/srv/a", "package": "", "idle_minutes": 1} | inputs)
    assert "needs Chromium without private" in kiosk.preflight("apply", 1)
    assert not (kiosk.etc / "preflight").exists()
