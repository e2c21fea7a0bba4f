"""The expensive tests of ``../test_browser.py``."""

import json
import os
import subprocess

import pytest

from tests.e2e.windows.test_browser import EDGE, SETTINGS_OF_0_9, apply
from tests.support.folders import write_tree
from tests.support.windows.apps import ACTIONS


@pytest.mark.parametrize("browser", ["edge", EDGE], ids=["name", "path"])
def test_idle_minutes_reach_edge_and_its_launcher(server, tmp_path, browser):
    code, results = apply(tmp_path, server, browser=browser, idle_minutes=1440, args=["--lang=de"])
    assert code == 0, results
    edge, app = (json.loads(server.machine.path(file).read_bytes()) for file in SETTINGS_OF_0_9)
    assert edge["args"] == ["--kiosk-idle-timeout-minutes=1440", "--lang=de"]
    assert app["closes_when_idle"] is True


@pytest.mark.parametrize(
    ("browser", "minutes", "message"),
    [
        ("chrome", 5, "needs Edge"),
        ("C:/edge/chrome.exe", 5, "needs Edge"),
        ("edge", -1, "from 0 to 1440"),
        ("edge", 1441, "from 0 to 1440"),
    ],
    ids=["chrome", "path", "negative", "large"],
)
def test_wrong_idle_minutes_fail_before_any_change(server, tmp_path, browser, minutes, message):
    code, results = apply(tmp_path, server, browser=browser, idle_minutes=minutes)
    (failure,) = (result for result in results if result["status"] not in ("ok", "skipped"))
    assert code == 1
    assert message in str(failure["error"])


def test_cache_of_a_remote_page_goes_only_if_the_launcher_asks(server, tmp_path):
    machine = server.machine
    machine.install("browser", "true")
    settings = {"url": "http://cms.test/", "browser": str(machine.bin / "browser")}
    script = (ACTIONS / "windows-browser/browser.ps1").read_bytes()
    write_tree(tmp_path, {"browser.json": json.dumps(settings).encode(), "browser.ps1": script})
    profile = machine.drive / "Users/operator/AppData/Local/Preflight Browser/browser/Default"
    write_tree(profile, {"Cache/old-page": b"", "Cookies": b"", "Local Storage/score": b""})

    def start(is_fresh):
        code = f"$env:PREFLIGHT_FRESH_PAGE = '{'1' * is_fresh}'; & '{tmp_path}/browser.ps1'"
        subprocess.run([machine.bin / "powershell.exe", "-Command", code], timeout=120, check=True)
        return set(os.listdir(profile))

    assert start(is_fresh=False) == {"Cache", "Cookies", "Local Storage"}
    assert start(is_fresh=True) == {"Cookies", "Local Storage"}
