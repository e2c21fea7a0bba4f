"""The Windows tutorial and the guide to an own app, in order, and warnings about Windows tasks."""

import json
import os
import re
import subprocess

import pytest
import yaml

from tests.support.command import preflight
from tests.support.folders import write_tree
from tests.support.pages import ROOT, blocks
from tests.support.windows.targets import write_project

PAGE = ROOT / "docs/start/windows-kiosk.md"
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


@pytest.mark.full_except("--kiosk is not signed in")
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


def tutorial():
    (text,) = blocks("docs/start/windows-kiosk.md", "yaml")
    text = text.replace("https://example.org/lobby", json.dumps(URL))
    text = text.replace("25%, rest]}", "25%, rest], soak: 0}")
    return yaml.safe_load(text.replace("secret:kiosk-password", "hunter2"))


def save(folder, playbook):
    """Write the playbook, without the pauses of its health checks."""
    checks = [check | {"retries": 0} for check in playbook["health"]]
    (folder / "site.yml").write_text(json.dumps(playbook | {"health": checks}))


def assert_starts_the_browser(machine, tmp_path):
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


def prepare_new_pc(machine):
    machine["accounts"] = {}
    machine["services"] = {"WerSvc": {"status": "Stopped", "startup": "Manual"}}
    machine.add_default_profile()
    machine.write(r"C:\Program Files (x86)\Microsoft\Edge\Application\msedge.exe")


def test_tutorials_account_signs_in_and_gets_the_browser(server, tmp_path):
    """Three of its tasks make the kiosk. The next test applies all, which takes minutes."""
    machine, playbook = server.machine, tutorial()
    prepare_new_pc(machine)
    write_project(tmp_path, server)
    tasks = [
        task for task in playbook["tasks"] if task["name"] in {"Account", "Browser", "Sign in"}
    ]
    save(tmp_path, {"vars": playbook["vars"], "tasks": tasks, "health": []})
    apply(tmp_path)
    assert machine["lsa"] == {"DefaultPassword": "hunter2"}
    assert machine["accounts"]["kiosk"] in machine["tasks"][r"\Preflight|Browser"]
    assert_starts_the_browser(machine, tmp_path)


@pytest.mark.full_for("apply")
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
        {"firewall_rule": {"name": "B", "direction": "outbound", "remote_ports": 443}},
    )
    result = preflight(tmp_path, command, "site.yml")
    assert result.code == 0
    assert (result.out + result.err).count("fires before anyone logs in") == 1
    assert (result.out + result.err).count("without run_as") == 1
