"""``preflight/windows-browser`` on the simulated PC. test_launcher.py has its launcher's part."""

import json

from tests.support.command import preflight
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


def test_new_scripts_of_an_upgrade_do_not_restart_the_browser(server, tmp_path):
    scripts = dict.fromkeys((rf"{BROWSER}\browser.ps1", rf"{APPS}\preflight-app.ps1"), b"# old")
    for file, content in (SETTINGS_OF_0_9 | scripts).items():
        server.machine.write(file, content)
    code, results = apply(tmp_path, server, restart=True)
    assert "restart" in results[-1]["task"].lower()
    assert (code, results[-1]["status"]) == (0, "skipped")
