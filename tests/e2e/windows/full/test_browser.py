"""``preflight/windows-browser`` on the simulated PC. test_launcher.py has its launcher's part."""

import json
import os
import subprocess

import pytest

from tests.support.command import preflight
from tests.support.folders import write_tree
from tests.support.windows.apps import ACTIONS
from tests.support.windows.targets import write_project

EDGE = r"C:\Program Files (x86)\Microsoft\Edge\Application\msedge.exe"
BROWSER = r"C:\Program Files\Preflight Browser"
APPS = r"C:\Program Files\Preflight Apps"
# As commit 0e942b5 wrote them.
SETTINGS_OF_0_9 = {
    rf"{BROWSER}\browser.json": b"""{
  "url": "http://127.0.0.1/",
  "browser": "edge",
  "private": false,
  "args": []
}
""",
    rf"{APPS}\Browser\settings.json": rb"""{
  "account": "",
  "page": "http://127.0.0.1/",
  "command": "%SystemRoot%/System32/WindowsPowerShell/v1.0/powershell.exe",
  "args": ["-NoProfile", "-NonInteractive", "-ExecutionPolicy", "Bypass", "-File", "C:\\Program Files\\Preflight Browser/browser.ps1"]
}
""",  # noqa: E501
}


def apply(folder, server, **inputs):
    """Return the exit code, and the results of the tasks."""
    server.machine.write(EDGE)
    task = {"uses": "preflight/windows-browser", "with": {"url": "http://127.0.0.1/", **inputs}}
    write_project(folder, server, task)
    result = preflight(folder, "apply", "site.yml", "--output", "json")
    events = map(json.loads, result.out.splitlines())
    return result.code, [event for event in events if event["type"] == "task_finished"]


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


def test_new_scripts_of_an_upgrade_do_not_restart_the_browser(server, tmp_path):
    scripts = dict.fromkeys((rf"{BROWSER}\browser.ps1", rf"{APPS}\preflight-app.ps1"), b"# old")
    for file, content in (SETTINGS_OF_0_9 | scripts).items():
        server.machine.write(file, content)
    code, results = apply(tmp_path, server, restart=True)
    assert "restart" in results[-1]["task"].lower()
    assert (code, results[-1]["status"]) == (0, "skipped")
