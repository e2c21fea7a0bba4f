"""The playbook of docs/start/windows-kiosk.md, and the warnings about Windows tasks."""

import json
import os
import re
import subprocess
from pathlib import Path

import pytest

from tests.support.command import preflight
from tests.support.folders import write_tree
from tests.support.windows.targets import write_project

PAGE = Path(__file__).parents[3] / "docs/start/windows-kiosk.md"
URL = "http://127.0.0.1/größe?a=$b&c=%20 '\" --flag\\"


def apply(folder):
    result = preflight(folder, "apply", "site.yml", "--output", "json")
    events = [json.loads(line) for line in result.out.splitlines()]
    assert result.code == 0, (result.err, [event for event in events if event.get("error")])
    assert "hunter2" not in result.out
    return [event["status"] for event in events if event["type"] == "task_finished"]


def show_desktop(machine, user, command_line):
    """Let the scripts of tasks see who is signed in, and how Edge was started."""
    module = machine.folder / "temp/.local/share/powershell/Modules/Desktop/Desktop.psm1"
    module.parent.mkdir(parents=True, exist_ok=True)
    module.write_text(f"""
        function Get-CimInstance($ClassName, $Filter) {{
            if ($ClassName -eq 'Win32_ComputerSystem') {{ @{{ UserName = '{user}' }} }}
            elseif ('{command_line}') {{ @{{ CommandLine = '{command_line}' }} }}
        }}
    """)


@pytest.mark.parametrize(
    ("user", "command_line", "message"),
    [
        ("", "", "kiosk is not signed in"),
        (r"PC\anna", "msedge.exe --kiosk", "kiosk is not signed in"),
        (r"PC\kiosk", "", "Edge does not run"),
        (r"PC\kiosk", "msedge.exe --no-startup-window", "Edge does not run"),
    ],
)
def test_tutorial_fails_without_its_kiosk(server, tmp_path, user, command_line, message):
    show_desktop(server.machine, user, command_line)
    write_project(tmp_path, server)
    (checks,) = re.findall(r"\nhealth:[^`]*", PAGE.read_text())
    playbook = "tasks: [{debug: {msg: hello}}]" + re.sub(r" +retries:.*\n", "", checks)
    (tmp_path / "site.yml").write_text(playbook)
    result = preflight(tmp_path, "apply", "site.yml")
    assert (result.code, message in result.out) == (1, True), result.out


def test_fresh_machine_becomes_a_browser_kiosk(server, tmp_path):
    machine = server.machine
    machine["accounts"] = {}
    machine.add_default_profile()
    show_desktop(machine, r"PC\kiosk", "msedge.exe --kiosk")
    machine.write(r"C:\Program Files (x86)\Microsoft\Edge\Application\msedge.exe")
    write_project(tmp_path, server)
    (playbook,) = re.findall(r"```yaml\n(.*?)```", PAGE.read_text(), re.DOTALL)
    playbook = playbook.replace("secret:kiosk-password", "hunter2")
    (tmp_path / "site.yml").write_text(
        playbook.replace("https://example.org/lobby", json.dumps(URL))
    )

    assert apply(tmp_path)[-1] == "changed"
    assert machine.hive("kiosk")[r"Control Panel\Desktop"]["ScreenSaveActive"] == ["String", "0"]
    explorer = machine.hive("kiosk")[r"Software\Microsoft\Windows\CurrentVersion\Explorer\Advanced"]
    assert explorer["StartShownOnUpgrade"] == ["DWord", 1]
    assert machine["lsa"] == {"DefaultPassword": "hunter2"}
    assert machine["accounts"]["kiosk"] in machine["tasks"][r"\Preflight|Browser"]
    assert set(apply(tmp_path)) == {"ok", "skipped"}
    assert machine["mounts"] == {}

    log = tmp_path / "starts"
    machine.install("browser", f'printf "%s\\n" "$1" "$2" >> "{log}"')
    file = machine.path(r"C:\Program Files\Preflight Browser\browser.json")
    settings = json.loads(file.read_bytes()) | {"browser": str(machine.bin / "browser")}
    file.write_text(json.dumps(settings))
    launcher = [machine.bin / "powershell.exe", "-File", file.with_suffix(".ps1")]
    profile = machine.drive / "Users/operator/AppData/Local/Preflight Browser/browser/Default"
    write_tree(profile, {"Cache/old-page": b"", "Cookies": b""})
    subprocess.run(launcher, timeout=120, check=True, capture_output=True)
    assert os.listdir(profile) == ["Cookies"]
    assert log.read_text().splitlines() == ["--kiosk", URL]


@pytest.mark.parametrize("command", ["validate", "apply"])
def test_warns_about_tasks_that_would_have_no_effect(server, tmp_path, command):
    write_project(
        tmp_path,
        server,
        {"scheduled_task": {"name": "A", "execute": "a.exe"}},
        {"scheduled_task": {"name": "B", "execute": "a.exe", "run_as": "SYSTEM"}},
        {"scheduled_task": {"name": "C", "ensure": "absent"}},
        {"scheduled_task": {"name": "D", "execute": "a.exe", "trigger": "daily"}},
        {"scheduled_task": {"name": "D", "state": "stopped"}},
        {"firewall_rule": {"name": "A", "direction": "outbound", "ports": 443}},
        {"firewall_rule": {"name": "B", "direction": "outbound", "remote_ports": 443}},
    )
    result = preflight(tmp_path, command, "site.yml")
    assert result.code == 0
    assert (result.out + result.err).count("fires before anyone signs in") == 1
    assert (result.out + result.err).count("without run_as") == 1
    assert (result.out + result.err).count("random local port") == 1
