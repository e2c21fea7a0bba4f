"""What linux-kiosk does without a boot. The rest is in ``vm/test_kiosk*.py``."""

import json

import pytest

from tests.support.debian13 import TIMEOUT_S, Debian13, write_inventory
from tests.support.kiosk_site import Site
from tests.support.readme import run
from tests.support.waiting import wait_until

pytestmark = [pytest.mark.xdist_group("debian13"), pytest.mark.timeout(3 * TIMEOUT_S)]

POLICY = "/etc/chromium/policies/managed/preflight-kiosk.json"
LOG = "/home/kiosk/.local/state/preflight/browser.log"
HEALTH = [{"shell": {"cmd": "preflight-app", "args": ["health", "browser"]}}]
SITE = "http://127.0.0.1:8080"


@pytest.fixture
def machine(tmp_path):
    with Debian13(tmp_path / "first") as machine:
        machine.stand_in_for_systemd()
        write_inventory(tmp_path, first=machine)
        yield machine


@pytest.fixture
def site(machine):
    with Site(machine, 8080) as site:
        yield site


def apply(folder, *, code=0, flags="", health=(), **inputs):
    tasks = [{"uses": "preflight/linux-kiosk", "with": inputs}]
    (folder / "site.yml").write_text(json.dumps({"become": True, "tasks": tasks, "health": health}))
    return " ".join(run(folder, f"preflight apply site.yml {flags}", code).split())


def program(path, script):
    return f"printf '#!/bin/sh\\n{script}' | install -D /dev/stdin {path}"


NO_LABWC = program("/usr/bin/apt-cache", "[ $2 = labwc ] || echo Candidate: 1.4")
IN_DESKTOP = "cp /bin/sleep /tmp/preflight; DISPLAY=:0 setsid -f /tmp/preflight 99 >&- 2>&-"
REFUSALS = {
    "no-systemd": ("rmdir /run/systemd/system", "needs systemd: use a desktop instead"),
    "no-apt": ("rm /usr/bin/apt-cache", "needs apt"),
    "old-labwc": (program("/usr/bin/labwc", "echo labwc 0.7.1"), "has 0.7.1: use a desktop"),
    "no-labwc": (f"rm /usr/bin/labwc; {NO_LABWC}", "has none: use a desktop"),
    "snap": (f"rm /usr/bin/chromium; {program('/snap/bin/chromium', '')}", "not a snap: use a"),
    "ubuntu": ("echo ID=ubuntu >>/etc/os-release", "as 'preflight help desktop' explains"),
    "group": ("useradd -G sudo kiosk", "kiosk is an administrator"),
    "sudoers": ("useradd kiosk; echo 'kiosk ALL=ALL' >/etc/sudoers.d/k", "is an administrator"),
    "own-desktop": (IN_DESKTOP, "the desktop in which preflight is running"),
}


@pytest.mark.parametrize("case", REFUSALS)
def test_unfit_machine_is_refused_before_any_change(tmp_path, machine, case):
    script, message = REFUSALS[case]
    machine.run(f"{script}; touch /run/before")
    assert message in apply(tmp_path, url=SITE, code=1)
    assert machine.run("find /etc -newer /run/before -type f") == ""
    machine.run("test ! -e /run/systemd/sleep.conf.d")


def test_first_check_leads_with_the_takeover_and_the_content(tmp_path, machine):
    def check(**inputs):
        task = {"uses": "preflight/linux-kiosk", "with": inputs}
        (tmp_path / "site.yml").write_text(json.dumps({"become": True, "tasks": [task]}))
        return run(tmp_path, "preflight check site.yml --skip-tags packages")

    (tmp_path / "dist").mkdir()
    (tmp_path / "dist/index.html").write_text("Hello")
    for inputs, content in [
        ({"url": "http://staff:museum@127.0.0.1/a"}, "show http://127.0.0.1/a\n"),
        ({"url": "staff:museum@127.0.0.1"}, "show its url\n"),
        ({"site_folder": "dist"}, "show the website in dist\n"),
        ({"media_folder": "dist"}, "play the folder dist\n"),
        ({}, "show only your own app"),
    ]:
        assert f"take over the screen, and {content}" in check(**inputs).partition("Account")[0]
    machine.run("touch /etc/systemd/system/multi-user.target.wants/preflight-kiosk.service")
    assert "take over the screen, and" not in check()


def test_account_and_other_browsers_stay_as_they_are(tmp_path, machine):
    machine.run("useradd -m -G video -p hash guest")
    describe = "id guest; getent shadow guest"
    before = machine.run(describe)
    apply(tmp_path, url=SITE, username="guest")
    assert machine.run(describe) == before
    readable = "find /etc/chromium/policies/managed -type f -readable"
    assert POLICY in machine.run(readable, "guest")
    assert machine.run(readable, "admin") == ""
    assert machine.run("find /etc/preflight/kiosk /etc/chromium -writable", "guest") == ""


