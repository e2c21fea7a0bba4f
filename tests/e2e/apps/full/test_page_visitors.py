"""With ``idle_minutes``, the next visitor finds nothing of the last one."""

import hashlib
import json
import os
import sqlite3
import subprocess
from contextlib import closing

import pytest

from tests.e2e.apps import test_page_keeper as keeper
from tests.e2e.apps.test_page_keeper import assert_no_load, needs_xdotool
from tests.e2e.modules.test_linux_app import UID
from tests.support.waiting import wait_until

pytestmark = keeper.REAL_BROWSER
kiosk, site = keeper.kiosk, keeper.site

POLICY = "chromium/policies/managed/preflight-idle.json"


def save_password(kiosk, url):
    """Write what Chromium stores with ``--password-store=basic``."""
    key = hashlib.pbkdf2_hmac("sha1", b"peanuts", b"saltysalt", 1, 16).hex()
    encrypt = ["openssl", "enc", "-aes-128-cbc", "-K", key, "-iv", "20" * 16]
    secret = b"v10" + subprocess.check_output(encrypt, input=b"saved")
    with closing(sqlite3.connect(kiosk.home / ".config/chromium/Default/Login Data")) as store:
        store.execute(
            "INSERT INTO logins (origin_url, signon_realm, username_value, password_value,"
            " date_created, blacklisted_by_user, scheme) VALUES (?, ?, 'guest', ?, 1, 0, 0)",
            (url, url, secret),
        )
        store.commit()


@needs_xdotool
def test_password_from_before_the_policy_is_not_filled_in(kiosk, site):
    def fill_form():
        kiosk.control("start", "browser")
        site.run_in_page("document.body.innerHTML = '<form><input><input id=word type=password>'")
        for _ in range(3):  # a page gets the value only after a touch
            assert_no_load(site, 2)
            kiosk.touch()
        value = site.evaluate("word.value")
        kiosk.control("stop", "browser")
        return value

    kiosk.show(site.url, idle_minutes=1)
    fill_form()
    save_password(kiosk, f"{site.url}/")
    assert fill_form() == ""
    os.chown(kiosk.etc / POLICY, 0, 0)  # as another account finds it
    assert fill_form() == "saved"


@needs_xdotool
def test_zoom_returns(kiosk, site):
    kiosk.show(site.url, idle_minutes=1)
    kiosk.wait_for_report("shown")
    kiosk.touch()
    kiosk.xdotool("key", "ctrl+equal", "ctrl+equal", "ctrl+equal")
    assert_no_load(site, 3)
    assert site.evaluate("devicePixelRatio") == 1.5
    site.version = "2"
    site.wait_for_page("2/")
    wait_until(lambda: site.evaluate("devicePixelRatio") == 1)
    assert_no_load(site, 9)  # our own zoom is no touch


@needs_xdotool
@pytest.mark.parametrize(
    "script",
    [
        "document.body.innerHTML = '<audio src=/film loop autoplay>'",
        "new Audio('/film').play(); onclick = () => open('/other')",
    ],
    ids=["loop", "hidden tab"],
)
def test_sound_that_nobody_attends_does_not_delay_the_return(kiosk, site, script):
    kiosk.show(site.url, idle_minutes=1)
    site.run_in_page(script)
    site.wait_for_page()
    site.version = "2"
    kiosk.touch()
    site.wait_for_page("2/")


@needs_xdotool
def test_rejected_form_stays_while_its_visitor_is_there(kiosk, site):
    kiosk.show(site.url)
    kiosk.wait_for_report("shown")
    kiosk.touch()
    site.run_in_page("document.body.innerHTML = '<form id=entry method=post>'; entry.submit()")
    assert_no_load(site, 8)
    site.version = "2"
    site.wait_for_page("2/")


def test_policy_is_for_the_account_and_goes_with_the_input(kiosk):
    inputs = {"url": "/srv", "package": "", "username": "kiosk"}
    kiosk.converge("linux-browser", inputs | {"idle_minutes": 1})
    stat = (kiosk.etc / POLICY).stat()
    assert (stat.st_uid, stat.st_gid, stat.st_mode & 0o777) == (0, UID, 0o640)
    assert json.loads((kiosk.etc / POLICY).read_text()) == {
        "AutofillAddressEnabled": False,
        "AutofillCreditCardEnabled": False,
        "PasswordManagerEnabled": False,
        "PasswordManagerBlocklist": ["*"],  # for passwords that were saved before the policy
    }
    kiosk.converge("linux-browser", inputs)
    assert not (kiosk.etc / POLICY).exists()
