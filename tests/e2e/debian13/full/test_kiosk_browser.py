"""The kiosk's browser under labwc: its window, its login, and what it forgets."""

import base64
from urllib.parse import quote

import pytest

from tests.e2e.debian13.full import test_kiosk as kiosk
from tests.e2e.debian13.full.test_kiosk import LOG, SITE, apply
from tests.support.waiting import wait_until

pytestmark, machine, site = kiosk.pytestmark, kiosk.machine, kiosk.site


def wait_for_report(machine, text):
    machine.wait_for(f"head -n 1 /dev/shm/preflight-*/browser.page | grep '{text}'")


@pytest.mark.parametrize("scale", [1, 2])
def test_page_that_started_at_night_is_healthy_and_fills_the_screen(tmp_path, machine, site, scale):
    apply(tmp_path, url=SITE, args=["--disable-gpu", f"--force-device-scale-factor={scale}"])
    machine.run(f"preflight-app health browser && ! grep enlarging {LOG}")
    machine.run("wlopm --off '*'", "kiosk")
    machine.run("preflight-app restart browser; preflight-app health browser")
    site.evaluate(
        "await new Promise(done => setTimeout(done, 9000, document.body.innerText = 'a'))"
    )
    assert "enlarging" not in machine.run(f"cat {LOG}")
    machine.run("wlopm --on '*'", "kiosk")
    wait_until(lambda: site.evaluate("[innerWidth, innerHeight]") == [1280 / scale, 720 / scale])


@pytest.mark.parametrize("keyboard", [False, True])
def test_login_in_url_is_private_and_must_be_accepted(tmp_path, machine, site, keyboard):
    password = "0rca +&=@#ü%"
    site.authorization = right = "Basic " + base64.b64encode(f"wall:{password}".encode()).decode()
    apply(
        tmp_path, url=f"http://wall:{quote(password, '+&=@%')}@127.0.0.1:8080/", keyboard=keyboard
    )
    machine.run("preflight-app health browser")
    assert site.evaluate("(await fetch('figures')).status") == 200
    search = "grep -rls '[0]rca' /etc/preflight /etc/chromium /home /dev/shm /proc/[0-9]*/cmdline"
    assert machine.try_run(search, "admin").stdout == ""

    site.authorization = "another"
    site.run_in_page("location.reload()")
    wait_for_report(machine, "failed a refused login")
    site.authorization = right
    site.wait_for_page()
    wait_for_report(machine, "shown")

    site.run_in_page("location = 'http://localhost:8080/other'")
    wait_until(lambda: "/other" in site.loads)
    machine.run(
        'a=$(cat /dev/shm/*/*.alive); while grep -qx "$a" /dev/shm/*/*.alive; do sleep 1; done'
    )
    assert "1/other" not in site.shown


def test_blocked_start_page_names_the_host(tmp_path, machine, site):
    site.routes["/"] = (302, "http://bare.localhost:8080/home?key=private")
    apply(tmp_path, url=SITE, allowed_urls=["example.org"])
    wait_for_report(machine, "failed a blocked address: add bare.localhost to allowed_urls$")


@pytest.mark.timeout(1800)
def test_extension_reports_after_each_of_twenty_changes(tmp_path, machine, site):
    machine.start("while :; do :; done")  # load
    for number in range(21):  # these inputs change the extension's manifest
        url = SITE.replace("//", "//a:b@") if number % 3 == 0 else SITE
        machine.run(f"rm -f {LOG}")
        apply(tmp_path, url=url, refresh_seconds=600 * (number % 2), args=["--disable-gpu"])
        machine.wait_for(f"grep 'being watched' {LOG}")