def test_inputs_take_effect_until_the_kiosk_is_removed(tmp_path, machine, site):
    machine.run("touch /run/before")
    apply(tmp_path, url=SITE)
    site.wait_for_page()
    assert machine.run("id -Gn kiosk; getent shadow kiosk | cut -d: -f2") == "kiosk\n!"

    pages = {"url": f"{SITE}/a", "next_urls": ["localhost:8080/b"], "refresh_seconds": 5}
    apply(tmp_path, **pages, allowed_urls=["example.org"], keyboard=True, rotate=90)
    site.wait_for_page("1/b")
    site.wait_for_page("1/a")
    machine.wait_for("wlr-randr | grep 'Transform: 270'", "kiosk")

    apply(tmp_path)
    machine.run("pgrep -x labwc && ! pgrep chromium")
    run(tmp_path, "preflight check site.yml --exit-code")

    apply(tmp_path, state="absent")
    run(tmp_path, "preflight check site.yml --exit-code")
    machine.run("id kiosk && ! pgrep -x labwc")
    folders = "/etc/systemd/s* /etc/xdg /etc/X11 /etc/sysctl.d /etc/chromium/policies"
    assert machine.run(f"find {folders} -newer /run/before ! -type d") == ""


def test_reviewed_applies_set_it_up_and_change_it(tmp_path, machine, site):
    for page in "ab":
        task = {"uses": "preflight/linux-kiosk", "with": {"url": f"{SITE}/{page}"}}
        (tmp_path / "site.yml").write_text(json.dumps({"become": True, "tasks": [task]}))
        run(tmp_path, f"preflight check site.yml --save {page}.json")
        run(tmp_path, f"preflight apply --reviewed {page}.json")
        site.wait_for_page(f"1/{page}")


@pytest.mark.parametrize("url", ["http://musuem.test/", f"{SITE}/typo", "/srv/typo.html"])
def test_mistyped_url_stops_at_the_first_machine(tmp_path, machine, site, url):
    site.status = 404
    with Debian13(tmp_path / "second") as second:
        write_inventory(tmp_path, first=machine, second=second)
        output = apply(tmp_path, url=url, health=HEALTH, flags="--waves 1,rest --soak 0", code=1)
    assert "Unhealthy: first" in output
    assert "untouched: second" in output


def test_login_is_healthy(tmp_path, site):
    assert "health: healthy" in apply(tmp_path, url=f"{SITE}/login", health=HEALTH)


def test_local_page_opens_only_its_own_folder(tmp_path, machine, site):
    folder = "/srv/Café (new)"
    go = "<meta charset=utf-8><script>setTimeout(() => location = '{}', 4000)</script>"
    pages = {"index.html": go.format("b.html"), "b.html": f"<img src={SITE}/count>{go.format('/')}"}
    (machine.root / folder[1:]).mkdir()
    for name, text in pages.items():
        (machine.root / folder[1:] / name).write_text(text)
    apply(tmp_path, url=f"{folder}/index.html")
    wait_until(lambda: "/count" in site.loads)
    machine.wait_for(f"grep 'link is blocked' {LOG}")


def test_allowed_urls_are_understood_as_people_write_them(tmp_path, machine, site):
    allowed = ["*.a.localhost", "http://b.localhost:8080/*", "c.localhost/open"]
    apply(tmp_path, url=SITE, allowed_urls=allowed)
    machine.wait_for(f"grep 'being watched' {LOG}")
    for host, path in (("www.a", "/a"), ("b", "/b"), ("c", "/open/c")):
        site.run_in_page(f"location = 'http://{host}.localhost:8080{path}'")
        site.wait_for_page(f"1{path}")
    site.run_in_page("location = '/closed'")
    machine.wait_for(f"grep 'link is blocked' {LOG}")
    assert "/closed" not in site.loads


def test_field_stays_in_view_when_the_window_shrinks(tmp_path, machine, site):
    apply(tmp_path, url=SITE, keyboard=True)
    machine.wait_for(f"grep 'being watched' {LOG}")
    field = "<input id=low style=margin-top:650px>"
    site.evaluate(f"(document.body.innerHTML = '{field}', low.focus(), 1)")
    machine.run("wlr-randr --output HEADLESS-1 --custom-mode 1280x400", "kiosk")
    wait_until(lambda: site.evaluate("low.getBoundingClientRect().top") < 400)


def test_new_tab_opens_in_place(tmp_path, machine, site):
    apply(tmp_path, url=SITE, args=["--disable-popup-blocking"])  # in place of a tap
    machine.wait_for(f"grep 'being watched' {LOG}")
    site.run_in_page("onpagehide = () => navigator.sendBeacon('/shown', 'left'); open('/tab')")
    wait_until(lambda: "left" in site.shown)
    site.wait_for_page("1/tab")
    assert site.evaluate("history.length") == 2
